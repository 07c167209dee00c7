//! Table tests of each check, against a fake cluster.

mod after_heal;
mod hosted;
mod overload;
mod rules;
mod steps;

use super::fake::{Fake, KEPT, N1, N2, N3, at};
use super::*;
use crate::base::id::Endpoint;
use crate::result::reason::ReasonKind;
use crate::result::table::{RunResult, Status};

/// The result of a property, in short.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Is {
    /// Nothing was recorded.
    Absent,
    Held,
    Open(ReasonKind),
    Broken,
    /// It is broken only on a degraded part.
    Confined,
}

const UNCOMPARED: Is = Is::Open(ReasonKind::NothingCompared);

/// Changes a cluster before a test.
type Setup = fn(&mut Fake);

fn result(judge: &Judge, signature: &str) -> Is {
    let property = PropertyId::parse(signature).unwrap();
    let mut findings = judge.table().findings().iter();
    match judge.table().result(&property) {
        None => Is::Absent,
        Some(RunResult::Held) => Is::Held,
        Some(RunResult::Open(reason)) => Is::Open(reason.kind),
        Some(_) if findings.all(|it| !it.is_about(&property) || it.failure().is_none() || it.is_confined()) => {
            Is::Confined
        }
        Some(_) => Is::Broken,
    }
}

/// Returns the cluster and the judge of a run that has served its client after the heal.
fn served_run(setup: impl FnOnce(&mut Fake)) -> (Fake, Judge) {
    let mut fake = Fake::new();
    setup(&mut fake);
    let mut judge = fake.served();
    fake.finish(&mut judge);
    (fake, judge)
}

/// Returns the hook without whose call a property cannot have held.
fn hook(property: &PropertyId) -> Option<&'static str> {
    match &*property.to_string() {
        "linearizability" => Some("check"),
        "invariant/kept" => Some("after_heal"),
        "invariant/convergence" => Some("divergence"),
        // The steps of nodes are their check, and the responses and states after the heal.
        "invariant/ordered" | "panic" | "liveness/service" | "liveness/catch-up" | "liveness/rejoin" => None,
        other => panic!("{other} has held, although the fake cluster gives it nothing to compare"),
    }
}

#[test]
fn nothing_has_held_without_a_call_of_its_check() {
    let changes: [Setup; 9] = [
        |fake| fake.plan.heal = None,
        |fake| fake.plan.check.linearizable = false,
        |fake| fake.plan.disable_properties(&["invariant/kept".to_owned()]),
        |fake| fake.crash(N2),
        |fake| fake.crash(N3),
        |fake| fake.slow_down(N3),
        |fake| fake.commit([5, 5, 0]),
        |fake| fake.states[2] = 1,
        |fake| fake.loser = Some(N3),
    ];
    let mut seen = BTreeSet::new();
    for selection in 0..1 << changes.len() {
        let mut fake = Fake::new();
        (0..changes.len()).filter(|index| selection >> index & 1 == 1).for_each(|index| changes[index](&mut fake));
        let mut judge = if fake.plan.heal.is_some() { fake.served() } else { fake.judge() };
        fake.finish(&mut judge);
        for row in judge.table().rows().filter(|row| row.status == Status::Held) {
            let is_called = hook(&row.property).is_none_or(|hook| fake.calls.borrow().contains(hook));
            assert!(is_called, "{} has held with the changes {selection:b}", row.property);
            assert!(row.property.check != CheckKind::Liveness || fake.plan.heal.is_some());
            seen.insert(row.property.clone());
        }
    }
    assert_eq!(seen.len(), 8, "{seen:?}");
}

#[test]
fn nothing_has_held_in_a_run_that_was_cut_short() {
    let mut fake = Fake::new();
    let mut judge = fake.served();
    judge.report(&fake.plan, Finding::undecided("a limit"));
    fake.finish(&mut judge);
    assert_eq!(judge.table().rows().count(), 0);
}

#[test]
fn a_history_holds_only_if_it_has_returned_data() {
    let cases: [(&[&str], Is); 3] =
        [(&[], UNCOMPARED), (&["put k1 1 → ok"], UNCOMPARED), (&["put k1 1 → ok", "get k1 → 1"], Is::Held)];
    let run = |calls: &[&str]| {
        let mut fake = Fake::new();
        fake.plan.heal = None;
        let mut judge = fake.judge();
        calls.iter().for_each(|call| fake.call(&mut judge, call));
        fake.finish(&mut judge);
        judge
    };
    for (calls, expected) in cases {
        assert_eq!(result(&run(calls), "linearizability"), expected, "{calls:?}");
    }
    let stale = run(&["put k1 1 → ok", "get k1 → none"]);
    assert!(matches!(stale.verdict(), Verdict::Violation(found) if found.check == CheckKind::Linearizability));
    assert_eq!(result(&stale, "linearizability"), Is::Absent);
}

#[test]
fn speed_excuses_only_a_property_about_time() {
    let cases: [(&str, Setup, bool); 5] = [
        ("a stale replica", |fake| fake.states[2] = 1, true),
        ("a lagging replica", |fake| fake.commit([5, 5, 0]), true),
        ("a stale, healthy replica", |fake| fake.states[1] = 1, true),
        ("a lost write", |fake| fake.loser = Some(N3), false),
        ("beyond the assumptions", |fake| (fake.states[2], fake.plan) = (1, fake.plan.beyond_assumptions()), false),
    ];
    for (name, setup, is_excusable) in cases {
        let (fake, mut judge) = served_run(|fake| {
            fake.slow_down(N3);
            setup(fake);
        });
        assert!(matches!(judge.verdict(), Verdict::Violation(_)), "{name}");
        assert_eq!(judge.excuses(&fake.cluster()).len(), usize::from(is_excusable), "{name}");
    }
    let (fake, mut judge) = served_run(|fake| fake.states[2] = 1);
    assert!(judge.excuses(&fake.cluster()).is_empty());
}

//! The checks that only hosted nodes have.

use super::*;
use crate::check::Abort;
use crate::node::hosted::{Hosting, NeededFor, Requirement};

fn hosted() -> Fake {
    let mut fake = Fake::new();
    fake.hosting = Some(Hosting {
        node_names: Default::default(),
        faults: &[],
        milestones: &[],
        ready: None,
        starts_ready: false,
        history_invariants: &[],
        has_only_invariants: false,
        required: &[Requirement { milestone: "leader", otherwise: "no leader", needed_for: NeededFor::Pass }],
        delays_self_messages: false,
        checks_liveness: true,
        pins_clients: false,
        verifies_recovery: false,
        backs_off: false,
        membership: None,
        after_within: None,
        unlists_exempt_nodes: true,
        relies_on_clock: false,
        longer_after_help: "",
        synced_startup_help: "",
    });
    fake.plan.heal.as_mut().unwrap().extend_to = Some(Span::secs(5));
    fake
}

#[test]
fn a_pass_needs_the_milestones_and_the_final_reads() {
    let cases: [(Setup, &str); 4] = [
        (|_| {}, "pass"),
        (|fake| fake.missing_reads = Some(0), "pass"),
        (|fake| fake.missing_reads = Some(2), "inconclusive: 2 final reads did not complete"),
        (|fake| _ = fake.coverage.milestones.insert("leader".into(), 0), "inconclusive: cannot simulate"),
    ];
    for (setup, expected) in cases {
        let mut fake = hosted();
        setup(&mut fake);
        let mut judge = fake.served();
        fake.finish(&mut judge);
        let verdict = judge.verdict();
        assert!(verdict.to_string().starts_with(expected), "{verdict}");
        assert_eq!(verdict.abort() == Some(Abort::CannotSimulate), expected.ends_with("simulate"));
        assert_eq!(result(&judge, "liveness/service") == Is::Held, expected == "pass");
    }
}

#[test]
fn a_hosted_node_catches_up_only_if_its_log_shows_that() {
    // What n3 has logged before its restart, and since.
    let cases =
        [(5, 5, Is::Held), (5, 0, Is::Open(ReasonKind::NoAppliedIndex)), (4, 0, Is::Broken), (4, 4, Is::Broken)];
    for (before, since, expected) in cases {
        let mut fake = hosted();
        [(N1, 5), (N2, 5), (N3, before)].into_iter().for_each(|(node, index)| fake.indexes.add(node, index, false));
        fake.commit([5, 5, since]);
        let mut judge = fake.served();
        fake.now = at(15);
        judge.on_deadline(&fake.cluster());
        fake.finish(&mut judge);
        assert_eq!(result(&judge, "liveness/catch-up"), expected, "{before}, {since}");
    }
}

#[test]
fn logged_entries_and_states_agree() {
    // The second line, after n1 has logged `a` at index 1.
    let cases = [
        ((N2, 2, "a"), Is::Absent, Is::Open(ReasonKind::NoState)),
        ((N2, 1, "a"), Is::Held, Is::Held),
        ((N2, 1, "b"), Is::Broken, Is::Broken),
    ];
    for (second, of_entries, of_states) in cases {
        let mut fake = hosted();
        fake.plan.heal = None;
        let (mut entries, mut states) = (fake.judge(), fake.judge());
        for (node, index, text) in [(N1, 1, "a"), second] {
            entries.on_logged_entry(
                &fake.cluster(),
                node,
                &AppliedLine { index, entry: Some(text.into()), previous: None },
            );
            states.on_logged_state(&fake.cluster(), node, index, text);
        }
        fake.finish(&mut entries);
        fake.finish(&mut states);
        assert_eq!(
            (result(&entries, "invariant/agreement"), result(&states, "invariant/same-state")),
            (of_entries, of_states)
        );
    }
}

#[test]
fn a_command_gets_only_the_nodes_that_must_have_recovered() {
    let mut fake = hosted();
    fake.crash(N3);
    let mut judge = fake.served();
    let listed = judge.select_nodes_for(&fake.cluster(), Endpoint::Client(fake::C1), &BTreeSet::from([N2]));
    assert_eq!(listed, Some(BTreeSet::from([N1])));
}

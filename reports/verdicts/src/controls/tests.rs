//! Reviews runs with every combination of facts and of results.

use super::failure::{self, Condition, Outcome};
use super::pass::{self, Retest};
use super::*;
use crate::testing::{PASS, sequences};

/// Returns the verdict, and the controls that it took.
fn review<R: Rules>(facts: R, system: impl Fn(R::Control) -> R::Outcome) -> (R::Verdict, Vec<R::Control>) {
    let (mut review, mut controls) = (Review::new(facts), Vec::new());
    loop {
        match review.step() {
            Step::Done(verdict) => return (verdict, controls),
            Step::Run(control) => {
                assert!(!controls.contains(&control), "a control runs once");
                controls.push(control);
                review.record(system(control));
            }
        }
    }
}

#[test]
fn a_pass_stands_only_if_no_control_contradicts_it() {
    use pass::{Control, Verdict};
    for (bits, clean_exits) in sequences(&[false, true], 11).flat_map(|bits| [(bits.clone(), 0), (bits, 2)]) {
        let [has_suite, has_stuck_driver, has_excused_test, suite, ends, early, late, twice, restart, ref exits @ ..] =
            bits[..]
        else {
            unreachable!()
        };
        let facts = pass::Facts { clean_exits, has_suite, has_stuck_driver, has_excused_test };
        let (verdict, controls) = review(facts, |control| match control {
            Control::KeepsRunning(exit) => exits[exit],
            Control::SuitePasses => suite,
            Control::DriverEnds => ends,
            Control::Retest(Retest::Early) => early,
            Control::Retest(Retest::Late) => late,
            Control::Retest(Retest::WithoutFaults) => twice,
            Control::Retest(Retest::AfterRestart) => restart,
        });
        let is_contradicted =
            exits[..clean_exits].contains(&true) || (has_suite && !suite) || (has_stuck_driver && ends);
        let still_fails = !is_contradicted && has_excused_test && !early && !late;
        let has_evidence = match verdict {
            Verdict::Stands => !is_contradicted && !has_excused_test,
            Verdict::EarlyExit(exit) => exits[..clean_exits][exit],
            Verdict::Suite => has_suite && !suite,
            Verdict::StuckDriver => has_stuck_driver && ends,
            Verdict::Recovered(_) => !is_contradicted && has_excused_test && (early || late),
            Verdict::NeedsRestart => still_fails && twice && restart,
            Verdict::Unrepeatable => still_fails && !twice,
            Verdict::Unclear => still_fails && twice && !restart,
        };
        assert!(has_evidence, "{facts:?}, {bits:?}: {verdict:?} after {controls:?}");
    }
}

#[test]
fn a_correct_system_costs_at_most_one_control() {
    assert_eq!(review(pass::Facts::default(), |_| true), (pass::Verdict::Stands, vec![]));
    let excused = pass::Facts { has_excused_test: true, ..Default::default() };
    assert_eq!(review(excused, |_| true), (pass::Verdict::Recovered(PASS), vec![pass::Control::Retest(Retest::Early)]));
}

#[test]
fn a_violation_is_withdrawn_only_with_evidence() {
    use Condition::{ChangedAddress, ClockFault};
    use Outcome::*;
    use failure::{Control, Verdict};
    for outcomes in sequences(&[Passed, PassedAfterStall, FailedEarlier, Aborted, Other], 5) {
        for conditions in [&[][..], &[ChangedAddress], &[ClockFault, ChangedAddress]] {
            for (missed_milestone, catch_ups) in [(false, 0), (false, 1), (true, 2)] {
                let system = |control| match control {
                    Control::CatchUp(index) => outcomes[index],
                    Control::WithoutFaults => outcomes[2],
                    Control::Without(condition) => outcomes[3 + condition as usize],
                };
                let mut needed = conditions.to_vec();
                needed.retain(|condition| system(Control::Without(*condition)) == Passed);
                let expected = match outcomes[..catch_ups] {
                    _ if missed_milestone && outcomes[2] == Aborted => Verdict::Misconfigured,
                    [PassedAfterStall, ..] if needed.contains(&ClockFault) => Verdict::Stall(0),
                    [FailedEarlier, PassedAfterStall] if needed.contains(&ClockFault) => Verdict::Stall(1),
                    _ => Verdict::Violation(needed),
                };
                let facts = failure::Facts { missed_milestone, catch_ups, conditions: conditions.to_vec() };
                assert_eq!(review(facts, system).0, expected, "{conditions:?}, {outcomes:?}");
            }
        }
    }
}

//! Executes the review of a passing run, and reports its verdict.

use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::cause::{Cause, Detail};
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check;
use shaketable_sim::check::{CheckKind, Violation};
use shaketable_sim::faults::Start;
use shaketable_sim::plan::Plan;
use shaketable_sim::result::properties::PropertyState;
use shaketable_sim::result::remark::{RemarkClass, RemarkKind};
use shaketable_sim::result::table::Finding;
use shaketable_sim::spec::history::Outcome;
use shaketable_verdicts::Step;
use shaketable_verdicts::controls::Review;
use shaketable_verdicts::controls::pass::{Control, Facts, Retest, Verdict};

use super::Examination;
use crate::explain::suite;
use crate::keys::NO_UNPLANNED_EXIT;
use crate::keys::search::COMMAND_WINDOW;
use crate::machine::directions::Probe;
use crate::machine::overtime::CONTROL_WAIT;
use crate::machine::suite::Observed;
use crate::spec::test_commands::{DEFAULT_WITHIN, Kind, TestCommand};
use crate::workload::test_commands::{has_passed, has_passed_last};

/// The time between the end of the faults and an early second start of a test.
const GRACE: Span = Span::secs(5);

pub(super) fn review(run: &mut Examination<'_>) -> Result<(), Cancelled> {
    let checks_exits = run.setting.plan.check.enables(NO_UNPLANNED_EXIT);
    let exits = if checks_exits { run.outcome.diagnosis.clean_exits.clone() } else { Vec::new() };
    let mut stuck = run.program.tests.as_ref().map_or_else(Vec::new, |tests| tests.stuck_drivers(run.outcome));
    let excused = run.excused_test();
    let mut review = Review::new(Facts {
        clean_exits: exits.len(),
        has_suite: run.program.suite().is_some(),
        has_stuck_driver: !stuck.is_empty(),
        has_excused_test: excused.is_some(),
    });
    let test = || excused.expect("only an excused test is repeated");
    let verdict = loop {
        let answer = match review.step() {
            Step::Run(Control::KeepsRunning(exit)) => {
                let plan = Probe::Suspect(exits[exit].node).add_to(run.without_faults());
                run.execute(plan, run.args())?.verdict == check::Verdict::Pass
            }
            Step::Run(Control::SuitePasses) => {
                suite::judge(run)?;
                run.outcome.verdict == check::Verdict::Pass
            }
            Step::Run(Control::DriverEnds) => {
                let control = run.execute(run.without_faults(), run.args())?;
                stuck.retain(|(command, _)| has_passed(&control, command));
                !stuck.is_empty()
            }
            Step::Run(Control::Retest(retest)) => run.passes_retest(test(), retest)?,
            Step::Done(verdict) => break verdict,
        };
        review.record(answer);
    };
    match verdict {
        Verdict::Stands | Verdict::Suite => {}
        Verdict::EarlyExit(index) => {
            let exit = &exits[index];
            let mut story: Vec<String> = exit.story.lines().map(str::to_owned).collect();
            story.push(format!(
                "control run: without faults, it is still running {CONTROL_WAIT} after the end of the run"
            ));
            story.push("if this exit is intended, add the node to `may-exit` in [program.discovery]".to_owned());
            run.outcome.record(Finding::broken(Violation::new(
                CheckKind::Invariant,
                NO_UNPLANNED_EXIT,
                exit.at,
                story,
            )));
            run.outcome.diagnosis.symptom = Some(exit.symptom.clone());
        }
        Verdict::StuckDriver => {
            let why = format!("{}\ncontrol run: without faults, the command ends", stuck[0].1);
            run.outcome.record(Finding::undecided(why));
        }
        Verdict::Recovered(_) => {
            let own = &mut *run.outcome;
            own.coverage.record_property(&test().property(PropertyState::Satisfied));
            own.diagnosis.evaluations.push((own.history[0].node, own.end));
            run.remark(RemarkClass::Gap, "excused-failure", "the data across a long outage: `during` has failed in it, and its second start shows only the recovery", "to check that data, state the outage in a [[fault]], and let the test wait for its end");
        }
        Verdict::NeedsRestart => run.report_missed_recovery(test()),
        Verdict::Unrepeatable => run.remark(
            RemarkClass::Gap,
            RemarkKind::UnrepeatableTest,
            "the recovery from a long outage, because a second start of `during` fails even without faults",
            "let the test reset its data first",
        ),
        Verdict::Unclear => run.remark(
            RemarkClass::Gap,
            RemarkKind::UnclearRecovery,
            "the recovery from a long outage: a second start of `during` fails, also after a restart of the callers",
            "check whether the data is damaged, or let the test remove the data of an interrupted start",
        ),
    }
    Ok(())
}

impl<'a> Examination<'a> {
    /// Returns `during`, if it has ended without a result because a search has postponed the heal.
    fn excused_test(&self) -> Option<&'a TestCommand> {
        let during = self.program.tests.as_ref()?.commands.iter().find(|command| command.kind == Kind::During)?;
        let property = during.property(PropertyState::Declared);
        let is_disabled = self.setting.plan.disabled_properties().iter().any(|name| name == property.name());
        // It is always the first command.
        let has_result = matches!(self.outcome.history.first()?.outcome, Outcome::Ok { .. });
        (!has_result && !is_disabled && self.setting.args.get(COMMAND_WINDOW.name).is_some()).then_some(during)
    }

    fn recovery_time(&self) -> Span {
        self.setting.plan.extend_to().unwrap_or(DEFAULT_WITHIN)
    }

    fn passes_retest(&mut self, test: &TestCommand, retest: Retest) -> Result<bool, Cancelled> {
        let heal = self.setting.plan.heal.expect("test commands need a heal").at;
        let (plan, delay) = match retest {
            Retest::Early => (Some(self.with_injected_faults()), GRACE),
            Retest::Late => (Some(self.with_injected_faults()), self.recovery_time()),
            Retest::WithoutFaults => (Some(self.without_faults()), self.recovery_time()),
            Retest::AfterRestart => {
                (Observed::of(&self.outcome.diagnosis).and_then(|it| self.with_restart(it, heal)), self.recovery_time())
            }
        };
        let Some(plan) = plan else { return Ok(false) };
        let control = self.execute(Probe::Retest.add_to(with_later_heal(plan, heal, delay)), self.args())?;
        Ok(control.history.len() > 1 && has_passed_last(&control, &test.id))
    }

    fn report_missed_recovery(&mut self, test: &TestCommand) {
        let cause = format!("the command `{}` keeps failing after a long outage has ended", test.id);
        let story = vec![
            cause.clone(),
            format!("control run: a second start, {} after the heal, fails too", self.recovery_time()),
            "control run: it passes if the application is restarted, so a service has not recovered".to_owned(),
            "if the system is meant to give up, write `without = \"outages\"` in [swarm]".to_owned(),
        ];
        let run = &mut *self.outcome;
        run.coverage.record_property(&test.property(PropertyState::Violated(story.join("\n"))));
        run.record(Finding::broken(Violation::new(CheckKind::Command, test.property_id(), run.end, story)));
        Cause::new(Detail::Message(cause)).report(&mut self.outcome.diagnosis);
    }
}

/// Postpones the heal, at which a second start begins. The faults still end at the original one.
fn with_later_heal(mut plan: Plan, heal: Instant, delay: Span) -> Plan {
    for fault in plan.faults.iter_mut().filter(|fault| !fault.permanent) {
        let Start::At(at) = fault.start else { continue };
        let lasting = fault.lasting.map_or(heal.since(at), |own| own.longest().min(heal.since(at)));
        fault.lasting = Some(Delay::Fixed(lasting));
    }
    plan.heal.iter_mut().for_each(|heal| heal.at += delay);
    plan.duration = plan.duration + delay;
    plan
}

//! Finds the gaps in the evidence of runs without a violation.
//!
//! The results and the output formats of all commands take them from [`Evidence`], so they agree.

mod omissions;
mod open;

use serde_json::{Value, json};
use shaketable_sim::check::CheckKind;
use shaketable_sim::result::Coverage;
use shaketable_sim::result::properties::split_property;
use shaketable_sim::result::reason::ReasonKind;
use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkEffect, RemarkKind};

use super::properties::PropertyResult;
use crate::text::{Tint, counted, grouped};

/// The evidence in the summed coverage of some runs.
#[derive(Clone, Copy)]
pub struct Evidence<'a>(pub &'a Coverage);

/// Something that the passing runs did not test.
pub struct Gap {
    pub(crate) kind: RemarkKind,
    pub(crate) reason: String,
    pub(crate) remedy: String,
    pub(crate) effect: RemarkEffect,
}

fn prevents_pass_if(condition: bool) -> RemarkEffect {
    if condition { RemarkEffect::PreventsPass } else { RemarkEffect::Listed }
}

impl Gap {
    pub(crate) fn is_about_faults(&self) -> bool {
        matches!(self.kind, RemarkKind::UninjectedFault | RemarkKind::SkippedFault | RemarkKind::NoEffectiveFault)
    }

    /// Returns whether it lists properties that are open for such a reason.
    pub(crate) fn has_reason(&self, kind: ReasonKind) -> bool {
        kind.name() == Some(self.kind.name())
    }

    /// Returns whether it lists properties that the author of a protocol can have checked.
    pub(crate) fn needs_declaration(&self) -> bool {
        self.has_reason(ReasonKind::Undeclared)
    }

    pub fn text(&self) -> String {
        format!("{}; {}", self.reason, self.remedy)
    }
}

impl Evidence<'_> {
    /// Returns whether the result is *nothing tested*, unless there is a violation.
    pub fn is_insufficient(self) -> bool {
        !self.decisive_gaps().is_empty()
    }

    pub(crate) fn has_unfinished_list(self) -> bool {
        self.has_remark(RemarkEffect::LeavesTrials)
    }

    pub(crate) fn has_remark(self, effect: RemarkEffect) -> bool {
        self.0.evidence.remarks.iter().any(|(remark, _)| remark.effect == effect)
    }

    /// Returns the gaps that prevent a pass.
    pub(crate) fn decisive_gaps(self) -> Vec<Gap> {
        self.gaps().into_iter().filter(|gap| gap.effect.prevents_pass()).collect()
    }

    pub fn gaps(self) -> Vec<Gap> {
        let gap = |Remark { kind, reason, remedy, effect, .. }| Gap { kind, reason, remedy, effect };
        let counts = &self.0.evidence;
        let applies = |remark: &Remark| {
            remark.effect != RemarkEffect::ListedIfAlways || counts.remarks.get(remark) == counts.passed
        };
        let remarked = Remark::all(RemarkClass::Gap, self.0).into_iter().filter(applies).map(gap);
        if counts.passed == 0 {
            return remarked.filter(|gap| gap.effect.prevents_pass()).chain(self.suppressed_faults()).collect();
        }
        // No change of the faults would help such a suite.
        let is_explained = remarked.clone().any(|gap| gap.kind == RemarkKind::UntestedSuite);
        let faults = self.uninjected_fault().or_else(|| self.no_effective_fault().filter(|_| !is_explained));
        let phases = [self.workload(), self.early_end(), self.final_checks()];
        let checks = [self.unevaluated_properties(), self.unchecked_durability()];
        let others = phases.into_iter().chain(checks).flatten().chain(remarked).chain(self.open_properties());
        let omitted = [self.skipped_faults(), self.suppressed_faults(), self.idle_faults()].into_iter().flatten();
        faults.into_iter().chain(others).chain(omitted).chain(self.exemptions()).collect()
    }

    /// Returns the remarks other than gaps. They also apply if no run has passed.
    pub(crate) fn remarks(self) -> impl Iterator<Item = Remark> {
        let classes = [RemarkClass::Checked, RemarkClass::Review, RemarkClass::Advice, RemarkClass::Setup];
        let with_count = move |mut remark: Remark| {
            if remark.effect == RemarkEffect::Counted {
                let times = counted(self.0.evidence.remarks.get(&remark), "time");
                remark.reason += &format!(" ({times})");
            }
            remark
        };
        classes.into_iter().flat_map(move |class| Remark::all(class, self.0)).map(with_count)
    }

    /// Returns the tint, the label and the text of each such remark.
    pub fn remark_rows(self) -> impl Iterator<Item = (Tint, &'static str, String)> {
        let late = self.late_faults().into_iter().map(|text| (Tint::Faint, "late", text));
        late.chain(self.remarks().map(|Remark { class, reason, remedy, .. }| {
            let tint = if class == RemarkClass::Checked { Tint::Faint } else { Tint::Doubtful };
            let text = if remedy.is_empty() { reason } else { format!("{reason}; {remedy}") };
            (tint, class.name(), text)
        }))
    }

    /// Describes what the passing runs have tested. `None` if there is no such run.
    pub fn summary(self) -> Option<String> {
        let counts = &self.0.evidence;
        let (passed, untested) = (counts.passed, counts.nothing_tested);
        if (1..passed).contains(&untested) {
            let tested = counted(passed - untested, "passing run");
            return Some(format!("{tested}; {} more had no violation, but tested nothing", grouped(untested)));
        }
        let phases = [counts.fault_acted, counts.workload_completed, counts.final_checks_completed];
        if untested == 0 && phases.iter().all(|phase| counts.is_all_runs(*phase)) && self.properties(|_| true).1 == 0 {
            return Some(format!("{}, with effective faults and final checks", counted(passed, "passing run")));
        }
        let mut parts = vec![format!("{} with effective faults", grouped(counts.fault_acted))];
        if counts.has_workload > 0 {
            parts.push(format!("{} with a completed workload", grouped(counts.workload_completed)));
        }
        if counts.has_final_checks > 0 {
            parts.push(format!("{} with final checks", grouped(counts.final_checks_completed)));
        }
        let runs = counted(passed, if untested > 0 { "completed run" } else { "passing run" });
        let mut text = format!("{runs}: {}", parts.join(", "));
        if let (evaluated, all @ 1..) = self.properties(|_| true) {
            text += &format!("; {} of {} properties evaluated", grouped(evaluated), grouped(all));
        }
        (counts.passed > 0).then_some(text)
    }

    /// Adds any `remarks` to the object of a scenario, and `evidence` if it has a pass or a gap.
    pub fn add_json(self, object: &mut Value) {
        let remark = |Remark { class, kind, reason, remedy, .. }| json!({ "class": class.name(), "kind": kind, "reason": reason, "remedy": remedy });
        if self.remarks().next().is_some() {
            object["remarks"] = self.remarks().map(remark).collect();
        }
        self.add_omissions(object);
        if self.0.evidence.passed == 0 && self.gaps().is_empty() {
            return;
        }
        let gap = |gap: &Gap| json!({ "kind": gap.kind, "reason": gap.reason, "remedy": gap.remedy, "prevents-pass": gap.effect.prevents_pass() });
        let (evaluated, properties) = self.properties(|_| true);
        object["evidence"] = json!({
            "passing-runs": self.0.evidence.passed,
            "with-effective-faults": self.0.evidence.fault_acted,
            "with-completed-workload": self.0.evidence.workload_completed,
            "with-final-checks": self.0.evidence.final_checks_completed,
            "properties": properties,
            "evaluated-properties": evaluated,
            "gaps": self.gaps().iter().map(gap).collect::<Vec<_>>(),
        });
    }

    /// Counts the enabled properties of some checks: those with a result, and all.
    fn properties(self, is_wanted: fn(CheckKind) -> bool) -> (u64, u64) {
        let mut rows = self.0.properties();
        rows.retain(|row| {
            super::properties::is_evidence(row) && split_property(row.name).is_some_and(|(check, _)| is_wanted(check))
        });
        let results = rows.iter().map(PropertyResult::of);
        let evaluated = results.filter(|result| matches!(result, PropertyResult::Held | PropertyResult::Violated));
        (evaluated.count() as u64, rows.len() as u64)
    }

    fn no_effective_fault(self) -> Option<Gap> {
        let prevents_pass = self.0.evidence.requires_fault;
        let (reason, remedy) = if self.0.faults > 0 {
            (
                "no fault had an effect in a passing run",
                "add runs, or aim the faults at links and disks that are in use",
            )
        } else if self.has_unfinished_list() {
            ("no fault was injected", "give the hunt more time or runs")
        } else if prevents_pass && self.0.never_struck.is_empty() && self.0.property("command/suite").is_some() {
            let is_queued =
                Remark::all(RemarkClass::Gap, self.0).iter().any(|gap| gap.kind == RemarkKind::QueuedRequests);
            let remedy = match is_queued {
                true => "no two requests overlapped either",
                false => "check that the command and its filter select tests that change data",
            };
            ("no fault was injected", remedy)
        } else if prevents_pass || !self.0.never_struck.is_empty() {
            (
                "no fault was injected",
                "check the faults' targets and times; generated ones need time before and after the heal",
            )
        } else {
            ("no fault was injected", "add a [[fault]], or generate faults with `hunt`")
        };
        let gap = Gap {
            kind: RemarkKind::NoEffectiveFault,
            reason: reason.to_owned(),
            remedy: remedy.to_owned(),
            effect: prevents_pass_if(prevents_pass),
        };
        (self.0.evidence.fault_acted == 0).then_some(gap)
    }

    fn workload(self) -> Option<Gap> {
        if self.0.evidence.has_workload > 0 {
            return self.incomplete(
                RemarkKind::IncompleteWorkload,
                (self.0.evidence.workload_completed, self.0.evidence.has_workload),
                "all reads, all writes or all driver commands failed to complete within the duration",
                "check the responses in a trace, or raise `duration`",
            );
        }
        let of_programs = "add clients, test commands or assertions";
        let (checked, remedy) = if self.0.evidence.is_idle {
            ("the nodes of an idle cluster", "raise `count` in [clients]")
        } else if self.0.evidence.checks_consensus {
            ("exits, readiness and the consensus group's logs", of_programs)
        } else {
            ("exits and readiness", of_programs)
        };
        self.0.properties().is_empty().then(|| Gap {
            kind: "no-workload".into(),
            reason: format!("only {checked} were checked"),
            remedy: remedy.to_owned(),
            effect: RemarkEffect::Listed,
        })
    }

    fn final_checks(self) -> Option<Gap> {
        self.incomplete(
            "incomplete-final-checks",
            (self.0.evidence.final_checks_completed, self.0.evidence.has_final_checks),
            "the final checks did not run",
            "exempt the workload's service from faults that stop it, or add an `eventually_` command",
        )
    }

    /// Returns a gap if some runs did not complete a phase. It prevents a pass if none did.
    fn incomplete(
        self,
        kind: impl Into<RemarkKind>,
        (completed, planned): (u64, u64),
        reason: &str,
        remedy: &'static str,
    ) -> Option<Gap> {
        let missing = planned.saturating_sub(completed);
        (missing > 0).then(|| Gap {
            kind: kind.into(),
            reason: format!("{reason} in {} of {}", grouped(missing), counted(planned, "passing run")),
            remedy: remedy.to_owned(),
            effect: prevents_pass_if(self.0.evidence.requires_completion && completed == 0),
        })
    }

    /// Tests that end before the first fault say nothing about it.
    fn early_end(self) -> Option<Gap> {
        let early = self.0.tests_before_faults?;
        let (monitors, _) = self.properties(|check| [CheckKind::Assertion, CheckKind::Log].contains(&check));
        let has_later_checks = monitors > 0 || self.0.evidence.final_checks_completed > 0;
        (early > self.0.evidence.passed / 2).then(|| Gap {
            kind: "tests-before-faults".into(),
            reason: format!("in {}, the tests ended before the first fault", counted(early, "run")),
            remedy: "repeat them in a loop".to_owned(),
            effect: prevents_pass_if(
                self.0.evidence.requires_fault && early >= self.0.evidence.fault_acted && !has_later_checks,
            ),
        })
    }

    fn unchecked_durability(self) -> Option<Gap> {
        (self.0.evidence.has_stop > 0 && self.0.evidence.obligation_checked == 0).then(|| Gap {
            kind: "unchecked-durability".into(),
            reason: "no run checked that acknowledged data survives a stop".to_owned(),
            remedy: "stop the program later than `durable-within` after a write, or use the workload `set`".to_owned(),
            effect: RemarkEffect::Listed,
        })
    }

    fn unevaluated_properties(self) -> Option<Gap> {
        let (evaluated, all) = self.properties(|_| true);
        let (evaluated_assertions, assertions) = self.properties(|check| check == CheckKind::Assertion);
        (evaluated < all).then(|| Gap {
            kind: "unevaluated-properties".into(),
            reason: format!("{} of {} properties have no result", grouped(all - evaluated), grouped(all)),
            remedy: "add runs, faults or operations that reach them".to_owned(),
            effect: prevents_pass_if(
                self.0.evidence.requires_completion && assertions > 0 && evaluated_assertions == 0,
            ),
        })
    }
}

//! The gaps that name something: a stated fault that runs lack, or a node that need not recover.

use serde_json::{Map, Value, json};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::text::first_items;
use shaketable_sim::result::reason::ReasonKind;
use shaketable_sim::result::remark::{RemarkEffect, RemarkKind};
use shaketable_sim::result::{LateFault, NeverStruck, Obstacle};
use shaketable_verdicts::share::Share;

use super::{Evidence, Gap, prevents_pass_if};
use crate::text::{counted, grouped, visible};

const WAIVER: &str = "allow this with `every-fault-strikes = false` in [expect]";

/// In fewer runs than this, a generated fault may have been idle by chance.
const TELLING_RUNS: u64 = 10;

/// The maximum number of nodes and clients that a gap lists.
const MAX_NAMES: usize = 12;

/// Describes what became of a fault. An unfinished membership change may have had some effect.
fn fate(fault: &NeverStruck, if_absent: &'static str) -> &'static str {
    match fault.reason {
        Obstacle::Ignored => "had no effect",
        Obstacle::Unfinished | Obstacle::Aborted => "did not complete",
        _ => if_absent,
    }
}

impl Evidence<'_> {
    pub(super) fn uninjected_fault(self) -> Option<Gap> {
        let fault = self.0.never_struck.first().filter(|_| self.0.evidence.requires_every_fault)?;
        let what = fate(fault, "was never injected");
        Some(Gap {
            kind: RemarkKind::UninjectedFault,
            reason: format!("fault {} ({}) {what}: {}", fault.number, fault.kind, fault.reason),
            remedy: match (fault.reason, self.remedy_for(fault)) {
                (Obstacle::NoTrigger | Obstacle::TooLate | Obstacle::NoTarget, Some(aim)) => {
                    format!("{aim}, or {WAIVER}")
                }
                (_, remedy) => remedy.unwrap_or_else(|| format!("correct the fault, or {WAIVER}")),
            },
            effect: RemarkEffect::PreventsPass,
        })
    }

    /// Returns the change of the scenario that would let a fault take effect, if that is known.
    pub(crate) fn remedy_for(self, fault: &NeverStruck) -> Option<String> {
        let remedy = match fault.reason {
            Obstacle::NoTrigger => "check the trigger, and leave it more time before the heal",
            Obstacle::TooLate => "move the fault, or set a later `at` in [heal]",
            Obstacle::NoTarget => "choose a target that exists before the heal",
            Obstacle::MaxDown if self.0.disks_wiped + self.0.records_rotted > 0 => {
                "a node that has lost data still counts as down, so remove `max-down` from the fault"
            }
            Obstacle::MaxDown => "remove `max-down` from the fault",
            _ => {
                let own = self.0.evidence.command_remedies.iter().filter(|((kind, _), _)| *kind == fault.kind);
                let remedies =
                    own.map(|((_, remedy), _)| remedy.clone()).reduce(|all, next| format!("{all}, or {next}"));
                return remedies.filter(|_| fault.reason >= Obstacle::Ignored);
            }
        };
        Some(remedy.to_owned())
    }

    /// Returns a gap for each stated fault that only some seeds lack, with its commonest reason.
    /// It prevents a pass if the seeds show that most runs lack the fault. A few seeds cannot.
    pub(super) fn skipped_faults(self) -> Vec<Gap> {
        let mut skipped = Vec::from_iter(self.0.evidence.skipped_faults.iter());
        skipped.retain(|(fault, _)| self.0.never_struck.iter().all(|never| never.number != fault.number));
        let gap = |reasons: &[(&NeverStruck, u64)]| {
            let (fault, _) = reasons.iter().max_by_key(|(_, seeds)| *seeds).expect("a chunk is not empty");
            let (lacking, runs) = (reasons.iter().map(|(_, seeds)| seeds).sum(), self.0.evidence.with_stated_faults);
            let is_rare =
                self.0.evidence.requires_every_fault && lacking <= runs && Share::HALF.is_missed(lacking, runs);
            let seeds = counted(lacking, "seed");
            let remedy = self.remedy_for(fault).unwrap_or_else(|| "correct the fault".to_owned());
            let what = fate(fault, "was skipped");
            let link = if reasons.len() > 1 { ", mostly because" } else { ":" };
            Gap {
                kind: RemarkKind::SkippedFault,
                reason: format!("fault {} ({}) {what} in {seeds}{link} {}", fault.number, fault.kind, fault.reason),
                remedy: if is_rare { format!("{remedy}, or {WAIVER}") } else { remedy },
                effect: prevents_pass_if(is_rare),
            }
        };
        skipped.chunk_by(|(one, _), (other, _)| one.number == other.number).map(gap).collect()
    }

    /// Returns a gap for each type of stated fault that `max-down` has limited, unless another gap
    /// says that it was never injected.
    pub(super) fn suppressed_faults(self) -> Vec<Gap> {
        let mut suppressed = self.0.evidence.suppressed.by_name();
        suppressed.retain(|(kind, _)| self.0.kinds.contains_key(*kind) || self.uninjected_fault().is_none());
        let gap = |(kind, count): (&str, u64)| Gap {
            kind: "suppressed-faults".into(),
            reason: format!("{} of `{kind}`, which `max-down` has suppressed", counted(count, "injection")),
            remedy: "for results and figures with every injection, remove `max-down`".to_owned(),
            effect: RemarkEffect::Listed,
        };
        suppressed.into_iter().map(gap).collect()
    }

    /// Returns a gap for each target that generated faults have never found, and for each type of
    /// generated fault that always met an obstacle.
    pub(super) fn idle_faults(self) -> Vec<Gap> {
        let evidence = &self.0.evidence;
        let gap = |reason, remedy| Gap { kind: "idle-faults".into(), reason, remedy, effect: RemarkEffect::Listed };
        let mut gaps = Vec::new();
        for (target, runs) in evidence.missed_targets.iter() {
            if runs >= TELLING_RUNS && evidence.found_targets.get(target) == 0 {
                let reason = format!("faults aimed at `{}`, because no node ever had that role", visible(target));
                gaps.push(gap(reason, "make the nodes report it".to_owned()));
            }
        }
        let idle = Vec::from_iter(evidence.idle_faults.iter());
        for obstacles in idle.chunk_by(|((one, _), _), ((other, _), _)| one == other) {
            let ((kind, reason), runs) = *obstacles.iter().max_by_key(|(_, runs)| *runs).expect("a chunk is not empty");
            if runs >= TELLING_RUNS && self.0.kinds.get(kind.as_str()).is_none_or(|counts| counts.acted == 0) {
                let reason = match reason {
                    // The target may also be a message or a record.
                    Obstacle::NoTarget => format!("no generated `{kind}` found a target"),
                    _ => format!("no generated `{kind}` took effect: {reason}"),
                };
                gaps.push(gap(reason, "if it applies to your system, state it in the file".to_owned()));
            }
        }
        gaps
    }

    /// Says when each timed fault struck that had to wait for its target.
    pub(super) fn late_faults(self) -> Vec<String> {
        let late = Vec::from_iter(self.0.evidence.late_faults.iter());
        let describe = |runs: &[(&LateFault, u64)]| {
            let ((first, _), (last, _)) = (runs[0], runs[runs.len() - 1]);
            let seeds = counted(runs.iter().map(|(_, seeds)| seeds).sum(), "seed");
            let when = if first == last {
                format!("at {}", first.at)
            } else {
                format!("between {} and {}", first.at, last.at)
            };
            format!("fault {} ({}) waited for its target in {seeds}, and struck {when}", first.number, first.kind)
        };
        late.chunk_by(|(one, _), (other, _)| one.number == other.number).map(describe).collect()
    }

    /// Returns the gap of the nodes and clients that did not have to recover.
    pub(super) fn exemptions(self) -> Option<Gap> {
        let mut names = Vec::from_iter(self.0.evidence.exempt.by_name().into_iter().map(|(name, _)| name));
        names.compact_sort_by_key(|name| (name.trim_end_matches(|c: char| c.is_ascii_digit()), name.len()));
        let (runs, all) = (self.0.evidence.has_exemption, self.0.evidence.passed);
        let list = visible(&first_items(&names, MAX_NAMES, ", "));
        let is_always = self.0.evidence.exempt.by_name().iter().all(|&(_, exempt)| exempt == runs);
        let which = if is_always { list } else { format!("some of {list}") };
        let share = if all > 1 { format!(" in {} of {}", grouped(runs), counted(all, "run")) } else { String::new() };
        if runs == 0 {
            return None;
        }
        Some(Gap {
            kind: ReasonKind::Skipped.name()?.into(),
            reason: format!("the recovery of {which}{share}, which a permanent fault or lost data exempts"),
            remedy: "to check it, let such faults end".to_owned(),
            effect: RemarkEffect::Listed,
        })
    }

    /// Adds any `skipped-faults`, `late-faults` and `exempt` to the object of a scenario.
    pub(super) fn add_omissions(self, object: &mut Value) {
        let entry = |(NeverStruck { number, kind, reason }, seeds): (&NeverStruck, u64)| json!({ "number": number, "kind": kind, "reason": reason, "seeds": seeds });
        let skipped = Vec::from_iter(self.0.evidence.skipped_faults.iter().map(entry));
        if !skipped.is_empty() {
            object["skipped-faults"] = skipped.into();
        }
        let late = |(LateFault { number, kind, at }, seeds): (&LateFault, u64)| json!({ "number": number, "kind": kind, "at": at, "seeds": seeds });
        if !self.0.evidence.late_faults.is_empty() {
            object["late-faults"] = self.0.evidence.late_faults.iter().map(late).collect();
        }
        let exempt = self.0.evidence.exempt.by_name().into_iter().map(|(name, runs)| (name.to_owned(), runs.into()));
        if self.0.evidence.has_exemption > 0 {
            object["exempt"] = Map::from_iter(exempt).into();
        }
    }

    /// Lists what a single passing run lacks of its stated faults and of its recovery.
    pub fn omissions_of_run(self) -> Vec<String> {
        let fault = |(fault, _): (&NeverStruck, u64)| {
            let remedy = self.remedy_for(fault).map(|remedy| format!("; {remedy}")).unwrap_or_default();
            format!("fault {} ({}), because {}{remedy}", fault.number, fault.kind, fault.reason)
        };
        let gaps = self.gaps().into_iter().filter(|gap| gap.has_reason(ReasonKind::Skipped));
        let gaps = self.suppressed_faults().into_iter().chain(gaps);
        self.0.evidence.skipped_faults.iter().map(fault).chain(gaps.map(|gap| gap.text())).collect()
    }
}

//! The patterns of a hunt that show the failure of a case.
//!
//! A case has the mildest faults that fail, so a raised threshold passes all its variations. The
//! measurement therefore also tries the patterns and crash sites of the nodes that it has hit. The
//! case records those that fail, and a fix must pass them too.

use std::ops::ControlFlow;
use std::slice;
use std::sync::atomic::AtomicBool;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::result::{CrashSite, SiteKind, SiteVisit};
use shaketable_verdicts::classes::Classes;
use shaketable_verdicts::fix::Variation;

use super::timing::postpone_heal;
use super::variations::Variations;
use crate::execution::parallel::WorkItem;
use crate::execution::run_once::Subject;
use crate::execution::runner::Runner;
use crate::output::terminal::tell;
use crate::runtime::executions::Purpose;
use crate::runtime::fault_classes::class_of;
use crate::runtime::provenance::targets;
use crate::runtime::{Cancelled, Driver};
use crate::scenario::Scenario;
use crate::scenario::auto::{OPERATOR_COMMAND, PatternTrial, Profile, SiteFault, SiteTrial};

/// Every later commit repeats these runs, so their outages are shorter than a hunt's longest.
const LONGEST_OUTAGE: Span = Span::secs(65);

const KILL_AT: &str = "kill at ";

/// A run, and its name in the case.
pub(super) type Pattern = (String, Scenario);

impl Variations<'_> {
    /// Returns the system of the case with the timeline and the workload of its origin.
    pub fn as_hunted(self) -> Scenario {
        let mut hunted = self.unshrunk(Variation::Shifted);
        if let Some(origin) = &self.recorded.standing.origin {
            let bound = hunted.plan.heal.and_then(|heal| heal.extend_to);
            (hunted.plan.duration, hunted.plan.heal) = (origin.plan.duration, origin.plan.heal);
            (hunted.script, hunted.freedom) = (origin.script.clone(), origin.freedom.clone());
            hunted.plan.clients.script.clone_from(&origin.plan.clients.script);
            if hunted.runtime.driver() == Driver::Clients && hunted.workload.name == origin.workload.name {
                // The workload comes with the checks that suit it.
                let (plan, of_origin) = (&mut hunted.plan, origin.plan.clone());
                (plan.clients, plan.check.history) = (of_origin.clients, of_origin.check.history);
                plan.check.disabled = of_origin.check.disabled;
                plan.check.beyond_assumptions = of_origin.check.beyond_assumptions;
                plan.check.leader_changes = of_origin.check.leader_changes;
                (plan.limits.storm, plan.limits.long_runs) = (of_origin.limits.storm, of_origin.limits.long_runs);
                plan.remove_bounds();
            } else {
                hunted.plan.set_extend_to(bound);
            }
        }
        hunted.plan.faults.retain(|fault| fault.kind.name == OPERATOR_COMMAND);
        // A scenario that has been shortened must not weaken the patterns.
        if let Some(window) = self.recorded.pattern_window.filter(|window| *window > hunted.fault_window()) {
            hunted = hunted.with_fault_window(window);
            // That does not move a stated heal.
            let shortfall = window - hunted.fault_window();
            postpone_heal(&mut hunted, shortfall);
        }
        hunted
    }

    /// Returns the patterns that the present build has for the case. Another class of fault could
    /// show another defect with the same symptom, so only a kill is added to those of the case.
    pub(super) fn patterns(self, runner: Runner<'_>) -> Result<Vec<Pattern>, Cancelled> {
        let faults = || self.case.plan.faults.iter().filter(|fault| fault.kind.name != OPERATOR_COMMAND);
        let classes: Classes = faults().map(|fault| class_of(fault.kind.name)).collect();
        if !self.case.protocol.hosted || self.is_at_request() || self.exceeds_bound() || classes == Classes::NONE {
            return Ok(Vec::new());
        }
        let (hunted, seed) = (self.as_hunted(), self.seed(0));
        let is_hit = |node: NodeId| {
            let is_alike = |other: &NodeId| hunted.share_group(node.index(), other.index());
            faults().any(|fault| targets(&fault.args).is_none_or(|nodes| nodes.iter().any(is_alike)))
        };
        let name = |target: &str, pattern: &str| format!("{}: {pattern}", hunted.protocol.node_names.apply(target));

        // A rare site, such as a compaction, needs a later visit to have data to lose.
        let longer = hunted.with_fault_window(hunted.fault_window().times(2));
        let affects_files = classes.suffices_for(Classes::RESTART) || classes.suffices_for(Classes::DISK);
        let listing = longer.site_listing().filter(|_| affects_files && self.fault_at_site().is_none());
        let calm = runner.outcome(Subject::own(listing.as_ref().unwrap_or(&hunted)), seed, Purpose::Variation)?;
        let (events, duration) = (calm.coverage.events, calm.end.since(Instant::ZERO));

        let mut patterns: Vec<Pattern> = Vec::new();
        for mut trial in hunted.pattern_list(&Profile { events, duration, writers: None, latencies: Vec::new() }, &[]) {
            trial.longest_outage = trial.longest_outage.min(LONGEST_OUTAGE);
            let PatternTrial { pattern, target, .. } = &trial;
            if classes.suffices_for(trial.classes) && target.parse().ok().is_none_or(is_hit) {
                let run = hunted.pattern_run(slice::from_ref(&trial), seed);
                patterns.extend(run.map(|run| (name(target, pattern), run.scenario)));
            }
        }
        let heal = Instant::ZERO + longer.fault_window();
        let visits = calm.diagnosis.site_visits.iter().rev().filter(|_| listing.is_some());
        let mut sites = Vec::new();
        for visit in visits.filter(|visit| visit.at < heal && changes_file(visit)) {
            if !sites.contains(&&visit.site.name) && is_hit(visit.node) {
                sites.push(&visit.site.name);
                let trial =
                    SiteTrial { at: visit.at, ..SiteTrial::at_start(visit.node.index(), SiteFault::Kill, false) };
                patterns.extend(longer.site_trial(trial).map(|run| (format!("{KILL_AT}{}", visit.site.name), run)));
            }
        }
        Ok(patterns)
    }

    /// Returns the present patterns that a fix must pass. If a recorded one is gone, its service or
    /// its file may have been renamed, so all patterns of its family take its place.
    pub(super) fn required_patterns(self, runner: Runner<'_>) -> Result<Vec<Pattern>, Cancelled> {
        let recorded = &self.recorded.patterns;
        let mut present = if recorded.is_empty() { Vec::new() } else { self.patterns(runner)? };
        let gone = recorded.iter().filter(|name| present.iter().all(|(other, _)| other != *name));
        let families = Vec::from_iter(gone.map(|name| family(name)));
        present.retain(|(name, _)| recorded.contains(name) || families.contains(&family(name)));
        Ok(present)
    }

    /// Returns the names of the patterns that have the recorded failure, from at most `limit` runs.
    pub fn failing_patterns(self, limit: u64, runner: Runner<'_>) -> Vec<String> {
        let patterns = self.patterns(runner).unwrap_or_default();
        let (mut failing, mut tried) = (Vec::new(), 0);
        let work = |item: WorkItem| {
            let (name, scenario) = &patterns[item.place as usize];
            let run = runner.outcome(Subject::own(scenario), self.seed(0), Purpose::Variation)?;
            Ok(self.is_reproduced_by(&run.into()).then(|| name.clone()))
        };
        runner.in_order(&[limit.min(patterns.len() as u64)], &AtomicBool::new(false), work, |_, name| {
            tried += 1;
            failing.extend(name);
            ControlFlow::Continue(())
        });
        if !patterns.is_empty() {
            let untried = patterns.len() - tried;
            let rest = if untried == 0 { String::new() } else { format!("; {untried} more need a larger `--runs`") };
            tell(&format!("  patterns {} of {tried} failed{rest}\n", failing.len()));
        }
        failing
    }
}

/// Returns the name of a pattern without its target or its crash site.
fn family(name: &str) -> &str {
    if name.starts_with(KILL_AT) { KILL_AT } else { name.rsplit(": ").next().unwrap_or(name) }
}

/// A kill at a send or a sync leaves the files of an earlier site.
fn changes_file(SiteVisit { site, .. }: &SiteVisit) -> bool {
    let is_sync = [CrashSite::SYNC, CrashSite::SYNC_START].iter().any(|name| site.subject_of(name).is_some());
    site.kind > SiteKind::Response && !is_sync
}

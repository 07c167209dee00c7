//! The pass over all crash sites.
//!
//! It injects faults at each place where a program changes its disk, or sends something while data
//! is unsynced. The run without faults lists most sites. One of the trials restarts a node instead,
//! and adds the sites of the recovery.

mod plan;

use serde::{Deserialize, Serialize};
use shaketable_reports::{CrashSiteResults, counted};
use shaketable_sim::faults::InjectedFault;
use shaketable_sim::id::NodeId;
use shaketable_sim::protocol::internal::{EvidenceCounter, Remark, RemarkClass, SiteKind, SiteVisit};
use shaketable_sim::run::{Coverage, Run, Verdict};
use shaketable_sim::sort::CompactSort;
use shaketable_sim::time::Instant;

use crate::registry::AnyService;
use crate::scenario::Scenario;
use crate::scenario::auto::{OPERATOR_COMMAND, SiteFault, SiteTrial};
use crate::sweep::shards::Shard;
use plan::{Stage, distinct_sites};

const MAX_SITES: usize = 200;

/// The most failing sites that a summary names.
const SHOWN_SITES: usize = 3;

const STARTUP_SITE: &str = "end of the start-up";

/// A site's result is the greatest of those of its trials.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum TrialResult {
    /// The site's operation cannot fail with this disk error. Its other trials decide.
    Inapplicable,
    /// The run has passed, but has checked nothing that the fault could have damaged.
    Unchecked,
    Tolerated,
    Pending,
    /// The run had no verdict, missed the site, or lacked its fault or its final checks.
    Undecided,
    Failed,
}

impl TrialResult {
    fn name(self) -> &'static str {
        match self {
            TrialResult::Inapplicable => "inapplicable",
            TrialResult::Unchecked => "unchecked",
            TrialResult::Tolerated => "tolerated",
            TrialResult::Pending => "pending",
            TrialResult::Undecided => "undecided",
            TrialResult::Failed => "failed",
        }
    }
}

/// One run of the pass.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct Trial {
    /// Indexes of sites. One response can belong to several, and the second listing has none.
    sites: Vec<usize>,
    #[serde(flatten)]
    run: SiteTrial,
    #[serde(default)]
    stage: Stage,
    result: TrialResult,
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SitePass {
    names: Vec<String>,
    /// They run in this order within their stages.
    trials: Vec<Trial>,
    /// The number of sites beyond the limit.
    omitted: usize,
    /// The properties that fail even without faults, and so say nothing about a site.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    ignored: Vec<String>,
}

impl Trial {
    fn new(sites: Vec<usize>, stage: Stage, run: SiteTrial) -> Trial {
        Trial { sites, run, stage, result: TrialResult::Pending }
    }

    /// Returns whether a passing run has checked something across the trial's fault: data from
    /// before it, or the recovery from a disk that the program was changing.
    fn has_obligation(&self, run: &Run<AnyService>, visits: &[SiteVisit]) -> bool {
        let SiteTrial { at, node, fault, .. } = self.run;
        let is_own =
            |visit: &&SiteVisit| fault == SiteFault::UnsyncedStartup || (visit.at, visit.node.index()) == (at, node);
        let changes_disk = |visit: &SiteVisit| matches!(visit.site.kind, SiteKind::Commit | SiteKind::Change);
        fault == SiteFault::None
            || fault.is_disk_error()
            || EvidenceCounter::ObligationChecked.get(&run.coverage) > 0
            || visits.iter().filter(is_own).any(changes_disk)
    }

    /// Returns whether the trial's own fault has acted at its site.
    fn has_acted(&self, run: &Run<AnyService>, visits: &[SiteVisit]) -> bool {
        let SiteTrial { at, node, fault, after_restart } = self.run;
        let has_visited = visits.iter().any(|visit| (visit.at, visit.node.index()) == (at, node));
        let is_stop = |fault: &InjectedFault| fault.at > at && fault.kind != OPERATOR_COMMAND;
        let has_stopped = run.applied.iter().any(is_stop) && run.coverage.faults_acted > 0;
        match fault {
            SiteFault::None => after_restart,
            SiteFault::FailedSync | SiteFault::FullDisk => run.coverage.syncs_failed + run.coverage.writes_refused > 0,
            SiteFault::UnsyncedStartup => has_stopped,
            SiteFault::Kill | SiteFault::PowerLoss(_) | SiteFault::Torn | SiteFault::Blackout => {
                has_visited && has_stopped
            }
        }
    }
}

impl SitePass {
    /// Plans the pass from the visits of the scenario's run without faults, and the properties that
    /// this run has violated.
    pub(super) fn new(scenario: &Scenario, visits: &[SiteVisit], ignored: Vec<String>) -> SitePass {
        let mut pass = SitePass { ignored, ..SitePass::default() };
        pass.add_sites(scenario, &visits.iter().collect::<Vec<_>>(), false);
        // Without sites, the programs store nothing that a restart could recover.
        let Some(node) = pass.trials.first().map(|trial| trial.run.node) else { return pass };
        if !scenario.listing_restarts().is_empty() {
            let listing = SiteTrial { at: Instant::ZERO, node, fault: SiteFault::None, after_restart: true };
            pass.trials.insert(0, Trial::new(Vec::new(), Stage::Likely, listing));
        }
        let fault = SiteFault::UnsyncedStartup;
        if scenario.site_fault(fault, NodeId::at(node)).is_some() {
            let run = SiteTrial { at: Instant::ZERO, node, fault, after_restart: false };
            pass.trials.insert(0, Trial::new(vec![pass.names.len()], Stage::Urgent, run));
            pass.names.push(STARTUP_SITE.to_owned());
        }
        pass
    }

    /// Appends the sites of a listing, and their trials.
    fn add_sites(&mut self, scenario: &Scenario, visits: &[&SiteVisit], after_restart: bool) {
        let allows = |fault: SiteFault, node: NodeId| scenario.site_fault(fault, node).is_some();
        let mut sites = distinct_sites(scenario, visits, after_restart);
        sites.retain(|site| allows(SiteFault::Kill, site.last.node) || allows(SiteFault::PowerLoss(0), site.last.node));
        sites.compact_sort_by_key(|site| site.last.site.kind);
        let room = MAX_SITES.saturating_sub(self.names.len());
        self.omitted += sites.len().saturating_sub(room);
        sites.truncate(room);

        let mut planned = Vec::new();
        for site in sites {
            let trials = site.trials(scenario.has_peers()).into_iter();
            let allowed = trials.filter(|(_, _, run)| allows(run.fault, NodeId::at(run.node)));
            planned.extend(allowed.map(|trial| (trial, self.names.len())));
            self.names.push(site.name);
        }
        // In the order of time, a trial can continue from the snapshot of the one before.
        planned.compact_sort();
        for ((stage, _, run), site) in planned {
            match self.trials.iter_mut().find(|known| known.run == run) {
                Some(known) if known.sites.contains(&site) => {}
                Some(known) => known.sites.push(site),
                None => self.trials.push(Trial::new(vec![site], stage, run)),
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.trials.is_empty()
    }

    pub(super) fn has_trial(&self, index: usize) -> bool {
        index < self.trials.len()
    }

    pub(super) fn is_urgent(&self, index: usize) -> bool {
        self.trials[index].stage == Stage::Urgent
    }

    /// Returns the indexes of the trials that a shard has yet to run, in their order. Every shard
    /// needs the second listing.
    pub(super) fn pending(&self, shard: Shard) -> Vec<usize> {
        let is_own = |trial: &Trial| trial.sites.first().is_none_or(|site| shard.owns(*site));
        let is_due = |trial: &Trial| trial.result == TrialResult::Pending && is_own(trial);
        let mut pending: Vec<usize> = (0..self.trials.len()).filter(|&index| is_due(&self.trials[index])).collect();
        pending.compact_sort_by_key(|&index| (self.trials[index].stage, index));
        pending
    }

    /// Returns the run of a trial.
    pub(super) fn run(&self, scenario: &Scenario, index: usize) -> Option<Scenario> {
        scenario.site_trial(self.trials.get(index)?.run)
    }

    /// Records the result of a trial. `repeated` are the known failures in its run, which its
    /// verdict omits.
    pub(super) fn record(
        &mut self,
        scenario: &Scenario,
        index: usize,
        run: &Run<AnyService>,
        repeated: &[String],
        visits: &[SiteVisit],
    ) {
        let repeats_failure = repeated.iter().any(|property| !self.ignored.contains(property));
        let trial = &mut self.trials[index];
        let count = |counter: EvidenceCounter| counter.get(&run.coverage);
        let is_checked = count(EvidenceCounter::FinalChecksCompleted) >= count(EvidenceCounter::HasFinalChecks);
        trial.result = match (trial.has_acted(run, visits), &run.verdict) {
            (true, Verdict::Violation(_)) => TrialResult::Failed,
            (true, _) if repeats_failure => TrialResult::Failed,
            (true, Verdict::Pass) if is_checked && trial.has_obligation(run, visits) => TrialResult::Tolerated,
            (true, Verdict::Pass) if is_checked => TrialResult::Unchecked,
            (false, Verdict::Pass) if trial.run.fault.is_disk_error() => TrialResult::Inapplicable,
            _ => TrialResult::Undecided,
        };
        if trial.run.fault == SiteFault::None && trial.result == TrialResult::Tolerated {
            let restarted: Vec<NodeId> = scenario.listing_restarts().into_iter().map(|(node, _)| node).collect();
            let since = scenario.listing_restart_time();
            let recovery = visits.iter().filter(|visit| visit.at >= since && restarted.contains(&visit.node));
            self.add_sites(scenario, &recovery.collect::<Vec<_>>(), true);
        }
    }

    /// Adds the results of another shard. It has the same trials, as far as it has listed them.
    pub(super) fn merge(&mut self, mut other: SitePass) {
        if other.trials.len() > self.trials.len() {
            std::mem::swap(self, &mut other);
        }
        for (own, other) in self.trials.iter_mut().zip(other.trials) {
            if own.result == TrialResult::Pending {
                own.result = other.result;
            }
        }
    }

    fn results(&self) -> impl Iterator<Item = (&str, TrialResult)> {
        self.names.iter().enumerate().map(|(site, name)| {
            let trials = self.trials.iter().filter(|trial| trial.sites.contains(&site));
            (name.as_str(), trials.map(|trial| trial.result).max().unwrap_or(TrialResult::Pending))
        })
    }

    fn names_with(&self, wanted: TrialResult) -> Vec<&str> {
        self.results().filter(|(_, result)| *result == wanted).map(|(name, _)| name).collect()
    }

    /// Adds the summary for reports.
    pub(super) fn add_remark(&self, coverage: &mut Coverage) {
        if self.is_empty() {
            return;
        }
        let count = |result| self.names_with(result).len();
        let all = counted(self.names.len().saturating_add(self.omitted) as u64, "crash site");
        let mut text = format!("{} of {all} tolerated", count(TrialResult::Tolerated));
        if let failed @ [_, ..] = &self.names_with(TrialResult::Failed)[..] {
            let shown = failed[..failed.len().min(SHOWN_SITES)].join("; ");
            let more = if failed.len() > SHOWN_SITES { "; …" } else { "" };
            text += &format!(", {} failed ({shown}{more})", failed.len());
        }
        let others = [
            (count(TrialResult::Unchecked), "unchecked"),
            (count(TrialResult::Undecided), "undecided"),
            (count(TrialResult::Pending), "unfinished"),
            (self.omitted, "beyond the limit"),
        ];
        for (sites, label) in others.into_iter().filter(|(sites, _)| *sites > 0) {
            text += &format!(", {sites} {label}");
        }
        if !self.ignored.is_empty() {
            text += &format!(", ignoring {} of the run without faults", counted(self.ignored.len() as u64, "failure"));
        }
        let remedy = match self.pending(Shard::WHOLE).len() {
            0 => String::new(),
            left => format!("resume the hunt for the remaining {left} of {} trials", self.trials.len()),
        };
        Remark::new(RemarkClass::Checked, "crash-sites", &text, &remedy).add_to(coverage);
        if count(TrialResult::Unchecked) > 0 {
            let reason = "crash sites across which no data was checked";
            let remedy = "read the acknowledged data back after the faults";
            Remark::new(RemarkClass::Gap, "unchecked-sites", reason, remedy).add_to(coverage);
        }
        let listing = self.trials.iter().find(|trial| trial.run.fault == SiteFault::None);
        if listing.is_some_and(|listing| listing.result > TrialResult::Pending) {
            let reason = "the crash sites of a recovery, because the run with one restart does not pass";
            Remark::new(RemarkClass::Gap, "recovery-sites", reason, "").add_to(coverage);
        }
    }

    /// Returns each site with its result; `None` if there is no pass.
    pub(super) fn summary(&self) -> Option<CrashSiteResults> {
        (!self.is_empty()).then(|| CrashSiteResults {
            sites: self.results().map(|(name, result)| (name.to_owned(), result.name())).collect(),
            omitted: self.omitted,
            trials: self.trials.len(),
            pending_trials: self.pending(Shard::WHOLE).len(),
        })
    }
}

//! The pass over all crash sites: one fault at each place where a program changes its disk, or
//! sends something while data is unsynced.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shaketable_reports::counted;
use shaketable_sim::id::NodeId;
use shaketable_sim::protocol::internal::{EvidenceCounter, Remark, RemarkClass, SiteKind, SiteVisit};
use shaketable_sim::run::{Coverage, Run, Verdict};
use shaketable_sim::sort::CompactSort;
use shaketable_sim::time::{Instant, Ppm};

use crate::registry::AnyService;
use crate::scenario::Scenario;
use crate::scenario::auto::SiteFault;
use crate::sweep::shards::Shard;

const MAX_SITES: usize = 200;

/// The most visits of a sync or a response that are tried, besides the last one.
const MAX_CONTEXTS: usize = 32;

/// The number of preceding syncs and renames that distinguish the visits of a site.
const CONTEXT: usize = 8;

/// With more unsynced operations than this, the prefixes are evenly spaced.
const MAX_PREFIXES: u32 = 16;

/// The most failing sites that a summary names.
const SHOWN_SITES: usize = 3;

/// A site's result is the greatest of those of its trials.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum TrialResult {
    Tolerated,
    Pending,
    /// The run had no verdict, missed the site, or lacked its fault or its final checks.
    Undecided,
    Failed,
}

/// One run of the pass.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct Trial {
    /// Indexes of sites. One response can belong to several.
    sites: Vec<usize>,
    node: usize,
    at: Instant,
    fault: SiteFault,
    result: TrialResult,
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SitePass {
    names: Vec<String>,
    /// In the order in which they run.
    trials: Vec<Trial>,
    /// The number of sites beyond the limit.
    omitted: usize,
}

/// A site with the visits to try.
struct Site<'a> {
    name: String,
    /// The first visits that follow different syncs. One file often serves several kinds of update.
    visits: Vec<(&'a SiteVisit, [&'a str; CONTEXT])>,
    last: &'a SiteVisit,
}

/// Groups visits by site. The nodes of a group run the same program, so they share their sites.
fn distinct_sites<'a>(scenario: &Scenario, visits: &'a [SiteVisit]) -> Vec<Site<'a>> {
    let groups = scenario.protocol.node_kinds(&scenario.config, scenario.plan.nodes);
    let mut last_syncs = vec![[""; CONTEXT]; scenario.plan.nodes];
    let mut sites: Vec<Site<'a>> = Vec::new();
    for visit in visits {
        let group = groups.iter().find(|(_, nodes)| nodes.contains(&visit.node));
        let name = group.map_or_else(|| visit.site.name.clone(), |(group, _)| format!("{group}: {}", visit.site.name));
        let context = last_syncs[visit.node.index()];
        if visit.site.kind == SiteKind::Commit {
            let recent = &mut last_syncs[visit.node.index()];
            recent.rotate_right(1);
            recent[0] = &visit.site.name;
        }
        let Some(site) = sites.iter_mut().find(|site| site.name == name) else {
            sites.push(Site { name, visits: vec![(visit, context)], last: visit });
            continue;
        };
        site.last = visit;
        let has_room = visit.site.kind != SiteKind::Change && site.visits.len() < MAX_CONTEXTS;
        if has_room && site.visits.iter().all(|(_, known)| *known != context) {
            site.visits.push((visit, context));
        }
    }
    sites
}

/// The position of a visit among those of its site, in the order of their trials.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Position {
    First,
    Last,
    Between,
}

/// Returns the faults for a visit, each with its stage. The earlier stages find the most bugs.
fn faults(visit: &SiteVisit, position: Position) -> Vec<(u8, SiteFault)> {
    use SiteFault::{Blackout, Kill, PowerLoss, Torn};
    let mut faults = match visit.site.kind {
        SiteKind::UnsyncedResponse => vec![(0, PowerLoss(0)), (0, Blackout), (2, Kill)],
        SiteKind::UnsyncedMessage => vec![(1, Blackout), (2, PowerLoss(0)), (3, Kill)],
        SiteKind::Response => vec![(1, Kill), (1, Blackout), (3, PowerLoss(0))],
        SiteKind::Commit => vec![(1, Kill), (2, PowerLoss(0)), (3, Blackout)],
        SiteKind::Change => vec![(2, Kill), (3, PowerLoss(0))],
    };
    if position == Position::Between {
        // These visits are many, so they get only the most promising faults.
        faults.retain(|(stage, _)| *stage <= 1);
        faults.iter_mut().for_each(|(stage, _)| *stage = 1);
    }
    // The last visit has the most data to lose.
    if position == Position::Last && visit.site.unsynced > 0 {
        let steps = visit.site.unsynced.min(MAX_PREFIXES);
        faults.push((3, Torn));
        faults.extend((1..steps).map(|step| (4, PowerLoss((step * Ppm::ONE.parts()).div_ceil(steps)))));
    }
    faults
}

impl SitePass {
    /// Plans the pass from the visits of the scenario's run without faults.
    pub(super) fn new(scenario: &Scenario, visits: &[SiteVisit]) -> SitePass {
        let allows = |fault, visit: &SiteVisit| scenario.site_fault(fault, visit.node).is_some();
        let mut sites = distinct_sites(scenario, visits);
        sites.retain(|site| allows(SiteFault::Kill, site.last) || allows(SiteFault::PowerLoss(0), site.last));
        sites.compact_sort_by_key(|site| site.last.site.kind);
        let omitted = sites.len().saturating_sub(MAX_SITES);
        sites.truncate(MAX_SITES);

        let mut planned = Vec::new();
        for (index, site) in sites.iter().enumerate() {
            let between = site.visits[1..].iter().map(|(visit, _)| (Position::Between, *visit));
            let ends = [(Position::First, site.visits[0].0), (Position::Last, site.last)];
            for (position, visit) in ends.into_iter().chain(between) {
                for (stage, fault) in faults(visit, position).into_iter().filter(|(_, fault)| allows(*fault, visit)) {
                    planned.push((stage, position, visit.at, visit.node.index(), fault, index));
                }
            }
        }
        // In the order of time, a trial can continue from the snapshot of the one before.
        planned.compact_sort();
        let mut trials: Vec<Trial> = Vec::new();
        for (_, _, at, node, fault, site) in planned {
            match trials.iter_mut().find(|known| (known.at, known.node, known.fault) == (at, node, fault)) {
                Some(known) if known.sites.contains(&site) => {}
                Some(known) => known.sites.push(site),
                None => trials.push(Trial { sites: vec![site], node, at, fault, result: TrialResult::Pending }),
            }
        }
        SitePass { names: sites.into_iter().map(|site| site.name).collect(), trials, omitted }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.trials.is_empty()
    }

    pub(super) fn has_trial(&self, index: usize) -> bool {
        index < self.trials.len()
    }

    /// Returns the indexes of the trials that a shard has yet to run.
    pub(super) fn pending(&self, shard: Shard) -> impl Iterator<Item = usize> {
        let is_own = move |trial: &Trial| trial.sites.first().is_some_and(|site| shard.owns(*site));
        (0..self.trials.len()).filter(move |&index| {
            let trial = &self.trials[index];
            trial.result == TrialResult::Pending && is_own(trial)
        })
    }

    /// Returns the run of a trial.
    pub(super) fn run(&self, scenario: &Scenario, index: usize) -> Option<Scenario> {
        let Trial { node, at, fault, .. } = *self.trials.get(index).filter(|trial| trial.node < scenario.plan.nodes)?;
        scenario.site_trial(fault, NodeId::at(node), at)
    }

    /// Records the result of a trial. `visits` are those of its run, up to the fault.
    pub(super) fn record(&mut self, index: usize, run: &Run<AnyService>, visits: &[SiteVisit]) {
        let trial = &mut self.trials[index];
        let has_hit_site = visits.iter().any(|visit| (visit.at, visit.node.index()) == (trial.at, trial.node));
        let count = |counter: EvidenceCounter| counter.get(&run.coverage);
        let is_checked = count(EvidenceCounter::FinalChecksCompleted) >= count(EvidenceCounter::HasFinalChecks);
        trial.result = match run.verdict {
            _ if !has_hit_site || run.coverage.faults_acted == 0 => TrialResult::Undecided,
            Verdict::Violation(_) => TrialResult::Failed,
            Verdict::Pass if is_checked => TrialResult::Tolerated,
            _ => TrialResult::Undecided,
        };
    }

    /// Adds the results of another shard, which has the same trials unless it had no time to list
    /// them.
    pub(super) fn merge(&mut self, other: SitePass) {
        if self.is_empty() {
            *self = other;
            return;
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
            (count(TrialResult::Undecided), "undecided"),
            (count(TrialResult::Pending), "unfinished"),
            (self.omitted, "beyond the limit"),
        ];
        for (sites, label) in others.into_iter().filter(|(sites, _)| *sites > 0) {
            text += &format!(", {sites} {label}");
        }
        let remedy = match self.pending(Shard::WHOLE).count() {
            0 => String::new(),
            left => format!("resume the hunt for the remaining {left} of {} trials", self.trials.len()),
        };
        Remark::new(RemarkClass::Checked, "crash-sites", &text, &remedy).add_to(coverage);
    }

    /// Returns each site with its result; `None` if there is no pass.
    pub(crate) fn json(&self) -> Option<Value> {
        let sites: Value = self.results().map(|(name, result)| json!({ "name": name, "result": result })).collect();
        let pending = self.pending(Shard::WHOLE).count();
        let pass =
            json!({ "sites": sites, "omitted": self.omitted, "trials": self.trials.len(), "pending-trials": pending });
        (!self.is_empty()).then_some(pass)
    }
}

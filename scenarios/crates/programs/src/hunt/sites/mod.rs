//! The pass over all crash sites.
//!
//! It injects faults at each place where a program changes its disk, or sends something while data
//! is unsynced. The run without faults lists most sites, and the recoveries of the trials add
//! theirs.
//!
//! A run packs many trials. A trial runs alone, at its exact visit in the listing, if no trigger
//! can place it, if packs keep missing it, or if its pack has failed.
//!
//! `plan` selects the trials, and `results` judges them.

mod plan;
mod results;
pub(crate) mod trial;

use serde::{Deserialize, Serialize};
use shaketable_core::scenario::Scenario;
use shaketable_core::sweep::shard::Shard;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::result::SiteVisit;
use shaketable_text::CrashSiteResults;
use shaketable_verdicts::classes::Classes;
use shaketable_verdicts::trials::{List, State};

use super::origin::SiteRun;
use super::trial_result::{self, is_postponed};
use crate::generator::packs::pack;
use crate::generator::trials::{has_time_for, listing_restarts, site_fault};
use crate::generator::{SiteAim, SiteFault, SiteTrial, share_group};
use plan::{Candidate, Listing, Stage};
use trial::{Trial, shared_aim};

const MAX_SITES: usize = 200;

const STARTUP_SITE: &str = "end of the start-up";

/// The trials that a pack is assumed to complete, before the first has run.
const USUAL_PACK: u64 = 8;

/// Selects among the pending trials.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Preference {
    /// The first, if it is urgent.
    Urgent,
    First,
    /// The first that can share a run, or else the first.
    Packable,
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SitePass {
    names: Vec<String>,
    /// They run in this order within their stages.
    #[serde(with = "trial")]
    pub(crate) trials: List<Trial>,
    /// The number of sites beyond the limit.
    omitted: usize,
    /// The properties that fail even without faults, and so say nothing about a site.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    ignored: Vec<String>,
    /// The number of packs, and of the trials that they have injected.
    packed: (u32, u32),
}

impl SitePass {
    /// Plans the pass from the visits of the scenario's run without faults, and the properties that
    /// this run has violated.
    pub(crate) fn new(scenario: &Scenario, visits: &[SiteVisit], ignored: Vec<String>) -> SitePass {
        let mut pass = SitePass { ignored, ..SitePass::default() };
        pass.add_sites(scenario, &Listing::new(scenario, visits.iter().collect(), false), None);
        // Without sites, the programs store nothing that a restart could recover.
        let Some(node) = pass.trials.all().first().map(|(trial, _)| trial.run.node) else { return pass };
        if !listing_restarts(scenario).is_empty() {
            let listing = SiteTrial::at_start(node, SiteFault::None, true);
            pass.trials.insert(0, Trial { sites: Vec::new(), run: listing, stage: Stage::Likely, aim: None });
        }
        let fault = SiteFault::UnsyncedStartup;
        if site_fault(scenario, fault, NodeId::at(node)).is_some() {
            let run = SiteTrial::at_start(node, fault, false);
            pass.trials.insert(0, Trial { sites: vec![pass.names.len()], run, stage: Stage::Urgent, aim: None });
            pass.names.push(STARTUP_SITE.to_owned());
        }
        pass
    }

    /// Appends the sites of a listing, and their trials. If the listing is the recovery from
    /// another trial, `follows` is that trial's aim and fault.
    fn add_sites(&mut self, scenario: &Scenario, listing: &Listing<'_>, follows: Option<(&SiteAim, SiteFault)>) {
        let allows = |fault: SiteFault, node: NodeId| site_fault(scenario, fault, node).is_some();
        let mut sites: Vec<_> = listing.sites.iter().collect();
        sites.retain(|site| {
            let node = listing.first_visit(site).node;
            allows(SiteFault::Kill, node) || allows(SiteFault::PowerLoss(0), node)
        });
        sites.compact_sort_by_key(|site| listing.first_visit(site).site.kind);
        let room = MAX_SITES.saturating_sub(self.names.len());
        // The same sites would be discovered, and counted, again.
        self.omitted += if follows.is_none() { sites.len().saturating_sub(room) } else { 0 };
        sites.truncate(room);

        let mut planned = Vec::new();
        for site in sites {
            let can_black_out = allows(SiteFault::Blackout, listing.first_visit(site).node);
            let mut candidates = listing.candidates(site, can_black_out);
            candidates.retain(|candidate| allows(candidate.run.fault, NodeId::at(candidate.run.node)));
            candidates.retain(|candidate| has_time_for(scenario, candidate.run));
            if follows.is_some() {
                candidates.retain(|candidate| candidate.aim.is_some() && candidate.stage <= Stage::Recovery);
            }
            planned.extend(candidates.into_iter().map(|candidate| (candidate, listing.rank(site), self.names.len())));
            self.names.push(site.name.clone());
        }
        // A file that is unsynced at many responses is likely to hold their data, so its site gets
        // more of the early repetitions.
        let round = |candidate: &Candidate, (_, visits): (bool, usize)| match candidate.stage {
            Stage::Urgent => candidate.repetition * listing.len() / visits,
            _ => candidate.repetition,
        };
        planned.compact_sort_by_key(|(candidate, rank, _)| (candidate.stage, round(candidate, *rank), *rank));
        self.add_trials(scenario, planned.into_iter().map(|(candidate, _, site)| (candidate, site)), follows);
    }

    /// Appends candidates with their sites. Those that would leave the same files become one trial.
    fn add_trials(
        &mut self,
        scenario: &Scenario,
        candidates: impl Iterator<Item = (Candidate, usize)>,
        follows: Option<(&SiteAim, SiteFault)>,
    ) {
        let first = self.trials.all().len();
        let mut repetitions: Vec<usize> = Vec::new();
        for (Candidate { stage, repetition, run, aim }, site) in candidates {
            let aim = aim.map(|aim| match follows {
                // It can only wait for as long as the trial that leads to it.
                Some((first, fault)) => {
                    SiteAim { rare_since: first.rare_since, follows: Some((first.site.clone(), fault)), ..aim }
                }
                None => aim,
            });
            let is_equivalent = |(known, known_repetition): &(&mut Trial, &usize)| {
                let has_same_aim = known.aim.is_some()
                    && (known.run.fault, &known.aim, **known_repetition) == (run.fault, &aim, repetition)
                    && share_group(scenario, known.run.node, run.node);
                known.run == run || has_same_aim
            };
            let equivalent = self.trials.trials_mut().skip(first).zip(&repetitions).find(is_equivalent);
            match equivalent {
                Some((known, _)) if known.sites.contains(&site) => {}
                Some((known, _)) => known.sites.push(site),
                None => {
                    self.trials.insert(first + repetitions.len(), Trial { sites: vec![site], run, stage, aim });
                    repetitions.push(repetition);
                }
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.trials.all().is_empty()
    }

    /// Returns the trials that a shard has yet to run, in their order. Every shard needs the second
    /// listing, and no other knows the sites that it has discovered.
    fn pending(&self, shard: Shard) -> Vec<&(Trial, State)> {
        let is_own = |trial: &Trial| trial.is_discovered() || trial.sites.first().is_none_or(|site| shard.owns(*site));
        let mut pending =
            Vec::from_iter(self.trials.all().iter().filter(|(trial, state)| state.is_open() && is_own(trial)));
        pending.compact_sort_by_key(|(trial, _)| trial.stage);
        pending
    }

    pub(super) fn has_pending(&self, shard: Shard) -> bool {
        !self.pending(shard).is_empty()
    }

    /// Returns the next run of a shard, apart from the trials that are `taken` by earlier ones.
    /// Those with a `failing` class of fault come last.
    pub(crate) fn next_run(
        &self,
        scenario: &Scenario,
        shard: Shard,
        taken: &[SiteTrial],
        preference: Preference,
        failing: &[Classes],
    ) -> Option<SiteRun> {
        let mut pending = self.pending(shard);
        pending.retain(|(trial, _)| !taken.contains(&trial.run));
        let is_due = |(trial, _): &&(Trial, State)| !is_postponed(trial.run.fault.classes(), failing);
        let postpones = pending.iter().any(is_due);
        pending.retain(|entry| !postpones || is_due(entry));
        let (first, state) = *match preference {
            Preference::Urgent => pending.first().filter(|(trial, _)| trial.stage == Stage::Urgent),
            Preference::First => pending.first(),
            Preference::Packable => pending.iter().find(|entry| shared_aim(entry).is_some()).or(pending.first()),
        }?;
        let candidates: Vec<(SiteTrial, &SiteAim)> = match &first.aim {
            Some(_) if state.may_share_run() => {
                pending.iter().filter_map(|entry| Some((entry.0.run, shared_aim(entry)?))).collect()
            }
            Some(aim) if first.needs_trigger() => vec![(first.run, aim)],
            _ => return Some(SiteRun::Alone(first.run)),
        };
        let mut pack = pack(scenario, &candidates);
        pack.skips_audit =
            postpones && is_postponed(Classes::from_iter([Classes::NETWORK, Classes::POWER_LOSS]), failing);
        Some(SiteRun::Packed(pack))
    }

    /// Estimates the number of runs for a shard's pending trials.
    pub(super) fn remaining_runs(&self, shard: Shard) -> u64 {
        let pending = self.pending(shard);
        let packable = pending.iter().filter(|entry| shared_aim(entry).is_some()).count() as u64;
        let (packs, injected) = self.packed;
        let per_pack = u64::from(injected).checked_div(packs.into()).unwrap_or(USUAL_PACK).max(1);
        pending.len() as u64 - packable + packable.div_ceil(per_pack)
    }

    /// Adds the results of another shard, and the sites that only it has listed or discovered.
    pub(super) fn merge(&mut self, mut other: SitePass) {
        if self.is_empty() {
            *self = other;
            return;
        }
        let mut index_of = |name: String| {
            let known = self.names.iter().position(|own| *own == name);
            known.unwrap_or_else(|| {
                self.names.push(name);
                self.names.len() - 1
            })
        };
        let indexes: Vec<usize> = other.names.into_iter().map(&mut index_of).collect();
        for trial in other.trials.trials_mut() {
            trial.sites = trial.sites.iter().filter_map(|site| indexes.get(*site).copied()).collect();
        }
        self.trials.merge(other.trials);
        self.omitted = self.omitted.max(other.omitted);
        self.packed = (self.packed.0.saturating_add(other.packed.0), self.packed.1.saturating_add(other.packed.1));
    }

    fn states_of(&self, site: usize) -> impl Iterator<Item = State> {
        self.trials.all().iter().filter(move |(trial, _)| trial.sites.contains(&site)).map(|(_, state)| *state)
    }

    /// Returns each site with the most severe result of its trials.
    pub(super) fn results(&self, scenario: &Scenario) -> impl Iterator<Item = (String, State)> {
        self.names.iter().cloned().enumerate().map(|(site, mut name)| {
            // A file may be named after a secret.
            scenario.runtime.mask(&mut name);
            (name, State::of_site(self.states_of(site)))
        })
    }

    /// Returns the number of sites at which at least one trial has ended.
    pub(super) fn tried_sites(&self) -> usize {
        let is_tried = |site: &usize| self.states_of(*site).any(|state| !state.is_open());
        (0..self.names.len()).filter(is_tried).count()
    }

    pub(super) fn has_suspects(&self) -> bool {
        self.trials.at(&[State::Suspected]).next().is_some()
    }

    pub(super) fn ignored(&self) -> &[String] {
        &self.ignored
    }

    /// Returns whether the run with one restart has ended without listing the sites of its
    /// recovery.
    pub(super) fn lacks_recovery_sites(&self) -> bool {
        self.second_listing().is_some_and(|result| matches!(result, State::Undecided | State::Failed))
    }

    fn second_listing(&self) -> Option<State> {
        self.trials.all().iter().find(|(trial, _)| trial.run.fault == SiteFault::None).map(|(_, state)| *state)
    }

    /// Returns each site with its result; `None` if there is no pass.
    pub(crate) fn summary(&self, scenario: &Scenario) -> Option<CrashSiteResults> {
        (!self.is_empty()).then(|| CrashSiteResults {
            sites: self.results(scenario).map(|(name, result)| (name, trial_result::name(result))).collect(),
            omitted: self.omitted,
            trials: self.trials.all().len(),
            pending_trials: self.pending(Shard::WHOLE).len(),
        })
    }
}

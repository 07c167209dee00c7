//! Groups the visits of a listing by site, and selects the faults for each.
//!
//! The most promising fault is tried at every site before a second one is. Faults that would leave
//! the same files are one trial, such as the kills after a write and after its sync.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::faults::DiskTrouble;
use shaketable_sim::result::{CrashSite, SiteKind, SiteVisit};

use crate::generator::audits::elects_among_three;
use crate::generator::trials::delay_after_send;
use crate::generator::{SiteAim, SiteFault, SiteTrial, has_services};

/// The most visits of a sync or a rename that are tried for their context, and the number of those
/// that are tried early.
const MAX_CONTEXTS: usize = 8;
const EARLY_CONTEXTS: usize = 3;

/// The number of preceding syncs and renames that distinguish the visits of a site.
const CONTEXT: usize = 4;

/// The most visits of a site whose contexts are compared.
const MAX_EXAMINED: usize = 400;

/// Work that begins later than this after a send belongs to the next request.
const PAUSE: Span = Span::millis(10);

/// Work that continues right after a response comes first, because it is acknowledged already.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Context {
    follows_pause: bool,
    /// The number of syncs and renames since the last send, and the sites of the last ones.
    since_send: usize,
    sites: Vec<usize>,
}

/// With more unsynced operations than this, the prefixes are evenly spaced.
const MAX_PREFIXES: u32 = 8;

/// A site with fewer visits may not be reached within its turn in a pack.
const FREQUENT_VISITS: usize = 8;

/// A write tears only if it crosses a sector, so small ones need many attempts.
const TORN_WRITES: usize = 24;

/// Of a fault with more repetitions than this, this many keep its stage.
const EARLY_REPETITIONS: usize = 8;

/// The most repetitions for services. Their sites are mostly those of a database, which restarts
/// slowly.
const SERVICE_REPETITIONS: usize = 3;

/// The visits of a sync at which each fault is followed by reads and a power loss. A write may
/// leave no trace, or a concurrent one may hide it.
const LOSSES_AFTER_READS: usize = 2;

/// The order of the trials. The earlier stages find the most bugs for their cost.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Stage {
    /// A power loss where the program has visibly not synced.
    Urgent,
    /// The most promising fault for a kind of site.
    #[default]
    Likely,
    DiskErrors,
    /// The likely faults after a restart.
    Recovery,
    Plausible,
    Remaining,
    Prefixes,
}

/// A trial before it is merged with its equivalents.
pub(super) struct Candidate {
    pub(super) stage: Stage,
    /// Distinguishes the trials of one fault at one site.
    pub(super) repetition: usize,
    pub(super) run: SiteTrial,
    /// `None` if the trial needs its exact visit.
    pub(super) aim: Option<SiteAim>,
}

pub(super) struct Site {
    pub(super) name: String,
    /// Indexes in the listing.
    visits: Vec<usize>,
}

/// The visits of a run, and their sites.
pub(super) struct Listing<'a> {
    visits: Vec<&'a SiteVisit>,
    pub(super) sites: Vec<Site>,
    /// For each visit, the index of its site.
    site_of: Vec<usize>,
    middle: Instant,
    after_restart: bool,
    most_repetitions: usize,
    delay_after_send: Span,
    has_followers: bool,
}

/// Returns the name of a visit's site. The nodes of a group run the same program, so they share it.
pub(super) fn site_name(groups: &[(&str, Vec<NodeId>)], visit: &SiteVisit) -> String {
    let group = groups.iter().find(|(_, nodes)| nodes.contains(&visit.node));
    group.map_or_else(|| visit.site.name.clone(), |(group, _)| format!("{group}: {}", visit.site.name))
}

pub(super) fn recovery_name(name: &str) -> String {
    format!("{name} after a restart")
}

pub(super) fn is_send(visit: &SiteVisit) -> bool {
    visit.site.kind <= SiteKind::Response
}

fn starts_sync(visit: &SiteVisit) -> bool {
    visit.site.subject_of(CrashSite::SYNC_START).is_some()
}

fn ends_sync(visit: &SiteVisit) -> bool {
    visit.site.error == Some(DiskTrouble::FailSync)
}

/// Returns whether a fault after this step can leave other files or promises than one before it.
fn matters_to(fault: SiteFault, visit: &SiteVisit) -> bool {
    match fault {
        SiteFault::Kill | SiteFault::KillEach => !ends_sync(visit) && !starts_sync(visit),
        SiteFault::PowerLoss(0) => ends_sync(visit) || is_send(visit),
        SiteFault::Torn => !starts_sync(visit),
        _ => true,
    }
}

/// Returns the stops for a kind of site, each with its stage and its most repetitions. Replicas
/// hide what a single node loses, so the widest power loss comes first.
fn stops(visit: &SiteVisit, can_black_out: bool) -> Vec<(Stage, SiteFault, usize)> {
    use SiteFault::{Blackout, Kill, KillEach, PowerLoss, Torn};
    use Stage::{Likely, Plausible, Remaining, Urgent};
    let widest = if can_black_out { Blackout } else { PowerLoss(0) };
    let tears = if visit.site.can_tear { TORN_WRITES } else { 2 };
    let mut stops = match visit.site.kind {
        SiteKind::UnsyncedResponse => vec![(Urgent, widest, 16), (Plausible, Kill, 1), (Remaining, Torn, 1)],
        SiteKind::UnsyncedMessage => vec![(Likely, widest, 3), (Remaining, Kill, 1), (Remaining, Torn, 1)],
        SiteKind::Response => vec![(Likely, Kill, 2), (Likely, widest, 4)],
        SiteKind::Commit => vec![(Likely, Kill, 2), (Plausible, KillEach, 1), (Remaining, widest, 1)],
        SiteKind::Change => vec![(Likely, Kill, 2), (Likely, Torn, tears), (Plausible, KillEach, 1)],
    };
    stops.push((Plausible, PowerLoss(0), 1));
    stops
}

impl<'a> Listing<'a> {
    pub(super) fn new(scenario: &Scenario, visits: Vec<&'a SiteVisit>, after_restart: bool) -> Listing<'a> {
        let groups = scenario.peer_groups();
        let (mut sites, mut site_of): (Vec<Site>, Vec<usize>) = (Vec::new(), Vec::new());
        for (index, visit) in visits.iter().enumerate() {
            let name = site_name(&groups, visit);
            let name = if after_restart { recovery_name(&name) } else { name };
            let site = sites.iter().position(|site| site.name == name).unwrap_or(sites.len());
            if site == sites.len() {
                sites.push(Site { name, visits: Vec::new() });
            }
            sites[site].visits.push(index);
            site_of.push(site);
        }
        let middle = Instant::nanos(scenario.fault_window().as_nanos() / 2);
        let most_repetitions = if has_services(scenario) { SERVICE_REPETITIONS } else { usize::MAX };
        let delay_after_send = delay_after_send(scenario);
        let has_followers = elects_among_three(scenario);
        Listing { visits, sites, site_of, middle, after_restart, most_repetitions, delay_after_send, has_followers }
    }

    /// Returns the number of visits.
    pub(super) fn len(&self) -> usize {
        self.visits.len()
    }

    pub(super) fn first_visit(&self, site: &Site) -> &'a SiteVisit {
        self.visits[site.visits[0]]
    }

    /// Returns the earlier visits of the same node, from the latest.
    fn predecessors(&self, index: usize) -> impl Iterator<Item = usize> {
        (0..index).rev().filter(move |earlier| self.visits[*earlier].node == self.visits[index].node)
    }

    /// Returns the earliest visit at which a fault has the same effect as at this one.
    fn equivalent(&self, index: usize, fault: SiteFault) -> usize {
        let visit = self.visits[index];
        if is_send(visit) {
            // A send has a site for each unsynced file. Files that are always unsynced together
            // need only one trial.
            let count = |index: usize| self.sites[self.site_of[index]].visits.len();
            let together = self.predecessors(index).take_while(|earlier| self.visits[*earlier].at == visit.at);
            let alike =
                |other: &usize| self.visits[*other].site.kind == visit.site.kind && count(*other) == count(index);
            return together.filter(alike).last().unwrap_or(index);
        }
        let mut steps = std::iter::once(index).chain(self.predecessors(index));
        steps.find(|step| matters_to(fault, self.visits[*step])).unwrap_or(index)
    }

    fn is_frequent(&self, site: &Site) -> bool {
        let last = self.visits[site.visits[site.visits.len() - 1]];
        site.visits.len() >= FREQUENT_VISITS && last.at >= self.middle
    }

    /// Returns whether a repetition waits for a follower, which runs other code before a site than
    /// the leader does. Most tears do, because an election after each would leave little to write.
    fn is_for_follower(&self, site: &Site, fault: SiteFault, repetition: usize) -> bool {
        let is_turn = repetition % 2 == 1 || (fault == SiteFault::Torn && repetition > 0);
        let first = self.first_visit(site).node;
        let is_shared = || site.visits.iter().any(|index| self.visits[*index].node != first);
        is_turn && self.has_followers && self.is_frequent(site) && is_shared()
    }

    fn candidate(&self, index: usize, (stage, fault): (Stage, SiteFault), repetition: usize) -> Candidate {
        let index = self.equivalent(index, fault);
        let (visit, site) = (self.visits[index], &self.sites[self.site_of[index]]);
        // A later trial of a rare site should meet a later visit.
        let since = if repetition == 0 { Span::ZERO } else { visit.at.min(self.middle).since(Instant::ZERO) };
        let rare_since = (!self.after_restart && !self.is_frequent(site)).then_some(since);
        // A sync can only be failed before its end.
        let failed_file = visit.site.subject_of(CrashSite::SYNC).filter(|_| fault.fails_sync());
        let name = failed_file.map_or(visit.site.name.clone(), |file| format!("{} {file}", CrashSite::SYNC_START));
        let on_follower = self.is_for_follower(site, fault, repetition);
        let aim = SiteAim { site: name, rare_since, follows: None, on_follower };
        let delay = if visit.site.kind <= SiteKind::UnsyncedMessage { self.delay_after_send } else { Span::ZERO };
        let run = SiteTrial { at: visit.at, node: visit.node.index(), fault, after_restart: self.after_restart, delay };
        Candidate { stage, repetition, run, aim: Some(aim) }
    }

    /// Returns a trial that no trigger can place.
    fn exact(&self, index: usize, choice: (Stage, SiteFault)) -> Candidate {
        Candidate { aim: None, ..self.candidate(index, choice, 0) }
    }

    /// Returns the trials of a site, whether or not the scenario allows their faults.
    pub(super) fn candidates(&self, site: &Site, can_black_out: bool) -> Vec<Candidate> {
        // Only the first visit after a restart belongs to the recovery.
        let visits = if self.after_restart { &site.visits[..1] } else { &site.visits[..] };
        let most = visits.len().min(if self.is_frequent(site) { self.most_repetitions } else { 2 });
        let unsynced = |index: &usize| self.visits[*index].site.unsynced;
        let fullest = visits.iter().copied().max_by_key(unsynced).unwrap_or(visits[0]);

        let mut candidates = Vec::new();
        for (stage, fault, repetitions) in stops(self.first_visit(site), can_black_out) {
            if fault == SiteFault::Torn && unsynced(&fullest) == 0 {
                continue;
            }
            let count = repetitions.min(most);
            for repetition in 0..count {
                let index = visits[repetition * (visits.len() - 1) / (count - 1).max(1)];
                let is_early = count > EARLY_REPETITIONS && repetition < EARLY_REPETITIONS;
                let is_first_of_role = repetition == 0 || (repetition == 1 && self.is_for_follower(site, fault, 1));
                let stays = is_first_of_role || stage == Stage::Urgent || is_early;
                let stage = if stays { stage } else { stage.max(Stage::Plausible) };
                let stage = if self.after_restart { stage.max(Stage::Recovery) } else { stage };
                candidates.push(self.candidate(index, (stage, fault), repetition));
            }
        }
        candidates.extend(self.partial_losses(fullest, unsynced(&visits[0])));
        candidates.extend(self.disk_error(visits));
        candidates.extend(self.losses_after_reads(visits, most));
        candidates.extend(self.contexts(visits));
        candidates
    }

    /// Returns the power losses that keep a part of the unsynced operations of a visit. `usual` is
    /// their number at the first visit of its site.
    fn partial_losses(&self, index: usize, usual: u32) -> Vec<Candidate> {
        let visit = self.visits[index];
        if !is_send(visit) {
            // A prefix leaves the files of a kill at an earlier site. Only a batch can tear in new
            // ways.
            let is_batch = visit.site.unsynced > usual && matters_to(SiteFault::Torn, visit);
            return Vec::from_iter(is_batch.then(|| self.exact(index, (Stage::Plausible, SiteFault::Torn))));
        }
        let steps = visit.site.unsynced.min(MAX_PREFIXES);
        let share = |step: u32| SiteFault::PowerLoss((step * Ppm::ONE.parts()).div_ceil(steps));
        (1..steps).map(|step| self.candidate(index, (Stage::Prefixes, share(step)), 0)).collect()
    }

    /// Returns the trial in which the operation itself fails, with data before it and time after
    /// it. A write that can be short leaves a part of its data, and so is preferred.
    fn disk_error(&self, visits: &[usize]) -> Option<Candidate> {
        let site = |index: &usize| &self.visits[*index].site;
        let can_be_short = visits.iter().any(|index| site(index).can_be_short);
        let failable = || {
            visits
                .iter()
                .copied()
                .filter(|index| site(index).error.is_some() && site(index).can_be_short == can_be_short)
        };
        let index = failable().rfind(|index| self.visits[*index].at < self.middle).or_else(|| failable().next())?;
        let stage = if self.after_restart { Stage::Remaining } else { Stage::DiskErrors };
        Some(match ends_sync(self.visits[index]) {
            true => self.candidate(index, (stage, SiteFault::FailedSync), 0),
            // A trigger follows its operation, and so comes too late to fail it.
            false => self.exact(index, (stage, SiteFault::FullDisk)),
        })
    }

    /// Returns the trials that keep a sync from making its data durable, and cut the power once
    /// clients have read that data: a kill at the start of the sync, or its failure.
    fn losses_after_reads(&self, visits: &[usize], most: usize) -> Vec<Candidate> {
        let fault = match self.visits[visits[0]] {
            _ if self.after_restart => return Vec::new(),
            visit if starts_sync(visit) => SiteFault::KillThenLoss,
            visit if ends_sync(visit) => SiteFault::FailedSyncThenLoss,
            _ => return Vec::new(),
        };
        // Early visits leave time for the second fault, even if the heal is fixed.
        let early = visits.partition_point(|index| self.visits[*index].at < self.middle).max(1);
        let count = LOSSES_AFTER_READS.min(most).min(early);
        let candidate = |repetition| {
            let stage = if repetition == 0 { Stage::DiskErrors } else { Stage::Plausible };
            self.candidate(visits[(repetition + 1) * early / count - 1], (stage, fault), repetition)
        };
        (0..count).map(candidate).collect()
    }

    /// Returns the place of a sync or a rename within its update, unless it precedes the node's
    /// first send. Such work remains from the start-up, and no client depends on it.
    fn context(&self, index: usize, has_sends: bool) -> Option<Context> {
        let is_commit = |index: &usize| self.visits[*index].site.kind == SiteKind::Commit;
        let send = self.predecessors(index).find(|earlier| is_send(self.visits[*earlier]));
        let commits = Vec::from_iter(self.predecessors(index).filter(is_commit).take(CONTEXT));
        let since_send = commits.iter().take_while(|commit| Some(**commit) > send).count();
        let resumed = commits[..since_send].last().map_or(self.visits[index].at, |first| self.visits[*first].at);
        let follows_pause = send.is_none_or(|send| resumed.since(self.visits[send].at) > PAUSE);
        let sites = commits.iter().take(CONTEXT / 2).map(|commit| self.site_of[*commit]).collect();
        (send.is_some() || !has_sends).then_some(Context { follows_pause, since_send, sites })
    }

    /// Returns a kill at the first visit of each context. One file often serves several kinds of
    /// update. A pack would miss most of them, because its triggers fire at the first visit after a
    /// pause.
    fn contexts(&self, visits: &[usize]) -> Vec<Candidate> {
        let first = self.visits[visits[0]];
        if first.site.kind != SiteKind::Commit || visits.len() < FREQUENT_VISITS {
            return Vec::new();
        }
        let has_sends = self.visits.iter().any(|visit| visit.node == first.node && is_send(visit));
        let mut contexts = BTreeMap::new();
        for &index in visits.iter().take(MAX_EXAMINED) {
            self.context(index, has_sends).into_iter().for_each(|context| _ = contexts.entry(context).or_insert(index));
        }
        let stage = |rank| if rank < EARLY_CONTEXTS { Stage::Likely } else { Stage::Remaining };
        let selected = contexts.into_values().take(MAX_CONTEXTS).enumerate();
        selected.map(|(rank, index)| self.exact(index, (stage(rank), SiteFault::Kill))).collect()
    }

    /// Orders the sites of one stage: the promising kinds first, and of those the rare sites, whose
    /// code is the least tested.
    pub(super) fn rank(&self, site: &Site) -> (bool, usize) {
        (self.first_visit(site).site.kind > SiteKind::UnsyncedMessage, site.visits.len())
    }
}

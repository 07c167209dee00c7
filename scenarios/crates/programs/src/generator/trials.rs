//! The runs of the pass over crash sites. A *listing* shows the sites, and a *trial* is a fault at
//! one of them. Alone, a trial repeats the listing up to its visit; `packs` combines many.

use serde::{Deserialize, Serialize};
use shaketable_core::runtime::Driver;
use shaketable_core::runtime::keys::has_crash_sites;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::auto::sample::scale;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::param::Value;
use shaketable_verdicts::classes::Classes;

use super::audits::{Audit, DRAIN, audit};
use super::builder::planned;
use super::failover::recovery_unit;
use super::{
    AT_ONCE, earliest, exposed_nodes, has_services, may_generate, may_use_crash_sites, move_heal, nearest_window,
    shorten_heal, without_faults,
};
use crate::faults::PROGRAM_FAULTS;
use crate::keys::search::enable_crash_sites;

/// How long a node is down in a trial.
pub(super) const DOWNTIME: Span = Span::millis(100);

/// The time from a disk error to the stop that reveals its damage. The program must have
/// acknowledged more writes by then, but not yet have rewritten its files.
pub(super) const ERROR_TO_STOP: Span = Span::millis(250);

/// The time in which a program completes a message that takes several sends.
const MESSAGE_TIME: Span = Span::micros(100);

/// The percentages of the fault window at which a replica leaves and returns in the second listing.
const ABSENCE: (u64, u64) = (10, 65);

/// A fault for a crash site.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum SiteFault {
    Kill,
    /// A power loss that keeps this share of the unsynced operations, in millionths.
    PowerLoss(u32),
    /// A power loss that tears the unsynced writes.
    Torn,
    /// A power loss of all nodes. Otherwise the replicas would hide a loss of data.
    Blackout,
    /// The site's own operation fails with `EIO`.
    FailedSync,
    /// The site's own operation fails with `ENOSPC`.
    FullDisk,
    /// A power loss that can undo the writes of the start-up.
    UnsyncedStartup,
    /// No fault of its own: the run is the listing with a restart.
    None,
    /// A kill of each node of a cluster when it reaches the site, so that no replica is intact.
    KillEach,
    /// A failed sync, then only reads, then a power loss. What the program acknowledges or serves
    /// in between may be only in the page cache, and a write to that page would repair it.
    FailedSyncThenLoss,
    /// The same with a kill that leaves unsynced data for the recovery to find.
    KillThenLoss,
}

impl SiteFault {
    pub(crate) fn classes(self) -> Classes {
        use SiteFault::*;
        match self {
            Kill | KillEach | None => Classes::RESTART,
            PowerLoss(_) | Torn | Blackout | UnsyncedStartup => Classes::POWER_LOSS,
            KillThenLoss => Classes::from_iter([Classes::RESTART, Classes::POWER_LOSS]),
            FailedSync | FailedSyncThenLoss => Classes::from_iter([Classes::DISK, Classes::POWER_LOSS]),
            FullDisk => Classes::from_iter([Classes::DISK, Classes::RESTART]),
        }
    }

    pub(crate) fn is_disk_error(self) -> bool {
        self.fails_sync() || self == SiteFault::FullDisk
    }

    pub(crate) fn fails_sync(self) -> bool {
        matches!(self, SiteFault::FailedSync | SiteFault::FailedSyncThenLoss)
    }

    /// Returns whether clients only read from this fault until after a power loss.
    pub(crate) fn reads_before_loss(self) -> bool {
        matches!(self, SiteFault::FailedSyncThenLoss | SiteFault::KillThenLoss)
    }
}

/// A fault at the site that a node visits at a time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct SiteTrial {
    pub(crate) at: Instant,
    pub(crate) node: usize,
    pub(crate) fault: SiteFault,
    /// Whether the visit is in the listing with a restart.
    pub(crate) after_restart: bool,
    /// The time from the visit to the fault.
    pub(crate) delay: Span,
}

impl SiteTrial {
    /// Returns a trial that belongs to no visit.
    pub(crate) fn at_start(node: usize, fault: SiteFault, after_restart: bool) -> SiteTrial {
        SiteTrial { at: Instant::ZERO, node, fault, after_restart, delay: Span::ZERO }
    }
}

/// Returns the run without faults that lists the crash sites, unless they are turned off.
pub(crate) fn site_listing(scenario: &Scenario) -> Option<Scenario> {
    let mut run = without_faults(scenario);
    enable_crash_sites(&mut run.config);
    (may_use_crash_sites(scenario) && has_crash_sites(&run.config)).then_some(run)
}

/// Returns whether a fault can stop one of several nodes.
pub(crate) fn has_peers(scenario: &Scenario) -> bool {
    exposed_nodes(scenario, "crash").len() > 1
}

/// Returns the time from a send with unsynced data to its fault. An acknowledgement counts only
/// if it is complete, but the sync must not end meanwhile.
pub(crate) fn delay_after_send(scenario: &Scenario) -> Span {
    MESSAGE_TIME.min(scale(scenario.plan.disk.sync.longest(), 5))
}

/// Returns when the nodes of [`listing_restarts`] start again.
pub(crate) fn listing_restart_time(scenario: &Scenario) -> Instant {
    Instant::ZERO + scale(scenario.fault_window(), ABSENCE.1)
}

/// Returns the kills of the second listing: one in each group. Services have none, because
/// their recoveries are expensive, and mostly those of a database.
pub(crate) fn listing_restarts(scenario: &Scenario) -> Vec<(NodeId, PlannedFault)> {
    let exposed = if has_services(scenario) { Vec::new() } else { exposed_nodes(scenario, "kill") };
    let mut groups: Vec<Vec<NodeId>> = scenario.peer_groups().into_iter().map(|(_, nodes)| nodes).collect();
    if groups.is_empty() {
        groups.push(exposed.clone());
    }
    let end = listing_restart_time(scenario).since(Instant::ZERO);
    let absence = end - scale(scenario.fault_window(), ABSENCE.0);
    let restart = |group: Vec<NodeId>| {
        let node = *group.iter().rfind(|node| exposed.contains(node))?;
        // A replica must fall far enough behind to need a snapshot.
        let down = if group.len() > 1 { absence } else { DOWNTIME.min(absence) };
        let kill = planned("kill", &node.to_string(), &[]).filter(|kill| may_generate(scenario, kill))?;
        Some((node, kill.lasting(down, down).at(end - down)))
    };
    groups.into_iter().filter_map(restart).collect()
}

/// Returns a fault for a crash site on this node, if the scenario allows it.
pub(crate) fn site_fault(scenario: &Scenario, fault: SiteFault, node: NodeId) -> Option<PlannedFault> {
    site_fault_on(scenario, fault, node, &node.to_string())
}

/// The same with another name for the node, such as `it`.
pub(super) fn site_fault_on(scenario: &Scenario, fault: SiteFault, node: NodeId, name: &str) -> Option<PlannedFault> {
    if fault.reads_before_loss() {
        read_back(scenario).and(widest_power_loss(scenario, node))?;
    }
    let planned = match fault {
        SiteFault::Kill | SiteFault::KillThenLoss => planned("kill", name, &[])?,
        SiteFault::KillEach => {
            let is_possible = site_fault(scenario, SiteFault::Blackout, node).is_some() && !has_services(scenario);
            let kill = planned("kill", name, &[]).filter(|_| is_possible)?;
            PlannedFault { times: exposed_nodes(scenario, "kill").len() as u32, ..kill }
        }
        SiteFault::Torn => planned("crash", name, &[("disk", "torn")])?,
        SiteFault::PowerLoss(share) => {
            let mut crash = planned("crash", name, &[("disk", "exact")])?;
            crash.args.set("keep", Value::Odds(Ppm::new(share.min(Ppm::ONE.parts()))));
            crash
        }
        SiteFault::Blackout => {
            let is_exposed = exposed_nodes(scenario, "crash").contains(&node);
            let is_possible = is_exposed && has_peers(scenario) && scenario.freedom.enables("blackouts");
            planned("crash", "all", &[("disk", "lose-unsynced")]).filter(|_| is_possible)?
        }
        SiteFault::FailedSync | SiteFault::FailedSyncThenLoss => planned("fail-sync", name, &[])?,
        SiteFault::FullDisk => planned("full-disk", name, &[])?,
        SiteFault::UnsyncedStartup => {
            return scenario.runtime.with_synced_startup(&scenario.config).and(widest_power_loss(scenario, node));
        }
        SiteFault::None => return None,
    };
    let lasting = match fault {
        // A machine runs up to its next site within one instant, so that is all an error needs.
        SiteFault::FailedSync => AT_ONCE,
        // The sync of a request in progress would write the page again.
        SiteFault::FailedSyncThenLoss => scenario.plan.disk.sync.longest() + DRAIN,
        // After a short write, the error comes only with the next call.
        SiteFault::FullDisk => MESSAGE_TIME,
        _ => DOWNTIME,
    };
    may_generate(scenario, &planned).then(|| planned.lasting(lasting, lasting))
}

fn widest_power_loss(scenario: &Scenario, node: NodeId) -> Option<PlannedFault> {
    site_fault(scenario, SiteFault::Blackout, node).or_else(|| site_fault(scenario, SiteFault::PowerLoss(0), node))
}

pub(super) fn widest_kill(scenario: &Scenario, node: NodeId) -> Option<PlannedFault> {
    let is_allowed =
        |kill: &PlannedFault| site_fault(scenario, SiteFault::Blackout, node).is_some() && may_generate(scenario, kill);
    let of_all = planned("kill", "all", &[]).filter(is_allowed).map(|kill| kill.lasting(DOWNTIME, DOWNTIME));
    of_all.or_else(|| site_fault(scenario, SiteFault::Kill, node))
}

fn read_back(scenario: &Scenario) -> Option<PlannedFault> {
    let kind = PROGRAM_FAULTS.iter().find(|kind| kind.name == "read-back")?;
    let fault = PlannedFault::of(kind, &[]).expect("it has no parameters");
    (scenario.runtime.driver() == Driver::Clients && may_generate(scenario, &fault)).then_some(fault)
}

/// Returns the time from the fault of a trial to the stop that reveals its damage, if one
/// follows.
fn time_to_stop(scenario: &Scenario, fault: SiteFault) -> Option<Span> {
    match fault {
        SiteFault::FailedSync | SiteFault::FullDisk => Some(ERROR_TO_STOP),
        // A program may exit after the error, and must then be restarted and read.
        SiteFault::FailedSyncThenLoss => Some(DRAIN + scenario.plan.disk.restart.1 + recovery_unit(scenario)),
        SiteFault::KillThenLoss => Some(DOWNTIME + recovery_unit(scenario)),
        _ => None,
    }
}

/// Returns whether the heal can wait for the power loss that a trial consists of.
pub(crate) fn has_time_for(scenario: &Scenario, trial: SiteTrial) -> bool {
    time_to_stop(scenario, trial.fault).filter(|_| trial.fault.reads_before_loss()).is_none_or(|delay| {
        let end = trial.at.since(Instant::ZERO) + delay + DOWNTIME;
        nearest_window(scenario, end) >= end
    })
}

/// Returns the faults that reveal the damage of a trial: an audit in a cluster. Their times
/// count from the trial's own fault.
pub(super) fn sequel(scenario: &Scenario, trial: SiteTrial) -> Option<Audit> {
    let (node, delay) = (NodeId::at(trial.node), time_to_stop(scenario, trial.fault)?);
    // A power loss could undo the rename of a file whose write has failed.
    let kill = widest_kill(scenario, node).filter(|_| trial.fault == SiteFault::FullDisk);
    let stop = kill.or_else(|| widest_power_loss(scenario, node))?;
    let unit = recovery_unit(scenario);
    let stops_all = site_fault(scenario, SiteFault::Blackout, node).is_some();
    let audit =
        if stops_all { audit(scenario, stop, unit) } else { Audit { faults: vec![stop], length: DOWNTIME + unit } };
    let length = delay + audit.length;
    let reads = read_back(scenario).filter(|_| trial.fault.reads_before_loss());
    let reads = reads.map(|reads| reads.lasting(length, length).at(Span::ZERO));
    Some(Audit { faults: reads.into_iter().chain(audit.starting(delay)).collect(), length })
}

/// Returns the run with only this trial.
pub(crate) fn site_trial(scenario: &Scenario, trial: SiteTrial) -> Option<Scenario> {
    let mut run = site_listing(scenario).filter(|_| trial.node < scenario.plan.nodes)?;
    let node = NodeId::at(trial.node);
    let visit = trial.at.since(Instant::ZERO);
    let mut faults = Vec::new();
    let stop = visit + trial.delay + AT_ONCE;
    let mut end = stop + DOWNTIME.times(2);
    match trial.fault {
        SiteFault::None => end = scenario.fault_window(),
        fault => {
            let at = if fault.is_disk_error() { visit } else { stop };
            faults.push(site_fault(scenario, fault, node)?.at(at));
            if let Some(sequel) = sequel(scenario, trial) {
                end = at + sequel.length;
                faults.extend(sequel.starting(at));
            }
        }
    }
    if trial.fault == SiteFault::UnsyncedStartup {
        run.config = scenario.config.clone();
        enable_crash_sites(&mut run.config);
    }
    let window = nearest_window(&run, end);
    move_heal(&mut run, window);
    if trial.after_restart {
        run.plan.faults.extend(listing_restarts(scenario).into_iter().map(|(_, kill)| kill));
    }
    let heal = Instant::ZERO + run.fault_window();
    run.plan.faults.extend(faults.into_iter().filter(|fault| earliest(fault) < heal));
    shorten_heal(&mut run);
    Some(run)
}

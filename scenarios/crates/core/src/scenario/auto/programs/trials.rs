//! The runs of the pass over crash sites. A *listing* shows the sites, and a *trial* is a fault at
//! one of them. Alone, a trial repeats the listing up to its visit; `packs` combines many.

use serde::{Deserialize, Serialize};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::faults::hosted::HOSTED_FAULTS;
use shaketable_sim::param::Value;
use shaketable_verdicts::classes::Classes;

use super::audits::{Audit, DRAIN};
use super::builder::planned;
use super::{AT_ONCE, earliest};
use crate::runtime::Driver;
use crate::runtime::keys::search::{enable_crash_sites, has_crash_sites};
use crate::scenario::Scenario;
use crate::scenario::auto::sample::scale;

pub const OPERATOR_COMMAND: &str = "exec";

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
pub enum SiteFault {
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
    pub fn classes(self) -> Classes {
        use SiteFault::*;
        match self {
            Kill | KillEach | None => Classes::RESTART,
            PowerLoss(_) | Torn | Blackout | UnsyncedStartup => Classes::POWER_LOSS,
            KillThenLoss => Classes::from_iter([Classes::RESTART, Classes::POWER_LOSS]),
            FailedSync | FailedSyncThenLoss => Classes::from_iter([Classes::DISK, Classes::POWER_LOSS]),
            FullDisk => Classes::from_iter([Classes::DISK, Classes::RESTART]),
        }
    }

    pub fn is_disk_error(self) -> bool {
        self.fails_sync() || self == SiteFault::FullDisk
    }

    pub fn fails_sync(self) -> bool {
        matches!(self, SiteFault::FailedSync | SiteFault::FailedSyncThenLoss)
    }

    /// Returns whether clients only read from this fault until after a power loss.
    pub fn reads_before_loss(self) -> bool {
        matches!(self, SiteFault::FailedSyncThenLoss | SiteFault::KillThenLoss)
    }
}

/// A fault at the site that a node visits at a time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct SiteTrial {
    pub at: Instant,
    pub node: usize,
    pub fault: SiteFault,
    /// Whether the visit is in the listing with a restart.
    pub after_restart: bool,
    /// The time from the visit to the fault.
    pub delay: Span,
}

impl SiteTrial {
    /// Returns a trial that belongs to no visit.
    pub fn at_start(node: usize, fault: SiteFault, after_restart: bool) -> SiteTrial {
        SiteTrial { at: Instant::ZERO, node, fault, after_restart, delay: Span::ZERO }
    }
}

impl Scenario {
    /// Returns the run without faults that lists the crash sites, unless they are turned off.
    pub fn site_listing(&self) -> Option<Scenario> {
        let mut run = self.without_faults();
        enable_crash_sites(&mut run.config);
        (self.may_use_crash_sites() && has_crash_sites(&run.config)).then_some(run)
    }

    /// Returns whether a fault can stop one of several nodes.
    pub(crate) fn has_peers(&self) -> bool {
        self.exposed_nodes("crash").len() > 1
    }

    /// Returns the time from a send with unsynced data to its fault. An acknowledgement counts only
    /// if it is complete, but the sync must not end meanwhile.
    pub fn delay_after_send(&self) -> Span {
        MESSAGE_TIME.min(scale(self.plan.disk.sync.longest(), 5))
    }

    /// Returns when the nodes of [`Scenario::listing_restarts`] start again.
    pub fn listing_restart_time(&self) -> Instant {
        Instant::ZERO + scale(self.fault_window(), ABSENCE.1)
    }

    /// Returns the kills of the second listing: one in each group. Services have none, because
    /// their recoveries are expensive, and mostly those of a database.
    pub fn listing_restarts(&self) -> Vec<(NodeId, PlannedFault)> {
        let exposed = if self.has_services() { Vec::new() } else { self.exposed_nodes("kill") };
        let mut groups: Vec<Vec<NodeId>> = self.peer_groups().into_iter().map(|(_, nodes)| nodes).collect();
        if groups.is_empty() {
            groups.push(exposed.clone());
        }
        let end = self.listing_restart_time().since(Instant::ZERO);
        let absence = end - scale(self.fault_window(), ABSENCE.0);
        let restart = |group: Vec<NodeId>| {
            let node = *group.iter().rfind(|node| exposed.contains(node))?;
            // A replica must fall far enough behind to need a snapshot.
            let down = if group.len() > 1 { absence } else { DOWNTIME.min(absence) };
            let kill = planned("kill", &node.to_string(), &[]).filter(|kill| self.may_generate(kill))?;
            Some((node, kill.lasting(down, down).at(end - down)))
        };
        groups.into_iter().filter_map(restart).collect()
    }

    /// Returns a fault for a crash site on this node, if the scenario allows it.
    pub fn site_fault(&self, fault: SiteFault, node: NodeId) -> Option<PlannedFault> {
        self.site_fault_on(fault, node, &node.to_string())
    }

    /// The same with another name for the node, such as `it`.
    pub(super) fn site_fault_on(&self, fault: SiteFault, node: NodeId, name: &str) -> Option<PlannedFault> {
        if fault.reads_before_loss() {
            self.read_back().and(self.widest_power_loss(node))?;
        }
        let planned = match fault {
            SiteFault::Kill | SiteFault::KillThenLoss => planned("kill", name, &[])?,
            SiteFault::KillEach => {
                let is_possible = self.site_fault(SiteFault::Blackout, node).is_some() && !self.has_services();
                let kill = planned("kill", name, &[]).filter(|_| is_possible)?;
                PlannedFault { times: self.exposed_nodes("kill").len() as u32, ..kill }
            }
            SiteFault::Torn => planned("crash", name, &[("disk", "torn")])?,
            SiteFault::PowerLoss(share) => {
                let mut crash = planned("crash", name, &[("disk", "exact")])?;
                crash.args.set("keep", Value::Odds(Ppm::new(share.min(Ppm::ONE.parts()))));
                crash
            }
            SiteFault::Blackout => {
                let is_exposed = self.exposed_nodes("crash").contains(&node);
                let is_possible = is_exposed && self.has_peers() && self.freedom.enables("blackouts");
                planned("crash", "all", &[("disk", "lose-unsynced")]).filter(|_| is_possible)?
            }
            SiteFault::FailedSync | SiteFault::FailedSyncThenLoss => planned("fail-sync", name, &[])?,
            SiteFault::FullDisk => planned("full-disk", name, &[])?,
            SiteFault::UnsyncedStartup => {
                return self.runtime.with_synced_startup(&self.config).and(self.widest_power_loss(node));
            }
            SiteFault::None => return None,
        };
        let lasting = match fault {
            // A machine runs up to its next site within one instant, so that is all an error needs.
            SiteFault::FailedSync => AT_ONCE,
            // The sync of a request in progress would write the page again.
            SiteFault::FailedSyncThenLoss => self.plan.disk.sync.longest() + DRAIN,
            // After a short write, the error comes only with the next call.
            SiteFault::FullDisk => MESSAGE_TIME,
            _ => DOWNTIME,
        };
        self.may_generate(&planned).then(|| planned.lasting(lasting, lasting))
    }

    fn widest_power_loss(&self, node: NodeId) -> Option<PlannedFault> {
        self.site_fault(SiteFault::Blackout, node).or_else(|| self.site_fault(SiteFault::PowerLoss(0), node))
    }

    pub(super) fn widest_kill(&self, node: NodeId) -> Option<PlannedFault> {
        let is_allowed =
            |kill: &PlannedFault| self.site_fault(SiteFault::Blackout, node).is_some() && self.may_generate(kill);
        let of_all = planned("kill", "all", &[]).filter(is_allowed).map(|kill| kill.lasting(DOWNTIME, DOWNTIME));
        of_all.or_else(|| self.site_fault(SiteFault::Kill, node))
    }

    fn read_back(&self) -> Option<PlannedFault> {
        let kind = HOSTED_FAULTS.iter().find(|kind| kind.name == "read-back")?;
        let fault = PlannedFault::of(kind, &[]).expect("it has no parameters");
        (self.runtime.driver() == Driver::Clients && self.may_generate(&fault)).then_some(fault)
    }

    /// Returns the time from the fault of a trial to the stop that reveals its damage, if one
    /// follows.
    fn time_to_stop(&self, fault: SiteFault) -> Option<Span> {
        match fault {
            SiteFault::FailedSync | SiteFault::FullDisk => Some(ERROR_TO_STOP),
            // A program may exit after the error, and must then be restarted and read.
            SiteFault::FailedSyncThenLoss => Some(DRAIN + self.plan.disk.restart.1 + self.recovery_unit()),
            SiteFault::KillThenLoss => Some(DOWNTIME + self.recovery_unit()),
            _ => None,
        }
    }

    /// Returns whether the heal can wait for the power loss that a trial consists of.
    pub fn has_time_for(&self, trial: SiteTrial) -> bool {
        self.time_to_stop(trial.fault).filter(|_| trial.fault.reads_before_loss()).is_none_or(|delay| {
            let end = trial.at.since(Instant::ZERO) + delay + DOWNTIME;
            self.nearest_window(end) >= end
        })
    }

    /// Returns the faults that reveal the damage of a trial: an audit in a cluster. Their times
    /// count from the trial's own fault.
    pub(super) fn sequel(&self, trial: SiteTrial) -> Option<Audit> {
        let (node, delay) = (NodeId::at(trial.node), self.time_to_stop(trial.fault)?);
        // A power loss could undo the rename of a file whose write has failed.
        let kill = self.widest_kill(node).filter(|_| trial.fault == SiteFault::FullDisk);
        let stop = kill.or_else(|| self.widest_power_loss(node))?;
        let unit = self.recovery_unit();
        let stops_all = self.site_fault(SiteFault::Blackout, node).is_some();
        let audit =
            if stops_all { self.audit(stop, unit) } else { Audit { faults: vec![stop], length: DOWNTIME + unit } };
        let length = delay + audit.length;
        let reads = self.read_back().filter(|_| trial.fault.reads_before_loss());
        let reads = reads.map(|reads| reads.lasting(length, length).at(Span::ZERO));
        Some(Audit { faults: reads.into_iter().chain(audit.starting(delay)).collect(), length })
    }

    /// Returns the run with only this trial.
    pub fn site_trial(&self, trial: SiteTrial) -> Option<Scenario> {
        let mut run = self.site_listing().filter(|_| trial.node < self.plan.nodes)?;
        let node = NodeId::at(trial.node);
        let visit = trial.at.since(Instant::ZERO);
        let mut faults = Vec::new();
        let stop = visit + trial.delay + AT_ONCE;
        let mut end = stop + DOWNTIME.times(2);
        match trial.fault {
            SiteFault::None => end = self.fault_window(),
            fault => {
                let at = if fault.is_disk_error() { visit } else { stop };
                faults.push(self.site_fault(fault, node)?.at(at));
                if let Some(sequel) = self.sequel(trial) {
                    end = at + sequel.length;
                    faults.extend(sequel.starting(at));
                }
            }
        }
        if trial.fault == SiteFault::UnsyncedStartup {
            run.config = self.config.clone();
            enable_crash_sites(&mut run.config);
        }
        run.move_heal(run.nearest_window(end));
        if trial.after_restart {
            run.plan.faults.extend(self.listing_restarts().into_iter().map(|(_, kill)| kill));
        }
        let heal = Instant::ZERO + run.fault_window();
        run.plan.faults.extend(faults.into_iter().filter(|fault| earliest(fault) < heal));
        run.shorten_heal();
        Some(run)
    }
}

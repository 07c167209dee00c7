//! Packs many trials of crash sites into one run.
//!
//! After its first fault, a run no longer follows the listing, so each fault waits for a visit of
//! its site. The trials of frequent sites take turns. Those of rare sites wait throughout the run.

use serde::{Deserialize, Serialize};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::facts::Role;
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::result::CrashSite;

use super::builder::after;
use super::trials::{DOWNTIME, ERROR_TO_STOP, SiteFault, SiteTrial};
use super::{AT_ONCE, earliest};
use crate::scenario::Scenario;
use crate::scenario::auto::sample::scale;

/// The most trials in a run. Services restart slowly, and a failure with many faults takes long to
/// reduce.
const MAX_TRIALS: usize = 24;
const MAX_SERVICE_TRIALS: usize = 10;

/// The most trials of rare sites in a run. Each interrupts the work that leads to the next.
const MAX_RARE_TRIALS: usize = 10;

/// The time for a restart and some work, if no failover time is known.
const UNIT: Span = Span::millis(500);
const SERVICE_UNIT: Span = Span::millis(900);

/// The event that a trial waits for.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SiteAim {
    /// The name of a site, without its group.
    pub site: String,
    /// For a rare site, the time from which the trial waits.
    pub rare_since: Option<Span>,
    /// For a site that only the recovery from another trial has reached, that trial's site and
    /// fault.
    pub follows: Option<(String, SiteFault)>,
    /// Whether only the visit of a follower counts. The leader usually reaches a site first.
    pub on_follower: bool,
}

/// A trial with the period in which it waits.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Slot {
    pub trial: SiteTrial,
    pub aim: SiteAim,
    pub since: Span,
    pub until: Option<Span>,
}

/// The trials of one run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Pack {
    pub slots: Vec<Slot>,
    /// The time that they need.
    end: Span,
    /// Whether it omits its final power loss, because that is known to fail.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skips_audit: bool,
}

fn at_site(site: &str, since: Span, fault: PlannedFault) -> PlannedFault {
    let delay = earliest(&fault).since(Instant::ZERO);
    after(&format!("{}{site}", CrashSite::PREFIX), since, delay, fault)
}

impl Scenario {
    /// Returns the time that the system needs to serve again after a stop.
    pub(super) fn recovery_unit(&self) -> Span {
        self.failover_time().unwrap_or(if self.has_services() { SERVICE_UNIT } else { UNIT })
    }

    /// Returns the time from a trial's turn to that of the next.
    fn slot_length(&self, trial: SiteTrial) -> Span {
        let unit = self.recovery_unit();
        let is_cluster = self.has_peers() && !self.has_services();
        let stops_all = trial.after_restart || matches!(trial.fault, SiteFault::Blackout | SiteFault::KillEach);
        match self.sequel(trial) {
            Some(sequel) => sequel.length,
            None if trial.fault.is_disk_error() => ERROR_TO_STOP + unit,
            _ if is_cluster && stops_all => DOWNTIME + scale(unit, 170),
            // Many stops hit a follower, and the others keep working.
            _ if is_cluster => DOWNTIME + scale(unit, 50),
            _ => DOWNTIME + unit,
        }
    }

    /// Packs the first candidate, and as many of the others as fit, in their order.
    pub fn pack(&self, candidates: &[(SiteTrial, &SiteAim)]) -> Pack {
        let most = if self.has_services() { MAX_SERVICE_TRIALS } else { MAX_TRIALS };
        let mut next_turn = scale(self.fault_window(), 15).min(Span::secs(1));
        let mut slots: Vec<Slot> = Vec::new();
        let (mut rare_trials, mut rare_time) = (0, Span::ZERO);
        for &(trial, aim) in candidates {
            if slots.len() == most {
                break;
            }
            let length = self.slot_length(trial);
            let previous = slots.iter().rposition(|slot| slot.aim.site == aim.site);
            let since = match (aim.rare_since, previous) {
                // Two faults that wait for one site would meet at the same visit.
                (Some(_), Some(_)) => continue,
                (None, Some(previous)) if slots[previous].aim.rare_since.is_some() => continue,
                (Some(_), None) if rare_trials == MAX_RARE_TRIALS => continue,
                (Some(since), None) => {
                    rare_trials += 1;
                    rare_time = rare_time + length;
                    since
                }
                (None, _) if !slots.is_empty() && self.nearest_window(next_turn + length) < next_turn + length => {
                    continue;
                }
                (None, _) => {
                    let since = next_turn;
                    next_turn = next_turn + length;
                    since
                }
            };
            if let Some(previous) = previous {
                slots[previous].until = Some(since);
            }
            slots.push(Slot { trial, aim: aim.clone(), since, until: None });
        }
        // A rare site may be reached only at the end of a whole window.
        let rare_end = if rare_trials == 0 { Span::ZERO } else { self.fault_window() + rare_time };
        Pack { slots, end: next_turn.max(rare_end), skips_audit: false }
    }

    /// Returns the run of a pack. In a cluster, it ends with an audit.
    pub fn packed_run(&self, pack: &Pack) -> Option<Scenario> {
        let mut run = self.site_listing()?;
        let mut faults = Vec::new();
        for (index, slot) in pack.slots.iter().enumerate() {
            // The sites of one recovery share the fault that leads to it.
            let shares_fault =
                |earlier: &Slot| (&earlier.aim.follows, earlier.since) == (&slot.aim.follows, slot.since);
            let is_led = slot.aim.follows.is_some() && pack.slots[..index].iter().any(shares_fault);
            faults.extend(self.slot_faults(slot, is_led)?);
        }
        let mut end = pack.end;
        let is_cluster = !self.has_services();
        let blackout = self.site_fault(SiteFault::Blackout, NodeId::at(0)).filter(|_| is_cluster && !pack.skips_audit);
        if let Some(audit) = blackout.map(|stop| self.audit(stop, self.recovery_unit())) {
            end = end + audit.length;
            faults.extend(audit.starting(pack.end));
        }
        run.move_heal(run.nearest_window(end));
        run.append(faults);
        run.shorten_heal();
        Some(run)
    }

    /// Returns the faults of a slot. If it `is_led`, another has the fault that it follows.
    fn slot_faults(&self, slot: &Slot, is_led: bool) -> Option<Vec<PlannedFault>> {
        let Slot { trial, aim, since, until } = slot;
        let node = (trial.node < self.plan.nodes).then(|| NodeId::at(trial.node))?;
        let fault = self.site_fault_on(trial.fault, node, "it")?;
        let mut own = vec![PlannedFault { times: fault.times, ..fault.at(trial.delay) }];
        if trial.fault == SiteFault::FailedSync {
            // The sync has only started.
            let lasting = self.plan.disk.sync.longest() + Span::millis(1);
            own[0].lasting = Some(Delay::Fixed(lasting));
        }
        own.extend(self.sequel(*trial).into_iter().flat_map(|sequel| sequel.starting(Span::ZERO)));

        let mut faults = Vec::new();
        match &aim.follows {
            Some(_) if is_led => {}
            Some((site, fault)) => faults.push(at_site(site, *since, self.site_fault_on(*fault, node, "it")?)),
            None if trial.after_restart => faults.extend(self.widest_kill(node).map(|kill| kill.at(*since))),
            None => {}
        }
        for fault in own {
            let (times, delay) = (fault.times, earliest(&fault).since(Instant::ZERO));
            let until = until.map_or(Instant::MAX, |until| Instant::ZERO + until + delay);
            let mut fault = PlannedFault { times, until, ..at_site(&aim.site, *since + AT_ONCE, fault) };
            if let Start::When(trigger, _) = &mut fault.start {
                trigger.state.role = aim.on_follower.then_some(Role::Follower);
            }
            faults.push(fault);
        }
        Some(faults)
    }
}

//! Packs many trials of crash sites into one run.
//!
//! After its first fault, a run no longer follows the listing, so each fault waits for a visit of
//! its site. The trials of frequent sites take turns. Those of rare sites wait throughout the run.

use serde::{Deserialize, Serialize};
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::auto::sample::scale;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::facts::Role;
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::result::CrashSite;

use super::audits::audit;
use super::builder::after;
use super::failover::recovery_unit;
use super::trials::{
    DOWNTIME, ERROR_TO_STOP, SiteFault, SiteTrial, has_peers, sequel, site_fault, site_fault_on, site_listing,
    widest_kill,
};
use super::{AT_ONCE, append, earliest, has_services, move_heal, nearest_window, shorten_heal};

/// The most trials in a run. Services restart slowly, and a failure with many faults takes long to
/// reduce.
const MAX_TRIALS: usize = 24;
const MAX_SERVICE_TRIALS: usize = 10;

/// The most trials of rare sites in a run. Each interrupts the work that leads to the next.
const MAX_RARE_TRIALS: usize = 10;

/// The event that a trial waits for.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct SiteAim {
    /// The name of a site, without its group.
    pub(crate) site: String,
    /// For a rare site, the time from which the trial waits.
    pub(crate) rare_since: Option<Span>,
    /// For a site that only the recovery from another trial has reached, that trial's site and
    /// fault.
    pub(crate) follows: Option<(String, SiteFault)>,
    /// Whether only the visit of a follower counts. The leader usually reaches a site first.
    pub(crate) on_follower: bool,
}

/// A trial with the period in which it waits.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Slot {
    pub(crate) trial: SiteTrial,
    pub(crate) aim: SiteAim,
    pub(crate) since: Span,
    pub(crate) until: Option<Span>,
}

/// The trials of one run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Pack {
    pub(crate) slots: Vec<Slot>,
    /// The time that they need.
    end: Span,
    /// Whether it omits its final power loss, because that is known to fail.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) skips_audit: bool,
}

fn at_site(site: &str, since: Span, fault: PlannedFault) -> PlannedFault {
    let delay = earliest(&fault).since(Instant::ZERO);
    after(&format!("{}{site}", CrashSite::PREFIX), since, delay, fault)
}

/// Returns the time from a trial's turn to that of the next.
fn slot_length(scenario: &Scenario, trial: SiteTrial) -> Span {
    let unit = recovery_unit(scenario);
    let is_cluster = has_peers(scenario) && !has_services(scenario);
    let stops_all = trial.after_restart || matches!(trial.fault, SiteFault::Blackout | SiteFault::KillEach);
    match sequel(scenario, trial) {
        Some(sequel) => sequel.length,
        None if trial.fault.is_disk_error() => ERROR_TO_STOP + unit,
        _ if is_cluster && stops_all => DOWNTIME + scale(unit, 170),
        // Many stops hit a follower, and the others keep working.
        _ if is_cluster => DOWNTIME + scale(unit, 50),
        _ => DOWNTIME + unit,
    }
}

/// Packs the first candidate, and as many of the others as fit, in their order.
pub(crate) fn pack(scenario: &Scenario, candidates: &[(SiteTrial, &SiteAim)]) -> Pack {
    let most = if has_services(scenario) { MAX_SERVICE_TRIALS } else { MAX_TRIALS };
    let mut next_turn = scale(scenario.fault_window(), 15).min(Span::secs(1));
    let mut slots: Vec<Slot> = Vec::new();
    let (mut rare_trials, mut rare_time) = (0, Span::ZERO);
    for &(trial, aim) in candidates {
        if slots.len() == most {
            break;
        }
        let length = slot_length(scenario, trial);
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
            (None, _) if !slots.is_empty() && nearest_window(scenario, next_turn + length) < next_turn + length => {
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
    let rare_end = if rare_trials == 0 { Span::ZERO } else { scenario.fault_window() + rare_time };
    Pack { slots, end: next_turn.max(rare_end), skips_audit: false }
}

/// Returns the run of a pack. In a cluster, it ends with an audit.
pub(crate) fn packed_run(scenario: &Scenario, pack: &Pack) -> Option<Scenario> {
    let mut run = site_listing(scenario)?;
    let mut faults = Vec::new();
    for (index, slot) in pack.slots.iter().enumerate() {
        // The sites of one recovery share the fault that leads to it.
        let shares_fault = |earlier: &Slot| (&earlier.aim.follows, earlier.since) == (&slot.aim.follows, slot.since);
        let is_led = slot.aim.follows.is_some() && pack.slots[..index].iter().any(shares_fault);
        faults.extend(slot_faults(scenario, slot, is_led)?);
    }
    let mut end = pack.end;
    let is_cluster = !has_services(scenario);
    let blackout = site_fault(scenario, SiteFault::Blackout, NodeId::at(0)).filter(|_| is_cluster && !pack.skips_audit);
    if let Some(audit) = blackout.map(|stop| audit(scenario, stop, recovery_unit(scenario))) {
        end = end + audit.length;
        faults.extend(audit.starting(pack.end));
    }
    let window = nearest_window(&run, end);
    move_heal(&mut run, window);
    append(&mut run, faults);
    shorten_heal(&mut run);
    Some(run)
}

/// Returns the faults of a slot. If it `is_led`, another has the fault that it follows.
fn slot_faults(scenario: &Scenario, slot: &Slot, is_led: bool) -> Option<Vec<PlannedFault>> {
    let Slot { trial, aim, since, until } = slot;
    let node = (trial.node < scenario.plan.nodes).then(|| NodeId::at(trial.node))?;
    let fault = site_fault_on(scenario, trial.fault, node, "it")?;
    let mut own = vec![PlannedFault { times: fault.times, ..fault.at(trial.delay) }];
    if trial.fault == SiteFault::FailedSync {
        // The sync has only started.
        let lasting = scenario.plan.disk.sync.longest() + Span::millis(1);
        own[0].lasting = Some(Delay::Fixed(lasting));
    }
    own.extend(sequel(scenario, *trial).into_iter().flat_map(|sequel| sequel.starting(Span::ZERO)));

    let mut faults = Vec::new();
    match &aim.follows {
        Some(_) if is_led => {}
        Some((site, fault)) => faults.push(at_site(site, *since, site_fault_on(scenario, *fault, node, "it")?)),
        None if trial.after_restart => faults.extend(widest_kill(scenario, node).map(|kill| kill.at(*since))),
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

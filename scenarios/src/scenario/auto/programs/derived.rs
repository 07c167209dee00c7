//! Derives runs that equal another one up to some time: branches, and the trials of crash sites.

use serde::{Deserialize, Serialize};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::id::NodeId;
use shaketable_sim::param::Value;
use shaketable_sim::rng::Seed;
use shaketable_sim::time::{Instant, Ppm, Span};

use super::builder::{Builder, planned};
use super::earliest;
use crate::runtime::search_keys::{enable_crash_sites, has_crash_sites, reseeds, set_reseeds};
use crate::scenario::auto::sample::percent;
use crate::scenario::{Scenario, Strategy};

/// A fault at this distance from an event precedes everything that follows the event.
const AT_ONCE: Span = Span::nanos(1);

/// How long a node is down in the trial of a crash site.
const DOWNTIME: Span = Span::millis(100);

/// The longest fault window of a branch, in units.
const BRANCH_UNITS: u64 = 8;

/// An event at which a run leaves its parent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct BranchPoint {
    pub(crate) at: Instant,
    /// The index of the event's machine, if it has one.
    pub(crate) machine: Option<usize>,
}

/// A way to stop a program at a crash site.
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
}

/// Returns the time by which the stalled syncs of a fault have completed.
fn end_of_stall(fault: &PlannedFault) -> Option<Instant> {
    let ("slow-disk", Some(Value::Delay(by))) = (fault.kind.name, fault.args.get("by")) else { return None };
    let latest_start = if let Start::At(at) = fault.start { at } else { fault.until };
    Some(latest_start + fault.lasting?.1 + by.longest())
}

impl Scenario {
    /// Returns a run that equals `parent`, a run of this scenario, up to an event. `salt` selects
    /// all random choices after it.
    pub(crate) fn branched(&self, parent: Scenario, point: BranchPoint, salt: u64) -> Scenario {
        let (mut run, at) = (parent, point.at + AT_ONCE);
        // The remaining faults keep their indexes, and thus their random streams.
        run.plan.faults.retain(|fault| earliest(fault) < at);
        for pending in run.plan.faults.iter_mut().filter(|fault| !matches!(fault.start, Start::At(_))) {
            pending.until = pending.until.min(point.at);
        }
        let mut all = reseeds(&run.config);
        all.push((at, salt));
        set_reseeds(&mut run.config, &all);

        let rng = &mut Seed(salt).stream("branch");
        let start = at.since(Instant::ZERO);
        let mut builder = Builder::new(self, &run.config, rng);
        builder.scale_to_failover();
        builder.window = self.nearest_window(start + builder.unit.times(BRANCH_UNITS));
        let mut end = start;
        // Any fault may destroy the state that made the event rare, so half of the branches have
        // none.
        let has_faults = salt.is_multiple_of(2);
        if has_faults {
            let node = point.machine.filter(|machine| *machine < self.plan.nodes).map(NodeId::at);
            end = builder.aim(&node.map_or("random".to_owned(), |node| node.to_string()), start);
        }
        if has_faults && percent(builder.rng, 30) {
            builder.overlap(end);
        } else {
            builder.window = builder.window.min(end + builder.units(100, 300));
        }
        let (window, mut faults) = builder.finish();
        let stalled_until = run.plan.faults.iter().filter_map(end_of_stall).max().unwrap_or(at);
        run.move_heal(self.nearest_window(window.max(stalled_until.since(Instant::ZERO))));
        let stated = self.plan.faults.iter().filter(|fault| has_faults && earliest(fault) >= at);
        faults.extend(stated.filter(|_| percent(rng, 50)).cloned());
        run.append(faults);
        run.shorten_heal();
        run
    }

    /// Returns the run without faults that lists the crash sites, unless they are turned off.
    pub(crate) fn site_listing(&self) -> Option<Scenario> {
        let lenient = self.with_time_to_recover().unwrap_or_else(|| self.clone());
        let mut run = Scenario { strategy: Strategy::File, swarm: None, ..lenient };
        run.plan.faults.clear();
        run.plan.states = false;
        run.config = self.runtime.with_synced_startup(&run.config).unwrap_or(run.config);
        enable_crash_sites(&mut run.config);
        (self.may_use_crash_sites() && has_crash_sites(&run.config)).then_some(run)
    }

    /// Returns a fault for a crash site on this node, if the scenario allows it.
    pub(crate) fn site_fault(&self, fault: SiteFault, node: NodeId) -> Option<PlannedFault> {
        let name = node.to_string();
        let planned = match fault {
            SiteFault::Kill => planned("kill", &name, &[])?,
            SiteFault::Torn => planned("crash", &name, &[("disk", "torn")])?,
            SiteFault::PowerLoss(share) => {
                let mut crash = planned("crash", &name, &[("disk", "exact")])?;
                crash.args.set("keep", Value::Odds(Ppm::new(share.min(Ppm::ONE.parts()))));
                crash
            }
            SiteFault::Blackout => {
                let exposed = self.exposed_nodes("crash");
                let is_possible = exposed.len() > 1 && exposed.contains(&node) && self.freedom.enables("blackouts");
                planned("crash", "all", &[("disk", "lose-unsynced")]).filter(|_| is_possible)?
            }
        };
        self.may_generate(&planned).then(|| planned.lasting(DOWNTIME, DOWNTIME))
    }

    /// Returns the [listing](Scenario::site_listing) with one fault, right after the site that a
    /// node visits at this time.
    pub(crate) fn site_trial(&self, fault: SiteFault, node: NodeId, at: Instant) -> Option<Scenario> {
        let mut run = self.site_listing()?;
        let start = at.since(Instant::ZERO) + AT_ONCE;
        run.move_heal(run.nearest_window(start + DOWNTIME.times(2)));
        run.plan.faults.push(self.site_fault(fault, node)?.at(start));
        run.shorten_heal();
        Some(run)
    }
}

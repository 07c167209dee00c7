//! Audits expose the damage that memory and replicas hide.
//!
//! An audit holds new requests, so that no write or compaction repairs a file. It then stops all
//! nodes, and keeps the former leader away, so that the others must recover from their own disks.
//! Clients read all data back after every restart. The scenario must allow each of these faults.

use shaketable_core::runtime::Driver;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::auto::disruption::fault;
use shaketable_core::scenario::auto::sample::{percent, scale};
use shaketable_sim::base::time::Span;
use shaketable_sim::faults::PlannedFault;

use super::builder::{Builder, Choice, planned};
use super::{earliest, exposed_nodes, may_generate};

/// The time for the requests in progress to complete.
pub(super) const DRAIN: Span = Span::millis(50);

const DOWNTIME: Span = Span::millis(10);

/// The former leader's absence and the whole audit, as percentages of the failover time.
const ABSENCE: u64 = 220;
const LENGTH: u64 = 280;

pub(super) const POWER_LOSS: &[Choice] = &[(1, "crash", &[("disk", "lose-unsynced")])];

const ANY_STOP: &[Choice] =
    &[(5, "crash", &[("disk", "lose-unsynced")]), (2, "crash", &[("disk", "torn")]), (1, "kill", &[])];

/// Faults whose times count from the start of the audit.
pub(super) struct Audit {
    pub(super) faults: Vec<PlannedFault>,
    /// The time until the system has served the reads.
    pub(super) length: Span,
}

impl Audit {
    pub(super) fn starting(self, start: Span) -> impl Iterator<Item = PlannedFault> {
        self.faults.into_iter().map(move |fault| {
            let offset = Span::nanos(earliest(&fault).as_nanos());
            fault.at(start + offset)
        })
    }
}

/// Returns the audit around a stop of all nodes. `unit` is the time that they need to recover.
pub(super) fn audit(scenario: &Scenario, stop: PlannedFault, unit: Span) -> Audit {
    let until_restart = DRAIN + DOWNTIME;
    let mut audit = Audit { faults: Vec::new(), length: until_restart + unit };
    let hold = fault("hold", &[("from", "clients"), ("to", "all")]);
    if scenario.runtime.driver() != Driver::Programs && may_generate(scenario, &hold) {
        audit.faults.push(hold.lasting(until_restart, until_restart));
    }
    let isolation = planned("isolate", "leader", &[]).filter(|isolation| may_generate(scenario, isolation));
    if let Some(isolation) = isolation.filter(|_| elects_among_three(scenario)) {
        let absence = scale(unit, ABSENCE);
        audit.faults.push(isolation.lasting(absence, absence).at(DRAIN - Span::millis(1)));
        audit.length = until_restart + scale(unit, LENGTH);
    }
    audit.faults.push(stop.lasting(DOWNTIME, DOWNTIME).at(DRAIN));
    audit
}

/// Returns whether the nodes have a leader, and a majority without it.
pub(crate) fn elects_among_three(scenario: &Scenario) -> bool {
    scenario.fault_model().leaders && exposed_nodes(scenario, "kill").len() >= 3
}

impl Builder<'_> {
    /// Adds an audit with one of these stops, if the scenario allows any. Returns its length.
    pub(super) fn audit(&mut self, stops: &[Choice], start: Span) -> Span {
        let is_allowed = self.enables("blackouts");
        let Some(stop) = self.fault(stops, "all", DOWNTIME).filter(|_| is_allowed) else { return Span::ZERO };
        let audit = audit(self.scenario, stop, self.unit);
        let length = audit.length;
        self.extend_window(start + length);
        self.add(audit.starting(start));
        length
    }

    /// May add an audit soon after an episode of a random run. Returns the time that this takes.
    pub(super) fn sample_audit(&mut self, start: Span) -> Span {
        if self.audits == 0 || percent(self.rng, 35) {
            return Span::ZERO;
        }
        self.audits -= 1;
        let delay = self.units(2, 250);
        delay + self.audit(ANY_STOP, start + delay)
    }
}

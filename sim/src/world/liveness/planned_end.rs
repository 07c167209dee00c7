//! The results of a run at its planned end.
//!
//! Nearly every run ends with requests in flight. If they succeed within the clients' timeout, the
//! overtime has only confirmed the pass, and the results omit it. The digest of a passing run never
//! includes the overtime, so that it does not depend on the bound.

use crate::availability::Waits;
use crate::digest::Digest;
use crate::run::{Checkpoint, Coverage, Sent};
use crate::time::Instant;
use crate::world::clients::Client;
use crate::world::{Core, StateCoverage};

#[derive(Clone)]
pub(super) struct PlannedEnd {
    digest: Digest,
    checkpoints: Vec<Checkpoint>,
    messages: Vec<Sent>,
    now: Instant,
    coverage: Coverage,
    states: Option<Box<StateCoverage>>,
    /// The effects of each injected fault.
    acted: Vec<u64>,
    clients: Vec<Client>,
    operations: usize,
    waits: Waits,
}

impl Core<'_> {
    pub(super) fn save_planned_end(&mut self) {
        self.recovery.planned_end = Some(Box::new(PlannedEnd {
            digest: self.digest,
            checkpoints: self.checkpoints.clone(),
            messages: self.network.sent(),
            now: self.now,
            coverage: self.coverage.clone(),
            states: self.states.clone(),
            acted: self.injector.injected().iter().map(|fault| fault.acted).collect(),
            clients: self.clients.clone(),
            operations: self.operations.len(),
            waits: self.waits.clone(),
        }));
    }

    /// Returns whether the results may yet omit the current event.
    pub(in crate::world) fn is_provisional(&self) -> bool {
        self.recovery.planned_end.is_some() && !self.recovery.is_extended
    }

    /// Restores the results after the last event of a passing run.
    pub(super) fn return_to_planned_end(&mut self) {
        let Some(end) = self.recovery.planned_end.take() else { return };
        (self.digest, self.checkpoints, self.reported_messages) = (end.digest, end.checkpoints, Some(end.messages));
        if !self.recovery.is_extended {
            let pending = end.clients.iter().filter_map(|client| Some((client.waits_for()?, client.target())));
            self.operations.truncate(end.operations, &Vec::from_iter(pending));
            self.injector.restore_effects(&end.acted);
            (self.now, self.coverage, self.states) = (end.now, end.coverage, end.states);
            (self.clients, self.waits) = (end.clients, end.waits);
        }
    }
}

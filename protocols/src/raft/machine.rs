//! The replicated state machine: the service, and the configuration that was applied last.

use shaketable_sim::base::id::OpId;
use shaketable_sim::spec::Spec;

use super::members::Configuration;
use super::rules::Rules;
use super::types::{LogIndex, Payload, Piece, PieceOf, Shared, Snapshot};
use shaketable_sim::spec::sessions::{Applied, Known, Service};

/// The state that the log has made: it follows from the applied entries alone, and so is the same
/// on every server.
#[derive(Clone, Debug)]
pub(super) struct Machine<S: Spec> {
    service: Service<S>,
    /// The last configuration that was applied, if there was any.
    configuration: Option<Configuration>,
    applied: LogIndex,
}

impl<S: Spec> Machine<S> {
    /// Returns the state before the first entry.
    pub(super) fn new() -> Self {
        Machine { service: Service::new(), configuration: None, applied: LogIndex::ZERO }
    }

    /// Returns the state as of the last entry of a snapshot.
    pub(super) fn restore(snapshot: &Snapshot<PieceOf<S>>) -> Self {
        let mut machine = Machine { applied: snapshot.last.index, ..Machine::new() };
        for piece in snapshot.pieces.iter() {
            match piece {
                Piece::Object { key, state } => machine.service.restore_object(*key, state.clone()),
                Piece::Session { id, ret } => machine.service.restore_session(*id, ret.clone()),
                Piece::Config(configuration) => machine.configuration = Some(configuration.clone()),
            }
        }
        machine
    }

    /// Returns the whole state for a snapshot: objects by key, then sessions by client, then the
    /// configuration.
    pub(super) fn pieces(&self, rules: &dyn Rules) -> Shared<PieceOf<S>> {
        let objects = self.service.objects().map(|(key, state)| Piece::Object { key, state: state.clone() });
        let sessions = self.service.sessions().filter(|_| rules.snapshots_sessions());
        let sessions = sessions.map(|(id, ret)| Piece::Session { id, ret: ret.clone() });
        let configuration = self.configuration.iter().cloned().map(Piece::Config);
        Shared::from(objects.chain(sessions).chain(configuration).collect::<Vec<_>>())
    }

    /// Returns the configuration that was applied last; none if it is still the first.
    pub(super) fn configuration(&self) -> Option<&Configuration> {
        self.configuration.as_ref()
    }

    /// Returns the service.
    pub(super) fn service(&self) -> &Service<S> {
        &self.service
    }

    /// Returns the index of the last entry that was applied.
    pub(super) fn applied(&self) -> LogIndex {
        self.applied
    }

    /// Applies the next entry.
    pub(super) fn apply(&mut self, payload: &Payload<S::Op>, rules: &dyn Rules) -> Applied<'_, S::Ret> {
        self.applied = self.applied.next();
        match payload {
            Payload::Command { id, op } => self.service.apply(*id, op, |last, seq| rules.is_duplicate(last, seq)),
            Payload::NoOp => Applied::NO_OPERATION,
            Payload::Config(configuration) => {
                self.configuration = Some((**configuration).clone());
                Applied::NO_OPERATION
            }
        }
    }

    /// Returns the state of an operation before it is appended.
    pub(super) fn lookup(&self, id: OpId, rules: &dyn Rules) -> Known<'_, S::Ret> {
        self.service.lookup(id, |last, seq| rules.is_duplicate(last, seq))
    }

    /// Returns the result of a read.
    pub(super) fn read(&self, op: &S::Op) -> S::Ret {
        self.service.read(op)
    }
}

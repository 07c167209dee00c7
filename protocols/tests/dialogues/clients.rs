//! The clients of a dialogue: their operations, the answers, and whether the history is
//! linearizable, or its transactions strictly serializable.

use std::collections::BTreeSet;

use shaketable_sim::base::id::{ClientId, NodeId, OpId, RequestId};
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::linearizable::{Budget, Linearizability, check};
use shaketable_sim::check::transactions::{self, Level, Verdict, check_lists};
use shaketable_sim::spec::any::{Any, Op, Ret};
use shaketable_sim::spec::history::{History, Moment, Operation, Outcome};

/// Far above the cost of checking any script's history.
const BUDGET: Budget = Budget { states: 1_000_000, bytes: 100_000_000 };

/// All clients, and their history.
#[derive(Default)]
pub(crate) struct Clients {
    history: History<Any>,
    /// Number of attempts of each operation, in the order of the history.
    attempts: Vec<u16>,
    rejected: BTreeSet<RequestId>,
    moments: u32,
}

impl Clients {
    /// Invokes a new operation for a client.
    ///
    /// # Errors
    /// Fails if the client still waits for an answer: it has one open operation at a time.
    pub(crate) fn ask(&mut self, client: ClientId, op: Op, node: NodeId, at: Instant) -> Result<RequestId, String> {
        let last = self.last(client);
        let seq = match last.map(|place| &self.history[place]) {
            Some(last) if last.outcome == Outcome::Unknown => {
                return Err(format!(
                    "{client} still waits for the answer to {}: `retry` it, or ask as another",
                    last.id
                ));
            }
            last => last.map_or(1, |last| last.id.seq + 1),
        };
        let id = OpId { client, seq };
        let invoked = self.moment(at);
        self.history.push(Operation { id, op, invoked, node, outcome: Outcome::Unknown });
        self.attempts.push(1);
        Ok(RequestId { op: id, attempt: 1 })
    }

    /// Retries the open operation of a client.
    ///
    /// # Errors
    /// Fails if the client has no open operation.
    pub(crate) fn retry(&mut self, client: ClientId, node: NodeId) -> Result<(RequestId, Op), String> {
        match self.last(client) {
            Some(place) if self.history[place].outcome == Outcome::Unknown => {
                self.attempts[place] += 1;
                let operation = &mut self.history[place];
                operation.node = node;
                Ok((RequestId { op: operation.id, attempt: self.attempts[place] }, operation.op.clone()))
            }
            _ => Err(format!("{client} waits for no answer")),
        }
    }

    /// Notes that a node has rejected an attempt.
    pub(crate) fn rejected(&mut self, id: RequestId) {
        self.rejected.insert(id);
    }

    /// Gives the open operation of a client up. It has failed if every attempt was rejected, and is
    /// unknown otherwise.
    ///
    /// # Errors
    /// Fails if the client has no open operation.
    pub(crate) fn give_up(&mut self, client: ClientId) -> Result<(), String> {
        let open = |place: &usize| self.history[*place].outcome == Outcome::Unknown;
        let place = self.last(client).filter(open).ok_or(format!("{client} waits for no answer"))?;
        let op = self.history[place].id;
        if (1..=self.attempts[place]).all(|attempt| self.rejected.contains(&RequestId { op, attempt })) {
            self.history[place].outcome = Outcome::Failed;
        }
        Ok(())
    }

    /// Records an answer. If `linearizable` is set and the history so far is wrong, returns the
    /// signature of the violation and the explanation.
    ///
    /// An operation whose first attempts were rejected may get its answer from a later attempt, so
    /// rejections are not recorded.
    pub(crate) fn answered(
        &mut self,
        id: RequestId,
        ret: Ret,
        at: Instant,
        linearizable: bool,
    ) -> Option<(String, Vec<String>)> {
        let returned = self.moment(at);
        let operation = self.history.iter_mut().find(|operation| operation.id == id.op)?;
        if operation.outcome != Outcome::Unknown {
            return None; // The client already has an answer, and ignores this one.
        }
        operation.outcome = Outcome::Ok { ret, returned };
        if !linearizable {
            return None;
        }
        if let Some(transactions) = transactions::of_clients(&self.history) {
            let report = check_lists(&transactions).expect("scripts are short");
            let Verdict::Violated(finding) = report.verdict(Level::StrictSerializable) else { return None };
            let signature = format!("isolation/{}", finding.anomaly.name().replace(' ', "-"));
            return Some((signature, finding.tell(&transactions::Numbers)));
        }
        match check(&self.history, BUDGET) {
            Linearizability::Linearizable { .. } => None,
            Linearizability::Violation(counterexample) => Some(("linearizability".to_owned(), counterexample.tell())),
            Linearizability::Inconclusive { reason, .. } => panic!("a script is too long: {reason}"),
        }
    }

    /// Returns the history of all clients.
    pub(crate) fn history(&self) -> &History<Any> {
        &self.history
    }

    fn last(&self, client: ClientId) -> Option<usize> {
        self.history.iter().rposition(|operation| operation.id.client == client)
    }

    fn moment(&mut self, at: Instant) -> Moment {
        self.moments += 1;
        Moment { order: self.moments - 1, at }
    }
}

//! Scripts: operations with fixed times, in place of those that a workload draws.
//!
//! A recorded run has a script, so the operations of its clients can be read, changed and shrunk
//! like everything else.

use std::fmt;

use super::workload::{NextRequest, Workload, WorkloadType};
use crate::base::id::{ClientId, NodeId, OpId};
use crate::base::rng::Stream;
use crate::base::time::{Instant, Span};
use crate::spec::history::{History, Operation};
use crate::spec::{Spec, any};

/// An operation of a script. Written as `c1 1.5s put k1 7`, or as `c1→n2 1.5s put k1 7`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Scripted<O = any::Op> {
    /// The client that invokes it.
    pub client: ClientId,
    /// The node that gets the first request. `None` leaves the choice to the client.
    pub to: Option<NodeId>,
    /// When it is invoked: at this time, or as soon afterwards as the client's previous operation
    /// is over.
    pub at: Instant,
    /// The operation.
    pub op: O,
}

impl Scripted {
    /// Reads a line whose operation is one of this workload.
    ///
    /// # Errors
    /// If the line is wrong: says why, and what is allowed.
    ///
    /// ```
    /// use shaketable_sim::plan::script::Scripted;
    /// use shaketable_sim::plan::workload::WORKLOADS;
    /// let kv = WORKLOADS.iter().find(|workload| workload.name == "kv").expect("a workload");
    /// let line = Scripted::read("c2→n1 1.5s put k1 7", kv).expect("a line");
    /// assert_eq!(line.to_string(), "c2→n1 1.5s put k1 7");
    /// assert!(Scripted::read("c2 put k1 7", kv).is_err());
    /// ```
    pub fn read(line: &str, workload: &WorkloadType) -> Result<Scripted, WrongLine> {
        Scripted::read_by(line, workload.name, workload.read)
    }
}

impl<O> Scripted<O> {
    /// Reads a line whose operation `read` can read. `workload` is the name for error messages.
    ///
    /// # Errors
    /// If the line is wrong: says why, and what is allowed.
    pub fn read_by<E: fmt::Display>(
        line: &str,
        workload: &str,
        read: impl FnOnce(&str) -> Result<O, E>,
    ) -> Result<Scripted<O>, WrongLine> {
        let (ends, rest) = first_word(line);
        let (at, op) = first_word(rest);
        let wrong = |what: &str, given: &str, allowed: String| WrongLine {
            message: format!("`{given}` is not a valid {what}"),
            allowed,
        };
        let whole = || "write a client, a time and an operation: `c1 1.5s …`, or `c1→n2 1.5s …`".to_owned();
        let (client, to) = match ends.split_once('→').or(ends.split_once("->")) {
            Some((client, to)) => (client, Some(to)),
            None => (ends, None),
        };
        let operation = format!("operation of `{workload}`");
        Ok(Scripted {
            client: client.parse().map_err(|_| wrong("client", client, whole()))?,
            to: to.map(|to| to.parse().map_err(|_| wrong("node", to, whole()))).transpose()?,
            at: at.parse().map(|at: Span| Instant::ZERO + at).map_err(|error| wrong("time", at, error.to_string()))?,
            op: read(op).map_err(|error| wrong(&operation, op, error.to_string()))?,
        })
    }

    /// Returns the same line with its operation mapped by `op`, or `None` if `op` returns `None`.
    pub fn map<P>(self, op: impl FnOnce(O) -> Option<P>) -> Option<Scripted<P>> {
        Some(Scripted { client: self.client, to: self.to, at: self.at, op: op(self.op)? })
    }
}

/// Splits a text into its first word and the rest.
fn first_word(text: &str) -> (&str, &str) {
    let text = text.trim();
    text.split_once(char::is_whitespace).map_or((text, ""), |(word, rest)| (word, rest.trim_start()))
}

/// Returns the script of a history: every operation that the clients have invoked.
///
/// Guarantee: with this script in place of the random operations of a closed loop, the same plan
/// and the same seed give the same run.
pub fn of<S: Spec>(history: &History<S>) -> Vec<Scripted<S::Op>> {
    let line = |operation: &Operation<S>| Scripted {
        client: operation.id.client,
        to: None,
        at: operation.invoked.at,
        op: operation.op.clone(),
    };
    history.iter().map(line).collect()
}

impl<O: fmt::Display> fmt::Display for Scripted<O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.client)?;
        if let Some(to) = self.to {
            write!(f, "→{to}")?;
        }
        write!(f, " {} {}", self.at, self.op)
    }
}

/// The error for a line of a script.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WrongLine {
    /// The error.
    pub message: String,
    /// The allowed operations.
    pub allowed: String,
}

/// The workload that follows a script.
pub struct Script<O = any::Op>(
    /// The lines of each client, in order.
    Vec<Vec<Scripted<O>>>,
);

impl<O: Clone> Script<O> {
    /// Creates the workload. Each client invokes its operations in the order of the lines.
    pub fn new(lines: &[Scripted<O>]) -> Script<O> {
        let clients = lines.iter().map(|line| line.client.index() + 1).max().unwrap_or(0);
        let mut script = vec![Vec::new(); clients];
        lines.iter().for_each(|line| script[line.client.index()].push(line.clone()));
        Script(script)
    }

    fn line(&self, id: OpId) -> Option<&Scripted<O>> {
        self.0.get(id.client.index())?.get(id.seq as usize - 1)
    }
}

impl<S: Spec> Workload<S> for Script<S::Op> {
    fn next(&self, id: OpId, _: Option<&(S::Op, S::Ret)>, _: &mut Stream) -> S::Op {
        self.line(id).expect("a client whose turn is over asks for nothing").op.clone()
    }

    fn turn(&self, id: OpId) -> NextRequest {
        self.line(id).map_or(NextRequest::Over, |line| NextRequest::At(line.at))
    }

    fn first(&self, id: OpId) -> Option<NodeId> {
        self.line(id)?.to
    }
}

//! Operation templates: a built-in client that sends the requests of `[program.operations]`.
//!
//! The client is part of the simulator, so a run depends on no further executable.
//!
//! - `workloads` lists the operations, `text` fills their values into a request, and `select` finds
//!   values in a response.
//! - `client` performs the steps of an operation, and `outcome` decides what a response means.
//! - `connection` carries the requests of `http` and `tcp` steps, if needed through `tls`.
//!   `commands` carries those of `run` and `exec` steps.
//! - `ledger` holds what the clients of a run share.
//! - `rehearsal` performs each operation once without faults, to show a wrong template.

mod client;
pub(super) mod commands;
mod connection;
pub(super) mod http;
mod ledger;
mod outcome;
pub(super) mod rehearsal;
mod request;
pub(super) mod select;
pub(super) mod text;
#[cfg(target_os = "linux")]
mod tls;
pub(super) mod workloads;

use std::sync::OnceLock;

use shaketable_sim::id::NodeId;
use shaketable_sim::param::ParamError;
use shaketable_sim::plan::ClientPlan;
use shaketable_sim::time::Span;

use select::{Condition, Selector};
use text::Text;
use workloads::{OperationType, WorkloadType};

pub(super) use client::Client;
pub(super) use ledger::Ledger;

/// The most bytes in a response, before and after decompression.
const MAX_RESPONSE: usize = 4 << 20;

/// The validated content of `[program.operations]`.
pub(super) struct Templates {
    pub(super) workload: &'static WorkloadType,
    pub(super) operations: Vec<Template>,
    /// The nodes that get requests, unless a step names others.
    pub(super) nodes: Vec<NodeId>,
    pub(super) guarantees: Guarantees,
    /// `timeout` and `give-up` as the scenario states them. Generated runs may have others.
    pub(super) timeouts: (Span, Span),
    /// The error that the rehearsal has found. A saved case has passed one, and gets no other.
    pub(super) mistake: OnceLock<Option<String>>,
}

/// What a store of sets guarantees, if that is not just linearizability.
#[derive(Clone, Copy, Default)]
pub(super) struct Guarantees {
    pub(super) agree: bool,
    pub(super) visible_within: Option<Span>,
    pub(super) durable_within: Option<Span>,
}

pub(super) struct Template {
    pub(super) kind: &'static OperationType,
    /// Not empty.
    pub(super) steps: Vec<Step>,
}

pub(super) struct Step {
    /// Its name in logs, such as "step 2 of `add`".
    pub(super) name: String,
    /// Its line in the scenario. Logs omit it, because a saved case has other lines.
    pub(super) line: usize,
    pub(super) transport: Transport,
    /// Not empty.
    pub(super) nodes: Vec<NodeId>,
    pub(super) body: Option<Text>,
    pub(super) parts: Option<Parts>,
    pub(super) ok: Option<Condition>,
    pub(super) until: Option<Condition>,
    pub(super) rejected: Option<Condition>,
    pub(super) absent: Option<Condition>,
    pub(super) declined: Option<Condition>,
    pub(super) save: Vec<(String, Selector)>,
    pub(super) extract: Option<Extract>,
    pub(super) is_base64: bool,
}

pub(super) enum Transport {
    Http { socket: Socket, method: String, path: Text, headers: Vec<(String, Text)> },
    Tcp { socket: Socket, text: Text },
    Command { executable: String, args: Vec<Text>, is_on_node: bool },
}

pub(super) struct Socket {
    pub(super) port: u16,
    pub(super) has_tls: bool,
    pub(super) end: Option<Text>,
}

/// The texts for the reads and appends of a transaction.
pub(super) struct Parts {
    pub(super) append: Text,
    pub(super) read: Text,
    pub(super) join: String,
}

/// How a response gives the result of an operation.
pub(super) enum Extract {
    Whole,
    Value(Selector),
    Each(Selector),
}

impl Templates {
    pub(super) fn get(&self, name: &str) -> Option<&Template> {
        self.operations.iter().find(|template| template.kind.name == name)
    }

    /// Returns an error for each operation that these clients invoke and that has no template.
    pub(super) fn missing(&self, clients: &ClientPlan) -> Vec<ParamError> {
        if clients.workload != self.workload.name {
            return vec![ParamError::new(0..0, format!("the templates are for the workload `{}`", self.workload.name))];
        }
        let is_missing = |kind: &&OperationType| kind.is_generated(&clients.mix) && self.get(kind.name).is_none();
        let error = |kind: &OperationType| {
            let message = format!("the workload `{}` needs a template for `{}`", self.workload.name, kind.name);
            let other = kind.weight().map_or_else(String::new, |key| format!(", or `{key} = 0` in [clients]"));
            ParamError::new(0..0, message).help(format!("write `{} = {{ … }}`{other}", kind.name))
        };
        let generated =
            self.workload.operations.iter().filter(|kind| clients.script.is_none() || kind.weight().is_none());
        generated.filter(is_missing).map(error).collect()
    }

    /// Returns the nodes that can serve a read.
    pub(super) fn replicas(&self) -> &[NodeId] {
        let last = self.get("read").and_then(|read| read.steps.last());
        last.map_or(&self.nodes, |step| &step.nodes)
    }
}

impl Guarantees {
    /// Returns whether a read may miss an acknowledged element.
    pub(super) fn are_weak(self) -> bool {
        self.visible_within.is_some() || self.durable_within.is_some()
    }
}

impl Step {
    /// Returns the node that gets this step of an operation for `target`.
    fn node(&self, target: NodeId) -> NodeId {
        if self.nodes.contains(&target) { target } else { self.nodes[target.index() % self.nodes.len()] }
    }

    fn socket(&self) -> Option<&Socket> {
        match &self.transport {
            Transport::Http { socket, .. } | Transport::Tcp { socket, .. } => Some(socket),
            Transport::Command { .. } => None,
        }
    }

    /// Returns whether the outcome depends on the text of a response.
    fn reads_text(&self) -> bool {
        let conditions = [&self.ok, &self.until, &self.rejected, &self.absent, &self.declined];
        self.extract.is_some() || !self.save.is_empty() || conditions.into_iter().flatten().any(Condition::reads_text)
    }
}

/// A complete response, or the output of a command.
#[derive(Default, PartialEq, Eq, Debug)]
pub(super) struct Reply {
    /// The HTTP status or the exit code.
    status: Option<u16>,
    /// Whether the status means success. TCP has none, so it always does.
    is_success: bool,
    headers: Vec<(String, String)>,
    /// Invalid UTF-8 is replaced by U+FFFD.
    text: String,
}

/// Why a step has no response.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Failure {
    /// The request was not sent.
    Unsent(String),
    /// The request may have had an effect.
    Unanswered(String),
    /// The scenario or a limit is at fault, so the run must end.
    Fatal(String),
}

impl Failure {
    fn too_large() -> Failure {
        Failure::Fatal(format!("the response exceeds the limit of {} MiB", MAX_RESPONSE >> 20))
    }
}

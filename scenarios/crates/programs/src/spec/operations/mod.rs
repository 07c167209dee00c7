//! The operation templates of `[program.operations]`.
//!
//! `workloads` lists the operations, `text` fills their values into a request, and `select` finds
//! values in a response.

#[cfg(test)]
mod fuzz;
pub(crate) mod select;
pub(crate) mod text;
pub(crate) mod workloads;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;
use shaketable_sim::param::ParamError;
use shaketable_sim::plan::ClientPlan;

use select::{Condition, Selector};
use text::Text;
use workloads::{OperationType, WorkloadType};

/// The validated content of `[program.operations]`.
pub(crate) struct Templates {
    pub(crate) workload: &'static WorkloadType,
    pub(crate) operations: Vec<Template>,
    /// The nodes that get requests, unless a step names others.
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) guarantees: Guarantees,
    /// `timeout` and `give-up` as the scenario states them. Generated runs may have others.
    pub(crate) timeouts: (Span, Span),
    /// Whether the templates are known to work, as those of a saved case are.
    pub(crate) are_rehearsed: bool,
}

/// What a store of sets guarantees, if that is not just linearizability.
#[derive(Clone, Copy, Default)]
pub(crate) struct Guarantees {
    pub(crate) agree: bool,
    pub(crate) visible_within: Option<Span>,
    pub(crate) durable_within: Option<Span>,
}

pub(crate) struct Template {
    pub(crate) kind: &'static OperationType,
    /// Not empty.
    pub(crate) steps: Vec<Step>,
}

pub(crate) struct Step {
    /// Its name in logs, such as "step 2 of `add`".
    pub(crate) name: String,
    /// Its line in the scenario. Logs omit it, because a saved case has other lines.
    pub(crate) line: usize,
    pub(crate) transport: Transport,
    /// Not empty.
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) body: Option<Text>,
    pub(crate) parts: Option<Parts>,
    pub(crate) ok: Option<Condition>,
    pub(crate) until: Option<Condition>,
    pub(crate) rejected: Option<Condition>,
    pub(crate) absent: Option<Condition>,
    pub(crate) declined: Option<Condition>,
    pub(crate) save: Vec<(String, Selector)>,
    pub(crate) extract: Option<Extract>,
    pub(crate) is_base64: bool,
}

pub(crate) enum Transport {
    Http { socket: Socket, method: String, path: Text, headers: Vec<(String, Text)> },
    Tcp { socket: Socket, text: Text },
    Command { executable: String, args: Vec<Text>, is_on_node: bool },
}

pub(crate) struct Socket {
    pub(crate) port: u16,
    pub(crate) has_tls: bool,
    pub(crate) end: Option<Text>,
}

/// The texts for the reads and appends of a transaction.
pub(crate) struct Parts {
    pub(crate) append: Text,
    pub(crate) read: Text,
    pub(crate) join: String,
}

/// How a response gives the result of an operation.
pub(crate) enum Extract {
    Whole,
    Value(Selector),
    Each(Selector),
}

impl Templates {
    pub(crate) fn get(&self, name: &str) -> Option<&Template> {
        self.operations.iter().find(|template| template.kind.name == name)
    }

    /// Returns an error for each operation that these clients invoke and that has no template.
    pub(crate) fn missing(&self, clients: &ClientPlan) -> Vec<ParamError> {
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
    pub(crate) fn replicas(&self) -> &[NodeId] {
        let last = self.get("read").and_then(|read| read.steps.last());
        last.map_or(&self.nodes, |step| &step.nodes)
    }
}

impl Guarantees {
    /// Returns whether a read may miss an acknowledged element.
    pub(crate) fn are_weak(self) -> bool {
        self.visible_within.is_some() || self.durable_within.is_some()
    }
}

impl Step {
    /// Returns the node that gets this step of an operation for `target`.
    pub(crate) fn node(&self, target: NodeId) -> NodeId {
        if self.nodes.contains(&target) { target } else { self.nodes[target.index() % self.nodes.len()] }
    }

    pub(crate) fn socket(&self) -> Option<&Socket> {
        match &self.transport {
            Transport::Http { socket, .. } | Transport::Tcp { socket, .. } => Some(socket),
            Transport::Command { .. } => None,
        }
    }

    /// Returns whether the outcome depends on the text of a response.
    pub(crate) fn reads_text(&self) -> bool {
        let conditions = [&self.ok, &self.until, &self.rejected, &self.absent, &self.declined];
        self.extract.is_some() || !self.save.is_empty() || conditions.into_iter().flatten().any(Condition::reads_text)
    }
}

/// A complete response, or the output of a command.
#[derive(Default, PartialEq, Eq, Debug)]
pub(crate) struct Reply {
    /// The HTTP status or the exit code.
    pub(crate) status: Option<u16>,
    /// Whether the status means success. TCP has none, so it always does.
    pub(crate) is_success: bool,
    pub(crate) headers: Vec<(String, String)>,
    /// Invalid UTF-8 is replaced by U+FFFD.
    pub(crate) text: String,
}

/// Returns whether a text can be a method or the name of a header.
pub(crate) fn is_token(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "!#$%&'*+-.^_`|~".contains(letter))
}

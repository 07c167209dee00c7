//! The operation templates of `[program.operations]`.
//!
//! `workloads` lists the operations, `text` fills their values into a request, and `select` finds
//! values in a response.

#[cfg(test)]
mod fuzz;
pub(in crate::programs) mod select;
pub(in crate::programs) mod text;
pub(in crate::programs) mod workloads;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;
use shaketable_sim::param::ParamError;
use shaketable_sim::plan::ClientPlan;

use select::{Condition, Selector};
use text::Text;
use workloads::{OperationType, WorkloadType};

/// The validated content of `[program.operations]`.
pub(in crate::programs) struct Templates {
    pub(in crate::programs) workload: &'static WorkloadType,
    pub(in crate::programs) operations: Vec<Template>,
    /// The nodes that get requests, unless a step names others.
    pub(in crate::programs) nodes: Vec<NodeId>,
    pub(in crate::programs) guarantees: Guarantees,
    /// `timeout` and `give-up` as the scenario states them. Generated runs may have others.
    pub(in crate::programs) timeouts: (Span, Span),
    /// Whether the templates are known to work, as those of a saved case are.
    pub(in crate::programs) are_rehearsed: bool,
}

/// What a store of sets guarantees, if that is not just linearizability.
#[derive(Clone, Copy, Default)]
pub(in crate::programs) struct Guarantees {
    pub(in crate::programs) agree: bool,
    pub(in crate::programs) visible_within: Option<Span>,
    pub(in crate::programs) durable_within: Option<Span>,
}

pub(in crate::programs) struct Template {
    pub(in crate::programs) kind: &'static OperationType,
    /// Not empty.
    pub(in crate::programs) steps: Vec<Step>,
}

pub(in crate::programs) struct Step {
    /// Its name in logs, such as "step 2 of `add`".
    pub(in crate::programs) name: String,
    /// Its line in the scenario. Logs omit it, because a saved case has other lines.
    pub(in crate::programs) line: usize,
    pub(in crate::programs) transport: Transport,
    /// Not empty.
    pub(in crate::programs) nodes: Vec<NodeId>,
    pub(in crate::programs) body: Option<Text>,
    pub(in crate::programs) parts: Option<Parts>,
    pub(in crate::programs) ok: Option<Condition>,
    pub(in crate::programs) until: Option<Condition>,
    pub(in crate::programs) rejected: Option<Condition>,
    pub(in crate::programs) absent: Option<Condition>,
    pub(in crate::programs) declined: Option<Condition>,
    pub(in crate::programs) save: Vec<(String, Selector)>,
    pub(in crate::programs) extract: Option<Extract>,
    pub(in crate::programs) is_base64: bool,
}

pub(in crate::programs) enum Transport {
    Http { socket: Socket, method: String, path: Text, headers: Vec<(String, Text)> },
    Tcp { socket: Socket, text: Text },
    Command { executable: String, args: Vec<Text>, is_on_node: bool },
}

pub(in crate::programs) struct Socket {
    pub(in crate::programs) port: u16,
    pub(in crate::programs) has_tls: bool,
    pub(in crate::programs) end: Option<Text>,
}

/// The texts for the reads and appends of a transaction.
pub(in crate::programs) struct Parts {
    pub(in crate::programs) append: Text,
    pub(in crate::programs) read: Text,
    pub(in crate::programs) join: String,
}

/// How a response gives the result of an operation.
pub(in crate::programs) enum Extract {
    Whole,
    Value(Selector),
    Each(Selector),
}

impl Templates {
    pub(in crate::programs) fn get(&self, name: &str) -> Option<&Template> {
        self.operations.iter().find(|template| template.kind.name == name)
    }

    /// Returns an error for each operation that these clients invoke and that has no template.
    pub(in crate::programs) fn missing(&self, clients: &ClientPlan) -> Vec<ParamError> {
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
    pub(in crate::programs) fn replicas(&self) -> &[NodeId] {
        let last = self.get("read").and_then(|read| read.steps.last());
        last.map_or(&self.nodes, |step| &step.nodes)
    }
}

impl Guarantees {
    /// Returns whether a read may miss an acknowledged element.
    pub(in crate::programs) fn are_weak(self) -> bool {
        self.visible_within.is_some() || self.durable_within.is_some()
    }
}

impl Step {
    /// Returns the node that gets this step of an operation for `target`.
    pub(in crate::programs) fn node(&self, target: NodeId) -> NodeId {
        if self.nodes.contains(&target) { target } else { self.nodes[target.index() % self.nodes.len()] }
    }

    pub(in crate::programs) fn socket(&self) -> Option<&Socket> {
        match &self.transport {
            Transport::Http { socket, .. } | Transport::Tcp { socket, .. } => Some(socket),
            Transport::Command { .. } => None,
        }
    }

    /// Returns whether the outcome depends on the text of a response.
    pub(in crate::programs) fn reads_text(&self) -> bool {
        let conditions = [&self.ok, &self.until, &self.rejected, &self.absent, &self.declined];
        self.extract.is_some() || !self.save.is_empty() || conditions.into_iter().flatten().any(Condition::reads_text)
    }
}

/// A complete response, or the output of a command.
#[derive(Default, PartialEq, Eq, Debug)]
pub(in crate::programs) struct Reply {
    /// The HTTP status or the exit code.
    pub(in crate::programs) status: Option<u16>,
    /// Whether the status means success. TCP has none, so it always does.
    pub(in crate::programs) is_success: bool,
    pub(in crate::programs) headers: Vec<(String, String)>,
    /// Invalid UTF-8 is replaced by U+FFFD.
    pub(in crate::programs) text: String,
}

/// Returns whether a text can be a method or the name of a header.
pub(in crate::programs) fn is_token(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "!#$%&'*+-.^_`|~".contains(letter))
}

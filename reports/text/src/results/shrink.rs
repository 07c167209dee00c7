//! The result of `shrink`: a failing case that was made smaller.

use serde_json::{Value, json};
use shaketable_sim::base::time::Span;
use shaketable_sim::check::Verdict;

use crate::Exit;

/// Size of a case.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Size {
    /// Injected faults.
    pub faults: u64,
    /// Invoked operations.
    pub operations: u64,
    /// Nodes.
    pub nodes: u64,
    /// Clients.
    pub clients: u64,
    /// Events in the run.
    pub events: u64,
    /// Duration of the run, in simulated time.
    pub span: Span,
}

/// A failing case that was made smaller.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Shrunk {
    /// The original file.
    pub case: String,
    /// The file with the smaller case.
    pub to: String,
    /// The seed with which the smaller case fails.
    pub seed: u64,
    /// Signature of the failure, the same before and after.
    pub signature: String,
    /// Size of the original case.
    pub before: Size,
    /// Size of the smaller case.
    pub after: Size,
    /// Number of runs that shrinking took.
    pub runs: u64,
    /// Whether the budget ran out while there may still have been something to remove.
    pub spent: bool,
    /// Whether the user interrupted the search.
    pub interrupted: bool,
    /// The faults and operations that are left, one a line.
    pub story: Vec<String>,
    /// Verdict of the protocol without its planted bug on the smaller case. `None` if no bug is
    /// planted.
    pub right: Option<Verdict>,
    /// Command that replays the smaller case.
    pub reproduce: String,
}

impl Shrunk {
    /// Exit status of the program. The smaller case still fails, as intended, so that is a pass.
    pub fn exit(&self) -> Exit {
        match (self.interrupted, self.spent) {
            (true, _) => Exit::Interrupted,
            (false, true) => Exit::Stopped,
            (false, false) => Exit::Pass,
        }
    }
}

/// The result as JSON.
///
/// - `right` is the verdict of the protocol without its planted bug: `pass`, or the reason why not.
///   It is null if no bug is planted.
/// - `before` and `after` have the fields of [`Size`], with spans in nanoseconds.
pub fn shrunk_json(shrunk: &Shrunk) -> Value {
    let size = |size: &Size| {
        json!({
            "faults": size.faults,
            "operations": size.operations,
            "nodes": size.nodes,
            "clients": size.clients,
            "events": size.events,
            "span": size.span.as_nanos(),
        })
    };
    json!({
        "v": 1,
        "case": shrunk.case,
        "to": shrunk.to,
        "seed": shrunk.seed,
        "signature": shrunk.signature,
        "before": size(&shrunk.before),
        "after": size(&shrunk.after),
        "runs": shrunk.runs,
        "spent": shrunk.spent,
        "interrupted": shrunk.interrupted,
        "story": shrunk.story,
        "right": shrunk.right.as_ref().map(|verdict| match verdict {
            Verdict::Violation(violation) => violation.signature(),
            other => other.to_string(),
        }),
        "reproduce": shrunk.reproduce,
    })
}

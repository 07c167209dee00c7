//! What a protocol declares about its planted bugs and its generated runs.

use super::{Conditional, ExtraFault, Mode};

/// The declarations that only generated runs use.
#[derive(Clone, Debug, Default)]
pub struct HuntProfile {
    /// The guarantees that have conditions.
    pub guarantees: Vec<Conditional>,
    /// The features whose settings are sampled together.
    pub modes: Vec<Mode>,
    /// The faults to inject besides those of the fault model.
    pub extra_faults: &'static [ExtraFault],
    /// Whether nodes have a next version.
    pub upgrades: bool,
    /// Whether the nodes also run as real servers, whose clients restart.
    pub client_restarts: bool,
}

/// A planted bug.
#[derive(Clone, Copy, Debug)]
pub struct Bug {
    /// Name after the protocol's in scenario files: `forgets-vote`, as in
    /// `protocol = "raft/forgets-vote"`.
    pub name: &'static str,
    /// What it does wrong, in a sentence.
    pub doc: &'static str,
    /// Where it happened or could have happened: a paper's section, real systems. Empty if unknown.
    pub source: &'static str,
    /// Signature of the violation that shows it: `invariant/election-safety`.
    pub caught_by: &'static str,
}

//! How sweeps, searches and saved cases treat the runs of a protocol.

/// The policies of a descriptor. The default suits nodes that are Rust code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Policy {
    /// Limits the repetitions for finding nondeterminism, and the seeds of each shrinking step.
    pub cost: RunCost,
    /// The strategy of a hunt without `--strategy`.
    pub search: DefaultSearch,
    /// Selects the passes of `shrink`.
    pub shrinking: ShrinkOrder,
    /// How a saved case is evaluated if its digest has changed.
    pub matching: CaseMatching,
    /// Whether the guard against runaway code enforces `compute` and `memory-mib` in `[limits]`.
    pub guarded: bool,
}

impl Default for Policy {
    fn default() -> Policy {
        Policy {
            cost: RunCost::Milliseconds,
            search: DefaultSearch::Sampled,
            shrinking: ShrinkOrder::Thorough,
            matching: CaseMatching::Messages,
            guarded: true,
        }
    }
}

/// The order of magnitude of a run's CPU time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RunCost {
    /// The time is proportional to the number of events.
    Milliseconds,
    /// Even a short run is expensive.
    Seconds,
}

/// The default strategy of a hunt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DefaultSearch {
    /// Each seed is sampled independently.
    Sampled,
    /// Runs branch at events with new coverage. Fresh runs, like those of the `auto` strategy, have
    /// dense faults.
    Guided,
}

/// The passes of `shrink`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ShrinkOrder {
    /// All passes, including those that only make the case easier to read.
    Thorough,
    /// Only the passes that remove large parts.
    Coarse,
}

/// The evaluation of a saved case whose digest has changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CaseMatching {
    /// The faults, operations and messages of one run are compared with the record.
    Messages,
    /// The case's faults are tried with several seeds.
    Search,
}

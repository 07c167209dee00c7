//! The checks of the roles and epochs that the nodes of a consensus group report.

/// How a run treats an observation that only one consensus group rules out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Enforcement {
    /// It is not looked for.
    Ignored,
    /// It is listed as *to review*, with this remedy, and changes no verdict.
    Reviewed(&'static str),
    /// It is a violation.
    Enforced,
}

/// The checks of a consensus group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConsensusChecks {
    /// No two nodes lead one epoch.
    pub one_leader: Enforcement,
    /// No member remains a candidate after the heal.
    pub rejoin: Enforcement,
}

impl ConsensusChecks {
    /// For nodes that are no consensus group.
    pub const NONE: Self = Self { one_leader: Enforcement::Ignored, rejoin: Enforcement::Ignored };
    /// For protocols whose own invariants check their elections.
    pub const REJOIN: Self = Self { one_leader: Enforcement::Ignored, rejoin: Enforcement::Enforced };
    /// Both checks.
    pub const ALL: Self = Self { one_leader: Enforcement::Enforced, rejoin: Enforcement::Enforced };
}

//! The fault models of atomic commitment, and the parameters that a swarm may vary.

use shaketable_sim::base::time::Ppm;
use shaketable_sim::param::{Args, Literal};
use shaketable_sim::plan::swarm::{FaultModel, TunableParam};

/// Atomic commitment tolerates no lost disk, since each node has lists that no other has; and any
/// clocks.
fn base(args: &Args) -> FaultModel {
    FaultModel { jumps: true, drift: Ppm::percent(20), patience: args.span("votes"), ..FaultModel::default() }
}

const VOTES: TunableParam = TunableParam { param: "votes", values: &[Literal::Text("100ms"), Literal::Text("1s")] };

/// Two-phase commit.
pub(super) mod two_phase {
    use shaketable_sim::plan::Plan;

    use super::super::milestones;
    use super::{Args, FaultModel, TunableParam, VOTES, base};

    /// The kinds of its messages.
    pub(in super::super) const MESSAGES: &[&str] = &["Prepare", "Prepared", "Vote", "Decided", "Decide", "Done", "Ask"];

    /// Parameters worth varying.
    pub(in super::super) const DIALS: &[TunableParam] = &[VOTES];

    pub(in super::super) fn fault_model(args: &Args, _: &Plan) -> FaultModel {
        FaultModel { overload: true, messages: MESSAGES, milestones: milestones::TWO_PHASE, ..base(args) }
    }
}

/// Three-phase commit.
pub(super) mod three_phase {
    use shaketable_sim::plan::Plan;

    use super::super::milestones;
    use super::{Args, FaultModel, Ppm, TunableParam, VOTES, base};

    /// The kinds of its messages.
    pub(in super::super) const MESSAGES: &[&str] =
        &["Prepare", "Prepared", "Vote", "PreCommit", "Ready", "Decided", "Decide", "Done", "Ask", "State"];

    /// Parameters worth varying.
    pub(in super::super) const DIALS: &[TunableParam] = &[VOTES];

    /// The protocol tells by time whether a node is up.
    pub(in super::super) fn fault_model(args: &Args, _: &Plan) -> FaultModel {
        FaultModel { drift: Ppm::percent(1), messages: MESSAGES, milestones: milestones::ALL, ..base(args) }
    }
}

//! The fault model of the Synod, and the parameters that a swarm may vary.

use shaketable_sim::base::time::Ppm;
use shaketable_sim::param::{Args, Literal};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::{FaultModel, TunableParam};

use super::milestones;

/// The kinds of its messages.
pub(super) const MESSAGES: &[&str] = &["Prepare", "Promise", "Accept", "Accepted", "Nack"];

/// Parameters worth varying.
pub(super) const DIALS: &[TunableParam] =
    &[TunableParam { param: "learners", values: &[Literal::Text("all"), Literal::Text("proposer")] }];

/// The Synod tolerates the loss of fewer than half of the disks, and any clocks.
pub(super) fn fault_model(args: &Args, plan: &Plan) -> FaultModel {
    FaultModel {
        disks: (plan.nodes - 1) / 2,
        for_ever: true,
        drift: Ppm::percent(20),
        jumps: true,
        skew: None,
        under_way: None,
        overload: false,
        leaders: false,
        patience: args.spans("retry").1,
        messages: MESSAGES,
        milestones: milestones::ALL,
        commands: &[],
    }
}

//! The modes and conditional guarantees of the queues, for generated runs.

use shaketable_sim::base::time::Ppm;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::Mode;

pub(super) const MODES: &[Mode] = &[
    Mode::new("redelivery")
        .params(&[("suspect-after", &["400ms", "700ms"]), ("work", &["10ms", "100ms"])])
        .spare_nodes(1)
        .messages(&["Call", "Return", "Alive"])
        .milestones(&["first-deliveries", "redeliveries", "consumers-suspected"])
        .faults(&["crash", "pause", "isolate"]),
    Mode::new("dead-letters")
        .params(&[("delivery-limit", &["1", "2", "3"]), ("rejects", &["20%", "50%"])])
        .messages(&["Call", "Return"])
        .milestones(&["deliveries-rejected", "dead-letters", "redeliveries"]),
];

/// The conditions of [`no_requeue`].
pub(super) const NO_REQUEUE: &str =
    "no message is requeued: consumers reject none, and `suspect-after` is at least twice the duration of the run";

/// The factor leaves room for fast clocks.
pub(super) fn no_requeue(args: &mut Args, plan: &mut Plan) -> bool {
    args.set("rejects", Value::Odds(Ppm::ZERO));
    args.set("suspect-after", Value::Span(args.span("suspect-after").max(plan.duration.times(2))));
    true
}

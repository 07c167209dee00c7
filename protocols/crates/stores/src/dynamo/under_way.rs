//! The longest time that a message is in flight. The grace of tombstones must be longer (see
//! [`super::collection`]).

use shaketable_sim::base::time::{Ppm, Span};
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::plan::Plan;

/// The messages that carry versions. If they arrive too late, they bring back deleted versions.
const CARRIERS: [&str; 5] = ["Put", "Got", "Repair", "Handoff", "Leaf"];

/// Number of delays that a reordered message takes, the last of which is its own: see `reorder` of
/// `[network]`.
const DELAYS_HELD_UP: u64 = 11;

/// Returns how long a message that carries versions may be in flight under a plan, at least: the
/// longest delay of the network, plus the longest delay by a single fault.
///
/// Overlapping faults may delay a message for longer, because each lasts until the last of them
/// ends. The author of the plan has to allow for that.
pub(super) fn longest(plan: &Plan) -> Span {
    let delays = if plan.network.reorder == Ppm::ZERO { 1 } else { DELAYS_HELD_UP };
    let kept = plan.faults.iter().map(|fault| kept_by(fault, plan)).max();
    plan.network.delay.longest().times(delays) + kept.unwrap_or(Span::ZERO)
}

/// Returns how long a fault delays a message that carries versions, at most.
fn kept_by(fault: &PlannedFault, plan: &Plan) -> Span {
    let is_about = |kind: &str| CARRIERS.contains(&kind);
    if fault.args.get("message").is_some_and(|_| !is_about(fault.args.text("message"))) {
        return Span::ZERO;
    }
    match fault.kind.name {
        "hold" => fault.lasting.map_or(plan.duration, |lasting| lasting.longest()),
        "slow-link" | "reorder" => fault.args.delay("by").longest(),
        "duplicate" => fault.args.delay("later").longest(),
        "redeliver" => fault.args.get("max-age").map_or(plan.duration, |_| fault.args.span("max-age")),
        _ => Span::ZERO,
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::rng::Delay;

    use super::*;

    fn longest_with(faults: &[PlannedFault]) -> Span {
        let mut plan = Plan::without_faults(3, Span::secs(9));
        plan.network.delay = Delay::Uniform(Span::millis(1), Span::millis(10));
        plan.faults = faults.to_vec();
        longest(&plan)
    }

    fn fault(kind: &str, params: &[(&str, &str)]) -> PlannedFault {
        PlannedFault::new(kind, params).expect("a fault")
    }

    #[test]
    fn a_message_is_under_way_for_its_delay_and_for_as_long_as_the_longest_fault_keeps_it() {
        let hold = fault("hold", &[("from", "all"), ("to", "n1")]);
        let held_for = |millis| hold.clone().lasting(Span::millis(1), Span::millis(millis));
        assert_eq!(longest_with(&[]), Span::millis(10));
        assert_eq!(longest_with(&[held_for(400), held_for(300)]), Span::millis(410));
        assert_eq!(longest_with(&[hold]), Span::secs(9) + Span::millis(10), "it may last until the end");
        assert_eq!(longest_with(&[fault("slow-link", &[("by", "50ms")])]), Span::millis(60));
        assert_eq!(longest_with(&[fault("duplicate", &[("odds", "1%"), ("later", "90ms")])]), Span::millis(100));
        assert_eq!(longest_with(&[fault("reorder", &[("odds", "1%"), ("by", "70ms")])]), Span::millis(80));
        assert_eq!(
            longest_with(&[fault("isolate", &[("node", "n1")])]),
            Span::millis(10),
            "what it stops never arrives"
        );
    }

    #[test]
    fn what_carries_no_version_may_be_as_late_as_it_likes() {
        let held = |message| fault("hold", &[("from", "all"), ("to", "n1"), ("message", message)]);
        assert_eq!(longest_with(&[held("Vouch")]), Span::millis(10));
        assert_eq!(longest_with(&[held("Got")]), Span::secs(9) + Span::millis(10));
    }

    #[test]
    fn a_network_that_reorders_keeps_a_message_for_several_delays() {
        let mut plan = Plan::without_faults(3, Span::secs(9));
        plan.network.delay = Delay::Fixed(Span::millis(5));
        plan.network.reorder = Ppm::ONE;
        assert_eq!(longest(&plan), Span::millis(55));
    }
}

//! Random priorities, after PCT (Burckhardt et al., "A randomized scheduler with probabilistic
//! guarantees of finding bugs", ASPLOS 2010; for messages, Ozkan et al., OOPSLA 2018).
//!
//! - A scheduler that decides each step independently rarely delays one chain of messages for long.
//!   So chains get fixed priorities: a chain is the messages of one sender and one kind.
//! - In a network with time, priorities are delays: the lower the priority, the longer the delay.
//! - At a few points of time, as many as the depth of the bug, one chain falls behind all others.
//! - The longest delay is well below the time after which nodes give up on each other, so that the
//!   order of messages changes and not whether there is a leader.

use super::{FaultModel, fault};
use crate::base::rng::{Delay, Seed};
use crate::base::time::{Instant, Span};
use crate::faults::PlannedFault;
use crate::param::Value;
use crate::plan::Plan;

/// The maximum depth of the bugs to look for: how many chains fall behind.
const DEPTH: u64 = 3;

/// Returns the faults that implement random priorities. The caller checks whether the protocol
/// accepts them, and may ask for another `draw` if not.
pub fn priorities(plan: &Plan, tolerance: &FaultModel, seed: Seed, draw: u32) -> Vec<PlannedFault> {
    let mut rng = seed.stream(format_args!("priorities {draw}"));
    // Two rules may delay the same message: each gets a share.
    let most = tolerance.under_way.map_or(u64::MAX, |longest| longest.as_nanos() / 4);
    let patience = tolerance.patience.as_nanos().min(most / 3);
    let nodes: Vec<String> = (1..=plan.nodes).map(|number| format!("n{number}")).collect();
    let late = |from: &str, to: &str, kind: &str, by: Delay| {
        let params = [("from", from), ("to", to), ("message", kind), ("by", "0s")];
        let mut late = fault("slow-link", &params.map(|(name, text)| (name, text.to_owned())));
        late.args.set("by", Value::Delay(by));
        late
    };
    let mut faults = Vec::new();
    for kind in tolerance.messages {
        for from in &nodes {
            // Half of all chains are not delayed: priorities matter between few.
            if rng.below(2) == 0 {
                let by = Delay::Fixed(Span::nanos(rng.below(patience / 4 + 1)));
                faults.push(late(from, "all", kind, by).at(Span::ZERO));
            }
        }
    }
    let window = plan.heal.map_or(plan.duration, |heal| heal.at.since(Instant::ZERO)).as_nanos();
    for _ in 0..rng.between(1, DEPTH) {
        let kind = rng.pick(tolerance.messages).copied().unwrap_or("");
        let (from, to) = (rng.pick(&nodes).cloned(), rng.pick(&nodes).cloned());
        let (Some(from), Some(to)) = (from, to) else { continue };
        let at = Span::nanos(rng.below(window.max(1)));
        let by = Delay::Uniform(Span::nanos(patience / 2), Span::nanos(patience * 3));
        let lasting = (Span::nanos(patience / 2), Span::nanos(patience * 3));
        faults.push(late(&from, &to, kind, by).at(at).lasting(lasting.0, lasting.1));
    }
    faults
}

//! Bounded model checking: explores not some runs of a protocol but all that a handful of nodes,
//! requests, timeouts and crashes allow.

use std::collections::BTreeSet;
use std::fmt::Debug;

use crate::base::id::NodeId;
use crate::check::invariant::InvariantViolation;
use crate::node::{Node, Op};

mod fingerprint;
mod state;

use state::{State, Step};

/// The cluster to explore, and what may happen to it.
///
/// A [`BoundedModel`] is closed: its requests are given, and its timeouts, crashes and duplicated
/// messages are budgeted. From its first state, in which all nodes have booted, [`explore`] takes
/// every possible step, breadth first, so that the first violation that it finds has the shortest
/// history. A step is one of these:
/// - A request is given to its node.
/// - Any message in flight arrives. So messages are overtaken, late, and (as none need ever arrive)
///   lost.
/// - Within the budget: a message arrives and stays in flight as a duplicate, a timer that is set
///   expires, or a node crashes, loses some of its newest unsynced writes, and restarts.
/// - A sync returns, while a crash may still come. When none can, what is written is durable at
///   once: nothing could tell the difference.
///
/// Differences from the [world](crate::world):
/// - There is no time. Clocks always show the same instant, and any timer that is set may expire.
///   So a property that is found to hold does not rest on timing; and a bug that rests on timing (a
///   lease) is not found.
/// - A node's randomness is the same in every handler, so that its behaviour depends only on its
///   state and the event. A protocol that draws only its timeouts loses nothing by that.
/// - A message from a node to itself is handled at once, before anything else happens.
/// - A node that halts stays down. Records never rot, disks never fail. Clients do not retry, and
///   their results are not checked: only the protocol's [invariants](crate::check::invariant) are.
///
/// Two states are equal if all nodes, with their disks and set timers, the messages in flight, the
/// rest of the budgets, and *what the invariants remember* have the same [`Debug`] text.
/// - So `Debug` must show everything that a node's decisions depend on, as a derived one does.
/// - The invariants are part of the state because they judge the past: two histories can leave the
///   nodes in equal states, and the next step may violate an invariant after only one of them.
/// - Not the texts are compared but fingerprints of 128 bits. In a million states, two share one by
///   chance with odds of about 10⁻²⁷.
pub struct BoundedModel<N: Node> {
    /// Number of nodes.
    pub nodes: usize,
    /// The configuration of every node.
    pub config: N::Config,
    /// The requests of clients, each made once, at any time: to which node, and for which
    /// operation.
    pub requests: Vec<(NodeId, Op<N>)>,
    /// How often faults and timeouts may happen.
    pub budget: Budget,
    /// Limits on the cost of the exploration.
    pub limits: Limits,
}

/// How often things may happen in one history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Budget {
    /// Number of timers that may expire at each node.
    pub timers: u32,
    /// Number of crashes of all nodes together.
    pub crashes: u32,
    /// Number of messages that may be duplicated, of all together.
    pub duplicates: u32,
}

/// Limits on the cost of an exploration. They are counted, not measured, so that the outcome is the
/// same everywhere.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// Maximum number of states.
    pub states: u64,
    /// Maximum amount of memory, in bytes, approximately.
    pub bytes: u64,
}

/// The result of an exploration.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Explored {
    /// Whether the invariants hold.
    pub outcome: Outcome,
    /// Number of different states reached.
    pub states: u64,
    /// Number of steps taken from them, to new states and to known ones.
    pub transitions: u64,
    /// Number of steps from the first state to the furthest, by the shortest path; or to the
    /// violation.
    pub depth: u64,
}

/// Whether the invariants hold.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Outcome {
    /// They hold in every reachable state.
    Hold,
    /// They are violated after these steps; no shorter history violates any.
    Violated {
        /// The violation.
        breach: InvariantViolation,
        /// The steps that lead to it, in words.
        steps: Vec<String>,
    },
    /// They hold in all states that were reached before this budget ran out.
    Inconclusive(&'static str),
}

/// How a state was reached: its predecessor, and the index of the step from there.
struct Trail {
    from: u32,
    step: u32,
}

/// Memory for a state besides itself: its entries in the set of fingerprints and in the trail.
const BYTES_A_STATE: u64 = 40;

/// Explores every reachable state, unless a violation or a limit comes first. If the nodes are not
/// [`COPYABLE`](Node::COPYABLE), the way to each state is repeated for every step from there, which
/// takes so many times longer as the way has steps.
///
/// # Panics
/// If a handler of the protocol does, or if the nodes talk over [connections](Node::CONNECTED).
pub fn explore<N>(world: &BoundedModel<N>) -> Explored
where
    N: Node + Debug,
    N::Invariants: Debug,
{
    assert!(!N::CONNECTED, "messages between these nodes arrive in any order, and connections are not modelled");
    let mut explored = Explored { outcome: Outcome::Hold, states: 1, transitions: 0, depth: 0 };
    let first = match State::first(world) {
        Ok(first) => first,
        Err(breach) => {
            return Explored { outcome: Outcome::Violated { breach: *breach, steps: Vec::new() }, ..explored };
        }
    };
    let mut seen = BTreeSet::from([first.fingerprint()]);
    let mut trail = vec![Trail { from: 0, step: 0 }];
    let mut frontier = vec![(0, N::COPYABLE.then_some(first))];
    while !frontier.is_empty() {
        let (mut further, mut bytes) = (Vec::new(), 0);
        for (from, kept) in frontier {
            let again = |trail: &[Trail]| repeat(world, trail, from, |_, _| {});
            let state = kept.unwrap_or_else(|| again(&trail));
            for (step, taken) in (0..).zip(state.steps()) {
                explored.transitions += 1;
                let next = match if N::COPYABLE { state.clone() } else { again(&trail) }.after(&taken, world) {
                    Ok(next) => next,
                    Err(breach) => {
                        let mut steps = Vec::new();
                        repeat(world, &trail, from, |state, step| steps.push(state.describe(step, world)));
                        steps.push(state.describe(&taken, world));
                        explored.depth += 1;
                        return Explored { outcome: Outcome::Violated { breach: *breach, steps }, ..explored };
                    }
                };
                if !seen.insert(next.fingerprint()) {
                    continue;
                }
                explored.states += 1;
                let next = N::COPYABLE.then_some(next);
                bytes += next.as_ref().map_or(0, State::bytes);
                further.push((trail.len() as u32, next));
                trail.push(Trail { from, step });
                if explored.states > world.limits.states {
                    return Explored { outcome: Outcome::Inconclusive("states"), ..explored };
                }
                if bytes + explored.states * BYTES_A_STATE > world.limits.bytes {
                    return Explored { outcome: Outcome::Inconclusive("bytes"), ..explored };
                }
            }
        }
        explored.depth += u64::from(!further.is_empty());
        frontier = further;
    }
    explored
}

/// Returns a state that was reached, by taking the steps to it again. `look` sees each state on the
/// way, with the step that is taken there.
fn repeat<N>(
    world: &BoundedModel<N>,
    trail: &[Trail],
    mut at: u32,
    mut look: impl FnMut(&State<N>, &Step<N>),
) -> State<N>
where
    N: Node + Debug,
    N::Invariants: Debug,
{
    let mut taken = Vec::new();
    while at != 0 {
        taken.push(trail[at as usize].step);
        at = trail[at as usize].from;
    }
    let held = "replaying the same steps must not violate a property";
    let mut state = State::first(world).map_err(|_| held).expect(held);
    for step in taken.into_iter().rev() {
        let step = &state.steps()[step as usize];
        look(&state, step);
        state = state.after(step, world).map_err(|_| held).expect(held);
    }
    state
}

#[cfg(test)]
mod tests;

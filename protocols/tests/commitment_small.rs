//! Bounded model checking of atomic commitment: two-phase commit holds in every state, and
//! three-phase commit splits as soon as a node is taken for down that is up.

use shaketable_all_protocols::commitment::config::Config;
use shaketable_all_protocols::commitment::small::{Small, explore_small};
use shaketable_sim::base::time::Span;
use shaketable_sim::explore::{Budget, Limits, Outcome};

const LIMITS: Limits = Limits { states: 400_000, bytes: 1 << 30 };
const QUIET: Budget = Budget { timers: 0, crashes: 0, duplicates: 0 };
const WAIT: Span = Span::millis(100);

fn small(nodes: usize, transactions: usize, budget: Budget) -> Small {
    Small { nodes, transactions, budget, limits: LIMITS }
}

/// Explores two-phase commit. Returns the number of states and transitions, and the depth.
///
/// These figures change with the protocol, and with the state that a node or the monitor keeps.
/// Find out why before you update them.
fn two_phase_holds(small: Small) -> (u64, u64, u64) {
    let explored = explore_small(Config::two_phase(WAIT, WAIT), small);
    assert_eq!(explored.outcome, Outcome::Hold);
    (explored.states, explored.transitions, explored.depth)
}

#[test]
fn two_phase_commit_is_right_wherever_a_node_crashes_and_whenever_a_timer_runs_out() {
    assert_eq!(two_phase_holds(small(3, 1, QUIET)), (18, 25, 9));
    assert_eq!(two_phase_holds(small(2, 1, Budget { timers: 2, crashes: 1, duplicates: 1 })), (15_016, 66_362, 22));
    assert_eq!(two_phase_holds(small(3, 1, Budget { crashes: 1, duplicates: 1, ..QUIET })), (2_600, 8_983, 18));
}

#[test]
fn two_phase_commit_is_right_in_every_state_of_two_transactions_that_meet() {
    assert_eq!(two_phase_holds(small(2, 2, Budget { timers: 1, ..QUIET })), (2_565, 6_573, 15));
}

#[test]
fn three_phase_commit_is_right_if_no_node_is_taken_for_down() {
    for transactions in [1, 2] {
        let explored = explore_small(Config::three_phase(WAIT, WAIT, WAIT), small(3, transactions, QUIET));
        assert_eq!(explored.outcome, Outcome::Hold);
    }
}

/// There is no time in a small world, so a timer may run out early. That is what a partition does.
#[test]
fn three_phase_commit_splits_if_a_node_is_taken_for_down_that_is_up() {
    let early = small(2, 1, Budget { timers: 2, ..QUIET });
    let explored = explore_small(Config::three_phase(WAIT, WAIT, WAIT), early);
    let Outcome::Violated { breach, steps } = explored.outcome else { panic!("{:?}", explored.outcome) };
    let steps: String = steps.iter().map(|step| format!("{step}\n")).collect();
    insta::assert_snapshot!(format!("{steps}{}: {}", breach.property, breach.story));
}

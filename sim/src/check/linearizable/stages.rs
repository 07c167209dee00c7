//! Runs the [strategies](super::strategy) in turn, each with a share of the budget.

use super::Budget;
use super::calls::Call;
use super::model::Model;
use super::search::{Decision, search};
use super::stacks::Stacks;
use super::strategy::Strategy;

/// Number of calls with an unknown outcome from which incomplete searches come first.
const MANY_UNKNOWN: usize = 8;

/// The smallest share of the budget that is worth more than one incomplete search.
const MIN_SHARE: u64 = 20_000;

/// Searches for a linearization with one strategy after another.
pub(super) fn search_in_stages<M: Model>(
    model: &mut M,
    calls: &[Call],
    stacks: &mut Stacks,
    budget: &mut Budget,
) -> Decision {
    let unknown = (0..).zip(calls).filter(|&(index, call)| call.returned().is_none() && !model.is_useless(index));
    let stages = if unknown.count() >= MANY_UNKNOWN { M::INCOMPLETE } else { &[] };
    let mut furthest = 0;
    let given = budget.states / 4;
    // Failed stages are charged last, so that the exhaustive search has the whole budget.
    let mut wasted = 0;
    for &strategy in stages.iter().take(if given < MIN_SHARE { 1 } else { stages.len() }) {
        let mut share = Budget { states: given, ..*budget };
        match search(model, calls, stacks, &mut share, strategy) {
            Decision::Linearizable => {
                budget.states -= wasted + given - share.states;
                return Decision::Linearizable;
            }
            Decision::Violation { explained } | Decision::Inconclusive { explained, .. } => {
                furthest = furthest.max(explained);
                wasted += given - share.states;
            }
        }
    }
    let mut decision = search(model, calls, stacks, budget, Strategy::Exhaustive);
    budget.states = budget.states.saturating_sub(wasted);
    if let Decision::Violation { explained } | Decision::Inconclusive { explained, .. } = &mut decision {
        *explained = furthest.max(*explained);
    }
    decision
}

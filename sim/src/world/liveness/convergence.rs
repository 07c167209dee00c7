//! Convergence: at the end of a run, replicas that have been at rest must have the same state.

use crate::base::id::{NodeId, OpId};
use crate::base::time::Instant;
use crate::check::Verdict;
use crate::check::invariant::InvariantViolation;
use crate::plan::guarantee::CONVERGENCE;
use crate::world::Core;

/// Maximum number of updates that a violation names.
const MAX_UPDATES: usize = 4;

impl Core<'_> {
    /// Returns the verdict on a run that has passed all other checks.
    pub(in crate::world) fn check_convergence(&mut self) -> Verdict {
        let plan = self.plan;
        let applies = self.traits.converges && plan.check.enables(CONVERGENCE) && plan.convergence_obstacle().is_none();
        if !applies {
            return Verdict::Pass;
        }
        let recovered = self.healed.as_ref().map(|healed| &healed.recovered);
        let is_compared = |node: &NodeId| self.machines[node.index()].up && recovered.is_some_and(|n| n.contains(node));
        let replicas: Vec<NodeId> = self.replicas().into_iter().filter(is_compared).collect();
        if replicas.len() < 2 {
            return Verdict::inconclusive("convergence needs two healthy replicas after the heal");
        }
        let Some(differences) = self.nodes().divergence(&replicas) else { return Verdict::Pass };
        let quiet = self.end.since(self.quiet_since());
        let story = format!("{differences}\nthere were no faults and no client operations in the last {quiet}");
        let mut violation = InvariantViolation::new(CONVERGENCE, story);
        violation.about = self.updates_in(differences.split_once('\n').map_or("", |(_, details)| details));
        self.with_nodes(|nodes, core| core.on_invariant_violation(nodes, None, violation));
        self.healed.iter_mut().for_each(|healed| healed.invariant_failed = true);
        self.verdict.take().unwrap_or(Verdict::Pass)
    }

    /// Returns when the last operation ended, or the heal if that was later.
    pub(super) fn quiet_since(&self) -> Instant {
        let active = self.clients.iter().map(|client| client.waits_for().map_or(client.gave_up, |_| self.end));
        active.chain(self.healed.as_ref().map(|healed| healed.served)).max().unwrap_or_default()
    }

    /// Returns the latest updates whose values occur in a text, so that reports can show them. The
    /// value of an update is its last word, provided that no other update has it.
    fn updates_in(&self, text: &str) -> Vec<OpId> {
        let words: Vec<&str> = text.split(|letter: char| !letter.is_alphanumeric()).collect();
        let history = (0..self.operations.len()).map(|index| self.operations.get(index));
        let value = |op: String| op.rsplit(|letter: char| !letter.is_alphanumeric()).next().map(str::to_owned);
        let named: Vec<(OpId, String)> = history
            .filter(|operation| !operation.is_read)
            .filter_map(|operation| Some((operation.id, value(operation.op.to_string())?)))
            .filter(|(_, value)| !value.is_empty() && words.contains(&value.as_str()))
            .collect();
        let is_unique = |(id, value): &&(OpId, String)| named.iter().all(|other| other.0 == *id || other.1 != *value);
        named.iter().rev().filter(is_unique).take(MAX_UPDATES).map(|(id, _)| *id).collect()
    }
}

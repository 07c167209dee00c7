//! Checks a new finding with one replay from the start.
//!
//! A start-up often costs more than all restored runs of a finding, so the finding is saved and
//! announced first. If the replay disagrees, it is withdrawn.

use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_core::sweep::confirmation::{Start, execute_case};

use super::finds::remove_case;
use super::finished::Finished;
use super::prepared::PreparedRun;
use super::state::Evidence;
use super::{Event, Hunt, ledger};

impl Hunt<'_> {
    /// Replays the finding at this index, which a restored run has just added. Returns whether it
    /// stands. Otherwise `finished` becomes the result of the same run from the start.
    pub(super) fn replay_finding(
        &mut self,
        runner: Runner<'_>,
        index: usize,
        one: &PreparedRun<'_>,
        finished: &mut Finished,
    ) -> Result<bool, Cancelled> {
        // A finding must not go unchecked because of the deadline.
        let (runner, attempt) = (runner.until_interrupt(), &mut finished.attempt);
        let find = &self.state.finds[index];
        let (signature, evidence) = (find.signature.clone(), find.kept.evidence.clone());
        let name = format!("{signature} in seed {}", attempt.run.seed);
        let Ok(replayed) = execute_case(runner, &one.scenario, &attempt.run, &self.cases.tables, Start::Boot) else {
            self.troubles.push(format!("{name} was not yet replayed from the start; resume the hunt to check it"));
            return Err(Cancelled);
        };
        if replayed.is_some() {
            // The case must not depend on a snapshot, not even in its list of files.
            let saved = self.save_run(&one.scenario, &attempt.run, &signature, self.cases.render, Start::Boot);
            if let (Evidence::Case(old), Evidence::Case(new)) = (&evidence, &saved) {
                ledger::replace(&self.store.folder, old, new);
            }
            self.remove_superseded(index);
            attempt.mark_confirmed();
            self.audit.take(runner, one.lane, &one.scenario, attempt)?;
            return Ok(true);
        }

        self.state.finds.remove(index);
        self.state.search_cost -= finished.diagnosis.cost;
        remove_case(&self.store.folder, &evidence);
        self.save_state_early();
        if self.announced.contains(&evidence) {
            (self.watch)(Event::Phase(&format!("withdrawn: {name}, because its replay from the start differs")));
        }
        self.cases.confirm(runner, &one.scenario, attempt)?;
        Ok(false)
    }
}

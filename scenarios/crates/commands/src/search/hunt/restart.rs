//! Repeats the runs of a hunt after a snapshot has changed one of them.

use shaketable_core::execution::runner::{Budget, Runner};

use super::setup::open_guides;
use super::yields::Yields;
use super::{Clock, Hunt, State};

impl Hunt<'_> {
    /// Hunts until the budget is spent. Its runs include those of earlier starts, but no canaries.
    ///
    /// # Errors
    /// If the state cannot be saved.
    pub(crate) fn run(&mut self, runner: Runner<'_>) -> std::io::Result<()> {
        // Earlier starts have had their own audits.
        let audited = self.state.clone();
        self.run_rounds(runner)?;
        if std::mem::take(&mut self.audit).finish(runner.until_interrupt()) {
            return Ok(());
        }
        let runs = self.state.runs();
        self.rewind(audited);
        // The last check comes after the deadline, so that cannot limit the repetition.
        self.run_rounds(Runner::new(Budget { runs, deadline: None, ..runner.budget }))?;
        self.run_rounds(runner)
    }

    /// Returns to the counts of an earlier state. The cases stay: runs from the start confirmed
    /// them.
    fn rewind(&mut self, earlier: State) {
        let mut finds = std::mem::take(&mut self.state.finds);
        for find in &mut finds {
            let known = earlier.find(find.key(), find.kept.needs).ok().map(|place| &earlier.finds[place]);
            find.runs = known.map_or(0, |known| known.runs);
            find.first = known.and_then(|known| known.first.clone());
        }
        self.state = State { finds, ..earlier };
        self.guides = open_guides(self.scenarios, &self.state, self.store, &self.options);
        self.clocks.fill(Clock::default());
        self.yields = Yields::new();
        self.ran_away = false;
        self.uncounted = None;
    }
}

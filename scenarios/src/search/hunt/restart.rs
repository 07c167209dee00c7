//! Repeats the runs of a hunt after a snapshot has changed one of them.

use super::{Budget, Clock, Hunt, State, Yields};

impl Hunt<'_> {
    /// Hunts until the budget is spent. Calls `watch` after each run.
    ///
    /// # Errors
    /// If the state cannot be saved.
    pub(crate) fn run(&mut self, budget: &Budget<'_>, mut watch: impl FnMut(&State)) -> std::io::Result<()> {
        // Earlier starts have had their own audits.
        let audited = self.state.clone();
        self.reductions.set_deadline(budget.deadline);
        self.run_rounds(budget, &mut watch)?;
        if std::mem::take(&mut self.audit).finish() {
            return Ok(());
        }
        let runs = Some(self.state.runs());
        self.rewind(audited);
        // The last check comes after the deadline, so that cannot limit the repetition.
        self.run_rounds(&Budget { runs, deadline: None, ..*budget }, &mut watch)?;
        self.run_rounds(budget, &mut watch)
    }

    /// Returns to the counts of an earlier state. The cases stay: runs from the start confirmed
    /// them.
    fn rewind(&mut self, earlier: State) {
        let mut finds = std::mem::take(&mut self.state.finds);
        for find in &mut finds {
            let known = earlier.find(find.key()).ok().map(|place| &earlier.finds[place]);
            find.runs = known.map_or(0, |known| known.runs);
            find.first = known.and_then(|known| known.first.clone());
        }
        self.state = State { finds, ..earlier };
        self.clocks.fill(Clock::default());
        self.yields = Yields::new();
        self.ran_away = false;
    }
}

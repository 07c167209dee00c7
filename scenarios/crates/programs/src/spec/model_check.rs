//! Checks the history of a run with a model of `shaketable check`.

use shaketable_histories::calls::Keyed;
use shaketable_histories::models::Model;
use shaketable_histories::{CheckOptions, HistoryOptions, check_text};
use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::check::transactions::Assumptions;
use shaketable_text::Checked;

/// A model, and the consistency level that decides the verdict.
#[derive(Clone, Copy)]
pub(crate) struct ModelCheck {
    pub(crate) model: &'static Model,
    /// `None` for the strongest level.
    pub(crate) level: Option<&'static str>,
}

impl ModelCheck {
    pub(crate) fn run(self, history: &str, budget: Budget) -> Checked {
        let options = HistoryOptions {
            format: None,
            model: Some(self.model),
            keyed: Keyed::default(),
            renames: Vec::new(),
            strict_cas: false,
            initial: None,
            options: CheckOptions { budget, level: self.level, assume: Assumptions::default(), so_far: &|_| {} },
        };
        // The machines of the run may still exist.
        let mut checked = None;
        shaketable_guest::unrestricted(&mut || checked = Some(check_text("history", history, &options)));
        checked.expect("the closure has run")
    }
}

//! The result of `diff` for a terminal.

use shaketable_sim::base::time::Instant;

use super::mark::Mark;
use super::report_block::Block;
use super::screen::Screen;
use super::{Style, counted};
use crate::cause::rounded;
use crate::recording::Recording;
use crate::results::diff::Difference;

/// One of two runs that are compared.
pub struct DiffedRun<'a> {
    /// Its events.
    pub recording: &'a Recording,
    /// When it was cut off, if it would have continued.
    pub until: Option<Instant>,
    /// The command that shows it alone, if there is one.
    pub replay: Option<&'a str>,
}

/// What the report of a comparison needs.
pub struct DiffReport<'a> {
    /// The runs A and B.
    pub runs: [DiffedRun<'a>; 2],
    /// Remarks on B, one line each.
    pub notes: &'a [String],
    /// Where the runs diverge.
    pub difference: &'a Difference,
}

impl DiffedRun<'_> {
    fn result(&self) -> String {
        match (self.until, &self.recording.outcome, self.recording.violation()) {
            (Some(until), ..) => format!("no violation up to {}", rounded(until)),
            (_, None, _) => "truncated".to_owned(),
            (.., Some(violation)) => format!("violates {}", violation.signature),
            (_, Some(outcome), None) => outcome.verdict.clone(),
        }
    }
}

impl DiffReport<'_> {
    /// Returns the text for a terminal.
    pub fn text(&self, style: Style) -> String {
        let (mut screen, mut runs) = (Screen::new(style), Block::new(style));
        for (name, run) in ["run A", "run B"].into_iter().zip(&self.runs) {
            let about = &run.recording.about;
            runs.line(name, &format!("{}, seed {}: {}", about.protocol, about.seed, run.result()));
        }
        runs.lines_below(self.notes);
        screen.data(runs.text());
        let common = counted(self.difference.common as u64, "event");
        let Some(places) = self.difference.at else {
            return screen.with_verdict(Mark::Same, &format!("the runs are identical: {common}"));
        };
        screen.data(self.difference.shown(style));
        let failing = self.runs.iter().filter(|run| run.recording.violation().is_some());
        screen.findings(failing.filter_map(|run| run.replay).take(1).map(|command| {
            let mut block = Block::new(style);
            block.reproduce(command);
            block
        }));
        let events = self.runs.iter().zip(places).filter_map(|(run, place)| run.recording.events.get(place.0 as usize));
        let time = events.map(|event| event.at).min().map_or_default(|at| format!(", at {}", rounded(at)));
        match self.difference.common {
            0 => screen.with_verdict(Mark::Differ, "from the first event"),
            _ => screen.with_verdict(Mark::Differ, &format!("after {common}{time}")),
        }
    }
}

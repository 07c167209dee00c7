//! The result of `regress` for a terminal.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::Verdict;

use super::replay::{faithfulness, sentence};
use super::report_block::Block;
use crate::Exit;
use crate::program::command;
use crate::results::checks::Checklist;
use crate::results::regressions::{Case, Kept, Regressions};
use crate::results::replay::{Expects, Judgement};
use crate::text::{Cell, Style, Tint, counted, grouped, table};

impl Case {
    /// The result in one sentence.
    pub fn sentence(&self) -> String {
        sentence(&self.replayed).1
    }

    /// All details of the case, for formats that have a single text for a failure.
    pub(crate) fn lines(&self) -> Vec<String> {
        let mut lines = vec![self.sentence()];
        if let Verdict::Violation(violation) = &self.replayed.verdict {
            lines.extend(violation.story.iter().cloned());
        }
        if let Some(past) = &self.replayed.recorded {
            let (amiss, parted) = past.faithful.unmatched();
            lines.push(past.faithful.sentence());
            lines.extend(amiss.iter().chain(parted).cloned());
        }
        lines.extend(self.advice());
        lines.push(format!("reproduce: {}", self.reproduce()));
        lines
    }

    /// The command that accepts the new result, if it is one that can be right.
    pub fn advice(&self) -> Option<String> {
        let accept = match (self.replayed.judgement(), &self.replayed.verdict) {
            (Judgement::Fixed, _) => " --accept fixed",
            (Judgement::Diverged, Verdict::Pass) => " --accept diverged",
            (Judgement::Diverged, _) => "",
            _ => return None,
        };
        Some(format!("to accept this result: {}", command(&format!("regress refresh{accept} {}", self.path))))
    }
}

impl Checklist {
    /// The result of `regress` for a terminal: a table of all cases, then those that are not as
    /// expected.
    pub fn regressions(&self, regressions: &Regressions, style: Style) -> String {
        let (mut parts, failures) = self.regression_parts(regressions, style);
        parts.extend(failures);
        parts.join("\n")
    }

    /// Returns the table with its conclusion, and the cases that are not as expected.
    pub(super) fn regression_parts(&self, regressions: &Regressions, style: Style) -> (Vec<String>, Vec<String>) {
        let notes = regressions.cases.iter().filter_map(|case| self.stored_settings_note(case));
        let notes = notes.map(|note| style.paint(Tint::Doubtful, &note) + "\n").collect();
        let mut parts = vec![overview(&regressions.cases, style), notes];
        let mut amiss: Vec<&Case> = regressions.cases.iter().filter(|case| case.exit() != Exit::Pass).collect();
        // The most serious case comes last.
        amiss.compact_sort_by_key(|case| case.exit());
        parts.push(format!("{}\n", conclusion(regressions, amiss.len() as u64, style)));
        parts.retain(|part| !part.is_empty());
        (parts, amiss.into_iter().map(|case| block(case, style)).collect())
    }
}

fn overview(cases: &[Case], style: Style) -> String {
    let cell = |text: &str, tint| Cell { text: text.to_owned(), tint };
    let mut rows = vec![["case", "events", "result", "reproduced"].map(|head| cell(head, Tint::Faint)).into()];
    rows.extend(cases.iter().map(|case| {
        let replayed = &case.replayed;
        let faithful = replayed.recorded.as_ref().map(|past| past.faithful.brief()).unwrap_or_default();
        let result = Cell { text: replayed.judgement().label().to_owned(), tint: tint(case) };
        let events = cell(&grouped(replayed.events), Tint::None);
        vec![cell(&replayed.scenario, Tint::None), events, result, cell(&faithful, Tint::None)]
    }));
    if cases.is_empty() { String::new() } else { table(&rows, style) }
}

fn tint(case: &Case) -> Tint {
    match case.exit() {
        Exit::Pass => Tint::Good,
        Exit::Inconclusive | Exit::NothingTested => Tint::Doubtful,
        _ => Tint::Bad,
    }
}

fn conclusion(regressions: &Regressions, amiss: u64, style: Style) -> String {
    let ran = regressions.cases.len() as u64;
    let cases = counted(ran, "case");
    match ran {
        _ if regressions.is_interrupted() => {
            let text = format!("interrupted: {} of {} were replayed", grouped(ran), counted(regressions.asked, "case"));
            style.paint(Tint::Doubtful, &text)
        }
        0 => style.paint(Tint::Doubtful, "no case was replayed"),
        1 if amiss == 0 => style.paint(Tint::Good, "as expected"),
        1 => style.paint(Tint::Bad, "not as expected"),
        _ if amiss == 0 => style.paint(Tint::Good, &format!("all {cases} as expected")),
        _ => style.paint(Tint::Bad, &format!("{} of {cases} not as expected", grouped(amiss))),
    }
}

/// The details of a case that is not as expected.
fn block(case: &Case, style: Style) -> String {
    let replayed = &case.replayed;
    let mut block = Block::new(style);
    block.title(tint(case), replayed.judgement().label(), &replayed.scenario);
    block.line("protocol", &replayed.protocol);
    block.line("reason", &case.sentence());
    if let Verdict::Violation(violation) = &replayed.verdict {
        block.line("counterexample", "");
        block.lines_below(&violation.story);
    }
    if let Some(past) = &replayed.recorded {
        faithfulness(&mut block, &past.faithful);
    }
    if let Some(advice) = case.advice() {
        block.line("next", &advice);
    }
    block.reproduce(&case.reproduce());
    block.text()
}

/// A table of saved cases for a terminal.
pub fn kept_text(cases: &[Kept], style: Style) -> String {
    let cell = |text: String| Cell { text, tint: Tint::None };
    let heads = ["case", "nodes", "faults", "operations", "expects"];
    let mut rows: Vec<Vec<Cell>> =
        vec![heads.map(|head| Cell { text: head.to_owned(), tint: Tint::Faint }).into_iter().collect()];
    rows.extend(cases.iter().map(|case| {
        let expects = match case.expects {
            Expects::Violation => case.signature.clone(),
            Expects::Pass => format!("pass; previously {}", case.signature),
        };
        let operations = case.operations.map_or("random".to_owned(), grouped);
        vec![
            cell(case.case.clone()),
            cell(grouped(case.nodes)),
            cell(grouped(case.faults)),
            cell(operations),
            cell(expects),
        ]
    }));
    table(&rows, style)
}

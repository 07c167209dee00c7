//! The result of `regress` for a terminal.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::Verdict;

use super::replay::{faithfulness, sentence};
use super::report_block::{Block, Next};
use super::synopsis::Synopsis;
use crate::Exit;
use crate::invocation::command;
use crate::results::regressions::{Case, Kept, Regressions};
use crate::results::replay::{Expects, Judgement};
use crate::text::{Cell, Style, Tint, counted, grouped, table};

impl Case {
    /// The result in one sentence.
    pub fn sentence(&self) -> String {
        sentence(&self.replayed).1
    }

    /// All details of the case, for formats that have a single text for a failure.
    pub fn lines(&self) -> Vec<String> {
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
        self.acceptance().map(|Next { purpose, command }| format!("{purpose}: {command}"))
    }

    /// The same as a next step.
    pub fn acceptance(&self) -> Option<Next> {
        let accept = match (self.replayed.judgement(), &self.replayed.verdict) {
            (Judgement::Fixed, _) => " --accept fixed",
            (Judgement::Diverged, Verdict::Pass) => " --accept diverged",
            (Judgement::Diverged, _) => "",
            _ => return None,
        };
        let command = command(&format!("regress refresh{accept} {}", self.path));
        Some(Next { purpose: "to accept this result", command })
    }
}

impl Regressions {
    /// Returns the cases that are not as expected, the most serious last.
    pub(super) fn amiss(&self) -> Vec<&Case> {
        let mut amiss = Vec::from_iter(self.cases.iter().filter(|case| case.exit() != Exit::Pass));
        amiss.compact_sort_by_key(|case| case.exit());
        amiss
    }
}

/// Counts the results of the cases.
pub(super) fn conclusion(regressions: &Regressions) -> String {
    let (ran, amiss) = (regressions.cases.len() as u64, regressions.amiss());
    let back = amiss.iter().filter(|case| case.replayed.judgement() == Judgement::FailsAgain).count() as u64;
    match ran {
        _ if regressions.is_interrupted() => {
            format!("{} of {} were replayed", grouped(ran), counted(regressions.asked, "case"))
        }
        0 => "no case was replayed".to_owned(),
        _ if amiss.is_empty() => format!("{} as expected", counted(ran, "case")),
        _ if back == amiss.len() as u64 => {
            format!("{} {} back", counted(back, "fixed bug"), if back == 1 { "is" } else { "are" })
        }
        _ => format!("{} of {} not as expected", grouped(amiss.len() as u64), counted(ran, "case")),
    }
}

/// Returns the signature of the violation that a case has now.
pub(super) fn signature(case: &Case) -> Option<String> {
    let Verdict::Violation(violation) = &case.replayed.verdict else { return None };
    Some(violation.signature())
}

/// The block of a case that is not as expected. `places` are the scenarios with the same violation.
pub(super) fn block(case: &Case, places: &[String], details: bool, style: Style) -> Block {
    let (replayed, mark) = (&case.replayed, case.exit().into());
    let mut block = match &replayed.verdict {
        Verdict::Violation(violation) => {
            let signature = violation.signature();
            let found = match replayed.judgement() {
                Judgement::FailsAgain => format!("{}, which had been fixed", replayed.scenario),
                _ => format!("{}, which {}", replayed.scenario, case.sentence()),
            };
            let synopsis = case.synopsis.clone().filter(|_| !details);
            let synopsis = synopsis.unwrap_or_else(|| Synopsis::of_story(&signature, &violation.story, &[]));
            synopsis.block(mark, &signature, &[&[found], places].concat(), style)
        }
        _ => {
            let mut block = Block::finding(mark, &case.sentence(), style);
            block.line("case", &replayed.scenario);
            block
        }
    };
    // A bug that is back is a failure, however closely its run follows the recorded one.
    let is_needed = details || replayed.judgement() != Judgement::FailsAgain;
    replayed.recorded.iter().filter(|_| is_needed).for_each(|past| faithfulness(&mut block, &past.faithful));
    block.next(case.acceptance().unwrap_or_else(|| Next::replay(&case.reproduce())));
    case.page.iter().for_each(|page| block.page(page));
    block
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

//! A violation in a few lines. Every command reports it in the same block.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::text::first_items;

use super::columns::padded;
use super::mark::Mark;
use super::program_facts::facts;
use super::report_block::Block;
use super::{Style, Tint, counted, grouped, visible, width};
use crate::cause::{self, Explanation, Lead, faults, rounded};
use crate::hosted::HOSTED_PROTOCOL;
use crate::recording::{Fate, Operation, Part, Place, Recording};
use crate::story;

const MAX_FAULTS: usize = 3;

/// The most operations of a history that are shown. The last ones matter most.
const MAX_OPERATIONS: usize = 8;

/// The beginnings of the lines of a story that the steps and the figure repeat. Only `--details`
/// and `--full` show them.
const SECONDARY: [&str; 2] = ["earlier, ", "nodes: "];

/// What a finding says about its run.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Synopsis {
    pub(super) sentence: String,
    /// The checker's further lines.
    pub(super) evidence: Vec<String>,
    /// The operations that contradict each other, and the faults among them.
    pub(super) history: Vec<HistoryRow>,
    pub(super) faults: Vec<String>,
    /// Each with its label, which is empty if it continues the one before.
    pub(super) facts: Vec<(String, String)>,
    pub(super) lead: Option<Lead>,
    /// The lines that only a replay shows, above its steps: logs, or a backtrace.
    pub(super) details: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct HistoryRow {
    /// The time, the client or node, the action and its result.
    cells: [String; 4],
    tint: Tint,
}

impl Synopsis {
    /// Describes a violation without its trace. `faults` are written as in a scenario file.
    pub fn of_story(signature: &str, story: &[String], faults: &[String]) -> Synopsis {
        // The first line of a panic has only its location, so the message follows.
        let (first, evidence) = story.split_at(story.len().min(if signature.starts_with("panic/") { 2 } else { 1 }));
        let sentence = Vec::from_iter(first.iter().map(|line| line.trim())).join(" ");
        Synopsis {
            sentence: if sentence.is_empty() { signature.to_owned() } else { sentence },
            evidence: evidence.to_vec(),
            faults: faults.iter().map(|fault| faults::without_defaults(fault)).collect(),
            ..Synopsis::default()
        }
    }

    /// Describes the violation in a trace, if it has one. `story` replaces that of
    /// the trace.
    pub fn of_run(recording: &Recording, story: Option<&[String]>) -> Option<Synopsis> {
        let violation = recording.violation()?;
        let story = story.unwrap_or(&violation.story);
        Some(match cause::explain(recording) {
            Some(explanation) => Synopsis::of_explanation(recording, &explanation, story),
            None => Synopsis::of_story(&violation.signature, story, &[]),
        })
    }

    pub(super) fn of_explanation(recording: &Recording, explanation: &Explanation, story: &[String]) -> Synopsis {
        let signature = recording.violation().map_or("", |violation| &violation.signature);
        let mut synopsis = match recording.about.protocol.as_str() {
            HOSTED_PROTOCOL => Synopsis::of_lead(signature, story),
            _ => Synopsis::of_story(signature, story, &[]),
        };
        // The table of steps shows after which one a check has run.
        synopsis.sentence.truncate(synopsis.sentence.find(" (detected ").unwrap_or(synopsis.sentence.len()));
        let operations = contradiction(recording, explanation);
        let is_shown = |line: &str| operations.iter().any(|it| line.split(' ').next() == Some(&it.id));
        if let Some(sentence) = wrong_result(recording, explanation).filter(|_| is_shown(&synopsis.sentence)) {
            synopsis.sentence = sentence;
        }
        synopsis.evidence.retain(|line| !is_shown(line) && !SECONDARY.iter().any(|start| line.starts_with(start)));
        synopsis.history = history(recording, explanation, &operations);
        // The overlap of a race takes the place of a fault.
        synopsis.faults = Vec::from_iter((!signature.starts_with("race/")).then(|| fault_line(explanation)));
        // No single step shows a missing event, or a wait.
        let is_about_step = !["sequence/", "liveness/"].iter().any(|check| signature.starts_with(check));
        let has_flood = recording.violation().is_some_and(|violation| violation.flood.is_some());
        synopsis.lead =
            explanation.summary.lead.clone().filter(|lead| is_about_step || (has_flood && lead.is_decisive));
        synopsis
    }

    /// Describes a violation of programs, whose story may have a lead and long details.
    fn of_lead(signature: &str, story: &[String]) -> Synopsis {
        let ((shown, details), lead) = (story::split(story), story::lead(story));
        Synopsis {
            facts: facts(signature, lead.iter().map(String::as_str)),
            details: details.to_vec(),
            ..Synopsis::of_story(signature, &shown[..shown.len() - lead.len()], &[])
        }
    }

    /// Returns the operations and the faults of a violation of linearizability, as a table.
    pub(super) fn history_text(&self, style: Style) -> String {
        let widest = |column: usize| self.history.iter().map(|row| width(&row.cells[column])).max().unwrap_or(0);
        let line = |row: &HistoryRow| {
            let cells = Vec::from_iter(row.cells.iter().enumerate().map(|(column, cell)| padded(cell, widest(column))));
            let mark = if row.tint == Tint::Bad { '✗' } else { ' ' };
            style.paint(row.tint, format!("{mark} {}", cells.join("  ")).trim_end()) + "\n"
        };
        self.history.iter().map(line).collect()
    }

    /// Returns the block without its next step. `found` says in which runs the violation occurred.
    pub(super) fn block(&self, mark: Mark, signature: &str, found: &[String], style: Style) -> Block {
        let mut block = Block::finding(mark, &self.sentence, style);
        block.support(&self.evidence, signature);
        // The sentence about a missed bound names its key.
        if self.sentence != signature && mark != Mark::Missed {
            block.line("check", signature);
        }
        block.lines("found", found);
        block.lines(if self.faults.len() == 1 { "fault" } else { "faults" }, &self.faults);
        self.facts.iter().for_each(|(label, text)| block.line(label, text));
        match &self.lead {
            Some(Lead { is_decisive: true, text, source, .. }) => {
                block.line("look at", &visible(text));
                block.lines_below(&Vec::from_iter(source.iter().map(|source| visible(source))));
            }
            Some(Lead { text, source, .. }) => {
                let file = source.as_ref().and_then(|source| source.rsplit_once(':'));
                let file = file.map(|(file, _)| format!(", in {file}")).unwrap_or_default();
                block.line("seen", &visible(&format!("{text}{file}")));
            }
            None => {}
        }
        block
    }
}

/// Returns the operations that a checker of histories has named, in the order of their invocation.
fn contradiction<'a>(recording: &'a Recording, explanation: &Explanation) -> Vec<&'a Operation> {
    if !recording.violation().is_some_and(|violation| violation.signature.starts_with("linearizability/")) {
        return Vec::new();
    }
    let invoked = culprit(recording).map(|culprit| culprit.from);
    let is_earlier = |it: &Operation| it.to.is_some() && it.to < invoked && explanation.summary.operations.contains(it);
    recording.operations.iter().filter(|it| it.part.is_some() || is_earlier(it)).collect()
}

fn culprit(recording: &Recording) -> Option<&Operation> {
    recording.operations.iter().find(|operation| operation.part == Some(Part::Culprit))
}

/// Names the anomaly of a history, the wrong result and the right ones.
fn wrong_result(recording: &Recording, explanation: &Explanation) -> Option<String> {
    let (summary, culprit) = (&explanation.summary, culprit(recording)?);
    let (client, actual) = (&recording.lane(culprit.lane).name, summary.actual.as_ref()?);
    let (anomaly, expected) = (summary.anomaly.to_lowercase(), summary.expected.as_ref()?);
    Some(visible(&format!("{anomaly}: {client}'s {} returned {actual}; expected {expected}", culprit.asked)))
}

fn history(recording: &Recording, explanation: &Explanation, operations: &[&Operation]) -> Vec<HistoryRow> {
    let time = |place: Place| rounded(recording.event(place).at);
    let omitted = operations.len().saturating_sub(MAX_OPERATIONS);
    let mut rows = Vec::new();
    for (index, operation) in operations.iter().enumerate() {
        let is_culprit = operation.part == Some(Part::Culprit);
        let result = match (operation.fate, &operation.answer) {
            (Fate::Ok, Some(answer)) => answer,
            (Fate::Failed, _) => "rejected",
            _ => "unknown outcome",
        };
        let end = operation.to.filter(|_| operation.fate != Fate::Unknown).map(time).unwrap_or_default();
        let period = format!("{}–{end}", time(operation.from));
        let cells = [&*period, &recording.lane(operation.lane).name, &operation.asked, result].map(visible);
        let row = HistoryRow { cells, tint: if is_culprit { Tint::Bad } else { Tint::None } };
        rows.extend((index >= omitted || is_culprit).then_some((operation.from, row)));
    }
    for row in explanation.rows.iter().filter(|row| !operations.is_empty() && row.step.is_some()) {
        if let Some(step) =
            row.brief.as_ref().filter(|step| step.is_fault && (!step.is_of_node || row.mark == cause::Mark::Crash))
        {
            let [node, action] = if step.is_of_node { [&step.node, "crashes"] } else { ["", &step.clauses[0]] };
            let cells = [&*row.time, node, action, ""].map(visible);
            rows.push((row.event, HistoryRow { cells, tint: Tint::Doubtful }));
        }
    }
    rows.compact_sort_by_key(|(place, _)| *place);
    let earlier = (omitted > 0).then(|| {
        let cells = ["", "", &counted(omitted as u64, "earlier operation"), ""].map(str::to_owned);
        HistoryRow { cells, tint: Tint::Faint }
    });
    earlier.into_iter().chain(rows.into_iter().map(|(_, row)| row)).collect()
}

/// Lists the faults on which a violation depends, and counts the others.
fn fault_line(explanation: &Explanation) -> String {
    let summary = &explanation.summary;
    match (&summary.faults[..], summary.other_faults as u64) {
        ([], 0) => "none".to_owned(),
        ([], others) => format!("{} before it", grouped(others)),
        (named, 0) => visible(&first_items(named, MAX_FAULTS, "; ")),
        (named, others) => {
            let more = others + named.len().saturating_sub(MAX_FAULTS) as u64;
            visible(&format!("{}; and {more} more", named[..named.len().min(MAX_FAULTS)].join("; ")))
        }
    }
}

//! Checked histories for a terminal.

mod picture;
mod table;

use crate::Exit;
use crate::results::check::{Act, Checked, Findings, Judged, OutcomeCounts, Reached, Violation, Wrong};
use crate::text::screen::Screen;
use crate::text::{Style, Tint, also_in_lines, counted, grouped};

/// Maximum length of an operation or answer, in columns.
const LONGEST: usize = 60;

/// How much of the evidence is shown.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    /// That against the selected level, as far as it fits on a screen.
    Screen,
    /// That against all levels.
    Full,
}

impl Extent {
    /// Returns the number of items to show of a list, of which a screen takes `most`.
    fn limit(self, most: usize) -> usize {
        if self == Extent::Screen { most } else { usize::MAX }
    }
}

/// A checked history for a terminal:
///
/// 1. one line with the result,
/// 2. a drawing of the operations that contradict each other,
/// 3. if several levels were checked, a line for each,
/// 4. for transactions, the anomaly that violates the selected level, and the names of the others.
///
/// Long lists are cut. Errors in the file are written by [`wrong`].
pub fn checked(checked: &Checked, width: usize, style: Style) -> String {
    checked_to(Extent::Screen, checked, width, style)
}

/// Like [`checked`], with the evidence against all levels.
pub fn checked_in_full(checked: &Checked, width: usize, style: Style) -> String {
    checked_to(Extent::Full, checked, width, style)
}

/// Counts the operations, and their outcomes unless all have succeeded.
fn operations(outcomes: OutcomeCounts) -> String {
    let (all, OutcomeCounts { ok, failed, unknown }) = (counted(outcomes.total(), "operation"), outcomes);
    if ok == outcomes.total() {
        return all;
    }
    let present = [(ok, "ok"), (failed, "failed"), (unknown, "unknown")].into_iter().filter(|(count, _)| *count > 0);
    let parts: Vec<String> = present.map(|(count, outcome)| format!("{} {outcome}", grouped(count))).collect();
    format!("{all} ({})", parts.join(", "))
}

fn checked_to(extent: Extent, checked: &Checked, width: usize, style: Style) -> String {
    let name = &checked.name;
    let judged = match &checked.judged {
        Ok(judged) => judged,
        Err(wrong) => {
            let mistakes = counted(wrong.len() as u64, "error");
            return format!("{}  {name}   {mistakes}\n", style.paint(Tint::Bad, "unreadable      "));
        }
    };
    let Findings { keys, asked, .. } = &judged.found;
    let size = format!("{}, {}, {}", judged.model, operations(judged.outcomes), counted(*keys, "key"));
    let (tint, word, more) = match judged.found.decisive() {
        Judged::Holds { .. } => (Tint::Good, (*asked).to_owned(), String::new()),
        Judged::Violated(violation) => {
            let drawn = match violation {
                Violation::Contradiction(found) => picture::contradiction(found, asked, extent, width, style),
                Violation::Exclusion(found) => picture::exclusion(found, extent, width, style),
                Violation::Anomaly(_) => String::new(),
            };
            (Tint::Bad, format!("not {asked}"), drawn)
        }
        Judged::Undecided { key, why, reached } => {
            let reached = reached.as_ref().map(|reached| reached.sentence(key)).unwrap_or_default();
            let word = if judged.found.decisive().is_untested() { "nothing tested" } else { "inconclusive" };
            (Tint::Doubtful, word.to_owned(), paragraph(&format!("{why}{reached}"), width))
        }
    };
    let word = style.paint(tint, &format!("{word:<16}"));
    let mut text = format!("{word}  {name}   {size}\n");
    let notes = judged.notes.iter().map(|note| paragraph(&format!("note: {note}"), width)).collect();
    let levels = table::levels(&judged.found, extent, width, style);
    for part in [more, notes, levels, table::anomalies(&judged.found, extent, width)] {
        if !part.is_empty() {
            text += &format!("\n{part}");
        }
    }
    if text.lines().count() > 1 {
        text.push('\n');
    }
    text
}

/// Returns the last line of `check`, which has the exit status `exit`.
pub fn checked_verdict(all: &[Checked], exit: Exit, style: Style) -> String {
    let verdict = match all {
        [Checked { judged: Ok(judged), .. }] => {
            let (operations, level) = (counted(judged.outcomes.total(), "operation"), judged.found.asked);
            match judged.found.decisive() {
                Judged::Holds { .. } => format!("{operations}: {level}"),
                Judged::Violated(_) => format!("{operations}: not {level}"),
                Judged::Undecided { .. } => format!("{operations}: not known to be {level}"),
            }
        }
        [] => "no history was checked".to_owned(),
        _ => counts(all),
    };
    Screen::new(style).with_verdict(exit, &verdict)
}

fn counts(all: &[Checked]) -> String {
    let count = |exit: Exit| all.iter().filter(|one| one.exit() == exit).count();
    let words = [
        (count(Exit::Pass), "hold"),
        (count(Exit::Violation), "violated"),
        (count(Exit::Inconclusive), "inconclusive"),
        (count(Exit::NothingTested), "untested"),
        (count(Exit::Usage), "unreadable"),
    ];
    let parts: Vec<String> =
        words.iter().filter(|(count, _)| *count > 0).map(|(count, word)| format!("{count} {word}")).collect();
    format!("{} {}: {}", all.len(), if all.len() == 1 { "history" } else { "histories" }, parts.join(", "))
}

fn on(key: &Option<String>) -> String {
    key.as_ref().map(|key| format!(" on key {}", short(key))).unwrap_or_default()
}

impl Reached {
    /// How far the search got, as the end of a sentence.
    fn sentence(&self, key: &Option<String>) -> String {
        let Reached { explained, next, open } = self;
        let next = next.as_ref().map(|act| {
            let open = counted(*open, "operation");
            format!("; the next is {} by process {} ({}), with {open} in flight", act.shown(), act.process, act.lines())
        });
        format!(": the search explained {}{}{}", counted(*explained, "response"), on(key), next.unwrap_or_default())
    }
}

impl Act {
    /// The operation with its answer: `read → 3`.
    fn shown(&self) -> String {
        match (&self.answer, self.to) {
            (Some(answer), _) => format!("{} → {}", short(&self.asked), short(answer)),
            (None, Some(_)) => short(&self.asked),
            (None, None) => format!("{} → ?", short(&self.asked)),
        }
    }

    fn lines(&self) -> String {
        match self.to {
            Some(to) if to.line != self.from.line => format!("lines {} to {}", self.from.line, to.line),
            _ => format!("line {}", self.from.line),
        }
    }
}

/// Shortens a long text by its middle.
fn short(text: &str) -> String {
    crate::text::columns::cut_middle(text, LONGEST)
}

/// Says that a list has more items, or nothing if it has none.
fn omitted(count: usize, noun: &str, columns: usize, width: usize) -> String {
    if count == 0 {
        return String::new();
    }
    indented(columns, &format!("({} not shown; `--format json` has all)", counted(count as u64, noun)), width)
}

/// Wraps text to `width`, indented by two columns.
fn paragraph(text: &str, width: usize) -> String {
    indented(2, text, width)
}

/// Wraps text to `width`, with every line indented by `columns`.
fn indented(columns: usize, text: &str, width: usize) -> String {
    let words = text.split(' ').map(str::to_owned);
    format!("{}{}\n", " ".repeat(columns), crate::text::wrapped(words, columns, width))
}

/// The errors in a file for a terminal. One that is made in several lines is shown at the first.
pub fn wrong(checked: &Checked, style: Style) -> String {
    let Err(mistakes) = &checked.judged else { return String::new() };
    let mut text = String::new();
    for (place, mistake) in mistakes.iter().enumerate() {
        let is_same = |other: &&Wrong| other.given == mistake.given && other.allowed == mistake.allowed;
        if mistakes[..place].iter().any(|other| is_same(&other)) {
            continue;
        }
        let again: Vec<u64> = mistakes[place + 1..].iter().filter(is_same).map(|other| other.line).collect();
        let error = style.paint(Tint::Bad, "error");
        let place = if mistake.line == 0 { String::new() } else { format!(":{}", mistake.line) };
        text += &format!("{error}: {}\n  --> {}{place}\n", mistake.given, checked.name);
        if !mistake.allowed.is_empty() {
            text += &format!("   = help: {}\n", mistake.allowed);
        }
        if !again.is_empty() {
            text += &format!("   = note: {}\n", also_in_lines(&again));
        }
        text.push('\n');
    }
    text
}

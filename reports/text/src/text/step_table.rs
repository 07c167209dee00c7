//! The steps of a violation as a table: one row for each, and a second one for those that matter
//! most.

use super::columns::{padded, wrap_words};
use super::{Style, Tint, visible, width};
use crate::cause::{Explanation, Row, Step, Weight, code};
use crate::recording::Recording;

/// A narrower table has no column for the code.
pub(super) const WIDTH: usize = 100;

/// The fewest columns of an action, and the most of a trigger.
const MIN_ACTION: usize = 24;
const MAX_TRIGGER: usize = 26;

/// The last steps of nodes, which show their contents even if they have no mark.
const LAST_STEPS: usize = 3;

const GAP: &str = "  ";

/// The widths of the columns.
struct Layout {
    number: usize,
    time: usize,
    node: usize,
    action: usize,
    /// These are 0 if their columns are left out.
    trigger: usize,
    code: usize,
    columns: usize,
}

pub(super) fn step_table(recording: &Recording, explanation: &Explanation, columns: usize, style: Style) -> String {
    let rows = Vec::from_iter(explanation.rows.iter().filter_map(|row| Some((row, row.brief.as_ref()?))));
    if rows.is_empty() {
        return String::new();
    }
    let layout = Layout::new(&rows, columns);
    let decisive = explanation.summary.lead.as_ref().filter(|lead| lead.is_decisive).map(|lead| lead.event);
    let of_nodes = Vec::from_iter(rows.iter().filter(|(row, step)| row.step.is_some() && step.is_of_node));
    let last = of_nodes.get(of_nodes.len().saturating_sub(LAST_STEPS)).map(|(row, _)| row.event);
    let [trigger, code] =
        [(layout.trigger, "trigger"), (layout.code, "code")].map(|(width, head)| if width > 0 { head } else { "" });
    let mut text = style.paint(Tint::Faint, &layout.line(' ', ["", "time", "node", "action", trigger, code])) + "\n";
    for (row, step) in rows {
        let (mark, tint) = match step {
            Step { is_failing: true, .. } => ('✗', Tint::Bad),
            _ if decisive == Some(row.event) => ('▶', Tint::Strong),
            Step { is_fault: true, .. } => (' ', Tint::Doubtful),
            _ if row.step.is_none() => (' ', Tint::Faint),
            _ => (' ', Tint::None),
        };
        text.extend(layout.lines(mark, row, step).iter().map(|line| style.paint(tint, line) + "\n"));
        let is_recent = row.step.is_some() && last.is_some_and(|first| row.event >= first);
        if step.is_of_node && (mark != ' ' || is_recent || row.weight >= Weight::Key || !row.shared_fields.is_empty()) {
            let details = layout.details(&step.contents, &code::fields(recording, row, false));
            text.extend(details.iter().map(|line| style.paint(Tint::Faint, line) + "\n"));
        }
    }
    text
}

fn number(row: &Row) -> String {
    row.step.as_ref().map_or_default(|(number, _)| number.to_string())
}

/// Returns the file's name and the line of a step's code. A `mod.rs` keeps its folder.
fn file_and_line(step: &Step) -> String {
    let parts = Vec::from_iter(step.source.iter().flat_map(|source| source.split(['/', '\\'])));
    let kept = if parts.last().is_some_and(|file| file.starts_with("mod.rs:")) { 2 } else { 1 };
    visible(&parts[parts.len().saturating_sub(kept)..].join("/"))
}

impl Layout {
    fn new(rows: &[(&Row, &Step)], columns: usize) -> Layout {
        let widest = |heading: &str, cell: &dyn Fn(&Row, &Step) -> String| {
            rows.iter().map(|(row, step)| width(&visible(&cell(row, step)))).fold(width(heading), usize::max)
        };
        // Lines have at least three digits, so that the layout stays when code moves.
        let code = widest("", &|_, step| {
            file_and_line(step).rsplit_once(':').map_or_default(|(file, line)| format!("{file}:{line:3}"))
        });
        let has_triggers = rows.iter().any(|(_, step)| !step.spans_row());
        let mut layout = Layout {
            number: widest("", &|row, _| number(row)),
            time: widest("time", &|row, _| row.time.clone()),
            node: widest("node", &|_, step| step.node.clone()),
            action: 0,
            trigger: widest(if has_triggers { "trigger" } else { "" }, &|_, step| step.trigger.clone())
                .min(MAX_TRIGGER),
            code: if columns >= WIDTH { code } else { 0 },
            columns,
        };
        let after = [layout.trigger, layout.code].into_iter().filter(|it| *it > 0).map(|it| it + GAP.len());
        let room = columns.saturating_sub(layout.margin() + after.sum::<usize>()).max(MIN_ACTION);
        let whole = |_: &Row, step: &Step| if step.spans_row() { String::new() } else { step.clauses.join(", ") };
        layout.action = widest("action", &whole).min(room);
        layout
    }

    /// Returns the column in which the actions begin.
    fn margin(&self) -> usize {
        2 + self.number + self.time + self.node + 3 * GAP.len()
    }

    fn line(&self, mark: char, [number, time, node, action, trigger, code]: [&str; 6]) -> String {
        let left = format!("{mark} {number:>0$}{GAP}{time:>1$}", self.number, self.time);
        let cells = [left, padded(node, self.node), padded(action, self.action), padded(trigger, self.trigger)];
        format!("{}{GAP}{code}", cells.join(GAP)).trim_end().to_owned()
    }

    /// Returns the lines of a step. Its first clause is always whole, and the others are added as
    /// far as they need no further line.
    fn lines(&self, mark: char, row: &Row, step: &Step) -> Vec<String> {
        let code = if self.code > 0 { file_and_line(step) } else { String::new() };
        let room =
            if step.spans_row() { self.columns.saturating_sub(self.margin()).max(MIN_ACTION) } else { self.action };
        let action = |clauses: usize| wrap_words(&step.clauses[..clauses].join(", "), room);
        let needed = action(step.essential).len();
        let clauses = (step.essential..=step.clauses.len()).take_while(|count| action(*count).len() == needed).last();
        let (action, trigger) = (action(clauses.unwrap_or(step.essential)), wrap_words(&step.trigger, self.trigger));
        let (number, node) = (number(row), visible(&step.node));
        let line = |index: usize| {
            let [action, trigger] = [&action, &trigger].map(|lines| lines.get(index).map_or("", String::as_str));
            match index {
                0 => self.line(mark, [&number, &row.time, &node, action, trigger, &code]),
                _ => self.line(' ', ["", "", "", action, trigger, ""]),
            }
        };
        (0..action.len().max(trigger.len()).max(1)).map(line).collect()
    }

    /// Returns the contents of a step's trigger, and as many of its changed fields as follow them
    /// on that line. A field whose value would be cut is omitted.
    fn details(&self, contents: &str, fields: &[String]) -> Vec<String> {
        let room = self.columns.saturating_sub(self.margin() + 2).max(MIN_ACTION);
        let mut lines = if contents.is_empty() { vec![String::new()] } else { wrap_words(contents, room) };
        let last = lines.last_mut().expect("a text has a line");
        let mut between = if last.is_empty() { "" } else { " · " };
        for field in fields
            .iter()
            .filter(|field| !field.contains('…') && !field.ends_with(" changed"))
            .map(|field| visible(field))
        {
            if width(last) + width(between) + width(&field) <= room {
                *last += &format!("{between}{field}");
                between = ", ";
            }
        }
        let line = |(index, text): (usize, &String)| {
            format!("{:1$}{2} {text}", "", self.margin(), if index == 0 { '└' } else { ' ' })
        };
        lines.iter().filter(|line| !line.is_empty()).enumerate().map(line).collect()
    }
}

//! The numbered steps of a violation for a terminal: all of them briefly, or one in full.

use super::cause::draw;
use super::code::{append_code, clipped, code_lines};
use super::columns::wrap_words;
use super::event_text::{Length, describe_event};
use super::report_block::Block;
use super::{Style, Tint, grouped, visible};
use crate::cause::{Explanation, Row, Weight, code, contents, explain};
use crate::recording::Recording;

/// The fewest characters to which the first sentence of a step is cut.
const MIN_SENTENCE: usize = 50;

/// A step gets enough lines for this many characters, and a key step one more.
const MAX_TEXT: usize = 225;

/// The columns before the further lines of a step without lanes.
const INDENT: usize = 4;

/// The fewest columns of a step's text.
const MIN_ROOM: usize = 24;

/// How much the first screen omits, each in addition to the previous. It never omits a step, or
/// the line of its first effect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Brevity {
    /// It has the unnumbered events that fit.
    Full,
    /// It omits the nodes that take no part, and whatever the steps or the figure repeat.
    NoContext,
    /// The steps get the room of the lanes.
    NoLanes,
    /// The figure has only the frames that fit side by side.
    OneBand,
    /// The code of a step shares its lines, unless it is the last step or the key event.
    Packed,
    /// The steps stand for the sentences of the figure.
    NoCaptions,
    /// The fields of those steps get no line of their own, and the figure stands for its title.
    KeyFields,
}

impl Brevity {
    pub(super) const ALL: [Brevity; 7] = [
        Brevity::Full,
        Brevity::NoContext,
        Brevity::NoLanes,
        Brevity::OneBand,
        Brevity::Packed,
        Brevity::NoCaptions,
        Brevity::KeyFields,
    ];
}

/// Draws all steps, and as many of the latest other events as fit into a number of lines.
pub(super) fn steps(
    recording: &Recording,
    explanation: &Explanation,
    (brevity, height): (Brevity, usize),
    (columns, style): (usize, Style),
) -> String {
    let last = explanation.rows.iter().rfind(|row| row.step.is_some()).map(|row| row.event);
    let lines = |row: &Row, time: &str, room: usize| {
        let Some((_, why)) = &row.step else { return clipped(&row.text, room, 1) };
        let why = if brevity == Brevity::Full { why.clone() } else { why.replacen(&row.aside, "", 1) };
        let is_key = row.weight > Weight::Step;
        let mut lines = shortened(&format!("{time}{why}"), room, MAX_TEXT.div_ceil(room).max(2) + usize::from(is_key));
        match brevity >= Brevity::Packed && row.weight < Weight::Stale && Some(row.event) != last {
            true => append_code(recording, row, (&mut lines, room), brevity < Brevity::KeyFields, style),
            false => lines.extend(code_lines(recording, row, (room, 1), style)),
        }
        lines
    };
    let mut rows = Vec::from_iter(explanation.rows.iter().filter(|row| row.step.is_some() || brevity == Brevity::Full));
    if brevity >= Brevity::NoLanes {
        let step = |row: &&Row| {
            let number = format!("{:>2}.", row.step.as_ref()?.0);
            let lines = lines(row, &format!("{}: ", row.time), columns.saturating_sub(INDENT).max(MIN_ROOM));
            Some(format!("{} {}\n", style.paint(Tint::Strong, &number), lines.join(&format!("\n{:INDENT$}", ""))))
        };
        return rows.iter().filter_map(step).collect();
    }
    loop {
        let is_used = |lane| rows.iter().any(|row| row.from == Some(lane) || row.on.contains(&lane));
        let lanes = Vec::from_iter(explanation.lanes.iter().copied().enumerate().filter(|(_, lane)| is_used(*lane)));
        let text = draw(recording, &lanes, &rows, (columns, style), &|row, room| lines(row, "", room));
        match rows.iter().position(|row| row.step.is_none()) {
            Some(earliest) if text.lines().count() > height => drop(rows.remove(earliest)),
            _ => return text,
        }
    }
}

/// Wraps a step into at most `most` lines. Its last sentences say why it matters, so the first one
/// gives way to them.
fn shortened(why: &str, room: usize, most: usize) -> Vec<String> {
    let Some((first, rest)) = why.split_once(". ") else { return clipped(why, room, most) };
    let lengths = (MIN_SENTENCE..first.chars().count()).rev().step_by(4);
    let mut texts =
        [why.to_owned()].into_iter().chain(lengths.map(|it| format!("{} {rest}", contents::cut(first, it))));
    let fitting = texts.by_ref().map(|text| wrap_words(&text, room)).find(|lines| lines.len() <= most);
    fitting.unwrap_or_else(|| clipped(why, room, most))
}

/// One step of an explanation.
#[non_exhaustive]
pub struct FullStep {
    /// Its description for a terminal.
    pub text: String,
    /// The number of its event.
    pub event: u64,
    /// The `file:line` of its first effect.
    pub source: Option<String>,
}

impl Recording {
    /// Describes a step of the violation, with its whole message and all its fields and effects.
    ///
    /// # Errors
    /// Returns the number of steps if there is no such step.
    pub fn full_step(&self, number: usize, columns: usize, style: Style) -> Result<FullStep, usize> {
        let explanation = explain(self).ok_or(0_usize)?;
        let steps = || explanation.rows.iter().filter_map(|row| Some((row, row.step.as_ref()?)));
        let (row, (_, why)) = steps().find(|(_, step)| step.0 == number).ok_or_else(|| steps().count())?;
        let event = self.event(row.event);
        let mut block = Block::new(style);
        let place = format!("event {} at {}", grouped(event.number), event.at);
        block.title(Tint::Strong, &format!("step {number} of {}", steps().count()), &place);
        block.lines("summary", &wrap_words(why, columns.saturating_sub(14)));
        let is_used = |letter: &str| why.split(|it: char| !it.is_alphanumeric()).any(|word| word == letter);
        let legend = explanation.figure.iter().flat_map(|figure| &figure.legend).filter(|(name, _)| is_used(name));
        block.lines_below(&Vec::from_iter(legend.map(|(name, value)| visible(&format!("{name} = {value}")))));
        let words = Vec::from_iter(describe_event(&self.line(event), Length::FULL).iter().map(|it| visible(it)));
        let (input, effects) = words.split_at(1);
        block.lines("input", input);
        let fields: Vec<String> = match self.code.fields.get(&row.event) {
            Some(fields) => fields.iter().map(|change| visible(&code::field(change, usize::MAX))).collect(),
            None => self.changes_of(row.event).iter().map(|change| visible(&self.told(change))).collect(),
        };
        block.lines("changed", &fields);
        block.lines("effects", effects);
        let sources = self.code.sources(row.event).map(|(effect, line)| visible(&format!("{line} {effect}")));
        block.lines("code", &Vec::from_iter(sources));
        let source = self.code.sources(row.event).next().map(|(_, line)| line.to_owned());
        Ok(FullStep { text: block.text(), event: event.number, source })
    }
}

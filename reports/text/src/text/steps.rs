//! One step of a violation in full.

use super::columns::wrap_words;
use super::event_text::{Length, describe_event};
use super::report_block::Block;
use super::{Style, Tint, grouped, visible};
use crate::cause::{code, explain};
use crate::recording::Recording;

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

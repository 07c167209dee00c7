//! The layout that all commands share: data, then a block for each finding, then the verdict.

use super::mark::Mark;
use super::report_block::Block;
use super::{Style, visible};

/// The output of a command.
pub(crate) struct Screen {
    data: Vec<String>,
    findings: Vec<Block>,
    style: Style,
}

impl Screen {
    pub(crate) fn new(style: Style) -> Screen {
        Screen { data: Vec::new(), findings: Vec::new(), style }
    }

    pub(crate) fn style(&self) -> Style {
        self.style
    }

    /// Adds a table, a drawing or some remarks. An empty text adds nothing.
    pub(crate) fn data(&mut self, text: String) {
        self.data.push(text);
    }

    /// The most serious finding should be the last, because a terminal shows the end of an output.
    pub(crate) fn findings(&mut self, blocks: impl IntoIterator<Item = Block>) {
        self.findings.extend(blocks);
    }

    /// Returns the text. Its last line is never wrapped, because scripts and people read it alone.
    pub(crate) fn with_verdict(self, mark: impl Into<Mark>, verdict: &str) -> String {
        let verdict = format!("{}  {}\n", mark.into().painted(self.style), visible(verdict));
        let parts = self.data.into_iter().chain(self.findings.into_iter().map(Block::text)).chain([verdict]);
        Vec::from_iter(parts.filter(|part| !part.is_empty())).join("\n")
    }
}

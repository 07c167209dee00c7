//! A block of a report: a title with labelled lines below it.

use crate::cause::faults::without_defaults;
use crate::documents::format::Details;
use crate::program::line_width;
use crate::results::nondeterminism::{Split, SplitPoint};
use crate::text::{Style, Tint, counted, grouped, width, wrapped};

/// The column in which the text beside a label begins.
const INDENT: usize = 14;

/// A title with labelled lines below it.
pub(crate) struct Block {
    tint: Tint,
    title: String,
    of: String,
    text: String,
    /// The same text, with lines that fit the terminal.
    fitted: String,
    page: Option<String>,
    style: Style,
}

impl Block {
    pub(crate) fn new(style: Style) -> Block {
        let (title, of, text) = (String::new(), String::new(), String::new());
        Block { tint: Tint::None, title, of, text, fitted: String::new(), page: None, style }
    }

    pub(crate) fn title(&mut self, tint: Tint, title: &str, of: &str) {
        let colon = if of.is_empty() { "" } else { ":" };
        (self.tint, self.title, self.of) = (tint, format!("{title}{colon}"), of.to_owned());
    }

    pub(crate) fn line(&mut self, label: &str, text: &str) {
        // A label that is too long for its column gets a line of its own.
        if 2 + width(label) >= INDENT && !text.is_empty() {
            self.line(label, "");
            return self.line("", text);
        }
        let gap = " ".repeat(INDENT.saturating_sub(2 + width(label)));
        let label = self.style.paint(Tint::Faint, label);
        let line = |text: &str| format!("{}\n", format!("  {label}{gap}{text}").trim_end());
        self.text += &line(text);
        let limit = line_width(usize::MAX);
        // A drawing means nothing if its lines are broken.
        let stays =
            INDENT + width(text) <= limit || text.contains(|letter| ('\u{2500}'..='\u{259f}').contains(&letter));
        let words = text.split_whitespace().map(str::to_owned);
        self.fitted += &if stays { line(text) } else { line(&wrapped(words, INDENT + 2, limit)) };
    }

    pub(crate) fn lines(&mut self, label: &str, lines: &[String]) {
        for (place, line) in lines.iter().enumerate() {
            self.line(if place == 0 { label } else { "" }, line);
        }
    }

    /// Adds faults, without the arguments that have their default values.
    pub(crate) fn faults(&mut self, faults: &[String]) {
        self.lines("faults", &faults.iter().map(|fault| without_defaults(fault)).collect::<Vec<_>>());
    }

    /// Adds lines without a label, which belong to the line above.
    pub(crate) fn lines_below(&mut self, lines: &[String]) {
        lines.iter().for_each(|line| self.line("", line));
    }

    pub(crate) fn reproduce(&mut self, command: &str) {
        let line = format!("reproduce: {}\n", self.style.paint(Tint::Strong, command));
        self.text += &line;
        self.fitted += &line;
    }

    pub(crate) fn shrink(&mut self, command: &str) {
        let line = format!("shrink:    {command}\n");
        self.text += &line;
        self.fitted += &line;
    }

    pub(crate) fn page(&mut self, path: &str) {
        self.page = Some(path.to_owned());
    }

    /// The block for a terminal.
    pub(crate) fn text(self) -> String {
        let Block { tint, title, of, fitted: text, page, style, .. } = self;
        let head = format!("{} {}", style.paint(tint, &title), style.paint(Tint::Strong, &of));
        let head = if title.is_empty() { String::new() } else { format!("{}\n", head.trim_end()) };
        let page = page.map_or(String::new(), |path| format!("page:      {path}\n"));
        format!("{head}{text}{page}")
    }

    /// The block for a document.
    pub(crate) fn details(self) -> Details {
        let Block { tint, title, of, text, page, .. } = self;
        Details { tint, title: format!("{title} {of}").trim_end().to_owned(), text, page }
    }
}

/// Adds the event at which two runs with the same seed diverge, and the likely causes.
pub(crate) fn add_divergence(block: &mut Block, split: &Split) {
    let (label, causes) = split.likely_causes();
    match &split.point {
        SplitPoint::Event { event, first, second } => {
            let over = || "(the run has ended)".to_owned();
            block.line("event", &grouped(*event));
            split.field().inspect(|field| block.line("difference", field));
            block.line("first run", &first.clone().unwrap_or_else(over));
            block.line("second run", &second.clone().unwrap_or_else(over));
        }
        SplitPoint::Hidden { lines } => {
            block.line("event", &format!("further runs with tracing were identical for {}", counted(*lines, "line")))
        }
    }
    block.lines(label, &causes);
}

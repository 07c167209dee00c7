//! A block of a report: a heading with labelled lines below it, and the command to run next.

use super::columns::padded;
use super::mark::Mark;
use crate::cause::faults::without_defaults;
use crate::invocation::line_width;
use crate::results::nondeterminism::{Split, SplitPoint};
use crate::text::{Style, Tint, counted, grouped, width, wrapped};

/// The fewest columns of the labels of a finding, and of another block.
const FINDING_LABEL: usize = 7;
const LABEL: usize = 10;

/// A longer label gets a line of its own.
const MAX_LABEL: usize = 18;

/// A block in a document, where it can be folded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Details {
    pub tint: Tint,
    pub title: String,
    /// Text that is already wrapped, as for a terminal.
    pub text: String,
    /// Page that shows the run.
    pub page: Option<String>,
}

/// The sentence about a seed whose runs differ.
pub(super) const NONDETERMINISTIC: &str = "nondeterministic: the same seed produced two different runs";

/// The command that a user should run next.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Next {
    /// What it is for: `see the steps`.
    pub purpose: &'static str,
    /// The command.
    pub command: String,
}

impl Next {
    /// Returns the step that replays a failure.
    pub(crate) fn replay(command: &str) -> Next {
        Next { purpose: "see the steps", command: command.to_owned() }
    }
}

enum Heading {
    None,
    /// The lines after the sentence support it. `topic` names the finding in a document.
    Finding {
        mark: Mark,
        sentence: String,
        evidence: Vec<String>,
        topic: String,
    },
    Title {
        tint: Tint,
        title: String,
        of: String,
    },
}

/// A heading with labelled lines below it.
pub struct Block {
    heading: Heading,
    /// Each with its label, which is empty if it continues the one before.
    rows: Vec<(String, String)>,
    next: Option<Next>,
    page: Option<String>,
    style: Style,
}

impl Block {
    pub(crate) fn new(style: Style) -> Block {
        Block { heading: Heading::None, rows: Vec::new(), next: None, page: None, style }
    }

    /// Begins the block of a finding.
    pub(crate) fn finding(mark: Mark, sentence: &str, style: Style) -> Block {
        let (sentence, topic) = (sentence.to_owned(), sentence.to_owned());
        Block { heading: Heading::Finding { mark, sentence, evidence: Vec::new(), topic }, ..Block::new(style) }
    }

    /// Adds the lines that support the sentence of a finding, and its name in documents.
    pub(crate) fn support(&mut self, lines: &[String], name: &str) {
        if let Heading::Finding { evidence, topic, .. } = &mut self.heading {
            evidence.extend_from_slice(lines);
            name.clone_into(topic);
        }
    }

    /// Gives a block that is no finding a title.
    pub(crate) fn title(&mut self, tint: Tint, title: &str, of: &str) {
        self.heading = Heading::Title { tint, title: title.to_owned(), of: of.to_owned() };
    }

    pub(crate) fn line(&mut self, label: &str, text: &str) {
        if width(label) > MAX_LABEL && !text.is_empty() {
            self.line(label, "");
            return self.line("", text);
        }
        self.rows.push((label.to_owned(), text.to_owned()));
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

    pub(crate) fn next(&mut self, next: Next) {
        self.next = Some(next);
    }

    /// Makes the replay of a failure the next step.
    pub(crate) fn reproduce(&mut self, command: &str) {
        self.next(Next::replay(command));
    }

    pub(crate) fn page(&mut self, path: &str) {
        self.page = Some(path.to_owned());
    }

    /// The block for a terminal.
    pub(crate) fn text(self) -> String {
        let limit = line_width(usize::MAX);
        self.head(limit) + &self.body(limit, self.page.as_deref())
    }

    /// The block for a document, which links to the page.
    pub fn details(self) -> Details {
        let body = self.body(usize::MAX, None);
        let (tint, title, text) = match &self.heading {
            Heading::None => (Tint::None, String::new(), body),
            Heading::Finding { mark, topic, .. } => {
                (mark.tint(), format!("{}: {topic}", mark.word()), self.head(usize::MAX) + &body)
            }
            Heading::Title { tint, title, of } => (*tint, format!("{title}: {of}"), body),
        };
        Details { tint, title, text, page: self.page }
    }

    fn head(&self, limit: usize) -> String {
        let style = self.style;
        match &self.heading {
            Heading::None => String::new(),
            Heading::Title { tint, title, of } => {
                format!("{} {}\n", style.paint(*tint, &format!("{title}:")), style.paint(Tint::Strong, of))
            }
            Heading::Finding { mark, sentence, evidence, .. } => {
                let indent = width(mark.word()) + 2;
                let sentence = style.paint(Tint::Strong, &fitted(sentence, indent, indent, limit));
                let line = |text: &String| ended(&format!("{:indent$}{}", "", fitted(text, indent, indent + 2, limit)));
                format!("{}  {sentence}\n", mark.painted(style)) + &String::from_iter(evidence.iter().map(line))
            }
        }
    }

    fn body(&self, limit: usize, page: Option<&str>) -> String {
        let labels = self.rows.iter().map(|(label, _)| width(label)).filter(|label| *label <= MAX_LABEL);
        let is_finding = matches!(self.heading, Heading::Finding { .. });
        let column = labels.fold(if is_finding { FINDING_LABEL } else { LABEL }, usize::max);
        let row = |label: &str, text: &str| {
            ended(&format!(
                "  {}{}  {text}",
                self.style.paint(Tint::Faint, label),
                &padded(label, column)[label.len()..]
            ))
        };
        let indent = column + 4;
        let mut text = String::from_iter(
            self.rows.iter().map(|(label, text)| row(label, &fitted(text, indent, indent + 2, limit))),
        );
        // A command or a path stays on one line, so that it can be pasted.
        if let Some(Next { purpose, command }) = &self.next {
            text += &row("next", &format!("{purpose}: {}", self.style.paint(Tint::Strong, command)));
        }
        text.extend(page.map(|path| row("", &format!("or open {path}"))));
        text
    }
}

fn ended(line: &str) -> String {
    format!("{}\n", line.trim_end())
}

/// Wraps a text that starts in one column, and whose further lines start in another.
fn fitted(text: &str, start: usize, indent: usize, limit: usize) -> String {
    // A drawing means nothing if its lines are broken.
    let is_drawing = text.contains(|letter| ('\u{2500}'..='\u{259f}').contains(&letter));
    if start + width(text) <= limit || is_drawing {
        return text.to_owned();
    }
    wrapped(text.split_whitespace().map(str::to_owned), indent, limit)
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

//! Writes a document as Markdown, in the dialect of GitHub.

use std::fmt::Write;

use shaketable_text::text::{Tint, grouped};

use super::{Cell, Details, Document, Part, Section, Table, printable};

const ANY: &str = "a string takes any text";

impl Document {
    /// The document as Markdown.
    pub fn markdown(&self) -> String {
        let (tint, verdict) = &self.verdict;
        let mut text = format!("## {}: {}{}\n", escaped(&self.title), escaped(verdict), sign(*tint));
        if !self.facts.is_empty() {
            text += "\n| | |\n|---|---|\n";
        }
        for (name, fact) in &self.facts {
            writeln!(text, "| {} | {} |", escaped(name), escaped(fact)).expect(ANY);
        }
        // Plots are left out: a table has their numbers.
        let said = |section: &&Section| section.parts.iter().any(|part| !matches!(part, Part::Plot(_)));
        for section in self.sections.iter().filter(said) {
            writeln!(text, "\n### {}", section.title).expect(ANY);
            for part in &section.parts {
                text += &written(part);
            }
        }
        if self.comment.is_empty() { text } else { text + "\n" + &self.comment }
    }
}

fn sign(tint: Tint) -> &'static str {
    match tint {
        Tint::Good => " ✅",
        Tint::Bad => " ❌",
        Tint::Doubtful => " ⚠️",
        Tint::None | Tint::Faint | Tint::Strong => "",
    }
}

fn written(part: &Part) -> String {
    match part {
        Part::Text(text) => format!("\n{}\n", paragraph(text)),
        Part::Table(table) => {
            let (shown, more) = table.folded();
            let mut text = format!("\n{}", rows_of(table, shown));
            if !more.is_empty() {
                let count = grouped(more.len() as u64);
                text +=
                    &format!("\n<details><summary>{count} more</summary>\n\n{}\n</details>\n", rows_of(table, more));
            }
            text
        }
        // A table or the details have the numbers.
        Part::Plot(_) | Part::Charts(_) | Part::Timeline(_) => String::new(),
        Part::Details(details) => folded(details),
    }
}

fn rows_of(table: &Table, rows: &[Vec<Cell>]) -> String {
    let mut text = String::new();
    for head in &table.heads {
        write!(text, "| {} ", head.text).expect(ANY);
    }
    text += "|\n";
    for head in &table.heads {
        text += if head.number { "|--:" } else { "|---" };
    }
    text += "|\n";
    for row in rows {
        for cell in row {
            let said = match (cell.code, cell.text.is_empty()) {
                (true, false) => code_in_table(&cell.text),
                _ => escaped(&cell.text),
            };
            let sign = if cell.tint == Tint::Bad { sign(cell.tint) } else { "" };
            let note = if cell.note.is_empty() { String::new() } else { format!("<br>{}", escaped(&cell.note)) };
            write!(text, "| {said}{sign}{note} ").expect(ANY);
        }
        text += "|\n";
    }
    text
}

/// Returns at least `shortest` backticks, and more than any run of them in the text.
fn fence(text: &str, shortest: usize) -> String {
    let longest = text.split(|letter| letter != '`').map(str::len).max().unwrap_or(0);
    "`".repeat(shortest.max(longest + 1))
}

/// Writes a code span for a table cell. It renders as exactly this text.
fn code_in_table(text: &str) -> String {
    let (text, fence) = (flat(text).replace('|', r"\|"), fence(text, 1));
    // Markdown strips one space from both ends.
    let pad = if text.starts_with(['`', ' ']) || text.ends_with('`') { " " } else { "" };
    format!("{fence}{pad}{text}{pad}{fence}")
}

fn folded(details: &Details) -> String {
    let fence = fence(&details.text, 3);
    let body = printable(details.text.trim_end());
    let title = in_html(&details.title);
    format!("\n<details><summary>{title}</summary>\n\n{fence}text\n{body}\n{fence}\n\n</details>\n")
}

fn flat(text: &str) -> String {
    printable(text).replace('\n', " ")
}

/// Escapes text inside an HTML element, where Markdown means nothing.
fn in_html(text: &str) -> String {
    flat(text).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// Escapes text for Markdown.
fn escaped(text: &str) -> String {
    let mut escaped = String::new();
    for letter in in_html(text).chars() {
        // An underscore inside a word begins no emphasis.
        if r"\|`*[~$".contains(letter) || letter == '_' && !escaped.ends_with(char::is_alphanumeric) {
            escaped.push('\\');
        }
        escaped.push(letter);
    }
    escaped
}

/// Escapes a paragraph, whose beginning could also make it a heading, a list or code.
fn paragraph(text: &str) -> String {
    let mut text = escaped(text).trim_start().to_owned();
    let rest = text.trim_start_matches(|letter: char| letter.is_ascii_digit());
    if text.starts_with(['#', '-', '+']) || rest.starts_with(". ") || rest.starts_with(") ") {
        text.insert(text.len() - rest.len(), '\\');
    }
    text
}

//! Renders the catalog as the pages of the generated reference.

use shaketable_sim::param::{Param, Shape};

use super::catalog::{Block, Meaning, Summary, meanings};
use super::explain::value_form;
use crate::scenario::tables::Tables;

/// Returns the name and the body of each page.
pub(crate) fn pages(tables: &Tables) -> Vec<(&'static str, String)> {
    let all = meanings(tables);
    let page = |name| {
        let mut writer = Writer { all: &all, text: String::new() };
        let on_page = all.iter().filter(|meaning| meaning.page == Some(name));
        for kind in distinct(on_page.clone().map(|meaning| &meaning.kind)) {
            writer.section(kind, &Vec::from_iter(on_page.clone().filter(|meaning| meaning.kind == *kind)));
        }
        (name, writer.text)
    };
    distinct(all.iter().filter_map(|meaning| meaning.page)).into_iter().map(page).collect()
}

/// Returns plain text with code spans as Markdown.
pub(crate) fn escape(text: &str) -> String {
    let (mut escaped, mut is_code) = (String::new(), false);
    for character in text.replace('\u{a0}', " ").chars() {
        is_code ^= character == '`';
        if !is_code && "\\*_<[~".contains(character) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

fn distinct<T: PartialEq>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut found = Vec::new();
    for item in items {
        if !found.contains(&item) {
            found.push(item);
        }
    }
    found
}

fn capitalized(text: &str) -> String {
    let mut text = escape(text);
    text.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
    text
}

fn summary(meaning: &Meaning) -> &'static str {
    match meaning.summary {
        Summary::Text(text) => text,
        Summary::Key(key) => key.doc,
    }
}

struct Writer<'a> {
    all: &'a [Meaning],
    text: String,
}

impl Writer<'_> {
    fn paragraph(&mut self, depth: usize, markdown: &str) {
        self.text += &format!("\n{}{markdown}\n", "  ".repeat(depth));
    }

    /// Writes the meanings of one kind. Those with keys or lists get headings, and others a list.
    fn section(&mut self, kind: &str, meanings: &[&Meaning]) {
        self.paragraph(0, &format!("## {}", capitalized(kind)));
        let is_list = meanings.iter().all(|meaning| meaning.blocks.is_empty());
        for meaning in meanings {
            if is_list {
                let aliases = Vec::from_iter(meaning.names[1..].iter().map(|name| format!("`{name}`"))).join(", ");
                let aliases = if aliases.is_empty() { aliases } else { format!("(also {aliases})") };
                self.item(0, &meaning.names[0], summary(meaning), &aliases);
                continue;
            }
            if meanings.len() > 1 {
                self.paragraph(0, &format!("### `{}`", meaning.names[0]));
            }
            self.paragraph(0, &capitalized(summary(meaning)));
            meaning.details.iter().for_each(|text| self.paragraph(0, &escape(text)));
            meaning.blocks.iter().for_each(|block| self.block(block));
        }
    }

    fn block(&mut self, block: &Block) {
        match block {
            Block::Paragraph(text) => self.paragraph(0, &escape(text)),
            Block::Names(title, rows) => {
                self.paragraph(0, &format!("**{}**", escape(title)));
                rows.iter().for_each(|(name, doc)| self.item(0, name, doc, ""));
            }
            Block::Keys(title, keys) => {
                self.paragraph(0, &format!("**{}**", escape(title)));
                self.keys(0, keys);
            }
        }
    }

    /// Writes an item of a list, with the details of the meaning that has this name and summary.
    fn item(&mut self, depth: usize, name: &str, doc: &str, suffix: &str) {
        self.paragraph(depth, format!("- `{name}`: {} {}", escape(doc), escape(suffix)).trim_end());
        let same = self.all.iter().filter(|meaning| summary(meaning) == doc && meaning.has_name(name));
        for text in distinct(same.flat_map(|meaning| &meaning.details)) {
            self.paragraph(depth + 1, &escape(text));
        }
    }

    fn keys(&mut self, depth: usize, keys: &[Param]) {
        for key in keys {
            let form = if matches!(key.shape, Shape::Table(_)) { String::new() } else { value_form(key) };
            self.item(depth, key.name, key.doc, &form);
            if let Shape::Choice(words) | Shape::ChoiceOrTable(words, _) = key.shape {
                words.iter().for_each(|(word, doc)| self.item(depth + 1, &format!("\"{word}\""), doc, ""));
            }
            if let Shape::Table(inner) | Shape::ChoiceOrTable(_, inner) = key.shape {
                self.keys(depth + 1, inner);
            }
        }
    }
}

#[test]
fn markup_is_escaped_only_outside_code_spans() {
    assert_eq!(escape("a <b> *c* [d] `<e*>`"), r"a \<b> \*c\* \[d] `<e*>`");
}

#[test]
fn the_pages_omit_no_declaration_and_no_text() {
    let tables = Tables::shipped();
    let all = String::from_iter(pages(&tables).into_iter().map(|(_, text)| text));
    let declared = meanings(&tables).into_iter().map(|meaning| summary(&meaning));
    let texts = declared.chain(super::texts::entries().into_iter().flat_map(|entry| entry.paragraphs));
    let is_shown = |text: String| memchr::memmem::find(all.as_bytes(), text.as_bytes()).is_some();
    let missing = Vec::from_iter(texts.filter(|text| !is_shown(escape(text)) && !is_shown(capitalized(text))));
    assert!(missing.is_empty(), "check the kinds and names of {missing:#?}");
}

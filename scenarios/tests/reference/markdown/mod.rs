//! Renders the catalog as the pages of the generated reference.
//!
//! Each entry has one heading, from which its anchor derives, and other places link to it.
//!
//! - `pages` collects the text, the headings and the index.
//! - `keys` and `properties` write those entries, and this module writes all others.
//! - `guide` has the introductions, and the definitions of terms.
//! - `examples` takes the example of each key, fault and command from `examples.txt`.

mod examples;
mod guide;
mod keys;
mod pages;
mod properties;
mod tests;

pub(crate) use examples::Examples;
use keys::Described;
pub(crate) use pages::{Pages, escape, sentence};
use pages::{anchor, link};
use shaketable_commands::describe::catalog::{Block, Listing, Meaning, Summary, meanings};
use shaketable_core::scenario::tables::Tables;

/// The pages with keys. The first of them that has a shared key describes it.
const KEY_PAGES: [&str; 5] = ["faults", "keys", "protocols", "workloads", "program-keys"];

/// Writes every page that the catalog has.
pub(crate) fn write(pages: &mut Pages, tables: &Tables, examples: &Examples) {
    let all = meanings(tables);
    let mut writer = Writer { all: &all, tables, examples, pages, described: Described::default() };
    for page in distinct(KEY_PAGES.into_iter().chain(all.iter().filter_map(|meaning| meaning.page))) {
        writer.page(page);
    }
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

fn summary(meaning: &Meaning) -> &'static str {
    match meaning.summary {
        Summary::Text(text) => text,
        Summary::Key(key) => key.doc,
    }
}

/// Returns the heading for a kind: "a part of regression cases" becomes "Parts of regression
/// cases".
fn plural(kind: &str) -> String {
    let (_article, kind) = kind.split_once(' ').expect("a kind has an article");
    let kind = kind.split(", ").next().unwrap_or(kind);
    let end = [" of ", " in ", " for ", " from "].iter().filter_map(|word| kind.find(word)).min();
    let (noun, rest) = kind.split_at(end.unwrap_or(kind.len()));
    let noun = match noun {
        _ if noun.ends_with('y') => format!("{}ies", &noun[..noun.len() - 1]),
        _ if noun.ends_with('s') => format!("{noun}es"),
        _ => format!("{noun}s"),
    };
    pages::capitalized(&format!("{noun}{rest}"))
}

/// Returns a paragraph such as "Tolerates: this; that" as a list with one item for each clause.
fn labelled(text: &str) -> String {
    match text.split_once(": ") {
        Some((label, clauses)) if clauses.contains("; ") => format!("{label}:\n\n- {}", clauses.replace("; ", "\n- ")),
        _ => text.to_owned(),
    }
}

struct Writer<'a> {
    all: &'a [Meaning],
    tables: &'a Tables,
    examples: &'a Examples,
    pages: &'a mut Pages,
    described: Described,
}

impl Writer<'_> {
    fn page(&mut self, name: &'static str) {
        self.pages.open(name);
        match name {
            "properties" => self.properties(),
            _ => self.entries(name),
        }
        if name == "keys" {
            self.value_types();
        }
    }

    fn entries(&mut self, name: &'static str) {
        let on_page = self.all.iter().filter(|meaning| meaning.page == Some(name));
        let kinds = distinct(on_page.clone().map(|meaning| &meaning.kind));
        for kind in &kinds {
            let meanings = Vec::from_iter(on_page.clone().filter(|meaning| meaning.kind == **kind));
            let has_section = kinds.len() > 1 && (meanings.len() > 1 || !KEY_PAGES.contains(&name));
            if has_section {
                self.section(kind);
            }
            meanings.iter().for_each(|meaning| self.entry(2 + usize::from(has_section), meaning));
        }
    }

    fn section(&mut self, kind: &str) {
        let has_article = kind.starts_with("a ") || kind.starts_with("an ");
        self.pages.heading(2, &if has_article { plural(kind) } else { pages::capitalized(kind) }, "");
        match guide::section_introduction(kind) {
            Some(text) => self.pages.paragraph(text),
            None if kind.contains(", ") => self.pages.paragraph(&format!("Each is {}.", escape(kind))),
            None => {}
        }
    }

    fn entry(&mut self, level: usize, meaning: &Meaning) {
        let name = &meaning.names[0];
        let owner = meaning.kind.split(", ").next().unwrap_or_default();
        let target = self.pages.heading(level, &format!("`{name}`"), owner);
        let aliases = Vec::from_iter(meaning.names[1..].iter().map(|name| format!("`{name}`"))).join(", ");
        let aliases = if aliases.is_empty() { aliases } else { format!(" Other names: {aliases}.") };
        self.pages.paragraph(&format!("{}{aliases}", sentence(summary(meaning))));
        meaning.details.iter().for_each(|text| self.pages.paragraph(&escape(text)));
        if self.tables.all_faults().any(|fault| meaning.page == Some("faults") && fault.name == name) {
            self.pages.code("toml", &self.examples.excerpt(&format!("fault.{name}"), None));
        }
        if meaning.page == Some("checks") {
            self.planted_example(name);
        }
        if KEY_PAGES.contains(&self.pages.current()) {
            self.pages.index_group(name, &target);
        }
        // Keys have headings, so they follow everything else.
        let (keys, others): (Vec<_>, Vec<_>) = meaning.blocks.iter().partition(|it| matches!(it, Block::Keys { .. }));
        others.into_iter().chain(keys).for_each(|block| self.block(level, meaning, block));
    }

    fn block(&mut self, level: usize, meaning: &Meaning, block: &Block) {
        match block {
            Block::Paragraph(text) => self.pages.paragraph(&labelled(&escape(text))),
            // The page's introduction refers to these.
            Block::CommonKeys(_) => {}
            Block::Names { title, rows, listing: Listing::Links { page, prefix } } => {
                let item = |name: &str| link(name, &format!("{page}.md#{}", anchor(&format!("{prefix}{name}"))));
                let items = Vec::from_iter(rows.iter().map(|(name, _)| item(name)));
                self.pages.paragraph(&format!("{}: {}.", escape(title), items.join(", ")));
            }
            Block::Names { title, rows, listing: Listing::Full } => {
                self.pages.paragraph(&format!("{}:", escape(title)));
                rows.iter().for_each(|(name, doc)| self.item(name, doc));
            }
            Block::Keys { title, path, keys } => self.table(level, meaning, (title, path), keys),
        }
    }

    fn item(&mut self, name: &str, doc: &str) {
        self.pages.paragraph(&format!("- `{name}`: {}", escape(doc)));
        self.details(name, doc).iter().for_each(|text| self.pages.paragraph(&format!("  {text}")));
    }

    /// Returns the further paragraphs of the meanings that have this name and summary.
    fn details(&self, name: &str, doc: &str) -> Vec<String> {
        let same = self.all.iter().filter(|meaning| summary(meaning) == doc && meaning.has_name(name));
        distinct(same.flat_map(|meaning| &meaning.details)).into_iter().map(|text| escape(text)).collect()
    }
}

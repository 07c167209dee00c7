//! Renders the catalog as the pages of the generated reference.
//!
//! Each entry has one heading, from which its anchor derives, and other places link to it.
//!
//! - `pages` collects the text, the headings and the index.
//! - `keys` and `properties` write those entries, and this module writes all others.
//! - `examples` takes the example of each key, fault and command from `examples.txt`.

mod examples;
mod keys;
mod pages;
mod properties;
#[cfg(test)]
mod tests;

use super::catalog::{Block, Listing, Meaning, Summary, meanings};
use crate::scenario::tables::Tables;
pub(crate) use examples::Examples;
use keys::Described;
pub(crate) use pages::{Pages, escape, sentence};
use pages::{anchor, link};

/// The pages with keys. The first of them that has a shared key describes it.
const KEY_PAGES: [&str; 5] = ["faults", "keys", "protocols", "workloads", "program-keys"];

/// The kinds of names that only reports use. A reader of a report looks them up with `explain`.
const REPORTED: [&str; 3] = [
    "a gap in the evidence, which reports list under `not tested`",
    "a remark in reports, which changes no verdict",
    "a fault pattern of hunts",
];

/// Returns whether the reference has only the name, because its entry is no more than a gloss.
fn is_only_named(meaning: &Meaning) -> bool {
    meaning.details.is_empty() && REPORTED.contains(&meaning.kind.as_str())
}

/// Returns the introduction of a page.
fn introduction(page: &str) -> Option<&'static str> {
    Some(match page {
        "faults" => {
            "Every fault type also has [the keys of its schedule](#fault). The example below each key belongs inside the fault's table."
        }
        "keys" => {
            "Each key has its type, its default and an example. One such as `network.loss=\"1%\"` works with `--set` and at the top of a file. Under `[network]`, write `loss = \"1%\"`."
        }
        "protocols" => "`shaketable explain PROTOCOL` also describes its milestones and planted bugs.",
        "workloads" => "Every workload also has [the common keys](keys.md#clients) of `[clients]`.",
        "program-keys" => {
            "These keys add to [those of every scenario](keys.md). A part in capitals stands for any name."
        }
        _ => return None,
    })
}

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
        introduction(name).into_iter().for_each(|text| self.pages.paragraph(text));
        if name == "properties" {
            return self.properties();
        }
        let on_page = self.all.iter().filter(|meaning| meaning.page == Some(name));
        let kinds = distinct(on_page.clone().map(|meaning| &meaning.kind));
        for kind in &kinds {
            let meanings = Vec::from_iter(on_page.clone().filter(|meaning| meaning.kind == **kind));
            let has_section = kinds.len() > 1 && (meanings.len() > 1 || !KEY_PAGES.contains(&name));
            if has_section {
                self.section(kind);
            }
            let (named, described): (Vec<_>, Vec<_>) = meanings.into_iter().partition(|it| is_only_named(it));
            if !named.is_empty() {
                let names = Vec::from_iter(named.iter().map(|meaning| format!("`{}`", meaning.names[0]))).join(", ");
                self.pages.paragraph(&format!("`shaketable explain NAME` describes these: {names}."));
            }
            described.iter().for_each(|meaning| self.entry(2 + usize::from(has_section), meaning));
        }
        if name == "keys" {
            self.value_types();
        }
    }

    fn section(&mut self, kind: &str) {
        let has_article = kind.starts_with("a ") || kind.starts_with("an ");
        self.pages.heading(2, &if has_article { plural(kind) } else { pages::capitalized(kind) }, "");
        if kind.contains(", ") {
            self.pages.paragraph(&format!("Each is {}.", escape(kind)));
        }
    }

    fn entry(&mut self, level: usize, meaning: &Meaning) {
        let name = &meaning.names[0];
        let owner = meaning.kind.split(", ").next().unwrap_or_default();
        let target = self.pages.heading(level, &format!("`{name}`"), owner);
        let aliases = Vec::from_iter(meaning.names[1..].iter().map(|name| format!("`{name}`"))).join(", ");
        let aliases = if aliases.is_empty() { aliases } else { format!(" Also {aliases}.") };
        self.pages.paragraph(&format!("{}{aliases}", sentence(summary(meaning))));
        meaning.details.iter().for_each(|text| self.pages.paragraph(&escape(text)));
        if self.tables.all_faults().any(|fault| meaning.page == Some("faults") && fault.name == name) {
            let example = self.examples.value(&format!("fault.{name}"), None);
            self.pages.paragraph(&format!("```toml\n[[fault]]\n{name} = {example}\n```"));
        }
        if meaning.page == Some("checks") {
            self.planted_example(name).into_iter().for_each(|line| self.pages.example(&line));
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
            Block::Paragraph(text) => {
                let text = escape(text);
                let end_of_label = [": ", " if "].iter().filter_map(|end| Some(text.find(end)? + end.len())).min();
                let (label, rest) = text.split_at(end_of_label.unwrap_or(text.len()));
                let once = self.pages.once(rest);
                let label = if once == rest { label } else { label.strip_suffix("if ").unwrap_or(label) };
                self.pages.paragraph(&format!("{label}{once}"));
            }
            // The page's introduction refers to these.
            Block::CommonKeys(_) | Block::Names { listing: Listing::Omitted, .. } => {}
            Block::Names { title, rows, listing: Listing::Full } => {
                self.pages.paragraph(&format!("{}:", escape(title)));
                rows.iter().for_each(|(name, doc)| self.item(name, doc));
            }
            Block::Names { title, rows, listing } => {
                let item = |name: &str| match listing {
                    Listing::Links { page, prefix } => {
                        link(name, &format!("{page}.md#{}", anchor(&format!("{prefix}{name}"))))
                    }
                    _ => format!("`{name}`"),
                };
                let items = Vec::from_iter(rows.iter().map(|(name, _)| item(name)));
                self.pages.paragraph(&format!("{}: {}.", escape(title), items.join(", ")));
            }
            Block::Keys { title, path, keys } => self.table(level, meaning, (title, path), keys),
        }
    }

    fn item(&mut self, name: &str, doc: &str) {
        let item = format!("- `{name}`: {}", escape(doc));
        let once = self.pages.once(&item);
        self.pages.paragraph(&if once == item { item } else { format!("- `{name}`: {once}") });
        self.details(name, doc).iter().for_each(|text| self.pages.paragraph(&format!("  {text}")));
    }

    /// Returns the further paragraphs of the meanings that have this name and summary.
    fn details(&self, name: &str, doc: &str) -> Vec<String> {
        let same = self.all.iter().filter(|meaning| summary(meaning) == doc && meaning.has_name(name));
        distinct(same.flat_map(|meaning| &meaning.details)).into_iter().map(|text| escape(text)).collect()
    }
}

//! The entries of keys. Of several tables with an equal key, the first describes it.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_commands::describe::catalog::Meaning;
use shaketable_sim::param::{DefaultValue, Param, Shape};

use super::pages::{anchor, capitalized, escape, link, sentence};
use super::{Writer, summary};

/// The shapes whose syntax is described once, under "Value types".
const VALUE_TYPES: [Shape; 12] = [
    Shape::Span,
    Shape::Spans,
    Shape::Shift,
    Shape::Shifts,
    Shape::Delay,
    Shape::Odds,
    Shape::Size(0, 0),
    Shape::Bandwidth(0, 0),
    Shape::Names,
    Shape::Target,
    Shape::Nodes,
    Shape::Groups,
];

/// The keys and tables that already have an entry.
#[derive(Default)]
pub(super) struct Described {
    /// The target of each key, by its whole declaration.
    keys: BTreeMap<String, String>,
    /// The page and the path of each table.
    tables: BTreeSet<(Option<&'static str>, String)>,
}

/// The position of a table in a scenario.
#[derive(Clone)]
struct Place<'a> {
    /// Its dotted name. A part in capitals stands for any name.
    path: String,
    /// The length of the part of the path that names the outermost table, with its dot.
    root: usize,
    /// The workload or other entry that it belongs to.
    owner: &'a Meaning,
}

impl Place<'_> {
    fn path_of(&self, key: &Param) -> String {
        if self.path.is_empty() { key.name.to_owned() } else { format!("{}.{}", self.path, key.name) }
    }

    /// Returns the workload that a scenario must select to have these keys.
    fn workload(&self) -> Option<&str> {
        (self.owner.page == Some("workloads")).then_some(&self.owner.names[0])
    }
}

/// Returns the name of a key in its heading. The page on faults omits what all its keys begin with.
fn title(path: &str) -> &str {
    path.strip_prefix("fault.TYPE.").or(path.strip_prefix("fault.")).unwrap_or(path)
}

/// Returns the sentences with a key's type and its default.
fn type_and_default(key: &Param) -> String {
    let range = |low, high| match high >= i64::MAX as u64 {
        true => format!("of at least {low}"),
        false => format!("from {low} to {high}"),
    };
    let is_same = |other: &Shape| std::mem::discriminant(other) == std::mem::discriminant(&key.shape);
    let noun = key.shape.noun();
    let shape = match key.shape {
        _ if VALUE_TYPES.iter().any(is_same) => format!("[{noun}](keys.md#value-types)"),
        Shape::Count(low, high) | Shape::Counts(low, high) | Shape::Integers(low, high) => {
            format!("{noun} {}", range(low, high))
        }
        _ => noun.to_owned(),
    };
    match (key.default, key.default.value(&key.shape)) {
        (_, Some(value)) => format!("Type: {shape}. Default: `{value}`."),
        (DefaultValue::Required, None) => format!("Type: {shape}. This key is required."),
        (_, None) => format!("Type: {shape}."),
    }
}

impl Writer<'_> {
    /// Writes a table of an entry, unless it is also a key of an earlier one.
    pub(super) fn table(
        &mut self,
        level: usize,
        owner: &Meaning,
        (heading, path): (&str, &str),
        keys: &'static [Param],
    ) {
        let place = Place { path: path.to_owned(), root: path.len() + usize::from(!path.is_empty()), owner };
        if owner.page == Some("program-keys") {
            if self.described.tables.contains(&(owner.page, path.to_owned())) {
                return;
            }
            let target = self.pages.heading(level, &escape(heading), "");
            self.pages.index_group(path, &target);
        }
        self.keys(level + 1, &place, keys);
    }

    fn keys(&mut self, level: usize, place: &Place<'_>, keys: &'static [Param]) {
        self.described.tables.insert((place.owner.page, place.path.clone()));
        let target = |key: &Param| self.described.keys.get(&format!("{key:?}"));
        let item = |key: &Param| {
            Some(format!("- {}: {} {}", link(key.name, target(key)?), sentence(key.doc), type_and_default(key)))
        };
        let shared = Vec::from_iter(keys.iter().filter_map(item));
        let own = Vec::from_iter(keys.iter().filter(|key| target(key).is_none()));
        if !shared.is_empty() {
            self.pages.paragraph("These keys work in the same way as in the linked entries:");
            self.pages.paragraph(&shared.join("\n"));
        }
        own.into_iter().for_each(|key| self.key(level, place, key));
    }

    fn key(&mut self, level: usize, place: &Place<'_>, key: &'static Param) {
        let path = place.path_of(key);
        let target = self.pages.heading(level, &format!("`{}`", title(&path)), &place.owner.names[0]);
        self.described.keys.insert(format!("{key:?}"), target.clone());
        self.pages.index_entry(&path[place.root..], &target);
        self.pages.link_mentions(format!("`{}` in `[{}]`", key.name, place.path), &target);

        self.pages.paragraph(&sentence(key.doc));
        self.pages.paragraph(&type_and_default(key));
        if let Shape::Choice(words) | Shape::ChoiceOrTable(words, _) = key.shape {
            self.keywords(words);
        }
        self.details(key.name, key.doc).iter().for_each(|text| self.pages.paragraph(text));
        self.pages.code("toml", &self.examples.excerpt(&path, place.workload()));
        if let Shape::Table(inner) | Shape::ChoiceOrTable(_, inner) = key.shape {
            self.keys(level + 1, &Place { path, ..place.clone() }, inner);
        }
    }

    /// Writes the values of a key. Those with an entry of their own, such as levels, are links.
    fn keywords(&mut self, words: &[(&str, &str)]) {
        let mut links = Vec::new();
        for (word, doc) in words {
            let entry = self.all.iter().find(|meaning| meaning.has_name(word) && summary(meaning) == *doc);
            match entry.and_then(|meaning| meaning.page) {
                Some(page) => links.push(link(word, &format!("{page}.md#{}", anchor(word)))),
                None => self.item(&format!("\"{word}\""), doc),
            }
        }
        if !links.is_empty() {
            self.pages.paragraph(&format!("Values: {}.", links.join(", ")));
        }
    }

    pub(super) fn value_types(&mut self) {
        self.pages.heading(2, "Value types", "");
        self.pages.paragraph("Besides booleans, numbers, strings and tables, a key can take one of these types:");
        for shape in VALUE_TYPES {
            self.pages.paragraph(&format!("- {}, such as {}.", capitalized(shape.noun()), shape.example()));
        }
    }
}

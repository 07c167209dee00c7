//! The examples of the reference. That of a key or fault is an excerpt from a whole scenario, which
//! a test loads.

use std::cell::RefCell;
use std::fs;

use shaketable_core::scenario::load::raw;
use shaketable_sim::param::{Entry, Raw, RawKind};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/reference/markdown/examples.txt");

/// The contents of `examples.txt`.
pub(crate) struct Examples {
    /// The name and text of each file in it.
    pub(super) files: Vec<(String, String)>,
    /// The text and the values of each scenario among them.
    scenarios: Vec<(String, Raw)>,
    /// The entries that have asked for an example in vain.
    missing: RefCell<Vec<String>>,
}

impl Examples {
    pub(crate) fn read() -> Examples {
        let all = fs::read_to_string(FILE).expect("the examples are readable");
        let file = |part: &str| part.split_once('\n').map(|(name, text)| (name.to_owned(), text.to_owned()));
        let files = Vec::from_iter(all.split("\n--- ").skip(1).filter_map(file));
        let parse = |(name, text): &(String, String)| {
            (text.clone(), raw::read(text).unwrap_or_else(|error| panic!("{name}: {error}")))
        };
        let scenarios = files.iter().filter(|(name, _)| name.ends_with(".toml")).map(parse).collect();
        Examples { files, scenarios, missing: RefCell::default() }
    }

    /// Returns the part of the first scenario with this workload that sets a dotted key, as TOML.
    pub(super) fn excerpt(&self, path: &str, workload: Option<&str>) -> String {
        let has_workload = |root: &Raw| {
            workload.is_none() || root.get("clients").and_then(|clients| clients.get("workload")?.text()) == workload
        };
        let parts = Vec::from_iter(path.split('.'));
        let mut scenarios = self.scenarios.iter().filter(|(_, root)| has_workload(root));
        match (scenarios.find_map(|(text, root)| excerpt(root, &[], &parts, text)), workload) {
            (Some(found), Some(workload)) => found.replacen('\n', &format!("\nworkload = \"{workload}\"\n"), 1),
            (Some(found), None) => found,
            (None, _) => self.miss(format!("{path} {}", workload.unwrap_or_default())),
        }
    }

    /// Returns the properties that only a key enables, each with the TOML that sets it.
    pub(super) fn enabling_keys(&self) -> impl Iterator<Item = (&str, String)> {
        let entries = self.lines("properties").filter_map(|line| line.split_once(": "));
        entries.map(|(property, setting)| (property, setting.replacen("] ", "]\n", 1)))
    }

    fn lines(&self, file: &'static str) -> impl Iterator<Item = &str> {
        self.files.iter().filter(move |(name, _)| name == file).flat_map(|(_, text)| text.lines())
    }

    /// Returns the command lines that start with this command.
    pub(crate) fn commands(&self, command: &str) -> String {
        let start = format!("shaketable {command} ");
        let lines = Vec::from_iter(self.lines("commands.sh").filter(|line| format!("{line} ").starts_with(&start)));
        if lines.is_empty() { self.miss(start) } else { lines.join("\n") }
    }

    fn miss(&self, entry: String) -> String {
        self.missing.borrow_mut().push(entry);
        String::new()
    }

    /// Returns the entries that have found no example.
    pub(crate) fn missing(&self) -> Vec<String> {
        self.missing.borrow().iter().map(|entry| entry.trim_end().to_owned()).collect()
    }
}

/// Follows `path` from the table named `header`, and returns its last key under that key's header.
/// A part in capitals matches any key. In a list of tables, it returns the whole item with the key.
fn excerpt(table: &Raw, header: &[&str], path: &[&str], text: &str) -> Option<String> {
    let (first, rest) = path.split_first()?;
    if let RawKind::List(items) = &table.kind {
        let item = items.iter().find(|item| excerpt(item, header, path, text).is_some())?;
        let lines = Vec::from_iter(item.entries().iter().map(|entry| assignment(entry, text)));
        return Some(format!("[[{}]]\n{}", header.join("."), lines.join("\n")));
    }
    let is_wildcard = first.bytes().all(|byte| byte.is_ascii_uppercase());
    let mut entries = table.entries().iter().filter(|entry| is_wildcard || entry.key == *first);
    entries.find_map(|entry| match (header, rest) {
        ([], []) => Some(assignment(entry, text)),
        (_, []) => Some(format!("[{}]\n{}", header.join("."), assignment(entry, text))),
        _ => excerpt(&entry.value, &[header, &[&text[entry.at.clone()]]].concat(), rest, text),
    })
}

fn assignment(entry: &Entry, text: &str) -> String {
    format!("{} = {}", &text[entry.at.clone()], inline(&entry.value, text))
}

/// Returns a value on one line, with each key and scalar as `text` spells it.
fn inline(value: &Raw, text: &str) -> String {
    match &value.kind {
        RawKind::List(items) => format!("[{}]", Vec::from_iter(items.iter().map(|item| inline(item, text))).join(", ")),
        RawKind::Table(entries) => {
            format!("{{ {} }}", Vec::from_iter(entries.iter().map(|entry| assignment(entry, text))).join(", "))
        }
        _ => text[value.at.clone()].to_owned(),
    }
}

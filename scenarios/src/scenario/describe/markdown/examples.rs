//! The examples of the reference. That of a key or fault is an excerpt from a whole scenario, which
//! a test loads.

use std::cell::RefCell;
use std::fs;

use shaketable_sim::param::{Raw, RawKind};

use crate::scenario::load::raw;

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/scenario/describe/markdown/examples.txt");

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

    /// Returns the first value that a scenario with this workload gives to a dotted key.
    pub(super) fn value(&self, path: &str, workload: Option<&str>) -> String {
        let has_workload = |root: &Raw| {
            workload.is_none() || root.get("clients").and_then(|clients| clients.get("workload")?.text()) == workload
        };
        let parts = Vec::from_iter(path.split('.'));
        let mut scenarios = self.scenarios.iter().filter(|(_, root)| has_workload(root));
        let found = scenarios.find_map(|(text, root)| Some(inline(find(root, &parts)?, text)));
        found.unwrap_or_else(|| self.miss(format!("{path} {}", workload.unwrap_or_default())))
    }

    /// Returns the properties that only a key enables, each with a line that sets it.
    pub(super) fn enabling_keys(&self) -> impl Iterator<Item = (&str, &str)> {
        self.lines("properties").filter_map(|line| line.split_once(": "))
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

/// Follows a path through tables and lists of tables. A part in capitals matches any key.
fn find<'a>(value: &'a Raw, path: &[&str]) -> Option<&'a Raw> {
    let Some((first, rest)) = path.split_first() else { return Some(value) };
    if let RawKind::List(items) = &value.kind {
        return items.iter().find_map(|item| find(item, path));
    }
    let is_wildcard = first.bytes().all(|byte| byte.is_ascii_uppercase());
    let mut entries = value.entries().iter().filter(|entry| is_wildcard || entry.key == *first);
    entries.find_map(|entry| find(&entry.value, rest))
}

/// Returns a value on one line, with each key and scalar as `text` spells it.
fn inline(value: &Raw, text: &str) -> String {
    match &value.kind {
        RawKind::List(items) => format!("[{}]", Vec::from_iter(items.iter().map(|item| inline(item, text))).join(", ")),
        RawKind::Table(entries) => {
            let entries = entries.iter().map(|it| format!("{} = {}", &text[it.at.clone()], inline(&it.value, text)));
            format!("{{ {} }}", Vec::from_iter(entries).join(", "))
        }
        _ => text[value.at.clone()].to_owned(),
    }
}

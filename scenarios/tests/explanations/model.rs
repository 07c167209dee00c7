//! The states of all nodes, rebuilt from the lines of a trace without the code of the reports.

use std::collections::BTreeMap;

use serde_json::{Value, json};

pub(crate) struct Trace {
    /// The lines of the events, by their numbers.
    pub(crate) events: BTreeMap<u64, Value>,
    /// For each node and column, its cell after each change. It is null while there is none.
    cells: BTreeMap<(String, String), Vec<(u64, Value)>>,
}

pub(crate) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The cells of one node by their columns, such as `index 2`, `key k1` and `vote`.
type Cells = BTreeMap<String, Value>;

/// Applies the data of an event. Returns the columns that it has touched.
fn apply(line: &Value, cells: &mut Cells, commits: &mut BTreeMap<String, u64>, rings: &mut Vec<Value>) -> Vec<String> {
    let mut changes: Vec<(String, Value)> = Vec::new();
    let index_of = |column: &str, log: &str| column.strip_prefix(log)?.strip_prefix(' ')?.parse::<u64>().ok();
    for update in items(&line["data"]) {
        if let Some([log, first, last, commit]) = update["bounds"].as_array().map(Vec::as_slice) {
            let [first, last, commit] = [first, last, commit].map(|number| number.as_u64().expect("a number"));
            let counters = [("commit", commit), ("last", last)];
            changes.extend(counters.map(|(name, index)| (format!("{name} {}", text(log)), json!({ "epoch": index }))));
            let before = commits.insert(text(log).to_owned(), commit).unwrap_or(0);
            for (column, cell) in cells.iter().filter(|(_, cell)| !cell.is_null()) {
                match index_of(column, text(log)) {
                    Some(index) if !(first..=last).contains(&index) => changes.push((column.clone(), Value::Null)),
                    Some(index) if (index <= before) != (index <= commit) => {
                        changes.push((column.clone(), cell.clone()))
                    }
                    _ => {}
                }
            }
        } else if let Some([name, key, cell]) =
            update.get("entry").or(update.get("key")).and_then(Value::as_array).map(Vec::as_slice)
        {
            changes.push((format!("{} {}", text(name), key.to_string().trim_matches('"')), cell.clone()));
        } else if let Some(ring) = update["ring"].as_u64() {
            changes.push(("ring".to_owned(), json!({ "version": rings[ring as usize]["version"], "value": "" })));
        }
        changes.extend(["vote", "promise"].iter().filter_map(|it| Some((it.to_string(), update.get(it)?.clone()))));
        rings.extend(update.get("new-ring").cloned());
    }
    if let Some(role) = line["now"].get("role") {
        changes.push(("role".to_owned(), json!({ "epoch": line["now"]["epoch"], "version": role })));
    }
    for (column, cell) in &mut changes {
        let is_committed = commits.iter().any(|(log, commit)| index_of(column, log).is_some_and(|it| it <= *commit));
        if !cell.is_null() {
            cell["committed"] = (is_committed || cell["decided"] == true).into();
        }
        cells.insert(column.clone(), cell.clone());
    }
    changes.into_iter().map(|(column, _)| column).collect()
}

impl Trace {
    pub(crate) fn new(lines: &[Value]) -> Trace {
        let events = BTreeMap::from_iter(lines.iter().filter_map(|line| Some((line["id"].as_u64()?, line.clone()))));
        let (mut nodes, mut rings) = (BTreeMap::<&str, (Cells, BTreeMap<String, u64>)>::new(), Vec::new());
        let mut cells = BTreeMap::<_, Vec<(u64, Value)>>::new();
        for (id, line) in &events {
            let (state, commits) = nodes.entry(text(&line["node"])).or_default();
            for column in apply(line, state, commits, &mut rings) {
                let history = cells.entry((text(&line["node"]).to_owned(), column.clone())).or_default();
                if history.last().is_none_or(|(_, last)| *last != state[&column]) {
                    history.push((*id, state[&column].clone()));
                }
            }
        }
        Trace { events, cells }
    }

    /// Returns the events that change a node's cell, each with the new cell.
    pub(crate) fn history(&self, node: &str, column: &str) -> &[(u64, Value)] {
        self.cells.get(&(node.to_owned(), column.to_owned())).map_or(&[], Vec::as_slice)
    }

    /// Returns a node's cell after an event.
    pub(crate) fn cell(&self, node: &str, column: &str, event: u64) -> &Value {
        self.history(node, column).iter().rfind(|(id, _)| *id <= event).map_or(&Value::Null, |(_, cell)| cell)
    }

    /// Returns the crash after which a node has not restarted by this event.
    pub(crate) fn crash(&self, node: &str, event: u64) -> Option<u64> {
        let crashes = |line: &Value| items(&line["down"]).any(|down| down == node);
        let starts = |line: &Value| line["kind"] == "boot" && line["node"] == node;
        let last = self.events.range(..=event).rfind(|(_, line)| crashes(line) || starts(line));
        last.filter(|(_, line)| crashes(line)).map(|(id, _)| *id)
    }
}

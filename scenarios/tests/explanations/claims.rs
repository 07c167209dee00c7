//! Checks the cells and the sentences of an explanation against the trace of its run.

use std::collections::BTreeMap;

use serde_json::Value;

use super::model::{Trace, items, text};

/// The result of a check.
#[derive(Default)]
pub(crate) struct Claims {
    /// The number of checked claims of each kind.
    pub(crate) checked: BTreeMap<&'static str, usize>,
    pub(crate) false_ones: Vec<String>,
}

struct Checker<'a> {
    trace: &'a Trace,
    figure: &'a Value,
    /// The event and the text of each step, from step 1.
    steps: Vec<(u64, &'a str)>,
    claims: &'a mut Claims,
    name: &'a str,
}

/// The words for a change of data.
const CHANGES: [&str; 10] = [
    "stores ",
    "proposes ",
    "commits ",
    "votes for ",
    "promises ",
    "adopts ",
    "removes ",
    "restarts without ",
    "restarts with ",
    "starts with ",
];

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split([' ', ',', ';', ':', '(', ')']).map(|word| word.trim_end_matches('.')).filter(|word| !word.is_empty())
}

fn is_node(word: &str) -> bool {
    word.strip_prefix('n').is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Returns the word after a phrase.
fn after<'a>(sentence: &'a str, phrase: &str) -> Option<&'a str> {
    words(sentence.split_once(phrase)?.1).next()
}

/// Explanations count replication groups from 1, and traces from 0.
fn is_message(name: &str, line: &Value) -> bool {
    name.split('/').next() == text(&line["msg"]).split('/').next()
}

impl Claims {
    /// Checks the `explanation` and the `figure` of a replay. `is_inspected` is whether the figure
    /// claims to know which cells are synced.
    pub(crate) fn check(&mut self, name: &str, trace: &Trace, rows: &Value, figure: &Value, is_inspected: bool) {
        let numbered = items(rows).filter(|row| !row["step"].is_null());
        let steps = numbered.map(|row| (row["event"].as_u64().expect("an event"), text(&row["text"]))).collect();
        let mut checker = Checker { trace, figure, steps, claims: self, name };
        for (event, step) in checker.steps.clone() {
            step.split(". ").for_each(|sentence| checker.sentence(event, sentence));
        }
        for frame in items(&figure["frames"]) {
            let event = frame["event"].as_u64().expect("an event");
            text(&frame["text"]).split(". ").for_each(|sentence| checker.caption(event, sentence));
            items(&frame["nodes"]).for_each(|row| checker.row(event, row, is_inspected));
        }
    }
}

impl<'a> Checker<'a> {
    fn claim(&mut self, kind: &'static str, is_true: bool, event: u64, what: &dyn std::fmt::Display) {
        *self.claims.checked.entry(kind).or_default() += 1;
        self.claims.false_ones.extend((!is_true).then(|| format!("{}, event {event}, {kind}: {what}", self.name)));
    }

    fn columns(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        items(&self.figure["columns"]).map(text)
    }

    fn step(&self, number: Option<&str>) -> Option<&'a Value> {
        self.trace.events.get(&self.steps.get(number?.parse::<usize>().ok()?.checked_sub(1)?)?.0)
    }

    /// Returns whether a text has the version and the value of a cell, or letters that mean them.
    fn names(&self, text_: &str, cell: &Value) -> bool {
        let meanings = words(text_).filter_map(|word| self.figure["legend"][word].as_str());
        let all = Vec::from_iter([text_].into_iter().chain(meanings)).join(" ");
        // Long values are cut.
        let has = |part: &str| all.contains(&String::from_iter(part.chars().take(9)));
        let has_version = match cell["version"].as_str() {
            Some(version) => has(version),
            None => all.contains(&format!(" {} (", cell["epoch"])) || all.starts_with(&format!("{}:", cell["epoch"])),
        };
        !cell.is_null() && has_version && has(text(&cell["value"]))
    }

    /// Returns whether an event of a node makes the change that a clause describes.
    fn makes(&self, node: &str, event: u64, clause: &str, verb: &str) -> bool {
        let is_boot = self.trace.events[&event]["kind"] == "boot";
        self.columns().any(|column| {
            let [old, new] = [event - 1, event].map(|at| self.trace.cell(node, column, at));
            let is_named = match column {
                "vote" | "promise" | "ring" => true,
                _ => clause.contains(&format!(" {} ", column.strip_prefix("key ").unwrap_or(column))),
            };
            let is_true = match verb {
                "removes " | "restarts without " => self.names(clause, old) && is_boot == (verb != "removes "),
                "commits " => self.names(clause, new) && new["committed"] == true,
                "proposes " => self.names(clause, new) && new["proposed"] == true,
                _ => self.names(clause, new) && is_boot == verb.ends_with("starts with "),
            };
            is_named && is_true && old != new
        })
    }

    fn sentence(&mut self, event: u64, sentence: &str) {
        let (trace, mut sentence) = (self.trace, sentence);
        let line = &trace.events[&event];
        let (node, effects) = (text(&line["node"]), || items(&line["effects"]));
        if let Some((count, rest)) = sentence.split_once(", last: ") {
            let kind = |line: &Value| (line["kind"].clone(), line["msg"].clone());
            let alike = trace.events.range(..=event).filter(|(_, other)| kind(other) == kind(line));
            let alike = alike.filter(|(_, other)| words(count).any(|word| other["node"] == word)).count();
            let claimed = words(count).next().and_then(|count| count.parse().ok()).unwrap_or(0);
            self.claim("count", (2..=alike).contains(&claimed) || count.contains("others"), event, &sentence);
            sentence = rest;
        }
        let first = words(sentence).next().unwrap_or_default();
        if ["Fault", "Operator"].contains(&first) && !sentence.starts_with("Fault ends") {
            self.claim("fault", after(sentence, ": ") == line["fault"].as_str(), event, &sentence);
        }
        if let Some(step) = after(sentence, "The crash in step ") {
            let loses = |crash: &Value| items(&crash["effects"]).any(|it| it["loses"] == node);
            self.claim("lost write", self.step(Some(step)).is_some_and(loses), event, &sentence);
        }
        if let Some(name) = sentence.strip_prefix("Its ").and_then(|rest| words(rest).next()) {
            let is_receipt = |it: &Value| it["from"] == node && is_message(name, it) && it["id"].as_u64() > Some(event);
            let is_true = match (sentence.split_once(" leads to "), after(sentence, " reaches ")) {
                (Some((_, steps)), _) => {
                    let mut numbers = words(steps).skip(1).filter(|word| *word != "and");
                    numbers.all(|number| self.step(Some(number)).is_some_and(is_receipt))
                }
                (None, receiver) => trace.events.values().any(|it| is_receipt(it) && it["node"].as_str() == receiver),
            };
            self.claim("message", is_true, event, &sentence);
        }
        if !is_node(first) {
            return;
        }
        let predicate = sentence[first.len()..].trim_start();
        let leader = predicate.strip_prefix(", leader of ").and_then(|rest| rest.split_once(", "));
        if let Some((epoch, _)) = leader {
            let role = trace.cell(first, "role", event);
            self.claim(
                "leader",
                role["version"] == "leader" && epoch.ends_with(&format!(" {}", role["epoch"])),
                event,
                &sentence,
            );
        }
        let predicate = leader.map_or(predicate, |(_, rest)| rest);
        if let Some(verb) = CHANGES.iter().find(|verb| predicate.starts_with(*verb) && !predicate.contains(" on disk"))
        {
            self.claim("change", first == node && self.makes(node, event, sentence, verb), event, &sentence);
        }
        if sentence.contains("without a disk write") {
            self.claim("no write", effects().all(|effect| effect.get("write").is_none()), event, &sentence);
        }
        if sentence.contains(", and sends nothing") {
            let is_silent = effects().all(|effect| effect.get("send").is_none() && effect != "sync, and then:");
            self.claim("silence", is_silent, event, &sentence);
        }
        if predicate.starts_with("becomes leader") {
            self.claim("election", first == node && line["now"]["role"] == "leader", event, &sentence);
        }
        if predicate.starts_with("answers ") || predicate.starts_with("responds to ") {
            let id = words(predicate).find(|word| word.contains('#')).unwrap_or_default();
            let replies = effects().any(|effect| text(effect).starts_with(&format!("reply {id}")));
            self.claim("answer", first == node && replies, event, &sentence);
        }
        if let Some(name) =
            predicate.strip_prefix("receives ").and_then(|rest| words(rest).next()).filter(|it| *it != "the")
        {
            let is_from = !sentence.contains(" from n") || sentence.contains(&format!(" from {}", text(&line["from"])));
            self.claim("receipt", first == node && is_message(name, line) && is_from, event, &sentence);
        }
        if let Some(name) = after(predicate, ", on ").filter(|it| *it != "the" && line["kind"] == "message") {
            let is_from = sentence.contains(&format!(" from {}", text(&line["from"])));
            self.claim("occasion", is_message(name, line) && is_from, event, &sentence);
        }
        if let Some(name) =
            after(predicate, "sends ").filter(|it| predicate.contains(" before it has synced") && *it != "its")
        {
            // An event without a successor and without a quorum of its kind leads nowhere.
            let matters = |receipt: &Value| {
                let later = self.steps.iter().map(|(step, _)| &trace.events[step]);
                later.into_iter().any(|it| it["id"].as_u64() > Some(event) && it["msg"] == receipt["msg"])
            };
            let is_receipt = |it: &&Value| it["from"] == node && is_message(name, it) && it["kind"] != "dropped";
            let is_true =
                name != "Noise" && trace.events.range(event..).map(|(_, it)| it).filter(is_receipt).any(matters);
            self.claim("accusation", is_true, event, &sentence);
        }
    }

    /// Checks a sentence of a frame. Its later clauses refer to the change of the first one.
    fn caption(&mut self, end: u64, sentence: &str) {
        let Some((first, first_verb)) = sentence
            .split("; ")
            .next()
            .and_then(|first| Some((first, *CHANGES.iter().find(|verb| first.contains(&format!(" {verb}")))?)))
        else {
            return;
        };
        for clause in sentence.split("; ").map(|clause| clause.trim_end_matches('.')) {
            let verb = match clause {
                _ if clause == first.trim_end_matches('.') || clause.ends_with(" the same") => first_verb,
                _ if clause.ends_with(" commits it") => "commits ",
                _ if clause.ends_with(" it too") && first_verb.ends_with("starts with ") => first_verb,
                _ if clause.ends_with(" it") || clause.ends_with(" it too") => "stores ",
                _ => continue,
            };
            for node in words(clause).filter(|word| *word != "and").take_while(|word| is_node(word)) {
                let changes = Vec::from_iter(self.columns().flat_map(|column| self.trace.history(node, column)));
                let mut events = changes.iter().map(|(event, _)| *event).filter(|event| *event <= end);
                let found = Vec::from_iter(events.by_ref().filter(|event| self.makes(node, *event, first, verb)));
                self.claim("caption", !found.is_empty(), end, &format!("{node} in: {sentence}"));
                if clause == first.trim_end_matches('.') {
                    let has_step = self.steps.iter().any(|(step, _)| found.contains(step));
                    self.claim("step of a caption", has_step, end, &sentence);
                }
            }
        }
    }

    fn row(&mut self, event: u64, row: &Value, is_inspected: bool) {
        let (trace, node) = (self.trace, text(&row["node"]));
        let (role, crash) = (trace.cell(node, "role", event), trace.crash(node, event));
        let is_status = match text(&row["status"]) {
            "down" => crash.is_some(),
            "" | "paused" => crash.is_none(),
            status => crash.is_none() && role["version"] == status,
        };
        self.claim("status", is_status && row["epoch"] == role["epoch"].to_string().replace("null", ""), event, row);
        if let Some(crash) = crash {
            self.claim("step of a crash", self.steps.iter().any(|(step, _)| *step == crash), event, row);
        }
        for (column, drawn) in self.columns().zip(items(&row["cells"])) {
            let (cell, label) = (trace.cell(node, column, event), text(&drawn["text"]));
            let what = format!("{node} {column}: {drawn} for {cell}");
            if drawn.is_null() || label == "▪" {
                self.claim("empty cell", cell.is_null(), event, &what);
                continue;
            }
            // Without a letter, the cell has only the term.
            let is_bare =
                cell["version"].is_null() && label.trim_end_matches('?').parse().ok() == cell["epoch"].as_u64();
            let is_true = (is_bare || self.names(label.trim_end_matches('?'), cell))
                && drawn["committed"] == cell["committed"]
                && label.ends_with('?') == (cell["proposed"] == true);
            self.claim("cell", is_true, event, &what);
            if is_inspected && !label.ends_with('?') && !["commit ", "last "].iter().any(|it| column.starts_with(it)) {
                let survives = self.survives(node, column, event);
                survives.into_iter().for_each(|it| self.claim("sync", drawn["unsynced"] != it, event, &what));
            }
        }
    }

    /// Returns whether a power loss at this event would leave a cell, if the trace shows that.
    fn survives(&self, node: &str, column: &str, event: u64) -> Option<bool> {
        let events = &self.trace.events;
        let mut own = events.range(event + 1..).filter(|(_, line)| line["node"] == node);
        let (boot, _) = own.clone().find(|(_, line)| line["kind"] == "boot")?;
        let mut meanwhile = own.by_ref().take_while(|(id, _)| *id < boot);
        let crash = &events[&self.trace.crash(node, boot - 1)?];
        let damages = ["rot", "misdirected-write", "ignore-sync", "fail-sync", "wipe"];
        let is_damaged = events.range(..boot).any(|(_, line)| damages.contains(&text(&line["fault"])));
        let loses_all = ["keep = \"0%\"", "lose-unsynced"].iter().any(|it| text(&crash["what"]).contains(it));
        let is_unchanged = meanwhile.all(|(_, line)| line["kind"] != "synced" && !line.to_string().contains("\"sync"));
        let content = |cell: &Value| [&cell["epoch"], &cell["version"], &cell["value"]].map(Value::clone);
        let [before, last, after] = [event, boot - 1, *boot].map(|at| content(self.trace.cell(node, column, at)));
        // Without a delay, a sync leaves no trace.
        let takes_time = events.values().any(|line| line["kind"] == "synced");
        (loses_all && is_unchanged && takes_time && !is_damaged && before == last).then_some(before == after)
    }
}

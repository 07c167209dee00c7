//! Describes the results of a check in words.

use std::fmt;

use super::decision::Violation;
use super::history::{Key, Process, TransactionId, Value};
use super::level::Level;
use super::report::{
    Ambiguous, Basis, Case, Dependency, Evidence, Excerpt, Fault, Finding, Report, Seen, Step, Verdict,
};

/// Names for things in a report. A history has numbers; a reader that has converted names to
/// numbers knows the names.
pub trait Names {
    /// Returns the name of a transaction: `T7`.
    fn transaction(&self, id: TransactionId) -> String {
        format!("T{}", id.0)
    }

    /// Returns the name of a key: `k7`.
    fn key(&self, key: Key) -> String {
        format!("k{}", key.0)
    }

    /// Returns the name of a value: `7`.
    fn value(&self, value: Value) -> String {
        value.0.to_string()
    }

    /// Returns the name of a process: `process 7`.
    fn process(&self, process: Process) -> String {
        format!("process {}", process.0)
    }
}

/// Shows numbers as they are.
#[derive(Clone, Copy, Debug)]
pub struct Numbers;

impl Names for Numbers {}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.tell(&Numbers).join("\n"))
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.tell(&Numbers).join("\n"))
    }
}

impl Report {
    /// Returns the lines of the report: each level with its verdict, then each anomaly with its
    /// evidence.
    pub fn tell(&self, names: &dyn Names) -> Vec<String> {
        let mut lines: Vec<String> = Level::ALL
            .iter()
            .map(|&level| {
                let verdict = match self.verdict(level) {
                    Verdict::Holds => "holds".to_owned(),
                    Verdict::NothingFound => "no anomaly found (not a proof)".to_owned(),
                    Verdict::Violated(finding) => format!("violated: {}", finding.anomaly.name()),
                };
                format!("{:<34} {verdict}", level.name())
            })
            .collect();
        for finding in self.findings() {
            lines.push(String::new());
            lines.extend(finding.tell(names));
        }
        if !self.left_out.is_empty() {
            lines.push(String::new());
            lines.extend(self.left_out.iter().map(|key| key.tell(names)));
        }
        lines
    }
}

impl Ambiguous {
    /// Explains in a sentence why the key is left out.
    pub fn tell(&self, names: &dyn Names) -> String {
        let Ambiguous { key, value, first, second } = *self;
        let [first, second] = [first, second].map(|id| names.transaction(id));
        let (key, value) = (names.key(key), names.value(value));
        format!(
            "{key} is not checked: both {first} and {second} wrote {value} to {key}, so reads of that value are \
             ambiguous"
        )
    }
}

impl Finding {
    /// Returns the anomaly, then its evidence, as lines.
    pub fn tell(&self, names: &dyn Names) -> Vec<String> {
        Violation::from(self).tell(names)
    }
}

impl Violation {
    /// Returns the anomaly, then its evidence, as lines.
    pub fn tell(&self, names: &dyn Names) -> Vec<String> {
        let Violation { name, gist, source, .. } = *self;
        let head = if name == gist { name.to_owned() } else { format!("{name}, {gist}") };
        let mut lines = vec![format!("{head} ({source})")];
        lines.extend(evidence(&self.evidence, names).into_iter().map(|line| format!("  {line}")));
        lines
    }
}

fn evidence(evidence: &Evidence, names: &dyn Names) -> Vec<String> {
    let id = |id: &TransactionId| names.transaction(*id);
    match evidence {
        Evidence::Cycle(steps) => cycle(steps, names),
        Evidence::NoOrder(cases) => {
            let case = |Case { order, cycle: steps }: &Case| {
                let order = order.iter().map(|(key, earlier, later)| {
                    format!("{} had {} before {}", names.key(*key), names.value(*earlier), names.value(*later))
                });
                let mut lines = cycle(steps, names);
                lines[0] = format!("if {}, then {}", order.collect::<Vec<_>>().join(" and "), lines[0]);
                lines
            };
            cases.iter().flat_map(case).collect()
        }
        Evidence::Read { reader, key, seen, fault: of } => {
            vec![format!("{} read {} = {}, {}", id(reader), names.key(*key), shown(seen, names), fault(of, names))]
        }
        Evidence::Lists { key, first, second } => vec![format!(
            "{} read {key} = {}, and {} read {key} = {}",
            id(&first.0),
            shown(&first.1, names),
            id(&second.0),
            shown(&second.1, names),
            key = names.key(*key)
        )],
        Evidence::Replaced { key, seen, first, second } => vec![format!(
            "{} and {} both read {} = {} and wrote to it",
            id(first),
            id(second),
            names.key(*key),
            shown(seen, names)
        )],
    }
}

fn cycle(steps: &[Step], names: &dyn Names) -> Vec<String> {
    let mut round: Vec<String> = steps.iter().map(|step| names.transaction(step.from)).collect();
    round.extend(steps.first().map(|step| names.transaction(step.from)));
    let mut lines = vec![format!("{}:", round.join(" < "))];
    lines.extend(steps.iter().map(|step| step.tell(names)));
    lines
}

fn fault(fault: &Fault, names: &dyn Names) -> String {
    let id = |id: &TransactionId| names.transaction(*id);
    let value = |value: &Value| names.value(*value);
    match fault {
        Fault::Garbage(of) => format!("but {} was never written, and keys are initially empty", value(of)),
        Fault::Twice(of) => format!("which contains {} twice", value(of)),
        Fault::Aborted(writer, of) => format!("but {}, which wrote {}, aborted", id(writer), value(of)),
        Fault::OnTop { aborted, below, committed, above } => format!(
            "where {}, appended by {} (committed), follows {}, appended by {} (aborted)",
            value(above),
            id(committed),
            value(below),
            id(aborted)
        ),
        Fault::Intermediate(writer, of) => {
            format!("but {}, which wrote {}, later wrote another value", id(writer), value(of))
        }
        Fault::OutOfTurn(writer, of) => {
            format!(
                "but {} appended {} directly after another value, which does not precede it in this list",
                id(writer),
                value(of)
            )
        }
        Fault::Future(of) => format!("but wrote {} only afterwards", value(of)),
        Fault::Expected(seen) => {
            format!("but its earlier reads and writes imply {}", shown(seen, names))
        }
    }
}

impl Step {
    /// Explains on one line why one transaction comes before the other.
    pub fn tell(&self, names: &dyn Names) -> String {
        let (from, to) = (names.transaction(self.from), names.transaction(self.to));
        match &self.why {
            Dependency::Ww { key, earlier, later, basis } => format!(
                "ww: {to} wrote {} to {} after {from} wrote {}: {}",
                names.value(*later),
                names.key(*key),
                names.value(*earlier),
                known(basis, *later, *key, names)
            ),
            Dependency::Wr { key, value, seen } => format!(
                "wr: {to} read {} = {}, and {from} wrote {}",
                names.key(*key),
                shown(seen, names),
                names.value(*value)
            ),
            Dependency::Rw { key, seen, later, basis } => format!(
                "rw: {from} read {} = {}, before {to} wrote {}: {}",
                names.key(*key),
                shown(seen, names),
                names.value(*later),
                known(basis, *later, *key, names)
            ),
            Dependency::Process(process) => {
                format!("process: {from} completed before {} invoked {to}", names.process(*process))
            }
            Dependency::RealTime => format!("real time: {from} completed before {to} was invoked"),
        }
    }
}

fn known(basis: &Basis, later: Value, key: Key, names: &dyn Names) -> String {
    let id = |id: &TransactionId| names.transaction(*id);
    let key = names.key(key);
    let later = names.value(later);
    match basis {
        Basis::Read(by, seen) => format!("{} read {key} = {}", id(by), shown(seen, names)),
        Basis::Unread(Some((by, seen))) => {
            format!("{later} was never read, and the longest read is {key} = {}, by {}", shown(seen, names), id(by))
        }
        Basis::Unread(None) => format!("{later} was never read, nor was any other value of {key}"),
        Basis::Initial => format!("the read returned the initial state of {key}"),
        Basis::Case => "assumed in this case".to_owned(),
        Basis::Replaced(by) => format!("{} read the earlier version and wrote the later one", id(by)),
        Basis::LinearizableKeys(first, second) => format!(
            "keys are assumed linearizable, and {} finished with the earlier version before {}, which observed \
             {later}, was invoked",
            id(first),
            id(second)
        ),
        Basis::SequentialKeys(first, second) => format!(
            "keys are assumed sequential, and one process observed the earlier version in {} and then {later} in {}",
            id(first),
            id(second)
        ),
    }
}

fn shown(seen: &Seen, names: &dyn Names) -> String {
    match seen {
        Seen::Register(None) => "nil".to_owned(),
        Seen::Register(Some(value)) => names.value(*value),
        Seen::List(Excerpt { before, values, after }) => {
            let mut words: Vec<String> = values.iter().map(|value| names.value(*value)).collect();
            if *before {
                words.insert(0, "…".to_owned());
            }
            if *after {
                words.push("…".to_owned());
            }
            format!("[{}]", words.join(" "))
        }
    }
}

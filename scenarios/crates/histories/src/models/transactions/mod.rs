//! Histories of transactions, as Jepsen and Elle write them: `txn` with a list of reads and writes.
//!
//! - The argument is `[[:append x 1] [:r y nil]]`, and the result `[[:append x 1] [:r y [2 3]]]`.
//! - Instead of appends, a transaction may have writes.
//! - A transaction that failed was aborted. One with an unknown outcome may have committed.

mod micro;

use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::check::transactions::{
    Decision, Error, Isolation, Key, Level, Names as Told, Outcome, Process, Report, Transaction, TransactionId,
    Value as Number, Verdict, Violation as Found,
};
use shaketable_text::{Act, Anomaly, Finding, Findings, Judged, Violation};

use super::ordered::only;
use crate::calls::{Call, Fate, History, MOST_MISTAKES, plain, process_shown};
use crate::check::judge::INTERRUPTED;
use crate::check::model::{CheckOptions, Model};
use crate::event::Mistake;
use crate::steps::{items, parts};
use crate::value::{Names, Value, cut};

pub(crate) use self::micro::Micro;

/// Names of the levels for `--level`: those in [`Level`], the strongest first, and then those that
/// are checked only if selected.
pub(crate) static LEVELS: [&str; 21] = [
    "strict-serializable",
    "strong-snapshot-isolation",
    "strong-session-serializable",
    "strong-session-snapshot-isolation",
    "serializable",
    "snapshot-isolation",
    "repeatable-read",
    "read-committed",
    "read-uncommitted",
    "parallel-snapshot-isolation",
    "consistent-view",
    "causal",
    "causal-cerone",
    "read-atomic",
    "monotonic-atomic-view",
    "strong-read-committed",
    "strong-session-read-committed",
    "strong-read-uncommitted",
    "strong-session-read-uncommitted",
    "strong-serializable",
    "conflict-serializable",
];

/// Budget of a search, in states: per transaction, and in addition.
const SEARCH_STATES: (u64, u64) = (1_000, 1_000_000);

/// Returns whether a history has transactions of this kind, by the operations that change objects,
/// or else by what was read.
pub(crate) fn fits<O: Micro>(history: &History) -> bool {
    let values = history.calls.iter().flat_map(|call| match &call.fate {
        Fate::Answered(value, _) => [Some(&call.argument), Some(value)],
        Fate::Failed | Fate::Unknown => [Some(&call.argument), None],
    });
    let (mut changes, mut readable) = (None, true);
    for (f, _, value) in values.flatten().filter_map(items).flatten().filter_map(parts) {
        match f {
            "r" => readable &= O::is_readable(value),
            change => changes = Some(changes.unwrap_or(true) && change == O::CHANGES),
        }
    }
    changes.unwrap_or(readable)
}

/// Checks a history of transactions.
///
/// # Errors
/// If the history has operations that are no transactions of the model.
pub(crate) fn judge<O: Micro>(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    let mut words = Words { history, keys: Names::default(), values: Names::of(None, &history.initial) };
    let mut transactions = Vec::with_capacity(history.calls.len());
    let mut mistakes = Vec::new();
    for (place, call) in (1..).zip(&history.calls) {
        match words.translated::<O>(model, place, call) {
            Ok(transaction) => transactions.push(transaction),
            Err(mistake) => mistakes.push(mistake),
        }
        if mistakes.len() == MOST_MISTAKES {
            break;
        }
    }
    if !mistakes.is_empty() {
        return Err(mistakes);
    }
    let selected = options.level.unwrap_or(LEVELS[0]);
    let isolation = Isolation::named(selected).expect("the model has this level");
    let keys = words.keys.len() as u64;
    let Some((_, level)) = levels().find(|(level, _)| isolation == Isolation::Level(*level)) else {
        let decision = O::decide(&transactions, options.assume, isolation, options.budget);
        let mut verdict = decision.as_ref().map_or_else(|error| words.unchecked(error), |known| words.judged(known));
        if matches!(verdict, Judged::Undecided { .. })
            && let Some(strict @ Judged::Holds { .. }) = O::search(model, history, search_budget(history, options))
        {
            verdict = strict;
        }
        let anomalies = if let Ok(Decision::Violated(found)) = &decision { vec![words.anomaly(found)] } else { vec![] };
        return Ok(Findings { keys, anomalies, ..only(history, selected, verdict) });
    };
    let findings = |report: &Report| Findings {
        keys,
        asked: level,
        levels: levels()
            .map(|(level, name)| Finding { level: name, verdict: words.judged(&report.decision(level)) })
            .collect(),
        strongest: strongest(report),
        anomalies: report.findings().iter().map(|finding| words.anomaly(&finding.into())).collect(),
    };
    let mut so_far = |report: &Report| {
        let mut found = findings(report);
        for finding in &mut found.levels {
            if let Judged::Undecided { why, .. } = &mut finding.verdict {
                INTERRUPTED.clone_into(why);
            }
        }
        (options.so_far)(found);
    };
    let mut found = match O::check(&transactions, options.assume, options.budget, &mut so_far) {
        Ok(report) => findings(&report),
        Err(error) => {
            let levels = vec![Finding { level, verdict: words.unchecked(&error) }];
            Findings { keys, asked: level, levels, strongest: Vec::new(), anomalies: Vec::new() }
        }
    };
    search_order::<O>(&mut found, model, history, options);
    Ok(found)
}

/// Searches for an order of all transactions, if their dependencies do not decide whether the
/// history is strictly serializable.
fn search_order<O: Micro>(found: &mut Findings, model: &'static Model, history: &History, options: &CheckOptions) {
    let decided =
        |finding: &Finding| finding.level == LEVELS[0] && !matches!(finding.verdict, Judged::Undecided { .. });
    if found.levels.iter().any(decided) {
        return;
    }
    (options.so_far)(found.clone());
    match O::search(model, history, search_budget(history, options)) {
        Some(verdict @ Judged::Holds { .. }) => {
            // Strict serializability implies all other levels.
            found.levels = levels().map(|(_, level)| Finding { level, verdict: verdict.clone() }).collect();
            found.strongest = vec![LEVELS[0]];
        }
        Some(verdict @ Judged::Violated(_)) if found.levels[0].level == LEVELS[0] => found.levels[0].verdict = verdict,
        _ => {}
    }
}

fn search_budget(history: &History, options: &CheckOptions) -> Budget {
    let states = options.budget.states.min(SEARCH_STATES.0 * history.calls.len() as u64 + SEARCH_STATES.1);
    Budget { states, ..options.budget }
}

/// Returns the levels of a report with their names, the strongest first.
fn levels() -> impl Iterator<Item = (Level, &'static str)> {
    Level::ALL.into_iter().rev().zip(LEVELS)
}

fn strongest(report: &Report) -> Vec<&'static str> {
    let holds = |level: Level| report.verdict(level) == Verdict::Holds;
    let covered = |level: Level| levels().any(|(other, _)| other != level && other.implies(level) && holds(other));
    levels().filter(|(level, _)| holds(*level) && !covered(*level)).map(|(_, name)| name).collect()
}

/// Names of the numbered keys and values.
struct Words<'h> {
    history: &'h History,
    keys: Names,
    values: Names,
}

impl Told for Words<'_> {
    fn key(&self, key: Key) -> String {
        plain(self.keys.value(key.0 as u32))
    }

    fn value(&self, value: Number) -> String {
        cut(&self.values.value(value.0 as u32).to_string(), 40)
    }

    fn process(&self, process: Process) -> String {
        format!("process {}", cut(&plain(self.history.processes.value(process.0 as u32)), 40))
    }
}

impl Words<'_> {
    fn judged(&self, decision: &Decision) -> Judged {
        let undecided = |why: &str| Judged::Undecided { key: None, why: why.to_owned(), reached: None };
        match decision {
            Decision::Holds => Judged::Holds { states: None },
            Decision::Violated(found) => Judged::Violated(Violation::Anomaly(found.name)),
            Decision::Exhausted(reason) => undecided(&Decision::describe_limit(*reason)),
            Decision::NothingFound => undecided(
                "no anomaly was found, but this is not a proof: the reads do not determine the complete version order",
            ),
            Decision::LeftOut(keys) => {
                let (first, others) = (&keys[0], &keys[1..]);
                let at = |id: TransactionId| self.call(id).asked.line;
                let (key, value) = (Told::key(self, first.key), Told::value(self, first.value));
                let others = match others.len() {
                    0 => String::new(),
                    1 => "; one more key was skipped".to_owned(),
                    more => format!("; {more} more keys were skipped"),
                };
                let lines = match (at(first.first), at(first.second)) {
                    (line, same) if line == same => format!("twice at line {line}"),
                    (line, other) => format!("at lines {line} and {other}"),
                };
                undecided(&format!(
                    "no anomaly was found on the other keys; {key} was skipped because its reads cannot be matched \
                     to writes: {value} was written {lines}{others}",
                ))
            }
        }
    }

    fn translated<O: Micro>(&mut self, model: &Model, id: u64, call: &Call) -> Result<Transaction<O>, Mistake> {
        let line = call.asked.line;
        if model.verb(self.history.f(call)).is_none() {
            let given = format!("unknown operation `{}`", cut(self.history.f(call), 40));
            return Err(Mistake::new(
                line,
                given,
                format!("the model `{}` supports {}", model.name, model.named_verbs()),
            ));
        }
        if *self.history.keys.value(call.key) != Value::Nil {
            return Err(Mistake::new(
                line,
                "a transaction must not have a key",
                "each read and write in a transaction names its own key",
            ));
        }
        let asked = listed::<O>(&call.argument, line)?;
        let (ops, outcome) = match &call.fate {
            Fate::Answered(answer, spot) => {
                let answered = listed::<O>(answer, spot.line)?;
                if !asked.iter().map(changed).eq(answered.iter().map(changed)) {
                    let given = "the response has different reads and writes from the invocation".to_owned();
                    return Err(Mistake::new(
                        spot.line,
                        given,
                        format!("line {line} invoked {}", cut(&call.argument.to_string(), 60)),
                    ));
                }
                (self.ops(&answered, true, spot.line)?, Outcome::Committed { completed: spot.order.into() })
            }
            Fate::Failed => (self.ops(&asked, false, line)?, Outcome::Aborted),
            Fate::Unknown => (self.ops(&asked, false, line)?, Outcome::Unknown),
        };
        let process = Process(call.process.into());
        Ok(Transaction { id: TransactionId(id), process, ops, invoked: call.asked.order.into(), outcome })
    }

    fn ops<O: Micro>(&mut self, parts: &[(&str, &Value, &Value)], heard: bool, line: u64) -> Result<Vec<O>, Mistake> {
        let op = |&(f, key, value): &(&str, &Value, &Value)| {
            let key = Key(self.keys.number(key).into());
            let wrong = |allowed: &str| {
                Mistake::new(line, format!("invalid value for `{f}`: {}", cut(&value.to_string(), 60)), allowed)
            };
            match (f, value) {
                ("r", found) => {
                    let found = heard.then_some(found);
                    O::read(key, found, &mut self.values)
                        .ok_or_else(|| wrong("a read returns a list, or nil if the list is empty"))
                }
                (_, value) if *value == self.history.initial => {
                    Err(wrong(&format!("{value} is the initial value, so a write of it cannot be identified")))
                }
                (_, value) => Ok(O::change(key, Number(self.values.number(value).into()))),
            }
        };
        parts.iter().map(op).collect()
    }

    /// Describes a finding in the terms of the history.
    fn anomaly(&self, finding: &Found) -> Anomaly {
        let lines = finding.tell(self);
        Anomaly {
            name: finding.name,
            gist: finding.gist,
            source: finding.source,
            evidence: lines[1..].iter().map(|line| line.trim_start().to_owned()).collect(),
            transactions: finding
                .evidence
                .transactions()
                .into_iter()
                .map(|id| (Told::transaction(self, id), self.act(id)))
                .collect(),
        }
    }

    fn call(&self, id: TransactionId) -> &Call {
        &self.history.calls[id.0 as usize - 1]
    }

    fn act(&self, id: TransactionId) -> Act {
        let call = self.call(id);
        let (shown, answer, to) = match &call.fate {
            Fate::Answered(value, spot) => (value, None, Some(*spot)),
            Fate::Failed => (&call.argument, Some("aborted".to_owned()), None),
            Fate::Unknown => (&call.argument, None, None),
        };
        Act { process: process_shown(self.history, call), asked: shown.to_string(), answer, from: call.asked, to }
    }

    fn unchecked(&self, error: &Error) -> Judged {
        Judged::Undecided { key: None, why: self.why(error), reached: None }
    }

    /// Explains why a history cannot be checked.
    fn why(&self, error: &Error) -> String {
        let at = |id: TransactionId| format!("line {}", self.call(id).asked.line);
        match *error {
            Error::BrokenAssumption { assumption, key, first, second } => format!(
                "{} is not {assumption}, contrary to the assumption: {} finished with one version before {} \
                 accessed another, but that other version is the earlier one",
                Told::key(self, key),
                at(first),
                at(second)
            ),
            // Other errors cannot occur, because of how histories are read.
            _ => error.to_string(),
        }
    }
}

pub(super) fn has_read(transaction: &Value) -> bool {
    items(transaction).is_some_and(|all| all.iter().filter_map(parts).any(|(f, ..)| matches!(f, "r" | "read")))
}

/// Returns the reads and writes of a transaction.
fn listed<O: Micro>(value: &Value, line: u64) -> Result<Vec<(&str, &Value, &Value)>, Mistake> {
    let allowed = || format!("a transaction is a list such as `[[{} x 1] [r y nil]]`", O::CHANGES);
    let wrong = |what: &Value| {
        Mistake::new(line, format!("invalid value for `txn`: {}", cut(&what.to_string(), 60)), allowed())
    };
    let all = items(value).ok_or_else(|| wrong(value))?;
    let part = |item| parts(item).filter(|(f, ..)| *f == "r" || *f == O::CHANGES).ok_or_else(|| wrong(item));
    all.iter().map(part).collect()
}

/// Returns the parts of an operation that the result of its transaction must repeat: everything
/// except what was read.
fn changed<'v>(&(f, key, value): &(&'v str, &'v Value, &'v Value)) -> (&'v str, &'v Value, Option<&'v Value>) {
    (f, key, (f != "r").then_some(value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_levels_can_be_asked_for() {
        for (level, name) in levels() {
            assert_eq!(level.name().replace(' ', "-"), name);
        }
    }
}

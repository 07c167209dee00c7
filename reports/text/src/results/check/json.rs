//! Checked histories as JSON.

use serde_json::{Value, json};

use super::{Act, Anomaly, Checked, Clash, Finding, Judged, Origin, Reached, Spot, Violation, Wrong};

/// Checked histories as JSON.
///
/// One object: `check` (version of this format, 1), `interrupted`, and `files`. Each file has a
/// `name` and either `errors`, each with `line`, `given` and `allowed`, or these fields:
///
/// - `format`, `model`: how the history was read.
/// - `operations`, `keys`: its size.
/// - `outcomes`: how many operations are `ok`, `failed` and `unknown`.
/// - `level`: the consistency level that decides the exit status.
/// - `strongest`: of the levels known to hold, those that no other one of them implies.
/// - `findings`: for each level that was checked, `level` and `verdict` (`holds`, `violated`,
///   `inconclusive`), with the fields below.
/// - `anomalies`, for transactions only: each has `name`, `gist` (what it is), `source` (who
///   defines it), `evidence` (lines of text) and `transactions`, the transactions that the evidence
///   names. Each of these has a `name` (`T3`) and the fields of an operation.
///
/// A level that holds has `states`, the number of states that the search visited. It is null if
/// there was no search, or if a stronger level implies this one.
///
/// An inconclusive level has a `reason`, and `"nothing-tested": true` if the history has nothing to
/// check. For `linearizable` it may also have:
///
/// - `key`, and `explained`: how many answers on that key are certainly correct.
/// - `next`: the operation whose answer comes next.
/// - `open`: how many operations are in flight at that time.
///
/// A violated level has fields that depend on the level. For `linearizable`:
///
/// - `key`, and `explained` as above.
/// - `culprit`: the first answer that no order of operations explains.
/// - `instead`: the answers that were possible. With `no-other`, these are all.
/// - `story`: other operations that rule out the culprit's answer, as few as the search could find.
/// - `late`: whether the story starts late, after earlier operations that may have left one of
///   several states.
/// - `of-values`: whether the story has all operations on certain values.
/// - `origin`: where the answer's `value` comes from if no operation can have written it by then.
///   `asked` is `nobody`; or `later` or `failed`, with the `line` of the operation that wrote it.
///   Or it is `missing`: the answer lacks the `value`, which that `line` put there.
/// - `context`: operations from around that time that are not part of the contradiction.
///
/// For weaker levels of objects, and for `linearizable` if its explanation was interrupted:
///
/// - `pattern`: the name in the literature, if there is one.
/// - `gist`: what is wrong.
/// - `story`: operations that no history of the level contains together, as few as the search could
///   find.
/// - `culprit`: the one of them with the wrong answer, or null.
/// - `clashes`, for `session-guarantees`: sets of `guarantees` that hold one by one but not
///   together, each with a `story` of its own.
///
/// For levels of transactions: `anomaly`, the name of the most serious one that the level forbids.
///
/// An operation has `process`, `operation`, `answer`, `invoked` and `returned`. The last two have
/// `line`, `order` (index among the events of clients, from 0) and `time` (in nanoseconds, if the
/// history has times).
pub fn checked_json(all: &[Checked], interrupted: bool) -> Value {
    let files: Vec<Value> = all.iter().map(file_json).collect();
    json!({ "check": 1, "files": files, "interrupted": interrupted })
}

fn file_json(checked: &Checked) -> Value {
    match &checked.judged {
        Ok(judged) => {
            let found = &judged.found;
            let mut file = json!({
                "name": checked.name,
                "format": judged.format,
                "model": judged.model,
                "operations": judged.outcomes.total(),
                "outcomes": { "ok": judged.outcomes.ok, "failed": judged.outcomes.failed, "unknown": judged.outcomes.unknown },
                "keys": found.keys,
                "level": found.asked,
                "strongest": found.strongest,
                "findings": found.levels.iter().map(finding_json).collect::<Vec<_>>(),
            });
            if !judged.notes.is_empty() {
                file["notes"] = json!(judged.notes);
            }
            if !found.anomalies.is_empty() {
                file["anomalies"] = found.anomalies.iter().map(anomaly_json).collect();
            }
            file
        }
        Err(wrong) => {
            let error = |wrong: &Wrong| json!({ "line": wrong.line, "given": wrong.given, "allowed": wrong.allowed });
            json!({ "name": checked.name, "errors": wrong.iter().map(error).collect::<Vec<_>>() })
        }
    }
}

fn finding_json(finding: &Finding) -> Value {
    let level = finding.level;
    match &finding.verdict {
        Judged::Holds { states } => json!({ "level": level, "verdict": "holds", "states": states }),
        Judged::Undecided { key, why, reached: Some(Reached { explained, next, open }) } => json!({
            "level": level,
            "verdict": "inconclusive",
            "key": key,
            "reason": why,
            "explained": explained,
            "next": next.as_ref().map(Act::json),
            "open": open,
        }),
        Judged::Undecided { why, .. } if finding.verdict.is_untested() => {
            json!({ "level": level, "verdict": "inconclusive", "reason": why, "nothing-tested": true })
        }
        Judged::Undecided { why, .. } => json!({ "level": level, "verdict": "inconclusive", "reason": why }),
        Judged::Violated(Violation::Contradiction(found)) => json!({
            "level": level,
            "verdict": "violated",
            "key": found.key,
            "explained": found.explained,
            "culprit": found.culprit.json(),
            "instead": found.instead,
            "no-other": found.no_other,
            "late": found.late,
            "of-values": found.of_values,
            "origin": found.origin.as_ref().map(origin_json),
            "story": acts(&found.story),
            "context": acts(&found.context),
        }),
        Judged::Violated(Violation::Exclusion(found)) => json!({
            "level": level,
            "verdict": "violated",
            "pattern": found.pattern,
            "gist": found.gist,
            "culprit": found.culprit.as_ref().map(Act::json),
            "story": acts(&found.story),
            "clashes": found.clashes.iter().map(clash_json).collect::<Vec<_>>(),
        }),
        Judged::Violated(Violation::Anomaly(name)) => json!({ "level": level, "verdict": "violated", "anomaly": name }),
    }
}

fn origin_json(origin: &Origin) -> Value {
    match origin {
        Origin::Nobody { value } => json!({ "value": value, "asked": "nobody" }),
        Origin::Later { value, line } => json!({ "value": value, "asked": "later", "line": line }),
        Origin::Missing { value, line } => json!({ "value": value, "asked": "missing", "line": line }),
        Origin::Failed { value, line } => json!({ "value": value, "asked": "failed", "line": line }),
    }
}

fn clash_json(clash: &Clash) -> Value {
    json!({ "guarantees": clash.guarantees, "story": acts(&clash.story) })
}

fn anomaly_json(anomaly: &Anomaly) -> Value {
    let transaction = |(name, act): &(String, Act)| {
        let mut json = act.json();
        json["name"] = json!(name);
        json
    };
    json!({
        "name": anomaly.name,
        "gist": anomaly.gist,
        "source": anomaly.source,
        "evidence": anomaly.evidence,
        "transactions": anomaly.transactions.iter().map(transaction).collect::<Vec<_>>(),
    })
}

fn acts(all: &[Act]) -> Value {
    all.iter().map(Act::json).collect()
}

impl Act {
    fn json(&self) -> Value {
        json!({
            "process": self.process,
            "operation": self.asked,
            "answer": self.answer,
            "invoked": self.from.json(),
            "returned": self.to.map(Spot::json),
        })
    }
}

impl Spot {
    fn json(self) -> Value {
        json!({ "line": self.line, "order": self.order, "time": self.time })
    }
}

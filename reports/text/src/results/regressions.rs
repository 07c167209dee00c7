//! The result of `regress`: saved cases, each replayed and compared with what it expects.

use serde_json::{Value, json};
use shaketable_verdicts::result::{Facts, combine, judge};

use super::checks::Checklist;
use super::replay::{Expects, Replayed};
use super::summary::Outcome;
use crate::Exit;
use crate::invocation::command;
use crate::text::synopsis::Synopsis;

/// The result of replaying saved cases.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Regressions {
    /// Version of the program.
    pub version: String,
    /// The cases that were replayed. Invariant: each has a recorded run to compare with.
    pub cases: Vec<Case>,
    /// Number of cases to replay. Greater than the number of `cases` after an interrupt.
    pub asked: u64,
}

/// A saved case that was replayed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Case {
    /// The result of the replay.
    pub replayed: Replayed,
    /// The case's file, quoted for a shell.
    pub path: String,
    /// The page of an unexpected violation, if one was written.
    pub page: Option<String>,
    /// The short description of a protocol's run, if it was traced for that page.
    pub synopsis: Option<Synopsis>,
}

/// Description of a saved case, without a replay.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Kept {
    /// The case's file.
    pub case: String,
    /// The protocol, with its planted bug if it has one.
    pub protocol: String,
    /// Signature of the violation that the case reproduces, or reproduced before it was fixed.
    pub signature: String,
    /// The expected result.
    pub expects: Expects,
    /// Number of nodes.
    pub nodes: u64,
    /// Number of faults.
    pub faults: u64,
    /// Number of scripted operations. `None` if clients draw their operations at random.
    pub operations: Option<u64>,
    /// Version of the program that recorded the case.
    pub version: String,
}

impl Case {
    /// Creates a case that has no page yet.
    pub fn new(replayed: Replayed, path: String) -> Case {
        Case { replayed, path, page: None, synopsis: None }
    }

    /// Exit status of the program if this is the only case. A case that expects a violation fails
    /// when it passes: either a planted bug is no longer caught, or a real bug is fixed, and
    /// someone should record that.
    pub fn exit(&self) -> Exit {
        self.outcome().exit()
    }

    pub(super) fn outcome(&self) -> Outcome {
        judge(self.replayed.case_replay().map(Facts::from).unwrap_or_default())
    }

    /// Command that replays the case.
    pub fn reproduce(&self) -> String {
        command(&format!("replay {}", self.path))
    }
}

impl Regressions {
    /// Exit status of the program: the most serious one among the cases. An interrupt takes
    /// precedence over them. Without any case, nothing was tested.
    pub fn exit(&self) -> Exit {
        combine(self.cases.iter().map(Case::outcome), self.is_interrupted()).exit()
    }

    pub(crate) fn is_interrupted(&self) -> bool {
        (self.cases.len() as u64) < self.asked
    }
}

/// The result as JSON. Each case has these fields:
///
/// - `name`, `protocol`, `seed`, `result`, `ok`, `verdict`, `digest`, `reproduce`
/// - `expected`: `violation` or `pass`
/// - `signature`: of the recorded violation
/// - `faithful`: `exact`, `by-meaning`, `amiss`, `parted`
pub fn regressions_json(regressions: &Regressions) -> Value {
    json!({
        "v": 1,
        "tool": regressions.version,
        "exit": regressions.exit().code(),
        "interrupted": regressions.is_interrupted(),
        "asked": regressions.asked,
        "cases": regressions.cases.iter().map(case_json).collect::<Vec<_>>(),
    })
}

impl Checklist {
    /// Adds the names of the cases that have used their stored settings, each with the reason.
    #[must_use]
    pub fn with_stored_settings(mut self, cases: impl IntoIterator<Item = (String, &'static str)>) -> Checklist {
        for (name, reason) in cases {
            self.stored_settings.insert(name, reason);
        }
        self
    }

    pub fn stored_settings_note(&self, case: &Case) -> Option<String> {
        let name = &case.replayed.scenario;
        self.stored_settings.get(name).map(|reason| format!("{name} used its stored settings ({reason})"))
    }

    /// [`regressions_json()`], with the field `stored-settings` in each case that has used them.
    pub fn regressions_json(&self, regressions: &Regressions) -> Value {
        let mut json = regressions_json(regressions);
        for (index, case) in regressions.cases.iter().enumerate() {
            if let Some(reason) = self.stored_settings.get(&case.replayed.scenario) {
                json["cases"][index]["stored-settings"] = json!(reason);
            }
        }
        json
    }
}

pub(crate) fn case_json(case: &Case) -> Value {
    let replayed = &case.replayed;
    let past = replayed.recorded.as_ref();
    json!({
        "name": replayed.scenario,
        "protocol": replayed.protocol,
        "seed": replayed.seed,
        "expected": past.map(|past| expected(past.expects)),
        "signature": past.map(|past| &past.signature),
        "result": replayed.judgement().name().replace(' ', "-"),
        "ok": case.exit() == Exit::Pass,
        "verdict": replayed.verdict,
        "digest": format!("{:016x}", replayed.digest),
        "faithful": past.map(|past| past.faithful.json()),
        "reproduce": case.reproduce(),
    })
}

/// Descriptions of saved cases as JSON.
pub fn kept_json(cases: &[Kept]) -> Value {
    let case = |case: &Kept| {
        json!({
            "name": case.case,
            "protocol": case.protocol,
            "signature": case.signature,
            "expected": expected(case.expects),
            "nodes": case.nodes,
            "faults": case.faults,
            "operations": case.operations,
            "version": case.version,
        })
    };
    json!({ "v": 1, "cases": cases.iter().map(case).collect::<Vec<_>>() })
}

fn expected(expects: Expects) -> &'static str {
    match expects {
        Expects::Violation => "violation",
        Expects::Pass => "pass",
    }
}

//! The data of a triage report that a sweep's or a hunt's result has no fields for.

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};
use shaketable_sim::result::Coverage;

use super::checks::{Check, CheckResult};
use crate::stored::triage::lacks_cause;

/// Begins the comment in which a report lists its failures. The version and a JSON array follow.
const INDEX: &str = "<!-- shaketable-failures ";
const INDEX_VERSION: &str = "1";

/// The failures, properties and binaries of a sweep or a hunt.
#[derive(Default)]
pub struct Triage {
    /// The failures, one for each key.
    pub failures: Vec<Failure>,
    /// The failures to compare with. `None` if there is no baseline.
    pub baseline: Option<Vec<KnownFailure>>,
    /// The scenarios whose properties are listed.
    pub scenarios: Vec<TriagedScenario>,
}

/// Identifies a failure across commands.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FailureId {
    /// The protocol or, for programs, the path of the scenario.
    pub system: String,
    /// The signature of the violation.
    pub signature: String,
    /// The message of a crash or a failed test, or the service that has not recovered, if any.
    pub cause: String,
}

/// All failing runs with one key.
pub struct Failure {
    /// The key.
    pub key: FailureId,
    /// Whether its scenario expects a violation.
    pub is_expected: bool,
    /// The number of runs.
    pub runs: u64,
    /// The number of events of the example.
    pub events: u64,
    /// A short run.
    pub example: ExampleRun,
}

/// A run that a report refers to.
#[derive(Clone)]
pub struct ExampleRun {
    /// The seed.
    pub seed: u64,
    /// The command that repeats it.
    pub reproduce: String,
    /// The path of its page, if one was written.
    pub page: Option<String>,
}

/// A failure in the baseline.
pub struct KnownFailure {
    /// The key.
    pub key: FailureId,
    /// The path of the case or the report.
    pub path: String,
    /// The type of that file.
    pub source: Source,
}

/// The type of a baseline file. If several list a failure, the first type decides its status.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Source {
    /// A case that expects the violation.
    OpenCase,
    /// A case that expects a pass, because its bug was fixed.
    FixedCase,
    /// An earlier report.
    Report,
}

/// How a failure relates to the baseline, the most urgent first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Status {
    Regressed,
    New,
    Known,
}

/// The results of one scenario.
pub struct TriagedScenario {
    /// The path of the scenario.
    pub name: String,
    /// The [`FailureId::system`] of its failures.
    pub system: String,
    /// The number of runs.
    pub runs: u64,
    /// The simulator's own checks, with their results.
    pub checks: Vec<(Check, CheckResult)>,
    /// The coverage, which includes the properties that programs report.
    pub coverage: Coverage,
    /// Each run that increased the coverage, counted from 1, with the coverage points until then.
    pub growth: Vec<(u64, u64)>,
    /// A run that passed.
    pub passing: Option<ExampleRun>,
    /// A run that satisfied each reported property.
    pub satisfying: BTreeMap<String, ExampleRun>,
    /// A run that violated each property or signature, unless a [`Failure`] has one.
    pub violating: BTreeMap<String, ExampleRun>,
    /// The images, executables and scripts.
    pub binaries: Vec<Binary>,
}

/// An image, an executable or a script.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Binary {
    /// The path, or `image NAME`.
    pub name: String,
    /// The package or module with its version, if it is known.
    pub version: Option<String>,
    /// The SHA-256 hash.
    pub sha256: String,
}

impl FailureId {
    /// Returns whether this key of a baseline stands for a failure.
    fn matches(&self, other: &FailureId) -> bool {
        // A scenario has a longer path if the command ran in a parent directory.
        let [one, two] = [self, other].map(|key| Path::new(key.system.trim_start_matches("./")));
        let has_same_cause = lacks_cause(&self.signature, &self.cause) || self.cause == other.cause;
        self.signature == other.signature && has_same_cause && (one.ends_with(two) || two.ends_with(one))
    }

    /// Reads the failures of a report in HTML or Markdown. Returns `None` if it has no list.
    ///
    /// # Errors
    /// If the list is invalid: its line number and the reason.
    pub fn read_index(report: &str) -> Option<Result<Vec<FailureId>, (usize, String)>> {
        // The list follows all text that is quoted from logs.
        let lists = (1..).zip(report.lines()).filter_map(|(at, line)| Some((at, line.trim().strip_prefix(INDEX)?)));
        let (number, line) = lists.last()?;
        let keys = match line.trim_end_matches("-->").split_once(' ') {
            Some((INDEX_VERSION, json)) => serde_json::from_str(json).map_err(|error| error.to_string()),
            _ => Err(format!("only version {INDEX_VERSION} is supported")),
        };
        Some(keys.map_err(|why| (number, why)))
    }
}

impl Triage {
    /// Adds a failure, or merges it into one with the same key.
    pub fn add(&mut self, mut new: Failure) {
        match self.failures.iter_mut().find(|old| old.key == new.key && old.is_expected == new.is_expected) {
            None => self.failures.push(new),
            Some(old) => {
                if (new.example.page.is_none(), new.events) < (old.example.page.is_none(), old.events) {
                    std::mem::swap(old, &mut new);
                }
                old.runs += new.runs;
            }
        }
    }

    pub fn unexpected(&self) -> impl Iterator<Item = &Failure> {
        self.failures.iter().filter(|failure| !failure.is_expected)
    }

    /// Returns the status of a failure and the file that lists it, if there is a baseline.
    pub fn status(&self, key: &FailureId) -> Option<(Status, Option<&str>)> {
        let known = self.baseline.as_ref()?.iter().filter(|known| known.key.matches(key));
        Some(match known.min_by_key(|known| known.source) {
            None => (Status::New, None),
            Some(known) if known.source == Source::FixedCase => (Status::Regressed, Some(&known.path)),
            Some(known) => (Status::Known, Some(&known.path)),
        })
    }

    /// Returns the failures of earlier reports that did not occur.
    pub fn absent(&self) -> impl Iterator<Item = &KnownFailure> {
        let reported = self.baseline.iter().flatten().filter(|known| known.source == Source::Report);
        reported.filter(|known| self.failures.iter().all(|failure| !known.key.matches(&failure.key)))
    }

    /// Returns `1 new, 0 regressed, 2 known`, if there are failures and a baseline.
    pub fn counts(&self) -> Option<String> {
        let all: Vec<_> = self.unexpected().filter_map(|failure| self.status(&failure.key)).collect();
        let [new, regressed, known] = [Status::New, Status::Regressed, Status::Known]
            .map(|wanted| all.iter().filter(|(status, _)| *status == wanted).count());
        (!all.is_empty()).then(|| format!("{new} new, {regressed} regressed, {known} known"))
    }

    /// Returns the comment that [`FailureId::read_index`] reads. No text can end it early.
    pub fn index(&self) -> String {
        let keys: Vec<_> = self.unexpected().map(|failure| &failure.key).collect();
        let json = serde_json::to_string(&keys).expect("keys are plain data");
        let json = json.replace('<', "\\u003c").replace('>', "\\u003e").replace("--", "\\u002d\\u002d");
        format!("{INDEX}{INDEX_VERSION} {json} -->\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stored::triage::CRASH;

    fn key(system: &str, cause: &str) -> FailureId {
        FailureId { system: system.into(), signature: "log/x".into(), cause: cause.into() }
    }

    #[test]
    fn any_text_survives_the_index() {
        let (key, mut triage) = (key("a.toml", "--> <script>\n\\--- \"é\""), Triage::default());
        let example = ExampleRun { seed: 0, reproduce: String::new(), page: None };
        triage.add(Failure { key: key.clone(), is_expected: false, runs: 1, events: 1, example });
        let index = triage.index();
        assert_eq!(index.matches(['<', '>', '\n']).count(), 3);
        assert_eq!(FailureId::read_index(&format!("{INDEX}1 [] -->\n{index}")), Some(Ok(vec![key])));
        assert!(matches!(FailureId::read_index(&format!("\n{INDEX}2 [] -->")), Some(Err((2, _)))));
    }

    #[test]
    fn keys_match_from_another_directory_but_not_for_another_system_or_cause() {
        let own = key("etcd/s.toml", "panic");
        assert!(own.matches(&key("./s.toml", "panic")) && own.matches(&key("/x/etcd/s.toml", "panic")));
        assert!(!own.matches(&key("nats/s.toml", "panic")) && !own.matches(&key("etcd/s.toml", "")));
        let crash = |cause| FailureId { signature: CRASH.into(), ..key("s.toml", cause) };
        assert!(key("s.toml", "").matches(&own) && !crash("").matches(&crash("panic")));
        assert!(!key("raft", "").matches(&key("raft/votes-twice", "")));
    }
}

//! The result of `replay`: one run, and how it compares with the recorded one.

use serde_json::{Value, json};
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::result::Checkpoint;
pub use shaketable_verdicts::result::Judgement;
use shaketable_verdicts::result::{CaseReplay, Facts, RunVerdict, judge};

use super::nondeterminism::Split;
use super::replay_match::Faithful;
use crate::Exit;
use crate::text::lanes::Bar;

/// The result of a single run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Replayed {
    /// The file of the scenario or saved case.
    pub scenario: String,
    /// The protocol, with its planted bug if it has one.
    pub protocol: String,
    /// The seed.
    pub seed: u64,
    /// The verdict.
    pub verdict: Verdict,
    /// Digest of all events and effects.
    pub digest: u64,
    /// Number of events.
    pub events: u64,
    /// End of the run, in true time.
    pub end: Instant,
    /// Faults that were active when the violation was seen, or else the last faults before it, one
    /// a line.
    pub faults: Vec<String>,
    /// The operations that contradict each other. Empty unless the history is not linearizable and
    /// an explanation was requested.
    pub operations: Vec<Bar>,
    /// The recorded run, if this is a saved case.
    pub recorded: Option<Past>,
    /// Where a repetition of the run diverged from it, if it did.
    pub wavering: Option<Split>,
}

/// The recorded run, and how the replay compares with it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Past {
    /// Signature of the recorded violation.
    pub signature: String,
    /// The expected result of a replay.
    pub expects: Expects,
    /// Digest of the recorded run.
    pub digest: u64,
    /// Version of the program that recorded the run, if it is not this one.
    pub other_version: Option<String>,
    /// How much of the recorded run the replay reproduced.
    pub faithful: Faithful,
    /// Where the replay diverged from the recorded run, if it did.
    pub left: Option<Left>,
}

impl Past {
    /// A run that lacks a part of the recording has diverged somewhere, unless that part is the
    /// cause of its violation.
    pub(crate) fn has_other_cause(&self) -> bool {
        self.left.is_none() && !self.faithful.unmatched().0.is_empty()
    }
}

/// The expected result of replaying a saved case.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Expects {
    /// The recorded violation: the bug is still there.
    Violation,
    /// A pass: the bug is fixed.
    Pass,
}

/// Where a replay diverged: between two checkpoints, events whose digests were recorded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Left {
    /// The last checkpoint with equal digests. `None` if they differ from the beginning.
    pub after: Option<Checkpoint>,
    /// The first checkpoint with different digests. `None` if there is none before the end.
    pub before: Option<Checkpoint>,
    /// The first event between the two checkpoints, as a line of the new run's trace.
    pub event: Option<String>,
}

impl Replayed {
    /// Compares the replay with the recorded run.
    pub fn judgement(&self) -> Judgement {
        match self.case_replay() {
            Some(replay) => replay.comparison(),
            None if self.wavering.is_some() => Judgement::Nondeterministic,
            None => Judgement::Alone,
        }
    }

    /// Exit status for the verdict of the run, whatever its file expects. The command also requires
    /// the evidence for a pass, which this type does not hold.
    pub fn exit(&self) -> Exit {
        judge(Facts { expected: None, ..self.facts() }).exit()
    }

    /// Returns what decides the result, if this is a saved case.
    pub fn case_replay(&self) -> Option<CaseReplay> {
        let past = self.recorded.as_ref()?;
        let has_signature = match &self.verdict {
            Verdict::Violation(violation) => without_line(&violation.signature()) == without_line(&past.signature),
            _ => false,
        };
        Some(CaseReplay {
            verdict: run_verdict(&self.verdict),
            expects_violation: past.expects == Expects::Violation,
            is_same_failure: has_signature && !past.has_other_cause(),
            is_faithful: past.faithful.is_faithful(),
            is_nondeterministic: self.wavering.is_some(),
        })
    }

    fn facts(&self) -> Facts {
        let alone = Facts { is_nondeterministic: self.wavering.is_some(), ..run_verdict(&self.verdict).into() };
        self.case_replay().map_or(alone, Facts::from)
    }
}

/// The result as JSON. The keys that `regress run` also has mean the same.
pub fn replayed_json(replayed: &Replayed) -> Value {
    let past = replayed.recorded.as_ref();
    json!({
        "exit": replayed.exit().code(),
        "name": replayed.scenario,
        "protocol": replayed.protocol,
        "seed": replayed.seed,
        "signature": past.map(|past| &past.signature),
        "result": replayed.judgement().name().replace(' ', "-"),
        "verdict": replayed.verdict,
        "faults": replayed.faults,
        "digest": format!("{:016x}", replayed.digest),
        "events": replayed.events,
        "end": replayed.end,
        "faithful": past.map(|past| past.faithful.json()),
    })
}

/// The signature, without the line number if it is a panic: that changes with every edit above it.
fn without_line(signature: &str) -> &str {
    match signature.rsplit_once(':') {
        Some((file, line)) if signature.starts_with("panic/") && line.parse::<u32>().is_ok() => file,
        _ => signature,
    }
}

/// Returns a verdict without its details.
pub fn run_verdict(verdict: &Verdict) -> RunVerdict {
    match verdict {
        Verdict::Pass => RunVerdict::Pass,
        Verdict::Violation(_) => RunVerdict::Violation,
        Verdict::Inconclusive(_) => RunVerdict::Inconclusive,
        Verdict::AssumptionExceeded(_) => RunVerdict::AssumptionExceeded,
    }
}

//! Counterexamples: histories that are not linearizable, explained to people.

use std::fmt::Display;

use crate::base::id::Key;
use crate::base::time::Instant;
use crate::spec::Spec;
use crate::spec::history::{Operation, Outcome};

/// Maximum number of lines of an explanation.
const MAX_LINES: usize = 12;

/// Maximum number of characters shown of a result.
const MAX_SHOWN: usize = 60;

/// Why a history is not linearizable: the first return that cannot be linearized.
#[derive(Clone, Debug)]
pub struct Counterexample<S: Spec> {
    /// The key.
    pub key: Key,
    /// Number of returns on that key before the culprit's; the history up to there is linearizable.
    /// If its [parts](Spec::part) were checked separately, this and everything else is about one
    /// part.
    pub explained: usize,
    /// The operation that returned then. There is no moment at which it can have had this result.
    pub culprit: Operation<S>,
    /// Results that it could have had instead, as far as they were searched for. They differ from
    /// each other.
    pub answers: Vec<S::Ret>,
    /// Whether there are no other results.
    pub all_answers: bool,
    /// The other operations that matter, in the order of their invocations, and as few as were
    /// found.
    ///
    /// Together with the culprit's, their outcomes contradict each other, whatever the outcomes of
    /// the omitted operations. If `from` is set, operations that had returned by then are excepted.
    pub story: Vec<Operation<S>>,
    /// The order of the return at which the story begins, if it begins late.
    ///
    /// - The operations that had returned by then are over; those that were invoked before may be.
    ///   Together they left the object in some state.
    /// - The operations of the story were all invoked later.
    pub from: Option<u32>,
    /// Whether the story is about a few values of a [buffer](crate::spec::Footprint::Passes) and
    /// omits operations on other values. The contradiction then holds as long as no omitted
    /// operation put these values in or took them out.
    pub of_values: bool,
}

impl<S: Spec> Counterexample<S> {
    /// Returns the kind of operation that cannot be linearized, by the name that people see: `get`,
    /// `read`, `add`.
    pub fn kind(&self) -> String {
        let shown = self.culprit.op.to_string();
        shown.split_whitespace().next().unwrap_or_default().to_owned()
    }

    /// Returns when the violation became certain, by true time: when the culprit returned.
    pub fn at(&self) -> Instant {
        match &self.culprit.outcome {
            Outcome::Ok { returned, .. } => returned.at,
            Outcome::Failed | Outcome::Unknown => self.culprit.invoked.at,
        }
    }

    /// Returns the explanation, a dozen lines at most: the culprit, then the operations that matter
    /// in the order of their invocations. If there are many, only the latest are shown.
    pub fn tell(&self) -> Vec<String> {
        let mut lines = vec![format!("{}   not linearizable{}", describe_operation(&self.culprit), self.instead())];
        let hidden = if self.story.len() < MAX_LINES { 0 } else { self.story.len() - (MAX_LINES - 2) };
        if hidden > 0 {
            lines.push(format!("… {hidden} earlier operations on {} omitted:", self.key));
        }
        lines.extend(self.story[hidden..].iter().map(describe_operation));
        lines
    }

    /// Describes what the culprit could have returned instead.
    fn instead(&self) -> String {
        let Some((last, others)) = self.answers.split_last() else {
            return String::new();
        };
        let returned = match &self.culprit.outcome {
            Outcome::Ok { ret, .. } => format!("returned {}, ", shortened(ret)),
            Outcome::Failed | Outcome::Unknown => String::new(),
        };
        let others: Vec<String> = others.iter().map(shortened).collect();
        let others = if others.is_empty() { String::new() } else { format!("{} or ", others.join(", ")) };
        let example = if self.all_answers { "" } else { "e.g. " };
        format!(": {returned}expected {example}{others}{}", shortened(last))
    }
}

/// Describes an operation, its outcome and its time on one line.
pub fn describe_operation<S: Spec>(operation: &Operation<S>) -> String {
    let Operation { id, op, invoked, outcome, .. } = operation;
    match outcome {
        Outcome::Ok { ret, returned } => format!("{id} {op} → {}   {} … {}", shortened(ret), invoked.at, returned.at),
        Outcome::Failed => format!("{id} {op} → failed   {} …", invoked.at),
        Outcome::Unknown => format!("{id} {op} → unknown   {} …", invoked.at),
    }
}

/// Shows a result, without its middle if it is long.
fn shortened(answer: &impl Display) -> String {
    let text: Vec<char> = answer.to_string().chars().collect();
    if text.len() <= MAX_SHOWN {
        return text.into_iter().collect();
    }
    let (head, tail) = (&text[..MAX_SHOWN / 2 - 1], &text[text.len() - (MAX_SHOWN / 2 - 2)..]);
    head.iter().chain(&[' ', '…', ' ']).chain(tail).collect()
}

//! How much of a recorded run a replay reproduced.
//!
//! - A run with the recorded digest is the recorded run.
//! - Any other run is compared by meaning, ignoring everything in between: the faults and
//!   operations of the plan, and the messages between nodes (by sender, receiver, kind and epoch).

use serde_json::{Value, json};

use crate::text::{counted, grouped};

/// How closely a replay matches the recorded run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Faithful {
    /// The digests are equal: it is the recorded run.
    Exactly,
    /// It is a different run that reproduced these parts of the recorded one.
    ByMeaning(Matches),
    /// It is a different run, and nothing was recorded to compare it with.
    Unknown,
}

/// The parts of the recorded run that a different run reproduced.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Matches {
    /// Faults that had an effect in both runs.
    pub faults: Share,
    /// Scripted operations that were invoked in both runs.
    pub operations: Share,
    /// Messages that were sent in both runs.
    pub messages: Share,
    /// Parts that are missing and should not be, one a line. If there are none, the replay followed
    /// the recorded run up to the point where the changed code itself behaves differently.
    pub amiss: Vec<String>,
    /// Parts that are missing and may be: messages near the end, where a change of the code shows.
    pub parted: Vec<String>,
}

/// A number of reproduced items, out of those recorded.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Share {
    /// Items that were reproduced.
    pub met: u64,
    /// Items that were recorded.
    pub of: u64,
}

impl Faithful {
    /// Whether the verdict of the replay says something about the recorded run.
    pub fn is_faithful(&self) -> bool {
        match self {
            Faithful::Exactly => true,
            Faithful::ByMeaning(matches) => matches.amiss.is_empty(),
            Faithful::Unknown => false,
        }
    }

    /// Short form for a table.
    pub(crate) fn brief(&self) -> String {
        match self {
            Faithful::Exactly => "exactly".to_owned(),
            Faithful::ByMeaning(matches) => matches.shares().unwrap_or_else(|| "nothing to compare".to_owned()),
            Faithful::Unknown => "unknown".to_owned(),
        }
    }

    /// Sentence for a report.
    pub(crate) fn sentence(&self) -> String {
        match self {
            Faithful::Exactly => "exact: the digest matches the recorded one".to_owned(),
            Faithful::ByMeaning(matches) => match matches.shares() {
                Some(shares) => format!("semantic: {shares} reproduced"),
                None => "semantic: nothing to compare".to_owned(),
            },
            Faithful::Unknown => "unknown: the case has no recording to compare with".to_owned(),
        }
    }

    /// The missing parts: those that should not be missing, and those that may be.
    pub(crate) fn unmatched(&self) -> (&[String], &[String]) {
        match self {
            Faithful::ByMeaning(matches) => (&matches.amiss, &matches.parted),
            Faithful::Exactly | Faithful::Unknown => (&[], &[]),
        }
    }

    /// The match as JSON: `exact`, `by-meaning` (null, or `[met, recorded]` for each kind),
    /// `amiss`, `parted`.
    pub(crate) fn json(&self) -> Value {
        let by_meaning = match self {
            Faithful::ByMeaning(Matches { faults, operations, messages, .. }) => json!({
                "faults": [faults.met, faults.of],
                "operations": [operations.met, operations.of],
                "messages": [messages.met, messages.of],
            }),
            Faithful::Exactly | Faithful::Unknown => Value::Null,
        };
        let (amiss, parted) = self.unmatched();
        json!({ "exact": *self == Faithful::Exactly, "by-meaning": by_meaning, "amiss": amiss, "parted": parted })
    }
}

impl Matches {
    /// Whether everything was reproduced, up to the last message.
    pub fn is_complete(&self) -> bool {
        self.amiss.is_empty() && self.parted.is_empty()
    }

    /// The shares `3 of 3 faults, 2 of 2 operations, 99 of 99 messages`, without kinds of which
    /// nothing was recorded.
    fn shares(&self) -> Option<String> {
        let share = |share: &Share, noun| {
            (share.of > 0).then(|| format!("{} of {}", grouped(share.met), counted(share.of, noun)))
        };
        let shares: Vec<String> =
            [share(&self.faults, "fault"), share(&self.operations, "operation"), share(&self.messages, "message")]
                .into_iter()
                .flatten()
                .collect();
        (!shares.is_empty()).then(|| shares.join(", "))
    }
}

//! What distinguishes the failures of programs that have one signature.

use std::fmt;
use std::sync::Arc;

use shaketable_sim::result::Diagnosis;
use shaketable_text::counted;
use shaketable_verdicts::suite::Test;

/// The cause of a violation of programs. Reports and stored data have its text.
#[derive(Clone, Default, Debug)]
pub struct Cause {
    pub needed_fault: Option<NeededFault>,
    pub detail: Option<Detail>,
    /// The lines from which a message was chosen, without their values. They are not printed.
    pub lines: Vec<String>,
}

/// A kind of fault that a failure needs, and under which a system may be meant to fail.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NeededFault {
    Clock,
    ChangedAddress,
    UnsyncedStartup,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Detail {
    /// The words of a program, a test or a check, without the parts that vary between runs.
    Message(String),
    Suite(SuiteCause),
}

impl NeededFault {
    pub(crate) fn text(self) -> &'static str {
        match self {
            NeededFault::Clock => "a clock fault",
            NeededFault::ChangedAddress => "a changed address",
            NeededFault::UnsyncedStartup => "an unsynced start-up",
        }
    }
}

impl Cause {
    pub fn new(detail: Detail) -> Cause {
        Cause { detail: Some(detail), ..Cause::default() }
    }

    /// Returns the cause of a run's violation.
    pub fn of(diagnosis: &Diagnosis) -> Option<&Cause> {
        diagnosis.cause.as_ref()?.downcast_ref()
    }

    /// Makes it the cause of a run's violation.
    pub fn report(self, diagnosis: &mut Diagnosis) {
        diagnosis.cause = Some(Arc::new(self));
    }

    pub fn in_suite(&self) -> Option<&SuiteCause> {
        if let Some(Detail::Suite(cause)) = &self.detail { Some(cause) } else { None }
    }

    /// Returns whether this known cause stands for one that was found. Without a message, that of a
    /// suite stands for each failure of its test at one of its requests.
    pub(crate) fn covers(&self, found: &Cause) -> bool {
        let is_wider = |(known, found): (&SuiteCause, &SuiteCause)| {
            let is_same_test = (&known.test, known.is_indirect) == (&found.test, found.is_indirect);
            known.message.is_none() && is_same_test && known.occasion.overlaps(&found.occasion)
        };
        // Only the text of a known cause is stored, and a program may print any message.
        self.to_string() == found.to_string()
            || (self.needed_fault == found.needed_fault && self.in_suite().zip(found.in_suite()).is_some_and(is_wider))
    }

    /// Returns the parts that may quote a program.
    pub fn texts_mut(&mut self) -> Vec<&mut String> {
        let mut texts = Vec::from_iter(&mut self.lines);
        match &mut self.detail {
            None => {}
            Some(Detail::Message(message)) => texts.push(message),
            Some(Detail::Suite(SuiteCause { test, occasion, message, .. })) => {
                texts.extend(message);
                if let Test::Named(name) = test {
                    texts.push(name);
                }
                if let Occasion::LostResponse(kinds) | Occasion::Refusal(kinds) | Occasion::Repetition(kinds) = occasion
                {
                    texts.push(kinds);
                }
            }
        }
        texts
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(fault) = self.needed_fault {
            write!(f, "{}{}", fault.text(), if self.detail.is_some() { ": " } else { "" })?;
        }
        match &self.detail {
            None => Ok(()),
            Some(Detail::Message(message)) => f.write_str(message),
            Some(Detail::Suite(cause)) => cause.fmt(f),
        }
    }
}

/// The cause of a suite's failure. Saved cases find their test through it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SuiteCause {
    pub test: Test,
    pub occasion: Occasion,
    /// Whether the fault has hit a request of another test.
    pub is_indirect: bool,
    /// See [`variant`](super::requests::variant).
    pub variant: Option<String>,
    /// Without its values and backticks. Only a violation at a request has one.
    pub message: Option<String>,
}

/// When a test fails. The texts are kinds of requests.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Occasion {
    LostResponse(String),
    Refusal(String),
    /// The test passes after a lost response, but repeats its writes, as in a second attempt.
    Repetition(String),
    /// A known failure must not waive a run in which further tests fail, so those are counted.
    AfterHeal {
        others: u64,
    },
}

/// Joins the kinds of requests that were resent together.
pub const TOGETHER: &str = " + ";

pub(crate) const VARIANT: &str = " (request ";
pub(crate) const MESSAGE: &str = ", with `";
pub(crate) const INDIRECT: &str = " in another test";
pub(crate) const REPETITION: &str = " repeats its writes when the response to `";
pub(crate) const AFTER_HEAL: &str = " still fails after the heal";

/// Returns a test as the subject of a sentence.
pub fn subject(test: &Test) -> String {
    match test {
        Test::Named(name) => format!("the test `{name}`"),
        Test::Whole => "the suite".to_owned(),
    }
}

impl fmt::Display for SuiteCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (test, place) = (subject(&self.test), if self.is_indirect { INDIRECT } else { "" });
        match &self.occasion {
            Occasion::LostResponse(kind) => write!(f, "{test} fails when the response to `{kind}` is lost{place}"),
            Occasion::Refusal(kind) => write!(f, "{test} fails when `{kind}` is refused{place}"),
            Occasion::Repetition(kind) => write!(f, "{test}{REPETITION}{kind}` is lost{place}"),
            Occasion::AfterHeal { others: 0 } => write!(f, "{test}{AFTER_HEAL}"),
            Occasion::AfterHeal { others } => write!(f, "{test}{AFTER_HEAL} (with {})", counted(*others, "other test")),
        }?;
        self.variant.iter().try_for_each(|variant| write!(f, "{VARIANT}{variant})"))?;
        self.message.iter().try_for_each(|message| write!(f, "{MESSAGE}{message}`"))
    }
}

impl Occasion {
    pub(crate) fn kinds(&self) -> Vec<&str> {
        match self {
            Occasion::LostResponse(kinds) | Occasion::Refusal(kinds) | Occasion::Repetition(kinds) => {
                kinds.split(TOGETHER).collect()
            }
            Occasion::AfterHeal { .. } => Vec::new(),
        }
    }

    /// Returns whether both have the same type of fault, and a kind of request in common.
    pub(crate) fn overlaps(&self, other: &Occasion) -> bool {
        let is_same_fault = std::mem::discriminant(self) == std::mem::discriminant(other);
        is_same_fault && self.kinds().iter().any(|kind| other.kinds().contains(kind))
    }
}

impl SuiteCause {
    pub fn new(test: Test, occasion: Occasion, is_indirect: bool) -> SuiteCause {
        SuiteCause { test, occasion, is_indirect, variant: None, message: None }
    }
}

//! The steps of a trial and of its control runs.

use shaketable_core::runtime::races::{Hold, Nth, RaceTrial};
use shaketable_sim::base::time::Span;
use shaketable_verdicts::races::{Control, Variant};

use super::recording::{Database, Recording, Request};

/// A later execution begins after the end of the usual trial, so its times differ even in seconds.
const LATER: Span = Span::millis(3_100);

/// Periodic jobs and delayed work are expected within this time.
const PATIENCE: Span = Span::secs(30);

/// The delay of each statement in the variants, which reveals the columns with durations.
const SLOW: Span = Span::millis(7);
const SLOWER: Span = Span::millis(310);

/// The indexes are those of the two requests.
#[derive(Clone)]
pub(super) enum Step {
    /// Wait until the application has stopped writing.
    Settle,
    Wait(Span),
    /// Read the tables. The first dump is the base of the others.
    Dump,
    /// All runs of the first request have been equal up to here.
    Snapshot,
    AdvanceSequences,
    Reseed,
    DelayStatements(Span),
    Hold(Nth),
    Send(usize),
    /// Wait until the statement is held, or the request has ended without it.
    AwaitHold(usize),
    /// Wait until the request has ended or is blocked, and release the statement.
    ReleaseAfter(usize),
    AwaitResponses,
}

#[derive(Clone)]
pub(crate) struct Script {
    /// The segment of the suite with which the first request begins.
    pub(super) position: u64,
    pub(super) requests: [Request; 2],
    pub(super) database: Database,
    pub(super) steps: Vec<Step>,
}

fn concurrent(hold: Option<&Hold>) -> Vec<Step> {
    use Step::{AwaitHold, AwaitResponses, ReleaseAfter, Send};
    let Some(Hold { is_of_second, statement }) = hold else { return vec![Send(0), Send(1), AwaitResponses] };
    let (held, other) = if *is_of_second { (1, 0) } else { (0, 1) };
    vec![Step::Hold(statement.clone()), Send(held), AwaitHold(held), Send(other), ReleaseAfter(other), AwaitResponses]
}

fn serial(first: usize, variant: Variant) -> Vec<Step> {
    use Step::*;
    let [one, other] = [first, 1 - first].map(|index| vec![Send(index), AwaitResponses]);
    let preparation = match variant {
        Variant::Same => Vec::new(),
        Variant::Later => vec![Reseed, AdvanceSequences, Wait(LATER), DelayStatements(SLOW)],
        Variant::OtherStartup => vec![DelayStatements(SLOWER)],
        Variant::Patient => return [one, other, vec![Wait(PATIENCE)]].concat(),
    };
    [preparation, one, vec![Settle, Dump], other].concat()
}

impl Script {
    /// Returns `None` unless the suite sends both requests, and they use the database.
    pub(crate) fn new(trial: &RaceTrial, control: Option<Control>, recording: &Recording) -> Option<Script> {
        let [first, second] = trial.pair.requests.each_ref().map(|name| {
            recording
                .exchanges
                .iter()
                .find(|one| one.writer.after_test == trial.pair.after_test && one.writer.names().contains(&name))
        });
        let (first, second) = first.zip(second)?;
        let own = match control {
            None => concurrent(trial.hold.as_ref()),
            Some(Control::Patient) => [concurrent(trial.hold.as_ref()), vec![Step::Wait(PATIENCE)]].concat(),
            // A job may undo its own change, as when it releases a lock.
            Some(Control::Idle) => vec![Step::Wait(LATER), Step::Dump, Step::Wait(PATIENCE)],
            Some(Control::Serial(first, variant)) => serial(first, variant),
        };
        Some(Script {
            position: first.writer.position.min(second.writer.position),
            requests: [first.request.clone(), second.request.clone()],
            database: if first.writer.has_written { first } else { second }.database.clone()?,
            steps: [vec![Step::Settle, Step::Dump, Step::Snapshot], own, vec![Step::Settle, Step::Dump]].concat(),
        })
    }
}

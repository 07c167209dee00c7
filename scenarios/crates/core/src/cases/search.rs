//! Executes the [`Search`] of a case whose run has changed, and describes its result.

use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkKind};
use shaketable_text::{Share, counted};
use shaketable_verdicts::fix::{Case, Conclusion, Doubt, Observation, Search, Tally, Variation};
use shaketable_verdicts::suite::Test;

use super::evidence::effective_faults;
use super::unshrunk;
use super::variations::Variations;
use crate::execution::repetition::Attempt;
use crate::execution::run_once::Subject;
use crate::execution::runner::{Runner, unlimited};
use crate::output::shell::quoted_word;
use crate::runtime::cause::subject;
use crate::scenario::Scenario;
use crate::scenario::origin::reconnection;

/// The most tests that are suggested in the place of a missing one.
const SHOWN_TESTS: usize = 3;

/// Not every runtime hands over a released lock, and no trial shows what a second process would do.
const QUEUED: &str = "the requests wait for each other in the application; check that its lock covers both the read \
    and the write, and that the service has only one process";

/// The result of a search.
pub(super) struct Searched {
    pub(super) conclusion: Conclusion,
    /// The run that the conclusion rests on, or else the replay of the case.
    pub(super) attempt: Attempt,
    /// The scenario of `attempt`, unless that is the case as it is written.
    pub(super) varied: Option<Scenario>,
    /// The most faults that took effect in one run, of those that did in the recorded run.
    pub(super) faults: Share,
    /// The runs of each variation.
    pub(super) notes: Vec<String>,
}

/// Searches for the recorded violation. `attempt` is the replay of the case.
pub(super) fn search(variations: Variations<'_>, mut attempt: Attempt, runner: Runner<'_>) -> Searched {
    let first = attempt.clone();
    let Variations { case, recorded, .. } = variations;
    let (mut acted, mut varied) = (effective_faults(&attempt.run), None);
    let mut replay = variations.failure(case, &attempt);
    // The test that has taken its place may have a bug of its own.
    if attempt.failure().is_some() && variations.present_requests().is_displaced {
        let mut moved = case.clone();
        variations.follow_test(&mut moved.plan.faults);
        attempt = Subject::own(&moved).execute(attempt.run.seed).into();
        replay = variations.failure(&moved, &attempt);
        varied = Some(moved);
    }
    let is_final = |failure| matches!(failure, Some(Observation::Reproduced | Observation::Aborted));
    // Any other result of a shrunk case may be due to its cut recovery bound.
    let later = || replay.and_then(|_| unshrunk::with_later_deadline(case, recorded));
    if let Some(restored) = unshrunk::with_bound(case, recorded).or_else(later).filter(|_| !is_final(replay)) {
        attempt = Subject::own(&restored).execute(attempt.run.seed).into();
        replay = variations.failure(&restored, &attempt);
        varied = Some(restored);
    }
    let replay = replay.unwrap_or(Observation::Ineffective);
    let facts =
        Case { is_served: is_final(Some(replay)) || variations.is_served_without_faults(), ..variations.facts() };
    let mut search = Search::new(&facts, &recorded.failure_rates, replay);
    let (mut unclear_cause, mut has_queued) = (None, false);
    let is_valid = variations.sample(&mut search, runner, &mut |scenario, next, observation| {
        acted = acted.max(effective_faults(&next.run));
        has_queued |= matches!(observation, Observation::Passed(_))
            && Remark::all(RemarkClass::Gap, &next.run.coverage)
                .iter()
                .any(|gap| gap.kind == RemarkKind::QueuedRequests);
        if observation == Observation::Unclear && unclear_cause.is_none() {
            unclear_cause =
                next.cause().map(ToString::to_string).or_else(|| next.failure().map(|failure| failure.signature));
        }
        if is_final(Some(observation)) || (observation == Observation::OtherFailure && attempt.failure().is_none()) {
            (attempt, varied) = (next, Some(scenario));
        }
    });
    if !is_valid {
        return self::search(variations, first, runner);
    }
    let of = variations.recorded_faults();
    let mut notes: Vec<String> = search.tallies().map(describe).collect();
    notes.extend((has_queued && search.conclusion() != Conclusion::Reproduced).then(|| QUEUED.to_owned()));
    notes.extend(unclear_cause.map(|cause| format!("a variation fails with another cause: {cause}")));
    if let Some(Tally { variation: Variation::Patterns, runs, .. }) = search.tallies().last()
        && search.conclusion() == Conclusion::Reproduced
    {
        notes.push(format!(
            "the recorded faults no longer show the failure, but the pattern `{}` does",
            unlimited(variations.required_patterns(Runner::UNLIMITED))[*runs as usize - 1].0
        ));
    }
    Searched { conclusion: search.conclusion(), attempt, varied, faults: Share { met: acted.min(of), of }, notes }
}

fn describe(Tally { variation, runs, passes, needed, rate, .. }: &Tally) -> String {
    let mut line = format!("{} variation: {}, {passes} effective and passing", variation.name(), counted(*runs, "run"));
    line.extend(needed.map(|needed| format!(" ({needed} confirm a fix)")));
    line.extend(rate.map(|rate| format!("; with the bug, {} of {} failed", rate.failures, rate.runs)));
    line
}

pub(super) fn advice_for_new_command(case: &Scenario) -> String {
    format!("if the suite has another command now: {}", reconnection(&case.path, true))
}

/// Returns why a search confirms no fix, and the remedies.
pub(super) fn explain(doubt: Doubt, variations: Variations<'_>) -> (String, Vec<String>) {
    let case = variations.case;
    let refresh = |options: &str| case.refresh_command(options);
    let accept = format!("to accept the fix without evidence: {}", refresh("--accept diverged "));
    let test = variations.test().unwrap_or(Test::Whole);
    let (reason, remedy) = match doubt {
        Doubt::MissingTest => {
            let successors = variations.present_requests().successors;
            let mut names = Vec::from_iter(successors.iter().take(SHOWN_TESTS).map(|name| quoted_word(name)));
            names.extend((!(1..=SHOWN_TESTS).contains(&successors.len())).then(|| "NAME".into()));
            let rename = |name| format!("if it was renamed: {}", refresh(&format!("--test={name} ")));
            let renames = names.iter().filter(|_| test != Test::Whole).map(rename);
            let moved = advice_for_new_command(case);
            let reason = format!("{} is gone, or does not pass without faults", subject(&test));
            return (reason, renames.chain(successors.is_empty().then_some(moved)).chain([accept]).collect());
        }
        Doubt::MissingRequest => {
            let kinds = Vec::from_iter(variations.request_kinds().iter().map(|kind| format!(" with `{kind}`")));
            return (format!("{} no longer writes{}", subject(&test), kinds.join(" and")), vec![accept]);
        }
        Doubt::Stopped => return ("the search was stopped".to_owned(), Vec::new()),
        Doubt::Refuses => {
            return ("no variation fails, but all reads or all writes fail even without faults".to_owned(), Vec::new());
        }
        Doubt::Unclear if case.race().is_some() => (
            "no variation fails, but one needs a review, has no verdict, or uses a table that changes while idle",
            Some("a new hunt says which; if the data is harmless, name it in `ignore-races`".to_owned()),
        ),
        Doubt::Unclear if !case.is_request_trial() => (
            "no variation has the recorded failure, but one fails in another way",
            Some("a new hunt shows whether that is another bug".to_owned()),
        ),
        Doubt::Unclear => (
            "the test still fails after a lost response, and also after a refusal, but not with a connection error",
            Some("a new hunt saves that failure for a review".to_owned()),
        ),
        Doubt::Ineffective | Doubt::Unconfirmed => {
            ("no variation fails, but in too few did the faults, the workload and the check take effect", None)
        }
        Doubt::Unmeasured => (
            "no variation fails, but how often they fail with the bug was not measured",
            Some(format!("to measure the case, restore the faulty build and run: {}", refresh(""))),
        ),
        Doubt::Rare => (
            "no variation fails, but they rarely failed with the bug either",
            Some(format!("to measure longer, restore the faulty build and run: {}", refresh("--runs N "))),
        ),
    };
    (reason.to_owned(), remedy.into_iter().chain([accept]).collect())
}

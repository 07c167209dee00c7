//! Replays one seed, and compares a saved case with its record.

use serde_json::Value;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::{Checkpoint, Run};
use shaketable_text::{Expects, Faithful, Judgement, Left, Matches, Past, Replayed, Share};
use shaketable_verdicts::fix::{Conclusion, Replay};

use super::matching::faithful;
use super::search::{Searched, advice_for_new_command, explain, search};
use super::variations::Variations;
use crate::execution::failure::has_signature;
use crate::execution::repetition::{Attempt, Repetition};
use crate::execution::run_once::Subject;
use crate::execution::runner::{Experiment, Outputs, Runner, unlimited};
use crate::runtime::cause::Cause;
use crate::runtime::executions::Purpose;
use crate::scenario::case_record::CaseRecord;
use crate::scenario::{Expected, Scenario};
use crate::trace::active_faults::faults_to_show;

/// A replay, compared with the record of its case.
pub struct Comparison {
    pub replayed: Replayed,
    pub run: Run<AnyService>,
    /// The scenario of `run`, unless that is the case itself: a variation that has failed, or a
    /// shrunk case with its recovery bound.
    pub found: Option<Scenario>,
    /// The result of the search, if there was one.
    pub searched: Option<Conclusion>,
}

/// Runs a seed twice, and compares it with the record of that seed, if there is one. If the run
/// of a case has changed, the result is that of a [`search`].
///
/// The second run leaves the outputs that are `wanted` in the cache.
pub fn compare(runner: Runner<'_>, subject: Subject<'_>, seed: Seed, wanted: Outputs) -> Comparison {
    let mut comparison = compare_runs(runner, subject, seed, wanted);
    // The present sources or settings may have the bug.
    let stale = subject.scenario.recorded.as_ref().and_then(|recorded| recorded.standing.stale_image.clone());
    let lost = || subject.scenario.lost_origin().filter(|_| comparison.replayed.judgement() == Judgement::Holds);
    if let Some(reason) = stale.or_else(lost).filter(|_| comparison.replayed.verdict == Verdict::Pass) {
        comparison.replayed.verdict = Verdict::inconclusive(reason);
    }
    comparison
}

fn compare_runs(runner: Runner<'_>, subject: Subject<'_>, seed: Seed, wanted: Outputs) -> Comparison {
    let scenario = subject.scenario;
    let recorded = scenario.recorded.as_ref().filter(|recorded| Seed(recorded.seed) == seed);
    let first = Attempt::from(subject.execute(seed));
    let has_failed = first.failure().is_some();
    let mut outputs = wanted;
    // Unless a case fails exactly as recorded, its inputs are compared with the record.
    outputs.provenance |= recorded.is_some_and(|recorded| !has_failed || recorded.digest != first.run.digest);
    let skips_repetition = wanted == Outputs::NONE && recorded.is_some_and(|it| has_other_check(scenario, it, &first));
    let attempt = if skips_repetition { first } else { unlimited(Runner::UNLIMITED.repeat(subject, first, outputs)) };
    if let Some(variations) = recorded.and_then(|recorded| Variations::of(scenario, recorded))
        && attempt.deterministic
        && needs_search(variations, &attempt.run)
    {
        let comparison = compare_by_search(variations, attempt, runner);
        // A failed audit has disabled the snapshots. Only a repetition shows if they were at fault.
        let is_void = skips_repetition && !scenario.runtime.has_snapshots();
        return if is_void { compare_runs(runner, subject, seed, wanted) } else { comparison };
    }
    let past = recorded.map(|recorded| {
        let left = (recorded.digest != attempt.run.digest).then(|| divergence(subject, recorded, &attempt.run));
        past(scenario, recorded, faithful(scenario, recorded, &attempt.run), left)
    });
    let replayed = describe(subject, &attempt.run, attempt.deterministic, past);
    Comparison { replayed, run: attempt.run, found: None, searched: None }
}

/// Returns whether the run of a case of programs is checked without booting them again: it equals
/// the recorded run, or it passes, and the audit of its search will replay a run from the start.
fn has_other_check(case: &Scenario, recorded: &CaseRecord, attempt: &Attempt) -> bool {
    let is_audited = || Variations::of(case, recorded).is_some_and(Variations::is_at_request);
    let Run { digest, verdict, .. } = &attempt.run;
    case.runtime.has_snapshots()
        && !case.twice
        && (*digest == recorded.digest || (*verdict == Verdict::Pass && is_audited()))
}

fn needs_search(Variations { case, recorded, .. }: Variations<'_>, run: &Run<AnyService>) -> bool {
    if run.verdict == Verdict::Pass && !recorded.standing.changed.is_empty() {
        return true;
    }
    let Some(then) = &recorded.provenance else {
        // No hash shows whether a protocol's code has changed, so its measured case is searched
        // even if its passing run is the same.
        return recorded.digest != run.digest || (run.verdict == Verdict::Pass && !recorded.failure_rates.is_empty());
    };
    let has_other_image =
        case.runtime.images().iter().any(|image| then.files.iter().all(|file| file.sha256 != image.sha256));
    // A bug can return in code that the passing run does not reach, which leaves its digest alone.
    let provenance = || unlimited(Runner::UNLIMITED.provenance(Subject::own(case), run.seed));
    let has_other_files = || provenance().is_some_and(|now| now.files != then.files);
    // A script can lack the operations for a verdict.
    let is_open = matches!(run.verdict, Verdict::Inconclusive(_));
    recorded.digest != run.digest || has_other_image || is_open || (run.verdict == Verdict::Pass && has_other_files())
}

fn compare_by_search(variations: Variations<'_>, first: Attempt, runner: Runner<'_>) -> Comparison {
    let Variations { case, recorded, .. } = variations;
    let Searched { conclusion, attempt, varied, faults, notes } = search(variations, first.clone(), runner);
    let is_new_failure = attempt.failure().is_some() && attempt.run.digest != recorded.digest;
    let is_repeated = varied.is_none();
    let mut found = varied.or_else(|| (is_new_failure && case.protocol.hosted).then(|| case.clone()));
    if let Some(found) = found.as_mut().filter(|_| is_new_failure) {
        found.plan.faults = found.as_struck(&attempt.run.applied);
    }
    let subject = Subject::own(found.as_ref().unwrap_or(case));
    let (cause, run) = (attempt.cause().cloned(), attempt.run);
    let repeat = || {
        if !case.protocol.hosted {
            return subject.twice(run.seed, Outputs::NONE).run;
        }
        let experiment = Experiment { subject, seed: run.seed, purpose: Purpose::Check, outputs: Outputs::ALL };
        unlimited(Runner::UNLIMITED.run(experiment)).outcome
    };
    let deterministic = is_repeated || !is_new_failure || !Repetition::Case(&repeat()).contradicts(&run);

    let mut matches = differences(variations, &first.run, faults);
    if !recorded.standing.changed.is_empty() {
        let keys = recorded.standing.changed.join(", ").replace(char::is_control, " ");
        matches.parted.push(format!("the settings have changed: {keys}"));
    }
    matches.parted.extend(notes);
    let replay = if matches.amiss.is_empty() { Replay::Matches } else { Replay::Diverges };
    let searched = Some(conclusion);
    let conclusion = if case.protocol.hosted { conclusion } else { conclusion.given(replay) };
    let verdict = match conclusion {
        Conclusion::Diverged => run.verdict.clone(),
        Conclusion::Matched(_) => {
            matches.parted.push("the case is not measured, so the search may have missed its bug".to_owned());
            run.verdict.clone()
        }
        Conclusion::Undecided(doubt) => {
            let (reason, remedies) = explain(doubt, variations);
            matches.parted.extend(remedies);
            Verdict::inconclusive(reason)
        }
        Conclusion::Vouched(_) => {
            // The user has decided, and any later edit may lead the replay elsewhere.
            matches.parted.splice(..0, std::mem::take(&mut matches.amiss));
            matches.parted.push(
                "the fix was accepted ".to_owned()
                    + if recorded.waived.is_empty() { "without a measured failure rate" } else { "without evidence" },
            );
            Verdict::Pass
        }
        Conclusion::Fixed(_) | Conclusion::Reproduced | Conclusion::OtherFailure | Conclusion::Aborted => {
            // The search has decided, wherever the replay went.
            matches.parted.splice(..0, std::mem::take(&mut matches.amiss));
            if matches!(conclusion, Conclusion::Fixed(_)) { Verdict::Pass } else { run.verdict.clone() }
        }
    };
    if conclusion == Conclusion::OtherFailure && is_new_failure && has_signature(&run, &recorded.signature) {
        matches
            .amiss
            .push(format!("the cause is now: {}", cause.as_ref().map_or("unknown".to_owned(), Cause::to_string)));
        if !matches!(case.expect.verdict, Expected::Pass) {
            matches.parted.push(format!("if it is the same bug: {}", case.refresh_command("--accept cause ")));
        }
    }
    if conclusion == Conclusion::Aborted && case.has_suite() {
        matches.parted.push(advice_for_new_command(case));
    }
    let is_own_run = !case.protocol.hosted && found.is_none();
    let is_exact = is_own_run && run.digest == recorded.digest && verdict == run.verdict;
    let left = (is_own_run && run.digest != recorded.digest).then(|| divergence(subject, recorded, &run));
    let past = past(case, recorded, if is_exact { Faithful::Exactly } else { Faithful::ByMeaning(matches) }, left);
    let replayed = Replayed { verdict, ..describe(subject, &run, deterministic, Some(past)) };
    Comparison { replayed, run, found, searched }
}

/// Compares the replay of a case with its record: programs by their files, and a protocol by its
/// faults, operations and messages.
fn differences(Variations { case, recorded, .. }: Variations<'_>, run: &Run<AnyService>, faults: Share) -> Matches {
    let none = Share::default();
    let mut matches = Matches { faults, operations: none, messages: none, amiss: Vec::new(), parted: Vec::new() };
    if let Some(then) = &recorded.provenance {
        let now = unlimited(Runner::UNLIMITED.provenance(Subject::own(case), run.seed));
        matches.parted.extend(now.iter().flat_map(|now| then.differences(now)));
        return matches;
    }
    match faithful(case, recorded, run) {
        Faithful::ByMeaning(own) => matches = own,
        Faithful::Unknown => matches.amiss.push("the case records no messages to compare with".to_owned()),
        Faithful::Exactly => {}
    }
    matches
}

fn describe(subject: Subject<'_>, run: &Run<AnyService>, deterministic: bool, past: Option<Past>) -> Replayed {
    Replayed {
        scenario: subject.scenario.path.display().to_string(),
        protocol: subject.protocol(),
        seed: run.seed.0,
        digest: run.digest,
        events: run.coverage.events,
        end: run.end,
        operations: Vec::new(),
        faults: active_faults(subject.scenario, run),
        verdict: run.verdict.clone(),
        recorded: past,
        wavering: (!deterministic).then(|| subject.split(run.seed)),
    }
}

fn active_faults(scenario: &Scenario, run: &Run<AnyService>) -> Vec<String> {
    match &run.verdict {
        Verdict::Violation(violation) => faults_to_show(scenario, violation, run),
        _ => Vec::new(),
    }
}

fn past(scenario: &Scenario, recorded: &CaseRecord, faithful: Faithful, left: Option<Left>) -> Past {
    Past {
        signature: recorded.signature.clone(),
        expects: match scenario.expect.verdict {
            Expected::Pass => Expects::Pass,
            Expected::Violation { .. } => Expects::Violation,
        },
        digest: recorded.digest,
        other_version: (recorded.version != env!("CARGO_PKG_VERSION")).then(|| recorded.version.clone()),
        faithful,
        left,
    }
}

fn divergence(subject: Subject<'_>, recorded: &CaseRecord, run: &Run<AnyService>) -> Left {
    let (after, before) = bracket(&recorded.checkpoints, &run.checkpoints);
    let event = first_event_after(subject, run.seed, after.map_or(0, |checkpoint| checkpoint.event));
    Left { after, before, event }
}

/// Returns the last checkpoint at which both runs agree, and the first at which they differ. Long
/// runs keep fewer checkpoints, so only those that both have are compared.
fn bracket(recorded: &[Checkpoint], replayed: &[Checkpoint]) -> (Option<Checkpoint>, Option<Checkpoint>) {
    let mut after = None;
    for old in recorded {
        match replayed.iter().find(|new| new.event == old.event) {
            Some(new) if new == old => after = Some(*old),
            Some(_) => return (after, Some(*old)),
            None => {}
        }
    }
    (after, None)
}

fn first_event_after(subject: Subject<'_>, seed: Seed, event: u64) -> Option<String> {
    let mut found = None;
    let mut look = |line: Value| {
        let later = line.get("id").and_then(Value::as_u64).is_some_and(|id| id > event);
        if found.is_none() && later {
            found = Some(line.to_string());
        }
    };
    subject.run(seed, Some(&mut look));
    found
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::time::Instant;
    use shaketable_sim::check::CheckKind;
    use shaketable_text::{Exit, Judgement, Split, SplitPoint};

    use super::*;
    use crate::scenario::case_record::{Meaning, traffic};
    use crate::testing::fakes::scenario;

    fn checkpoint(event: u64, digest: u64) -> Checkpoint {
        Checkpoint { event, at: Instant::nanos(event), digest }
    }

    #[test]
    fn the_first_difference_lies_between_two_checkpoints_that_both_runs_have() {
        let old = [checkpoint(10, 1), checkpoint(20, 2), checkpoint(30, 3)];
        let at = |(after, before): (Option<Checkpoint>, Option<Checkpoint>)| {
            (after.map(|place| place.event), before.map(|place| place.event))
        };
        assert_eq!(at(bracket(&old, &old)), (Some(30), None));
        assert_eq!(at(bracket(&old, &[checkpoint(10, 1), checkpoint(20, 9), checkpoint(30, 9)])), (Some(10), Some(20)));
        assert_eq!(at(bracket(&old, &[checkpoint(10, 9)])), (None, Some(10)));
        // A run twice as long keeps only every other checkpoint.
        assert_eq!(at(bracket(&old, &[checkpoint(20, 2), checkpoint(40, 4)])), (Some(20), None));
        assert_eq!(at(bracket(&old, &[])), (None, None));
    }

    /// How much of the recorded run is known.
    #[derive(Clone, Copy)]
    enum Known {
        Exactly,
        ByMeaning,
        Nothing,
    }

    /// Compares a run with the record of a case. The run does `what`, the record has this
    /// signature, and the case expects a pass if `closed`.
    fn case(what: &str, signature: &str, known: Known, closed: bool) -> Replayed {
        let mut scenario = scenario("fake", &format!("[fake]\nright = \"3:{what}\"\n"));
        let run = Subject::own(&scenario).run(Seed(3), None);
        if !closed {
            scenario.expect.verdict = Expected::Violation { signature: signature.to_owned(), within_seeds: 1 };
        }
        let meaning = Meaning { acted: Vec::new(), messages: traffic(&run) };
        scenario.recorded = Some(CaseRecord {
            seed: 3,
            cause: None,
            has_minimal_faults: false,
            digest: if matches!(known, Known::Exactly) { run.digest } else { !run.digest },
            version: "0.0.0".to_owned(),
            signature: signature.to_owned(),
            meaning: (!matches!(known, Known::Nothing)).then_some(meaning),
            checkpoints: vec![checkpoint(4, 4), checkpoint(run.coverage.events, 9)],
            ..CaseRecord::default()
        });
        compare(Runner::UNLIMITED, Subject::own(&scenario), Seed(3), Outputs::NONE).replayed
    }

    #[test]
    fn a_case_is_judged_by_its_verdict_and_by_what_was_met_again() {
        let judged = |what, known, closed| {
            let replay = case(what, "invariant/safety", known, closed);
            (replay.judgement(), replay.exit())
        };
        let diverged = (Judgement::Diverged, Exit::Nondeterministic);
        for known in [Known::Exactly, Known::ByMeaning] {
            assert_eq!(judged("safety", known, false), (Judgement::StillFails, Exit::Violation));
            assert_eq!(judged("pass", known, false), (Judgement::Fixed, Exit::Pass));
        }
        assert_eq!(judged("safety", Known::Nothing, false), (Judgement::StillFails, Exit::Violation));
        assert_eq!(judged("pass", Known::Nothing, false), diverged);
        for known in [Known::Exactly, Known::ByMeaning, Known::Nothing] {
            assert_eq!(judged("pass", known, true), (Judgement::Holds, Exit::Pass));
            assert_eq!(judged("safety", known, true), (Judgement::FailsAgain, Exit::Violation));
            assert_eq!(judged("order", known, false), (Judgement::FailsDifferently, Exit::Violation));
            assert_eq!(judged("order", known, true), (Judgement::FailsDifferently, Exit::Violation));
            assert_eq!(judged("inconclusive", known, false), (Judgement::Undecided, Exit::Inconclusive));
        }
    }

    #[test]
    fn a_case_that_took_another_way_shows_the_first_event_that_may_differ() {
        let past = case("safety", "invariant/safety", Known::Nothing, false).recorded.unwrap();
        assert_eq!(past.other_version.as_deref(), Some("0.0.0"));
        let left = past.left.unwrap();
        // The run has no checkpoint at 4 to compare with, and its final digest differs.
        assert_eq!((left.after, left.before.map(|place| place.digest)), (None, Some(9)));
        assert!(left.event.unwrap().contains("\"id\":1,"));
        assert_eq!(case("safety", "invariant/safety", Known::Exactly, false).recorded.unwrap().left, None);
    }

    #[test]
    fn a_seed_is_run_twice_even_if_it_passes() {
        let scenario = scenario("fake", "[fake]\nright = \"3:waver\"\n");
        let replay = compare(Runner::UNLIMITED, Subject::own(&scenario), Seed(3), Outputs::NONE).replayed;
        assert_eq!((replay.judgement(), replay.exit()), (Judgement::Nondeterministic, Exit::Nondeterministic));
        assert!(
            matches!(replay.wavering, Some(Split { point: SplitPoint::Event { event: 11, .. }, .. })),
            "{:?}",
            replay.wavering
        );
    }

    #[test]
    fn a_panic_is_the_same_when_lines_were_written_above_it() {
        let judged = |recorded: &str, met: &str| {
            let mut replayed = case("pass", recorded, Known::ByMeaning, false);
            let violation = shaketable_sim::check::Violation::new(CheckKind::Panic, met, Instant::nanos(5), Vec::new());
            replayed.verdict = Verdict::Violation(violation);
            replayed.judgement()
        };
        assert_eq!(judged("panic/src/server.rs:185", "src/server.rs:186"), Judgement::StillFails);
        assert_eq!(judged("panic/src/server.rs:185", "src/client.rs:185"), Judgement::FailsDifferently);
    }
}

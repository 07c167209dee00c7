//! The file format of saved cases: a failing run, written as a scenario file that replays it.
//!
//! - Only the seed brings randomness into the run: the faults are those that were injected, with
//!   their times.
//! - The file states all values instead of relying on defaults, so that it outlives changes to
//!   them.

use std::path::{Path, PathBuf};

use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::InjectedFault;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_text::columns::wrap;
use shaketable_text::{Expects, command};

use crate::scenario::Scenario;
use crate::scenario::case_record::{CaseRecord, Original};
use crate::scenario::render::{case_body, comment, table};
use crate::sweep::confirmation::Observed;

/// The case from which a smaller one was made.
pub struct Larger {
    /// Its file.
    pub path: PathBuf,
    /// The digest of its run.
    pub digest: u64,
    /// How much smaller the new case is.
    pub headline: String,
    pub original: Original,
}

/// Writes `run`, a run of `scenario`, as a case.
pub fn render(scenario: &Scenario, run: &Run<AnyService>, observed: Observed) -> String {
    render_with(scenario, run, observed, scenario.has_minimal_faults(run))
}

/// Writes a run whose failure needs each of its faults.
pub fn render_minimal(scenario: &Scenario, run: &Run<AnyService>, observed: Observed) -> String {
    render_with(scenario, run, observed, true)
}

fn render_with(scenario: &Scenario, run: &Run<AnyService>, observed: Observed, has_minimal_faults: bool) -> String {
    let mut text = String::new();
    opening(&mut text, scenario, run);
    let recorded = CaseRecord { has_minimal_faults, ..record(scenario, run, observed) };
    case_body(&mut text, &scenario.drawn(run.seed), run.seed, &run.applied, recorded.original.has_generated_workload);
    outcome(&mut text, scenario, run, &recorded);
    text
}

/// Writes `run`, a run of `scenario`, which was made smaller from another case.
pub fn render_smaller(scenario: &Scenario, run: &Run<AnyService>, observed: Observed, larger: &Larger) -> String {
    let mut text = String::new();
    comment(&mut text, &format!("A shrunk case: {}.", describe(run)));
    comment(&mut text, &format!("{}, from {}.", larger.headline, larger.path.display()));
    comment(&mut text, &format!("To replay it, pass this file to {}.", replay_command()));
    case_body(&mut text, scenario, run.seed, &run.applied, larger.original.has_generated_workload);
    let (shrunk_from, original) = (Some(larger.digest), larger.original);
    outcome(&mut text, scenario, run, &CaseRecord { shrunk_from, original, ..record(scenario, run, observed) });
    text
}

/// Writes a regression case with the faults that were injected. It begins with the comment of
/// `scenario` and a description of the planted bug.
pub fn render_kept(scenario: &Scenario, faults: &[InjectedFault], expects: Expects, recorded: &CaseRecord) -> String {
    let mut text = String::new();
    for line in scenario.text.lines().take_while(|line| line.starts_with('#')) {
        text += line;
        text.push('\n');
    }
    if let Some(bug) = scenario.bug {
        comment(&mut text, "");
        let source = if bug.source.is_empty() { String::new() } else { format!(" ({})", bug.source) };
        paragraph(&mut text, &format!("Planted bug: {}{source}.", bug.doc));
    }
    case_body(&mut text, scenario, Seed(recorded.seed), faults, recorded.original.has_generated_workload);
    text + &expect_and_recorded(scenario, expects, recorded)
}

fn opening(text: &mut String, scenario: &Scenario, run: &Run<AnyService>) {
    let path = scenario.path.display();
    comment(text, &format!("A saved case: {}, from {path} with seed {}.", describe(run), run.seed));
    comment(text, &format!("To replay it, pass this file to {}.", replay_command()));
    if !scenario.doc.is_empty() {
        comment(text, "");
        comment(text, &format!("Scenario description: {}", scenario.doc));
    }
}

/// Returns the command that replays a case, without the program's folder: cases are committed.
fn replay_command() -> String {
    let called = command("");
    let program = Path::new(called.trim_end());
    match program.file_name() {
        Some(name) if program.is_file() => format!("{} replay", name.to_string_lossy()),
        _ => command("replay"),
    }
}

fn describe(run: &Run<AnyService>) -> String {
    match &run.verdict {
        Verdict::Violation(violation) => format!("a violation of {}", violation.signature()),
        verdict => format!("a run with the verdict \"{verdict}\""),
    }
}

/// Writes a comment, broken into lines.
fn paragraph(text: &mut String, words: &str) {
    wrap(words, 110).iter().for_each(|line| comment(text, line));
}

fn record(scenario: &Scenario, run: &Run<AnyService>, Observed { cause, provenance }: Observed) -> CaseRecord {
    let signature = match &run.verdict {
        Verdict::Violation(violation) => violation.signature(),
        verdict => verdict.to_string(),
    };
    CaseRecord {
        cause,
        scenario: Some(scenario.origin()),
        origin: scenario.origin_record(),
        original: scenario.recorded.as_ref().map(|recorded| recorded.original).unwrap_or_default(),
        provenance,
        ..CaseRecord::of(run, signature, &run.applied)
    }
}

fn outcome(text: &mut String, scenario: &Scenario, run: &Run<AnyService>, recorded: &CaseRecord) {
    let expects = if matches!(run.verdict, Verdict::Violation(_)) { Expects::Violation } else { Expects::Pass };
    *text += &expect_and_recorded(scenario, expects, recorded);
}

/// Returns the tables `[expect]` and `[recorded]`: the expected outcome, and the record of the run.
pub fn expect_and_recorded(case: &Scenario, expects: Expects, recorded: &CaseRecord) -> String {
    let CaseRecord { seed, digest, version, signature, scenario, shrunk_from, .. } = recorded;
    let verdict = match expects {
        Expects::Violation => {
            let violation = vec![("violation", Value::Text(signature.clone())), ("within-seeds", Value::Count(1))];
            Value::Table(Args::new(violation))
        }
        Expects::Pass => Value::Choice("pass"),
    };
    let mut text = String::new();
    let bounds = case.bounds();
    let bounds = bounds.iter().map(|(name, bound)| (name, bound.clone()));
    table(&mut text, "expect", &Args::new([("verdict", verdict)].into_iter().chain(bounds).collect()));
    let mut args = Args::new(vec![
        ("seed", Value::Count(*seed)),
        ("digest", Value::Text(format!("{digest:016x}"))),
        ("version", Value::Text(version.clone())),
        ("signature", Value::Text(signature.clone())),
    ]);
    if case.recorded.as_ref().is_none_or(|old| !old.omits_disabled_rules) {
        args.set("stated-checks", Value::Flag(true));
    }
    if let Some(scenario) = scenario {
        args.set("scenario", Value::Text(scenario.clone()));
    }
    if let Some(location) = &recorded.location {
        args.set("location", Value::Text(location.clone()));
    }
    if let Some(text) = &recorded.origin.text {
        args.set("scenario-text", Value::Text(text.clone()));
    }
    if let Some(test) = &recorded.test {
        args.set("test", Value::Text(test.clone()));
    }
    if let Some(cause) = &recorded.cause {
        args.set("cause", Value::Text(cause.to_string()));
    }
    if recorded.has_minimal_faults {
        args.set("minimal-faults", Value::Flag(true));
    }
    if let Some(larger) = shrunk_from {
        args.set("shrunk-from", Value::Text(format!("{larger:016x}")));
    }
    if let Some((passed, skipped)) = recorded.marks {
        args.set("passed-marks", Value::Count(passed));
        args.set("skipped-marks", Value::Count(skipped));
    }
    if let Some(window) = recorded.pattern_window {
        args.set("pattern-window", Value::Span(window));
    }
    if let Some(bound) = recorded.original.recovery_bound {
        args.set("recovery-bound", Value::Span(bound));
    }
    if recorded.original.has_generated_workload {
        args.set("generated-workload", Value::Flag(true));
    }
    table(&mut text, "recorded", &args);
    recorded.write_lists(&mut text);
    text
}

#[cfg(test)]
mod replays;
#[cfg(test)]
mod tests {
    use std::path::Path;

    use shaketable_sim::base::rng::Delay;
    use shaketable_sim::base::time::Instant;
    use shaketable_sim::check::CheckKind;
    use shaketable_sim::check::Violation;
    use shaketable_sim::faults::Start;
    use shaketable_sim::plan::Plan;
    use shaketable_sim::result::{Checkpoint, Coverage};

    use super::*;
    use crate::scale::scaled;
    use crate::scenario::Expected;
    use crate::scenario::load::load;
    use crate::scenario::tables::Tables;
    use crate::testing::stand_ins;
    use crate::testing::stand_ins::GOOD;

    fn read(path: &Path, text: &str, tables: &Tables) -> Scenario {
        load(path, text, tables).unwrap_or_else(|wrong| panic!("{wrong}"))
    }

    /// Returns a run in which every planned fault was injected once, as planned.
    fn made_up(scenario: &Scenario) -> Run<AnyService> {
        let applied = scenario.plan.faults.iter().enumerate().map(|(index, fault)| InjectedFault {
            kind: fault.kind.name,
            args: fault.args.clone(),
            at: Instant::nanos(1_234_567_891 + index as u64),
            lasting: fault.lasting.map(|lasting| lasting.shortest()),
            permanent: fault.permanent,
            acted: 1,
        });
        Run {
            seed: Seed(17),
            diagnosis: shaketable_sim::result::Diagnosis::default(),
            verdict: Verdict::Violation(Violation::new(
                CheckKind::Invariant,
                "election-safety",
                Instant::nanos(2_000_000_000),
                Vec::new(),
            )),
            digest: 0x00c0_ffee_0000_0001,
            table: Default::default(),
            checkpoints: vec![Checkpoint { event: 4_096, at: Instant::nanos(1_250_000_000), digest: 7 }],
            end: Instant::nanos(2_000_000_000),
            applied: applied.collect(),
            messages: Vec::new(),
            states: Vec::new(),
            coverage: Coverage::default(),
            history: Vec::new(),
        }
    }

    #[test]
    fn a_case_is_a_scenario_file_for_people_too() {
        let scenario = read(Path::new("scenarios/some.toml"), GOOD, &stand_ins::tables());
        insta::assert_snapshot!(render(&scenario, &made_up(&scenario), Observed::default()));
    }

    #[test]
    fn a_case_reads_back_as_what_it_was_made_from() {
        let mut scenario = read(Path::new("scenarios/some.toml"), GOOD, &stand_ins::tables());
        scenario.plan.check.invariants = Some(vec!["election-safety".to_owned(), "log-matching".to_owned()]);
        let run = made_up(&scenario);
        let case = read(Path::new("case.toml"), &render(&scenario, &run, Observed::default()), &stand_ins::tables());

        assert_eq!(case.seeds, 17..18);
        assert_eq!(case.config, scenario.config);
        let without_faults = |plan: &Plan| format!("{:?}", Plan { faults: Vec::new(), ..plan.clone() });
        assert_eq!(without_faults(&case.plan), without_faults(&scenario.plan));
        let faults =
            case.plan.faults.iter().map(|fault| (fault.kind.name, &fault.args, fault.start.clone(), fault.lasting));
        let struck =
            run.applied.iter().map(|one| (one.kind, &one.args, Start::At(one.at), one.lasting.map(Delay::Fixed)));
        assert!(faults.eq(struck));
        assert!(matches!(case.expect.verdict, Expected::Violation { ref signature, within_seeds: 1 }
            if signature == "invariant/election-safety"));
        let recorded = case.recorded.as_ref().expect("a record");
        assert_eq!((recorded.seed, recorded.digest), (17, run.digest));
        assert_eq!(recorded.version, env!("CARGO_PKG_VERSION"));
        assert_eq!(recorded.checkpoints, run.checkpoints);
        // A case that is saved again is the same, except for the comment on its origin.
        let rules =
            |text: &str| text.lines().filter(|line| !line.starts_with('#')).map(str::to_owned).collect::<Vec<_>>();
        let again = made_up(&case);
        let twice = render(&case, &Run { applied: run.applied.clone(), ..again }, Observed::default());
        assert_eq!(rules(&twice), rules(&case.text));
    }

    #[test]
    fn a_case_replays_to_the_same_digest_sampled() {
        let folder = Path::new(crate::testing::SCENARIOS);
        for name in ["negative/raft-forgets-vote.toml", "raft/crashes.toml", "raft/rot-and-wipe.toml"] {
            let path: PathBuf = folder.join(name);
            let text = std::fs::read_to_string(&path).expect("a shipped scenario");
            let scenario = read(&path, &text, &crate::testing::shipped());
            for seed in scenario.seeds.clone().take(scaled(1, 3)) {
                let run = replay(&scenario, seed);
                let case = read(
                    Path::new("case.toml"),
                    &render(&scenario, &run, Observed::default()),
                    &crate::testing::shipped(),
                );
                let again = replay(&case, seed);
                assert_eq!(again.digest, run.digest, "{name} with seed {seed}");
                assert_eq!((again.verdict, again.applied), (run.verdict, run.applied), "{name} with seed {seed}");
            }
        }
    }

    fn replay(scenario: &Scenario, seed: u64) -> Run<AnyService> {
        scenario.protocol.run(&scenario.setting(scenario.bug, Seed(seed)), None)
    }

    #[test]
    fn whatever_a_violation_is_called_the_case_reads_back() {
        let scenario = read(Path::new("some\n\"file\".toml"), GOOD, &stand_ins::tables());
        let mut run = made_up(&scenario);
        let property = "index out of bounds:\n\"7\" \\ 5\u{1b}[31m".to_owned();
        run.verdict = Verdict::Violation(Violation::new(CheckKind::Panic, property, run.end, Vec::new()));
        let case = read(Path::new("case.toml"), &render(&scenario, &run, Observed::default()), &stand_ins::tables());
        let Verdict::Violation(violation) = run.verdict else { unreachable!("just made") };
        assert_eq!(case.recorded.expect("a record").signature, violation.signature());
    }
}

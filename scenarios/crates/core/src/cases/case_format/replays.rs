//! Property test: a saved case replays its run, for plans drawn at random over all kinds of faults.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::Path;

use shaketable_sim::base::rng::{Seed, Stream};
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::{FAULTS, PlannedFault};
use shaketable_sim::param::Args;
use shaketable_sim::plan::{Plan, script};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_text::Side;

use super::render;
use crate::execution::run_once::Subject;
use crate::scale::scaled;
use crate::scenario::load::{load, load_unchecked};
use crate::scenario::render::{render_drawn, render_planned};
use crate::scenario::{Scenario, Strategy, files};
use crate::sweep::confirmation::Observed;

/// Number of plans to draw.
const PLANS: u64 = 250;

fn one<'a>(rng: &mut Stream, words: &[&'a str]) -> &'a str {
    rng.pick(words).expect("some words")
}

/// Draws a scenario from a seed: any size, any configuration, one to eight faults.
fn draw(seed: u64) -> String {
    let rng = &mut Seed(seed).stream("plans");
    let protocol = one(rng, &["raft", "raft", "raft/local-reads", "raft/acks-before-sync"]);
    let mut text = format!(
        "protocol = \"{protocol}\"\nnodes = {}\nduration = \"8s\"\nseeds = \"0..1\"\n\
         [raft]\nelections = \"{}\"\nwindow = {}\nbatch = {}\n\
         [network]\nloss = \"{}%\"\nduplicate = \"{}%\"\nreorder = \"{}%\"\norder = \"{}\"\n\
         [disk]\nsync = \"{}\"\n[clients]\nworkload = \"{}\"\nloop = \"{}\"\n",
        rng.between(1, 5),
        one(rng, &["plain", "check-quorum", "pre-vote"]),
        rng.between(1, 8),
        rng.between(1, 64),
        rng.between(0, 5),
        rng.between(0, 5),
        rng.between(0, 5),
        one(rng, &["any", "fifo"]),
        one(rng, &["0s", "1ms", "30ms"]),
        one(rng, &["kv", "counter", "list", "register"]),
        one(rng, &["open", "closed"]),
    );
    // The rules of consensus find the planted bugs before most faults.
    if protocol != "raft" && seed % 8 != 7 {
        text.push_str("[check]\nconsensus = false\n");
    }
    if rng.below(3) > 0 {
        text.push_str("[heal]\nat = \"5s\"\nwithin = \"3s\"\n");
    }
    for _ in 0..rng.between(1, 8) {
        text.push_str(&draw_fault(rng));
    }
    text
}

fn draw_fault(rng: &mut Stream) -> String {
    let kind = rng.pick(FAULTS).expect("some kinds");
    let whom = ["n1", "leader", "follower", "random", "minority", "majority", "all", "not(leader)"];
    let ends = ["n1", "leader", "follower", "random", "minority", "all", "clients", "c1", "not(leader)"];
    let mut keys = Vec::new();
    for param in kind.params {
        let value = match param.name {
            "node" | "side" | "members" => format!("\"{}\"", one(rng, &whom)),
            "from" | "to" if kind.name != "transfer" => format!("\"{}\"", one(rng, &ends)),
            "to" => format!("\"{}\"", one(rng, &["n1", "random"])),
            "odds" => format!("\"{}%\"", rng.between(1, 100)),
            "by" if kind.name == "clock-jump" => "[\"-3s\", \"+3s\"]".to_owned(),
            "by" if kind.name == "clock-drift" => format!("\"{}%\"", rng.between(1, 90)),
            "by" => format!("\"{}ms\"", rng.between(1, 300)),
            "both" | "clients" => (rng.below(2) == 0).to_string(),
            "max-down" => format!("\"{}\"", one(rng, &["minority", "any"])),
            "after-effects" => format!("[0, {}]", rng.below(60)),
            "message" if rng.below(3) == 0 => "\"AppendEntries\"".to_owned(),
            "epoch" if rng.below(8) == 0 => rng.between(1, 3).to_string(),
            "nth" if rng.below(8) == 0 => rng.between(1, 40).to_string(),
            "later" => format!("\"{}ms\"", rng.below(300)),
            "rate" => rng.between(1_000, 100_000).to_string(),
            "event" | "kilobyte" => format!("\"{}us\"", rng.between(1, 5_000)),
            "disk" if rng.below(3) == 0 => "\"files\"".to_owned(),
            _ => continue,
        };
        keys.push(format!("{} = {value}", param.name));
    }
    keys.push(match rng.below(6) {
        0 => format!("at = \"{}ms\"", rng.between(0, 4_900)),
        1 => format!("when = {{ committed = {} }}, times = 5", rng.between(1, 50)),
        2 => "when = { leader-changes = 1 }, delay = [\"0s\", \"50ms\"], times = 9".to_owned(),
        3 => "when = { role = \"leader\", epoch-at-least = 2 }, times = 4".to_owned(),
        4 => format!("on-message = {{ kind = \"AppendEntries\", nth = {} }}, times = 9", rng.between(1, 60)),
        _ => format!("every = [\"{}ms\", \"1s\"]", rng.between(1, 900)),
    });
    match rng.below(8) {
        _ if kind.instantaneous => {}
        0 => keys.push("permanent = true".to_owned()),
        1 => {}
        _ => keys.push(format!("for = [\"{}ms\", \"1s\"]", rng.between(1, 999))),
    }
    let mut text = String::new();
    let _ = writeln!(text, "[[fault]]\n{} = {{ {} }}", kind.name, keys.join(", "));
    text
}

fn read(text: &str) -> Scenario {
    load(Path::new("drawn.toml"), text, &crate::testing::shipped()).unwrap_or_else(|wrong| panic!("{wrong}\n{text}"))
}

fn run(scenario: &Scenario, seed: u64) -> Run<AnyService> {
    scenario.protocol.run(&scenario.setting(scenario.bug, Seed(seed)), None)
}

#[test]
fn whatever_strikes_a_saved_case_replays_it_sampled() {
    let (mut struck, mut scripts, mut kinds) = (0, 0, std::collections::BTreeSet::new());
    let plans = scaled(7, PLANS);
    for seed in 0..plans {
        let text = draw(seed);
        let scenario = read(&text);
        let first = run(&scenario, seed);
        let case = read(&render(&scenario, &first, Observed::default()));
        let again = run(&case, seed);
        assert_eq!(again.digest, first.digest, "plan {seed} did not replay:\n{text}");
        let mut expected = first.verdict.clone();
        if let Verdict::Violation(violation) = &mut expected {
            // The case holds the repetition, and knows nothing of the first run.
            violation.story.retain(|line| !line.starts_with("this run repeats the seed"));
        }
        assert_eq!(again.verdict, expected, "plan {seed}");
        assert_eq!(again.applied, first.applied, "plan {seed}");
        let mut lines = Vec::new();
        let mut keep = |line: serde_json::Value| lines.push(line["t"].as_u64());
        let traced = scenario.protocol.run(&scenario.setting(scenario.bug, Seed(seed)), Some(&mut keep));
        assert_eq!(traced.digest, first.digest, "a trace changed plan {seed}");
        assert!(lines.windows(2).all(|pair| pair[0] <= pair[1]), "time ran backwards in plan {seed}:\n{text}");
        if !scenario.plan.clients.open {
            // A script ends with the planned run, whereas a workload continues in the overtime.
            let mut scripted = case;
            let history =
                script::of(&first.history).into_iter().filter(|line| line.client != scenario.plan.clients.auditor());
            scripted.script =
                Some(history.filter(|line| line.at.as_nanos() <= scenario.plan.duration.as_nanos()).collect());
            let again = run(&read(&render(&scripted, &first, Observed::default())), seed);
            let end = Instant::ZERO + scenario.plan.duration;
            if first.end <= end && again.end <= end {
                assert_eq!(again.digest, first.digest, "plan {seed} does otherwise by its script:\n{text}");
            }
            let planned = |run: &Run<AnyService>| {
                Vec::from_iter(run.checkpoints.iter().filter(|point| point.at < end).map(|point| point.digest))
            };
            assert_eq!(planned(&again), planned(&first), "plan {seed} does otherwise by its script:\n{text}");
            scripts += 1;
        }
        struck += first.applied.len();
        kinds.extend(first.applied.iter().map(|fault| fault.kind));
    }
    assert!(scripts > plans / scaled(7, 3), "only {scripts} plans had a closed loop");
    let least = scaled(FAULTS.len() / 3, FAULTS.len());
    assert!(struck as u64 > 4 * plans && kinds.len() >= least, "{struck} faults of the kinds {kinds:?}");
}

/// Returns the file with the drawn keys and tables in place of its own.
fn with_drawn(file: &str, drawn: &str) -> String {
    let heal = |line: &str| ["[heal]", "at ", "within "].iter().any(|start| line.starts_with(start));
    let said = |line: &&str| !["[swarm]", "[network]"].contains(line) && !line.starts_with("duration") && !heal(line);
    let rest: Vec<&str> = file.lines().filter(said).collect();
    let (keys, tables) = drawn.split_at(drawn.find("\n[").expect("what is drawn has tables"));
    format!("{keys}\n{}\n{tables}", rest.join("\n"))
}

#[test]
fn what_a_seed_draws_is_written_as_it_is_read_and_its_case_replays_sampled() {
    let folder = Path::new(crate::testing::SCENARIOS);
    for protocol in ["synod", "ring", "raft", "paxos", "dynamo"].into_iter().take(scaled(2, 5)) {
        for strategy in [Strategy::Swarm, Strategy::Pct] {
            let path = folder.join(protocol).join("swarm.toml");
            let text = std::fs::read_to_string(&path).expect("a shipped scenario");
            let mut scenario = load(&path, &text, &crate::testing::shipped()).unwrap_or_else(|wrong| panic!("{wrong}"));
            scenario.strategy = strategy;
            for seed in (0..scaled(8, 40)).map(Seed) {
                let drawn = scenario.drawn(seed);
                let back = read(&with_drawn(&text, &render_drawn(&scenario, seed)));
                // The order of keys in a table has no meaning.
                let sorted = |args: &Args| -> BTreeMap<&str, String> {
                    args.iter().map(|(name, value)| (name, value.to_string())).collect()
                };
                let fault = |fault: &PlannedFault| format!("{} {:?}", fault.kind.name, sorted(&fault.written()));
                let plan = |scenario: &Scenario| {
                    let faults: Vec<String> = scenario.plan.faults.iter().map(fault).collect();
                    let rest = Plan { faults: Vec::new(), ..scenario.plan.clone() };
                    format!("{:?} {rest:?} {faults:#?}", sorted(&scenario.config))
                };
                assert_eq!(plan(&back), plan(&drawn), "{protocol} with seed {seed}");
            }
            let seed = Seed(3);
            let run = Subject { scenario: &scenario, side: Side::Own }.run(seed, None);
            let case = read(&render(&scenario, &run, Observed::default()));
            let again = Subject { scenario: &case, side: Side::Own }.run(seed, None);
            assert_eq!(again.digest, run.digest, "{protocol}");
        }
    }
}

#[test]
fn a_probe_gets_the_plan_of_the_run_sampled() {
    let tables = crate::testing::shipped();
    let folder =
        |protocol: &shaketable_sim::protocol::ProtocolType| Path::new(crate::testing::SCENARIOS).join(protocol.name);
    let folders: Vec<_> = tables.protocols.iter().map(folder).filter(|folder| folder.is_dir()).collect();
    let Ok((paths, _)) = files::find(&folders, &tables) else { panic!("no scenarios") };
    assert!(paths.len() > 100);
    for (seed, path) in (0..).zip(paths.iter().step_by(scaled(7, 2))) {
        let mut scenario = files::read(path, &tables, false).expect("a shipped scenario");
        scenario.strategy = [Strategy::File, Strategy::Swarm, Strategy::Pct, Strategy::Aimed][seed as usize % 4];
        scenario.plan.limits.events = 2_000;
        let drawn = scenario.drawn(Seed(seed));
        let back = load_unchecked(path, &render_planned(&drawn, drawn.bug, Seed(seed)), &tables);
        let back = back.unwrap_or_else(|| panic!("{} does not load", path.display()));
        let faults = |scenario: &Scenario| -> Vec<BTreeMap<&str, String>> {
            let keys =
                |fault: &PlannedFault| fault.written().iter().map(|(name, value)| (name, value.to_string())).collect();
            scenario.plan.faults.iter().map(keys).collect()
        };
        assert_eq!(faults(&back), faults(&drawn), "{}", path.display());
        assert_eq!(run(&back, seed).digest, run(&drawn, seed).digest, "{}", path.display());
    }
}

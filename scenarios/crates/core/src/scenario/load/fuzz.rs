//! Fuzz targets for scenario files and saved cases. Each input is read, or rejected with
//! diagnostics that point into the file; and what is read survives being written and read again.

use std::collections::BTreeSet;
use std::path::Path;

use shaketable_sim::base::rng::Seed;
use shaketable_sim::param::{Args, Value, parse_table};
use shaketable_sim::plan::ClientPlan;
use shaketable_text::Expects;

use super::diagnostics::MOST_SHOWN;
use super::robust::SHAPES;
use super::{load, raw};
use crate::cases::case_format::render_kept;
use crate::scenario::case_record::CaseRecord;
use crate::scenario::render::render_drawn;
use crate::scenario::schema::schema;
use crate::scenario::tables::Tables;
use crate::scenario::{Expected, Scenario, Strategy};
use crate::testing::fuzz::{Fuzz, files};
use crate::testing::json_schema::Validator;
use crate::testing::stand_ins::GOOD;

const PATH: &str = "spoilt.toml";

const WORDS: &[&str] = &[
    "[[fault]]\n",
    "[heal]\n",
    "[swarm]\n",
    "[recorded]\n",
    "[expect]\n",
    "=",
    "{",
    "}",
    "[",
    "]",
    "\"",
    "\n",
    "\u{feff}",
    "é",
    "n99",
    "0",
    "-",
    "\"9999999h\"",
    "crash = { ",
    "partition = { ",
    "at = ",
    "every = ",
    "when = { ",
    "after = ",
    "on-message = { ",
    "for = ",
    "times = ",
    "node = ",
    "\0",
    "not(",
    "18446744073709551615",
    "script = [",
    "\"c1 1s put k1 7\"",
    "# ",
    "'''",
    "\\u",
    "1979-05-27",
    "0x",
    "nan",
];

/// Returns a scenario in the form of a saved case, followed by its planned faults, which a case
/// does not hold.
fn written(scenario: &Scenario) -> String {
    let recorded = scenario.recorded.clone().unwrap_or(CaseRecord {
        seed: scenario.seeds.start,
        digest: 7,
        version: "1".to_owned(),
        ..CaseRecord::default()
    });
    let (expects, signature) = match &scenario.expect.verdict {
        Expected::Pass => (Expects::Pass, recorded.signature.clone()),
        Expected::Violation { signature, .. } => (Expects::Violation, signature.clone()),
    };
    let mut text = render_kept(scenario, &[], expects, &CaseRecord { signature, ..recorded });
    for fault in &scenario.plan.faults {
        let args = Args::new(vec![(fault.kind.name, Value::Table(fault.written()))]);
        text += &args.iter().map(|(name, value)| format!("\n[[fault]]\n{name} = {value}\n")).collect::<String>();
    }
    text
}

/// Returns the parts of a plan that have an effect. With a script, the parameters for drawing
/// operations have none.
fn matters(scenario: &Scenario) -> String {
    let Scenario { plan, script, .. } = scenario;
    let mut plan = plan.clone();
    if script.is_some() {
        let ClientPlan { pause, open, rate, mix, .. } = &mut plan.clients;
        (*pause, *open, *rate, *mix) = (plan.network.delay, false, None, Args::default());
        // These only observe a run, or take their default from the kind of loop.
        (plan.expect, plan.clients.round_robin) = Default::default();
    }
    // Only the table of a sweep has columns.
    plan.columns = Default::default();
    // A saved case states the default of an open loop.
    plan.clients.round_robin = plan.clients.round_robin.or(plan.clients.open.then_some(true));
    format!("{plan:#?}\n{script:#?}")
}

fn without_comments(text: &str) -> Vec<&str> {
    text.lines().filter(|line| !line.starts_with('#')).collect()
}

fn read_as_written(scenario: &Scenario, text: &str, tables: &Tables) {
    let case = written(scenario);
    assert!(case.len() <= 20_000 + 12 * text.len(), "{} bytes of {}", case.len(), text.len());
    let again = load(Path::new(PATH), &case, tables).unwrap_or_else(|wrong| panic!("{wrong}\n{case}"));
    assert_eq!(matters(&again), matters(scenario), "{case}");
    assert_eq!(again.config, scenario.config, "{case}");
    assert_eq!(without_comments(&written(&again)), without_comments(&case));
}

#[test]
fn scenarios_sampled() {
    let tables = crate::testing::shipped();
    let schema = Validator::new(schema(&tables));
    let mut seeds = vec![GOOD.as_bytes().to_vec()];
    for folder in ["raft", "paxos", "synod", "ring", "dynamo", "regressions", "negative/directed"] {
        seeds.extend(files(&format!("../../{folder}"), ".toml").into_iter().filter(|file| file.len() < 8_000).take(12));
    }
    Fuzz { name: "scenarios", seeds, words: WORDS, inputs: 2_500 }.run(|input| {
        let text = String::from_utf8_lossy(input);
        let loaded = || load(Path::new(PATH), &text, &tables);
        let scenario = match loaded() {
            Ok(scenario) => scenario,
            Err(wrong) => {
                let lines = text.matches('\n').count() + 1;
                for error in wrong.errors() {
                    let (line, column) = wrong.position(error);
                    assert!((1..=lines).contains(&line) && (1..=text.len() + 1).contains(&column), "{line}:{column}");
                }
                assert!(wrong.errors().len() <= 20 + text.len(), "{}", wrong.errors().len());
                let shown = wrong.render(false);
                let begins = shown.lines().filter(|line| line.starts_with("error: ")).count();
                let causes: BTreeSet<_> = wrong.errors().iter().map(|error| (&error.message, &error.help)).collect();
                assert_eq!(begins, causes.len().min(MOST_SHOWN + 1), "{shown}");
                assert!(shown.len() <= 8_000 * wrong.errors().len(), "{} bytes", shown.len());
                assert!(shown.chars().all(|letter| !letter.is_control() || letter == '\n'), "{}", shown.escape_debug());
                assert_eq!(loaded().err().map(|wrong| wrong.render(false)), Some(shown), "diagnostics differ");
                return;
            }
        };
        let json = toml::from_str(&text).expect("TOML");
        assert!(schema.is_valid(&json), "the loader reads what the schema forbids:\n{text}");
        read_as_written(&scenario, &text, &tables);
        for strategy in [Strategy::File, Strategy::Swarm, Strategy::Pct] {
            let drawn = Scenario { strategy, ..scenario.clone() };
            assert!(!render_drawn(&drawn, Seed(scenario.seeds.start)).is_empty());
        }
    });
}

#[test]
fn values_sampled() {
    let seeds = [
        "flag = true\ncount = 7\ncounts = [1, 0x10]\ncounts = 3",
        "span = \"1.5s\"\nspans = [\"1ms\", \"2ms\"]\nshift = \"-3s\"\nshifts = [\"-3s\", \"+3s\"]\nodds = \"0.05%\"",
        "choice = \"fifo\"\nnames = [\"a\", 'b', \"\\u00e9\"]\ntext = \"\"\"\na\\\n b\"\"\"",
        "delay = { uniform = [\"1ms\", \"10ms\"] }",
        "delay = { exponential = { min = \"1ms\", mean = \"1s\" } }\n[table]\nafter = \"1s\"\nby = 2",
        "delay.lognormal = { median = \"1ms\", p99 = \"1s\" }\nchoice-or-table.after = [\"1s\", \"2h\"]",
        "target = [\"n1\", \"not(leader, c2)\"]\nnodes = \"minority\"\ngroups = [[\"n1\", \"n2\"], \"leader\"]\nchoice-or-table = \"x-1\"",
    ];
    Fuzz { name: "values", seeds: seeds.map(Into::into).to_vec(), words: WORDS, inputs: 6_000 }.run(|input| {
        let Ok(text) = str::from_utf8(input) else { return };
        let Ok(read) = raw::read(text) else { return };
        let (args, errors) = parse_table(&[SHAPES], &read);
        for error in errors {
            assert!(error.at.start <= error.at.end && error.at.end <= text.len(), "{error:?}");
            assert!(!error.message.is_empty());
        }
        let printed: String = args.iter().map(|(name, value)| format!("{name} = {value}\n")).collect();
        assert!(printed.len() <= 500 + 8 * text.len(), "{printed}");
        let again = raw::read(&printed).unwrap_or_else(|wrong| panic!("{wrong}: {printed}"));
        assert_eq!(parse_table(&[SHAPES], &again), (args, Vec::new()), "{printed}");
    });
}

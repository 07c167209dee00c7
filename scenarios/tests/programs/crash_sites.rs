//! The pass over all crash sites.

use serde_json::Value;

use crate::common::file;
use crate::programs::project::Project;
use crate::programs::search::hunt;

/// Without episodes, only the pass injects faults.
const ONLY_SITES: &str = "[swarm]\nfaults = ['kill', 'crash']
without = ['periodic', 'bursts', 'triggers', 'failovers', 'blackouts', 'outages', 'branches']\n";

fn scenario(mistake: &str) -> String {
    format!("protocol = 'program'\nnodes = 1\nduration = '2s'\n[program]\ncommand = './journal {mistake}'\n")
}

fn journal(name: &str, text: &str) -> Project {
    let project = Project::new("journal", name);
    file(&project.0, "s.toml", text);
    project
}

fn sites<'a>(hunted: &'a Value, result: &str) -> Vec<&'a str> {
    let all = hunted["scenarios"][0]["crash-sites"]["sites"].as_array().expect("sites");
    all.iter().filter(|site| site["result"] == result).filter_map(|site| site["name"].as_str()).collect()
}

#[test]
fn a_site_is_tolerated_only_when_all_its_trials_have_passed() {
    let project = journal("correct", &(scenario("none") + ONLY_SITES));
    let early = hunt(&project, &["--runs=8"], 0);
    assert!(sites(&early, "tolerated").is_empty() && sites(&early, "pending").contains(&"rename state.new to state"));
    let text = project.expect(&["hunt", "s.toml", "--runs=120"], 0);
    assert!(text.contains("13 of 13 crash sites tolerated\n"), "{text}");
}

#[test]
fn a_kill_comes_between_two_system_calls_and_its_case_replays_and_shrinks() {
    let project = journal("in-place", &(scenario("in-place") + &ONLY_SITES.replace(", 'crash'", "")));
    let hunted = hunt(&project, &["--runs=12"], 1);
    assert_eq!(sites(&hunted, "failed"), ["create state", "truncate state"]);
    assert_eq!(sites(&hunted, "tolerated"), ["write state"]);
    let case = hunted["found"][0]["reproduce"].as_str().and_then(|line| line.rsplit(' ').next()).expect("a case");
    assert!(project.expect(&["replay", case], 1).contains("exactly as recorded"));
    project.command(&["shrink", case, "--for=2s", "--to=small.toml"]);
    assert!(project.expect(&["replay", "small.toml"], 1).contains("exactly as recorded"));
}

#[test]
fn a_power_loss_finds_a_wrong_order_of_syncs_and_shards_divide_the_sites() {
    let project = journal("shards", &(scenario("late-sync") + ONLY_SITES));
    let tried = ["--shard=1/2", "--shard=2/2"].map(|shard| {
        let hunted = hunt(&project, &["--runs=140", shard], 0);
        [sites(&hunted, "tolerated"), sites(&hunted, "failed")].concat().len()
    });
    assert_eq!(tried, [7, 6]);
    let merged = project.command(&["merge", "--format=json"]);
    assert_eq!(merged.code, Some(1), "{}", merged.stderr);
    let merged: Value = serde_json::from_str(&merged.stdout).expect("JSON");
    assert!(sites(&merged, "failed").contains(&"sync index") && sites(&merged, "pending").is_empty(), "{merged}");
    project.build("journal", &["-O2"]);
    assert!(project.expect(&["merge"], 2).contains("the tested system has changed"));
}

#[test]
fn responses_with_unsynced_data_come_first() {
    let project = Project::new("durable", "sites");
    file(&project.0, "s.toml", &(super::durability::scenario("no-sync", "ext4", &[]) + ONLY_SITES));
    let hunted = hunt(&project, &["--runs=6"], 1);
    let failed = sites(&hunted, "failed");
    assert!(!failed.is_empty() && failed.iter().all(|site| site.starts_with("respond with unsynced ")), "{failed:?}");
}

#[test]
fn a_scenario_can_name_a_site_or_turn_the_pass_off() {
    let project =
        journal("keys", &(scenario("in-place") + &ONLY_SITES.replace("'outages'", "'outages', 'crash-sites'")));
    assert_eq!(hunt(&project, &["--runs=8"], 4)["scenarios"][0]["crash-sites"], Value::Null);
    let kill = |keys: &str, site: &str| {
        let fault = format!("[[fault]]\nkill = {{ node = 'it', after = 'site: {site}', for = '1ms' }}");
        format!("seeds = '0..1'\n{}{keys}\n{fault}", scenario("in-place"))
    };
    project.run(&kill("crash-sites = true", "truncate state"), 1);
    project.run(&kill("crash-sites = true", "write state"), 0);
    project.run(&kill("crash-sites = true", "write stat"), 4);
    assert!(project.run(&kill("", "write state"), 2).contains("crash-sites = true"));
}

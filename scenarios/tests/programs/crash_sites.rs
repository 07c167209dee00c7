//! The pass over all crash sites.

use serde_json::Value;

use super::exit_codes::NOTHING_FOUND;
use crate::common::file;
use crate::programs::project::{Project, assert_has};
use crate::programs::search::{hunt, script};

/// Without episodes, only the pass injects faults.
const ONLY_SITES: &str = "[swarm]\nfaults = ['kill', 'crash']
without = ['patterns', 'periodic', 'bursts', 'triggers', 'failovers', 'blackouts', 'outages', 'branches']\n";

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
    let early = hunt(&project, &["--runs=1"], NOTHING_FOUND);
    let pending = sites(&early, "pending");
    assert!(pending.contains(&"rename state.new to state") && pending.contains(&"write log"), "{pending:?}");
    let text = project.expect(&["hunt", "s.toml", "--runs=1"], NOTHING_FOUND);
    assert_has(&text, &["0 of 24 crash sites tried, none failed;", "trials remain", "with a budget for about"]);
    let text = project.expect(&["hunt", "s.toml", "--runs=70"], 0);
    assert!(text.contains("crash sites tried, none failed") && !text.contains("remain"), "{text}");
}

#[test]
fn a_run_packs_many_trials_and_merges_those_that_leave_the_same_files() {
    let project = Project::new("durable", "packs");
    let text = super::durability::scenario("rename", "ext4", &[]).replace("1500ms", "3s") + ONLY_SITES;
    file(&project.0, "s.toml", &text);
    let pass = hunt(&project, &["--runs=3"], NOTHING_FOUND)["scenarios"][0]["crash-sites"].take();
    let count = |key: &str| pass[key].as_u64().expect("a number");
    assert!(count("trials") - count("pending-trials") >= 20, "{pass}");
    // A kill at the start or the end of a sync is one after the write before it.
    let kills = journal("merged", &(scenario("none") + &ONLY_SITES.replace(", 'crash'", "")));
    let hunted = hunt(&kills, &["--runs=40"], NOTHING_FOUND);
    let pass = &hunted["scenarios"][0]["crash-sites"];
    assert!(pass["trials"].as_u64() < Some(2 * sites(&hunted, "tolerated").len() as u64), "{pass}");
}

#[test]
fn a_power_loss_waits_for_the_rest_of_an_unsynced_response() {
    let project = Project::new("durable", "early-response");
    file(&project.0, "s.toml", &(super::durability::scenario("early-response", "ext4", &[]) + ONLY_SITES));
    assert_eq!(hunt(&project, &["--runs=1"], 1)["found"][0]["signature"], "linearizability/read");
}

#[test]
#[ignore = "nightly"]
fn a_site_that_only_the_recovery_from_a_trial_reaches_is_tried() {
    // A repair that is interrupted loses the state.
    let node = "cd /data; [ -e repairing ] && exit 7
    [ -e half ] && { : >repairing; rm half repairing; }; sleep 0.2; : >half; rm half";
    let project = script("discovered", node, &ONLY_SITES.replace(", 'crash'", ""));
    assert!(sites(&hunt(&project, &["--runs=90"], 1), "failed").contains(&"create repairing after a restart"));
}

#[test]
fn a_kill_comes_between_two_system_calls_and_its_case_replays_and_shrinks() {
    let project = journal("in-place", &(scenario("in-place") + &ONLY_SITES.replace(", 'crash'", "")));
    let hunted = hunt(&project, &["--runs=60"], 1);
    assert_eq!(sites(&hunted, "failed"), ["create state", "truncate state", "truncate state after a restart"]);
    assert_eq!(sites(&hunted, "tolerated"), ["write state", "write state after a restart"]);
    let case = hunted["found"][0]["reproduce"].as_str().and_then(|line| line.rsplit(' ').next()).expect("a case");
    assert!(project.expect(&["replay", case], 1).contains("exactly as recorded"));
    project.command(&["shrink", case, "--runs=8", "--to=small.toml"]);
    assert!(project.expect(&["replay", "small.toml"], 1).contains("exactly as recorded"));
}

#[test]
#[ignore = "nightly"]
fn a_power_loss_finds_a_wrong_order_of_syncs_and_shards_divide_the_sites() {
    let project = journal("shards", &(scenario("late-sync") + ONLY_SITES));
    for shard in ["--shard=1/2", "--shard=2/2"] {
        let hunted = project.hunt_shard(&format!("hunt s.toml --from=0 --runs=220 {shard}"));
        assert!(!sites(&hunted, "pending").is_empty(), "{hunted}");
    }
    let merged = project.command(&["merge", "--format=json"]);
    assert_eq!(merged.code, Some(1), "{}", merged.stderr);
    let merged: Value = serde_json::from_str(&merged.stdout).expect("JSON");
    assert!(
        sites(&merged, "failed").contains(&"start to sync log") && sites(&merged, "pending").is_empty(),
        "{merged}"
    );
    project.build("journal", &["-O2"]);
    assert!(project.expect(&["merge"], 2).contains("the tested system has changed"));
}

#[test]
#[ignore = "nightly"]
fn the_sites_of_a_recovery_are_tried() {
    let project = journal("recovery", &(scenario("recovery") + &ONLY_SITES.replace(", 'crash'", "")));
    assert_eq!(sites(&hunt(&project, &["--runs=80"], 1), "failed"), ["truncate state after a restart"]);
}

#[test]
#[ignore = "nightly"]
fn ignored_disk_errors_are_found() {
    let with_errors = ONLY_SITES.replace("'crash'", "'crash', 'fail-sync', 'full-disk'");
    let project = journal("errors", &(scenario("ignores-errors") + &with_errors));
    hunt(&project, &["--runs=36"], 1);
    // Disk errors are then known to fail, so their single trials come last.
    let hunted = hunt(&project, &["--runs=100"], 1);
    assert_eq!(sites(&hunted, "failed"), ["sync state.new", "write state.new", "write state.new after a restart"]);
    hunt(&journal("no-errors", &(scenario("ignores-errors") + ONLY_SITES)), &["--runs=36"], NOTHING_FOUND);
    hunt(&journal("handled-errors", &(scenario("none") + &with_errors)), &["--runs=36"], NOTHING_FOUND);
}

#[test]
fn the_first_trial_undoes_the_unsynced_writes_of_the_startup() {
    let node = "[ -e /data/id ] || { echo 7 >/data/id; sync /data; }; [ -s /data/id ] || exit 1
    echo ready; sleep 1; echo work >/data/work";
    let keys = |more: &str| format!("start = 'ready'\nlog.ready = 'ready'\n{more}\n{ONLY_SITES}");
    let hunted = hunt(&script("startup-site", node, &keys("")), &["--runs=1"], 1);
    assert_eq!(sites(&hunted, "failed"), ["end of the start-up"]);
    hunt(&script("synced-startup-site", node, &keys("sync-startup = true")), &["--runs=12"], NOTHING_FOUND);
}

#[test]
fn a_failure_of_the_startup_does_not_hide_another_with_the_same_message() {
    let node = "cd /data; [ -e id ] || { echo 7 >id; sync .; }; [ -s id -a ! -e half ] || { echo damaged; exit 1; }
    echo ready; sleep 1; : >half; rm half";
    let project = script("startup-cause", node, &format!("start = 'ready'\nlog.ready = 'ready'\n{ONLY_SITES}"));
    let report = project.expect(&["hunt", "s.toml", "--from=0", "--runs=4"], 1);
    let parts = ["2 failures found", "an unsynced start-up: damaged", "it passes if the writes of the start-up are"];
    assert_has(&report, &parts);
    let case = report.split_whitespace().skip_while(|word| *word != "replay").nth(1).expect("a case");
    let replay = project.expect(&["replay", case], 1);
    let (steps, finding) = replay.split_once("\nFAIL  ").expect("a finding");
    assert_has(steps, &[" fault "]);
    assert_has(finding, &["from its log damaged"]);
}

#[test]
fn operator_commands_add_their_sites() {
    let keys = format!(
        "commands.compact = 'touch /data/compacted'\n{ONLY_SITES}\
         [[fault]]\nexec = {{ node = 'n1', command = 'compact', at = '1s' }}"
    );
    let hunted = hunt(&script("command-sites", "", &keys), &["--runs=12"], NOTHING_FOUND);
    assert!(sites(&hunted, "tolerated").contains(&"create compacted"), "{hunted}");
}

#[test]
#[ignore = "nightly"]
fn a_failure_that_needs_no_fault_does_not_prevent_the_pass() {
    let node = "[ -e /data/file -a ! -s /data/file ] && echo empty; echo broken; sleep 1; echo data >/data/file";
    let keys = format!("log.never = {{ shallow = 'broken', deep = 'empty' }}\n{}", ONLY_SITES.replace(", 'crash'", ""));
    let project = script("shallow-failure", node, &keys);
    let hunted = hunt(&project, &["--runs=60"], 1);
    assert_eq!(sites(&hunted, "failed"), ["create file", "truncate file after a restart"]);
    assert_eq!(sites(&hunted, "tolerated"), ["write file"]);
    let text = project.expect(&["hunt", "s.toml", "--runs=60"], 1);
    assert!(text.split_whitespace().collect::<Vec<_>>().join(" ").contains("ignoring 1 failure of the run"), "{text}");
}

#[test]
fn a_run_without_faults_that_ends_in_a_failure_still_lists_its_sites() {
    let node =
        "[ -e /data/file -a ! -s /data/file ] && echo empty; sleep 0.3; echo data >/data/file; sleep 1.5; exit 1";
    let keys = format!("log.never.deep = 'empty'\n{}", ONLY_SITES.replace(", 'crash'", ""));
    let hunted = hunt(&script("no-pass", node, &keys), &["--runs=12"], 1);
    assert_eq!(sites(&hunted, "failed"), ["create file"], "{hunted}");
    assert!(sites(&hunted, "undecided").contains(&"write file"), "{hunted}");
}

#[test]
#[ignore = "nightly"]
fn responses_with_unsynced_data_come_first() {
    let project = Project::new("durable", "sites");
    file(&project.0, "s.toml", &(super::durability::scenario("no-sync", "ext4", &[]) + ONLY_SITES));
    assert_eq!(hunt(&project, &["--runs=1"], 1)["found"][0]["first"]["run"], 1);
    assert_has(&project.expect(&["hunt", "s.toml", "--runs=2"], 1), &["crash sites tried, none failed alone"]);
    // Power losses are then known to fail, so their single trials come last.
    let hunted = hunt(&project, &["--runs=100"], 1);
    assert!(sites(&hunted, "failed").iter().any(|site| site.starts_with("respond with unsynced ")), "{hunted}");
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

/// Returns a journal that only the pass tests, with these types of faults besides power losses.
fn page_cache(mistake: &str, faults: &str) -> Project {
    let project = Project::new("page_cache", mistake);
    let text = format!(
        r#"protocol = 'program'
nodes = 1
duration = '2s'
clients = {{ count = 2, pause = '50ms' }}
[program]
command = './page_cache {mistake}'
start = 'ready'
log.ready = 'ready'
[program.operations]
port = 7000
write = {{ tcp = "{{key}} {{value}}\n", ok = 'ok' }}
read = {{ tcp = "{{key}}\n", value = 'ok (\d+)', absent = 'none' }}
{}"#,
        ONLY_SITES.replace("'kill'", faults)
    );
    file(&project.0, "s.toml", &text);
    project
}

#[test]
#[ignore = "nightly"]
fn reads_and_then_a_power_loss_expose_data_that_is_only_in_the_page_cache() {
    for (mistake, fault) in [("ignores-eio", "fail-sync"), ("boot-fsync-only", "fail-sync"), ("no-boot-sync", "kill")] {
        let project = page_cache(mistake, &format!("'{fault}', 'read-back'"));
        let hunted = hunt(&project, &["--runs=12", "--fail-fast"], 1);
        assert_eq!(hunted["found"][0]["signature"], "linearizability/read", "{mistake}");
        let case = hunted["found"][0]["reproduce"].as_str().and_then(|line| line.rsplit(' ').next()).expect("a case");
        assert_has(&project.expect(&["replay", case], 1), &["exactly as recorded"]);
    }
}

#[test]
#[ignore = "nightly"]
fn a_journal_that_is_rewritten_at_each_start_tolerates_reads_and_a_power_loss() {
    let hunted = hunt(&page_cache("none", "'kill', 'fail-sync', 'read-back'"), &["--runs=40"], 0);
    let tolerated = sites(&hunted, "tolerated");
    assert!(tolerated.contains(&"start to sync journal") && tolerated.contains(&"sync journal"), "{hunted}");
}

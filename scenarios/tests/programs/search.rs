//! Generated faults, the short heal phase, the guided search, and the cost of a failure.

use std::fs;

use serde_json::{Value, json};

use super::exit_codes::{NOTHING_FOUND, assert_exit};
use crate::common::{file, folder};
use crate::programs::project::Project;
use crate::programs::{STORE, forgetful};
use crate::scale::scaled;

/// A script that exits for one of two causes.
pub(super) const TWO_CRASHES: &str = "n=$(od -An -N2 -tu2 /dev/urandom)\n\
                 [ $((n % 2)) = 0 ] && echo panic: page $n is free || echo error: no log at $n\necho bye; exit 1";

/// Few kills, none of which waits for an event. Only a branch hits a short window.
pub(super) const UNAIMED_KILLS: &str =
    "[swarm]\nfaults = ['kill']\nwithout = ['triggers', 'bursts', 'blackouts', 'failovers', 'patterns', 'crash-sites']";

/// One shell script without clients.
pub(super) const SCRIPT: &str =
    "protocol = 'program'\nnodes = 1\nduration = '10s'\n[program]\ncommand = 'sh node.sh'\n";

pub(super) fn script(name: &str, script: &str, keys: &str) -> Project {
    let project = Project(folder(&format!("programs-search-{name}")));
    file(&project.0, "node.sh", &format!("{script}\nexec sleep 999"));
    file(&project.0, "s.toml", &format!("{SCRIPT}{keys}"));
    project
}

fn emit(record: &Value) -> String {
    format!("echo '{record}' >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl\n")
}

pub(super) fn hunt(project: &Project, args: &[&str], code: i32) -> Value {
    let output = project.command(&[&["hunt", "s.toml", "--from=0", "--format=json"], args].concat());
    assert_exit(output.code, code, &format!("{}{}", output.stdout, output.stderr));
    assert!(!output.stderr.contains("warning"), "{}", output.stderr);
    serde_json::from_str(&output.stdout).expect("JSON")
}

/// Returns the generated runs of the first seeds.
pub(super) fn generated(project: &Project, scenario: &str, strategy: &str, seeds: u64) -> Vec<String> {
    file(&project.0, "s.toml", scenario);
    let explain =
        |seed: u64| project.expect(&["run", "s.toml", "--strategy", strategy, "--explain-seed", &seed.to_string()], 0);
    (0..seeds).map(explain).collect()
}

#[test]
fn a_new_failure_takes_two_executions_and_a_known_one_takes_one() {
    let project = Project::new("store", "executions");
    file(&project.0, "s.toml", &forgetful().replace("count = 2", "count = 2\nreads = 0\nkeys = 30"));
    // The hunt also runs twice without faults: with a short wait, and to remove the fault.
    let speed = hunt(&project, &["--strategy=file", "--runs=3", "--out=out"], 1)["speed"].take();
    let counts = ["run", "confirmation", "setup", "removal"].map(|purpose| &speed["executions-by-purpose"][purpose]);
    assert_eq!(counts, [3, 1, 1, 1]);
    assert_eq!(speed["executions"], 6);
    let mut files = fs::read_dir(project.0.join("out")).expect("a directory").flatten().map(|entry| entry.path());
    let page = files.find(|path| path.extension().is_some_and(|end| end == "html")).expect("a page");
    let case = page.with_extension("toml");
    assert!(fs::read_to_string(&case).expect("a case").contains("/scenario/store"));
    // A resumed hunt has no trace, and executes the case for its page.
    let first = fs::read(&page).expect("a page");
    assert_eq!(
        hunt(&project, &["--strategy=file", "--runs=3", "--out=out"], 1)["speed"]["executions-by-purpose"]["report"],
        1
    );
    assert!(first == fs::read(&page).expect("a page"));
}

#[test]
#[ignore = "nightly"]
fn runs_have_many_faults_or_none_and_corrupt_disks_only_if_that_is_tolerated_sampled() {
    let project = Project::new("store", "dense");
    // Each command measures a failover. With these nodes, it takes about a second and few events.
    let idle = "sh -c 'echo is ready; [ {name} = n1 ] || sleep 1.2; [ {name} = n3 ] || echo leads; exec sleep 999'";
    let text = STORE.replace("\"5s\"", "\"30s\"").replace("./store serve {name} {data}", idle).replace("400ms", "10s");
    let (seeds, tolerant_seeds) = scaled((34, 4), (40, 10));
    let runs = generated(&project, &text, "auto", seeds);
    let counts: Vec<usize> = runs.iter().map(|run| run.matches("[[fault]]").count()).collect();
    assert!(counts.iter().any(|&count| count <= 1) && counts.iter().sum::<usize>() > 5 * runs.len(), "{counts:?}");
    let all = runs.concat();
    for part in
        ["\nkill", "\ncrash", "\nisolate", "\npause", "\nslow-disk", "\"majority\"", "\"after-sync\"", "assertion/*"]
    {
        assert!(all.contains(part), "{part}");
    }
    let losses = |run: &String| run.matches("\nwipe = ").count() + run.matches("\nrot = ").count();
    assert_eq!(losses(&all), 0);
    let tolerant = generated(&project, &text.replace("[program]", "[program]\nlost-disks = 1"), "auto", tolerant_seeds);
    assert_eq!(tolerant.iter().map(losses).max(), Some(1));
    let kills = generated(&project, &format!("{text}[swarm]\nfaults = ['kill']"), "auto", 4).concat();
    assert!(kills.contains("\nkill") && !kills.replace("[[fault]]\nkill", "").contains("[[fault]]"), "{kills}");
}

#[test]
fn links_get_no_faults_if_all_peers_are_exempt() {
    let project = script("exempt", "", "");
    for strategy in ["auto", "swarm"] {
        let has_link_faults = |keys| {
            let groups = format!("groups.app.role = 'service'\ngroups.mock.role = 'service'\n{keys}");
            let all = generated(&project, &(SCRIPT.replace("nodes = 1", "") + &groups), strategy, 4).concat();
            ["\nisolate", "\npartition", "\ncut", "\nhold"].iter().any(|name| all.contains(name))
        };
        assert!(has_link_faults("") && !has_link_faults("groups.mock.faults = []"), "{strategy}");
    }
}

#[test]
fn a_default_heal_ends_once_recovery_is_shown() {
    let project = Project::new("store", "short-heal");
    let text = STORE.replace("\"5s\"", "\"20s\"").replace("nodes = 3", "nodes = 1") + "[swarm]\nfaults = 'none'\n";
    let seed =
        generated(&project, &text, "auto", 3).iter().position(|run| !run.contains("\"20s\"")).expect("a short run");
    let run = |text: &str| {
        let args =
            ["run", &file(&project.0, "s.toml", text), "--strategy=auto", "--format=json", &format!("--seed={seed}")];
        project.command(&args)
    };
    let seconds = |text: &str| {
        let result: Value = serde_json::from_str(&run(text).stdout).expect("JSON");
        result["scenarios"][0]["simulated"].as_u64().expect("a time") / 1_000_000_000
    };
    assert!(seconds(&text) < 17);
    assert_eq!(seconds(&format!("{text}[heal]\nat = '12s'\nwithin = '8s'")), 20);
    // The short phase has too few writes to prove that they all fail.
    project.build("refuser", &[]);
    let read_only =
        text.replace("./store client", "./refuser write").replace("count = 2", "count = 1").replace("400ms", "600ms");
    let output = run(&read_only);
    assert!(output.code == Some(1) && output.stdout.contains("liveness/"), "{}", output.stdout);
}

#[test]
#[ignore = "nightly"]
fn a_guided_hunt_interrupts_the_work_that_a_log_line_announces() {
    let node = "test -e /tmp/half && exit 7; test -e /tmp/whole && exec sleep 999
    sleep 1; : >/tmp/half; echo migrating; mv /tmp/half /tmp/whole";
    let project = script("branch", node, "");
    file(&project.0, "s.toml", &(SCRIPT.replace("10s", "3s") + UNAIMED_KILLS));
    hunt(&project, &["--strategy=auto", "--runs=28"], 0);
    // Resuming repeats no run of the corpus.
    hunt(&project, &["--strategy=guided", "--runs=11"], NOTHING_FOUND);
    assert_eq!(
        hunt(&project, &["--strategy=guided", "--runs=12"], NOTHING_FOUND)["speed"]["executions"],
        2,
        "one is the probe"
    );
    hunt(&project, &["--strategy=guided", "--runs=28"], 1);
}

#[test]
fn guidance_counts_as_a_state_if_its_values_differ_enough() {
    let states = |kind: &str, values: [Value; 2]| {
        let record = |data| json!({ "antithesis_guidance": { "id": "x", "hit": true, "guidance_type": kind, "guidance_data": data } });
        // These words fill the log template.
        let padded = |data| emit(&record(data)).replacen('{', &format!("{{\"note\":\"{}\",", "word ".repeat(12)), 1);
        let project = script("guidance", &values.map(padded).concat(), "[swarm]\nfaults = 'none'");
        hunt(&project, &["--strategy=guided", "--runs=1"], 4)["scenarios"][0]["states"].as_u64().expect("states")
    };
    let numeric = |lefts: [u64; 2]| states("numeric", lefts.map(|left| json!({ "left": left, "right": 1000 })));
    assert_eq!(numeric([998, 999]), numeric([1, 2]) + 1);
    let boolean = |flags: [bool; 2]| states("boolean", flags.map(|flag| json!({ "full": flag })));
    assert_eq!(boolean([true, false]), boolean([true, true]) + 1);
}

#[test]
fn a_fault_can_wait_for_any_rarely_satisfied_property() {
    let keys = "log.sometimes.tick = 'tick'\n[[fault]]\npause = { node = 'it', after = 'assertion/*', max-down = 'any', for = '1ms', times = 9 }";
    let project = script("goals", "for i in 1 2 3 4 5 6; do sleep 0.1; echo tick; done", "");
    assert_eq!(project.trace(&format!("{SCRIPT}{keys}")).iter().filter(|event| event["kind"] == "fault").count(), 3);
}

#[test]
fn crashes_with_different_causes_each_get_a_case() {
    let project = script("causes", TWO_CRASHES, "");
    let causes = |runs| {
        let result = hunt(&project, &["--strategy=file", runs, "--out=out"], 1);
        assert_eq!((&result["found"][0]["runs"], &result["found"][1]), (&result["runs"], &Value::Null));
        let found = result["found"][0]["causes"].as_array().expect("findings");
        assert_ne!(found[0]["reproduce"], found[1]["reproduce"]);
        found.iter().map(|one| one["cause"].clone()).collect::<Vec<_>>()
    };
    for runs in ["--runs=10", "--runs=12"] {
        assert_eq!(causes(runs), ["error: no log at *", "panic: page * is free"]);
    }
    let text = project.expect(&["hunt", "s.toml", "--strategy=file", "--runs=12", "--out=out", "--report=r.md"], 1);
    for text in [text, fs::read_to_string(project.0.join("r.md")).expect("a report")] {
        assert!(text.contains("  panic: page * is free"), "{text}");
    }
}

#[test]
fn the_number_of_causes_is_limited() {
    let project = script("many-causes", "echo error: $(od -An -N8 -tx8 /dev/urandom | tr 0-9 g-p); exit 1", "");
    let found = &hunt(&project, &["--strategy=file", "--runs=15"], 1)["found"][0]["causes"];
    assert_eq!(
        (found.as_array().map(Vec::len), found[0]["cause"].as_str(), &found[0]["runs"]),
        (Some(13), None, &json!(3))
    );
}

#[test]
fn corruption_can_repeat_and_reaches_small_files() {
    let files = "[ -e /data/log ] || { seq 99999 >/data/log; seq 200 >/data/manifest; sync; }";
    for (fault, damage) in [("rot", "a flipped bit"), ("misdirected-write", "a misdirected write")] {
        let faults = format!(
            "[[fault]]\n{fault} = {{ node = 'n1', since = '1s', every = '1ms', times = 12, max-down = 'any' }}\n\
             [[fault]]\ncrash = {{ node = 'n1', at = '2s', for = '1ms', max-down = 'any' }}"
        );
        let project = script(fault, files, &format!("corrupt-by-file = true\n{faults}"));
        project.command(&["inspect", "s.toml", "--seed=0", "--export=files"]);
        let log = fs::read_to_string(project.0.join("files/n1.log")).expect("a log");
        assert_eq!(log.matches(damage).count(), 12, "{log}");
        assert!(log.contains("log)") && log.contains("manifest)"), "{log}");
    }
}

#[test]
fn a_place_is_a_share_of_all_sectors_by_default() {
    let files = "[ -e /data/log ] || { seq 99999 >/data/log; seq 200 >/data/manifest; sync; }";
    let faults = "[[fault]]\nrot = { node = 'n1', at = '1s', record = 'exact', place = '75%', max-down = 'any' }\n\
                  [[fault]]\ncrash = { node = 'n1', at = '2s', for = '1ms', max-down = 'any' }";
    let trace = script("place", files, faults).command(&["trace", "s.toml", "--seed=0", "--as=json"]).stdout;
    // The files have 1,151 and 2 sectors.
    assert!(trace.contains(&format!("sector at offset {} of", 1_152 * 3 / 4 * 512)), "{trace}");
}

#[test]
fn a_cluster_that_serves_no_read_after_the_heal_violates_liveness() {
    let project = script("write-only", "", "");
    project.build("refuser", &[]);
    // Without `[heal]`, each failing run would last three minutes.
    for workload in ["register", "set"] {
        let text = format!(
            "seeds = '0..1'\n{SCRIPT}[clients]\ncommand = './refuser read'\nworkload = '{workload}'\ncount = 1\npause = '400ms'\n\
             [heal]\nat = '6s'\nwithin = '4s'\nextend-to = '8s'\n"
        );
        // Without a fault, a check that lacks its reads points to the client.
        project.run(&text, if workload == "set" { 3 } else { 1 });
        let killed = text + "[[fault]]\nkill = { node = 'n1', at = '1s', for = '1s', max-down = 'any' }";
        assert!(project.run(&killed, 1).contains("  liveness/service"));
        // This seed has no read-back, so its writes continue and succeed.
        let text = project.run(&killed.replace("0..1", "3..4"), 1);
        assert!(text.contains("  liveness/service") && text.contains("no read has succeeded"), "{text}");
    }
}

#[test]
fn a_counterexample_has_only_the_state_that_the_logs_report() {
    let project = script(
        "state",
        "[ -e /tmp/old ] || echo late; : >/tmp/old; echo leads",
        "log = { leader = 'leads', ready = 'late' }\n[[fault]]\nkill = { node = 'n1', at = '1s', for = '1s', max-down = 'any' }",
    );
    let text = project.expect(&["replay", "s.toml", "--seed=0", "--full"], 1);
    assert!(text.contains("nodes: n1 leader") && !text.contains("commit"), "{text}");
}

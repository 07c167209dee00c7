//! Tests shared start-ups, and that snapshots change no result.

use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{fs, thread};

use serde_json::Value;

use crate::common::{self, file};
use crate::programs::project::Project;
use crate::programs::{STORE, forgetful};
use crate::scale::scaled;

fn starting_ready(scenario: &str) -> String {
    scenario.replace("[program]\n", "[program]\nstart = \"ready\"\nseeds-per-startup = 3\n")
}

/// Runs a command without and with snapshots. Returns its output file, which must be the same.
fn compare(project: &Project, command: &str, code: i32) -> String {
    let [without, with] = ["0", "1GiB"].map(|memory| {
        let output = project.command(&command.split(' ').chain(["--snapshot-memory", memory]).collect::<Vec<_>>());
        assert_eq!(output.code, Some(code), "{}{}", output.stdout, output.stderr);
        let has_restored = output.stderr.contains("note: restored") && !output.stderr.contains("restored 0");
        assert_eq!(has_restored, memory != "0", "{}", output.stderr);
        // Both machines of `SHARING` keep their log open, which limits only the power loss.
        let notes = output.stderr.replace("warning: a power loss cannot undo changes to /shared/log", "");
        assert!(!notes.contains("warning"), "{notes}");
        let path = project.0.join("result");
        fs::read_to_string(&path).inspect(|_| fs::remove_file(&path).expect("a file")).unwrap_or(output.stdout)
    });
    assert_eq!(without, with);
    with
}

#[test]
fn sweeps_have_the_same_digests_with_snapshots() {
    let project = Project::new("store", "snapshot-sweep");
    let crash = "[[fault]]\ncrash = { node = \"n2\", at = \"1s\", for = \"100ms\" }\n";
    file(&project.0, "s.toml", &(starting_ready(STORE) + crash));
    let digests = compare(&project, "run s.toml --seeds=0..5 --jobs=2 --digests=result", 0);
    assert_eq!(digests.lines().filter_map(|line| line.split(' ').nth(2)).collect::<BTreeSet<_>>().len(), 5);
}

/// A server and a client that share a volume with a Unix socket, a log and a lock.
const SHARING: &str = r#"protocol = "program"
duration = "3s"

[program.groups.server]
role    = "service"
command = "./sharing serve"
volumes = ["common:/shared"]
restart = "always"

[program.groups.client]
role       = "service"
command    = "./sharing request"
volumes    = ["common:/shared"]
restart    = "always"
depends-on = { server = "started" }

[[fault]]
crash = { node = "random", since = "200ms", every = "600ms", for = "100ms" }
"#;

#[test]
#[ignore = "nightly"]
fn machines_that_share_a_volume_are_restored_together_sampled() {
    let project = Project::new("sharing", "snapshot-shared");
    let seeds = scaled(2, 5);
    for scenario in [SHARING.to_owned(), SHARING.replace("crash =", "kill ="), SHARING.replace("crash =", "wipe =")] {
        file(&project.0, "s.toml", &scenario);
        let digests = compare(&project, &format!("run s.toml --seeds=0..{seeds} --jobs=1 --digests=result"), 0);
        assert_eq!(digests.lines().filter_map(|line| line.split(' ').nth(2)).collect::<BTreeSet<_>>().len(), seeds);
    }
}

/// Runs a command as the root of new namespaces, in which `/proc/sys` is read-only.
fn in_container(project: &Project, wrapper: &str, args: &[&str]) -> (Option<i32>, String) {
    let script = format!("mount --bind -o ro /proc/sys /proc/sys && exec {wrapper} \"$@\"");
    let inner = common::command(args);
    let mut command = Command::new("unshare");
    command.args(["--map-root-user", "--mount", "sh", "-c", &script, "sh"]).arg(inner.get_program()).args(args);
    let output = command.current_dir(&project.0).output().expect("`unshare` starts");
    (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
}

#[test]
fn a_container_has_snapshots_and_the_same_digests() {
    let project = Project::new("sharing", "snapshot-container");
    file(&project.0, "s.toml", &SHARING.replace("crash =", "pause ="));
    let outside = compare(&project, "run s.toml --seeds=0..4 --jobs=1 --digests=result", 0);
    let sweep = ["run", "s.toml", "--seeds=0..4", "--jobs=1", "--digests=result", "--snapshot-memory=1GiB"];
    let (code, notes) = in_container(&project, "", &sweep);
    assert!(code == Some(0) && notes.contains("note: restored 4") && !notes.contains("from the start"), "{notes}");
    assert_eq!(fs::read_to_string(project.0.join("result")).expect("digests"), outside);

    let (code, error) = in_container(&project, "setpriv --bounding-set -all", &sweep);
    assert!(code == Some(2) && error.contains("--cap-add SETFCAP"), "{error}");
}

#[test]
#[ignore = "nightly"]
fn shrink_and_blame_have_the_same_results_with_snapshots() {
    let project = Project::new("store", "snapshot-shrink");
    file(&project.0, "s.toml", &starting_ready(&forgetful()));
    compare(&project, "shrink s.toml --seed=0 --jobs=1 --runs=8 --to=result", 75);
    compare(&project, "blame s.toml --seed=0 --jobs=1 --samples=1 --points=2", 0);
}

#[test]
fn a_group_of_seeds_shares_only_its_startup() {
    let project = Project::new("store", "snapshot-groups");
    let script = "random() { echo $1=$(od -An -N8 -tx8 /dev/urandom); }\n\
                  random early; echo is ready, leads; sleep 0.5; random late; sleep 100";
    file(&project.0, "node.sh", script);
    // These nodes serve no client, so a heal would wait in vain.
    let scenario = starting_ready(STORE).replace("[program]", "[program]\nheal = false");
    file(&project.0, "s.toml", &scenario.replace("./store serve", "sh node.sh").replace("\"5s\"", "\"1s\""));
    let [first, same_group, next_group] = ["0", "2", "3"].map(|seed| {
        let trace = project.command(&["trace", "s.toml", "--as=json", "--seed", seed]).stdout;
        ["early= ", "late= "]
            .map(|key| trace.split(key).skip(1).map(|rest| rest[..16].to_owned()).collect::<BTreeSet<_>>())
    });
    assert_eq!(first[0], same_group[0]);
    assert_ne!(first[1], same_group[1]);
    assert_ne!(first[0], next_group[0]);
}

#[test]
fn mistakes_around_the_startup_are_reported() {
    let project = Project::new("store", "snapshot-mistakes");
    let scenario = starting_ready(STORE);
    assert!(project.run(&scenario.replace("start = \"ready\"", ""), 2).contains("no start-up to share"));
    let talkative = scenario.replace("./store client", "sh -c 'echo hello; sleep 9'");
    assert!(project.run(&talkative, 3).contains("`hello`"));
    assert!(project.run(&scenario.replace("./store client", "false"), 1).contains("no-unplanned-exit"));
    assert!(project.expect(&["run", "s.toml", "--snapshot-memory=lots"], 2).contains("expected a size"));
}

#[test]
fn shards_with_snapshots_merge_to_the_sweep_without() {
    let project = Project::new("store", "snapshot-shards");
    file(&project.0, "s.toml", &starting_ready(STORE).replace("0..3", "0..6"));
    for shard in ["1/2", "2/2"] {
        let text = project
            .expect(&["run", "s.toml", "--shard", shard, "--jobs=1", "--out=shards", "--snapshot-memory=1GiB"], 0);
        assert!(text.contains("note: restored") && !text.contains("restored 0"), "{text}");
    }
    let whole = project.expect(&["run", "s.toml", "--quiet", "--format=json", "--snapshot-memory=0"], 0);
    assert_eq!(project.expect(&["merge", "shards", "--quiet", "--format=json"], 0), whole);
}

/// Returns the ids of all descendants of a process.
fn descendants(pid: &str) -> Vec<String> {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    let children: String =
        threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok()).collect();
    children.split_whitespace().flat_map(|child| descendants(child).into_iter().chain([child.to_owned()])).collect()
}

/// Polls for up to two minutes.
pub(super) fn eventually(mut holds: impl FnMut() -> bool) -> bool {
    (0..12_000).any(|_| {
        thread::sleep(Duration::from_millis(10));
        holds()
    })
}

#[test]
fn a_stopped_hunt_leaves_no_process_and_resumes() {
    let project = Project::new("store", "snapshot-stop");
    file(&project.0, "s.toml", &starting_ready(STORE));
    let hunt = ["hunt", "s.toml", "--strategy=file", "--from=0", "--jobs=1", "--out=out", "--snapshot-memory=1GiB"];
    let saved_runs = || {
        let state: Value = serde_json::from_slice(&fs::read(project.0.join("out/hunt.json")).ok()?).ok()?;
        state["body"]["state"]["lanes"][0]["runs"].as_u64().filter(|&runs| runs > 0)
    };
    for signal in ["-KILL", "-INT"] {
        let mut command = common::command(&hunt);
        let mut child = command
            .arg("--for=1h")
            .current_dir(&project.0)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("it starts");
        let (pid, before) = (child.id().to_string(), saved_runs());
        let has_progressed = eventually(|| saved_runs() > before);
        let seen = descendants(&pid);
        assert!(Command::new("kill").args([signal, &pid]).status().expect("kill runs").success());
        child.wait().expect("it ends");
        let is_gone = |pid: &String| fs::read_link(format!("/proc/{pid}/exe")).is_err();
        assert!(has_progressed && seen.len() > 5 && eventually(|| seen.iter().all(is_gone)), "{seen:?}");
    }
    let runs = saved_runs().expect("a state");
    let text = project.expect(&[&hunt[..], &["--runs", &(runs + 1).to_string()]].concat(), 0);
    assert!(text.contains(&format!(", {runs} runs already completed")), "{text}");
}

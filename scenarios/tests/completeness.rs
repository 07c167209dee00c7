//! Exit code 0 means that the stated experiment has completed, on this build, and broke nothing.

use std::fs;
use std::path::Path;

use crate::common::{command, file, json_in};
use crate::quick::{expect, project};

fn names(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory).expect("a directory");
    let mut names =
        Vec::from_iter(entries.map(|entry| entry.expect("an entry").file_name().into_string().expect("text")));
    names.sort();
    names
}

/// Runs command lines with an executable that behaves like the tested one in every run. Returns the
/// exit code and the output of each.
#[cfg(target_os = "linux")]
fn with_other_build<const N: usize>(directory: &Path, lines: [&str; N]) -> [(i32, String); N] {
    use std::process::Command;
    let other = directory.join("other-build");
    // Another process writes it: a file that a thread of this one has open cannot be executed.
    let copy = ["-c", r#"cp "$0" "$1" && echo >>"$1""#];
    assert!(
        Command::new("sh").args(copy).arg(command(&[]).get_program()).arg(&other).status().expect("it runs").success()
    );
    let results = lines.map(|line| {
        let output = Command::new(&other).args(line.split(' ')).current_dir(directory).output().expect("it runs");
        (
            output.status.code().expect("a code"),
            String::from_utf8([output.stdout, output.stderr].concat()).expect("text"),
        )
    });
    fs::remove_file(other).expect("a file");
    results
}

#[test]
#[cfg(target_os = "linux")]
fn another_executable_restarts_a_hunt_and_keeps_its_cases() {
    let directory = project("build-hunt");
    expect(&directory, &[("hunt bad.toml --strategy=file --runs=2 --from=0 --out=hunt", 1, "")]);
    // The other build has another default strategy.
    let [(code, text)] = with_other_build(&directory, ["hunt bad.toml --runs=0 --out=hunt --details"]);
    assert!(code == 1 && text.contains("different build") && text.contains("0 runs already"), "{text}");
}

#[test]
#[cfg(target_os = "linux")]
fn shards_of_different_executables_do_not_merge() {
    let directory = project("build-shards");
    let hunt = "hunt good.toml --strategy=file --runs=2 --from=0 --out=hunt --shard";
    expect(&directory, &[("run good.toml --shard=1/2", 0, ""), (&format!("{hunt}=1/2"), 0, "")]);
    let shards = with_other_build(&directory, ["run good.toml --shard=2/2", &format!("{hunt}=2/2")]);
    assert_eq!(shards.map(|(code, _)| code), [0, 0]);
    expect(&directory, &[("merge", 5, "different builds"), ("merge hunt --out=merged", 5, "different build")]);
}

#[test]
#[cfg(target_os = "linux")]
fn a_merge_says_that_its_shards_tested_another_build() {
    let directory = project("build-merge");
    expect(&directory, &[("run good.toml --shard=1/1 --out=good", 0, ""), ("run bad.toml --shard=1/1", 1, "")]);
    let [good, bad] = with_other_build(&directory, ["merge good", "merge"]);
    assert!(good.0 == 0 && good.1.contains("another build"), "{good:?}");
    assert!(bad.0 == 1 && bad.1.contains("another build") && !bad.1.contains(".html"), "{bad:?}");
    assert!(!json_in(&directory, "merge good").to_string().contains("another build"));
}

#[test]
fn a_second_sweep_keeps_the_shards_of_the_first() {
    let directory = project("two-sweeps");
    expect(&directory, &[("run bad.toml --shard=1/1", 1, "1 scenario failing")]);
    let first = format!("shaketable-out/{}", names(&directory.join("shaketable-out"))[0]);
    expect(&directory, &[("run bad.toml --set=protocol=raft --shard=1/1", 0, ""), ("merge", 2, "different sweeps")]);
    expect(&directory, &[(&format!("merge {first}"), 1, "see the steps: ")]);
}

#[test]
fn a_failing_shard_of_a_hunt_fails_and_merges() {
    let shard = "hunt bad.toml --strategy=file --runs=1 --from=0 --shard=1/1";
    expect(&project("failing-shard"), &[(shard, 1, ""), ("merge", 1, "invariant/")]);
}

#[test]
fn a_resumed_hunt_removes_what_a_kill_has_left() {
    let directory = project("leftovers");
    let (hunt, folder) = ("hunt bad.toml --strategy=file --from=0 --out=hunt --runs", directory.join("hunt"));
    let cases = || Vec::from_iter(names(&folder).into_iter().filter(|name| name.ends_with(".toml")));
    expect(&directory, &[(&format!("{hunt}=1"), 1, "")]);
    let (first, text) = (cases(), fs::read_to_string(folder.join(&cases()[0])).expect("a case"));
    expect(&directory, &[(&format!("{hunt}=8"), 1, "")]);
    let shorter = cases();
    assert_ne!(first, shorter);
    file(&folder, &first[0], &text);
    let (temporary, own) = (file(&folder, ".hunt.json.7-0000abcd", ""), file(&folder, ".hunt.json.mine", ""));
    expect(&directory, &[(&format!("{hunt}=8"), 1, "")]);
    assert_eq!((cases(), Path::new(&temporary).exists(), Path::new(&own).exists()), (shorter, false, true));
}

#[test]
fn namesakes_in_different_directories_keep_their_cases_and_pages() {
    let directory = project("namesakes");
    for name in ["a", "b"] {
        fs::create_dir(directory.join(name)).expect("a directory");
        fs::copy(directory.join("bad.toml"), directory.join(name).join("s.toml")).expect("a copy");
        expect(&directory, &[(&format!("run {name}/s.toml --seed=0"), 1, "")]);
    }
    assert_eq!(names(&directory.join("shaketable-out")).len(), 4);
}

#[test]
fn ci_does_not_test_its_own_output() {
    for (name, option) in [("shaketable-out", ""), ("results", " --out=results")] {
        let (directory, line) = (project(&format!("output-{name}")), format!("ci .{option}"));
        fs::remove_file(directory.join("good.toml")).expect("a file");
        expect(&directory, &[(&line, 1, "")]);
        let fixed = fs::read_to_string(directory.join("bad.toml")).unwrap().replace("/acks-before-sync", "");
        file(&directory, "bad.toml", &fixed);
        let report = json_in(&directory, &line);
        assert!(report["exit"] == 0 && !report.to_string().contains(&format!("{name}/")), "{report:#}");
    }
}

#[test]
fn ci_does_not_test_the_output_of_earlier_commands() {
    let directory = project("output-earlier");
    let hunt = "hunt bad.toml --strategy=file --runs=1 --from=0";
    expect(&directory, &[("run bad.toml --out=failures", 1, ""), (&format!("{hunt} --out=hunted"), 1, "")]);
    expect(&directory, &[(&format!("{hunt} --shard=1/1 --out=shards"), 1, ""), ("merge shards --out=merged", 1, "")]);
    let case_in = |folder| names(&directory.join(folder)).into_iter().find(|name| name.ends_with(".toml"));
    let [case, hunted] = ["failures", "hunted"].map(|folder| case_in(folder).expect("a case"));
    expect(&directory, &[(&format!("regress add hunted/{hunted} --dir=failures --name=kept --runs=1"), 0, "")]);
    fs::copy(directory.join("hunted").join(&hunted), directory.join("failures/copied.toml")).expect("a file");
    fs::remove_file(directory.join("bad.toml")).expect("a file");
    let report = json_in(&directory, "ci .").to_string();
    for output in ["hunted/", "shards/", "merged/", &case] {
        assert!(!report.contains(output), "{output}: {report}");
    }
    assert!(report.contains("failures/kept.toml"), "the regression case is tested: {report}");
    assert!(report.contains("failures/copied.toml"), "no command has saved this case: {report}");
}

#[test]
fn saved_cases_are_tested_only_if_their_directory_has_nothing_else() {
    let directory = project("output-here");
    expect(&directory, &[("run bad.toml --out=.", 1, ""), ("run bad.toml --out=failures", 1, "")]);
    fs::remove_file(directory.join("bad.toml")).expect("a file");
    let report = json_in(&directory, "ci .").to_string();
    assert!(report.contains("good.toml") && !report.contains("bad-"), "{report}");
    expect(&directory, &[("run failures", 0, "failures/bad-")]);
}

#[test]
fn a_scenario_in_the_output_directory_is_still_tested() {
    let directory = project("output-shared");
    fs::create_dir(directory.join("mine")).expect("a directory");
    fs::rename(directory.join("bad.toml"), directory.join("mine/bad.toml")).expect("a file");
    expect(&directory, &[("ci . --out=mine", 1, "mine/bad.toml")]);
}

#[test]
fn ci_generates_the_faults_of_a_file_that_states_none() {
    let directory = project("open");
    // That rule would find the bug without a fault.
    let open = "protocol = 'raft/forgets-vote'\nseeds = '24..25'\ncheck.disable = ['invariant/restart']";
    file(&directory, "open.toml", open);
    file(&directory, "calm.toml", &format!("{open}\nnodes = 3\nduration = '1s'"));
    expect(&directory, &[("ci open.toml", 1, "see the steps: "), ("ci calm.toml", 0, "")]);
}

#[test]
fn a_hunt_adds_faults_and_keeps_what_the_file_states() {
    let directory = project("stated");
    let stated = "protocol = 'raft'\nnodes = 4\nduration = '1s'\nclients.count = 2\n\
        fault = [{ isolate = { node = 'n2', at = '321ms', for = '100ms' } }]\n[raft]\nread = 'read-index'";
    file(&directory, "s.toml", stated);
    assert_eq!(json_in(&directory, "hunt s.toml --runs=0")["strategy"], "auto");
    let mut counts = Vec::new();
    for seed in 0..24 {
        let explained = json_in(&directory, &format!("run s.toml --strategy=auto --explain-seed={seed}"));
        let run = &explained["scenarios"][0]["configuration"];
        assert!(run["nodes"] == 4 && run["duration"] == "1s" && run["clients"]["count"] == 2, "{run}");
        assert!(run["raft"]["read"] == "read-index" && run["fault"][0]["isolate"]["at"] == "321ms", "{run}");
        counts.push(run["fault"].as_array().expect("faults").len());
    }
    assert!((1..12).contains(&counts.iter().filter(|&&count| count == 1).count()), "{counts:?}");
}

#[test]
fn a_transaction_that_only_writes_tests_nothing() {
    let directory = project("only-writes");
    let done =
        |steps| ["invoke", "ok"].map(|end| format!("{{:process 0 :type :{end} :f :txn :value {steps}}}\n")).concat();
    file(&directory, "writes.edn", &done("[[:append :x 1]]"));
    file(&directory, "reads.edn", &done("[[:r :y nil] [:append :x 1]]"));
    expect(&directory, &[("check writes.edn", 4, "no `txn` with a read"), ("check reads.edn", 0, "")]);
}

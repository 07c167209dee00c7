//! The inputs that a new user tries first, and the hints for those that cannot work.

use std::fs;
use std::path::Path;

use crate::common::{file, folder, json_in};
use crate::quick::{expect, project};

#[test]
fn every_protocol_has_a_default_workload() {
    let directory = folder("default-workloads");
    for protocol in json_in(&directory, "list protocols").as_array().unwrap() {
        if !["program", "maelstrom"].contains(&protocol["name"].as_str().unwrap()) {
            file(&directory, "s.toml", &format!("protocol = {}\nnodes = 9\nduration = '5s'", protocol["name"]));
            expect(&directory, &[("run s.toml --explain-seed=0", 0, "")]);
        }
    }
}

#[test]
fn overrides_equal_an_edit_of_the_file_and_are_saved_with_a_case() {
    let directory = project("overrides");
    let text = fs::read_to_string(directory.join("bad.toml")).unwrap();
    file(&directory, "edited.toml", &text.replace("nodes = 3", "nodes = 5").replace("1500ms", "1s"));
    let digest = |arguments: &str| json_in(&directory, &format!("replay {arguments}"))["digest"].take();
    let edited = digest("edited.toml --seed=0");
    assert_ne!(digest("bad.toml --seed=0"), edited);
    assert_eq!(digest("bad.toml --seed=0 --nodes=5 --duration=1s"), edited);
    let sweep = json_in(&directory, "run bad.toml --seed=0 --nodes=5 --duration=1s");
    let (_, case) =
        sweep["scenarios"][0]["violations"][0]["reproduce"].as_str().unwrap().split_once("replay ").unwrap();
    assert_eq!(digest(case), edited);
    expect(
        &directory,
        &[(&format!("replay {case} --nodes=3"), 2, "keeps the values"), ("run good.toml --nodes=0", 2, "1 to 100")],
    );
}

#[test]
fn a_long_sweep_ends_at_its_limit_or_its_first_failure() {
    let directory = project("limits");
    for jobs in [1, 2] {
        let sweep =
            json_in(&directory, &format!("run bad.toml good.toml --seeds=0..100000000 --fail-fast --jobs={jobs}"));
        assert_eq!((&sweep["exit"], &sweep["scenarios"][0]["violations"][0]["seed"]), (&1.into(), &0.into()));
    }
    expect(
        &directory,
        &[
            ("run good.toml --seeds=0..100000000 --for=1s --jobs=1", 3, ""),
            ("run good.toml --seeds=random:100000000 --for=1s --jobs=1", 0, "PASS"),
            ("run good.toml --for=1ns", 3, ""),
        ],
    );
}

#[test]
fn a_trace_replays_while_its_scenario_is_unchanged() {
    let directory = project("replay-trace");
    expect(
        &directory,
        &[("replay bad.toml --seed=1 --trace=t.ndjson", 1, ""), ("replay t.ndjson", 1, "FAIL  seed 1, at ")],
    );
    let trace = fs::read_to_string(directory.join("t.ndjson")).unwrap();
    file(&directory, "cut.ndjson", trace.trim_end().rsplit_once('\n').unwrap().0);
    expect(
        &directory,
        &[
            ("replay cut.ndjson", 2, "incomplete"),
            ("replay t.ndjson --history=bad.toml", 2, "would overwrite"),
            ("replay t.ndjson --nodes=5", 2, "keeps the values"),
        ],
    );
    fs::rename(directory.join("good.toml"), directory.join("bad.toml")).unwrap();
    expect(&directory, &[("replay t.ndjson", 5, "not the run of the trace")]);
    fs::remove_file(directory.join("bad.toml")).unwrap();
    expect(&directory, &[("replay t.ndjson", 2, "needs the scenario of the trace")]);
}

/// Runs command lines with `--junit`. The file must have a failure exactly if the exit code is 1.
fn expect_junit(directory: &Path, lines: &[(&str, i32)]) {
    for &(line, code) in lines {
        expect(directory, &[(&format!("{line} --junit=junit.xml"), code, "")]);
        let xml = fs::read_to_string(directory.join("junit.xml")).expect("a file");
        assert!(xml.contains("<testcase") && xml.contains("<failure") == (code == 1), "{line}: {xml}");
        fs::remove_file(directory.join("junit.xml")).expect("a file");
    }
}

#[test]
fn searches_write_junit() {
    let directory = project("junit-searches");
    expect(
        &directory,
        &[("run bad.toml --shard=1/1 --out=parts", 1, ""), ("run good.toml --junit=good.toml", 2, "--junit")],
    );
    expect_junit(
        &directory,
        &[
            ("run good.toml", 0),
            ("run bad.toml", 1),
            ("merge parts", 1),
            ("hunt bad.toml --strategy=file --runs=2 --from=0", 1),
        ],
    );
}

#[test]
fn single_runs_write_junit() {
    let directory = project("junit-runs");
    expect(
        &directory,
        &[
            ("regress add bad.toml --seed=0 --runs=0 --dir=kept", 0, "added"),
            ("regress add good.toml --seed=0", 2, "has no violation"),
        ],
    );
    expect_junit(
        &directory,
        &[
            ("replay good.toml --seed=0 --history=h.ndjson", 0),
            ("replay bad.toml --seed=0", 1),
            ("check h.ndjson", 0),
            ("regress run --dir=kept", 0),
        ],
    );
}

#[test]
fn hints_name_the_intended_key_or_command() {
    let directory = project("hints");
    expect(&directory, &[("run good.toml --trace=t", 2, "`replay FILE"), ("hunt good.toml --seed=1", 2, "--from")]);
    for (text, hint) in [
        ("[[fault]]\ndelay = { at = '1s' }", "`slow-link = "),
        ("[[fault]]\nrestart = { at = '1s' }", "`crash = "),
        ("[[fault]]\njoin = { at = '1s' }", "`reconfigure = "),
        ("[[fault]]\nslow-disk = { latency = '1s', at = '1s' }", "mean `by`"),
        ("[[fault]]\npartition = { between = ['n1', 'n2'], at = '1s' }", "`cut = "),
        ("[[fault]]\ncrash = { disk = 'wipe', at = '1s' }", "`wipe = "),
        ("[network]\nlatency = '1ms'", "mean `delay`"),
        ("[[network.link]]", "`slow-link = "),
        ("[workload]", "`count` of clients"),
        ("[expect]\np99 = '1s'", "max-latency = { p99"),
        ("[network]\nloss = 0.05", "\"5%\""),
        ("[ring]\nread-quorum = 1\nwrite-quorum = 1", "beyond-assumptions"),
    ] {
        file(&directory, "s.toml", &format!("protocol = 'ring'\nnodes = 3\nduration = '2s'\n{text}"));
        expect(&directory, &[("run s.toml", 2, hint)]);
    }
}

#[test]
fn guessed_commands_get_the_intended_one() {
    expect(
        &project("guesses"),
        &[
            ("run raft", 2, "`examples:/raft`"),
            ("compare good.toml bad.toml", 2, "--set KEY=A,B"),
            ("run good.toml --protocol=paxos", 2, "--set protocol="),
            ("run good.toml --set=protocol=[paxos,raft]", 2, "--set protocol=A,B"),
            ("run good.toml --set=raft.pre-vote=false", 2, "set `elections`"),
            ("run good.toml --json", 2, "--format json"),
            ("ci good.toml --seeds=0..5", 2, "--set seeds="),
            ("check good.toml", 2, "`run` tests a scenario"),
        ],
    );
}

#[test]
fn a_wrong_parameter_causes_no_error_about_the_default_workload() {
    let path = file(&folder("one-error"), "s.toml", "protocol = 'ring'\nring.read-quorum = 1");
    let errors = crate::common::shaketable(&["run", &path]).stderr;
    assert_eq!(errors.matches("error:").count(), 1, "{errors}");
}

#[test]
fn a_table_may_have_dates_with_commas_and_without_seconds() {
    let directory = folder("dates");
    let rows = "client,op,key,value,start,end\n1,write,k,1,\"Jan 31, 2024 10:00:00\",2024/01/31 10:01\n";
    file(&directory, "h.csv", &format!("{rows}2,read,k,1,31 Jan 2024 10:02,\"Wed, 31 Jan 2024 10:03:00 GMT\"\n"));
    expect(&directory, &[("check h.csv --model=register", 0, "linearizable")]);
}

//! A quick test of every command and protocol. The second tier has the thorough ones, and
//! `program_kinds` those of `test` and `inspect`.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};

use crate::common::{command, file, folder, kill_after};

/// Syncs are slow, so that the power loss always meets unsynced writes.
/// The rules of consensus would find the planted bug before the crash.
const SCENARIO: &str = "nodes = 3\nduration = '1500ms'\nseeds = '0..2'\ncheck.consensus = false\n[disk]\nsync = '20ms'\n\
    [clients]\nworkload = 'register'\ncount = 1\n\
    [[fault]]\ncrash = { node = 'all', at = '600ms', for = '10ms', disk = 'lose-unsynced', max-down = 'any' }";

/// Creates a directory with a passing scenario and a failing one.
pub(crate) fn project(name: &str) -> PathBuf {
    let directory = folder(name);
    file(&directory, "good.toml", &format!("protocol = 'raft'\n{SCENARIO}"));
    file(&directory, "bad.toml", &format!("protocol = 'raft/acks-before-sync'\n{SCENARIO}"));
    directory
}

/// Runs command lines. Each must have its exit code, and print its text.
#[track_caller]
pub(crate) fn expect(directory: &Path, lines: &[(&str, i32, &str)]) {
    for &(line, code, text) in lines {
        let output = command(&Vec::from_iter(line.split(' '))).current_dir(directory).output().expect("it runs");
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
        assert!(output.status.code() == Some(code) && printed.contains(text), "{line}: {}\n{printed}", output.status);
    }
}

macro_rules! commands {
    ($($name:ident: $($line:expr),+;)*) => {$(
        #[test]
        fn $name() {
            expect(&project(stringify!($name)), &[$($line),+]);
        }
    )*};
}

commands! {
    run: ("run good.toml", 0, "PASS"), ("run bad.toml", 1, "see the steps: "), ("run absent.toml", 2, "cannot read");
    merge: ("run bad.toml --shard=1/2 --out=parts", 1, ""), ("run bad.toml --shard=2/2 --out=parts", 1, ""),
        ("merge parts", 1, "see the steps: ");
    hunt: ("hunt bad.toml --strategy=file --runs=2 --from=0", 1, "  invariant/");
    ci: ("ci good.toml --format=junit", 0, "failures=\"0\""), ("ci bad.toml --format=junit", 1, "<failure");
    replay_and_check: ("replay good.toml --seed=0 --history=seen.ndjson", 0, "digest"),
        ("check seen.ndjson", 0, "linearizable");
    shrink_and_regress: ("shrink bad.toml --seed=0 --runs=30 --to=case.toml", 75, "case.toml"),
        ("regress add case.toml --runs=0", 0, "added"), ("regress list", 0, "raft-acks-before-sync"),
        ("regress run", 0, "still fails"), ("regress refresh --runs=0", 0, "up to date");
    trace: ("trace bad.toml --seed=0", 0, "AppendEntries"), ("trace bad.toml --seed=0 --as=page -o -", 0, "<html");
    diff: ("diff bad.toml --seed=0 --reference", 0, "raft/acks-before-sync");
    blame: ("blame bad.toml --seed=0 --samples=4 --points=3", 0, "invariant/");
    metrics: ("metrics good.toml --seed=0 --as=prometheus", 0, "shaketable_operations_total{");
    new: ("new store", 0, "store"), ("new store", 2, "store");
    reference: ("list protocols", 0, "paxos"), ("explain crash", 0, "max-down"), ("schema", 0, "\"$schema\""),
        ("completions bash", 0, "_shaketable");
}

/// The whole tour takes a minute without optimization.
#[test]
fn demo_starts() {
    let mut first_line = String::new();
    kill_after(command(&["demo"]).current_dir(folder("demo")), |child| {
        BufReader::new(child.stdout.as_mut().expect("a pipe")).read_line(&mut first_line).expect("text");
    });
    assert!(first_line.starts_with("Correct protocols"), "{first_line}");
}

/// Runs the directed scenario of a planted bug, which the correct protocol must survive.
fn assert_catches_a_bug(name: &str) {
    let protocol = shaketable_all_protocols::all().into_iter().find(|one| one.name == name).expect("a protocol");
    let line = format!("run examples:/negative/directed/{name}-{}.toml", protocol.bugs[0].name);
    expect(&folder(name), &[(&line, 0, "caught 1 expected violation")]);
}

macro_rules! protocols {
    ($($name:ident),*) => {
        $(#[test]
        fn $name() {
            assert_catches_a_bug(&stringify!($name).replace('_', "-"));
        })*

        #[test]
        fn every_protocol_has_its_test() {
            assert_eq!([$(stringify!($name)),*].len(), shaketable_all_protocols::all().len());
        }
    };
}

protocols! {
    raft, paxos, synod, ring, dynamo, two_phase, three_phase, shards, transactions, files, registry, queue, zab,
    partitioned_log, stream_checkpoints, stream_acks, mapreduce
}

#[test]
fn built_in_examples_do_not_pass_in_place_of_missing_files() {
    let missing = "cannot read scenarios/regressions";
    let lines = [
        ("regress run", 2, missing),
        ("ci ./scenarios/regressions/", 2, "cannot read"),
        ("ci --for=1ms", 2, "there is no `scenarios` directory here"),
        ("ci scenarios/raft/failover.toml", 2, "name `examples:/raft/failover.toml`"),
        ("replay scenarios/raft/failover.toml --seed=0", 2, "name `examples:/raft/failover.toml`"),
        ("ci examples:/negative/directed/raft-votes-twice.toml", 0, ""),
    ];
    expect(&folder("missing"), &lines);
}

#[test]
fn a_fault_that_max_down_prevents_in_every_run_is_no_pass() {
    let directory = folder("vetoed");
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '1s'\nseeds = '0..2'\nfault = [\
        { crash = { node = 'n1', at = '500ms' } }, { crash = { node = 'n2', at = '600ms', max-down = 'minority' } }]\n";
    file(&directory, "s.toml", scenario);
    file(&directory, "waived.toml", &format!("{scenario}expect.every-fault-strikes = false"));
    expect(&directory, &[("run s.toml", 4, "remove `max-down`"), ("run waived.toml", 0, "PASS")]);
    expect(
        &directory,
        &[("run s.toml --seed=0", 4, "remove `max-down`"), ("replay s.toml --seed=0", 4, "remove `max-down`")],
    );
}

#[test]
fn a_command_that_the_protocol_ignores_is_no_pass() {
    let directory = folder("ignored");
    let reconfigure = "reconfigure = { node = 'leader', members = ['n1', 'n2'], at = '900ms' }";
    let joint = "raft.membership = 'joint'";
    for (protocol, fault, keys, code, part) in [
        ("raft", reconfigure, "", 4, "`membership`"),
        ("raft", reconfigure, joint, 0, "recovered from 1 fault"),
        ("raft", &reconfigure.replace("leader", "follower"), joint, 4, "\"leader\"`"),
        ("paxos", reconfigure, "", 4, "`alpha`"),
        ("raft", "reconfigure = { node = 'leader', members = 'all', at = '900ms' }", joint, 4, "other `members`"),
        ("raft", "transfer = { node = 'leader', to = 'leader', at = '900ms' }", "", 4, "other than the leader"),
        ("paxos", "transfer = { node = 'leader', to = 'leader', at = '900ms' }", "", 4, "other than the leader"),
        (
            "raft",
            "pause = { node = 'n1', at = '1ms', permanent = true } }, { campaign = { node = 'n1', at = '2ms' }",
            "",
            4,
            "not paused",
        ),
        ("ring", "campaign = { node = 'n1', at = '900ms' }", "", 4, "remove the fault"),
    ] {
        let start = format!("protocol = '{protocol}'\nnodes = 3\nduration = '1s'\nseeds = '0..1'");
        file(&directory, "s.toml", &format!("{start}\nclients.workload = 'register'\nfault = [{{ {fault} }}]\n{keys}"));
        expect(&directory, &[("run s.toml", code, part)]);
    }
}

#[test]
fn crashes_of_nodes_without_keys_get_a_remark() {
    let directory = folder("idle");
    for (node, has_remark) in [("n4", true), ("n1", false)] {
        let start = "protocol = 'ring'\nnodes = 12\nduration = '500ms'\nseeds = '0..2'\nclients.workload = 'register'";
        let fault = format!("fault = [{{ crash = {{ node = '{node}', at = '100ms', for = '50ms' }} }}]");
        let output =
            crate::common::command(&["run", &file(&directory, "s.toml", &format!("{start}\n{fault}"))]).output();
        let report = String::from_utf8(output.expect("the program runs").stdout).expect("text");
        assert_eq!(report.contains("own no key"), has_remark, "{report}");
    }
}

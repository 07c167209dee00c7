//! The smaller binary runs its three protocols, and names the remedy for all that it lacks.
#![allow(clippy::disallowed_methods)] // It writes files.

use std::fs;
use std::path::Path;
use std::process::Command;

/// Returns the exit code and the whole output of a command, with this file in its folder.
fn lite(line: &str, (name, text): (&str, &str)) -> (Option<i32>, String) {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("lite");
    fs::create_dir_all(&folder).expect("a folder");
    fs::write(folder.join(name), text).expect("a file");
    let mut command = Command::new(env!("CARGO_BIN_EXE_shaketable-lite"));
    let output = command.args(line.split(' ')).current_dir(folder).output().expect("the program runs");
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).expect("text"))
}

#[test]
fn it_runs_raft_paxos_and_the_ring() {
    let scenario = ("calm.toml", "protocol = 'raft'\nduration = '2s'\nseeds = '0..1'");
    let (code, output) = lite("run calm.toml --set protocol=raft,paxos,ring", scenario);
    assert!(code == Some(0) && output.contains("3 runs of 3 scenarios"), "{output}");
}

#[test]
fn it_names_the_full_build_for_what_it_lacks() {
    for (line, file) in [
        ("run zab.toml", ("zab.toml", "protocol = 'zab'")),
        ("run program.toml", ("program.toml", "protocol = 'program'\nprogram.command = 'true'")),
        ("run compose.yaml", ("compose.yaml", "services:\n  db:\n    image: redis")),
        ("run examples:/raft/calm.toml", ("empty", "")),
        ("run --bin node", ("empty", "")),
        ("inspect compose.yaml", ("empty", "")),
        ("test -- pytest", ("empty", "")),
    ] {
        let (code, output) = lite(line, file);
        assert!(code == Some(2) && output.contains("full build, which starts with `cargo run --`"), "{line}: {output}");
    }
}

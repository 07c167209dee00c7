//! Tests the way to a protocol of one's own: the crate that `new` creates, the scenarios that an
//! installed program finds in an empty folder, and the code on the documentation page.
#![allow(clippy::disallowed_methods)] // It reads files that the program writes, and those of the project.

use std::fs;
use std::path::Path;

use crate::common::{ROOT, command, folder};

/// Runs the program in another folder than the root of the project. Returns its exit code and all
/// of its output.
fn within(folder: &Path, args: &[&str]) -> (Option<i32>, String) {
    let output = command(args).current_dir(folder).output().expect("the program runs");
    let text = [output.stdout, output.stderr].concat();
    (output.status.code(), String::from_utf8(text).expect("the program prints UTF-8"))
}

#[test]
fn a_new_crate_is_called_what_it_was_to_be_called() {
    let folder = folder("new");
    let (code, told) = within(&folder, &["new", "my-store"]);
    assert_eq!(code, Some(0), "{told}");
    assert!(told.contains("cd my-store"), "{told}");
    let read = |file: &str| fs::read_to_string(folder.join("my-store").join(file)).expect("it is there");
    assert!(read("Cargo.toml").contains("name = \"my-store\"") && read("Cargo.toml").contains("shaketable-test"));
    assert!(read("cli/Cargo.toml").contains("default-features = false"));
    assert!(read("cli/main.rs").contains("my_store::program()"));
    assert!(read("scenarios/hasty.toml").contains("protocol = \"my-store/hasty\""));
    assert!(read("server/Cargo.toml").contains("package = \"shaketable-server\""));
    assert!(!read("Cargo.toml").contains("server"), "a simulation compiles none of it");
    for file in [
        "Cargo.toml",
        "README.md",
        "src/lib.rs",
        "cli/Cargo.toml",
        "server/Cargo.toml",
        "server/src/server.rs",
        "server/src/client.rs",
        "server/power-loss.toml",
        "tests/scenarios.rs",
        "scenarios/crashes.toml",
        "scenarios/generated.toml",
    ] {
        assert!(!read(file).contains("NAME") && !read(file).contains("SOURCE"), "{file} is a template still");
    }
}

#[test]
fn what_can_be_no_crate_is_refused_before_anything_is_written() {
    let folder = folder("new-refused");
    fs::create_dir(folder.join("taken")).expect("a folder");
    for (args, why) in [
        (&["new", "Store"][..], "lowercase letters"),
        (&["new", "7th"], "lowercase letters"),
        (&["new", "test"], "the name is reserved"),
        (&["new", "network"], "the name is reserved"),
        (&["new", "match"], "the name is reserved"),
        (&["new", "async"], "the name is reserved"),
        (&["new", "deps"], "the name is reserved"),
        (&["new", "taken"], "already exists"),
        (&["new", "store", "--source", "nowhere"], "does not contain the Shaketable source"),
    ] {
        let (code, told) = within(&folder, args);
        assert!(code == Some(2) && told.contains(why), "{args:?}: {told}");
    }
    assert_eq!(fs::read_dir(&folder).expect("a folder").count(), 1, "nothing was written");
}

#[test]
fn an_installed_program_has_its_scenarios_with_it() {
    let folder = folder("empty-folder");
    let (code, told) = within(&folder, &["run", "examples:/raft/calm.toml", "--seeds", "0..2"]);
    assert_eq!(code, Some(0), "{told}");
    let (code, told) = within(&folder, &["replay", "examples:/raft/calm.toml", "--seed", "0"]);
    assert_eq!(code, Some(0), "{told}");
    assert!(within(&folder, &["list", "scenarios", "examples:"]).1.contains("examples:/paxos/crashes.toml"));
    let (code, told) = within(&folder, &["run", "examples:/rafts"]);
    assert!(code == Some(2) && told.contains("cannot read examples:/rafts"), "{told}");
    fs::create_dir_all(folder.join("scenarios/raft")).expect("a folder");
    fs::write(folder.join("scenarios/raft/calm.toml"), "protocol = \"rift\"\n").expect("a file");
    assert!(within(&folder, &["run", "scenarios/raft/calm.toml"]).1.contains("unknown protocol `rift`"));
}

/// Returns a text without indentation and empty lines.
fn unindented(text: &str) -> String {
    text.lines().map(str::trim).filter(|line| !line.is_empty()).collect::<Vec<_>>().join("\n")
}

#[test]
fn all_code_on_the_page_about_own_protocols_is_that_of_crates_that_are_tested() {
    let root = Path::new(ROOT);
    let folders = ["docs/examples/vault/src", "docs/examples/register/src", "docs/examples/raft/src"]
        .map(|folder| root.join(folder));
    let files = folders.iter().flat_map(|folder| fs::read_dir(folder).expect("a folder"));
    let more = [
        "docs/examples/vault/tests/scenarios.rs",
        "docs/examples/programs/tokio/tests/simulated.rs",
        "scenarios/crates/commands/src/commands/new/node.txt",
    ]
    .map(|file| root.join(file));
    let files = files.map(|file| file.expect("a file").path()).chain(more);
    let code: String = files.map(|file| unindented(&fs::read_to_string(file).expect("text"))).collect();
    for (page, least) in [("docs/guides/your-protocol.md", 10), ("docs/guides/rust-service.md", 2), ("README.md", 1)] {
        let page = fs::read_to_string(root.join(page)).expect("text");
        let blocks: Vec<&str> = page.split("```rust\n").skip(1).filter_map(|rest| rest.split("```").next()).collect();
        assert!(blocks.len() >= least, "only {} blocks of code", blocks.len());
        for block in blocks {
            assert!(code.contains(&unindented(block)), "no tested crate has this:\n{block}");
        }
    }
}

#[test]
#[ignore = "nightly"]
fn the_demo_finds_and_shrinks_its_bug() {
    let directory = folder("demo");
    let (code, output) = within(&directory, &["demo"]);
    assert!(code == Some(0) && output.contains("still fails, exactly as recorded"), "{output}");
    assert!(directory.join("shaketable-out/demo.html").exists());
}

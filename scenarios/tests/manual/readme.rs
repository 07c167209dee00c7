//! Runs the README's main command and checks its scenarios. `.ci/programs` runs the one with etcd.

use super::{Block, arguments, blocks, read};
use crate::common::{file, folder, shaketable};

/// Returns the section whose heading begins with these words.
fn section(heading: &str) -> String {
    read("README.md").split("\n## ").find(|section| section.starts_with(heading)).expect("a section").to_owned()
}

#[test]
fn the_main_command_passes() {
    let commands: Vec<Vec<String>> = blocks(&read("README.md")).iter().flat_map(Block::commands).collect();
    let output = shaketable(&arguments(&commands[0]).expect("the first command runs the program"));
    assert_eq!(output.code, Some(0), "{}{}", output.stdout, output.stderr);
    for protocol in ["paxos", "raft", "ring"] {
        assert!(output.stdout.contains(&format!("scenarios/{protocol}/")), "{}", output.stdout);
    }
}

#[test]
fn the_excerpt_is_from_its_scenario() {
    let section = section("See a failure");
    let excerpt = blocks(&section).into_iter().rfind(|block| block.language == "toml").expect("a scenario");
    let scenario = read(excerpt.before.split('`').nth(1).expect("the scenario's path"));
    for line in excerpt.body.lines() {
        assert!(scenario.lines().any(|original| original == line), "the scenario has no line `{line}`");
    }
}

#[test]
fn the_first_scenario_checks_recovery() {
    let section = section("Run Raft");
    let scenario = blocks(&section).into_iter().find(|block| block.language == "toml").expect("a scenario");
    let text = String::from_iter(scenario.body.lines().flat_map(|line| [line, "\n"]));
    let output = shaketable(&["run", &file(&folder("manual-heal"), "s.toml", &text), "--seed=0"]);
    assert!(output.code == Some(0) && !output.stdout.contains("not tested"), "{}{}", output.stdout, output.stderr);
}

//! Tests that saved cases of long runs replay exactly, with and without `long-runs` in `[limits]`.

use std::fs;
use std::path::Path;

use crate::common::{ROOT, file, folder, shaketable};
use crate::scale::scaled;

const BOUNDED: &str = "long-runs = \"bounded\"\n";
const UNBOUNDED: &str = "long-runs = \"unbounded\"\n";

/// Returns a case that was saved before the key existed. `minute` lasts 68 s; in `list` and
/// `files`, one client invokes over 3,000 operations in 18 s.
fn earlier_case(name: &str) -> String {
    fs::read_to_string(Path::new(ROOT).join(format!("scenarios/tests/stored/long-{name}.case"))).expect("a case")
}

fn with_limit(text: &str, line: &str) -> String {
    text.replace("[limits]\n", &format!("[limits]\n{line}"))
}

fn digest(case: &str) -> &str {
    case.lines().find(|line| line.starts_with("digest = ")).expect("a digest")
}

fn replays_exactly(name: &str, case: &str) -> bool {
    let folder = folder(name);
    let run = shaketable(&["regress", "run", &file(&folder, "case.toml", case)]);
    run.stdout.lines().any(|line| line.contains("still fails") && line.ends_with(" exactly"))
}

/// Runs a failing scenario, and returns the case that is saved.
fn save(name: &str, scenario: &str) -> String {
    let folder = folder(name);
    let scenario = scenario.split("[expect]").next().expect("text");
    let out = folder.join("out");
    let run = shaketable(&["run", &file(&folder, "long.toml", scenario), "--out", out.to_str().expect("text")]);
    assert_eq!(run.code, Some(1), "{}{}", run.stdout, run.stderr);
    let mut files = fs::read_dir(out).expect("a folder").map(|entry| entry.expect("a file").path());
    fs::read_to_string(files.find(|path| path.extension().is_some_and(|it| it == "toml")).expect("a case"))
        .expect("text")
}

#[test]
fn earlier_cases_are_unbounded() {
    for name in ["minute", "list", "files"] {
        let case = earlier_case(name);
        assert!(replays_exactly("earlier-long-case", &case), "{name}");
        assert!(!replays_exactly("earlier-long-case", &with_limit(&case, BOUNDED)), "{name} reaches no bound");
    }
}

#[test]
fn new_cases_state_the_key_sampled() {
    for name in scaled(&["minute"][..], &["minute", "list"]) {
        let earlier = earlier_case(name);
        let bounded = save("new-long-case", &earlier);
        assert!(bounded.contains(BOUNDED) && digest(&bounded) != digest(&earlier), "{bounded}");
        assert!(replays_exactly("new-long-case", &bounded), "{name}");
        let unbounded = save("new-long-case", &with_limit(&earlier, UNBOUNDED));
        assert!(unbounded.contains(UNBOUNDED) && digest(&unbounded) == digest(&earlier), "{unbounded}");
    }
}

#[test]
fn shrinking_keeps_a_case_unbounded() {
    let folder = folder("shrunk-long-case");
    let (case, to) = (file(&folder, "case.toml", &earlier_case("minute")), folder.join("shrunk.toml"));
    let run = shaketable(&["shrink", &case, "--runs=12", "--jobs=1", "--to", to.to_str().expect("text")]);
    let shrunk = fs::read_to_string(to).unwrap_or_else(|_| panic!("{}{}", run.stdout, run.stderr));
    assert!(shrunk.contains(UNBOUNDED), "{shrunk}");
    assert!(replays_exactly("shrunk-long-replay", &shrunk));
}

//! Workflows with generated suites: a hunt, `regress add`, and edits of the suite in a fresh copy.

use std::fs;

use shaketable_sim::base::rng::{Seed, Stream};

use crate::common::{file, folder};
use crate::generated::{in_parallel, variable};
use crate::programs::project::{Project, case_of};
use crate::programs::suite_verdicts::{project, without, write_tests};

/// `make verdicts` has one suite for this many workflows.
const WORKFLOWS_PER_SUITE: u64 = 30;

/// The client resends the addition after a lost response.
const FAULTY: &str = "t charges 'post /set/b?0 && post /add/b && is b 1'";
const FIXED: &str = "t charges 'post /set/b?0 && post /set/b?1 && is b 1'";

/// What may become of the faulty test, with the results that are true of it.
const EDITS: [(&str, &[&str]); 6] = [
    (FAULTY, &["still-fails"]),
    ("t bills 'post /set/b?0 && post /add/b && is b 1'", &["still-fails"]),
    ("", &["undecided"]),
    ("echo 'ok 9 - charges # SKIP'", &["undecided"]),
    ("t charges 'post /set/b?0 && { TRIES=1 post /add/b || sleep 999; } && is b 1'", &["undecided"]),
    (FIXED, &["fixed"]),
];

/// Writes a suite with this test among others. Each call inserts, renames and deletes those.
fn write_suite(project: &Project, test: &str, rng: &mut Stream) {
    let mut tests = vec![test.to_owned()];
    for key in &["a", "c", "d"][..rng.between(1, 3) as usize] {
        let verb = rng.pick(&["opens", "stores", "updates"]).expect("a choice");
        tests.push(format!("t {verb}-{key} 'post /set/{key}?5 && is {key} 5'"));
    }
    rng.shuffle(&mut tests);
    write_tests(project, &Vec::from_iter(tests.iter().map(String::as_str)));
}

fn workflow(seed: u64) {
    let (original, rng) = (project(&format!("edits-{seed}"), &[]), &mut Seed(seed).stream("suite"));
    write_suite(&original, FAULTY, rng);
    // A script often names its scenario by an absolute path.
    let scenario = file(&original.0, "s.toml", &without("patterns"));
    let hunted = original.expect(&["hunt", &scenario, &format!("--from={seed}"), "--runs=20", "--format=json"], 1);
    let hunted: serde_json::Value =
        serde_json::Deserializer::from_str(&hunted).into_iter().flatten().next().expect("JSON");
    original.expect(&["regress", "add", case_of(&hunted["found"][0])], 0);
    fs::remove_dir_all(original.0.join("shaketable-out")).expect("a directory");
    let copy = Project(folder(&format!("edited-suite-{seed}")).join("copy"));
    fs::rename(&original.0, &copy.0).expect("a directory");

    let mut judge = |(test, allowed): (&str, &[&str])| {
        write_suite(&copy, test, rng);
        let report = copy.command(&["regress", "run", "--format=json"]).stdout;
        let json: serde_json::Value = serde_json::from_str(&report).expect("JSON");
        assert!(allowed.iter().any(|result| json["cases"][0]["result"] == *result), "seed {seed}, `{test}`: {report}");
    };
    EDITS.into_iter().for_each(&mut judge);
    copy.expect(&["regress", "refresh", "--accept=fixed"], 0);
    judge((FIXED, &["holds"]));
    judge((FAULTY, &["fails-again"]));
}

#[test]
#[ignore = "nightly"]
fn no_edit_of_a_suite_gets_a_wrong_result_sampled() {
    let count = variable("VERDICT_WORKFLOWS").map_or(1, |count| count.div_ceil(WORKFLOWS_PER_SUITE));
    let first = variable("VERDICT_SEED").unwrap_or(0);
    in_parallel(count as usize, |index| workflow(first + 32 * index as u64));
    println!("{count} suites from seed {first}, each with {} edits", EDITS.len() + 2);
}

//! Histories of commits, each judged in a fresh clone. A live bug is never fixed and never holds.
//! A correct commit passes, or names the command that resolves it.

use std::collections::BTreeMap;

use shaketable_sim::base::rng::{Seed, Stream};

use crate::generated::{in_parallel, variable};
use crate::programs::commits::Repository;

/// Each ordinary change, both fixes, and a revert.
const COMMITS_PER_HISTORY: u64 = (ORDINARY.len() + FIXES.len() + 1) as u64;

/// A smaller sample says little about a share of 95%.
const MIN_SAMPLE: u64 = 200;

/// Changes a repository. The number is unique within its history.
type Change = fn(&mut Repository, &mut Stream, u64);

/// The changes that neither add nor remove the bug.
const ORDINARY: [(&str, Change); 11] = [
    ("renamed test", |it, rng, number| {
        let index = rng.below(it.tests.len() as u64) as usize;
        it.tests[index].0 = format!("renamed-{number}");
    }),
    ("inserted test", |it, rng, number| {
        it.tests.insert(rng.below(it.tests.len() as u64 + 1) as usize, (format!("new-{number}"), 10 + number));
    }),
    ("reordered tests", |it, _, _| it.tests.rotate_left(1)),
    ("renamed route", |it, _, _| it.route.push('s')),
    ("tag", |it, _, number| it.tag = Some(2 + number)),
    ("port", |it, _, _| it.port += 1),
    ("variable", |it, _, _| toggle(it, "region")),
    ("option", |it, _, _| toggle(it, "listen")),
    ("service", |it, _, _| it.has_second_service ^= true),
    ("moved checkout", |it, _, _| it.checkout += 1),
    ("documentation", |it, _, _| it.readme += "More.\n"),
];

const FIXES: [(&str, Change); 2] =
    [("fix in the code", |it, _, _| toggle(it, "fixed")), ("fix in the settings", |it, _, _| it.deduplicates = true)];

const REVERT: (&str, Change) = ("revert", |it, _, _| {
    it.code.retain(|word| *word != "fixed");
    it.deduplicates = false;
});

fn toggle(repository: &mut Repository, word: &'static str) {
    match repository.code.iter().position(|known| *known == word) {
        Some(index) => _ = repository.code.remove(index),
        None => repository.code.push(word),
    }
}

fn has_bug(repository: &Repository) -> bool {
    !repository.deduplicates && !repository.code.contains(&"fixed")
}

/// Returns every kind of change once, in a random order with the revert between the fixes.
fn commits(rng: &mut Stream) -> Vec<(&'static str, Change)> {
    let (mut places, mut fixes) = ([&ORDINARY.map(Some)[..], &[None; 3]].concat(), FIXES);
    rng.shuffle(&mut places);
    rng.shuffle(&mut fixes);
    let mut others = [fixes[0], REVERT, fixes[1]].into_iter();
    places.into_iter().filter_map(|change| change.or_else(|| others.next())).collect()
}

/// Returns the kind and the first result of each commit.
fn history(seed: u64) -> Vec<(&'static str, String)> {
    let rng = &mut Seed(seed).stream("history");
    let code: &[&str] = if seed.is_multiple_of(2) { &[] } else { &["aborts"] };
    let mut repository = Repository::new(&format!("history-{seed}"), code, (seed % 4 < 2).then_some(1), seed);
    let (mut is_accepted, mut results) = (false, Vec::new());
    for (number, (kind, change)) in (0..).zip(commits(rng)) {
        change(&mut repository, rng, number);
        let mut report = repository.judge();
        results.push((kind, report["result"].as_str().expect("a result").to_owned()));

        let accept = (!has_bug(&repository)).then_some("--accept=fixed");
        if report["result"] == "undecided" {
            let (name, _) = repository.tests.iter().find(|(_, key)| *key == 1).expect("the test of the bug");
            assert!(report.to_string().contains("regress refresh --test="), "seed {seed}, {results:?}: {report:#}");
            let rename = format!("--test={name}");
            repository.refresh(&Vec::from_iter(accept.into_iter().chain([&*rename])).join(" "));
            is_accepted |= accept.is_some();
            report = repository.judge();
        }
        let expected = match (has_bug(&repository), is_accepted) {
            (true, false) => "still-fails",
            (true, true) => "fails-again",
            (false, false) => "fixed",
            (false, true) => "holds",
        };
        assert_eq!(report["result"], expected, "seed {seed}, {results:?}: {report:#}");
        if let Some(accept) = accept.filter(|_| !is_accepted) {
            repository.refresh(accept);
            is_accepted = true;
        }
    }
    results
}

#[test]
#[ignore = "nightly"]
fn no_commit_gets_a_wrong_result_sampled() {
    let count = variable("VERDICT_COMMITS").map_or(1, |count| count.div_ceil(COMMITS_PER_HISTORY));
    let first = variable("VERDICT_SEED").unwrap_or(0);
    let results = in_parallel(count as usize, |index| history(first + index as u64)).concat();
    let mut counts: BTreeMap<&str, BTreeMap<&str, u64>> = BTreeMap::new();
    results.iter().for_each(|(kind, result)| *counts.entry(kind).or_default().entry(result).or_default() += 1);
    counts.iter().for_each(|(kind, results)| println!("{kind:>20}: {results:?}"));
    let total = |name: &str| results.iter().filter(|(_, result)| result == name).count() as u64;
    let (correct, undecided) = (results.len() as u64 - total("fails-again"), total("undecided"));
    println!("{} commits from seed {first}; {undecided} of {correct} correct ones needed a command", results.len());
    assert!(correct < MIN_SAMPLE || undecided * 20 <= correct, "too many correct commits fail");
}

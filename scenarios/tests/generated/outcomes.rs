//! The counts of a sweep equal the tally of `replay` on each of its seeds, in every format and for
//! any number of jobs or shards.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use super::{in_parallel, scenario, variable};
use crate::common::{command, file, folder};
use crate::scale::scaled;

const SEEDS: u64 = 6;

type Tally = BTreeMap<String, u64>;

fn output(directory: &Path, line: &str) -> (Option<i32>, String) {
    let output = command(&Vec::from_iter(line.split(' '))).current_dir(directory).output().expect("it runs");
    (output.status.code(), String::from_utf8(output.stdout).expect("text"))
}

/// Classifies each seed by the exit code and the verdict of its replay.
fn replays(directory: &Path) -> Tally {
    let mut tally = Tally::new();
    for seed in 0..SEEDS {
        let (code, json) = output(directory, &format!("replay s.toml --seed {seed} --format json"));
        let json: serde_json::Value = json.parse().expect("JSON");
        let outcome = match code {
            Some(0) => "passed",
            Some(1) => "violated",
            Some(3) => "inconclusive",
            Some(4) if json["verdict"].to_string().contains("assumption-exceeded") => "assumption-exceeded",
            Some(4) => "nothing-tested",
            _ => panic!("{code:?}: {json}"),
        };
        assert_eq!(json["outcome"], outcome);
        *tally.entry(outcome.to_owned()).or_default() += 1;
    }
    tally
}

fn of_json(text: &str) -> Tally {
    let json: serde_json::Value = text.parse().expect("JSON");
    let all: Tally = serde_json::from_value(json["scenarios"][0]["outcomes"].clone()).expect("counts");
    all.into_iter().filter(|(_, seeds)| *seeds > 0).collect()
}

fn of_junit(text: &str) -> Tally {
    let count = |line: &str| {
        let (name, seeds) = line.trim().strip_prefix("<property name=\"seeds-")?.split_once("\" value=\"")?;
        Some((name.to_owned(), seeds.strip_suffix("\"/>")?.parse().ok()?))
    };
    text.lines().filter_map(count).filter(|(_, seeds)| *seeds > 0).collect()
}

/// Checks the result column. It omits the number if all seeds agree, and the passes of a failure.
fn assert_text(text: &str, tally: &Tally) {
    let table = text.split("\n\n").find(|part| part.starts_with("scenario ")).expect("a table");
    let table = table.replace("missed a bound", "violated");
    let cells = Vec::from_iter(table.lines().skip(1).filter_map(|line| line.rsplit("   ").next()));
    for (outcome, seeds) in tally {
        let word = outcome.replace("passed", "pass").replace('-', " ");
        let forms = [format!("{word} in {seeds}"), format!("{word} in {seeds} of {SEEDS}")];
        let is_shown =
            cells.iter().any(|cell| forms.iter().any(|form| form == cell) || (*seeds == SEEDS && *cell == word));
        assert!(is_shown || (outcome == "passed" && !cells[0].starts_with("pass")), "{tally:?}\n{table}");
    }
}

/// Returns a generated scenario. Two in three also get a fault or a bound that divides their seeds.
fn varied(seed: u64) -> String {
    let protocols = shaketable_all_protocols::all().leak();
    let text = scenario::generate(&protocols[(seed / 3 % 5) as usize], seed);
    let kept = text.lines().filter(|line| !line.starts_with("seeds ")).flat_map(|line| [line, "\n"]);
    let extra = [
        "",
        "[[fault]]\nignore-sync = { node = 'all', at = '0s' }\n\
         [[fault]]\ncrash = { node = 'all', at = '300ms', for = '50ms', max-down = 'any' }\n",
        "[[fault]]\npause = { node = 'leader', at = '200ms', for = '400ms' }\n[expect]\nmax-outage = '700ms'\n",
    ];
    let text = format!("seeds = '0..{SEEDS}'\n{}{}", String::from_iter(kept), extra[(seed % 3) as usize]);
    match (seed % 6 == 4, text.contains("[check]\n")) {
        (false, _) => text,
        (true, true) => text.replace("[check]\n", "[check]\nbeyond-assumptions = true\n"),
        (true, false) => text + "[check]\nbeyond-assumptions = true\n",
    }
}

#[test]
fn a_sweep_counts_the_results_of_its_replays_sampled() {
    let (first, count) = (variable("VERDICT_SEED").unwrap_or(0), scaled(24, 240));
    let tallies = in_parallel(count, |index| {
        let directory = folder(&format!("outcomes-{index}"));
        file(&directory, "s.toml", &varied(first + index as u64));
        let (code, text) = output(&directory, "run s.toml --jobs 1 --junit run.xml --details");
        if code == Some(2) {
            return Tally::new(); // The protocol refuses the added fault.
        }
        let (tally, shards) = (replays(&directory), 2 + index % 3);
        assert_text(&text, &tally);
        assert_eq!(of_json(&output(&directory, "run s.toml --jobs 3 --format json").1), tally, "{directory:?}");
        (1..=shards)
            .for_each(|shard| drop(output(&directory, &format!("run s.toml --shard {shard}/{shards} --out shards"))));
        assert_eq!(output(&directory, "merge shards --junit merge.xml --details"), (code, text), "{directory:?}");
        assert_eq!(of_json(&output(&directory, "merge shards --format json").1), tally, "{directory:?}");
        let [run, merged] =
            ["run.xml", "merge.xml"].map(|name| fs::read_to_string(directory.join(name)).expect("a file"));
        assert_eq!((of_junit(&run), &merged), (tally.clone(), &run), "{directory:?}");
        tally
    });
    let mixed = tallies.iter().filter(|tally| tally.len() > 1).flat_map(Tally::keys);
    let seen = BTreeSet::from_iter(mixed.map(String::as_str));
    assert!(seen.is_superset(&["passed", "violated", "assumption-exceeded", "nothing-tested"].into()), "{tallies:?}");
}

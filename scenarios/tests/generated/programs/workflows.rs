//! Whole workflows: a hunt, the preparation of its case, `regress add`, a change and `regress run`.
//! The last step has only a fresh copy of the project, without its output directories.

use std::collections::BTreeMap;
use std::fs;

use serde_json::Value;
use shaketable_sim::base::rng::Seed;

use super::system::{System, has_latent_bug};
use crate::common::{command, folder};
use crate::generated::{in_parallel, variable};
use crate::scale::scaled;

const FIXED: &str = "fixed";
const STILL_FAILS: &str = "still-fails";
const DIFFERENT: &str = "fails-differently";
const UNDECIDED: &str = "undecided";

/// The original build has this bug besides the one that its case records.
const OTHER_BUG: &str = r#"-DPANIC="the lock file is stale""#;
const NEW_BUG: &str = r#"-DPANIC="the index is damaged""#;

struct Change {
    name: &'static str,
    delay_ms: u64,
    /// The builds, of which a workflow takes one.
    builds: &'static [&'static [&'static str]],
    /// The results that are true of it. Where one is the best, it is the first.
    allowed: &'static [&'static str],
    /// Whether nine in ten workflows must have the best result.
    has_best: bool,
}

/// The last change, which follows an accepted fix.
const RESTORED: &str = "bug restored";

const LIVE_BUG: &[&str] = &[STILL_FAILS, DIFFERENT, UNDECIDED];

const CHANGES: [Change; 8] = [
    Change { name: "fix", delay_ms: 7, builds: &[&["-DFIXED"]], allowed: &[FIXED, UNDECIDED], has_best: true },
    Change { name: "other timing", delay_ms: 130, builds: &[&[OTHER_BUG]], allowed: LIVE_BUG, has_best: true },
    Change { name: "other bug fixed", delay_ms: 40, builds: &[&[]], allowed: LIVE_BUG, has_best: true },
    Change {
        name: "other bug added",
        delay_ms: 0,
        builds: &[&["-DFIXED", NEW_BUG]],
        allowed: &[DIFFERENT],
        has_best: true,
    },
    Change {
        name: "rejects requests",
        delay_ms: 0,
        builds: &[&[r#"-DREJECTED="+0123456789""#], &[r#"-DREJECTED="?+0123456789""#]],
        allowed: LIVE_BUG,
        has_best: false,
    },
    Change { name: "lacks assertions", delay_ms: 0, builds: &[&["-DNO_SDK"]], allowed: LIVE_BUG, has_best: false },
    Change {
        name: "cannot start",
        delay_ms: 0,
        builds: &[&["-DBROKEN"]],
        allowed: &[DIFFERENT, UNDECIDED],
        has_best: false,
    },
    Change {
        name: RESTORED,
        delay_ms: 90,
        builds: &[&[]],
        allowed: &["fails-again", DIFFERENT, UNDECIDED],
        has_best: true,
    },
];

const PREPARATIONS: [&str; 3] = ["neither", "shrink", "blame"];

/// Returns the JSON output of a command, and its exit code.
fn execute(system: &System, line: &str) -> (Value, Option<i32>) {
    let mut command = command(&line.split(' ').collect::<Vec<_>>());
    command.current_dir(&system.directory).env("SHAKETABLE_FORMAT", "json").env("SHAKETABLE_JOBS", "1");
    let output = command.output().expect("the program runs");
    let error = || String::from_utf8_lossy(&output.stderr).into();
    (serde_json::from_slice(&output.stdout).unwrap_or_else(|_| error()), output.status.code())
}

fn case_of(result: &Value) -> Option<String> {
    Some(result["reproduce"].as_str()?.rsplit(' ').next()?.to_owned())
}

/// Hunts until it has a case of the system's own bug.
fn hunt(system: &System, seed: u64) -> Option<String> {
    (1..=10).find_map(|round| {
        let (hunted, _) = execute(system, &format!("hunt s.toml --from={seed} --runs={} --out=hunt", 4 * round));
        let mut failures = hunted["found"].as_array()?.iter().flat_map(|found| match found["causes"].as_array() {
            Some(causes) => causes.as_slice(),
            None => std::slice::from_ref(found),
        });
        case_of(failures.find(|failure| !failure["cause"].as_str().is_some_and(|cause| cause.contains("lock file")))?)
    })
}

fn prepare(system: &System, case: String, preparation: &str) -> String {
    match preparation {
        "shrink" => {
            execute(system, &format!("shrink {case} --runs=60 --to=shrunk.toml"));
            Some("shrunk.toml".to_owned()).filter(|name| system.directory.join(name).exists())
        }
        "blame" => case_of(&execute(system, &format!("blame {case} --samples=1 --points=2")).0),
        _ => None,
    }
    .unwrap_or(case)
}

/// Returns the result of each change, or what is wrong with it.
fn workflows(system: &mut System, seed: u64) -> Vec<Result<String, String>> {
    let mut rng = Seed(seed).stream("workflow");
    let preparation = *rng.pick(&PREPARATIONS).expect("a choice");
    let place = format!("{} with the bug {}, {preparation}", system.directory.display(), system.bug);
    system.install_with(system.bug, 0, &[OTHER_BUG]);
    let Some(case) = hunt(system, seed) else { return vec![Err(format!("{place}: the hunt has found nothing"))] };
    let case = prepare(system, case, preparation);
    let (added, code) = execute(system, &format!("regress add {case}"));
    if code != Some(0) {
        return vec![Err(format!("{place}: the case was not added: {added}"))];
    }
    for output in ["hunt", "shaketable-out"].map(|name| system.directory.join(name)).iter().filter(|path| path.exists())
    {
        fs::remove_dir_all(output).expect("the directory exists");
    }
    let copy = system.directory.with_extension("copy");
    fs::rename(&system.directory, &copy).expect("the directory exists");
    system.directory = copy;
    let judge = |change: &Change| {
        if change.name == RESTORED {
            system.install_with(system.bug, CHANGES[0].delay_ms, CHANGES[0].builds[0]);
            execute(system, "regress refresh --accept=diverged");
        }
        system.install_with(system.bug, change.delay_ms, rng.pick(change.builds).expect("a choice"));
        let (report, code) = execute(system, "regress run");
        let result = report["cases"][0]["result"].as_str().unwrap_or_default();
        // Any other result needs the user's attention, even a fix.
        if change.allowed.contains(&result) && (code == Some(0)) == (result == STILL_FAILS) {
            return Ok(result.to_owned());
        }
        Err(format!("{place}, {}: exit code {code:?}: {report}", change.name))
    };
    CHANGES.iter().map(judge).collect()
}

#[test]
#[ignore = "nightly"]
fn no_change_gets_a_wrong_result_sampled() {
    let count = variable("VERDICT_WORKFLOWS").map_or(scaled(1, 3), |count| count.div_ceil(CHANGES.len() as u64));
    let first = variable("VERDICT_SEED").unwrap_or(0);
    let seeds: Vec<u64> = (first..).filter(|seed| has_latent_bug(*seed)).take(count as usize).collect();
    let root = folder("workflows");
    let results = in_parallel(seeds.len(), |index| {
        let mut system = System::generate(seeds[index], root.join(seeds[index].to_string()));
        let results = workflows(&mut system, seeds[index]);
        println!("{} {}: {results:?}", seeds[index], system.bug);
        let is_ideal = |(result, change): (&Result<String, String>, &Change)| {
            result.as_ref().is_ok_and(|result| !change.has_best || result == change.allowed[0])
        };
        if results.iter().zip(&CHANGES).all(is_ideal) {
            fs::remove_dir_all(&system.directory).expect("the directory exists");
        }
        results
    });
    let wrong: Vec<&String> = results.iter().flatten().filter_map(|result| result.as_ref().err()).collect();
    println!("{} workflows from seed {first}, {} with a wrong result", results.iter().flatten().count(), wrong.len());
    let mut too_vague = Vec::new();
    for (index, change) in CHANGES.iter().enumerate() {
        let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
        let of_change = results.iter().filter_map(|results| results.get(index)?.as_ref().ok());
        of_change.for_each(|result| *counts.entry(result).or_default() += 1);
        println!("{:>17}: {counts:?}", change.name);
        // Never deciding would avoid all wrong results.
        let best = counts.get(change.allowed[0]).copied().unwrap_or(0);
        too_vague.extend((change.has_best && best * 10 < count * 9).then_some(change.name));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    assert!(too_vague.is_empty(), "too few have their best result: {too_vague:?}");
}

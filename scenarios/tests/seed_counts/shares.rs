//! `bounds` in `[expect]`, for each run and for a share of the seeds.

use std::path::Path;

use super::{assert_has, check, project, row, text};
use crate::common::{ROOT, json_in};

const FAILOVER: &str = r#"
protocol = "raft"
nodes = 3
duration = "2s"
seeds = "0..40"
clients = { count = 1, pause = "50ms" }
fault = [{ crash = { node = "leader", at = "1s", for = "900ms" } }]
"#;

fn with(name: &str, bound: &str) -> std::path::PathBuf {
    project(&format!("share-{name}"), &format!("{FAILOVER}expect.bounds = ['{bound}']"))
}

#[test]
fn a_share_counts_the_seeds_that_meet_the_bound_on_their_own() {
    let each = row(&with("each", "failover <= 200ms"), "run s.toml");
    let within = each["outcomes"]["passed"].as_u64().expect("a count");
    assert!((10..32).contains(&within) && each["violations"][0]["signature"] == "liveness/bound", "{each}");
    let sample = format!("{within} of 40 seeds");
    for share in [within * 100 / 40 - 5, within * 100 / 40 + 5] {
        let close = with("close", &format!("failover <= 200ms in {share}%"));
        assert_has(&text(&close, "run s.toml", 3), &["undecided: liveness/share", &sample, "at this rate, about"]);
    }
    let met = with("met", &format!("failover <= 200ms in {}%", within * 100 / 40 - 20));
    assert_has(&text(&met, "run s.toml", 0), &["checked", &sample]);
    assert_eq!(check(&row(&met, "run s.toml"), "liveness/share")["result"], "held");

    let missed = with("missed", &format!("failover <= 200ms in {}%", within * 100 / 40 + 20));
    assert_has(&text(&missed, "run s.toml --report=r.html --junit=j.xml", 1), &["MISSED", &sample]);
    assert_has(&text(&missed, "run s.toml --details", 1), &["check liveness/share"]);
    let result = row(&missed, "run s.toml");
    assert_eq!(
        (&result["outcomes"]["passed"], &check(&result, "linearizability")["result"]),
        (&40.into(), &"held".into())
    );
    assert_has(&text(&missed, "ci s.toml", 1), &[&sample]);
    let worst = &result["violations"][0]["seed"];
    assert_eq!(worst, &result["service"]["failover"]["max-seed"]);
    assert_has(&text(&missed, &format!("replay s.toml --seed={worst}"), 0), &["liveness/share: too few seeds"]);
    text(&missed, &format!("run s.toml --seed={worst}"), 0);
}

#[test]
fn a_sample_that_is_too_small_confirms_nothing() {
    let directory = with("small", "failover <= 1s in 95%");
    assert_has(&text(&directory, "run s.toml", 3), &["40 of 40 seeds", "run at least 59 seeds"]);
    assert_eq!(check(&row(&directory, "run s.toml"), "liveness/share")["result"], "not-checked");
    text(&directory, "run s.toml --seeds=0..70", 0);
    let absent = with("absent", "keys-moved <= 1");
    assert_has(&text(&absent, "run s.toml", 4), &["no seed has `keys-moved`"]);
    assert_eq!(check(&row(&absent, "run s.toml"), "liveness/bound")["result"], "not-checked");
}

#[test]
fn the_case_of_a_missed_bound_replays_and_shrinks() {
    let directory = with("case", "failover <= 50ms");
    let result = row(&directory, "run s.toml --seeds=0..2 --columns=failover");
    let command = result["violations"][0]["reproduce"].as_str().and_then(|it| it.split_once(' ')).expect("a command").1;
    assert_has(&text(&directory, command, 1), &["`failover` is", "still fails"]);
    text(&directory, "shrink s.toml --seed=0", 0);
    assert_has(&text(&with("invalid", "failover < 50ms"), "run s.toml", 2), &["needs `<=` or `>=`", "s.toml:8"]);
}

/// The real figures are those of `docs/results/etcd.md`.
#[test]
fn ticks_give_the_median_and_the_tail_of_a_real_etcd() {
    let line = "run scenarios/raft/etcd-failover.toml --seeds=0..500 --set=raft.elections=check-quorum,pre-vote --columns=failover";
    let out = project("share-etcd", "").join("out");
    let result =
        json_in(Path::new(ROOT), &format!("{line} --set=expect.bounds=failover<=2100ms --out={}", out.display()));
    for (row, (median, slow)) in [(1_311, 20..=60), (1_181, 0..=4)].into_iter().enumerate() {
        let row = &result["scenarios"][row];
        let found = row["columns"]["failover"]["p50"].as_u64().expect("a time") / 1_000_000;
        assert!(
            found.abs_diff(median) <= 150 && slow.contains(&row["outcomes"]["violated"].as_u64().expect("a count")),
            "{row}"
        );
    }
}

#[test]
fn a_wait_that_outlasts_the_duration_counts_whole() {
    for (figure, limit) in [("outage", "300ms"), ("failover", "150ms")] {
        let directory = with("cut-short", &format!("{figure} <= {limit} in 90%"));
        assert_eq!(row(&directory, "run s.toml --duration=1100ms")["outcome"], "violated", "{figure}");
    }
}

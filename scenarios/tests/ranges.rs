//! Comparisons over a number: ranges in `--set`, their plots, and the values that meet the bounds.

use std::fs;
use std::path::PathBuf;

use serde_json::json;

use crate::common::{assert_contains, command, file, folder, json_in};
use crate::quick::expect;

/// A write takes three round trips, so the slowest operation takes six delays.
fn delays(name: &str) -> PathBuf {
    let directory = folder(name);
    let text = "protocol = 'ring'\nnodes = 3\nduration = '500ms'\nseeds = '0..2'\ncolumns = ['max p100']\n\
        [disk]\nsync = '0s'\n[clients]\ncount = 1\npause = '1ms'\n[expect]\nbounds = ['p100 <= 20ms']";
    file(&directory, "s.toml", text);
    directory
}

#[test]
fn a_range_is_plotted_and_names_the_highest_value_within_the_bounds() {
    let directory = delays("range-limit");
    let line = "run s.toml --set=network.delay=1..5ms:1";
    let sweep = json_in(&directory, line);
    let limit = json!({
        "scenario": "s.toml", "settings": {}, "key": "network.delay", "lowest": "1ms", "highest": "3ms",
        "met": ["1ms", "2ms", "3ms"], "missed": ["4ms", "5ms"], "undecided": [],
    });
    assert_eq!((&sweep["limits"], &sweep["exit"]), (&json!([limit]), &json!(1)));

    let arguments = Vec::from_iter(line.split(' ').chain(["--report=r.html"]));
    let text = String::from_utf8(command(&arguments).current_dir(&directory).output().unwrap().stdout).unwrap();
    assert_contains(&text, &["the highest `network.delay` that meets the bounds is 3ms; 4ms misses them"]);
    assert_eq!(text.matches("  next  ").count(), 1, "only the first miss is explained: {text}");
    let plot = Vec::from_iter(text.lines().filter(|line| line.contains(['┤', '│']) && !line.contains("seeds")));
    let bound = plot.iter().position(|line| line.contains('┄')).expect("the line of the bound");
    let marks = |lines: &[&str]| lines.concat().matches('●').count();
    assert_eq!((marks(&plot[..bound]), marks(&plot[bound..])), (2, 3), "{text}");

    let page = fs::read_to_string(directory.join("r.html")).unwrap();
    assert_contains(&page, &["meets the bounds is 3ms", "max p100 by network.delay", "class=\"limit\"", "Below each"]);
}

#[test]
fn each_value_of_another_key_has_its_own_curve_and_limit() {
    let directory = delays("range-curves");
    let sweep = json_in(&directory, "run s.toml --seed=0 --set=network.delay=4ms,1ms,3ms --set=disk.sync=0s,3ms");
    let limits = sweep["limits"].as_array().unwrap().iter();
    let highest = Vec::from_iter(limits.map(|it| json!([it["settings"]["disk.sync"], it["highest"]])));
    assert_eq!(highest, [json!(["0s", "3ms"]), json!(["3ms", "1ms"])]);
}

#[test]
fn a_wrong_range_is_refused_and_seeds_keep_their_own() {
    expect(
        &delays("range-errors"),
        &[
            ("run s.toml --set=nodes=9..3", 2, "is reversed"),
            ("run s.toml --set=clients.count=1..1000:1", 2, "more than 64 values"),
            ("run s.toml --set=ring={racks=1..3}", 2, "--set ring.racks=1..3"),
            ("run s.toml --set=seeds=0..3 --set=network.delay=1ms", 0, "PASS  3 runs"),
        ],
    );
}

#[test]
fn any_percentile_of_the_seeds_is_a_column() {
    let directory = delays("range-percentiles");
    let line = "run s.toml --seeds=0..4 --duration=100ms --set=ring.placement-seed=[0,3] --set=nodes=6 \
        --set=expect.bounds=[] --columns=p25-imbalance,p75.1-imbalance";
    let columns = &json_in(&directory, line)["scenarios"][0]["columns"];
    let (low, high) = (&columns["p25 imbalance"], &columns["p75.1 imbalance"]);
    assert_eq!((&low["value"], &high["value"]), (&low["min"], &low["max"]));
    assert_ne!(low["value"], high["value"]);
    expect(&directory, &[(line, 0, "`p75.1 imbalance` is an extreme of these seeds; it needs at least 5")]);
}

//! Every command has `--format json`, or `--as json` if it exports.

use serde_json::{Value, json};

use crate::common::{command, file, folder, shaketable};

const STALE: &str = include_str!("../crates/commands/src/commands/demo.txt");

/// Returns the visible subcommands in a help text.
fn subcommands(help: &str) -> Vec<&str> {
    let lists = help.split("\nOptions:").next().unwrap_or_default().lines();
    let names = lists.filter_map(|line| line.strip_prefix("  ")?.split_once("  ")).map(|(name, _)| name);
    names.filter(|name| !name.is_empty() && *name != "help").collect()
}

#[test]
fn every_command_offers_json() {
    let (top, regress) = (shaketable(&["--help"]).stdout, shaketable(&["regress", "--help"]).stdout);
    let mut commands: Vec<Vec<&str>> = subcommands(&top).into_iter().map(|name| vec![name]).collect();
    commands.retain(|words| words != &["regress"]);
    commands.extend(subcommands(&regress).into_iter().map(|name| vec!["regress", name]));
    assert!(commands.len() >= 22, "{commands:?}");
    for words in commands {
        let option = if ["trace", "metrics"].contains(&words[0]) { "--as=none" } else { "--format=none" };
        let error = shaketable(&[&words[..], &[option]].concat()).stderr;
        assert!(error.contains("possible values:") && error.contains("json"), "{words:?}: {error}");
    }
}

#[test]
fn commands_that_also_print_text_have_their_results_in_json() {
    let directory = folder("results");
    file(&directory, "s.toml", STALE);
    let run = |line: &str| -> Value {
        let words: Vec<&str> = line.split(' ').collect();
        let output =
            command(&words).current_dir(&directory).env("SHAKETABLE_FORMAT", "json").output().expect("it runs");
        let stderr = String::from_utf8_lossy(&output.stderr);
        let result: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{line}: {stderr}"));
        assert_eq!(result["v"], 1, "{line}");
        assert!(result.get("exit").is_none_or(|exit| *exit == json!(output.status.code())), "{line}: {result}");
        result
    };
    let hunted = run("hunt s.toml --from=0 --runs=4 --strategy=file --out=out");
    let case = hunted["found"][0]["reproduce"].as_str().and_then(|line| line.rsplit(' ').next()).expect("a case");

    let replayed = run(&format!("replay {case}"));
    assert_eq!((&replayed["result"], &replayed["exit"]), (&json!("still-fails"), &json!(1)));
    let step = command(&["replay", case, "--step=1"]).current_dir(&directory).env("SHAKETABLE_FORMAT", "json").output();
    assert_eq!(String::from_utf8_lossy(&step.expect("it runs").stderr), "", "a step has only text");
    let compared = run(&format!("diff {case} --reference"));
    assert_eq!((&compared["identical"], &compared["runs"][0]["signature"]), (&json!(false), &replayed["signature"]));
    assert_eq!(compared["runs"][1]["signature"], Value::Null);
    let added = run(&format!("regress add {case} --dir=kept --name=stale"));
    assert_eq!(added, json!({ "v": 1, "case": "kept/stale.toml", "added": true }));
    assert_eq!(run("regress refresh kept")["cases"][0]["update"], "none");

    let metrics = run(&format!("metrics {case} --as=json"));
    let lengths = [&metrics["times"], &metrics["series"][0]["values"]].map(|list| list.as_array().map(Vec::len));
    assert!(lengths[0] > Some(1) && lengths[0] == lengths[1], "{lengths:?}");
    assert!(run("new app --program")["files"].as_array().is_some_and(|files| files.contains(&json!("server.py"))));
    assert_eq!(run("run s.toml --explain-seed=7")["seed"], 7);
    assert!(run("ci kept")["regressions"].is_object());
    assert!(run("explain crash")["text"].as_str().is_some_and(|text| text.starts_with("crash: ")));
    assert!(run("completions bash")["script"].as_str().is_some_and(|script| script.contains("complete ")));
}

//! Tests that message storms between programs end early, and that floods are no storms.

use serde_json::Value;

use crate::common::file;
use crate::programs::project::Project;
use crate::scale::scaled;

/// Returns the result of a scenario. `rest` continues the table `[network]`.
fn result(project: &Project, nodes: usize, mode: &str, duration: &str, rest: &str) -> Value {
    let scenario = format!(
        "protocol = \"program\"\nnodes = {nodes}\nduration = \"{duration}\"\nseeds = \"0..2\"\n\
         [program]\ninterface = \"maelstrom\"\ncommand = \"./rumors {nodes} {mode}\"\n\
         [clients]\nworkload = \"echo\"\ncount = 2\npause = \"100ms\"\n[network]\n{rest}\n"
    );
    let output = project.command(&["run", &file(&project.0, "s.toml", &scenario), "--format=json"]);
    serde_json::from_str::<Value>(&output.stdout).expect("JSON")["scenarios"][0].take()
}

fn reason(result: &Value) -> &str {
    result["inconclusive"]["why"].as_str().unwrap_or_default()
}

#[test]
fn a_storm_ends_the_scenario_early_at_any_growth_rate_and_latency_sampled() {
    let project = Project::new("rumors", "storms");
    // A lower limit makes a run cheaper, so the small scale has the default only once.
    let (default, lower) = (("", 30_000), ("[limits]\nstorm = 500", 3_000));
    let other = scaled(lower, default);
    for (nodes, delay, (limit, events)) in
        [(2, "5ms", other), (2, "0ms", other), (3, "100ms", default), (3, "0ms", other)]
    {
        let result = result(&project, nodes, "always", "20s", &format!("delay = \"{delay}\"\n{limit}"));
        let why = reason(&result);
        assert!(why.starts_with("message storm") && why.contains("`rumor`") && why.contains("n1, n2"), "{result}");
        assert!(result["coverage"]["events"].as_u64() < Some(events), "{result}");
        assert_eq!(result["seeds"]["ran"], 1);
    }
}

#[test]
fn the_limit_is_adjustable() {
    let project = Project::new("rumors", "limit");
    let run = |limit: u32| result(&project, 2, "always", "1s", &format!("delay = \"4ms\"\n[limits]\nstorm = {limit}"));
    assert!(reason(&run(100)).contains("raise `storm` in [limits] from 100"));
    assert_eq!(run(100_000)["outcome"], "passed");
}

#[test]
fn a_flood_is_no_storm_at_the_lowest_limit() {
    let result = result(&Project::new("rumors", "flood"), 12, "once", "1s", "delay = \"5ms\"\n[limits]\nstorm = 1");
    assert_eq!(result["outcome"], "passed", "{result}");
    assert!(result["coverage"]["messages-sent"].as_u64() > Some(8_000), "{result}");
}

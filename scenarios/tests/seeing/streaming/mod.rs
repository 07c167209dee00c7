//! Tests that streamed output equals what a recording of the whole run gives.

use serde_json::Value;
use shaketable_text::recording::{Filter, Reader};

use crate::common::{file, folder, shaketable};

/// Has lost, held and dropped messages, restarts, and more output than is written at once.
const FAULTY: &str = r#"
protocol = "queue"
nodes    = 5
duration = "3s"

[clients]
workload = "queue"

[[fault]]
crash = { node = "n2", at = "1s", for = "200ms" }

[[fault]]
pause = { node = "n1", at = "1500ms", for = "300ms" }

[[fault]]
isolate = { node = "n4", at = "2s", for = "300ms" }
"#;

fn stdout(args: &[&str]) -> String {
    let output = shaketable(args);
    assert_eq!(output.code, Some(0), "{args:?}: {}", output.stderr);
    output.stdout
}

#[test]
fn streamed_events_are_those_of_the_recording() {
    let folder = folder("streaming");
    let scenario = file(&folder, "faulty.toml", FAULTY);
    let trace = stdout(&["replay", &scenario, "--seed", "1", "--trace", "-"]);
    let lines: Vec<Value> = trace.lines().map(|line| line.parse().expect("JSON")).collect();
    assert!(lines.iter().zip(trace.lines()).all(|(line, text)| line.to_string().as_str() == text));
    assert_eq!(lines[0]["node-kinds"].to_string(), r#"{"server":["n1","n2","n3"],"agent":["n4","n5"]}"#);
    let mut reader = Reader::new();
    lines.iter().for_each(|line| reader.line(line).expect("a line"));
    let recording = reader.finish().expect("a trace");
    let places = recording.select(&Filter::default());
    let expected: String =
        places.iter().map(|place| format!("{}\n", recording.line(recording.event(*place)))).collect();
    assert!(expected.len() > 200_000, "{}", expected.len());
    assert!(stdout(&["trace", &scenario, "--seed", "1", "--as", "json"]) == expected);

    // Another tool may have rewritten the trace with spaces and escapes.
    let rewritten =
        file(&folder, "rewritten.ndjson", &trace.replace(",\"id\":", ", \"id\": ").replace("n2", "\\u006e2"));
    assert!(stdout(&["trace", &rewritten, "--as", "json"]) == expected);

    // A name may appear late in the run. One that never does is an error without output.
    let path = file(&folder, "run.ndjson", &trace);
    let late = stdout(&["trace", &path, "--as", "json", "--kind", "message,fault"]);
    let kinds = |line: &&str| line.contains(r#""kind":"message""#) || line.contains(r#""kind":"fault""#);
    assert!(late.lines().eq(expected.lines().filter(kinds)));
    let out = file(&folder, "out.json", "old");
    for more in [&[][..], &["-o", &out]] {
        let output = shaketable(&[&["trace", &path, "--as", "json", "--kind", "message,mesage"], more].concat());
        assert_eq!((output.code, output.stdout.len()), (Some(2), 0), "{}", output.stderr);
    }
    assert_eq!(std::fs::read_to_string(out).expect("the file"), "old");
}

#[test]
fn lanes_have_the_declared_node_kinds() {
    let scenario = "scenarios/negative/directed/queue-suspected-keeps-messages.toml";
    let diagram = stdout(&["trace", scenario, "--seed", "1", "--as", "lanes", "--width", "300"]);
    assert!(diagram.contains("n1: server") && diagram.contains("n4: agent"), "{diagram}");
}

#[test]
#[ignore = "nightly"]
fn the_outline_of_a_run_has_the_summary_of_its_recording() {
    let page = folder("outline").join("run.html");
    for (name, expected) in [
        ("raft/membership-joint", "the members are"),
        ("ring/membership-crashes", "keys-moved"),
        ("raft/pauses", "until"),
    ] {
        let scenario = format!("scenarios/{name}.toml");
        let summary = |more: &[&str]| {
            let output = shaketable(&[&["replay", &scenario, "--seed", "1", "--format", "json"], more].concat());
            output.stdout.parse::<Value>().expect("JSON")["summary"].to_string()
        };
        let outlined = summary(&[]);
        assert!(outlined.contains(expected), "{name}: {outlined}");
        assert_eq!(outlined, summary(&["--page", page.to_str().expect("UTF-8")]), "{name}");
    }
}

#[test]
fn a_replay_of_any_length_has_its_timeline() {
    let text = "protocol = \"raft\"\nnodes = 5\nduration = \"160s\"\n[[fault]]\ncrash = { node = \"n2\", at = \"1s\", for = \"1s\" }\n";
    let report = stdout(&["replay", &file(&folder("long-timeline"), "long.toml", text), "--seed", "1"]);
    assert!(report.contains("crash n2") && report.contains("becomes leader"), "{report}");
}

#[test]
fn a_view_that_records_a_part_of_a_run_shows_what_its_whole_trace_would() {
    let folder = folder("parts");
    let scenario = file(&folder, "long.toml", &FAULTY.replace("\"3s\"", "\"15s\""));
    let trace = file(&folder, "long.ndjson", &stdout(&["replay", &scenario, "--seed", "1", "--trace", "-"]));
    for shape in ["csv", "dot", "shiviz"] {
        let part = shaketable(&["trace", &scenario, "--seed", "1", "--as", shape]);
        assert!(
            part.stdout.lines().count() > 100 && part.stdout == stdout(&["trace", &trace, "--as", shape]),
            "{shape}"
        );
        assert_eq!(part.stderr.contains("of at least "), shape != "csv", "{}", part.stderr);
    }
}

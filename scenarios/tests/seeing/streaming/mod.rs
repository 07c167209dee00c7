//! Tests that streamed output equals what a recording of the whole run gives.

use serde_json::Value;
use shaketable_reports::recording::{Filter, Reader};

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

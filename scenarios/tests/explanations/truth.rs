//! Checks the explanations of all planted bugs against their traces.

use std::fs;

use serde_json::{Value, json};
use shaketable_text::explanation_json;
use shaketable_text::recording::Reader;

use super::claims::Claims;
use super::model::{Trace, items, text};
use crate::common::{ROOT, files, folder, json_in};
use crate::scale::scaled;

/// Adds a record that no node reads, and a response that is lost, to each event that writes on a
/// message. The events get new numbers, and lose the results of inspections.
fn with_noise(lines: &[Value]) -> Vec<Value> {
    fn renumber(value: &mut Value, key: &str) {
        match value {
            Value::Number(number) if ["id", "cause", "senders", "synced", "event"].contains(&key) => {
                *value = (2 * number.as_u64().expect("an event")).into();
            }
            Value::Array(list) => list.iter_mut().for_each(|item| renumber(item, key)),
            Value::Object(fields) if !["body", "effects", "details"].contains(&key) => {
                fields.iter_mut().for_each(|(key, field)| renumber(field, key));
            }
            _ => {}
        }
    }
    let mut noisy = Vec::new();
    for mut line in lines.iter().cloned() {
        line.as_object_mut().expect("an object").retain(|key, _| key != "fields" && key != "disks");
        renumber(&mut line, "");
        let mut effects = Vec::from_iter(items(&line["effects"]).cloned());
        let Some(write) = effects.iter().position(|it| it.get("write").is_some()).filter(|_| line["kind"] == "message")
        else {
            noisy.push(line);
            continue;
        };
        effects.insert(write + 1, json!({ "send": line["from"], "msg": "Noise", "body": "noise" }));
        effects.insert(write, json!({ "write": "noise" }));
        line["effects"] = effects.into();
        let receipt = json!({
            "t": line["t"], "id": line["id"].as_u64().expect("an event") + 1, "cause": line["id"], "kind": "dropped",
            "from": line["node"], "to": line["from"], "msg": "Noise", "why": "noise",
        });
        noisy.extend([line, receipt]);
    }
    // The last event shows the violation.
    let last = noisy.len() - 2;
    if noisy[last]["msg"] == "Noise" {
        noisy.remove(last);
    }
    noisy
}

#[test]
fn every_cell_and_sentence_agrees_with_the_trace_sampled() {
    let (directory, mut claims) = (folder("true-explanations"), Claims::default());
    let mut sources = 0;
    for path in files(&["scenarios/negative/directed"], "toml").iter().step_by(scaled(7, 1)) {
        let name = path.file_stem().and_then(|name| name.to_str()).expect("a name");
        let result = json_in(&directory, &format!("replay {} --seed=0 --trace=trace.ndjson", path.display()));
        let lines = fs::read_to_string(directory.join("trace.ndjson")).expect("a trace");
        let lines = Vec::from_iter(lines.lines().map(|line| line.parse::<Value>().expect("JSON")));
        claims.check(name, &Trace::new(&lines), &result["explanation"], &result["figure"], true);
        for source in items(&result["explanation"]).flat_map(|row| items(&row["sources"])) {
            let (file, line) = text(&source[1]).rsplit_once(':').expect("a file and a line");
            let code = fs::read_to_string(std::path::Path::new(ROOT).join(file)).expect("a source file");
            let code = code.lines().nth(line.parse::<usize>().expect("a line") - 1).expect("a line");
            assert!(code.contains('(') && !code.trim_start().starts_with("//"), "{name}: {source}: {code}");
            sources += 1;
        }

        let (noisy, mut reader) = (with_noise(&lines), Reader::new());
        noisy.iter().for_each(|line| reader.line(line).expect("a line of a trace"));
        let recording = reader.finish().expect("a trace");
        let (rows, figure) = (explanation_json(&recording), recording.figure_json());
        claims.check(&format!("{name} with noise"), &Trace::new(&noisy), &rows, &figure, false);
    }
    assert!(claims.false_ones.is_empty(), "{}", claims.false_ones.join("\n"));
    println!("{:?}", claims.checked);
    for kind in ["cell", "status", "caption", "change", "message", "receipt", "fault", "step of a crash", "count"] {
        assert!(claims.checked.contains_key(kind) && sources > 100, "{kind}: {:?}", claims.checked);
    }
}

#[test]
fn the_checker_notices_a_false_cell_and_a_false_sentence() {
    let directory = folder("false-explanations");
    let path = format!("{ROOT}/scenarios/negative/directed/raft-commits-old-term.toml");
    let result = json_in(&directory, &format!("replay {path} --seed=0 --trace=trace.ndjson")).to_string();
    let lines = fs::read_to_string(directory.join("trace.ndjson")).expect("a trace");
    let trace = Trace::new(&Vec::from_iter(lines.lines().map(|line| line.parse::<Value>().expect("JSON"))));
    let edits = [
        ("", ""),
        ("\"text\":\"2\"", "\"text\":\"1\""),
        ("\"committed\":true", "\"committed\":false"),
        ("n2 stores it too", "n4 stores it too"),
        ("index 2 of term 2 (no-op)", "index 2 of term 4 (no-op)"),
        ("Its Appended leads", "Its Vote leads"),
        ("on Appended", "on Vote"),
    ];
    for (old, new) in edits {
        let (mut claims, edited) = (Claims::default(), result.replace(old, new).parse::<Value>().expect("JSON"));
        claims.check("", &trace, &edited["explanation"], &edited["figure"], true);
        assert_eq!(claims.false_ones.is_empty(), old.is_empty(), "{new}: {:?}", claims.false_ones);
    }
}

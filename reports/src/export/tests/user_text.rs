//! Whatever a protocol shows stays text in every export.

use super::*;
use crate::export;

/// Exports a run in which every text that a protocol chooses is this one.
fn showing<T>(text: &str, export: fn(&Recording, &[Place]) -> T) -> T {
    let mut reader = Reader::new();
    for line in [
        json!({ "trace": 1, "protocol": text, "seed": 1 }),
        json!({ "t": 0, "id": 1, "kind": "timer", "node": "n1", "timer": text,
            "effects": [send("n2", text, 1), send("n2", text, 2), "…lost", text] }),
        json!({ "t": 1, "id": 2, "cause": 1, "kind": "message", "node": "n2", "from": "n1", "msg": text, "body": text,
            "now": {}, "details": { text: text } }),
        json!({ "t": 2, "id": 3, "kind": "ask", "client": "c1", "operation": "c1#1", "op": text }),
        json!({ "t": 3, "id": 4, "kind": "answer", "request": "c1#1", "ret": text }),
        json!({ "verdict": { "violation": { "check": "invariant", "property": text, "at": 3, "story": [text] } } }),
    ] {
        reader.line(&line).unwrap();
    }
    let recording = reader.finish().unwrap();
    export(&recording, &recording.placed().map(|(place, _)| place).collect::<Vec<_>>())
}

#[test]
fn no_text_adds_a_line_or_a_control_character() {
    for text in ["a\nend\r\nb", "a\u{2028}b\u{85}c", "\u{0}\u{1b}[31m\u{7f}", "\u{ffff}"] {
        for export in [export::dot, export::mermaid, export::shiviz] {
            let written = showing(text, export);
            assert_eq!(written.lines().count(), showing("plain", export).lines().count(), "{written}");
            let odd = |letter: char| letter != '\n' && (letter.is_control() || "\u{2028}\u{ffff}".contains(letter));
            assert!(!written.contains(odd), "{written:?}");
        }
        let written = showing(text, timeline);
        assert!(written["traceEvents"].as_array().unwrap().iter().any(|line| line["name"] == text));
    }
}

#[test]
fn what_graphviz_and_mermaid_would_interpret_is_escaped() {
    let graph = showing(r#"&lt; \N ""#, export::dot);
    assert!(graph.contains(r#"&amp;lt; \\N \""#) && !graph.contains("&lt;"), "{graph}");
    for text in ["style", "classDef", "wrap:", "%%{init}%%", "$$x$$", "<b>", "ﬂ°", "¶ß", "#amp;"] {
        let diagram = showing(text, export::mermaid);
        assert!(!diagram.contains(text), "{diagram}");
    }
}

#[test]
fn no_cell_is_a_formula() {
    let cells = |text: &str| {
        let table = showing(text, export::csv);
        let row = csv::Reader::from_reader(table.as_bytes()).records().next().unwrap().unwrap();
        assert_eq!(row[2], row[3]);
        row[2].to_owned()
    };
    for text in ["=1+1", "+1", "-A1", "-inf", "-NaN", "@SUM(A1)", "\t=1", "\r=1"] {
        assert_eq!(cells(text), format!("'{text}"));
    }
    for text in ["-5", "-0.5", "a=1", "a,\"b\"\n=1"] {
        assert_eq!(cells(text), text);
    }
}

//! Tests that histories beyond the limits are refused, and never abort the program.
#![cfg(target_os = "linux")]

use std::fs;
use std::io::Write;
use std::process::Command;

use flate2::Compression;
use flate2::write::GzEncoder;

use crate::common::{command, folder};
use crate::scale::scaled;

/// Checks `head` and then `count` copies of `body`, compressed, within 400 MB of address space.
#[track_caller]
fn assert_limited(name: &str, (head, body, count): (&str, &str, usize), code: i32, part: &str) {
    let member = |text: &str| {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(text.as_bytes()).expect("memory takes all");
        encoder.finish().expect("memory takes all")
    };
    let path = folder(name).join("history.gz");
    fs::write(&path, [member(head), member(body).repeat(count)].concat()).expect("a file");
    let mut shell = Command::new("sh");
    shell.args(["-c", "ulimit -v 400000 && exec \"$0\" check --width=500 \"$1\""]);
    let output = shell.arg(command(&[]).get_program()).arg(path).output().expect("the shell runs");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert!(output.status.code() == Some(code) && text.contains(part), "{name}: {}: {text}", output.status);
}

#[test]
fn a_history_that_exceeds_the_available_memory_is_refused_sampled() {
    let write = "{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok}\n".repeat(10_000);
    let list = format!("0 :invoke :write [{}]\n0 :ok :write\n", "[0] ".repeat(10_000));
    let objects = format!("{{\"type\":\"invoke\",\"value\":[{}0]}}\n", "{\"\":0},".repeat(1_000_000));
    for (name, body, count) in
        [("recorded-many", &write, 5_000), ("recorded-wide", &list, 5_000), ("recorded-deep", &objects, 1)]
            .into_iter()
            .skip(scaled(2, 0))
    {
        assert_limited(name, ("", body, count), 2, "does not fit in the available memory");
    }
    assert_limited("recorded-small", ("", &write, 2), 4, "20,000 operations");
}

#[test]
fn an_endless_line_is_refused() {
    let text = "x".repeat(1 << 20);
    for head in ["{\"type\":\"", "{:type \"", "0 :invoke :write \"", "process,type,f,value\n0,invoke,write,"] {
        assert_limited("recorded-line", (head, &text, 1_000), 2, "the limit is 16 MiB");
    }
}

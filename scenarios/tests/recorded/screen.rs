//! Tests that a verdict fits a screen, however long its evidence is.

use std::fs;

use crate::common::{file, folder, shaketable};

/// Number of processes, which all take part in the violation.
const PROCESSES: usize = 60;

/// Checks a history. Returns the text for the terminal, and the full report.
#[track_caller]
fn on_a_screen(name: &str, history: &str, options: &[&str]) -> (String, String) {
    let folder = folder(name);
    let (path, report) = (file(&folder, "history.edn", history), file(&folder, "report.md", ""));
    let output = shaketable(&[&["check", &path, "--width=80", "--report", &report], options].concat());
    assert_eq!(output.code, Some(1), "{}{}", output.stdout, output.stderr);
    assert!(output.stdout.lines().count() <= 45, "{}", output.stdout);
    (output.stdout, fs::read_to_string(report).expect("a report"))
}

fn event(process: usize, kind: &str, f: &str, value: &str) -> String {
    format!("{{:process {process} :type :{kind} :f :{f} :value {value}}}\n")
}

#[test]
fn only_the_selected_level_has_its_operations_shown() {
    // Each process writes its key, and then misses the write of the next process.
    let call = |process, f, value: String| event(process, "invoke", f, &value) + &event(process, "ok", f, &value);
    let writes = (0..PROCESSES).map(|process| call(process, "write", format!("[{process} 1]")));
    let reads = (0..PROCESSES).map(|process| call(process, "read", format!("[{} nil]", (process + 1) % PROCESSES)));
    let history: String = writes.chain(reads).collect();
    let (text, report) = on_a_screen("screen-levels", &history, &[]);
    let levels = Vec::from_iter(text.lines().skip_while(|line| !line.contains("✗ linearizable")).take(10));
    assert!(levels.iter().all(|line| line.starts_with("  ✗ ") || line.starts_with("  ✓ ")), "{text}");
    assert!(levels[1].starts_with("  ✗ sequential") && report.contains("30: write 30 1"), "{text}{report}");
    let (text, _) = on_a_screen("screen-levels", &history, &["--level=sequential"]);
    assert!(text.contains("(112 earlier operations not shown"), "{text}");
}

#[test]
fn a_long_cycle_of_transactions_is_cut() {
    let txn = |process: usize, kind, read| {
        event(process, kind, "txn", &format!("[[:append {process} 1] [:r {} {read}]]", (process + 1) % PROCESSES))
    };
    let all = |kind, read| (0..PROCESSES).map(|process| txn(process, kind, read)).collect::<String>();
    let (text, report) = on_a_screen("screen-cycle", &(all("invoke", "nil") + &all("ok", "[1]")), &[]);
    assert!(text.contains("(54 more transactions not shown") && report.contains("T30, 29: "), "{text}{report}");
}

//! Runs the program as a user does, from the root of the project.
#![allow(dead_code, clippy::disallowed_methods)] // Each test file uses some of this, and it runs a program.

pub(crate) mod waiting;

use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

pub(crate) const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

pub(crate) struct Output {
    pub(crate) stdout: String,
    pub(crate) stderr: String,
    pub(crate) code: Option<i32>,
}

/// Returns a command that runs the program with these arguments, from the root of the project,
/// without progress output.
///
/// It runs the program built for this test, or the one that `SHAKETABLE_TESTED` names. So another
/// build can be tested without compiling all test dependencies again.
pub(crate) fn command_as_typed(args: &[&str]) -> Command {
    let built = env!("CARGO_BIN_EXE_shaketable").to_owned();
    let mut command = Command::new(std::env::var("SHAKETABLE_TESTED").unwrap_or(built));
    command.args(args).arg("--progress=none").current_dir(ROOT).stdin(Stdio::null()).env_remove("COLUMNS");
    command.env("SHAKETABLE_CACHE", concat!(env!("CARGO_TARGET_TMPDIR"), "/image-cache"));
    // A test may use only a container engine that it has set up.
    command.env("SHAKETABLE_ENGINE", "none");
    command.env_remove("CI").env_remove("SHAKETABLE_PAYLOADS");
    command
}

/// Like [`command_as_typed`], but a hunt prints its full report, which has more facts to check.
pub(crate) fn command(args: &[&str]) -> Command {
    match args {
        [name @ ("hunt" | "test"), rest @ ..] => command_as_typed(&[&[*name, "--details"], rest].concat()),
        _ => command_as_typed(args),
    }
}

pub(crate) fn shaketable(args: &[&str]) -> Output {
    let output = command(args).output().expect("the program runs");
    let text = |bytes| String::from_utf8(bytes).expect("the program prints UTF-8");
    Output { stdout: text(output.stdout), stderr: text(output.stderr), code: output.status.code() }
}

/// Runs a command line for 80 columns, and returns all of its output, which must fit 24 rows.
#[track_caller]
pub(crate) fn one_screen(directory: &Path, line: &str, code: i32) -> String {
    let mut command = command_as_typed(&Vec::from_iter(line.split(' ')));
    let output = command.current_dir(directory).env("COLUMNS", "80").output().expect("the program runs");
    let text = String::from_utf8([output.stderr, output.stdout].concat()).expect("the program prints UTF-8");
    assert!(output.status.code() == Some(code) && text.lines().count() <= 24, "{}\n{text}", output.status);
    text
}

/// Starts a command, kills it when `wait` returns, and returns its exit status once its worker
/// process has exited too.
pub(crate) fn kill_after(command: &mut Command, wait: impl FnOnce(&mut Child)) -> ExitStatus {
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("the program runs");
    wait(&mut child);
    child.kill().expect("it can be killed");
    // The worker can still be in a system call. It holds the pipe open until it exits.
    child.wait_with_output().expect("it ends").status
}

/// Creates an empty folder for a test. The name must be unique within the top-level test module.
#[track_caller]
pub(crate) fn folder(name: &str) -> std::path::PathBuf {
    let caller = std::path::Path::new(std::panic::Location::caller().file()).with_extension("");
    let module = caller.iter().skip_while(|part| *part != "tests").nth(1).expect("a file below `tests`");
    let path = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(module).join(name);
    let _ = std::fs::remove_dir_all(&path);
    std::fs::create_dir_all(&path).expect("a folder");
    path
}

/// Writes a file into such a folder.
pub(crate) fn file(folder: &std::path::Path, name: &str, text: &str) -> String {
    let path = folder.join(name);
    std::fs::write(&path, text).expect("a file");
    path.to_str().expect("a path of text").to_owned()
}

/// Returns the files with this ending below some directories of the repository, sorted.
pub(crate) fn files(folders: &[&str], ending: &str) -> Vec<PathBuf> {
    fn walk(folder: &Path, ending: &str, found: &mut Vec<PathBuf>) {
        let mut entries: Vec<PathBuf> =
            std::fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path()).collect();
        entries.sort();
        for path in entries {
            if path.is_dir() {
                if !path.ends_with("target") && !path.ends_with("node_modules") {
                    walk(&path, ending, found);
                }
            } else if path.to_string_lossy().ends_with(ending) {
                found.push(path);
            }
        }
    }
    let mut found = Vec::new();
    folders.iter().for_each(|folder| walk(&Path::new(ROOT).join(folder), ending, &mut found));
    assert!(!found.is_empty(), "no {ending} in {folders:?}");
    found
}

/// Runs a command line in a directory, and returns its output in the format `json`.
pub(crate) fn json_in(directory: &Path, line: &str) -> serde_json::Value {
    let output = command(&Vec::from_iter(line.split(' '))).arg("--format=json").current_dir(directory).output();
    let output = output.expect("the program runs");
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", String::from_utf8_lossy(&output.stderr)))
}

/// Asserts that a text contains all these parts.
#[track_caller]
pub(crate) fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "`{part}` is missing in:\n{text}");
    }
}

/// Runs a shell script that must succeed, and returns its output.
#[track_caller]
pub(crate) fn shell(directory: &Path, script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).current_dir(directory).output().expect("a shell");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("text")
}

/// Replaces the line numbers in the sources of an explanation, which any edit of a protocol moves.
pub(crate) fn without_line_numbers(text: &str) -> String {
    let replace = |line: &str| {
        let Some((step, sources)) = line.split_once(".rs:") else { return line.to_owned() };
        let parts = sources.split(':').map(|part| part.trim_start_matches(|letter: char| letter.is_ascii_digit()));
        format!("{step}.rs:LINE{}", Vec::from_iter(parts).join(":LINE"))
    };
    text.split_inclusive('\n').map(replace).collect()
}

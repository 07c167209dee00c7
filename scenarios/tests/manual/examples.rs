//! Runs the commands of the manual, and compares their output with the page.
//!
//! - Every `shaketable` command in a `console` block runs, in one empty directory for each page.
//!   Commands that need more than the binary belong in `text` or `sh` blocks.
//! - A block that is introduced by "as `NAME`:" is first saved under that name.
//! - A command must print the lines below it, in order. A line `…` stands for omitted output.
//! - It must exit with 0 or 1, unless it ends in a comment such as `# exits with 4`.
//!
//! `UPDATE=1 make acceptance ONLY=manual::examples` replaces outdated output.

use std::fs;
use std::path::Path;

use super::{Block, arguments, blocks, pages, read, split};
use crate::common::{ROOT, command_as_typed, file, folder, without_line_numbers};

/// The result of following a page.
#[derive(Debug)]
struct Followed {
    commands: usize,
    /// The page with the present output of its commands.
    updated: String,
    differences: Vec<String>,
}

fn is_console(block: &Block<'_>) -> bool {
    block.language == "console"
}

/// Returns the stdout of a command line, or nothing if it does not start `shaketable`.
fn run(line: &str, directory: &Path) -> Result<Option<String>, String> {
    let Some(words) = split(line).into_iter().find(|words| words[0] == "shaketable") else { return Ok(None) };
    let arguments = arguments(&words).expect("a command of the program");
    let output =
        command_as_typed(&arguments).env("COLUMNS", "100").current_dir(directory).output().expect("the program runs");
    let (stdout, stderr) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    let is_expected = match line.split_once("# exits with ") {
        Some((_, code)) => output.status.code() == Some(code.parse().expect("an exit code")),
        None => matches!(output.status.code(), Some(0 | 1)),
    };
    if !is_expected {
        return Err(format!("`{line}` ended with {}:\n{stdout}{stderr}", output.status));
    }
    Ok(Some(stdout.into_owned()))
}

/// Returns the printed lines that correspond to the shown ones: equal lines, or else those that
/// differ only in their figures. Returns nothing if a line has no counterpart.
fn excerpt(shown: &[String], stdout: &str) -> Option<String> {
    let letters = |line: &str| line.replace(|character: char| !character.is_alphabetic(), "");
    let mut printed = stdout.lines().map(str::trim_end).filter(|line| !line.is_empty());
    let mut lines = Vec::new();
    for line in shown.iter().map(String::as_str) {
        if ["", "…"].contains(&line) {
            lines.push(line);
            continue;
        }
        let equal = printed.clone().position(|other| other == line);
        let position = equal.or_else(|| printed.clone().position(|other| letters(other) == letters(line)))?;
        lines.push(printed.nth(position)?);
    }
    Some(lines.join("\n"))
}

/// Saves the files of a page, and runs the commands of the selected blocks.
fn follow(page: &str, directory: &Path, is_selected: fn(&Block<'_>) -> bool) -> Result<Followed, String> {
    let mut followed = Followed { commands: 0, updated: page.to_owned(), differences: Vec::new() };
    for block in blocks(page) {
        let introduction = block.before.trim_end().replace('\n', " ");
        if let Some((_, name)) = introduction.strip_suffix("`:").and_then(|text| text.rsplit_once(" as `")) {
            file(directory, name, block.body);
        }
        if !is_selected(&block) {
            continue;
        }
        for (line, shown) in block.session() {
            let Some(stdout) = run(&line, directory)? else { continue };
            followed.commands += 1;
            let old = shown.join("\n");
            let new = excerpt(&shown, &stdout).unwrap_or_else(|| stdout.trim_end().to_owned());
            if without_line_numbers(&new) != without_line_numbers(&old) {
                followed.differences.push(format!("`{line}` does not print\n{old}\nIt prints:\n{new}"));
                // The command's last word distinguishes this output from that of other commands.
                let last = line.rsplit(' ').next().unwrap_or_default();
                followed.updated = followed.updated.replacen(&format!("{last}\n{old}"), &format!("{last}\n{new}"), 1);
            }
        }
    }
    Ok(followed)
}

/// Follows a part of the page at `path`. Returns the number of commands, or what is wrong.
fn check(path: &str, part: &str, is_selected: fn(&Block<'_>) -> bool) -> Result<usize, String> {
    let directory = folder(&path.replace('/', "-"));
    let followed = follow(part, &directory, is_selected).map_err(|error| format!("{path}: {error}"))?;
    if !followed.differences.is_empty() {
        if std::env::var_os("UPDATE").is_none() {
            let remedy = "UPDATE=1 make acceptance ONLY=manual::examples";
            return Err(format!("{path}: {}\nTo accept that: {remedy}", followed.differences.join("\n")));
        }
        fs::write(Path::new(ROOT).join(path), read(path).replacen(part, &followed.updated, 1)).expect("a page");
    }
    Ok(followed.commands)
}

#[test]
fn every_console_block_works_as_shown() {
    let (mut commands, mut errors) = (0, Vec::new());
    for path in pages() {
        let page = read(&path);
        if blocks(&page).iter().any(is_console) {
            match check(&path, &page, is_console) {
                Ok(count) => commands += count,
                Err(error) => errors.push(error),
            }
        }
    }
    assert!(errors.is_empty(), "\n{}", errors.join("\n\n"));
    assert!(commands >= 35, "only {commands} commands");
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn the_first_program_works_as_shown() {
    let path = "docs/guides/first-program.md";
    let page = read(path);
    let (tutorial, _) = page.split_once("\n## Describe your own server").expect("the part that needs etcd");
    let commands = check(path, tutorial, |_| true).unwrap_or_else(|error| panic!("{error}"));
    assert!(commands >= 4, "only {commands} commands");
}

#[test]
fn a_broken_example_is_reported_and_updated() {
    let history = r#"{"type":"invoke","process":1,"f":"write","value":1}
{"type":"ok","process":1}
{"type":"invoke","process":1,"f":"read"}
{"type":"ok","process":1,"value":1}"#;
    let save = format!("Save this as `a.ndjson`:\n\n```json\n{history}\n```\n");
    let session = |rest: &str| format!("```console\n$ shaketable check a.ndjson{rest}\n```\n");
    let follow = |page: &str| follow(page, &folder("manual-planted"), is_console);

    let too_late = follow(&format!("{}{save}", session(""))).expect_err("the file is saved too late");
    assert!(too_late.contains("ended with"), "{too_late}");
    follow(&session(" # exits with 2")).expect("the stated exit code");
    follow(&format!("{save}{}", session(" # exits with 2"))).expect_err("another exit code");

    let stale = follow(&format!("{save}{}", session("\nabsent"))).expect("a verdict");
    assert!(stale.differences[0].contains("does not print\nabsent"), "{stale:?}");
    let current = follow(&stale.updated).expect("a verdict");
    assert!(current.commands == 1 && current.differences.is_empty(), "{current:?}");
}

#[test]
fn an_excerpt_keeps_its_order_and_gets_new_figures() {
    let shown = ["…", "p50 2ms", "pass"].map(String::from);
    assert_eq!(excerpt(&shown, "seed 1\np50  13ms\npass\n").as_deref(), Some("…\np50  13ms\npass"));
    assert_eq!(excerpt(&shown, "pass\np50 2ms\n"), None);
}

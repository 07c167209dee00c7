//! Tests the paths and commands that the manual shows.
#![allow(clippy::disallowed_methods)] // It reads the manual and runs its commands.

mod examples;
mod readme;

use std::fs;
use std::path::Path;

use crate::common::{ROOT, command};

/// Directories that hold build products or output, and are not part of the repository.
const GENERATED: [&str; 4] = [".git", "target", "node_modules", "shaketable-out"];

/// Returns every path of the repository, relative to its root. Directories end in a slash.
fn repository() -> Vec<String> {
    fn walk(prefix: &str, found: &mut Vec<String>) {
        for entry in fs::read_dir(Path::new(ROOT).join(prefix)).expect("a directory") {
            let entry = entry.expect("an entry");
            let name = entry.file_name().to_string_lossy().into_owned();
            if GENERATED.contains(&name.as_str()) {
                continue;
            }
            if entry.file_type().expect("a file type").is_dir() {
                let directory = format!("{prefix}{name}/");
                walk(&directory, found);
                found.push(directory);
            } else {
                found.push(format!("{prefix}{name}"));
            }
        }
    }
    let mut found = Vec::new();
    walk("", &mut found);
    found.sort();
    found
}

fn read(path: &str) -> String {
    fs::read_to_string(Path::new(ROOT).join(path)).expect("text")
}

/// Returns the paths of all pages of the manual.
fn pages() -> Vec<String> {
    let mut pages = repository();
    pages.retain(|path| path.starts_with("docs/") && path.ends_with(".md"));
    pages.extend(["README.md", "CONTRIBUTING.md"].map(String::from));
    assert!(pages.len() >= 30, "only {} pages", pages.len());
    pages
}

/// Applies a check to every page of the manual, and fails with all of its findings.
fn every_page(check: impl Fn(&str) -> Vec<String>) {
    let mut findings = Vec::new();
    for page in pages() {
        findings.extend(check(&read(&page)).iter().map(|finding| format!("{page}: {finding}")));
    }
    assert!(findings.is_empty(), "\n{}", findings.join("\n"));
}

/// A fenced code block.
struct Block<'a> {
    /// The prose since the previous block.
    before: &'a str,
    language: &'a str,
    body: &'a str,
}

fn blocks(page: &str) -> Vec<Block<'_>> {
    let parts: Vec<&str> = page.split("```").collect();
    let blocks = parts.as_chunks::<2>().0.iter().map(|pair| {
        let (language, body) = pair[1].split_once('\n').expect("a code block has lines");
        Block { before: pair[0], language, body }
    });
    blocks.collect()
}

/// Returns the text of all inline code spans.
fn spans(page: &str) -> impl Iterator<Item = &str> {
    page.split("```").step_by(2).flat_map(|prose| prose.split('`').skip(1).step_by(2))
}

impl Block<'_> {
    /// Returns each command line with the output below it. In a shell block every line is a
    /// command; in any other block, only those after a `$` prompt.
    fn session(&self) -> Vec<(String, Vec<String>)> {
        let shell = ["sh", "bash", "shell"].contains(&self.language);
        let mut session: Vec<(String, Vec<String>)> = Vec::new();
        for line in self.body.replace("\\\n", " ").lines() {
            if let Some(line) = line.trim_start().strip_prefix("$ ").or(shell.then_some(line)) {
                session.push((line.to_owned(), Vec::new()));
            } else if let Some((_, output)) = session.last_mut() {
                output.push(line.trim_end().to_owned());
            }
        }
        session
    }

    fn commands(&self) -> Vec<Vec<String>> {
        self.session().iter().flat_map(|(line, _)| split(line)).collect()
    }
}

/// Splits a shell line into commands and these into words, without comments or redirections.
fn split(line: &str) -> Vec<Vec<String>> {
    let (mut commands, mut words, mut word, mut quote) = (Vec::new(), Vec::new(), String::new(), None);
    for character in line.chars().chain([';']) {
        match character {
            _ if quote == Some(character) => quote = None,
            _ if quote.is_some() => word.push(character),
            '\'' | '"' => quote = Some(character),
            ' ' | '\n' | ';' | '|' | '&' | '#' if character != '#' || word.is_empty() => {
                words.extend((!word.is_empty()).then(|| std::mem::take(&mut word)));
                if !character.is_whitespace() {
                    commands.push(std::mem::take(&mut words));
                }
                if character == '#' {
                    break;
                }
            }
            _ => word.push(character),
        }
    }
    let redirects = |word: &String| word.starts_with(['<', '>']) || word.starts_with("2>");
    let prefix = |word: &String| ["time", "do"].contains(&word.as_str()) || word.contains('=');
    let bare = |words: Vec<String>| words.into_iter().skip_while(prefix).take_while(|word| !redirects(word)).collect();
    commands.into_iter().map(bare).filter(|words: &Vec<String>| !words.is_empty()).collect()
}

/// Whether a word stands for something that the reader fills in, such as `I/N` or `COMMIT.txt`.
fn is_placeholder(word: &str) -> bool {
    let stem = word.split('.').next().unwrap_or_default();
    let capitals = !stem.is_empty() && stem.chars().all(|letter| letter.is_ascii_uppercase() || "_/".contains(letter));
    (capitals && !word.ends_with(".md")) || word.contains(['*', '{', '<', '$', '…'])
}

/// Returns the part of a path before its first wildcard or placeholder, and without a line number.
fn literal(path: &str) -> String {
    let path = path.split(':').next().unwrap_or_default().trim_start_matches("./");
    path.split_inclusive('/').take_while(|part| !is_placeholder(part.trim_end_matches('/'))).collect()
}

/// Returns the repository paths on a page that do not exist.
///
/// A word is such a path if it starts with a top-level directory, or in prose if it names a Rust
/// file. Prose may omit leading directories. A shell block starts at the root and follows `cd`.
fn missing_paths(page: &str, repository: &[String]) -> Vec<String> {
    let rooted = |word: &str| word.split_once('/').is_some_and(|(top, _)| repository.contains(&format!("{top}/")));
    let exists = |path: &str| repository.iter().any(|it| it.trim_end_matches('/') == path.trim_end_matches('/'));
    let exists_below = |path: &str| {
        let end = format!("/{}", path.trim_end_matches('/'));
        repository.iter().any(|it| it.trim_end_matches('/').ends_with(&end))
    };
    let mut missing = Vec::new();
    for word in spans(page).flat_map(str::split_whitespace) {
        let path = literal(word.trim_matches(['"', '\'']));
        let source = path.strip_suffix(".rs").is_some_and(|stem| !stem.is_empty());
        if (rooted(&path) || source) && !exists(&path) && !exists_below(&path) {
            missing.push(format!("`{word}` does not exist"));
        }
    }
    for block in blocks(page) {
        let mut directory = String::new();
        for words in block.commands() {
            for word in &words {
                let path = literal(word);
                if rooted(&path) && !exists(&format!("{directory}{path}")) {
                    missing.push(format!("`{directory}{word}` does not exist"));
                }
            }
            if let [program, target] = &words[..]
                && program == "cd"
            {
                directory = format!("{directory}{}/", target.trim_end_matches('/'));
                if !exists(&directory) {
                    break; // The reader has created it, as with `shaketable new`.
                }
            }
        }
    }
    missing
}

/// Returns the arguments of a command that runs `shaketable`, directly or through Cargo.
fn arguments(words: &[String]) -> Option<Vec<&str>> {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    match &words[..] {
        [program, rest @ ..] if program.rsplit('/').next() == Some("shaketable") => Some(rest.to_vec()),
        ["cargo", "run", rest @ ..] if !rest.contains(&"--example") => {
            rest.iter().position(|word| *word == "--").map(|dashes| rest[dashes + 1..].to_vec())
        }
        _ => None,
    }
}

/// Has the program parse its arguments without running the command, and returns any error.
///
/// `clap` validates a subcommand completely before it reads the environment for the top level.
/// The subcommand gets `--progress` as an argument, so an invalid `SHAKETABLE_PROGRESS` stops the
/// program only after that. Appending `--help` would miss conflicts and missing arguments.
fn usage_error(arguments: &[&str]) -> Option<String> {
    const STOP: &str = "stop-after-parsing";
    let (own, passed_on) = arguments.split_at(arguments.iter().position(|it| *it == "--").unwrap_or(arguments.len()));
    let mut command = command(own);
    command.args(passed_on).env("SHAKETABLE_PROGRESS", STOP).current_dir(env!("CARGO_TARGET_TMPDIR"));
    let output = command.output().expect("the program runs");
    if output.status.success() && own.iter().any(|word| ["help", "--help", "-h", "--version"].contains(word)) {
        return None;
    }
    assert_eq!(output.status.code(), Some(2), "{arguments:?} ran, but should only have been parsed");
    let error = String::from_utf8_lossy(&output.stderr);
    let error = error.split("\n\n").next().unwrap_or_default();
    (!error.contains(STOP)).then(|| error.split_whitespace().collect::<Vec<_>>().join(" "))
}

/// Returns the commands on a page that `shaketable` rejects, or for which `make` has no target.
///
/// Prose may name a command without its required arguments, or with placeholders for values.
fn rejected_commands(page: &str) -> Vec<String> {
    let makefile = read("Makefile");
    let error = |words: &[String]| match words {
        [program, target, ..] if program == "make" => {
            (!makefile.contains(&format!("\n{target}:"))).then(|| "no such target".to_owned())
        }
        _ => usage_error(&arguments(words)?),
    };
    let mut rejected = Vec::new();
    for words in blocks(page).iter().flat_map(Block::commands) {
        rejected.extend(error(&words).map(|error| format!("`{}`: {error}", words.join(" "))));
    }
    // In a table, the bar between alternatives is escaped. The first alternative is checked.
    for mut words in spans(page).flat_map(|span| split(&span.replace("\\|", "|"))) {
        if let Some(placeholder) = words.iter().position(|word| is_placeholder(word)) {
            words.truncate(placeholder);
        }
        if words.len() > 1 {
            let error = error(&words).filter(|error| !error.contains("required") && !error.contains("requires a"));
            rejected.extend(error.map(|error| format!("`{}`: {error}", words.join(" "))));
        }
    }
    rejected
}

#[test]
fn every_repository_path_exists() {
    let repository = repository();
    every_page(|page| missing_paths(page, &repository));
}

#[test]
fn every_command_is_accepted() {
    every_page(rejected_commands);
}

fn shell(lines: &str) -> String {
    format!("```sh\n{lines}\n```\n")
}

#[test]
fn a_missing_path_is_reported() {
    let repository = repository();
    let good = [
        "`scenarios/tests/tidy.rs:7`, `tests/tidy.rs`, `scenarios/raft/*.toml`, `.ci/NAME`, `raft/a-bug`".to_owned(),
        shell("cd docs/examples/raft\ncargo run -- run scenarios/no-sync.toml # not docs/absent"),
        shell("cd mystore\ncargo run -- run scenarios/absent.toml"),
    ];
    for page in good {
        assert_eq!(missing_paths(&page, &repository), [""; 0], "{page}");
    }
    let bad = [
        "`sim/src/absent`".to_owned(),
        "`nonexistent.rs`".to_owned(),
        "`docs/ABSENT.md`".to_owned(),
        "`shaketable run scenarios/absent/*.toml`".to_owned(),
        "```text\n$ shaketable run scenarios/absent.toml\n```".to_owned(),
        shell("shaketable run \\\n  scenarios/no-sync.toml"),
        shell("cd docs/examples/absent"),
        shell("cd docs/examples/raft && cargo run -- run scenarios/raft/calm.toml"),
    ];
    for page in bad {
        assert_eq!(missing_paths(&page, &repository).len(), 1, "{page}");
    }
}

#[test]
fn a_wrong_command_is_reported() {
    let good = [
        shell("shaketable trace CASE --operation c1#1 --about 'a | b' > out.txt # --absent"),
        shell("cargo run --example history -- edn\nshaketable regress run\nshaketable --help\nmake check"),
        "`shaketable diff`, `shaketable replay FILE --seed N`, `shaketable regress`".to_owned(),
    ];
    for page in good {
        assert_eq!(rejected_commands(&page), [""; 0], "{page}");
    }
    let bad = [
        (shell("shaketable absent"), "'absent'"),
        (shell("time shaketable run a.toml \\\n  --absent"), "'--absent'"),
        (shell("cargo run --release -- run --strategy absent"), "'absent'"),
        (shell("true && A=1 shaketable run --seeds 9..3"), "'9..3'"),
        (shell("shaketable run --seed 1 --seeds 0..2"), "cannot be used with"),
        (shell("shaketable regress add"), "required"),
        (shell("make absent"), "no such target"),
        ("```text\n$ shaketable list absent\n```".to_owned(), "'absent'"),
        ("`shaketable run --absent FILE`".to_owned(), "'--absent'"),
    ];
    for (page, reason) in bad {
        let rejected = rejected_commands(&page);
        assert!(matches!(&rejected[..], [only] if only.contains(reason)), "{page}: {rejected:?}");
    }
}

//! Tests the gallery in `reports/gallery`: famous bugs, each as small as possible, with an
//! explanation and a diagram.
//!
//! `UPDATE=1 make acceptance ONLY=gallery::` writes the files. Without it,
//! the test compares them with the output.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // It runs the program, and reads and writes files.

use std::fmt::Write;

use crate::common::{ROOT, shaketable, without_line_numbers};

/// For each bug a title, the directed scenario that shows it, and why it is famous.
const PICTURES: [(&str, &str, &str); 11] = [
    (
        "Figure 8",
        "raft-commits-old-term",
        "Raft's best-known pitfall: an entry from an earlier term is replicated on a majority, but is still lost.",
    ),
    (
        "Stale read",
        "raft-local-reads",
        "A deposed leader does not know that it was replaced, and serves a read from its local state.",
    ),
    ("Split brain", "raft-votes-twice", "A server votes twice in one term, which allows two leaders to be elected."),
    (
        "Disjoint majorities after single-server changes",
        "raft-single-server-change-2015",
        "The bug that Raft's author announced in 2015: two concurrent single-server membership changes conflict.",
    ),
    (
        "Lost acknowledged write",
        "raft-acks-before-sync",
        "A write is acknowledged before it is synced to disk, and a power loss destroys it.",
    ),
    (
        "Lease that ignores clock drift",
        "raft-lease-ignores-clock-bound",
        "A leader still relies on a lease that has expired on the other nodes' clocks.",
    ),
    ("Duplicate execution", "raft-no-session-dedup", "A client retries an operation, and it takes effect twice."),
    (
        "Chosen value overwritten",
        "synod-proposes-own-value",
        "A proposer ignores the rule of Paxos phase 2: it must propose the value of the highest-ballot vote it finds.",
    ),
    (
        "Forgotten promise",
        "paxos-forgets-promise",
        "After a restart, an acceptor accepts a proposal that it had promised to reject.",
    ),
    (
        "Read without write-back",
        "ring-no-read-write-back",
        "In a quorum register, a later read returns an older value than an earlier read.",
    ),
    (
        "Lost hinted handoff",
        "dynamo-hints-in-memory",
        "A fallback node holds a write for an unavailable replica only in memory, and loses it in a restart.",
    ),
];

/// Width of the diagrams, in columns.
const WIDTH: &str = "110";

fn output_of(args: &[&str]) -> String {
    let output = shaketable(args);
    assert!(output.code == Some(0), "{args:?}: {}{}", output.stdout, output.stderr);
    output.stdout
}

fn page((title, name, famous): (&str, &str, &str)) -> String {
    let path = format!("scenarios/negative/directed/{name}.toml");
    let (protocol, bug) = name.split_once('-').expect("a protocol and its bug");
    let explained = output_of(&["explain", &format!("{protocol}/{bug}")]);
    let seed = ["--seed", "1"];
    let replayed = shaketable(&[&["replay", "--full", &path][..], &seed].concat()).stdout;
    let finding = replayed.lines().skip_while(|line| !line.starts_with("FAIL  "));
    let story = String::from_iter(
        finding.map_while(|line| (!line.starts_with("  check ")).then(|| format!("{}\n", &line[6..]))),
    );
    assert!(!story.is_empty(), "{name} violates nothing: {replayed}");
    let shown = |shape: &str| output_of(&[&["trace", &path, "--as", shape, "--width", WIDTH][..], &seed].concat());
    let difference = output_of(&[&["diff", &path, "--reference"][..], &seed].concat());
    let parted = difference.split_once("\n\n").map_or("", |(_, parted)| parted);
    format!(
        "# {title}\n\n{famous}\n\n```text\n{explained}```\n\nThe scenario [`{path}`](../../{path}) triggers this bug. To replay it:\n\n    shaketable replay {path} --seed 1 --page page.html\n\n\
         ## Counterexample\n\n```text\n{story}```\n\n```text\n{}```\n\n## Comparison with the reference implementation\n\n```text\n{parted}```\n\n## Sequence diagram\n\n```mermaid\n{}```\n",
        shown("lanes"),
        shown("mermaid"),
    )
}

#[test]
fn the_gallery_is_current() {
    let folder = format!("{ROOT}/reports/gallery");
    let mut index = "# Gallery of well-known bugs\n\nEach page shows a planted bug and a directed scenario that triggers it. This command generates the pages:\n\n    \
                     UPDATE=1 make acceptance ONLY=gallery::\n\n| bug | description |\n|---|---|\n"
        .to_owned();
    let mut files = vec![];
    for picture in PICTURES {
        let (title, name, famous) = picture;
        writeln!(index, "| [{title}]({name}.md) | {famous} |").expect("text");
        files.push((format!("{name}.md"), page(picture)));
    }
    files.push(("README.md".to_owned(), index));
    for (name, text) in &files {
        let path = format!("{folder}/{name}");
        if std::env::var_os("UPDATE").is_some() {
            std::fs::create_dir_all(&folder).expect("a folder");
            std::fs::write(&path, text).expect("a file that can be written");
        }
        let kept = std::fs::read_to_string(&path).unwrap_or_default();
        assert!(
            without_line_numbers(&kept) == without_line_numbers(text),
            "{name} is not what comes out: UPDATE=1 make acceptance ONLY=gallery::"
        );
    }
    let there = std::fs::read_dir(&folder).expect("a folder").count();
    assert_eq!(there, files.len(), "there are other files in the gallery");
}

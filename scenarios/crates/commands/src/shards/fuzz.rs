//! Fuzz target for shard files, both damaged and forged. They are rejected, or read and merged with
//! others.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use shaketable_core::execution::reproduce::Reproduction;
use shaketable_core::sweep::case_store::Cases;
use shaketable_core::sweep::counts::Part;
use shaketable_core::sweep::shard::Shard;
use shaketable_core::sweep::{Choice, summary};
use shaketable_sim::base::digest::digest_of;
use shaketable_text as reports;

use super::tests::{scenarios, sheet};
use super::{Flaw, Sheet, merge};
use crate::testing::fakes::{render, tables};
use crate::testing::fuzz::Fuzz;

/// Returns the text with the digests that this tool would have written. Without them, the code
/// behind the check of digests is never reached.
fn with_correct_digests(text: &str) -> Option<String> {
    let (body, _) = text.split_at(text.strip_suffix('\n')?.rfind('\n')? + 1);
    let (head, rest) = body.split_once('\n')?;
    let mut head: Value = serde_json::from_str(head).ok()?;
    let parts: Vec<Part> = rest.lines().map(serde_json::from_str).collect::<Result<_, _>>().ok()?;
    let sweep = Sheet {
        shard: "1/1".parse().ok()?,
        executable: super::Executable::default(),
        probes: Vec::new(),
        systems: Vec::new(),
        parts,
    }
    .sweep();
    head.as_object_mut()?.insert("sweep".to_owned(), json!(format!("{sweep:016x}")));
    let body = format!("{head}\n{rest}");
    let end = json!({ "end": format!("{:016x}", digest_of(&body)) });
    Some(format!("{body}{end}\n"))
}

fn read_and_merge(text: &str) {
    let Ok(sheet) = Sheet::parse(text) else { return };
    assert_eq!(sheet.render(), text, "it was read, so this tool writes it so");
    let (count, own) = (sheet.shard.count(), sheet.shard);
    assert!(own.number() <= u64::from(count.get()));
    // Merge copies of it, as if every shard had the same results.
    let all = Shard::all(count).take(3).map(|shard| Sheet { shard, ..sheet.clone() });
    let read: Vec<_> = all.map(|sheet| (PathBuf::from(sheet.file_name()), sheet)).collect();
    match merge(&read) {
        Ok(mut parts) => {
            // Otherwise cases would be written to disk.
            let met = parts.iter_mut().flat_map(|part| &mut part.counts.violations);
            met.for_each(|met| met.cheapest.again = Reproduction::Command(String::new()));
            assert!(count.get() <= 3 && parts.len() == sheet.parts.len());
            let mut cases = Cases::for_later(Path::new("nowhere"), render, tables());
            assert!(reports::Checklist::default().json(&summary(parts, &mut cases)).is_object());
        }
        Err(refusal) => assert!(refusal.text.starts_with("error: ") && refusal.text.len() < 2_000 + 4 * text.len()),
    }
}

#[test]
fn sheets_sampled() {
    let words = &[
        "0",
        "18446744073709551615",
        "-1",
        "null",
        "[]",
        "{}",
        "\"\"",
        ",",
        "\n",
        "\0",
        "\"of\":",
        "\"shard\":1,\"of\":1",
        "\"probes\":[]",
        "\"violations\":[]",
        "\"caught\":",
        "\"seeds\":",
        "{\"shaketable-shard\":",
        "\\u0000",
        "\"case\"",
        "\"command\"",
    ];
    let made = |few: usize, shard: &str| {
        sheet(&scenarios()[..few], &Choice::File, shard.parse().expect("a shard"), 1).render().into_bytes()
    };
    let seeds = vec![made(2, "1/1"), made(3, "1/2"), made(8, "2/3"), made(8, "1/1")];
    Fuzz { name: "sheets", seeds, words, inputs: 1_500 }.run(|input| {
        let text = String::from_utf8_lossy(input);
        read_and_merge(&text);
        with_correct_digests(&text).iter().for_each(|text| read_and_merge(text));
    });
}

/// Tests for bugs that this target found.
mod repaired {
    use super::*;

    #[test]
    fn counts_that_would_not_add_up_are_refused() {
        let right = sheet(&scenarios()[..1], &Choice::File, "1/1".parse().expect("a shard"), 1);
        for (ran, events) in [(u64::MAX, 0), (0, u64::MAX)] {
            let mut wrong = right.clone();
            let counts = &mut wrong.parts[0].counts;
            (counts.ran, counts.coverage.events) = (ran, events);
            assert!(matches!(Sheet::parse(&wrong.render()), Err(Flaw::Foreign(_))));
        }
    }

    #[test]
    fn what_this_tool_would_have_written_otherwise_is_refused() {
        let right = sheet(&scenarios()[..1], &Choice::File, "1/1".parse().expect("a shard"), 1).render();
        let spaced = with_correct_digests(&right.replacen("{\"terms\":", "{ \"terms\":", 1));
        assert!(matches!(Sheet::parse(&spaced.expect("a sheet")), Err(Flaw::Foreign(_))));
    }
}

//! Fuzz targets for histories.
//!
//! - Every file gives a verdict, or mistakes with their lines.
//! - A history means the same in every format.

use std::io::{Read, Write};
use std::mem::discriminant;
use std::sync::mpsc::channel;

use flate2::Compression;
use flate2::read::MultiGzDecoder;
use flate2::write::GzEncoder;
use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::check::transactions::Assumptions;
use shaketable_text::{Judgeable, Judged};

use super::calls::{Keyed, MOST_MISTAKES};
use super::check::model::CheckOptions;
use super::event::{Event, Item, Mistake};
use super::formats::read;
use super::formats::source::{Format, unreadable};
use super::models::MODELS;
use super::value::Value;
use super::{HistoryOptions, check};
use crate::fuzz_runner::{Fuzz, files};
use crate::input::unpacked;

const WORDS: &[&str] = &[
    "{",
    "}",
    "[",
    "]",
    "(",
    ")",
    "#{",
    "#_",
    "#a ",
    "\"",
    "[{\"a\":",
    "\\",
    ";",
    ":",
    ",",
    "-",
    "0x",
    "1e999",
    "99999999999999999999",
    "nil",
    "null",
    "\\u12",
    "\"\\ud800\"",
    "\n",
    "\r\n",
    "\u{feff}",
    "\u{85}",
    ":invoke",
    ":ok",
    ":fail",
    ":info",
    ":process",
    ":type",
    ":f",
    ":value",
    ":key",
    ":cas",
    "\"invoke\"",
    "\"process\"",
    "\"type\"",
    "\"f\"",
    "\"value\"",
    "\"key\"",
    "\"model\"",
    "{\"history\":1,\"model\":\"kv\"}\n",
    "{\"trace\":1}\n",
    ":nemesis",
    "INFO",
    "jepsen.util - ",
    "[:r 1 nil]",
    "[:append 1 2]",
    ":txn",
    "\\newline",
];

/// Chooses how to read and check an input, by its first byte. 0 stands for the defaults.
fn settings(byte: u8, format: Option<Format>) -> HistoryOptions {
    let byte = usize::from(byte);
    let keyed = [Keyed::Auto, Keyed::Always, Keyed::Never][byte % 3];
    let model = (byte / 3 % (MODELS.len() + 1)).checked_sub(1).map(|place| &MODELS[place]);
    let level = model.and_then(|model| model.levels.get(byte % 5)).copied();
    let budget = Budget { states: 3_000, bytes: 1_000_000 };
    HistoryOptions {
        format,
        model,
        keyed,
        renames: Vec::new(),
        strict_cas: false,
        initial: None,
        options: CheckOptions { budget, level, assume: Assumptions::default(), so_far: &|_| {} },
    }
}

fn judged(bytes: &[u8], how: &HistoryOptions) -> Result<Judgeable, Vec<Mistake>> {
    judged_in_steps(bytes, how).0
}

/// Also returns what an interrupt would have kept at each step, and asserts that none of it is
/// taken back.
fn judged_in_steps(bytes: &[u8], how: &HistoryOptions) -> (Result<Judgeable, Vec<Mistake>>, Vec<Judgeable>) {
    let (sender, steps) = channel();
    let input = unpacked(bytes).map_err(|error| vec![unreadable(1, &error)]);
    let told = input.and_then(|input| check(input, how, &|step| sender.send(step).unwrap()));
    let steps: Vec<Judgeable> = steps.try_iter().collect();
    for step in &steps {
        let (early, last) = (step.found.decisive(), told.as_ref().unwrap().found.decisive());
        assert!(matches!(early, Judged::Undecided { .. }) || discriminant(early) == discriminant(last), "{step:?}");
    }
    (told, steps)
}

/// Asserts that the result for a history of this many lines can be reported.
fn assert_told(told: &Result<Judgeable, Vec<Mistake>>, lines: u64) {
    match told {
        Ok(judged) => assert!(judged.outcomes.total() > 0 && !judged.found.levels.is_empty()),
        Err(mistakes) => {
            assert!((1..=MOST_MISTAKES).contains(&mistakes.len()), "{}", mistakes.len());
            for Mistake { line, given, allowed } in mistakes {
                assert!((1..=lines).contains(line), "line {line} of {lines}: {given}");
                assert!(!given.is_empty() && !allowed.is_empty() && given.len() < 2_500, "{given}: {allowed}");
            }
        }
    }
}

fn lines(bytes: &[u8]) -> u64 {
    let ends = bytes.iter().filter(|byte| **byte == b'\n').count();
    let returns = bytes.iter().enumerate().filter(|(at, byte)| **byte == b'\r' && bytes.get(at + 1) != Some(&b'\n'));
    (ends + returns.count()) as u64 + 1
}

/// Returns all items of a text, or `None` if it has a mistake.
fn items(bytes: &[u8], format: Option<Format>) -> Option<Vec<Item>> {
    read(Box::new(bytes), format, &[], false, |reader| reader.collect::<Result<_, _>>()).ok()?.1.ok()
}

/// Renders the events as EDN maps, one per line.
fn as_edn(items: &[Item]) -> String {
    let line = |item: &Item| match item {
        Item::Model(_) | Item::Initial(_) | Item::Timed | Item::UnknownTime(_) | Item::Note(_) => String::new(),
        Item::Event(Event { line: _, process, kind, f, key, value, time, index, others: _ }) => {
            let part =
                |name: &str, value: Option<String>| value.map_or(String::new(), |value| format!(", {name} {value}"));
            let f = f.clone().map(|f| Value::Text(f).to_string());
            let rest = [
                part(":f", f),
                part(":key", key.as_ref().map(Value::to_string)),
                part(":time", time.map(|time| time.to_string())),
                part(":index", index.map(|index| index.to_string())),
            ];
            format!(
                "{{:process {process}, :type {}, :value {value}{}}}\n",
                format!(":{kind:?}").to_lowercase(),
                rest.concat()
            )
        }
    };
    items.iter().map(line).collect()
}

/// Returns the events without their lines.
fn without_lines(items: Vec<Item>) -> Vec<Event> {
    let event = |item| match item {
        Item::Event(event) => Some(Event { line: 0, others: Vec::new(), ..event }),
        Item::Model(_) | Item::Initial(_) | Item::Timed | Item::UnknownTime(_) | Item::Note(_) => None,
    };
    items.into_iter().filter_map(event).collect()
}

/// Asserts that a history means the same when it is written in EDN, as people are shown it, and
/// that it takes no more memory than its text is worth.
fn assert_same_in_edn(bytes: &[u8], format: Option<Format>) {
    let Some(items) = items(bytes, format) else { return };
    let size = |item: &Item| match item {
        Item::Event(event) => {
            100 + event.value.bytes() + event.process.bytes() + event.key.as_ref().map_or(0, Value::bytes)
        }
        Item::Model(name) => name.len() as u64,
        Item::Initial(value) => value.bytes(),
        Item::Timed | Item::UnknownTime(_) | Item::Note(_) => 0,
    };
    let taken: u64 = items.iter().map(size).sum();
    assert!(taken <= 1_000 + 64 * bytes.len() as u64, "{taken} bytes for {}", bytes.len());
    let edn = as_edn(&items);
    // JSON may be nested deeper than EDN.
    if edn.lines().any(|line| line.bytes().filter(|byte| b"[{".contains(byte)).count() > 60) {
        return;
    }
    let again = self::items(edn.as_bytes(), Some(Format::Edn)).unwrap_or_else(|| panic!("it is no EDN: {edn}"));
    assert_eq!(without_lines(again), without_lines(items), "{edn}");
}

/// Reads one byte at a time.
struct OneByteReader<'a>(&'a [u8]);

impl Read for OneByteReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        let one = buffer.len().min(1);
        self.0.read(&mut buffer[..one])
    }
}

fn run(name: &'static str, endings: &[&str], format: Option<Format>, inputs: u64) {
    let mut seeds: Vec<Vec<u8>> = endings.iter().flat_map(|ending| files("../../tests/histories", ending)).collect();
    seeds.retain(|seed| seed.len() < 6_000);
    seeds.iter_mut().for_each(|seed| seed.insert(0, 0));
    Fuzz { name, seeds, words: WORDS, inputs }.run(|input| {
        let Some((&first, bytes)) = input.split_first() else { return };
        if bytes.starts_with(&[0x1f, 0x8b]) {
            return; // The target `archives` tests these.
        }
        let how = &settings(first, format);
        let told = judged(bytes, how);
        assert_told(&told, lines(bytes));
        let bytewise = Box::new(OneByteReader(bytes));
        assert_eq!(check(bytewise, how, &|_| {}), told, "it matters in what pieces it is read");
        assert_same_in_edn(bytes, format);
    });
}

#[test]
fn ndjson_sampled() {
    run("ndjson", &[".ndjson"], Some(Format::Ndjson), 3_000);
}

#[test]
fn edn_sampled() {
    run("edn", &[".edn"], Some(Format::Edn), 4_000);
}

#[test]
fn logs_sampled() {
    run("logs", &[".log", ".txt"], Some(Format::Log), 2_000);
}

#[test]
fn tables_sampled() {
    run("tables", &[".csv"], Some(Format::Csv), 2_000);
}

#[test]
fn any_format_sampled() {
    run("any-format", &["-ok.ndjson", "-ok.edn", ".log", ".txt"], None, 2_000);
}

#[test]
fn archives_sampled() {
    let pack = |bytes: &[u8]| {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    };
    let mut seeds: Vec<Vec<u8>> = files("../../tests/histories", "-ok.edn").iter().map(|bytes| pack(bytes)).collect();
    seeds.push([pack(b"{:process 0, :type :invoke, "), pack(b":f :read}")].concat());
    Fuzz { name: "archives", seeds, words: &["\u{1f}", "\u{8}", "\0\0"], inputs: 600 }.run(|input| {
        let bytes = [&[0x1f, 0x8b], input.get(2..).unwrap_or_default()].concat();
        let how = &settings(0, None);
        let told = judged(&bytes, how);
        let mut unpacked = Vec::new();
        match MultiGzDecoder::new(&bytes[..]).read_to_end(&mut unpacked) {
            Ok(_) => assert_eq!(told, judged(&unpacked, how), "it matters that it is packed"),
            // A mistake may come before the point where the file is damaged.
            Err(_) => assert!(told.is_err(), "a check sum should have told"),
        }
        assert_told(&told, lines(&unpacked));
    });
}

/// Regressions.
mod repaired {
    use shaketable_text::{Checked, Style, checked};

    use super::*;

    #[test]
    fn an_interrupt_keeps_the_verdict_and_the_explanation_as_far_as_it_has_come() {
        let mut shown = String::new();
        for name in ["register-stale.ndjson", "blind-bad.edn"] {
            for step in judged_in_steps(&files("../../tests/histories", name).concat(), &settings(0, None)).1 {
                shown += &checked(&Checked { name: name.to_owned(), judged: Ok(step) }, 100, Style::Plain);
            }
        }
        insta::assert_snapshot!("interrupted", shown);
    }

    #[test]
    fn a_mark_of_the_byte_order_is_no_part_of_a_history() {
        for file in ["cas-ok.edn", "register-ok.ndjson", "log-ok.log"] {
            let plain = files("../../tests/histories", file).concat();
            let marked = ["\u{feff}".as_bytes(), &plain].concat();
            assert_eq!(judged(&marked, &settings(0, None)), judged(&plain, &settings(0, None)), "{file}");
        }
    }
}

//! Compares the model with real ext4. `sequence.c` defines the operations.

use std::path::Path;
use std::{env, fs, process};

use shaketable_sim::base::rng::{Seed, Stream};

use super::{Node, build, source};
use crate::common;

/// Sequences, each with the state that it has left on ext4.
const RECORDED: &str = include_str!("ext4.txt");

fn recorded() -> impl Iterator<Item = (&'static str, &'static str)> {
    RECORDED.lines().filter(|line| !line.starts_with('#')).map(|line| line.split_at(line.find("=>").expect("a state")))
}

fn operation(rng: &mut Stream, unit: u64) -> String {
    let mut pick = |words: &[&'static str]| *rng.pick(words).expect("a word");
    let (file, other) = (pick(&["a", "a", "a", "b", "c"]), pick(&["a", "b", "c"]));
    let of_range = pick(&["dsync", "direct", "allocate", "reserve", "punch", "zero", "writeback"]);
    let of_file = pick(&["open", "open", "rewrite", "rewrite", "unlink", "chmod"]);
    let (of_names, sync) = (pick(&["rename", "rename", "link", "exchange"]), pick(&["fsync", "fdatasync"]));
    let (offset, len) = (rng.below(16_384 / unit) * unit, rng.between(1, 8192 / unit) * unit);
    match rng.below(20) {
        0..3 => format!("write:{file}:{offset}:{len}"),
        3..5 => format!("append:{file}:{len}"),
        5..9 => format!("{of_range}:{file}:{offset}:{len}"),
        9..12 => format!("{of_file}:{file}"),
        12..14 => format!("{of_names}:{file}:{other}"),
        14..16 => format!("{sync}:{file}"),
        16..18 => format!("truncate:{file}:{offset}"),
        18 => format!("msync:{file}:{offset}"),
        _ => "commit".to_owned(),
    }
}

/// Even seeds use whole pages, and odd ones quarters.
fn generate(seed: u64) -> String {
    let (mut rng, unit) = (Seed(seed).stream("sequence"), if seed.is_multiple_of(2) { 4096 } else { 1024 });
    let operations: String = (0..rng.between(2, 8)).map(|_| operation(&mut rng, unit) + " ").collect();
    operations + rng.pick(&["commit ", "commit ", "fsync:a ", "fsync:b ", "fdatasync:a ", ""]).expect("an ending")
}

/// Describes each sequence after which the model has another state.
fn differences<'a>(directory: &Path, cases: impl Iterator<Item = (&'a str, &'a str)>) -> Vec<String> {
    let compare = |(sequence, real)| {
        let mut node = Node::new(common::config(directory));
        assert_eq!(node.run(sequence), "");
        node.lose_power();
        let model = node.run("");
        (model != real).then(|| format!("{sequence}\n   ext4 {real}\n  model {model}\n"))
    };
    cases.filter_map(compare).collect()
}

/// With `EXT4_SEEDS`, it also generates sequences and runs them on a loop device, which needs root.
#[test]
fn the_model_agrees_with_ext4() {
    let differences = differences(&build("sequence", "recorded"), recorded());
    assert!(differences.is_empty(), "{}", differences.concat());
    if let Ok(seeds) = env::var("EXT4_SEEDS") {
        compare_with_loop_device(&seeds);
    }
}

/// The results are saved in the format of `ext4.txt`.
fn compare_with_loop_device(seeds: &str) {
    let directory = build("sequence", "loop");
    let (first, end) = seeds.split_once("..").expect("a range");
    let sequences: Vec<String> = (first.parse().expect("a seed")..end.parse().expect("a seed")).map(generate).collect();
    fs::write(directory.join("sequences"), sequences.join("\n") + "\n").expect("a file");
    let mut script = process::Command::new("unshare");
    let real =
        script.args(["-m", "sh"]).arg(source("loop-device.sh")).current_dir(&directory).output().expect("unshare");
    assert!(real.status.success(), "{}", String::from_utf8_lossy(&real.stderr));
    let cases = sequences.iter().map(String::as_str).zip(str::from_utf8(&real.stdout).expect("text").lines());
    let results: Vec<String> = cases.clone().map(|(sequence, state)| format!("{sequence}{state}\n")).collect();
    assert_eq!(results.len(), sequences.len());
    fs::write(directory.join("ext4.txt"), results.concat()).expect("a file");
    let differences = differences(&directory, cases);
    println!(
        "{}{} of {} sequences differ; see {}",
        differences.concat(),
        differences.len(),
        results.len(),
        directory.display()
    );
    // The manual lists a rare difference that remains.
    assert!(differences.len() <= results.len() / 100);
}

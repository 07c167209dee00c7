//! The runner of the fuzz targets, which are tests in modules called `fuzz` beside their parsers.
//!
//! - A target gets bytes and checks the parser's answer. There must be one, without a panic, in
//!   time, and with a size bounded by the input. Mistakes must have a position in the input. If
//!   there is a printer, its output must be read as the same value.
//! - `cargo test` runs each target with its seeds and a sample of their mutations, always the
//!   same ones.
//! - `make fuzz` runs it with inputs from libFuzzer, which looks for new coverage, for any length
//!   of time.

use std::path::Path;

/// A fuzz target and its first inputs.
pub(crate) struct Fuzz {
    /// The name, which also selects the random stream.
    pub(crate) name: &'static str,
    /// Inputs that are valid, or invalid in an interesting way.
    pub(crate) seeds: Vec<Vec<u8>>,
    /// Tokens for building inputs.
    pub(crate) words: &'static [&'static str],
    /// Number of mutated inputs that `cargo test` tries at the full scale.
    #[cfg_attr(fuzzing, expect(dead_code, reason = "libFuzzer tries as many as there is time for"))]
    pub(crate) inputs: u64,
}

/// Returns the files in a folder of the crate that have this ending, in the order of their names.
pub(crate) fn files(folder: &str, ending: &str) -> Vec<Vec<u8>> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join(folder);
    let mut paths: Vec<_> = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    let files = paths.iter().filter(|path| path.to_string_lossy().ends_with(ending));
    files.map(|path| std::fs::read(path).unwrap()).collect()
}

#[cfg(fuzzing)]
impl Fuzz {
    /// Runs a target until libFuzzer stops.
    pub(crate) fn run(&self, target: impl Fn(&[u8])) {
        let corpus = std::env::var("SHAKETABLE_FUZZ_CORPUS").expect("`make fuzz` says where inputs are kept");
        for (place, seed) in self.seeds.iter().enumerate() {
            std::fs::write(Path::new(&corpus).join(format!("seed-{place:03}")), seed).expect("a folder for inputs");
        }
        let escaped = |word: &&str| word.bytes().map(|byte| format!("\\x{byte:02x}")).collect::<String>();
        let words: Vec<String> = self.words.iter().map(|word| format!("\"{}\"\n", escaped(word))).collect();
        std::fs::write(format!("{corpus}.words"), words.concat()).expect("a folder for inputs");
        let target = std::panic::AssertUnwindSafe(target);
        bolero::check!(name = self.name)
            .with_shrink_time(std::time::Duration::ZERO)
            .for_each(|input: &[u8]| target(input));
    }
}

/// The mutations that `cargo test` uses.
#[cfg(not(fuzzing))]
mod mutations {
    use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

    use shaketable_sim::base::rng::{Seed, Stream};

    use super::Fuzz;
    use crate::scale::sample;

    impl Fuzz {
        /// Runs a target with its seeds and with mutated inputs, always the same ones.
        pub(crate) fn run(&self, target: impl Fn(&[u8])) {
            let tried = |input: &[u8], which: &str| {
                if let Err(panic) = catch_unwind(AssertUnwindSafe(|| target(input))) {
                    eprintln!("{which} of {}: {}", self.name, input.escape_ascii());
                    resume_unwind(panic);
                }
            };
            for (place, seed) in self.seeds.iter().enumerate() {
                tried(seed, &format!("seed {place}"));
            }
            for number in 0..sample(self.inputs) {
                let rng = &mut Seed(number).stream(self.name);
                let input = rng.pick(&self.seeds).expect("a target has seeds").clone();
                tried(&mutate(input, &self.seeds, self.words, rng), &format!("input {number}"));
            }
        }
    }

    /// Mutates an input in a few places only, so that most mutants get far into the parser.
    fn mutate(mut bytes: Vec<u8>, others: &[Vec<u8>], words: &[&str], rng: &mut Stream) -> Vec<u8> {
        for _ in 0..=rng.below(3) {
            let at = rng.below(bytes.len() as u64 + 1) as usize;
            let end = (at + rng.below(12) as usize).min(bytes.len());
            let word = rng.pick(words).copied().unwrap_or_default().as_bytes();
            match rng.below(14) {
                0 => bytes.truncate(at),
                1 => bytes[at..end].iter_mut().take(1).for_each(|byte| *byte ^= 1 << rng.below(8)),
                2 => bytes[at..end].iter_mut().take(1).for_each(|byte| *byte = rng.below(256) as u8),
                3 => drop(bytes.splice(at..end, [])),
                4 => drop(bytes.splice(at..at, word.iter().copied())),
                5 => drop(bytes.splice(at..end, word.iter().copied())),
                6 => drop(bytes.splice(at..at, word.repeat(1 << rng.below(11)))),
                7 => {
                    let copy = bytes[at..end].to_vec();
                    let to = rng.below(bytes.len() as u64 + 1) as usize;
                    drop(bytes.splice(to..to, copy));
                }
                8 => {
                    let other = rng.pick(others).map(Vec::as_slice).unwrap_or_default();
                    let from = rng.below(other.len() as u64 + 1) as usize;
                    let to = from + rng.below((other.len() - from) as u64 + 1) as usize;
                    drop(bytes.splice(at..at, other[from..to].iter().copied()));
                }
                9 => {
                    let digits = bytes.iter_mut().filter(|byte| byte.is_ascii_digit());
                    digits.for_each(|byte| *byte = if rng.below(8) == 0 { b'0' + rng.below(3) as u8 } else { *byte });
                }
                10 => swap_parts(&mut bytes, b' ', rng),
                11 => {
                    let mut lines: Vec<&[u8]> = bytes.split_inclusive(|byte| *byte == b'\n').collect();
                    drop(lines.splice(..rng.below(2).min(lines.len() as u64) as usize, []));
                    bytes = lines.concat();
                }
                _ => swap_parts(&mut bytes, b'\n', rng),
            }
        }
        bytes
    }

    /// Swaps two parts.
    fn swap_parts(bytes: &mut Vec<u8>, between: u8, rng: &mut Stream) {
        let mut parts: Vec<&[u8]> = bytes.split(|byte| *byte == between).collect();
        let place = |rng: &mut Stream| rng.below(parts.len() as u64) as usize;
        let (one, other) = (place(rng), place(rng));
        parts.swap(one, other);
        *bytes = parts.join(&between);
    }
}

//! The fuzz target of journals.

use super::layout::{self, Damage, MAGIC};
use super::tests::VERSION_1;
use crate::fuzz_runner::Fuzz;

/// Corrects the checksums, which no mutation would, except in lines that begin with `!`.
fn sealed(input: &[u8]) -> Vec<u8> {
    let mut bytes = MAGIC.to_vec();
    for line in input.split_inclusive(|byte| *byte == b'\n').skip(1) {
        let parts =
            str::from_utf8(line).ok().and_then(|line| line.strip_suffix('\n')?.split_once(' ')?.1.split_once(' '));
        match parts.and_then(|(durable, payload)| Some((durable.parse().ok()?, payload))).filter(|_| line[0] != b'!') {
            Some((durable, payload)) => bytes.extend(layout::line(bytes.len() as u64, durable, payload.as_bytes())),
            None => bytes.extend(line),
        }
    }
    bytes
}

fn check(bytes: &[u8]) {
    match layout::parse(bytes) {
        Ok((contents, end)) => {
            assert_eq!(layout::parse(&bytes[..end as usize]).unwrap().0, contents, "the torn part has mattered");
            let image = layout::image(&contents);
            assert_eq!(layout::parse(&image), Ok((contents, image.len() as u64)));
        }
        Err(Damage::Corrupt(offset)) => assert_eq!(bytes[offset as usize - 1], b'\n', "no line begins there"),
        Err(Damage::UnknownFormat) => {}
    }
}

#[test]
fn journals_sampled() {
    let words = &["\n", "\n!", " ", "\0", "0", "18446744073709551615", "true", "\"n1\"", "00000000 0 1\n"];
    Fuzz { name: "journals", seeds: vec![VERSION_1.to_vec()], words, inputs: 30_000 }.run(|input| {
        check(input);
        check(&sealed(input));
    });
}

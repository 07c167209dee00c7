//! Reads the function table of a Go binary, the pclntab. Stripping does not remove it.

use std::ops::Range;

use memchr::{memchr, memmem};

use super::binary::{Binary, MAX_NAME};
use crate::linux::tracing::elf::Elf;
use crate::linux::x86_64::sites::INT3;

/// The header after its first byte, which is the version: the magic number and sizes for x86-64.
const HEADER: [u8; 7] = [0xff, 0xff, 0xff, 0, 0, 1, 8];

const GO_1_2: u8 = 0xfb;
const GO_1_16: u8 = 0xfa;
const GO_1_18: u8 = 0xf0;
const GO_1_20: u8 = 0xf1;

/// The most bytes of C code before the Go code, if the table does not state where that starts.
const MAX_PRELUDE: u64 = 1 << 20;

/// Number of functions that screen a possible start of the Go code.
const SAMPLE: usize = 256;

type Functions<'a> = Vec<(Range<u64>, &'a str)>;

pub(super) fn functions<'a>(elf: &Elf<'a>, binary: &Binary) -> Option<Functions<'a>> {
    // An external linker merges the table of a position-independent executable with other data.
    let merged = || elf.section(".go.buildinfo").and_then(|_| elf.section(".data.rel.ro"));
    let (_, data) = elf.section(".gopclntab").or_else(|| elf.section(".data.rel.ro.gopclntab")).or_else(merged)?;
    let (stated, functions) = memmem::find_iter(data, &HEADER).find_map(|at| parse(&data[at.checked_sub(1)?..]))?;
    let (text, _) = elf.section(".text")?;
    let base = find_base(binary, &functions, stated, text)?;
    let shifted = |range: Range<u64>| base.wrapping_add(range.start)..base.wrapping_add(range.end);
    Some(functions.into_iter().map(|(range, name)| (shifted(range), name)).collect())
}

/// Returns the start of the Go code: the address at which most functions follow the linker's
/// padding. Short functions also fit at wrong addresses, where breakpoints would corrupt the code.
fn find_base(binary: &Binary, functions: &Functions<'_>, stated: u64, text: u64) -> Option<u64> {
    let follows_padding = |at: u64| binary.byte(at.wrapping_sub(1)) == Some(INT3) && binary.byte(at) != Some(INT3);
    let score = |base: u64, step: usize| {
        functions.iter().step_by(step).filter(|(range, _)| follows_padding(base.wrapping_add(range.start))).count()
    };
    let step = (functions.len() / SAMPLE).max(1);
    let candidates = (text..text.saturating_add(MAX_PRELUDE)).step_by(16).chain([stated]);
    let plausible = candidates.filter(|&base| score(base, step) > functions.len() / step * 3 / 4);
    plausible.max_by_key(|&base| score(base, 1))
}

fn number(bytes: &[u8], offset: usize, len: usize) -> Option<usize> {
    Some(bytes.get(offset..)?.get(..len)?.iter().rfold(0, |word, &byte| word << 8 | usize::from(byte)))
}

/// Returns the base address that the table states, and the functions relative to it.
fn parse(table: &[u8]) -> Option<(u64, Functions<'_>)> {
    let word = |index: usize| number(table, 8 * index, 8);
    let part = |index| table.get(word(index)?..);
    let (base, names, entries, records, width) = match *table.first()? {
        GO_1_2 => (0, table, table.get(16..)?, table, 8),
        GO_1_16 => (0, part(3)?, part(7)?, part(7)?, 8),
        GO_1_18 | GO_1_20 => (word(3)?, part(4)?, part(8)?, part(8)?, 4),
        _ => return None,
    };
    let function = |index: usize| {
        let [start, record, end] = [0, 1, 2].map(|field| number(entries, (2 * index + field) * width, width));
        let name = names.get(number(records.get(record?..)?, width, 4)?..)?;
        let name = &name[..name.len().min(MAX_NAME)];
        let name = name[..memchr(0, name).unwrap_or(name.len())].utf8_chunks().next();
        Some((start? as u64..end? as u64, name.map_or("", |chunk| chunk.valid())))
    };
    Some((base as u64, (0..word(1)?).map(function).collect::<Option<_>>()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_functions_do_not_shift_the_base() {
        // Two functions in C precede those in Go, of which one in eight is longer.
        let (mut code, mut functions) = (Vec::new(), Vec::new());
        for index in 0..42 {
            let (start, len) = (code.len() as u64, if index % 8 == 7 { 96 } else { 32 });
            code.extend([vec![0x90; len as usize - 1], vec![INT3]].concat());
            functions.extend(start.checked_sub(64).map(|start| (start..start + len, "")));
        }
        let binary = Binary { address: 0x1000, code, ..Binary::default() };
        assert_eq!(find_base(&binary, &functions, 0, 0x1000), Some(0x1040));
    }
}

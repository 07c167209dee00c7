//! Makes `cpuid`, `rdrand`, `rdseed` and `rdpid` fault on hosts that cannot trap `cpuid`.
//!
//! When a file's code is mapped, the first opcode byte of each such instruction becomes `hlt` in
//! the process's private copy. The same bytes also occur in operands and data, so a match counts
//! only if decoding from the start of a function reaches it. Outside the known functions,
//! [`bare_code`] decides.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::sync::{Mutex, PoisonError};

use iced_x86::{Decoder, DecoderOptions, FlowControl, Instruction, Mnemonic};
use memchr::memmem;
use nix::libc;
use nix::sys::ptrace;
use object::ReadCache;
use syscalls::Sysno;

use super::instructions::{ESCAPE, HLT, decode};
use super::tracee::Tracee;
use super::{bare_code, cpuid};
use crate::Error;
use crate::linux::tracing::elf::{self, Elf};
use crate::linux::tracing::status::mappings;

/// Files are searched in pieces of this size. Longer functions are treated as bare code.
const CHUNK: u64 = 1 << 20;

const MAX_CACHED_FILES: usize = 4096;

/// The most matches that are examined in one file.
const MAX_CANDIDATES: usize = 1 << 20;

/// Patches a new program and its interpreter.
pub(in crate::linux) fn program(tracee: &Tracee) -> Result<(), Error> {
    for mapping in mappings(tracee.tid)?.into_iter().filter(|one| one.permissions.ends_with("xp") && one.inode != 0) {
        if let Some(file) = elf::open_mapped(tracee.tid, &mapping) {
            apply(tracee, file, mapping.range, mapping.offset)?;
        }
    }
    Ok(())
}

/// Executes the trapped call and patches its result, if it maps code. Returns whether it did.
pub(in crate::linux) fn library(tracee: &mut Tracee) -> Result<bool, Error> {
    let args @ [_, len, protection, flags, fd, offset] = tracee.args();
    let maps_code = tracee.regs.orig_rax == Sysno::mmap as u64
        && protection as i32 & libc::PROT_EXEC != 0
        && flags as i32 & (libc::MAP_SHARED | libc::MAP_ANONYMOUS) == 0;
    if !maps_code || cpuid::can_trap() {
        return Ok(false);
    }
    let result = tracee.execute(Sysno::mmap, &args)?;
    tracee.finish(result);
    if let Ok(start) = u64::try_from(result)
        && let Some(file) = elf::open(&format!("/proc/{}/fd/{}", tracee.tid, fd as i32))
    {
        apply(tracee, file, start..start + len, offset)?;
    }
    Ok(true)
}

fn apply(tracee: &Tracee, file: File, range: Range<u64>, offset: u64) -> Result<(), Error> {
    for site in cached_sites(file)?.range(offset..offset.saturating_add(range.end - range.start)) {
        let address = range.start + (site - offset);
        let (aligned, index) = ((address & !7) as ptrace::AddressType, address as usize % 8);
        let mut word = ptrace::read(tracee.tid, aligned)?.to_le_bytes();
        if std::mem::replace(&mut word[index], HLT) == ESCAPE {
            ptrace::write(tracee.tid, aligned, i64::from_le_bytes(word))?;
        }
    }
    Ok(())
}

fn cached_sites(file: File) -> Result<BTreeSet<u64>, Error> {
    static CACHE: Mutex<BTreeMap<[u64; 5], BTreeSet<u64>>> = Mutex::new(BTreeMap::new());
    let (status, mut cache) = (file.metadata()?, CACHE.lock().unwrap_or_else(PoisonError::into_inner));
    if cache.len() >= MAX_CACHED_FILES {
        cache.clear();
    }
    let key = [status.dev(), status.ino(), status.len(), status.ctime() as u64, status.ctime_nsec() as u64];
    let reader = ReadCache::new(file.try_clone()?);
    Ok(cache
        .entry(key)
        .or_insert_with(|| Elf::parse(&reader).and_then(|elf| sites(&file, &elf)).unwrap_or_default())
        .clone())
}

fn read(file: &File, offset: u64, len: u64) -> Option<Vec<u8>> {
    let mut bytes = vec![0; len as usize];
    file.read_exact_at(&mut bytes, offset).ok().map(|()| bytes)
}

/// Returns the file offsets of the bytes to replace.
fn sites(file: &File, elf: &Elf) -> Option<BTreeSet<u64>> {
    let candidates = candidates(file, elf).filter(|candidates| !candidates.is_empty())?;
    let (mut sites, mut seen) = (BTreeSet::new(), BTreeSet::new());
    let mut functions = elf.functions();
    functions.retain(|function| (1..=CHUNK).contains(&(function.end - function.start)));
    functions.sort_unstable_by_key(|function| function.start);
    for function in &functions {
        if let Some((address, offset)) = candidates.range(function.clone()).next()
            && seen.insert((function.start, function.end))
            && let Some(start) = offset.checked_sub(address - function.start)
            && let Some(code) = read(file, start, function.end - function.start)
        {
            sites.extend(sites_in_function(&code).into_iter().map(|site| start + site as u64));
        }
    }
    for section in elf.code() {
        let Some(start) = elf.address(section.start) else { continue };
        for gap in gaps(start..start.saturating_add(section.end - section.start), &functions) {
            let inside = candidates.range(gap.clone());
            sites.extend(inside.filter_map(|(&address, &offset)| site_in_gap(file, &gap, address, offset)));
        }
    }
    Some(sites)
}

/// Returns the parts of a section that none of these sorted functions covers.
fn gaps(section: Range<u64>, functions: &[Range<u64>]) -> Vec<Range<u64>> {
    let (mut gaps, mut covered) = (Vec::new(), section.start);
    for function in functions.iter().take_while(|function| function.start < section.end) {
        gaps.push(covered..function.start);
        covered = covered.max(function.end);
    }
    gaps.push(covered..section.end);
    gaps.retain(|gap| !gap.is_empty());
    gaps
}

/// Returns the offset of a match between the known functions, if it is an instruction.
fn site_in_gap(file: &File, gap: &Range<u64>, address: u64, offset: u64) -> Option<u64> {
    let [before, after] = [address - gap.start, gap.end - address].map(|room| room.min(bare_code::CONTEXT));
    let bytes = read(file, offset.checked_sub(before)?, before + after)?;
    let instruction = bare_code::instruction_at(&bytes, before as usize)?;
    (site_of(&bytes, &instruction)? == before as usize && bare_code::is_code(&bytes, &instruction)).then_some(offset)
}

/// Searches for the opcodes. Returns the file offsets of the matches, by address.
fn candidates(file: &File, elf: &Elf) -> Option<BTreeMap<u64, u64>> {
    let mut found = BTreeMap::new();
    for section in elf.code() {
        for start in section.clone().step_by(CHUNK as usize) {
            let code = read(file, start, (section.end - start).min(CHUNK + 2))?;
            let random = memmem::find_iter(&code, &[ESCAPE, 0xc7]).filter(|at| code.get(at + 2) >= Some(&0xf0));
            let offsets = memmem::find_iter(&code, &[ESCAPE, 0xa2]).chain(random).map(|at| start + at as u64);
            let room = MAX_CANDIDATES - found.len();
            found.extend(offsets.filter_map(|offset| Some((elf.address(offset)?, offset))).take(room));
        }
    }
    Some(found)
}

fn sites_in_function(code: &[u8]) -> Vec<usize> {
    reachable_instructions(code).iter().filter_map(|one| site_of(code, one)).collect()
}

/// Returns the offset of an instruction's opcode, if its result varies.
fn site_of(code: &[u8], one: &Instruction) -> Option<usize> {
    let varies = matches!(one.mnemonic(), Mnemonic::Cpuid | Mnemonic::Rdrand | Mnemonic::Rdseed | Mnemonic::Rdpid);
    varies.then(|| (one.ip() as usize..code.len()).find(|&at| code[at] == ESCAPE))?
}

/// Follows the branches of a function from its first byte, which has the address 0.
pub(in crate::linux) fn reachable_instructions(code: &[u8]) -> Vec<Instruction> {
    let (mut found, mut pending, mut seen) = (Vec::new(), vec![0], vec![false; code.len()]);
    let mut has_jump_table = false;
    while let Some(at) = pending.pop() {
        if seen.get_mut(at).is_none_or(|seen| std::mem::replace(seen, true)) {
            continue;
        }
        let instruction = decode(&code[at..], at as u64);
        found.push(instruction);
        let (next, target) = (at + instruction.len(), instruction.near_branch_target() as usize);
        match instruction.flow_control() {
            FlowControl::UnconditionalBranch => pending.push(target),
            FlowControl::ConditionalBranch => pending.extend([next, target]),
            FlowControl::IndirectBranch if !std::mem::replace(&mut has_jump_table, true) => pending.extend(sweep(code)),
            FlowControl::IndirectBranch | FlowControl::Return | FlowControl::Exception => {}
            // Data may follow a call that only serves to push its address.
            FlowControl::Call if (next..code.len()).contains(&target) => pending.push(target),
            _ => pending.push(next),
        }
    }
    found
}

/// Returns the possible targets of an indirect jump: every instruction, unless the function may
/// hold data because it refers to its own bytes or does not decode as one sequence.
fn sweep(code: &[u8]) -> Vec<usize> {
    let instructions: Vec<Instruction> = Decoder::new(64, code, DecoderOptions::NONE).into_iter().collect();
    let is_outside = |address| address >= code.len() as u64;
    let is_plain = |one: &Instruction| {
        let target = one.near_branch_target();
        !one.is_invalid()
            && (!one.is_ip_rel_memory_operand() || is_outside(one.ip_rel_memory_address()))
            && (is_outside(target) || instructions.binary_search_by_key(&target, Instruction::ip).is_ok())
    };
    if instructions.iter().all(is_plain) {
        instructions.iter().map(|one| one.ip() as usize).collect()
    } else {
        Vec::new()
    }
}

#[cfg(test)]
mod tests {
    use super::sites_in_function;

    #[test]
    fn only_instructions_are_sites() {
        for (assembly, code, sites) in [
            ("cpuid; rdrand rax; ret", &b"\x0f\xa2\x48\x0f\xc7\xf0\xc3"[..], &[0, 3][..]),
            ("mov eax, 0xa20f; ret", b"\xb8\x0f\xa2\0\0\xc3", &[]),
            ("jmp 1f; data; 1: cpuid; ret; data", b"\xeb\x02\x0f\xa2\x0f\xa2\xc3\x0f\xa2", &[4]),
            ("call 1f; data; 1: pop rax; ret", b"\xe8\x02\0\0\0\x0f\xa2\x58\xc3", &[]),
            ("jmp rax; cpuid; ret", b"\xff\xe0\x0f\xa2\xc3", &[2]),
            ("lea rcx, [1f]; jmp rax; 1: data", b"\x48\x8d\x0d\x02\0\0\0\xff\xe0\x0f\xa2", &[]),
        ] {
            assert_eq!(sites_in_function(code), sites, "{assembly}");
        }
    }
}

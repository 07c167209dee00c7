//! Describes a thread and its stack, for error messages.

use std::collections::BTreeMap;

use gimli::{CfaRule, EhFrameHdr, LittleEndian, RegisterRule, UnwindContext, UnwindSection, X86_64};
use object::ReadCache;

use super::tracee::Tracee;
use crate::linux::tracing::elf::{self, Elf, Frames};
use crate::linux::tracing::memory::Memory;
use crate::linux::tracing::status::mappings;

const MAX_FRAMES: usize = 16;

/// The names of C++ templates are cut at this length.
const MAX_NAME: usize = 160;

#[derive(Clone, Copy)]
struct Frame {
    /// An address within the current instruction.
    rip: u64,
    rsp: u64,
    rbp: u64,
}

pub(in crate::linux) fn backtrace(tracee: &Tracee) -> String {
    let mut code = mappings(tracee.tid).unwrap_or_default();
    code.retain(|mapping| mapping.permissions.contains('x'));
    let (mut files, mut text, memory) = (BTreeMap::new(), String::new(), tracee.memory());
    let mut frame = Frame { rip: tracee.regs.rip, rsp: tracee.regs.rsp, rbp: tracee.regs.rbp };
    for _ in 0..MAX_FRAMES {
        let Some(mapping) = code.iter().find(|mapping| mapping.range.contains(&frame.rip)) else { break };
        let file =
            files.entry(&mapping.name).or_insert_with(|| elf::open_mapped(tracee.tid, mapping).map(ReadCache::new));
        let elf = file.as_ref().and_then(Elf::parse);
        let offset = mapping.offset.wrapping_add(frame.rip - mapping.range.start);
        let located = elf.as_ref().and_then(|elf| Some((elf, elf.address(offset)?)));
        text += &match located {
            Some((elf, address)) => {
                let function = elf.function_name(address).unwrap_or_else(|| format!("{address:#x}"));
                format!("\n  at {function:.MAX_NAME$} ({})", mapping.name)
            }
            None => "\n  at generated code".to_owned(),
        };
        let caller = located.and_then(|(elf, address)| frame.caller_by_table(memory, elf, address));
        match caller.or_else(|| frame.caller_by_pointer(memory)) {
            Some(caller) if caller.rsp > frame.rsp => frame = Frame { rip: caller.rip.wrapping_sub(1), ..caller },
            _ => break,
        }
    }
    text
}

impl Frame {
    fn caller_by_table(self, memory: Memory, elf: &Elf, address: u64) -> Option<Frame> {
        let ((frames, bases), mut context) = (elf.frames()?, UnwindContext::new());
        let entry = match elf.section(".eh_frame_hdr") {
            Some((start, index)) => {
                let bases = bases.clone().set_eh_frame_hdr(start);
                let index = EhFrameHdr::new(index, LittleEndian).parse(&bases, 8).ok()?;
                index.table()?.fde_for_address(&frames, &bases, address, Frames::cie_from_offset)
            }
            None => frames.fde_for_address(&bases, address, Frames::cie_from_offset),
        };
        let row = entry.ok()?.unwind_info_for_address(&frames, &bases, &mut context, address).ok()?;
        let rsp = match *row.cfa() {
            CfaRule::RegisterAndOffset { register: X86_64::RSP, offset } => self.rsp.wrapping_add_signed(offset),
            CfaRule::RegisterAndOffset { register: X86_64::RBP, offset } => self.rbp.wrapping_add_signed(offset),
            _ => return None,
        };
        let saved = |register| match row.register(register)? {
            RegisterRule::Offset(offset) => memory.read_words(rsp.wrapping_add_signed(offset)).ok().map(|[word]| word),
            _ => None,
        };
        Some(Frame { rip: saved(X86_64::RA).unwrap_or(0), rsp, rbp: saved(X86_64::RBP).unwrap_or(self.rbp) })
    }

    /// Go and most JIT compilers keep frame pointers instead of unwind tables.
    fn caller_by_pointer(self, memory: Memory) -> Option<Frame> {
        let [rbp, rip] = memory.read_words(self.rbp).ok()?;
        Some(Frame { rip, rsp: self.rbp.wrapping_add(16), rbp })
    }
}

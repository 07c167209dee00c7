//! Unwinds the stack of a thread, for reports.

use std::collections::BTreeMap;
use std::fs::File;

use gimli::{CfaRule, EhFrameHdr, LittleEndian, RegisterRule, UnwindContext, UnwindSection, X86_64};
use object::ReadCache;

use super::tracee::Tracee;
use crate::linux::tracing::elf::{self, Elf, Frames};
use crate::linux::tracing::memory::Memory;
use crate::linux::tracing::status::mappings;

const MAX_FRAMES: usize = 24;

/// The code to which a signal handler returns: `mov rax, 15; syscall`.
const SIGNAL_RETURN: [u8; 9] = [0x48, 0xc7, 0xc0, 0x0f, 0, 0, 0, 0x0f, 0x05];

/// Go turns a fault into a call of this function, from the faulting instruction itself.
const GO_FAULT: &str = "runtime.sigpanic ";

/// The offset of the saved `rbp` in a `ucontext_t`. `rsp` and `rip` are five and six words later.
const CONTEXT_RBP: u64 = 120;

/// The names of C++ templates are cut at this length.
const MAX_NAME: usize = 160;

#[derive(Clone, Copy)]
struct Frame {
    /// An address within the current instruction.
    rip: u64,
    rsp: u64,
    rbp: u64,
}

/// Returns the frames, starting with the innermost. `lookup` names functions without a symbol.
pub(in crate::linux) fn backtrace(tracee: &Tracee, lookup: fn(&File, u64) -> Option<String>) -> Vec<String> {
    let mut code = mappings(tracee.tid).unwrap_or_default();
    code.retain(|mapping| mapping.permissions.contains('x'));
    let mapping_at = |address: u64| code.iter().find(|mapping| mapping.range.contains(&address));
    let (mut files, mut frames, memory) = (BTreeMap::new(), Vec::new(), tracee.memory());
    let mut frame = Frame { rip: tracee.regs.rip, rsp: tracee.regs.rsp, rbp: tracee.regs.rbp };
    // Only an interrupted frame can be outside the code: it has called an invalid pointer.
    let mut is_interrupted = true;
    while frames.len() < MAX_FRAMES {
        let caller = match mapping_at(frame.rip) {
            None if is_interrupted => {
                frames.push(format!("the invalid address {:#x}", frame.rip));
                frame.caller_at_entry(memory)
            }
            None => break,
            Some(mapping) => {
                let open = || elf::open_mapped(tracee.tid, mapping);
                let file = files.entry(&mapping.name).or_insert_with(|| open().map(ReadCache::new));
                let elf = file.as_ref().and_then(Elf::parse);
                let offset = mapping.offset.wrapping_add(frame.rip - mapping.range.start);
                let located = elf.as_ref().and_then(|elf| Some((elf, elf.address(offset)?)));
                frames.push(match located {
                    Some((elf, address)) => {
                        let function = elf.function_name(address).or_else(|| lookup(&open()?, address));
                        let function = function.unwrap_or_else(|| format!("{address:#x}"));
                        format!("{function:.MAX_NAME$} ({})", mapping.name)
                    }
                    None => "generated code".to_owned(),
                });
                let caller = located.and_then(|(elf, address)| frame.caller_by_table(memory, elf, address));
                // An interrupted function may be a leaf without a frame.
                let is_return = |caller: &Frame| mapping_at(caller.rip).is_some() && caller.follows_call(memory);
                let of_leaf = || frame.caller_at_entry(memory).filter(|caller| is_interrupted && is_return(caller));
                caller.or_else(of_leaf).or_else(|| frame.caller_by_pointer(memory))
            }
        };
        let Some(caller) = caller.filter(|caller| caller.rsp > frame.rsp) else { break };
        let signalled = caller.before_signal(memory);
        let has_faulted = frames.last().is_some_and(|name| name.starts_with(GO_FAULT));
        frames.extend(signalled.map(|_| "the delivery of a signal".to_owned()));
        let interrupted = signalled.or(has_faulted.then_some(caller));
        is_interrupted = interrupted.is_some();
        frame = interrupted.unwrap_or(Frame { rip: caller.rip.wrapping_sub(1), ..caller });
    }
    frames
}

impl Frame {
    /// If a signal handler returns to this frame, returns the one that the signal has interrupted.
    fn before_signal(self, memory: Memory) -> Option<Frame> {
        memory.read(self.rip, SIGNAL_RETURN.len()).ok().filter(|code| *code == SIGNAL_RETURN)?;
        let [rbp, _, _, _, _, rsp, rip] = memory.read_words(self.rsp.wrapping_add(CONTEXT_RBP)).ok()?;
        Some(Frame { rip, rsp, rbp })
    }

    fn follows_call(self, memory: Memory) -> bool {
        memory
            .read(self.rip.wrapping_sub(5), 5)
            .is_ok_and(|code| matches!(code[..], [0xe8, ..] | [.., 0xff, 0xd0..=0xd7]))
    }

    /// Returns the caller of a function that has not executed any instruction.
    fn caller_at_entry(self, memory: Memory) -> Option<Frame> {
        let [rip] = memory.read_words(self.rsp).ok()?;
        Some(Frame { rip, rsp: self.rsp.wrapping_add(8), ..self })
    }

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

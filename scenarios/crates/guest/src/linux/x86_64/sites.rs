//! The instructions that can have a breakpoint.

use iced_x86::{FlowControl, Instruction, Mnemonic, OpKind, Register};

use super::patch::reachable_instructions;
use super::vdso::SYSCALL;

pub(in crate::linux) const INT3: u8 = 0xcc;

/// Returns whether the instruction at the start of some code can have a breakpoint.
pub(in crate::linux) fn can_break(code: &[u8]) -> bool {
    // The supervisor makes threads repeat a `syscall`, and expects no breakpoint there.
    !code.starts_with(&[INT3]) && !code.starts_with(&SYSCALL.to_le_bytes())
}

/// Returns the offsets of a function's calls and of its accesses to memory that may be shared.
pub(in crate::linux) fn shared_accesses(code: &[u8]) -> Vec<u64> {
    let (mut instructions, mut end) = (reachable_instructions(code), 0);
    instructions.sort_by_key(Instruction::ip);
    // A jump over a `lock` prefix leads into the middle of another instruction.
    instructions.retain(|one| {
        let is_whole = one.ip() >= end;
        end = end.max(one.next_ip());
        is_whole && may_share_memory(one)
    });
    instructions.iter().map(Instruction::ip).collect()
}

fn may_share_memory(instruction: &Instruction) -> bool {
    let accesses = instruction.op_kinds().any(|kind| kind == OpKind::Memory)
        && instruction.memory_base() != Register::RSP
        && instruction.segment_prefix() != Register::FS;
    let calls = matches!(instruction.flow_control(), FlowControl::Call | FlowControl::IndirectCall);
    (accesses || calls) && !matches!(instruction.mnemonic(), Mnemonic::Lea | Mnemonic::Nop | Mnemonic::Syscall)
}

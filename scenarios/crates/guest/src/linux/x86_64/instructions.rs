//! Emulates the instructions whose results vary between runs or hosts. They arrive as `SIGSEGV`.

use iced_x86::{Decoder, DecoderOptions, Instruction, Mnemonic};
use nix::libc::user_regs_struct;
use shaketable_sim::base::rng::Stream;

use super::cpuid::{can_trap, cpuid};
use super::tracee::Tracee;
use crate::linux::tracing::memory::Memory;
use crate::linux::tracing::sys::PAGE;
use crate::model::abi::Nanos;

/// The time-stamp counter runs at 2 GHz.
const TICKS_PER_NANOSECOND: u64 = 2;

/// The first opcode byte of every emulated instruction.
pub(in crate::linux) const ESCAPE: u8 = 0x0f;

/// Replaces [`ESCAPE`] in a patched instruction.
pub(in crate::linux) const HLT: u8 = 0xf4;

const MAX_LENGTH: usize = 15;

/// The flags that arithmetic sets.
const STATUS_FLAGS: u64 = 0x8d5;
const CARRY_FLAG: u64 = 1;

#[derive(PartialEq, Eq)]
pub(in crate::linux) enum Emulated {
    /// It takes as long as a reading of the clock.
    Clock,
    Cpuid,
}

/// Reads enough bytes for one instruction, or as many as are mapped.
pub(in crate::linux) fn code_at(memory: Memory, address: u64) -> Vec<u8> {
    memory
        .read(address, MAX_LENGTH)
        .or_else(|_| memory.read(address, PAGE - address as usize % PAGE))
        .unwrap_or_default()
}

pub(in crate::linux) fn decode(code: &[u8], address: u64) -> Instruction {
    Decoder::with_ip(64, code, address, DecoderOptions::NONE).decode()
}

/// Returns a general-purpose register by its number in machine code.
pub(in crate::linux) fn register(regs: &mut user_regs_struct, number: usize) -> &mut u64 {
    let user_regs_struct { rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15, .. } = regs;
    [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15][number]
}

/// Executes the thread's next instruction, if it is one of these.
pub(in crate::linux) fn emulate(tracee: &mut Tracee, now: Nanos, rng: &mut Stream) -> Option<Emulated> {
    let mut regs = tracee.regs;
    let mut code = code_at(tracee.memory(), regs.rip);
    let mut instruction = decode(&code, regs.rip);
    if instruction.mnemonic() == Mnemonic::Hlt && !can_trap() {
        code[instruction.len() - 1] = ESCAPE;
        instruction = decode(&code, regs.rip);
    }
    let (ticks, target) = (now.wrapping_mul(TICKS_PER_NANOSECOND), instruction.op0_register());
    match instruction.mnemonic() {
        Mnemonic::Cpuid => {
            [regs.rax, regs.rbx, regs.rcx, regs.rdx] = cpuid(regs.rax as u32, regs.rcx as u32).map(u64::from);
        }
        Mnemonic::Rdtsc => (regs.rax, regs.rdx) = (ticks & 0xffff_ffff, ticks >> 32),
        // The processor's id is 0.
        Mnemonic::Rdtscp => (regs.rax, regs.rdx, regs.rcx) = (ticks & 0xffff_ffff, ticks >> 32, 0),
        Mnemonic::Rdpid => *register(&mut regs, target.number()) = 0,
        Mnemonic::Rdrand | Mnemonic::Rdseed => {
            let word = register(&mut regs, target.number());
            let kept = if target.is_gpr16() { *word & !0xffff } else { 0 };
            *word = kept | rng.next() >> (64 - 8 * target.size());
            regs.eflags = regs.eflags & !STATUS_FLAGS | CARRY_FLAG;
        }
        _ => return None,
    }
    *tracee.regs_mut() = user_regs_struct { rip: instruction.next_ip(), ..regs };
    Some(if instruction.mnemonic() == Mnemonic::Cpuid { Emulated::Cpuid } else { Emulated::Clock })
}

//! Recognizes instructions in code that has neither symbols nor unwind tables.
//!
//! Linear decoding of x86-64 finds the true instruction boundaries after a few bytes, wherever it
//! starts. But executable sections also hold data, such as the tables of OpenSSL, and a patch there
//! would corrupt results. So the surroundings must look like the output of a compiler.

use iced_x86::{Code, Decoder, DecoderOptions, FlowControl, Instruction, Mnemonic, Register};

/// The number of bytes to examine on each side of an instruction.
pub(super) const CONTEXT: u64 = 2048;

/// Decoding from this many bytes before an instruction is enough to find its start.
const LEAD_IN: usize = 128;

/// The longest instruction, in bytes.
const MAX_LENGTH: u64 = 15;

const RETURN: &[u8] = b"\xc3";

/// Random data does not decode to this many plausible instructions in a row.
const MIN_INSTRUCTIONS: usize = 64;

/// Returns the instruction that contains the byte `at`. Its address is its offset.
pub(super) fn instruction_at(bytes: &[u8], at: usize) -> Option<Instruction> {
    let start = at.saturating_sub(LEAD_IN);
    let decoder = Decoder::with_ip(64, &bytes[start..], start as u64, DecoderOptions::NONE);
    decoder.into_iter().find(|one| one.next_ip() > at as u64)
}

/// Returns whether an instruction in these bytes is code, and not data that resembles it.
pub(super) fn is_code(bytes: &[u8], instruction: &Instruction) -> bool {
    let mut all: Vec<Instruction> = Decoder::new(64, bytes, DecoderOptions::NONE).into_iter().collect();
    // A full window cuts an instruction and a block at its edge, which is no sign of data.
    let end = bytes.len() as u64;
    if instruction.next_ip() > CONTEXT {
        all.retain(|one| one.ip() >= LEAD_IN as u64);
    }
    if end - instruction.ip() >= CONTEXT {
        all.retain(|one| one.ip() + MAX_LENGTH <= end);
        all.push(Decoder::with_ip(64, RETURN, end, DecoderOptions::NONE).decode());
    }
    let blocks: Vec<&[Instruction]> = all.split_inclusive(ends_block).collect();
    let has_it = |block: &&[Instruction]| block.iter().any(|one| one.ip() == instruction.ip());
    let is_broken = |block: &&[Instruction]| {
        // A function can end with a call that does not return.
        let is_complete = block.last().is_some_and(|last| ends_block(last) || last.is_call_near());
        !is_complete || !block.iter().all(is_plausible)
    };
    let Some(stretch) = blocks.split(is_broken).find(|stretch| stretch.iter().any(has_it)) else { return false };
    let block = stretch.iter().copied().find(has_it).expect("the stretch has the instruction");
    let length: usize = stretch.iter().map(|block| block.len()).sum();
    length >= MIN_INSTRUCTIONS.min(all.len()) && !is_constant(block, instruction, &all)
}

/// Returns whether another function or data may follow. `nop` and `int3` serve as padding.
fn ends_block(one: &Instruction) -> bool {
    matches!(one.flow_control(), FlowControl::UnconditionalBranch | FlowControl::IndirectBranch | FlowControl::Return)
        || matches!(one.mnemonic(), Mnemonic::Nop | Mnemonic::Int3 | Mnemonic::Ud2 | Mnemonic::Hlt)
}

fn is_plausible(one: &Instruction) -> bool {
    // Two zero bytes decode to this.
    let is_zeros = one.code() == Code::Add_rm8_r8 && one.memory_base() == Register::RAX && one.len() == 2;
    // The entry point of a C program ends with `hlt`.
    let is_forbidden = one.is_privileged() && one.mnemonic() != Mnemonic::Hlt;
    let is_obsolete = matches!(
        one.mnemonic(),
        Mnemonic::Retf | Mnemonic::Iretd | Mnemonic::Int | Mnemonic::Int1 | Mnemonic::Enter | Mnemonic::Xlatb
    );
    !(one.is_invalid() || is_zeros || is_forbidden || is_obsolete)
}

/// Detects a short constant amid code: nearby code takes its address. That also happens to a
/// function, but one that uses `cpuid` must first save `rbx`.
fn is_constant(block: &[Instruction], instruction: &Instruction, all: &[Instruction]) -> bool {
    let head = block[0].ip()..=instruction.ip();
    let refers_to_it = |one: &Instruction| {
        (one.is_ip_rel_memory_operand() && head.contains(&one.ip_rel_memory_address()))
            // A call over a constant pushes its address.
            || (one.is_call_near() && head.contains(&one.next_ip())
                && block.iter().any(|later| later.ip() > instruction.ip() && later.ip() == one.near_branch_target()))
    };
    let saves_rbx = |one: &Instruction| match one.mnemonic() {
        Mnemonic::Push => one.op0_register() == Register::RBX,
        Mnemonic::Mov | Mnemonic::Xchg => one.op1_register() == Register::RBX,
        _ => false,
    };
    all.iter().any(refers_to_it) && !block.iter().take_while(|one| one.ip() < instruction.ip()).any(saves_rbx)
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::rng::Seed;

    use super::*;

    const CPUID: &[u8] = b"\x0f\xa2";

    fn has_cpuid_between(before: &[u8], after: &[u8]) -> bool {
        let bytes = [before, CPUID, after].concat();
        instruction_at(&bytes, before.len())
            .is_some_and(|one| one.mnemonic() == Mnemonic::Cpuid && is_code(&bytes, &one))
    }

    #[test]
    fn code_differs_from_operands_and_constants() {
        for (assembly, before, after, expected) in [
            ("xor eax, eax; cpuid; ret", &b"\x31\xc0"[..], &b"\xc3"[..], true),
            ("lea rdi, [1f]; hlt; 1: push rbx; cpuid; ret", b"\x48\x8d\x3d\x01\0\0\0\xf4\x53", b"\xc3", true),
            ("mov eax, 0xa20f; ret", b"\xb8", b"\0\0\xc3", false),
            ("lea rax, [1f]; jmp 2f; 1: data; 2: ret", b"\x48\x8d\x05\x02\0\0\0\xeb\x02", b"\xc3", false),
            ("call 1f; data; 1: pop rax; ret", b"\xe8\x02\0\0\0", b"\x58\xc3", false),
            ("ret; .long 0xa20f; ret", b"\xc3", b"\0\0\xc3", false),
            ("data", b"", b"", false),
        ] {
            assert_eq!(has_cpuid_between(before, after), expected, "{assembly}");
        }
    }

    #[test]
    fn a_block_may_be_longer_than_the_window() {
        // Many times `mov al, 6; cdq`. The window begins at a 6, which is no opcode.
        let (block, context) = (b"\xb0\x06\x99".repeat(1_000), CONTEXT as usize);
        assert!(has_cpuid_between(&block[block.len() - context..], &block[..context - CPUID.len()]));
    }

    #[test]
    fn a_random_table_is_not_code_but_a_function_after_it_is() {
        let mut rng = Seed(0).stream("tables");
        let mut table = || Vec::from_iter((0..32).flat_map(|_| rng.next().to_le_bytes()));
        let (padding, rest) = (vec![0xcc; 16], b"\x31\xc0\xc3".repeat(MIN_INSTRUCTIONS));
        for _ in 0..500 {
            assert!(!has_cpuid_between(&table(), &table()));
            assert!(has_cpuid_between(&[table(), padding.clone()].concat(), &rest));
        }
    }
}

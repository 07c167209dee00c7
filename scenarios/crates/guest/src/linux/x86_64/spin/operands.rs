//! Follows the values that conditional instructions depend on, while a thread is single-stepped.

use iced_x86::{ConditionCode, FlowControl, Instruction, Mnemonic, OpKind, Register};

use super::branches::Decision;
use super::cycle::{Place, Space};
use super::step::{register_value, value};
use crate::linux::x86_64::sys::vector_registers;
use crate::linux::x86_64::tracee::Tracee;

/// The offset of `xmm0` in the result of `vector_registers`.
const XMM: usize = 128;

/// The last result that has set the flags.
#[derive(Clone, Copy, Default)]
struct Comparison {
    distance: i64,
    /// The size of its operands, in bytes.
    width: usize,
    origin: u64,
}

#[derive(Default)]
pub(super) struct Operands {
    /// The address from which each general-purpose register was loaded, or 0. It tells the loops of
    /// an interpreted program apart, which all execute the same instructions.
    origins: [u64; 16],
    comparison: Option<Comparison>,
}

/// Returns the address of an instruction's explicit memory operand.
pub(super) fn address(tracee: &Tracee, instruction: &Instruction) -> Option<u64> {
    let is_access = !matches!(instruction.mnemonic(), Mnemonic::Lea | Mnemonic::Nop);
    let is_memory = |kind| matches!(kind, OpKind::Memory | OpKind::MemoryESRDI | OpKind::MemorySegRSI);
    let index = instruction.op_kinds().position(is_memory).filter(|_| is_access)?;
    instruction.virtual_address(index as u32, 0, |register, _, _| register_value(tracee, register))
}

fn width(instruction: &Instruction) -> usize {
    match instruction.op0_kind() {
        OpKind::Register => instruction.op0_register().size().min(8),
        _ => instruction.memory_size().size().clamp(1, 8),
    }
}

/// Returns an operand, or its low word. The bits of a positive float have the float's order.
fn operand(tracee: &Tracee, instruction: &Instruction, index: u32, address: Option<u64>) -> Option<u64> {
    let register = instruction.op_register(index);
    match instruction.try_op_kind(index).ok()? {
        OpKind::Register if register.is_xmm() => {
            let registers = vector_registers(tracee.tid).ok()?;
            Some(u64::from_le_bytes(*registers.get(XMM + 16 * register.number()..)?.first_chunk()?))
        }
        OpKind::Register => register_value(tracee, register),
        OpKind::Memory => {
            let len = instruction.memory_size().size().min(8) as u64;
            value(tracee, Place { space: Space::Memory, start: address?, len })
        }
        _ => instruction.try_immediate(index).ok(),
    }
}

fn holds(condition: ConditionCode, flags: u64) -> Option<bool> {
    let [carry, parity, zero, sign, overflow] = [0, 2, 6, 7, 11].map(|bit| flags >> bit & 1 == 1);
    // A condition and its negation are equivalent here.
    Some(match condition {
        ConditionCode::None => return None,
        ConditionCode::o | ConditionCode::no => overflow,
        ConditionCode::b | ConditionCode::ae => carry,
        ConditionCode::e | ConditionCode::ne => zero,
        ConditionCode::be | ConditionCode::a => carry || zero,
        ConditionCode::s | ConditionCode::ns => sign,
        ConditionCode::p | ConditionCode::np => parity,
        ConditionCode::l | ConditionCode::ge => sign != overflow,
        ConditionCode::le | ConditionCode::g => zero || sign != overflow,
    })
}

impl Operands {
    fn origin(&self, register: Register) -> u64 {
        if register.is_gpr() { self.origins[register.full_register().number()] } else { 0 }
    }

    /// Describes a conditional instruction that has just been executed. Also returns the address
    /// from which the compared value was loaded.
    pub(super) fn decision(&self, tracee: &Tracee, instruction: &Instruction) -> Option<(Decision, u64)> {
        let (condition, comparison) = (instruction.condition_code(), self.comparison?);
        let outcome = holds(condition, tracee.regs.eflags)?;
        let is_ordering =
            !matches!(condition, ConditionCode::e | ConditionCode::ne | ConditionCode::s | ConditionCode::ns);
        let has_jumped = tracee.position() != instruction.next_ip();
        let other = if has_jumped { instruction.next_ip() } else { instruction.near_branch_target() };
        let decision = Decision {
            outcome,
            distance: comparison.distance,
            wraps: !is_ordering && comparison.width < 8,
            alternative: (instruction.flow_control() == FlowControl::ConditionalBranch).then_some(other),
        };
        Some((decision, comparison.origin))
    }

    /// Follows an instruction that has just been executed, and has accessed `address`.
    pub(super) fn follow(&mut self, tracee: &Tracee, instruction: &Instruction, address: Option<u64>) {
        use Mnemonic::{Cmp, Comisd, Comiss, Lea, Test, Ucomisd, Ucomiss, Vcomisd, Vcomiss, Vucomisd, Vucomiss};
        let (mnemonic, target) = (instruction.mnemonic(), instruction.op0_register());
        if instruction.rflags_modified() != 0 {
            let read = |index| operand(tracee, instruction, index, address).unwrap_or(0);
            let result = match mnemonic {
                Cmp | Comisd | Comiss | Ucomisd | Ucomiss | Vcomisd | Vcomiss | Vucomisd | Vucomiss => {
                    read(0).wrapping_sub(read(1))
                }
                Test => read(0) & read(1),
                _ => read(0),
            };
            let (width, origin) = (width(instruction), address.unwrap_or(self.origin(target)));
            let unused = 64 - 8 * width.max(1);
            self.comparison = Some(Comparison { distance: (result << unused) as i64 >> unused, width, origin });
        }
        if target.is_gpr() && matches!(mnemonic, Mnemonic::Mov | Mnemonic::Movsxd | Mnemonic::Movzx | Lea) {
            let source = if mnemonic == Lea { instruction.memory_base() } else { instruction.op1_register() };
            self.origins[target.full_register().number()] = address.unwrap_or(self.origin(source));
        }
    }
}

//! Single-steps a thread, and records what each instruction reads and writes.

use iced_x86::{
    EncodingKind, FlowControl, Instruction, InstructionInfoFactory, Mnemonic, OpAccess, OpKind, Register, UsedMemory,
};
use nix::libc;
use nix::sys::ptrace;
use shaketable_sim::base::digest::digest_of;

use super::cycle::{Effect, Place, Space, Step};
use crate::Error;
use crate::linux::tracing::stop::Stop;
use crate::linux::x86_64::instructions::{code_at, decode, register};
use crate::linux::x86_64::sys::vector_registers;
use crate::linux::x86_64::tracee::Tracee;

/// All vector and floating-point registers count as one place.
const VECTORS: Place = Place { space: Space::Vectors, start: 0, len: 16 };

/// Why a probe ends without parking its thread.
pub(super) enum NoCycle {
    Advances,
    Stopped(Stop),
    Failed(Error),
}

impl<E> From<E> for NoCycle
where
    Error: From<E>,
{
    fn from(error: E) -> NoCycle {
        NoCycle::Failed(error.into())
    }
}

/// Executes one instruction.
pub(super) fn advance(tracee: &mut Tracee) -> Result<(), NoCycle> {
    tracee.store()?;
    ptrace::step(tracee.tid, None)?;
    let stop = tracee.wait()?;
    tracee.load(stop)?;
    if stop == Stop::Signal(libc::SIGTRAP) { Ok(()) } else { Err(NoCycle::Stopped(stop)) }
}

/// Executes and describes one instruction.
pub(super) fn record(tracee: &mut Tracee, factory: &mut InstructionInfoFactory) -> Result<Step, NoCycle> {
    let address = tracee.regs.rip;
    let instruction = decode(&code_at(tracee.memory(), address), address);
    // The state of AVX-512 is not recorded.
    if !is_invisible(&instruction) || instruction.encoding() == EncodingKind::EVEX || tracee.has_breakpoint(address) {
        return Err(NoCycle::Advances);
    }
    let info = factory.info(&instruction);
    let registers = info.used_registers().iter().filter_map(|used| Some((place_of(used.register())?, used.access())));
    let (mut accesses, mut pointers): (Vec<_>, Vec<_>) = (registers.collect(), Vec::new());
    for used in info.used_memory() {
        accesses.push((locate(tracee, &instruction, used).ok_or(NoCycle::Advances)?, used.access()));
        pointers.extend([used.base(), used.index()].into_iter().filter_map(place_of));
    }
    advance(tracee)?;
    let (mut reads, mut writes) = (Vec::new(), Vec::new());
    for (place, access) in accesses {
        // A conditional write may keep the old value, and so counts as a read too.
        if access != OpAccess::Write {
            reads.push(place);
        }
        if !matches!(access, OpAccess::Read | OpAccess::CondRead) {
            writes.push((place, value(tracee, place).ok_or(NoCycle::Advances)?));
        }
    }
    Ok(Step {
        address,
        effect: effect(&instruction),
        is_atomic: instruction.has_lock_prefix() || instruction.mnemonic() == Mnemonic::Xchg,
        reads,
        pointers,
        writes,
        flags_read: instruction.rflags_read(),
        flags_written: instruction.rflags_modified(),
    })
}

/// Excludes the instructions that expose the trap flag, look like a step, or may be emulated.
pub(super) fn is_invisible(instruction: &Instruction) -> bool {
    use Mnemonic::{Popf, Popfq, Pushf, Pushfq, Rdrand, Rdseed, Syscall, Sysenter};
    !matches!(instruction.mnemonic(), Syscall | Sysenter | Pushf | Pushfq | Popf | Popfq | Rdrand | Rdseed)
        && !matches!(instruction.flow_control(), FlowControl::Interrupt | FlowControl::Exception)
}

fn effect(instruction: &Instruction) -> Effect {
    let len = match instruction.op0_kind() {
        OpKind::Register => instruction.op0_register().size(),
        _ => instruction.memory_size().size(),
    } as u64;
    match instruction.mnemonic() {
        Mnemonic::Mov | Mnemonic::Movzx | Mnemonic::Push | Mnemonic::Pop => Effect::Copy,
        Mnemonic::Add | Mnemonic::Sub | Mnemonic::Inc | Mnemonic::Dec | Mnemonic::Lea | Mnemonic::Xadd => {
            Effect::Sum { len }
        }
        _ => Effect::Other,
    }
}

fn place_of(register: Register) -> Option<Place> {
    if !register.is_gpr() {
        return (register != Register::None && !register.is_segment_register() && !register.is_ip()).then_some(VECTORS);
    }
    let is_high_byte = (Register::AH..=Register::BH).contains(&register);
    let space = Space::Register(register.full_register().number());
    Some(Place { space, start: is_high_byte.into(), len: register.size() as u64 })
}

/// Returns a general-purpose register, or the base of a segment.
pub(super) fn register_value(tracee: &Tracee, register: Register) -> Option<u64> {
    match register {
        Register::FS => Some(tracee.regs.fs_base),
        Register::GS => Some(tracee.regs.gs_base),
        _ if register.is_segment_register() => Some(0),
        _ => value(tracee, place_of(register).filter(|_| register.is_gpr())?),
    }
}

fn locate(tracee: &Tracee, instruction: &Instruction, used: &UsedMemory) -> Option<Place> {
    let start = used.virtual_address(0, |register, _, _| register_value(tracee, register))?;
    // One step of a repeated string instruction handles one element.
    let size = if instruction.is_string_instruction() { instruction.memory_size() } else { used.memory_size() };
    let len = size.size() as u64;
    (start.checked_add(len)? > start).then_some(Place { space: Space::Memory, start, len })
}

/// Returns the content of a place, or its hash if it is longer than a word.
pub(super) fn value(tracee: &Tracee, place: Place) -> Option<u64> {
    match place.space {
        Space::Register(number) => Some(*register(&mut { tracee.regs }, number) >> (8 * place.start) & place.mask()),
        Space::Vectors => vector_registers(tracee.tid).ok().map(|bytes| digest_of(&bytes)),
        Space::Memory => {
            let bytes = tracee.memory().read(place.start, place.len as usize).ok()?;
            let word = bytes.iter().rfold(0, |word, &byte| word << 8 | u64::from(byte));
            Some(if place.len > 8 { digest_of(&bytes) } else { word })
        }
    }
}

/// Changes a counter.
pub(super) fn set_value(tracee: &mut Tracee, place: Place, value: u64) -> Result<(), Error> {
    if let Space::Register(number) = place.space {
        let (word, shift) = (register(tracee.regs_mut(), number), 8 * place.start);
        *word = *word & !(place.mask() << shift) | (value & place.mask()) << shift;
        return Ok(());
    }
    let written = tracee.memory().write(place.start, &value.to_le_bytes()[..place.len as usize]);
    written.map_err(|_| Error("cannot write the counter of a spin loop".to_owned()))
}

//! Controls one stopped thread.

use std::mem::offset_of;

use nix::errno::Errno;
use nix::libc::{self, user_regs_struct};
use nix::sys::ptrace;
use nix::unistd::Pid;
use syscalls::Sysno;

use super::debug_registers;
use super::vdso::{SYSCALL, SYSCALL_ADDRESS};
use crate::linux::tracing::memory::{Memory, i32_at};
use crate::linux::tracing::stop::{Stop, wait_any};
use crate::linux::tracing::sys;
use crate::{Error, ExitStatus};

#[derive(Clone)]
pub(in crate::linux) struct Tracee {
    /// The id on the host.
    pub(in crate::linux) tid: Pid,
    /// The registers, as of the last [`load`](Tracee::load).
    pub(super) regs: user_regs_struct,
    /// Whether the thread must get `regs` before it resumes.
    dirty: bool,
    /// Whether it is at a trap, with its system call still to come.
    at_entry: bool,
    /// Whether a call has been executed since the start of a detour.
    has_executed: bool,
    /// The addresses of its hardware breakpoints.
    breakpoints: Vec<u64>,
}

fn with_args(regs: user_regs_struct, args: &[u64]) -> user_regs_struct {
    let [rdi, rsi, rdx, r10, r8, r9] = std::array::from_fn(|index| args.get(index).copied().unwrap_or(0));
    user_regs_struct { rdi, rsi, rdx, r10, r8, r9, ..regs }
}

impl Tracee {
    pub(in crate::linux) fn new(tid: Pid) -> Result<Tracee, Error> {
        Ok(Tracee::with_registers(tid, ptrace::getregs(tid)?))
    }

    pub(super) fn with_registers(tid: Pid, regs: user_regs_struct) -> Tracee {
        Tracee { tid, regs, dirty: false, at_entry: false, has_executed: false, breakpoints: Vec::new() }
    }

    /// Continues in a restored copy of its thread.
    pub(in crate::linux) fn move_to(&mut self, tid: Pid) {
        self.tid = tid;
        self.breakpoints.clear();
    }

    pub(in crate::linux) fn set_breakpoints(
        &mut self,
        addresses: impl Iterator<Item = u64> + Clone,
    ) -> Result<(), Error> {
        if !addresses.clone().eq(self.breakpoints.iter().copied()) {
            self.breakpoints = addresses.collect();
            debug_registers::set(self.tid, &self.breakpoints)?;
        }
        Ok(())
    }

    pub(super) fn breakpoints(&self) -> &[u64] {
        &self.breakpoints
    }

    pub(super) fn has_breakpoint(&self, address: u64) -> bool {
        self.breakpoints.contains(&address)
    }

    /// Returns whether a hardware breakpoint has caused its `SIGTRAP`.
    pub(in crate::linux) fn is_at_breakpoint(&self) -> Result<bool, Error> {
        Ok(self.has_breakpoint(self.position()) && i32_at(&sys::signal_info(self.tid)?, 8) == libc::TRAP_HWBKPT)
    }

    pub(in crate::linux) fn memory(&self) -> Memory {
        Memory(self.tid)
    }

    pub(in crate::linux) fn wait(&self) -> Result<Stop, Error> {
        Ok(wait_any(self.tid)?.1)
    }

    pub(in crate::linux) fn wait_until_gone(&self) -> Result<ExitStatus, Error> {
        loop {
            if let Stop::Gone(status) = self.wait()? {
                return Ok(status);
            }
        }
    }

    /// Reads the registers after a stop.
    pub(in crate::linux) fn load(&mut self, stop: Stop) -> Result<(), Error> {
        (self.regs, self.dirty, self.at_entry) = (ptrace::getregs(self.tid)?, false, stop == Stop::Trap);
        Ok(())
    }

    pub(super) fn regs_mut(&mut self) -> &mut user_regs_struct {
        self.dirty = true;
        &mut self.regs
    }

    /// Returns the address of its next instruction.
    pub(in crate::linux) fn position(&self) -> u64 {
        self.regs.rip
    }

    /// Returns the address of its thread-local storage.
    pub(in crate::linux) fn thread_pointer(&self) -> u64 {
        self.regs.fs_base
    }

    pub(in crate::linux) fn set_position(&mut self, address: u64) {
        self.regs_mut().rip = address;
    }

    /// Returns the address of the breakpoint instruction that it has just executed.
    pub(in crate::linux) fn breakpoint(&self) -> u64 {
        self.regs.rip.wrapping_sub(1)
    }

    /// Returns an address in the call that has entered its function just now.
    pub(in crate::linux) fn call_site(&self) -> u64 {
        self.memory().read_words(self.regs.rsp).map_or(0, |[address]| address.wrapping_sub(1))
    }

    /// Returns the number of the trapped system call.
    pub(in crate::linux) fn number(&self) -> u64 {
        self.regs.orig_rax
    }

    pub(in crate::linux) fn args(&self) -> [u64; 6] {
        let regs = &self.regs;
        [regs.rdi, regs.rsi, regs.rdx, regs.r10, regs.r8, regs.r9]
    }

    /// Writes the registers back, if they have changed.
    pub(in crate::linux) fn store(&mut self) -> Result<(), Error> {
        if std::mem::take(&mut self.dirty) {
            ptrace::setregs(self.tid, self.regs)?;
        }
        Ok(())
    }

    pub(in crate::linux) fn resume(&mut self, signal: i32) -> Result<(), Error> {
        self.store()?;
        self.at_entry = false;
        Ok(sys::resume(self.tid, signal)?)
    }

    /// Sets the result of the trapped system call. It is skipped, unless it has been executed.
    pub(in crate::linux) fn finish(&mut self, result: i64) {
        if self.at_entry {
            self.regs.orig_rax = u64::MAX;
        }
        self.regs_mut().rax = result as u64;
    }

    /// Makes the thread execute the trapped system call again when it resumes.
    pub(in crate::linux) fn rewind(&mut self) {
        let regs = self.regs_mut();
        (regs.rax, regs.orig_rax, regs.rip) = (regs.orig_rax, u64::MAX, regs.rip - 2);
    }

    /// Returns to the trap of the present system call. All signals must be blocked.
    fn reenter(&mut self) -> Result<(), Error> {
        self.rewind();
        loop {
            self.resume(0)?;
            match self.wait()? {
                Stop::Trap => return self.load(Stop::Trap),
                Stop::Interrupted => {} // `SIGCONT` causes this stop.
                other => return Err(other.unexpected()),
            }
        }
    }

    /// Makes the real thread leave its trap, so that calls can be injected.
    pub(in crate::linux) fn step_aside(&self) -> Result<(), Error> {
        if self.at_entry {
            ptrace::setregs(self.tid, user_regs_struct { orig_rax: u64::MAX, ..self.regs })?;
            self.complete()?;
        }
        Ok(())
    }

    /// Gives the real thread this state, after injected calls. All signals must be blocked.
    pub(in crate::linux) fn reinstate(&mut self) -> Result<(), Error> {
        self.dirty = true;
        if std::mem::take(&mut self.at_entry) && self.regs.orig_rax != u64::MAX { self.reenter() } else { Ok(()) }
    }

    /// Lets [`execute`](Tracee::execute) treat the thread as if it were at a trap, wherever it has
    /// stopped. Returns the state for [`end_detour`](Tracee::end_detour).
    pub(in crate::linux) fn begin_detour(&mut self) -> Tracee {
        let own = self.clone();
        // The filter always traps this call.
        (self.regs.orig_rax, self.regs.rip) = (Sysno::io_uring_enter as u64, SYSCALL_ADDRESS + 2);
        self.has_executed = false;
        own
    }

    pub(in crate::linux) fn end_detour(&mut self, own: Tracee) -> Result<(), Error> {
        if std::mem::replace(self, own).has_executed {
            let mask = sys::swap_signal_mask(self.tid, |_| u64::MAX)?;
            self.reinstate()?;
            sys::swap_signal_mask(self.tid, |_| mask)?;
        }
        Ok(())
    }

    pub(in crate::linux) fn set_args(&mut self, args: &[u64]) {
        *self.regs_mut() = with_args(self.regs, args);
    }

    /// Lets the kernel begin a system call in place of the trapped one. The caller waits.
    pub(in crate::linux) fn begin(&mut self, number: Sysno, args: &[u64]) -> Result<(), Error> {
        if !self.at_entry {
            let mask = sys::swap_signal_mask(self.tid, |_| u64::MAX)?;
            self.reenter()?;
            sys::swap_signal_mask(self.tid, |_| mask)?;
        }
        if (number.id() as u64, args) != (self.regs.orig_rax, &self.args()[..]) {
            ptrace::setregs(self.tid, user_regs_struct { orig_rax: number.id() as u64, ..with_args(self.regs, args) })?;
        }
        (self.at_entry, self.has_executed) = (false, true);
        Ok(ptrace::syscall(self.tid, None)?)
    }

    /// Returns the result of the system call that the thread is leaving.
    pub(in crate::linux) fn result(&self) -> Result<i64, Error> {
        Ok(ptrace::read_user(self.tid, offset_of!(user_regs_struct, rax) as ptrace::AddressType)?)
    }

    /// Runs the thread to the end of its system call.
    pub(in crate::linux) fn complete(&self) -> Result<i64, Error> {
        ptrace::syscall(self.tid, None)?;
        self.await_result()
    }

    fn await_result(&self) -> Result<i64, Error> {
        match self.wait()? {
            Stop::Syscall => self.result(),
            other => Err(other.unexpected()),
        }
    }

    /// Executes a system call in place of the trapped one. [`finish`](Tracee::finish) must follow.
    pub(in crate::linux) fn execute(&mut self, number: Sysno, args: &[u64]) -> Result<i64, Error> {
        self.begin(number, args)?;
        self.await_result()
    }

    /// Overwrites the next instruction with `syscall`. Returns the word to restore.
    pub(in crate::linux) fn plant_syscall(&self) -> Result<i64, Error> {
        let original = ptrace::read(self.tid, self.regs.rip as ptrace::AddressType)?;
        self.patch(original & !0xffff | i64::from(SYSCALL))?;
        Ok(original)
    }

    pub(in crate::linux) fn patch(&self, word: i64) -> Result<(), Error> {
        Ok(ptrace::write(self.tid, self.regs.rip as ptrace::AddressType, word)?)
    }

    /// Makes a thread at a planted `syscall` execute a system call, until it ends or reports an
    /// event. Its signals must be blocked.
    pub(in crate::linux) fn inject_until_event(&mut self, number: Sysno, args: &[u64]) -> Result<Stop, Error> {
        let regs = user_regs_struct { rax: number.id() as u64, orig_rax: u64::MAX, ..with_args(self.regs, args) };
        ptrace::setregs(self.tid, regs)?;
        self.dirty = true;
        let mut entered = false;
        loop {
            ptrace::syscall(self.tid, None)?;
            match self.wait()? {
                Stop::Syscall if !entered => entered = true,
                Stop::Trap | Stop::Interrupted | Stop::Signal(libc::SIGSTOP) => {}
                stop => return Ok(stop),
            }
        }
    }

    /// Like [`inject_until_event`](Tracee::inject_until_event), for a call that must succeed.
    pub(in crate::linux) fn inject(&mut self, number: Sysno, args: &[u64]) -> Result<u64, Error> {
        match self.inject_until_event(number, args)? {
            Stop::Syscall => match self.result()? {
                error @ -4095..0 => Err(Error(format!("{number} failed: {}", Errno::from_raw(-error as i32).desc()))),
                result => Ok(result as u64),
            },
            other => Err(other.unexpected()),
        }
    }
}

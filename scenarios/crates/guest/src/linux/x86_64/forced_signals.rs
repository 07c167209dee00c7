//! Hides the signals with which the supervisor emulates instructions and implements breakpoints.
//!
//! The host's kernel forces such a signal on a thread that has blocked it: it unblocks the signal,
//! resets the action of the whole process, and keeps no record of either. The supervisor therefore
//! keeps the guest's actions for these signals, and the host's kernel always has a handler. A
//! missing handler then proves that the signal was blocked.

use nix::libc::{self, SIGSEGV, SIGTRAP};
use syscalls::Sysno;

use super::remote;
use super::tracee::Tracee;
use super::vdso::{SCRATCH_ADDRESS, SYSCALL_ADDRESS};
use crate::Error;
use crate::linux::tracing::memory::to_bytes;
use crate::linux::tracing::signals::bit;
use crate::linux::tracing::status::{Status, caught_signals};
use crate::linux::tracing::stop::Stop;
use crate::linux::tracing::sys;
use crate::model::abi::EFAULT;

pub(in crate::linux) const FORCED: [i32; 2] = [SIGSEGV, SIGTRAP];

/// The flags that Linux keeps of an action.
const KNOWN_FLAGS: u64 = 0xdc00_0807;

const RESET_HANDLER: u64 = libc::SA_RESETHAND as u32 as u64;

/// The kernel's `struct sigaction`.
#[derive(Clone, Copy, Default)]
struct Action {
    handler: u64,
    flags: u64,
    restorer: u64,
    mask: u64,
}

impl Action {
    fn new([handler, flags, restorer, mask]: [u64; 4]) -> Action {
        Action {
            handler,
            flags: flags & KNOWN_FLAGS,
            restorer,
            mask: mask & !(bit(libc::SIGKILL) | bit(libc::SIGSTOP)),
        }
    }

    fn bytes(self) -> Vec<u8> {
        to_bytes(&[self.handler, self.flags, self.restorer, self.mask])
    }

    fn is_ignored(self) -> bool {
        self.handler == libc::SIG_IGN as u64
    }

    fn has_handler(self) -> bool {
        self.handler != libc::SIG_DFL as u64 && !self.is_ignored()
    }

    /// Returns the action for the host's kernel. The substitute for a handler never runs.
    fn on_host(self) -> Action {
        let handler = if self.has_handler() { self.handler } else { SYSCALL_ADDRESS };
        Action { handler, flags: self.flags & !RESET_HANDLER, ..self }
    }
}

/// The actions of a process for the [`FORCED`] signals.
#[derive(Clone, Copy, Default)]
pub(in crate::linux) struct ForcedActions([Action; 2]);

fn index_of(signal: i32) -> Option<usize> {
    FORCED.iter().position(|&forced| forced == signal)
}

fn install(tracee: &mut Tracee, actions: &[(i32, Action)]) -> Result<(), Error> {
    remote::borrow(tracee, |remote| {
        for (signal, action) in actions {
            remote.call(Sysno::rt_sigaction, &[*signal as u64, remote.put(&action.bytes())?, 0, 8])?;
        }
        Ok(())
    })
}

impl ForcedActions {
    /// Removes the handlers, as the host's kernel has just done in `execve` or `clone3`.
    pub(in crate::linux) fn clear_handlers(&mut self, tracee: &mut Tracee) -> Result<(), Error> {
        for action in &mut self.0 {
            *action = Action { handler: if action.is_ignored() { action.handler } else { 0 }, ..Action::default() };
        }
        install(tracee, &[0, 1].map(|index| (FORCED[index], self.0[index].on_host())))
    }

    /// Executes the trapped call, if it is `rt_sigaction` for a forced signal. Returns whether.
    pub(super) fn intercept(&mut self, tracee: &mut Tracee) -> Result<bool, Error> {
        let [signal, new, old, size, ..] = tracee.args();
        let Some(index) = index_of(signal as i32).filter(|_| tracee.number() == Sysno::rt_sigaction as u64) else {
            return Ok(false);
        };
        let (memory, previous) = (tracee.memory(), self.0[index]);
        let result = match (new != 0).then(|| memory.read_words(new).map(Action::new)).transpose() {
            _ if size != 8 => -i64::from(libc::EINVAL),
            Err(_) => -i64::from(EFAULT.0),
            Ok(None) => 0,
            Ok(Some(action)) => {
                self.0[index] = action;
                let _ = memory.write(SCRATCH_ADDRESS, &action.on_host().bytes()); // Else the call fails.
                tracee.execute(Sysno::rt_sigaction, &[signal, SCRATCH_ADDRESS, 0, size])?
            }
        };
        let is_unwritable = result == 0 && memory.write_optional(old, &previous.bytes()).is_err();
        tracee.finish(if is_unwritable { -i64::from(EFAULT.0) } else { result });
        Ok(true)
    }

    /// Undoes the side effects of a forced signal that the thread will not take.
    pub(in crate::linux) fn conceal(&self, tracee: &mut Tracee, signal: i32) -> Result<(), Error> {
        let Some(index) = index_of(signal) else { return Ok(()) };
        if caught_signals(tracee.tid)? & bit(signal) == 0 {
            install(tracee, &[(signal, self.0[index].on_host())])?;
            sys::swap_signal_mask(tracee.tid, |mask| mask | bit(signal))?;
        }
        Ok(())
    }

    /// Returns the status of a thread, with the guest's actions.
    pub(in crate::linux) fn correct(&self, status: Status) -> Status {
        let (mut caught, mut ignored) = (status.signals("SigCgt"), status.signals("SigIgn"));
        for (signal, action) in FORCED.into_iter().zip(self.0) {
            // Without a handler on the host, the thread has faulted with the signal blocked.
            if !action.has_handler() && caught & bit(signal) != 0 {
                caught &= !bit(signal);
                ignored |= if action.is_ignored() { bit(signal) } else { 0 };
            }
        }
        status.with_signals("SigCgt", caught).with_signals("SigIgn", ignored)
    }

    /// Notes that a thread survives a signal. Returns the signal to resume it with.
    pub(in crate::linux) fn deliver(&mut self, signal: i32) -> i32 {
        let Some(action) = index_of(signal).map(|index| &mut self.0[index]) else { return signal };
        if !action.has_handler() {
            return 0;
        } else if action.flags & RESET_HANDLER != 0 {
            action.handler = libc::SIG_DFL as u64;
        }
        signal
    }
}

/// Kills the process of a thread that is about to take a fatal signal. The caller waits.
pub(in crate::linux) fn die(tracee: &mut Tracee, signal: i32) -> Result<(), Error> {
    if FORCED.contains(&signal) {
        // The injected call discards the signal, so it is sent again.
        install(tracee, &[(signal, Action::default())])?;
        sys::swap_signal_mask(tracee.tid, |_| !bit(signal))?;
        tracee.resume(signal)?;
        match tracee.wait()? {
            Stop::Signal(again) if again == signal => {}
            other => return Err(other.unexpected()),
        }
    }
    tracee.resume(signal)
}

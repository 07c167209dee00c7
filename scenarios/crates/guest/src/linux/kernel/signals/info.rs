//! Replaces the host's values in the `siginfo` of a signal, at the moment that a thread takes it.

use nix::libc;

use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::state::timers::Expiry;
use crate::linux::state::usage::TICK;
use crate::linux::tracing::memory::i32_at;
use crate::model::scheduler::Tid;

/// The size of `siginfo_t` and of `signalfd_siginfo`.
pub(in crate::linux) const SIZE: usize = 128;

/// Offsets in `siginfo_t`.
pub(in crate::linux) const CODE: usize = 8;
const PID: usize = 16;
const UID: usize = 20;

/// The offsets of the fields whose place differs between the two structures.
pub(in crate::linux) struct Layout {
    pid: usize,
    uid: usize,
    status: usize,
    times: usize,
    timer: usize,
    overrun: usize,
    integer: usize,
    pointer: usize,
}

pub(in crate::linux) const SIGINFO: Layout =
    Layout { pid: PID, uid: UID, status: 24, times: 32, timer: 16, overrun: 20, integer: 24, pointer: 24 };
pub(in crate::linux) const SIGNALFD: Layout =
    Layout { pid: 12, uid: 16, status: 40, times: 56, timer: 24, overrun: 32, integer: 44, pointer: 48 };

/// Returns the sender in a `siginfo_t`, unless the kernel has generated the signal.
pub(super) fn sender(info: &[u8]) -> Option<Tid> {
    (i32_at(info, CODE) <= libc::SI_USER).then(|| i32_at(info, PID))
}

impl Kernel {
    pub(in crate::linux) fn correct_info(&mut self, tid: Tid, info: &mut [u8], layout: &Layout) -> Result<(), Error> {
        let [signal, mut code, mut sender] = [0, CODE, layout.pid].map(|offset| i32_at(info, offset));
        sender = self.shown_id(sender);
        let mut put = |offset: usize, bytes: &[u8]| info[offset..][..bytes.len()].copy_from_slice(bytes);
        let (pid, is_sent) = (self.threads[&tid].process, [libc::SI_USER, libc::SI_TKILL].contains(&code));
        let change = self.process(pid).child_change.take_if(|_| signal == libc::SIGCHLD);
        // The supervisor has no id in the machine.
        if is_sent && sender == 0 {
            put(layout.uid, &[0; 4]);
            match (self.take_expiry(tid, signal, code == libc::SI_TKILL)?, change) {
                (Some(Expiry::Posix { id, overrun, value }), _) => {
                    code = libc::SI_TIMER;
                    put(layout.timer, &id.to_le_bytes());
                    put(layout.overrun, &overrun.to_le_bytes());
                    put(layout.integer, &value.to_le_bytes()[..4]);
                    put(layout.pointer, &value.to_le_bytes());
                }
                (Some(Expiry::Interval), _) => code = libc::SI_KERNEL,
                (None, Some(change)) => {
                    (code, sender) = (change.code, change.pid);
                    put(layout.status, &change.status.to_le_bytes());
                }
                (None, None) if signal == libc::SIGPIPE => (code, sender) = (libc::SI_USER, pid),
                (None, None) => {}
            }
            put(CODE, &code.to_le_bytes());
        }
        let is_of_child = signal == libc::SIGCHLD && (libc::CLD_EXITED..=libc::CLD_CONTINUED).contains(&code);
        if sender != 0 && (is_sent || is_of_child) {
            let account = self.account_of(pid, sender);
            put(layout.pid, &sender.to_le_bytes());
            put(layout.uid, &account.user.to_le_bytes());
            if is_of_child {
                put(layout.times, &[account.cpu_time / TICK, 0].map(u64::to_le_bytes).concat());
            }
        }
        Ok(())
    }
}

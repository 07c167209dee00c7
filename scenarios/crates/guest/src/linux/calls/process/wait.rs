//! Waits for children.

use nix::libc::{self, __WALL, __WCLONE, __WNOTHREAD, WCONTINUED, WEXITED, WNOHANG, WNOWAIT, WSTOPPED};

use crate::linux::calls::time::usage::rusage;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, OK, OnSignal, Outcome, Pointer, Reply, count, fail};
use crate::linux::state::family::{Membership, StateChange};
use crate::model::abi::{EAGAIN, ECHILD, EINVAL, ESRCH, Result};
use crate::model::scheduler::{Tid, Until};

const BLOCK: Reply = Ok(Outcome::Block(Until::Notified, OnSignal::Restart));

const WAIT4_OPTIONS: i32 = WNOHANG | WSTOPPED | WCONTINUED | __WNOTHREAD | __WCLONE | __WALL;

/// The children that a call waits for.
#[derive(Clone, Copy)]
enum Children {
    All,
    One(Tid),
    /// Those in a process group, or in the caller's with 0.
    Group(Tid),
}

/// Returns the option that selects a change, and the status that `wait4` reports for it.
fn encode(change: StateChange) -> (i32, i32) {
    match change.code {
        libc::CLD_EXITED => (WEXITED, change.status << 8),
        libc::CLD_STOPPED => (WSTOPPED, change.status << 8 | 0x7f),
        libc::CLD_CONTINUED => (WCONTINUED, 0xffff),
        _ => (WEXITED, change.status),
    }
}

impl Kernel {
    pub(in crate::linux) fn wait4(
        &mut self,
        call: &Call,
        pid: Tid,
        status: Pointer,
        options: i32,
        usage: Pointer,
    ) -> Reply {
        let children = match pid {
            _ if options & !WAIT4_OPTIONS != 0 => return fail(EINVAL),
            -1 => Children::All,
            1.. => Children::One(pid),
            _ => Children::Group(pid.checked_neg().ok_or(ESRCH)?),
        };
        let Some(change) = self.find_change(call, children, options | WEXITED)? else {
            return if options & WNOHANG == 0 { BLOCK } else { OK };
        };
        self.collect(call, change.pid, options, usage)?;
        call.memory.write_optional(status, &encode(change).1.to_le_bytes())?;
        count(change.pid as usize)
    }

    pub(in crate::linux) fn waitid(
        &mut self,
        call: &Call,
        kind: u32,
        id: i32,
        info: Pointer,
        options: i32,
        usage: Pointer,
    ) -> Reply {
        if options & !(WAIT4_OPTIONS | WEXITED | WNOWAIT) != 0 || options & (WEXITED | WSTOPPED | WCONTINUED) == 0 {
            return fail(EINVAL);
        }
        let children = match (kind, id) {
            (libc::P_ALL, _) => Children::All,
            (libc::P_PID, 1..) => Children::One(id),
            (libc::P_PIDFD, 0..) => Children::One(self.pidfd(call, id)?.pid),
            (libc::P_PGID, 0..) => Children::Group(id),
            _ => return fail(EINVAL),
        };
        // The fields of `siginfo_t`, up to the status.
        let store = |fields: [i32; 7]| call.memory.write_optional(info, &fields.map(i32::to_le_bytes).concat());
        // Linux reports a bad address last, after it has reaped a child.
        let cleared = store([0; 7]);
        let nonblocking = kind == libc::P_PIDFD && self.file(call, id).is_some_and(|file| file.nonblocking.get());
        let found = self.find_change(call, children, options).or_else(|error| cleared.and(Err(error)))?;
        let StateChange { pid, code, status } = match found {
            Some(change) => change,
            None if options & WNOHANG == 0 && !nonblocking => return BLOCK,
            None => {
                cleared?;
                return if options & WNOHANG == 0 { fail(EAGAIN) } else { OK };
            }
        };
        let user = self.account_of(call.process, pid).user as i32;
        self.collect(call, pid, options, usage)?;
        store([libc::SIGCHLD, 0, code, 0, pid, user, status])?;
        OK
    }

    /// Returns the change of the oldest child that has one. Fails if no child can ever have one.
    fn find_change(&self, call: &Call, children: Children, options: i32) -> Result<Option<StateChange>> {
        let caller = &self.processes[&call.process];
        let is_wanted = |pid: Tid, membership: Membership, exit_signal: i32| {
            let has_kind = options & __WALL != 0 || (exit_signal != libc::SIGCHLD) == (options & __WCLONE != 0);
            has_kind
                && match children {
                    Children::All => true,
                    Children::One(wanted) => pid == wanted,
                    Children::Group(0) => membership.group == caller.membership.group,
                    Children::Group(group) => membership.group == group,
                }
        };
        let mut changes = Vec::new();
        for (&pid, child) in self.processes.iter().filter(|(_, child)| child.parent == call.process) {
            changes.extend(is_wanted(pid, child.membership, child.exit_signal).then_some(child.unreported));
        }
        for (&pid, child) in caller.zombies.iter().filter(|_| options & WEXITED != 0) {
            let exit = Some(StateChange::exit(pid, child.status));
            changes.extend(is_wanted(pid, child.membership, child.exit_signal).then_some(exit));
        }
        if changes.is_empty() {
            return Err(ECHILD);
        }
        Ok(changes
            .into_iter()
            .flatten()
            .filter(|&change| options & encode(change).0 != 0)
            .min_by_key(|change| change.pid))
    }

    /// Consumes the change of a child, and reports its resource usage.
    fn collect(&mut self, call: &Call, child: Tid, options: i32, usage: Pointer) -> Result<()> {
        let (account, parent) = (self.account_of(call.process, child), self.process(call.process));
        let total = account.cpu_time + account.children_cpu_time;
        if options & WNOWAIT == 0 {
            match parent.zombies.remove(&child) {
                Some(_) => parent.children_cpu_time += total,
                None => self.process(child).unreported = None,
            }
        }
        call.memory.write_optional(usage, &rusage(total))
    }
}

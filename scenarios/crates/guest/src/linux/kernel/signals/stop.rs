//! Stops and continues processes. The host's kernel takes no part: the scheduler just does not
//! select the threads of a stopped process.

use nix::libc;

use super::STOPPING;
use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::state::family::StateChange;
use crate::linux::tracing::signals::bit;
use crate::linux::tracing::status::Status;
use crate::model::scheduler::Tid;

impl Kernel {
    /// Applies the effects that a signal has as soon as it is sent. Returns whether it must also
    /// become pending.
    pub(in crate::linux) fn prepare_signal(
        &mut self,
        pid: Tid,
        thread: Option<Tid>,
        signal: i32,
    ) -> Result<bool, Error> {
        if signal == libc::SIGKILL {
            return self.kill_process(pid).map(|()| false);
        } else if (STOPPING | bit(libc::SIGCONT)) & bit(signal) == 0 {
            return Ok(true);
        }
        let status = Status::of(self.threads[&thread.unwrap_or(pid)].tracee.tid)?;
        let is_in = |set| status.signals(set) & bit(signal) != 0;
        let becomes_pending = is_in("SigCgt") || is_in("SigBlk");
        if signal == libc::SIGCONT || !(becomes_pending || is_in("SigIgn")) {
            self.change_state(pid, signal)?;
        }
        Ok(becomes_pending)
    }

    pub(super) fn change_state(&mut self, pid: Tid, signal: i32) -> Result<(), Error> {
        let stops = signal != libc::SIGCONT;
        let change =
            StateChange { pid, code: if stops { libc::CLD_STOPPED } else { libc::CLD_CONTINUED }, status: signal };
        if self.process(pid).is_stopped == stops || (stops && signal != libc::SIGSTOP && self.is_in_orphaned_group(pid))
        {
            return Ok(());
        }
        self.threads_of(pid).into_iter().for_each(|tid| self.scheduler.set_suspended(tid, stops));
        self.scheduler.notify();
        let process = self.process(pid);
        (process.is_stopped, process.unreported) = (stops, Some(change));
        let parent = process.parent;
        let is_told = self.processes.get(&parent).is_some_and(|parent| !parent.child_action.skips_stops);
        if is_told { self.notify_parent(parent, change) } else { Ok(()) }
    }

    /// Sends `SIGCHLD`. If one is pending already, that keeps its information.
    pub(in crate::linux) fn notify_parent(&mut self, parent: Tid, change: StateChange) -> Result<(), Error> {
        let process = self.process(parent);
        if process.child_action.is_ignored {
            return Ok(());
        } else if process.child_change.is_none()
            || Status::of(process.host)?.signals("ShdPnd") & bit(libc::SIGCHLD) == 0
        {
            process.child_change = Some(change);
        }
        self.raise(parent, None, libc::SIGCHLD)
    }

    /// Returns whether no member of a process's group has a parent elsewhere in its session.
    fn is_in_orphaned_group(&self, pid: Tid) -> bool {
        let own = self.processes[&pid].membership;
        let members = self.processes.values().filter(|process| process.membership == own);
        let mut parents = members.filter_map(|process| Some(self.processes.get(&process.parent)?.membership));
        parents.all(|parent| parent.group == own.group || parent.session != own.session)
    }
}

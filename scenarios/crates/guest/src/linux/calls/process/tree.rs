//! Parents, process groups and sessions.
//!
//! The supervisor keeps them, because a process that is restored from a snapshot can neither choose
//! its parent nor join a session. On the host, every process is a child of `init`. The host follows
//! the groups and sessions as far as it can, for the sake of terminals.

use nix::libc;
use syscalls::Sysno;

use crate::Error;
use crate::linux::kernel::{INIT, Kernel};
use crate::linux::state::call::{Call, OK, Outcome, Reply, fail};
use crate::linux::state::family::{Membership, StateChange, Zombie};
use crate::linux::x86_64::remote;
use crate::model::abi::{EACCES, EINVAL, EPERM, ESRCH, Result};
use crate::model::scheduler::Tid;

impl Kernel {
    pub(in crate::linux) fn zombies(&self) -> impl Iterator<Item = (&Tid, &Zombie)> {
        self.processes.values().flat_map(|process| &process.zombies)
    }

    /// Looks up a thread, a zombie or `init`.
    pub(in crate::linux) fn membership(&self, tid: Tid) -> Result<Membership> {
        match self.threads.get(&tid) {
            Some(thread) => Ok(self.processes[&thread.process].membership),
            None if tid == INIT => Ok(Membership::led_by(INIT)),
            None => self.zombies().find(|(pid, _)| **pid == tid).map(|(_, zombie)| zombie.membership).ok_or(ESRCH),
        }
    }

    fn memberships(&self) -> impl Iterator<Item = Membership> {
        let running = self.processes.values().map(|process| process.membership);
        running.chain(self.zombies().map(|(_, zombie)| zombie.membership))
    }

    /// Returns the running members of a process group, of which 0 stands for the caller's.
    pub(in crate::linux) fn process_group(&self, call: &Call, group: Tid) -> Vec<Tid> {
        let group = if group == 0 { self.processes[&call.process].membership.group } else { group };
        self.processes.iter().filter(|(_, process)| process.membership.group == group).map(|(pid, _)| *pid).collect()
    }

    /// Hands an exited child to its parent, unless that is `init`.
    pub(in crate::linux) fn bury(&mut self, parent: Tid, pid: Tid, zombie: Zombie) -> std::result::Result<(), Error> {
        let Some(process) = self.processes.get_mut(&parent) else { return Ok(()) };
        let (signal, action, change) =
            (zombie.exit_signal, process.child_action, StateChange::exit(pid, zombie.status));
        if signal != libc::SIGCHLD || !(action.is_ignored || action.skips_zombies) {
            process.zombies.insert(pid, zombie);
        }
        match signal {
            0 => Ok(()),
            libc::SIGCHLD => self.notify_parent(parent, change),
            _ => self.raise(parent, None, signal),
        }
    }

    pub(in crate::linux) fn getppid(&self, call: &Call) -> Reply {
        Ok(Outcome::Return(self.processes[&call.process].parent.into()))
    }

    pub(in crate::linux) fn getpgid(&self, call: &Call, pid: Tid) -> Reply {
        Ok(Outcome::Return(self.membership(if pid == 0 { call.tid } else { pid })?.group.into()))
    }

    pub(in crate::linux) fn getsid(&self, call: &Call, pid: Tid) -> Reply {
        Ok(Outcome::Return(self.membership(if pid == 0 { call.tid } else { pid })?.session.into()))
    }

    pub(in crate::linux) fn setsid(&mut self, call: &Call) -> Reply {
        if self.memberships().any(|other| other.group == call.process) {
            return fail(EPERM);
        }
        self.process(call.process).membership = Membership::led_by(call.process);
        self.thread(call.tid).tracee.execute(Sysno::setsid, &[])?;
        Ok(Outcome::Return(call.process.into()))
    }

    pub(in crate::linux) fn setpgid(&mut self, call: &Call, pid: Tid, group: Tid) -> Reply {
        let (pid, caller) = (if pid == 0 { call.process } else { pid }, &self.processes[&call.process]);
        let wanted = Membership { group: if group == 0 { pid } else { group }, ..caller.membership };
        if wanted.group < 0 || self.threads.get(&pid).is_some_and(|thread| thread.process != pid) {
            return fail(EINVAL);
        }
        let child = self.processes.get(&pid).filter(|process| process.parent == call.process);
        if pid != call.process && child.is_none() && !caller.zombies.contains_key(&pid) {
            return fail(ESRCH);
        } else if self.membership(pid)?.session != wanted.session {
            return fail(EPERM);
        } else if child.is_some_and(|child| child.has_executed) {
            return fail(EACCES);
        } else if wanted.session == pid || (wanted.group != pid && self.memberships().all(|other| other != wanted)) {
            return fail(EPERM);
        }
        if let Some(zombie) = self.process(call.process).zombies.get_mut(&pid) {
            zombie.membership = wanted;
            return OK;
        }
        self.process(pid).membership = wanted;
        let args = [0, self.real_id(wanted.group) as u64];
        if pid == call.process {
            self.thread(call.tid).tracee.execute(Sysno::setpgid, &args)?;
        } else if !self.thread(pid).frozen {
            remote::borrow(&mut self.thread(pid).tracee, |child| child.attempt(Sysno::setpgid, &args))?;
        }
        OK
    }
}

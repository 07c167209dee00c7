//! Starts and ends processes.

use std::fs;
use std::path::Path;

use nix::libc;

use super::{INIT, Kernel, NO_PROCESS};
use crate::linux::sandbox::apparmor;
use crate::linux::sandbox::boot::ProcessGuard;
use crate::linux::state::family::Zombie;
use crate::linux::state::task::Process;
use crate::linux::tracing::sys;
use crate::linux::x86_64::image;
use crate::model::scheduler::Tid;
use crate::{Error, ExitStatus};

impl Kernel {
    /// Prepares a new program, whose only thread is stopped in `execve`.
    pub(in crate::linux) fn after_exec(&mut self, pid: Tid) -> Result<(), Error> {
        self.data.forget_program(pid);
        let prepared = self.grant_privileges(pid).and_then(|is_privileged| self.prepare_image(pid, is_privileged));
        prepared.map_err(|error| apparmor::explain(self.processes[&pid].host, error))?;
        self.note_executable(pid)?;
        self.process(pid).loop_sites = self.processor.loops.sites_of(self.processes[&pid].host)?;
        self.forget_closed_files(pid);
        self.scheduler.wake(pid);
        self.end_vfork(pid)
    }

    /// Completes the `execve` in which the only thread of a process is stopped.
    fn prepare_image(&mut self, pid: Tid, is_privileged: bool) -> Result<(), Error> {
        let (user, group) = (&self.credentials(pid).user, &self.credentials(pid).group);
        let ids = [user.real, user.effective, group.real, group.effective];
        let (random, tracee) = (self.entropy(pid, 16), &mut self.thread(pid).tracee);
        self.process(pid).auxv = image::prepare(tracee, &random, ids, is_privileged)?;
        self.clear_signal_handlers(pid)
    }

    /// Follows the host's kernel, which has just removed the handlers of a process.
    pub(in crate::linux) fn clear_signal_handlers(&mut self, pid: Tid) -> Result<(), Error> {
        let (thread, process) = self.task(pid);
        process.forced_actions.clear_handlers(&mut thread.tracee)
    }

    /// Drops the files whose placeholders the kernel has closed.
    pub(in crate::linux) fn forget_closed_files(&mut self, pid: Tid) {
        let Process { host, files, .. } = self.process(pid);
        files.retain(|fd, _| Path::new(&format!("/proc/{host}/fd/{fd}")).is_symlink());
        let host = *host;
        self.files.forget_closed(pid, host);
        self.scheduler.notify();
    }

    fn end_vfork(&mut self, pid: Tid) -> Result<(), Error> {
        let parent = self.process(pid).vfork_parent.take();
        if let Some((tid, thread)) = parent.and_then(|tid| Some((tid, self.threads.get_mut(&tid)?))) {
            let result = thread.tracee.complete()?;
            thread.tracee.finish(result);
            thread.frozen = false;
            self.scheduler.wake(tid);
        }
        Ok(())
    }

    pub(in crate::linux) fn forget_thread(&mut self, tid: Tid) {
        self.threads.remove(&tid);
        self.ipc.forget_thread(tid);
        self.rings.forget_thread(tid);
        self.scheduler.set_suspended(tid, false);
        self.scheduler.remove(tid);
    }

    pub(in crate::linux) fn kill_process(&mut self, pid: Tid) -> Result<(), Error> {
        let Some(process) = self.processes.get(&pid) else { return Ok(()) };
        sys::send_signal(process.host, None, libc::SIGKILL)?;
        self.reap(pid)
    }

    /// Kills all processes without telling the models. Only a restore can follow.
    pub(in crate::linux) fn discard_processes(&mut self) {
        for &pid in self.processes.keys() {
            let threads = self.threads_of(pid).into_iter().filter_map(|tid| Some(self.threads.get(&tid)?.tracee.tid));
            drop(ProcessGuard(threads.collect()));
        }
        self.processes.clear();
        self.threads.clear();
        self.data.mapped.clear();
    }

    /// Waits for a process that is dying, and tells its parent.
    pub(in crate::linux) fn reap(&mut self, pid: Tid) -> Result<(), Error> {
        self.charge_turn();
        let Process { host, membership, exit_signal, .. } = self.processes[&pid];
        let (account, mut status, mut name) = (self.account_of(pid, pid), ExitStatus::Code(0), [0; 16]);
        name.iter_mut().zip(fs::read(format!("/proc/{host}/comm"))?).for_each(|(slot, byte)| *slot = byte);
        // The kernel reports the first thread last.
        for tid in self.threads_of(pid).into_iter().rev() {
            status = self.thread(tid).tracee.wait_until_gone()?;
            self.forget_thread(tid);
            self.report_exit(tid, status);
        }
        if let Some(feature) = self.refusals.on_exit(pid, status, self.time.now) {
            let name = String::from_utf8_lossy(&name);
            self.report_unsupported(name.trim_end_matches(['\0', '\n']), &feature);
        }
        self.sandbox.reap_orphans();
        self.end_vfork(pid)?;
        self.data.forget_program(pid);
        self.files.exit(pid);
        self.signal_timers.exit(pid);
        let Some(Process { parent, exited, zombies, .. }) = self.processes.remove(&pid) else { return Ok(()) };
        exited.set(true);
        self.scheduler.notify();
        self.wake_abandoned_futexes();
        if pid == INIT {
            self.real_init = INIT;
            return self.end_container();
        }
        let reaper = self.nearest_subreaper(parent);
        let mut signals = Vec::new();
        for (&orphan, process) in self.processes.iter_mut().filter(|(_, process)| process.parent == pid) {
            (process.parent, process.exit_signal) = (reaper, libc::SIGCHLD);
            signals.push((orphan, process.parent_death_signal));
        }
        for (orphan, zombie) in zombies {
            self.bury(reaper, orphan, Zombie { exit_signal: libc::SIGCHLD, ..zombie })?;
        }
        self.bury(parent, pid, Zombie { status, account, membership, exit_signal, name })?;
        signals
            .into_iter()
            .filter(|(_, signal)| *signal != 0)
            .try_for_each(|(orphan, signal)| self.raise(orphan, None, signal))
    }

    fn nearest_subreaper(&self, mut pid: Tid) -> Tid {
        while let Some(process) = self.processes.get(&pid).filter(|process| !process.is_subreaper) {
            pid = process.parent;
        }
        if pid == NO_PROCESS { INIT } else { pid }
    }
}

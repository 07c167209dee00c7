//! Starts and ends processes.

use std::fs;
use std::path::Path;

use nix::libc;
use shaketable_sim::rng::Stream;

use super::calls::process::limits;
use super::calls::process::settings::Settings;
use super::calls::process::tree::{Membership, Zombie};
use super::console::Console;
use super::kernel::{INIT, Kernel, NO_PROCESS, Process, Thread};
use super::status::Status;
use super::{filter, sys};
use crate::container::ProcessOptions;
use crate::model::scheduler::Tid;
use crate::{Command, Error, ExitStatus};

impl Kernel {
    pub(super) fn start_program(
        &mut self,
        command: &Command,
        entropy: Option<Stream>,
        options: &ProcessOptions,
    ) -> Result<(Tid, Console), Error> {
        let filter = filter::program(options.is_init).map_err(|error| Error(error.to_string()))?;
        let tracee = self.sandbox.spawn(command, &self.config.working_directory, &filter, options.has_null_input)?;
        let mut pid = Status::of(tracee.tid)?.guest_id("NSpid");
        if options.is_init {
            self.real_init = pid;
            pid = INIT;
        }
        // As with `docker exec`, the program is not the parent of a job.
        let parent = if self.config.container.process.is_init { NO_PROCESS } else { INIT };
        let (console, files) = Console::new();
        self.processes.insert(
            pid,
            Process::new(
                tracee.tid,
                parent,
                Membership::led_by(pid),
                (0..).zip(files).skip(options.has_null_input.into()).collect(),
                limits::of_program(&self.config),
            ),
        );
        self.threads.insert(pid, Thread::new(tracee, pid, Settings::of_program(&self.config), self.uptime()));
        self.process(pid).entropy = entropy;
        self.after_exec(pid).map(|()| (pid, console))
    }

    /// Prepares a new program, whose only thread is stopped in `execve`.
    pub(super) fn after_exec(&mut self, pid: Tid) -> Result<(), Error> {
        self.data.forget_program(pid);
        let is_privileged = self.grant_privileges(pid)?;
        self.prepare_image(pid, is_privileged)?;
        self.note_executable(pid)?;
        self.forget_closed_files(pid);
        self.scheduler.wake(pid);
        self.end_vfork(pid)
    }

    /// Drops the files whose placeholders the kernel has closed.
    pub(super) fn forget_closed_files(&mut self, pid: Tid) {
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

    pub(super) fn forget_thread(&mut self, tid: Tid) {
        self.threads.remove(&tid);
        self.ipc.forget_thread(tid);
        self.scheduler.set_suspended(tid, false);
        self.scheduler.remove(tid);
    }

    pub(super) fn kill_process(&mut self, pid: Tid) -> Result<(), Error> {
        let Some(process) = self.processes.get(&pid) else { return Ok(()) };
        sys::send_signal(process.host, None, libc::SIGKILL)?;
        self.reap(pid)
    }

    /// Waits for a process that is dying, and tells its parent.
    pub(super) fn reap(&mut self, pid: Tid) -> Result<(), Error> {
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
        self.sandbox.reap_orphans();
        self.end_vfork(pid)?;
        self.data.forget_program(pid);
        self.files.exit(pid);
        self.signal_timers.exit(pid);
        let Some(Process { parent, exited, zombies, .. }) = self.processes.remove(&pid) else { return Ok(()) };
        exited.set(true);
        self.network.note_change();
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

//! Starts programs and jobs under the filter of system calls.

use std::rc::Rc;

use shaketable_sim::base::rng::Stream;

use crate::linux::calls::filter;
use crate::linux::kernel::{INIT, Kernel, NO_PROCESS};
use crate::linux::sandbox::limits;
use crate::linux::sandbox::stdio::{HostTerminal, Stdio};
use crate::linux::state::console::{Console, RunningJob};
use crate::linux::state::family::Membership;
use crate::linux::state::settings::Settings;
use crate::linux::state::task::{Process, Thread};
use crate::linux::tracing::status::Status;
use crate::model::file::File;
use crate::model::scheduler::Tid;
use crate::{Command, Error, Job};

impl Kernel {
    /// Creates a process without simulated files. [`Kernel::begin_program`] must follow.
    pub(super) fn create_process(
        &mut self,
        command: &Command,
        is_init: bool,
        stdio: Stdio,
    ) -> Result<(Tid, Option<HostTerminal>), Error> {
        let filter = filter::program(&self.config, is_init).map_err(|error| Error(error.to_string()))?;
        let (tracee, terminal) = self.sandbox.spawn(command, &self.config.start_directory(), &filter, stdio)?;
        let mut pid = Status::of(tracee.tid)?.guest_id("NSpid");
        if is_init {
            self.real_init = pid;
            pid = INIT;
        }
        // As with `docker exec`, the program is not the parent of a job.
        let parent = if self.config.container.process.is_init { NO_PROCESS } else { INIT };
        let limits = limits::of_program(&self.config);
        self.processes.insert(pid, Process::new(tracee.tid, parent, Membership::led_by(pid), [].into(), limits));
        self.threads.insert(pid, Thread::new(tracee, pid, Settings::of_program(&self.config), self.uptime()));
        Ok((pid, terminal))
    }

    /// Gives a new process its standard streams, and lets it run.
    pub(super) fn begin_program(&mut self, pid: Tid, streams: [Rc<File>; 3], stdio: Stdio) -> Result<(), Error> {
        let first = usize::from(matches!(stdio, Stdio::NullInput));
        self.process(pid).files = (0..).zip(streams).skip(first).collect();
        self.after_exec(pid)
    }

    pub(super) fn start_program(&mut self, command: &Command) -> Result<(Tid, Console), Error> {
        let options = &self.config.container.process;
        let stdio = if options.has_null_input { Stdio::NullInput } else { Stdio::Pipes };
        let (pid, _) = self.create_process(command, options.is_init, stdio)?;
        let (console, streams) = Console::new();
        self.begin_program(pid, streams, stdio)?;
        Ok((pid, console))
    }

    pub(super) fn start_job(&mut self, command: &Command, entropy: Option<Stream>) -> Result<Job, Error> {
        let (pid, _) = self.create_process(command, false, Stdio::Pipes)?;
        self.process(pid).entropy = entropy;
        let (mut console, streams) = Console::new();
        self.begin_program(pid, streams, Stdio::Pipes)?;
        // Dropping the original writer closes the job's standard input.
        console.stdin = Console::new().0.stdin;
        Ok(self.add_job(RunningJob { leader: Some(pid), console, is_attached: false }))
    }

    pub(super) fn add_job(&mut self, mut running: RunningJob) -> Job {
        self.started_jobs += 1;
        let job = Job(self.started_jobs);
        if let Some(leader) = running.leader {
            self.process(leader).job = Some(job);
        }
        running.console.followed = self.config.container.follows_progress.then_some(job);
        self.jobs.insert(job, running);
        job
    }
}

//! Starts programs and jobs under the filter of system calls.

use shaketable_sim::rng::Stream;

use crate::container::ProcessOptions;
use crate::linux::calls::filter;
use crate::linux::kernel::{INIT, Kernel, NO_PROCESS};
use crate::linux::sandbox::limits;
use crate::linux::state::console::{Console, RunningJob};
use crate::linux::state::family::Membership;
use crate::linux::state::settings::Settings;
use crate::linux::state::task::{Process, Thread};
use crate::linux::tracing::status::Status;
use crate::model::scheduler::Tid;
use crate::{Command, Error, Job};

impl Kernel {
    pub(super) fn start_program(
        &mut self,
        command: &Command,
        entropy: Option<Stream>,
        options: &ProcessOptions,
    ) -> Result<(Tid, Console), Error> {
        let filter = filter::program(&self.config, options.is_init).map_err(|error| Error(error.to_string()))?;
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

    pub(super) fn start_job(&mut self, command: &Command, entropy: Option<Stream>) -> Result<Job, Error> {
        let (pid, mut console) = self.start_program(command, entropy, &ProcessOptions::default())?;
        // Dropping the original writer closes the job's standard input.
        console.stdin = Console::new().0.stdin;
        self.started_jobs += 1;
        let job = Job(self.started_jobs);
        self.process(pid).job = Some(job);
        self.jobs.insert(job, RunningJob { leader: Some(pid), console });
        Ok(job)
    }
}

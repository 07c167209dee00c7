//! The output and the exit of a machine's program, and of the jobs that run beside it.

use shaketable_sim::rng::Stream;

use super::console::Console;
use super::kernel::Kernel;
use crate::container::ProcessOptions;
use crate::model::duplicate::duplicate;
use crate::model::scheduler::Tid;
use crate::{Command, Error, ExitStatus, Job, Output};

/// A job that still has a process.
pub(super) struct RunningJob {
    /// Its first process, until that ends.
    leader: Option<Tid>,
    console: Console,
}

duplicate!(RunningJob: deep [console] clone [leader]);

impl RunningJob {
    fn drain(&mut self, job: Job, flush: bool, outputs: &mut Vec<Output>) -> u64 {
        let mut lines = Vec::new();
        let count = self.console.drain(flush, &mut lines);
        outputs.extend(lines.into_iter().map(|output| match output {
            Output::Stdout(line) | Output::Stderr(line) => Output::JobLine(job, line),
            other => other,
        }));
        count
    }
}

impl Kernel {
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

    pub(super) fn processes_of(&self, job: Job) -> Vec<Tid> {
        self.processes.iter().filter(|(_, process)| process.job == Some(job)).map(|(&pid, _)| pid).collect()
    }

    /// Moves records and complete lines to the outputs. Returns the number of new bytes.
    pub(super) fn drain_consoles(&mut self) -> u64 {
        let outputs = &mut self.outputs;
        let count = self.records.borrow_mut().drain(outputs) + self.console.drain(false, outputs);
        self.jobs.iter_mut().fold(count, |count, (&job, running)| count + running.drain(job, false, outputs))
    }

    /// Reports that a process is about to crash, unless its exit is reported anyway.
    pub(super) fn report_crash(&mut self, pid: Tid, status: ExitStatus) {
        let is_first = pid == self.main || self.jobs.values().any(|job| job.leader == Some(pid));
        if status.is_crash() && !is_first {
            let description = format!("{} {status}", self.describe_process(pid));
            self.outputs.push(Output::Crashed { description, job: self.processes[&pid].job });
        }
    }

    /// Reports the exit of a thread, if it was the first of the program or of a job.
    pub(super) fn report_exit(&mut self, tid: Tid, status: ExitStatus) {
        let Some(job) = self.processes.get(&tid).map(|process| process.job) else { return };
        self.close_files_at_exit(tid, status);
        if tid == self.main {
            self.console.drain(true, &mut self.outputs);
            self.outputs.push(Output::Exit(status));
        } else if let Some((job, mut running)) = job.and_then(|job| self.jobs.remove_entry(&job)) {
            let is_leader = running.leader.take_if(|leader| *leader == tid).is_some();
            let is_last = self.processes_of(job) == [tid];
            self.output_bytes += running.drain(job, is_leader || is_last, &mut self.outputs);
            self.outputs.extend(is_leader.then_some(Output::JobExit(job, status)));
            if !is_last {
                self.jobs.insert(job, running);
            }
        }
    }
}

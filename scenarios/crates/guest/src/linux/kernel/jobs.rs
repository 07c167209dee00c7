//! The output and the exit of a machine's program, and of the jobs that run beside it.

use super::Kernel;
use crate::model::scheduler::Tid;
use crate::{ExitStatus, Job, Output};

impl Kernel {
    pub(in crate::linux) fn processes_of(&self, job: Job) -> Vec<Tid> {
        self.processes.iter().filter(|(_, process)| process.job == Some(job)).map(|(&pid, _)| pid).collect()
    }

    /// Moves records and complete lines to the outputs. Returns the number of new bytes.
    pub(in crate::linux) fn drain_consoles(&mut self) -> u64 {
        let outputs = &mut self.outputs;
        let count = self.records.borrow_mut().drain(outputs) + self.console.drain(false, outputs);
        self.jobs.iter_mut().fold(count, |count, (&job, running)| count + running.drain(job, false, outputs))
    }

    /// Reports that a process is about to crash, unless its exit is reported anyway.
    pub(in crate::linux) fn report_crash(&mut self, pid: Tid, status: ExitStatus) {
        let is_first = pid == self.main || self.jobs.values().any(|job| job.leader == Some(pid));
        if status.is_crash() && !is_first {
            let description = format!("{} {status}", self.describe_process(pid));
            self.outputs.push(Output::Crashed { description, job: self.processes[&pid].job });
        }
    }

    /// Reports that a process needs a feature that the machine lacks. `need` includes the remedy.
    pub(in crate::linux) fn report_unsupported(&mut self, process: &str, need: &str) {
        self.outputs.push(Output::Unsupported(format!("`{process}` needs {need}")));
    }

    /// Reports the exit of a thread, if it was the first of the program or of a job.
    pub(in crate::linux) fn report_exit(&mut self, tid: Tid, status: ExitStatus) {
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

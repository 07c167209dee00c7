//! Describes threads and processes, with their stacks and their blocked calls.

use std::fs;

use nix::unistd::Pid;
use shaketable_sim::base::time::Instant;

use crate::linux::breakpoints::function_name;
use crate::linux::kernel::Kernel;
use crate::linux::x86_64::stack::backtrace;
use crate::model::scheduler::Tid;
use crate::{BlockedCall, Crash, CrashId, Error, Output, WaitingProcess, Waits};

pub(super) fn name(tid: Pid) -> String {
    let name = fs::read(format!("/proc/{tid}/comm")).unwrap_or_default();
    String::from_utf8_lossy(&name).trim_end().escape_debug().to_string()
}

pub(super) fn command_line(process: Pid) -> String {
    let command = fs::read(format!("/proc/{process}/cmdline")).unwrap_or_default();
    String::from_utf8_lossy(&command).replace('\0', " ").trim().to_owned()
}

impl Kernel {
    /// Returns the name and the id of a process.
    pub(in crate::linux) fn describe_process(&self, pid: Tid) -> String {
        format!("`{}` (process {pid})", name(self.processes[&pid].host))
    }

    fn describe_thread(&self, tid: Tid) -> String {
        let thread = &self.threads[&tid];
        format!("thread `{}` of {}", name(thread.tracee.tid), self.describe_process(thread.process))
    }

    fn stack(&self, tid: Tid) -> Vec<String> {
        backtrace(&self.threads[&tid].tracee, function_name)
    }

    /// Returns the error for a thread that is stuck. The stack follows the first line.
    pub(in crate::linux) fn busy_loop(&self, tid: Tid, symptom: &str) -> Error {
        let stack: String = self.stack(tid).iter().map(|frame| format!("\n  at {frame}")).collect();
        Error(format!("busy loop: {} {symptom}{stack}", self.describe_thread(tid)))
    }

    /// Reports the stack of a thread that is about to die. Returns whether it is held instead.
    pub(in crate::linux) fn report_fatal_signal(&mut self, tid: Tid) -> bool {
        let id = CrashId { process: self.threads[&tid].process, at: self.time.now };
        let crash = Crash { id, thread: self.describe_thread(tid), frames: self.stack(tid) };
        self.outputs.push(Output::FatalSignal(Box::new(crash)));
        let is_held = self.config.observe.held_crash == Some(id);
        if is_held {
            self.thread(tid).frozen = true;
            self.scheduler.remove(tid);
            self.ends_slice = true;
        }
        is_held
    }

    pub(in crate::linux) fn list_waits(&self) -> Waits {
        let processes = self.processes.iter().map(|(&id, process)| WaitingProcess {
            id,
            command: command_line(process.host),
            job: process.job,
            calls: self.threads_of(id).into_iter().filter_map(|tid| self.blocked_call(tid)).collect(),
        });
        Waits { processes: processes.collect(), connections: self.network.connections() }
    }

    fn blocked_call(&self, tid: Tid) -> Option<BlockedCall> {
        let call = self.threads.get(&tid)?.call.as_ref()?;
        let files = self.scheduler.awaited_files(tid)?;
        Some(BlockedCall {
            name: call.number.name(),
            since: Instant::nanos(call.since),
            has_timeout: call.deadline.is_some(),
            connections: files.iter().flat_map(|(file, _)| file.connections()).collect(),
        })
    }
}

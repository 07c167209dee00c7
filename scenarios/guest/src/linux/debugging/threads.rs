//! Describes threads and processes in messages.

use std::fs;

use nix::unistd::Pid;

use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::x86_64::stack::backtrace;
use crate::model::scheduler::Tid;

fn name(tid: Pid) -> String {
    let name = fs::read(format!("/proc/{tid}/comm")).unwrap_or_default();
    String::from_utf8_lossy(&name).trim_end().escape_debug().to_string()
}

impl Kernel {
    /// Returns the name and the id of a process.
    pub(in crate::linux) fn describe_process(&self, pid: Tid) -> String {
        format!("`{}` (process {pid})", name(self.processes[&pid].host))
    }

    /// Returns the error for a thread that is stuck. The stack follows the first line.
    pub(in crate::linux) fn busy_loop(&self, tid: Tid, symptom: &str) -> Error {
        let thread = &self.threads[&tid];
        let (name, process) = (name(thread.tracee.tid), self.describe_process(thread.process));
        Error(format!("busy loop: thread `{name}` of {process} {symptom}{}", backtrace(&thread.tracee)))
    }
}

//! Plants breakpoints in the code of processes, and handles their hits.

use nix::libc;
use syscalls::Sysno;

use crate::Error;
use crate::linux::breakpoints::sites::Fault;
use crate::linux::breakpoints::{Code, coverage};
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Outcome};
use crate::linux::tracing::memory::i32_at;
use crate::linux::tracing::sys;
use crate::linux::x86_64::voidstar;
use crate::model::scheduler::Tid;

/// The result of a `SIGTRAP`.
pub(in crate::linux) enum Hit {
    /// The signal is the program's own.
    Foreign,
    Continue,
    Stalled,
}

impl Kernel {
    /// Plants the breakpoints in code that is new, before a thread resumes.
    pub(in crate::linux) fn plant_breakpoints(&mut self, tid: Tid) -> Result<(), Error> {
        let needs_all_modules = self.is_preempting() || crate::coverage::is_enabled();
        if !needs_all_modules && !self.tracking.functions {
            return Ok(());
        }
        self.breakpoints.is_used = true;
        let (host, pid) = (self.threads[&tid].tracee.tid, self.threads[&tid].process);
        // The child of a `vfork` runs in its parent's memory.
        if self.process(pid).vfork_parent.is_some() {
            return Ok(());
        }
        // Test commands and health checks are not the system under test.
        if let Some(process) = self.processes.get_mut(&pid).filter(|one| self.tracking.functions && one.job.is_none()) {
            self.breakpoints.entries.watch(&mut process.code, host)?;
        }
        if !needs_all_modules {
            return Ok(());
        }
        self.process(pid).code.scan(host)?;
        self.watch_functions(tid)
    }

    /// Notes a system call after which a process may have other code.
    pub(in crate::linux) fn track_code(&mut self, call: &Call, outcome: &Outcome) {
        if !self.breakpoints.is_used {
            return;
        }
        self.breakpoints.fault.iter_mut().for_each(Fault::note_call);
        let Some(process) = self.processes.get_mut(&call.process) else { return };
        match call.number {
            Sysno::execve | Sysno::execveat if matches!(outcome, Outcome::Done) => process.code = Code::default(),
            // Mappings are not trapped, but a loader opens and closes a library before it runs.
            Sysno::open | Sysno::openat | Sysno::close => process.code.is_scanned = false,
            _ => {}
        }
    }

    /// Handles a thread that has stopped with `SIGTRAP`.
    pub(in crate::linux) fn hit_breakpoint(&mut self, tid: Tid) -> Result<Hit, Error> {
        let thread = &self.threads[&tid];
        let (host, pid, address) = (thread.tracee.tid, thread.process, thread.tracee.breakpoint());
        if !self.breakpoints.is_used || i32_at(&sys::signal_info(host)?, 8) != libc::SI_KERNEL {
            return Ok(Hit::Foreign);
        }
        let code = &mut self.processes.get_mut(&pid).expect("a thread has a process").code;
        let is_tracked = code.executable.as_ref().is_some_and(|module| module.range.contains(&address));
        if !is_tracked {
            code.scan(host)?;
        }
        if let Some(module) = code.executable.as_ref().filter(|_| is_tracked).or_else(|| code.module(address))
            && module.remove(host, address)?
        {
            coverage::note(module, address);
            if is_tracked {
                self.breakpoints.entries.note(module, address);
            }
            self.thread(tid).tracee.set_position(address);
            self.conceal_signal(tid, libc::SIGTRAP)?;
            self.preempt_at(tid, address)
        } else if voidstar::has_trapped(&self.threads[&tid].tracee) {
            self.conceal_signal(tid, libc::SIGTRAP)?;
            Ok(self.preempt_at_edge(tid))
        } else {
            Ok(Hit::Foreign)
        }
    }
}

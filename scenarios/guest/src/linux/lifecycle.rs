//! Starts and ends processes.

use std::path::Path;

use nix::libc;
use syscalls::Sysno;

use super::console::Console;
use super::kernel::{INIT, Kernel, Process, Thread};
use super::memory::to_bytes;
use super::status::Status;
use super::sys::{self, ARCH_SET_CPUID, PAGE};
use super::tracee::{Stop, Tracee};
use super::{cpuid, filter, vdso};
use crate::model::scheduler::Tid;
use crate::{Command, Error, Output};

/// The code segment of 64-bit programs.
const USER_CS: u64 = 0x33;

impl Kernel {
    pub(super) fn start_program(&mut self, command: &Command) -> Result<(), Error> {
        let filter = filter::program().map_err(|error| Error(error.to_string()))?;
        let tracee = self.sandbox.spawn(command, &self.config.working_directory, &filter)?;
        let (pid, (console, files)) = (Status::of(tracee.tid)?.guest_id("NSpid"), Console::new());
        (self.main, self.console) = (pid, console);
        self.processes.insert(pid, Process::new(tracee.tid, INIT, (0..).zip(files).collect(), Vec::new()));
        self.threads.insert(pid, Thread::new(tracee, pid, 0));
        self.after_exec(pid)
    }

    /// Prepares a new program, whose only thread is stopped in `execve`.
    pub(super) fn after_exec(&mut self, pid: Tid) -> Result<(), Error> {
        let (random, tracee) = (self.entropy(16), &mut self.thread(pid).tracee);
        tracee.complete()?;
        tracee.load(Stop::Syscall)?;
        if tracee.regs.cs != USER_CS {
            return Err(Error("32-bit programs are not supported".to_owned()));
        }
        map_clock_and_trap_instructions(tracee)?;
        let auxv = patch_auxiliary_vector(tracee, &random).map_err(|_| Error("cannot read a new stack".to_owned()))?;
        self.process(pid).auxv = auxv;
        self.note_executable(pid)?;
        self.forget_closed_files(pid);
        self.scheduler.wake(pid);
        self.end_vfork(pid)
    }

    /// Drops the files whose placeholders the kernel has closed.
    pub(super) fn forget_closed_files(&mut self, pid: Tid) {
        let Process { host, files, .. } = self.process(pid);
        files.retain(|fd, _| Path::new(&format!("/proc/{host}/fd/{fd}")).is_symlink());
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
        self.scheduler.remove(tid);
    }

    pub(super) fn kill_process(&mut self, pid: Tid) -> Result<(), Error> {
        let Some(process) = self.processes.get(&pid) else { return Ok(()) };
        sys::send_signal(process.host, None, libc::SIGKILL)?;
        self.reap(pid)
    }

    /// Waits for a process that is dying, and tells its parent.
    pub(super) fn reap(&mut self, pid: Tid) -> Result<(), Error> {
        // The kernel reports the first thread last.
        for tid in self.threads_of(pid).into_iter().rev() {
            let status = self.thread(tid).tracee.wait_until_gone()?;
            self.forget_thread(tid);
            if tid == self.main {
                self.console.drain(true, &mut self.outputs);
                self.outputs.push(Output::Exit(status));
            }
        }
        self.sandbox.reap_orphans();
        self.end_vfork(pid)?;
        let parent = self.processes.remove(&pid).map_or(INIT, |process| process.parent);
        self.scheduler.notify();
        while let Some((&orphan, process)) = self.processes.iter_mut().find(|(_, process)| process.parent == pid) {
            process.parent = INIT;
            if let signal @ 1.. = process.parent_death_signal {
                self.raise(orphan, None, signal)?;
            }
        }
        if self.processes.contains_key(&parent) { self.notice_signal(parent, None) } else { Ok(()) }
    }
}

fn map_clock_and_trap_instructions(tracee: &mut Tracee) -> Result<(), Error> {
    let mask = sys::swap_signal_mask(tracee.tid, |_| u64::MAX)?;
    let instruction = tracee.plant_syscall()?;
    let path = tracee.regs.rsp - 64;
    let _ = tracee.memory().write(path, format!("{}\0", vdso::PATH).as_bytes()); // Else `open` fails.
    let fd = tracee.inject(Sysno::open, &[path, libc::O_RDWR as u64])?;
    for (address, access, sharing) in [
        (vdso::LIBRARY_ADDRESS, libc::PROT_EXEC, libc::MAP_PRIVATE),
        (vdso::CLOCK_ADDRESS, libc::PROT_WRITE, libc::MAP_SHARED),
    ] {
        let (access, flags) = ((libc::PROT_READ | access) as u64, (libc::MAP_FIXED | sharing) as u64);
        tracee.inject(Sysno::mmap, &[address, PAGE as u64, access, flags, fd, address - vdso::LIBRARY_ADDRESS])?;
    }
    tracee.inject(Sysno::close, &[fd])?;
    tracee.inject(Sysno::prctl, &[libc::PR_SET_TSC as u64, libc::PR_TSC_SIGSEGV as u64])?;
    // Not every processor can trap `cpuid`. Only programs that use `rdrand` need it.
    let _ = tracee.inject(Sysno::arch_prctl, &[ARCH_SET_CPUID, 0]);
    tracee.patch(instruction)?;
    sys::swap_signal_mask(tracee.tid, |_| mask)?;
    Ok(())
}

/// Points a new program at our vDSO, and replaces its random bytes. Returns the vector.
fn patch_auxiliary_vector(tracee: &Tracee, random: &[u8]) -> crate::model::abi::Result<Vec<u8>> {
    let (memory, stack) = (tracee.memory(), tracee.regs.rsp);
    let [argc] = memory.read_words(stack)?;
    let mut at = stack + 8 * (argc + 2);
    while memory.read_words(at)? != [0] {
        at += 8; // Skips the environment.
    }
    let (start, mut vector) = (at + 8, Vec::new());
    loop {
        let [key, value] = memory.read_words(start + 8 * vector.len() as u64)?;
        let shown = match key {
            libc::AT_SYSINFO_EHDR => vdso::LIBRARY_ADDRESS,
            libc::AT_HWCAP => cpuid::BASE_FEATURES.into(),
            libc::AT_HWCAP2 => 0,
            libc::AT_MINSIGSTKSZ => cpuid::SIGNAL_FRAME_SIZE,
            _ => value,
        };
        vector.extend([key, shown]);
        match key {
            libc::AT_RANDOM => memory.write(value, random)?,
            libc::AT_NULL => return memory.write(start, &to_bytes(&vector)).map(|()| to_bytes(&vector)),
            _ => {}
        }
    }
}

//! Creates, replaces, ends and waits for threads and processes.

use std::mem::offset_of;

use nix::libc;
use nix::sys::ptrace;
use nix::unistd::Pid;
use syscalls::Sysno;

use crate::Error;
use crate::linux::call::{Call, Failure, OK, OnSignal, Outcome, Pointer, Reply, count, fail};
use crate::linux::kernel::{Kernel, Process, Thread};
use crate::linux::status::Status;
use crate::linux::tracee::{Stop, Tracee, wait_any};
use crate::linux::vdso::SCRATCH_ADDRESS;
use crate::model::abi::{EINVAL, EPERM};
use crate::model::scheduler::{FutexKey, Tid, Until};

const NAMESPACES: i32 = libc::CLONE_NEWNS
    | libc::CLONE_NEWUSER
    | libc::CLONE_NEWPID
    | libc::CLONE_NEWNET
    | libc::CLONE_NEWIPC
    | libc::CLONE_NEWUTS
    | libc::CLONE_NEWCGROUP;

const PR_SET_VMA: i32 = 0x5356_4d41;

const LAST_SIGNAL: u64 = 64;

/// The offset of `si_pid` in `siginfo_t`.
const SIGINFO_PID: u64 = 16;

/// Ends or blocks a wait for a child, after the host's kernel has looked for one with `WNOHANG`.
fn finish_child_wait(call: &Call, result: i64, found: bool, options: i32, usage: Pointer) -> Reply {
    if found {
        call.memory.write_optional(usage, &[0; size_of::<libc::rusage>()])?;
    } else if options & libc::WNOHANG == 0 {
        return Ok(Outcome::Block(Until::Notified, OnSignal::Restart));
    }
    Ok(Outcome::Return(result))
}

impl Kernel {
    pub(super) fn clone_call(&mut self, call: &Call, flags: i32, child_tid: Pointer) -> Reply {
        let has = |wanted: i32| flags & wanted != 0;
        if has(NAMESPACES | libc::CLONE_UNTRACED) {
            return fail(EPERM);
        } else if has(libc::CLONE_PIDFD) {
            return fail(EINVAL);
        } else if has(libc::CLONE_FILES) != has(libc::CLONE_THREAD) || has(libc::CLONE_PARENT) {
            return Err(Failure::Unsupported(" with these flags"));
        } else if self.threads.len() >= self.config.limits.threads {
            let limit = self.config.limits.threads;
            return Err(
                Error(format!("more than {limit} threads and processes; raise `threads` in [program.limits]")).into()
            );
        }
        let parent = &mut self.thread(call.tid).tracee;
        parent.begin(call.number, &call.args)?;
        match parent.wait()? {
            Stop::Cloned => {}
            Stop::Syscall => return Ok(Outcome::Return(parent.result()?)),
            other => return Err(other.unexpected().into()),
        }
        let host = Pid::from_raw(ptrace::getevent(parent.tid)? as i32);
        wait_any(host)?;
        let tid = Status::of(host)?.guest_id("NSpid");
        if !has(libc::CLONE_THREAD) {
            let parent = &self.processes[&call.process];
            let files = parent.files.iter().map(|(fd, file)| (*fd, file.inherited())).collect();
            let child = Process::new(host, call.process, files, parent.auxv.clone());
            self.processes.insert(tid, Process { vfork_parent: has(libc::CLONE_VFORK).then_some(call.tid), ..child });
        }
        let process = if has(libc::CLONE_THREAD) { call.process } else { tid };
        let clear_tid = if has(libc::CLONE_CHILD_CLEARTID) { child_tid } else { 0 };
        self.threads.insert(tid, Thread::new(Tracee::new(host)?, process, clear_tid));
        self.scheduler.wake(tid);
        if has(libc::CLONE_VFORK) {
            return Ok(self.freeze(call));
        }
        Ok(Outcome::Return(self.thread(call.tid).tracee.complete()?))
    }

    fn freeze(&mut self, call: &Call) -> Outcome {
        self.thread(call.tid).frozen = true;
        self.scheduler.remove(call.tid);
        Outcome::Done
    }

    pub(super) fn execve(&mut self, call: &Call, path: Pointer) -> Reply {
        self.path(call, path)?;
        let threads = self.threads_of(call.process);
        let caller = &mut self.thread(call.tid).tracee;
        caller.begin(call.number, &call.args)?;
        // The call waits until the other threads are reaped, and takes the id of the first.
        let host = loop {
            match wait_any(if threads.len() > 1 { Pid::from_raw(-1) } else { caller.tid })? {
                (host, Stop::Exec) => break host,
                (_, Stop::Syscall) => return Ok(Outcome::Return(caller.result()?)),
                (_, Stop::Gone(_)) if threads.len() > 1 => {}
                (_, other) => return Err(other.unexpected().into()),
            }
        };
        threads.into_iter().for_each(|tid| self.forget_thread(tid));
        self.threads
            .insert(call.process, Thread { signalled: true, ..Thread::new(Tracee::new(host)?, call.process, 0) });
        self.process(call.process).leader_exited = false;
        self.after_exec(call.process)?;
        Ok(Outcome::Done)
    }

    pub(super) fn exit(&mut self, call: &Call, status: i32) -> Reply {
        let running = self.threads_of(call.process).len() - usize::from(self.process(call.process).leader_exited);
        if running == 1 {
            return self.exit_group(call, status);
        }
        let thread = self.thread(call.tid);
        let address = thread.clear_tid;
        if call.tid == call.process {
            // The kernel would not report its exit before that of the others.
            let _ = call.memory.write(address, &[0; 4]);
            self.process(call.process).leader_exited = true;
            self.freeze(call);
        } else {
            thread.tracee.resume(0)?;
            thread.tracee.wait_until_gone()?;
            self.forget_thread(call.tid);
        }
        self.wake_futex(FutexKey::Private { process: call.process, address }, 1, u32::MAX);
        Ok(Outcome::Done)
    }

    pub(super) fn exit_group(&mut self, call: &Call, status: i32) -> Reply {
        self.thread(call.tid).tracee.begin(Sysno::exit_group, &[status as u64])?;
        self.reap(call.process)?;
        Ok(Outcome::Done)
    }

    pub(super) fn wait4(&mut self, call: &Call, pid: Tid, status: Pointer, options: i32, usage: Pointer) -> Reply {
        let result =
            self.execute(call, Sysno::wait4, &[pid as u64, status, (options | libc::WNOHANG) as u64, usage])?;
        finish_child_wait(call, result, result > 0, options, usage)
    }

    pub(super) fn waitid(
        &mut self,
        call: &Call,
        kind: i32,
        id: i32,
        info: Pointer,
        options: i32,
        usage: Pointer,
    ) -> Reply {
        let info = if info == 0 { SCRATCH_ADDRESS } else { info };
        let args = [kind as u64, id as u64, info, (options | libc::WNOHANG) as u64, usage];
        let result = self.execute(call, Sysno::waitid, &args)?;
        finish_child_wait(call, result, call.memory.read_i32(info + SIGINFO_PID)? != 0, options, usage)
    }

    /// System V shared memory, which is real: each machine has its own IPC namespace.
    pub(super) fn shmget(&mut self, call: &Call) -> Reply {
        let id = self.forward(call)?;
        self.segments.insert(id as u64);
        Ok(Outcome::Return(id))
    }

    /// Attaches or detaches a segment.
    pub(super) fn map_segment(&mut self, call: &Call) -> Reply {
        self.forward(call).map(Outcome::Return)
    }

    pub(super) fn shmctl(&mut self, call: &Call, command: i32, status: Pointer) -> Reply {
        if ![libc::IPC_RMID, libc::IPC_STAT].contains(&command) {
            return Err(Failure::Unsupported(" with this command"));
        }
        let result = self.forward(call)?;
        if command == libc::IPC_STAT {
            // Its three timestamps are the host's.
            call.memory.write(status + offset_of!(libc::shmid_ds, shm_atime) as u64, &[0; 24])?;
        }
        Ok(Outcome::Return(result))
    }

    pub(super) fn set_tid_address(&mut self, call: &Call, address: Pointer) -> Reply {
        self.thread(call.tid).clear_tid = address;
        Ok(Outcome::Pass)
    }

    pub(super) fn prctl(&mut self, call: &Call, option: i32, argument: u64) -> Reply {
        let death_signal = &mut self.process(call.process).parent_death_signal;
        match option {
            libc::PR_SET_PDEATHSIG if argument <= LAST_SIGNAL => *death_signal = argument as i32,
            libc::PR_GET_PDEATHSIG => call.memory.write(argument, &death_signal.to_le_bytes())?,
            libc::PR_GET_DUMPABLE => return count(1),
            // A process that is not dumpable could not be inspected.
            libc::PR_SET_DUMPABLE
            | libc::PR_SET_PTRACER
            | libc::PR_SET_TIMERSLACK
            | libc::PR_SET_THP_DISABLE
            | PR_SET_VMA => {}
            libc::PR_SET_NAME
            | libc::PR_GET_NAME
            | libc::PR_CAPBSET_READ
            | libc::PR_SET_NO_NEW_PRIVS
            | libc::PR_GET_NO_NEW_PRIVS => {
                return Ok(Outcome::Pass);
            }
            _ => return fail(EINVAL),
        }
        OK
    }
}

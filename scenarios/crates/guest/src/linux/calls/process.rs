//! Creates, replaces and ends threads and processes.

pub(in crate::linux) mod credentials;
pub(in crate::linux) mod limits;
mod pidfd;
pub(in crate::linux) mod scheduling;
pub(in crate::linux) mod settings;
pub(in crate::linux) mod tree;
mod wait;

use nix::libc;
use nix::sys::ptrace;
use nix::unistd::Pid;
use syscalls::Sysno;

use super::files::Target;
use crate::Error;
use crate::linux::kernel::signals::ERESTARTNOINTR;
use crate::linux::kernel::{INIT, Kernel};
use crate::linux::state::call::{Call, Failure, Fd, Outcome, Pointer, Reply, fail};
use crate::linux::state::task::{Process, Thread};
use crate::linux::tracing::memory::u64_at;
use crate::linux::tracing::signals::LAST_SIGNAL;
use crate::linux::tracing::status::Status;
use crate::linux::tracing::stop::{Stop, wait_any};
use crate::linux::tracing::sys::PAGE;
use crate::linux::x86_64::clone::{self, CloneArgs};
use crate::linux::x86_64::tracee::Tracee;
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::abi::{E2BIG, EAGAIN, EINVAL, EPERM, ESRCH, Errno};
use crate::model::scheduler::{FutexKey, Tid};

const NAMESPACES: i32 = libc::CLONE_NEWNS
    | libc::CLONE_NEWUSER
    | libc::CLONE_NEWPID
    | libc::CLONE_NEWNET
    | libc::CLONE_NEWIPC
    | libc::CLONE_NEWUTS
    | libc::CLONE_NEWCGROUP;

const CLONE_NEWTIME: u64 = 0x80;
const CLONE_CLEAR_SIGHAND: u64 = 1 << 32;

/// The sizes of the first and the last version of `clone_args`.
const CLONE_ARGS_SIZES: [usize; 2] = [64, 88];

/// Reads a structure that newer kernels extend. The bytes beyond the known size must be 0.
fn read_extensible(call: &Call, address: Pointer, size: u64, known: usize) -> Result<Vec<u8>, Errno> {
    if size > PAGE as u64 {
        return Err(E2BIG);
    }
    let mut bytes = call.memory.read(address, size as usize)?;
    if bytes.iter().skip(known).any(|&byte| byte != 0) {
        return Err(E2BIG);
    }
    bytes.resize(known, 0);
    Ok(bytes)
}

impl Kernel {
    /// Resolves a thread id, of which 0 stands for the caller.
    pub(super) fn target_thread(&self, call: &Call, tid: Tid) -> Result<Tid, Errno> {
        match tid {
            0 => Ok(call.tid),
            ..0 => Err(EINVAL),
            _ => self.threads.contains_key(&tid).then_some(tid).ok_or(ESRCH),
        }
    }

    pub(super) fn clone3(&mut self, call: &Call, arguments: Pointer, size: u64) -> Reply {
        if size < CLONE_ARGS_SIZES[0] as u64 {
            return fail(EINVAL);
        }
        let bytes = read_extensible(call, arguments, size, CLONE_ARGS_SIZES[1])?;
        let [flags, pidfd, child_tid, exit_signal, chosen_ids] =
            [0, 8, 16, 32, 72].map(|offset| u64_at(&bytes, offset));
        let last_signal = if flags as i32 & (libc::CLONE_THREAD | libc::CLONE_PARENT) == 0 { LAST_SIGNAL } else { 0 };
        if flags >= CLONE_CLEAR_SIGHAND << 1 || exit_signal > last_signal as u64 {
            return fail(EINVAL);
        } else if flags & CLONE_NEWTIME != 0 || chosen_ids != 0 {
            return fail(EPERM);
        }
        let mut on_host = CloneArgs(std::array::from_fn(|index| u64_at(&bytes, 8 * index)));
        (on_host.0[0], on_host.0[4]) = (flags | libc::CLONE_PARENT as u64, 0);
        self.create_task(call, flags | exit_signal, (pidfd, child_tid), Some(on_host))
    }

    pub(super) fn clone_call(&mut self, call: &Call, flags: i32, pidfd: Pointer, child_tid: Pointer) -> Reply {
        self.create_task(call, u64::from(flags as u32), (pidfd, child_tid), None)
    }

    /// Makes the host's kernel create a thread or a process, and returns its id on the host.
    fn clone_on_host(&mut self, call: &Call, flags: i32, extended: Option<CloneArgs>) -> Result<Pid, Failure> {
        // On the host, `init` is the parent of all processes.
        let mut args = if call.number == Sysno::clone { call.args } else { [0; 6] };
        args[0] = u64::from((flags | libc::CLONE_PARENT) as u32);
        let id = self.sandbox.boot()?.next_id();
        let parent = &mut self.thread(call.tid).tracee;
        match extended.or(id.map(|_| CloneArgs::of_clone(args))) {
            Some(extended) => {
                call.memory.write(SCRATCH_ADDRESS, &extended.encode(SCRATCH_ADDRESS, id))?;
                parent.begin(Sysno::clone3, &[SCRATCH_ADDRESS, clone::SIZE])?;
            }
            None => parent.begin(Sysno::clone, &args)?,
        }
        match parent.wait()? {
            Stop::Cloned => Ok(Pid::from_raw(ptrace::getevent(parent.tid)? as i32)),
            // The cause may be the chosen id, so only a run without snapshots has the true result.
            // A pending signal, as in a shell's pipeline, restarts the call before it takes an id.
            Stop::Syscall if id.is_some() && parent.result()? != ERESTARTNOINTR => {
                Err(self.expose("a `clone` that fails"))
            }
            Stop::Syscall => {
                // The guest's own limits have been checked, so these errors depend on the host.
                let errno = -parent.result()? as i32;
                Err(Error::of_exhausted_host(nix::Error::from_raw(errno)).map_or(Errno(errno).into(), Failure::from))
            }
            other => Err(other.unexpected().into()),
        }
    }

    fn create_task(
        &mut self,
        call: &Call,
        all_flags: u64,
        (pidfd, child_tid): (Pointer, Pointer),
        extended: Option<CloneArgs>,
    ) -> Reply {
        let flags = all_flags as i32;
        let has = |wanted: i32| flags & wanted != 0;
        if has(NAMESPACES | libc::CLONE_UNTRACED) {
            return fail(EPERM);
        } else if has(libc::CLONE_FILES) != has(libc::CLONE_THREAD)
            || (has(libc::CLONE_PARENT) && call.process == INIT)
            || (has(libc::CLONE_THREAD) && has(libc::CLONE_PIDFD | libc::CLONE_VFORK))
        {
            return fail(EINVAL);
        } else if self.threads.len() as u64 >= self.limit(call.process, libc::RLIMIT_NPROC)[0]
            && self.credentials(call.tid).user.real != 0
        {
            return fail(EAGAIN);
        } else if self.threads.len() >= self.config.limits.threads {
            let limit = self.config.limits.threads;
            return Err(
                Error(format!("more than {limit} threads and processes; raise `threads` in [program.limits]")).into()
            );
        }
        let host = self.clone_on_host(call, flags, extended)?;
        wait_any(host)?;
        let tid = Status::of(host)?.guest_id("NSpid");
        self.sandbox.boot()?.note_id(tid);
        if !has(libc::CLONE_THREAD) {
            let parent = self.process(call.process);
            let files = parent.files.iter().map(|(fd, file)| (*fd, file.inherited())).collect();
            let child = Process {
                vfork_parent: has(libc::CLONE_VFORK).then_some(call.tid),
                job: parent.job,
                entropy: parent.fork_entropy(),
                auxv: parent.auxv.clone(),
                child_action: parent.child_action,
                forced_actions: parent.forced_actions,
                loop_sites: parent.loop_sites.clone(),
                exit_signal: match flags & 0xff {
                    _ if has(libc::CLONE_PARENT) => parent.exit_signal,
                    signal @ ..=LAST_SIGNAL => signal,
                    _ => 0,
                },
                is_entangled: has(libc::CLONE_VM | libc::CLONE_FS | libc::CLONE_VFORK),
                dumpable: parent.dumpable,
                tunables: (*parent.tunables).clone().into(),
                no_huge_pages: parent.no_huge_pages,
                ..Process::new(
                    host,
                    if has(libc::CLONE_PARENT) { parent.parent } else { call.process },
                    parent.membership,
                    files,
                    parent.limits,
                )
            };
            self.processes.insert(tid, child);
            self.files.fork(call.process, tid);
        }
        if has(libc::CLONE_PIDFD)
            && let Ok(fd) = call.memory.read_i32(pidfd)
        {
            self.install_pidfd(call, fd.into(), tid, false)?;
        }
        let process = if has(libc::CLONE_THREAD) { call.process } else { tid };
        let clear_tid = if has(libc::CLONE_CHILD_CLEARTID) { child_tid } else { 0 };
        let mut tracee = Tracee::new(host)?;
        tracee.set_args(&call.args);
        let thread = Thread::new(tracee, process, self.threads[&call.tid].settings.of_child(), self.uptime());
        self.threads.insert(tid, Thread { clear_tid, ..thread });
        if all_flags & CLONE_CLEAR_SIGHAND != 0 {
            self.clear_signal_handlers(tid)?;
        }
        self.scheduler.wake(tid);
        if has(libc::CLONE_VFORK) {
            return Ok(self.freeze(call));
        }
        Ok(Outcome::Return(self.thread(call.tid).tracee.complete()?))
    }

    pub(super) fn unshare(&self, call: &Call, flags: i32) -> Reply {
        if flags & (NAMESPACES | CLONE_NEWTIME as i32) != 0 {
            fail(EPERM)
        } else if flags & (libc::CLONE_FILES | libc::CLONE_FS) != 0 && self.threads_of(call.process).len() > 1 {
            fail(EINVAL)
        } else {
            Ok(Outcome::Pass)
        }
    }

    fn freeze(&mut self, call: &Call) -> Outcome {
        self.thread(call.tid).frozen = true;
        self.scheduler.remove(call.tid);
        Outcome::Done
    }

    pub(super) fn execve(&mut self, call: &Call, directory: Fd, path: Pointer, flags: i32) -> Reply {
        if flags & !(libc::AT_EMPTY_PATH | libc::AT_SYMLINK_NOFOLLOW) != 0 {
            return fail(EINVAL);
        }
        self.look_up(call, Target::At(directory, path, flags))?;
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
        let (caller, started) = (&self.threads[&call.tid], self.threads[&call.process].started);
        let mut thread = Thread::new(Tracee::new(host)?, call.process, caller.settings.clone(), started);
        (thread.signalled, thread.cpu_time) = (true, caller.cpu_time);
        thread.settings.credentials.exec();
        threads.into_iter().for_each(|tid| self.forget_thread(tid));
        self.wake_abandoned_futexes();
        self.threads.insert(call.process, thread);
        self.signal_timers.exec(call.process);
        let process = self.process(call.process);
        (process.leader_exited, process.dumpable, process.exit_signal) = (false, true, libc::SIGCHLD);
        (process.has_executed, process.is_entangled) = (true, false);
        (process.child_action.skips_stops, process.child_action.skips_zombies) = (false, false);
        self.after_exec(call.process)?;
        Ok(Outcome::Done)
    }

    pub(super) fn exit(&mut self, call: &Call, status: i32) -> Reply {
        let running = self.threads_of(call.process).len() - usize::from(self.process(call.process).leader_exited);
        if running == 1 {
            return self.exit_group(call, status);
        }
        self.charge_turn();
        let thread = self.thread(call.tid);
        let address = thread.clear_tid;
        if call.tid == call.process {
            // The kernel would not report its exit before that of the others.
            self.abandon_robust_list(call)?;
            let _ = call.memory.write(address, &[0; 4]);
            self.process(call.process).leader_exited = true;
            self.freeze(call);
        } else {
            thread.tracee.resume(0)?;
            thread.tracee.wait_until_gone()?;
            self.forget_thread(call.tid);
        }
        self.wake_abandoned_futexes();
        self.wake_futex(FutexKey::Private { process: call.process, address }, 1, u32::MAX);
        Ok(Outcome::Done)
    }

    pub(super) fn exit_group(&mut self, call: &Call, status: i32) -> Reply {
        self.thread(call.tid).tracee.begin(Sysno::exit_group, &[status as u64])?;
        self.reap(call.process)?;
        Ok(Outcome::Done)
    }

    pub(super) fn set_tid_address(&mut self, call: &Call, address: Pointer) -> Reply {
        self.thread(call.tid).clear_tid = address;
        if call.tid == INIT {
            return self.forward(call).and_then(|_| self.gettid(call));
        }
        Ok(Outcome::Pass)
    }
}

//! The entries for processes, threads, signals and users.

use nix::libc::CLONE_VFORK;
use syscalls::Sysno::*;

use super::entry::{Entry, call, native, passed, refused, stub};
use crate::linux::call::{Fd, Pointer};
use crate::linux::calls::futex::Futex;
use crate::model::abi::{ENOSYS, EPERM};
use crate::model::scheduler::Tid;

const NO_USAGE: &str = "The child's resource usage is 0.";
const NO_JOB_CONTROL: &str = "A signal that would stop a process ends the run.";
const NO_PRIORITIES: &str = "Policies and priorities are not simulated.";
const ONE_USER: &str = "Only user and group 1000 exist.";

#[rustfmt::skip]
pub(super) const PROCESSES: &[Entry] = &[
    call!(clone(flags: i32, _stack: Pointer, _parent_tid: Pointer, child_tid: Pointer) => clone_call(flags, child_tid))
        .partial("New namespaces and `CLONE_UNTRACED` fail with `EPERM`, and `CLONE_PIDFD` with `EINVAL`. \
                  `CLONE_PARENT`, or only one of `CLONE_FILES` and `CLONE_THREAD`, ends the run."),
    call!(fork() => clone_call(0, 0)).trace(""),
    call!(vfork() => clone_call(CLONE_VFORK, 0)).trace(""),
    call!(execve(path: Pointer) => execve(path)).trace("sx").partial("A 32-bit program ends the run."),
    call!(exit(status: i32) => exit(status)).trace("n"),
    call!(exit_group(status: i32) => exit_group(status)).trace("n"),
    call!(wait4(pid: Tid, status: Pointer, options: i32, usage: Pointer) => wait4(pid, status, options, usage))
        .trace("nx").partial(NO_USAGE),
    call!(waitid(kind: i32, id: i32, info: Pointer, options: i32, usage: Pointer)
        => waitid(kind, id, info, options, usage)).partial(NO_USAGE),
    call!(set_tid_address(address: Pointer) => set_tid_address(address)).free(),
    call!(prctl(option: i32, argument: u64) => prctl(option, argument)).free()
        .partial("Supports thread names, the parent-death signal, `no_new_privs`, `PR_CAPBSET_READ` and \
                  `PR_GET_DUMPABLE`. Ignores `PR_SET_DUMPABLE`, `PR_SET_PTRACER`, `PR_SET_TIMERSLACK`, \
                  `PR_SET_THP_DISABLE` and `PR_SET_VMA`. Other options fail with `EINVAL`."),
    native(arch_prctl),
    native(getpid),
    native(gettid),
    native(getppid),
    native(getpgrp),
    native(getpgid),
    native(setpgid),
    native(getsid),
    native(setsid),
    native(getrlimit),
    native(setrlimit),
    native(prlimit64),
    refused(clone3, ENOSYS),
    refused(pidfd_open, ENOSYS),
    refused(ptrace, EPERM),
];

#[rustfmt::skip]
pub(super) const SCHEDULING: &[Entry] = &[
    call!(futex(word: Pointer, operation: i32, value: i32, timeout: Pointer, word2: Pointer, value3: i32)
        => futex(Futex { word, operation, value, timeout, word2, value3 })).trace("xnn")
        .partial("Priority inheritance ends the run."),
    native(set_robust_list).partial("The death of an owner does not wake the threads that wait for its mutex."),
    call!(sched_yield() => sched_yield()).trace(""),
    call!(getcpu(cpu: Pointer, node: Pointer) => getcpu(cpu, node)).free().partial("Always reports processor 0."),
    call!(sched_getaffinity(_tid: Tid, size: u64, mask: Pointer) => sched_getaffinity(size, mask)).free()
        .partial("Always reports all processors."),
    stub(sched_setaffinity, "Affinity is not simulated."),
    call!(getpriority() => getpriority()).free().partial(NO_PRIORITIES),
    call!(sched_getparam(_tid: Tid, priority: Pointer) => sched_getparam(priority)).free().partial(NO_PRIORITIES),
    stub(setpriority, NO_PRIORITIES),
    stub(sched_setparam, NO_PRIORITIES),
    stub(sched_getscheduler, NO_PRIORITIES),
    stub(sched_setscheduler, NO_PRIORITIES),
    stub(sched_get_priority_min, NO_PRIORITIES),
    stub(sched_get_priority_max, NO_PRIORITIES),
    stub(ioprio_get, NO_PRIORITIES),
    stub(ioprio_set, NO_PRIORITIES),
    refused(sched_getattr, ENOSYS),
    refused(rseq, ENOSYS),
];

#[rustfmt::skip]
pub(super) const SIGNALS: &[Entry] = &[
    native(rt_sigaction),
    native(rt_sigprocmask),
    native(rt_sigreturn),
    native(rt_sigpending),
    native(sigaltstack),
    call!(kill(pid: Tid, signal: i32) => kill(pid, None, signal)).trace("nn").partial(NO_JOB_CONTROL),
    call!(tkill(tid: Tid, signal: i32) => kill(tid, Some(tid), signal)).partial(NO_JOB_CONTROL),
    call!(tgkill(pid: Tid, tid: Tid, signal: i32) => kill(pid, Some(tid), signal)).trace("nnn").partial(NO_JOB_CONTROL),
    call!(rt_sigqueueinfo(pid: Tid, signal: i32) => kill(pid, None, signal)).partial(NO_JOB_CONTROL),
    call!(rt_tgsigqueueinfo(pid: Tid, tid: Tid, signal: i32) => kill(pid, Some(tid), signal)).partial(NO_JOB_CONTROL),
    call!(pause() => pause()).trace(""),
    call!(rt_sigsuspend(mask: Pointer, size: u64) => sigsuspend(mask, size)),
    call!(rt_sigtimedwait(set: Pointer, _info: Pointer, timeout: Pointer, size: u64)
        => sigtimedwait(set, timeout, size)),
    call!(signalfd(fd: Fd, mask: Pointer, size: u64) => signalfd(fd, mask, size, 0)),
    call!(signalfd4(fd: Fd, mask: Pointer, size: u64, flags: i32) => signalfd(fd, mask, size, flags)),
    refused(pidfd_send_signal, ENOSYS),
];

#[rustfmt::skip]
pub(super) const USERS: &[Entry] = &[
    native(getuid),
    native(geteuid),
    native(getresuid),
    native(getgid),
    native(getegid),
    native(getresgid),
    native(capget),
    passed(setuid).partial(ONE_USER),
    passed(setreuid).partial(ONE_USER),
    passed(setresuid).partial(ONE_USER),
    passed(setgid).partial(ONE_USER),
    passed(setregid).partial(ONE_USER),
    passed(setresgid).partial(ONE_USER),
    stub(getgroups, "There are no supplementary groups."),
    refused(setgroups, EPERM),
];

//! The entries for processes, threads, signals and users.

use nix::libc::{AT_FDCWD, CLONE_VFORK, CLONE_VM, SIGCHLD, SIGSEGV, SIGTRAP};
use syscalls::Sysno::*;

use super::entry::{Entry, Test, call, native, refused};
use crate::linux::calls::futex::Futex;
use crate::linux::state::call::{Fd, Pointer};
use crate::linux::state::credentials::Change::{FileSystem, One, Three, Two};
use crate::linux::state::credentials::IdKind::{Group, User};
use crate::model::abi::EINTR;
use crate::model::scheduler::Tid;

const CLONE_FLAGS: &str = "New namespaces and `CLONE_UNTRACED` fail with `EPERM`. `CLONE_INTO_CGROUP`, a thread with \
                           `CLONE_VFORK`, and only one of `CLONE_FILES` and `CLONE_THREAD` fail with `EINVAL`.";
const ONLY_64_BIT: &str = "A 32-bit program ends the run.";
const USAGE: &str = "The child's resource usage is that of `getrusage`.";
const ONLY_KEPT: &str = "The setting is kept, but does not affect the schedule.";
const LIMITS: &str = "Some limits are [not enforced](linux.md).";

/// The bits of the `arch_prctl` options for the FS and GS registers.
const SEGMENT_OPTIONS: i32 = 0x1007;

#[rustfmt::skip]
pub(super) const PROCESSES: &[Entry] = &[
    call!(clone(flags: i32, _stack: Pointer, pidfd: Pointer, child_tid: Pointer) => clone_call(flags, pidfd, child_tid))
        .partial(CLONE_FLAGS),
    call!(clone3(arguments: Pointer, size: u64) => clone3(arguments, size)).trace("xn").partial(CLONE_FLAGS),
    call!(fork() => clone_call(SIGCHLD, 0, 0)).trace(""),
    call!(vfork() => clone_call(CLONE_VM | CLONE_VFORK | SIGCHLD, 0, 0)).trace(""),
    call!(unshare(flags: i32) => unshare(flags)).trace("x")
        .partial("Namespaces fail with `EPERM`. With other threads, `CLONE_FILES` and `CLONE_FS` fail with `EINVAL`."),
    call!(execve(path: Pointer) => execve(AT_FDCWD, path, 0)).trace("sx").partial(ONLY_64_BIT),
    call!(execveat(directory: Fd, path: Pointer, _args: Pointer, _env: Pointer, flags: i32)
        => execve(directory, path, flags)).trace("nsx").partial(ONLY_64_BIT),
    call!(exit(status: i32) => exit(status)).trace("n"),
    call!(exit_group(status: i32) => exit_group(status)).trace("n"),
    call!(wait4(pid: Tid, status: Pointer, options: i32, usage: Pointer) => wait4(pid, status, options, usage))
        .trace("nx").partial(USAGE),
    call!(waitid(kind: u32, id: i32, info: Pointer, options: i32, usage: Pointer)
        => waitid(kind, id, info, options, usage)).partial(USAGE),
    call!(set_tid_address(address: Pointer) => set_tid_address(address)).free(),
    call!(pidfd_open(pid: Tid, flags: i32) => pidfd_open(pid, flags)).trace("nx"),
    call!(prctl(option: i32, second: u64, third: u64, fourth: u64, fifth: u64)
        => prctl(option, [second, third, fourth, fifth])).free()
        .partial("Supports [the common options](linux.md). Others fail with `EINVAL`."),
    call!(arch_prctl(option: u32) => arch_prctl(option)).free().native_if(&[("option", Test::Lacks(!SEGMENT_OPTIONS))])
        .partial("Supports only the FS and GS registers and `ARCH_GET_CPUID`."),
    call!(personality(new: i32) => personality(new)).trace("x").free()
        .partial("Values other than `PER_LINUX` and `ADDR_NO_RANDOMIZE` fail with `EINVAL`."),
    call!(getpid() => getpid()).trace("").free(),
    call!(gettid() => gettid()).trace("").free(),
    call!(getppid() => getppid()).trace("").free(),
    call!(getpgrp() => getpgid(0)).trace("").free(),
    call!(getpgid(pid: Tid) => getpgid(pid)).trace("n").free(),
    call!(setpgid(pid: Tid, group: Tid) => setpgid(pid, group)).trace("nn").free(),
    call!(getsid(pid: Tid) => getsid(pid)).trace("n").free(),
    call!(setsid() => setsid()).trace("").free(),
    call!(getrlimit(resource: u32, old: Pointer) => prlimit(0, resource, None, Some(old))).trace("nx").free(),
    call!(setrlimit(resource: u32, new: Pointer) => prlimit(0, resource, Some(new), None)).trace("nx").free()
        .partial(LIMITS),
    call!(prlimit64(pid: Tid, resource: u32, new: Pointer, old: Pointer)
        => prlimit(pid, resource, (new != 0).then_some(new), (old != 0).then_some(old))).trace("nnx").free()
        .partial(LIMITS),
];

#[rustfmt::skip]
pub(super) const SCHEDULING: &[Entry] = &[
    call!(futex(word: Pointer, operation: i32, value: i32, timeout: Pointer, word2: Pointer, value3: i32)
        => futex(Futex { word, operation, value, timeout, word2, value3 })).trace("xnn")
        .partial("`FUTEX_WAIT_REQUEUE_PI` and `FUTEX_CMP_REQUEUE_PI` fail with `ENOSYS`."),
    native(set_robust_list),
    call!(get_robust_list(tid: Tid) => get_robust_list(tid)).free(),
    call!(sched_yield() => sched_yield()).trace(""),
    call!(getcpu(cpu: Pointer, node: Pointer) => getcpu(cpu, node)).free(),
    call!(sched_getaffinity(tid: Tid, size: u32, mask: Pointer) => sched_getaffinity(tid, size, mask)).free(),
    call!(getpriority(which: i32, who: i32) => getpriority(which, who)).free(),
    call!(ioprio_get(which: i32, who: i32) => ioprio_get(which, who)).free(),
    call!(sched_getparam(tid: Tid, priority: Pointer) => sched_getparam(tid, priority)).free(),
    call!(sched_getscheduler(tid: Tid) => sched_getscheduler(tid)).free(),
    call!(sched_getattr(tid: Tid, result: Pointer, size: u32, flags: u32) => sched_getattr(tid, result, size, flags))
        .free(),
    call!(sched_get_priority_min(policy: i32) => priority_bound(policy, false)).free(),
    call!(sched_get_priority_max(policy: i32) => priority_bound(policy, true)).free(),
    call!(sched_rr_get_interval(tid: Tid, result: Pointer) => sched_rr_get_interval(tid, result)).free(),
    call!(sched_setaffinity(tid: Tid, size: u32, mask: Pointer) => sched_setaffinity(tid, size, mask))
        .partial(ONLY_KEPT),
    call!(setpriority(which: i32, who: i32, nice: i32) => setpriority(which, who, nice)).partial(ONLY_KEPT),
    call!(ioprio_set(which: i32, who: i32, priority: i32) => ioprio_set(which, who, priority)).partial(ONLY_KEPT),
    call!(sched_setparam(tid: Tid, priority: Pointer) => sched_setscheduler(tid, None, priority)).partial(ONLY_KEPT),
    call!(sched_setscheduler(tid: Tid, policy: i32, priority: Pointer)
        => sched_setscheduler(tid, Some(policy), priority)).partial(ONLY_KEPT),
    call!(sched_setattr(tid: Tid, new: Pointer, flags: u32) => sched_setattr(tid, new, flags)).partial(ONLY_KEPT),
];

#[rustfmt::skip]
pub(super) const SIGNALS: &[Entry] = &[
    // The actions for `SIGSEGV` and `SIGTRAP` never get here: see `forced_signals`.
    call!(rt_sigaction(_signal: i32, action: Pointer) => set_child_action(action)).free()
        .native_if(&[("_signal", Test::IsNoneOf(&[SIGCHLD, SIGSEGV, SIGTRAP]))]),
    native(rt_sigprocmask),
    native(rt_sigreturn),
    native(rt_sigpending),
    native(sigaltstack),
    call!(kill(pid: Tid, signal: i32) => kill(pid, signal)).trace("nn"),
    call!(tkill(tid: Tid, signal: i32) => kill_thread(None, tid, signal)),
    call!(tgkill(pid: Tid, tid: Tid, signal: i32) => kill_thread(Some(pid), tid, signal)).trace("nnn"),
    call!(rt_sigqueueinfo(pid: Tid, signal: i32, info: Pointer) => queue_signal(pid, None, signal, info)),
    call!(rt_tgsigqueueinfo(pid: Tid, tid: Tid, signal: i32, info: Pointer)
        => queue_signal(pid, Some(tid), signal, info)),
    call!(pidfd_send_signal(fd: Fd, signal: i32, info: Pointer, flags: u32)
        => pidfd_send_signal(fd, signal, info, flags)).trace("nn"),
    call!(pause() => pause()).trace(""),
    call!(rt_sigsuspend(mask: Pointer, size: u64) => sigsuspend(mask, size)),
    call!(rt_sigtimedwait(set: Pointer, info: Pointer, timeout: Pointer, size: u64)
        => sigtimedwait(set, info, timeout, size)),
    call!(signalfd(fd: Fd, mask: Pointer, size: u64) => signalfd(fd, mask, size, 0)),
    call!(signalfd4(fd: Fd, mask: Pointer, size: u64, flags: i32) => signalfd(fd, mask, size, flags)),
    refused(restart_syscall, EINTR),
];

#[rustfmt::skip]
pub(super) const USERS: &[Entry] = &[
    call!(getuid() => get_real_id(User)).trace("").free(),
    call!(geteuid() => get_effective_id(User)).trace("").free(),
    call!(getresuid(real: Pointer, effective: Pointer, saved: Pointer) => get_ids(User, [real, effective, saved]))
        .free(),
    call!(setuid(id: u32) => set_ids(User, One(id))).trace("n"),
    call!(setreuid(real: u32, effective: u32) => set_ids(User, Two(real, effective))).trace("nn"),
    call!(setresuid(real: u32, effective: u32, saved: u32) => set_ids(User, Three(real, effective, saved)))
        .trace("nnn"),
    call!(setfsuid(id: u32) => set_ids(User, FileSystem(id))).trace("n"),
    call!(getgid() => get_real_id(Group)).trace("").free(),
    call!(getegid() => get_effective_id(Group)).trace("").free(),
    call!(getresgid(real: Pointer, effective: Pointer, saved: Pointer) => get_ids(Group, [real, effective, saved]))
        .free(),
    call!(setgid(id: u32) => set_ids(Group, One(id))).trace("n"),
    call!(setregid(real: u32, effective: u32) => set_ids(Group, Two(real, effective))).trace("nn"),
    call!(setresgid(real: u32, effective: u32, saved: u32) => set_ids(Group, Three(real, effective, saved)))
        .trace("nnn"),
    call!(setfsgid(id: u32) => set_ids(Group, FileSystem(id))).trace("n"),
    call!(getgroups(len: i32, list: Pointer) => getgroups(len, list)).free(),
    call!(setgroups(len: u32, list: Pointer) => setgroups(len, list)),
    call!(capget(header: Pointer, data: Pointer) => capget(header, data)).free(),
    call!(capset(header: Pointer, data: Pointer) => capset(header, data)),
];

//! The entries for time, System V IPC and information about the machine.

use nix::libc::{CLOCK_MONOTONIC, CLOCK_REALTIME};

use super::entry::{Entry, call};
use crate::linux::state::call::{Fd, Pointer};
use crate::linux::state::ipc::Family::{Memory, Messages, Semaphores};

const SYNCHRONIZED: &str = "Always reports a synchronized clock with an error of 1 ms. Changes fail with `EPERM`.";
const ONE_OWNER: &str = "The owner's permissions apply to every user.";
const SEMAPHORE_ORDER: &str = "Waiters are served in the order of their thread ids.";

#[rustfmt::skip]
pub(super) const TIME: &[Entry] = &[
    call!(clock_gettime(clock: i32, result: Pointer) => clock_gettime(clock, result)),
    call!(clock_getres(clock: i32, result: Pointer) => clock_getres(clock, result))
        .partial("Every clock reports 1 ns."),
    call!(gettimeofday(result: Pointer, zone: Pointer) => gettimeofday(result, zone)),
    call!(time(result: Pointer) => time(result)),
    call!(nanosleep(request: Pointer, remainder: Pointer) => sleep(CLOCK_MONOTONIC, 0, request, remainder)),
    call!(clock_nanosleep(clock: i32, flags: i32, request: Pointer, remainder: Pointer)
        => sleep(clock, flags, request, remainder)).trace("nx").partial("CPU clocks fail with `EOPNOTSUPP`."),
    call!(alarm(seconds: u32) => alarm(seconds)),
    call!(getitimer(which: i32, result: Pointer) => getitimer(which, result)),
    call!(setitimer(which: i32, new: Pointer, old: Pointer) => setitimer(which, new, old)),
    call!(timerfd_create(clock: i32, flags: i32) => timerfd_create(clock, flags)),
    call!(timerfd_gettime(fd: Fd, result: Pointer) => timerfd_gettime(fd, result)),
    call!(timerfd_settime(fd: Fd, flags: i32, new: Pointer, old: Pointer) => timerfd_settime(fd, flags, new, old)),
    call!(timer_create(clock: i32, event: Pointer, result: Pointer) => timer_create(clock, event, result)),
    call!(timer_settime(id: i32, flags: i32, new: Pointer, old: Pointer) => timer_settime(id, flags, new, old)),
    call!(timer_gettime(id: i32, result: Pointer) => timer_gettime(id, result)),
    call!(timer_getoverrun(id: i32) => timer_getoverrun(id)),
    call!(timer_delete(id: i32) => timer_delete(id)).partial("A signal that is still pending loses the timer's value."),
    call!(adjtimex(state: Pointer) => adjtimex(CLOCK_REALTIME, state)).partial(SYNCHRONIZED),
    call!(clock_adjtime(clock: i32, state: Pointer) => adjtimex(clock, state)).partial(SYNCHRONIZED),
    call!(clock_settime(clock: i32, new: Pointer) => clock_settime(clock, new)).partial("No clock can be set."),
];

#[rustfmt::skip]
pub(super) const MACHINE: &[Entry] = &[
    call!(getrandom(buffer: Pointer, len: u64, flags: u64) => getrandom(buffer, len, flags)).free(),
    call!(uname(names: Pointer) => uname(names)).free(),
    call!(sysinfo(info: Pointer) => sysinfo(info)).free().partial("Reports no load, and all memory as free."),
    call!(getrusage(who: i32, usage: Pointer) => getrusage(who, usage))
        .partial("Reports user time and a constant resident size. The other counters are 0."),
    call!(times(usage: Pointer) => times(usage)).partial("All CPU time is user time."),
];

#[rustfmt::skip]
pub(super) const IPC: &[Entry] = &[
    call!(shmget(_key: i32, _size: u64, flags: i32) => ipc_get(Memory, 0, flags)).partial(ONE_OWNER),
    call!(semget(_key: i32, len: u16, flags: i32) => ipc_get(Semaphores, len, flags)).partial(ONE_OWNER),
    call!(msgget(_key: i32, flags: i32) => ipc_get(Messages, 0, flags)).partial(ONE_OWNER),
    call!(shmat(id: i32) => shmat(id)),
    call!(shmdt(address: Pointer) => shmdt(address)),
    call!(shmctl(id: i32, command: i32, data: Pointer) => ipc_control(Memory, id, command, data))
        .partial("`SHM_LOCK` fails with `EPERM`. `fork` and `exit` do not update the timestamps."),
    call!(semop(id: i32, operations: Pointer, len: u32) => semop(id, operations, len, 0)).partial(SEMAPHORE_ORDER),
    call!(semtimedop(id: i32, operations: Pointer, len: u32, timeout: Pointer) => semop(id, operations, len, timeout))
        .partial(SEMAPHORE_ORDER),
    call!(semctl(id: i32, index: u16, command: i32, data: Pointer) => semctl(id, index, command, data)),
    call!(msgctl(id: i32, command: i32, data: Pointer) => ipc_control(Messages, id, command, data)),
    call!(msgsnd(id: i32, _message: Pointer, _len: u64, flags: i32) => transfer_message(id, flags)),
    call!(msgrcv(id: i32, _message: Pointer, _len: u64, _kind: i64, flags: i32) => transfer_message(id, flags))
        .partial("The schedule decides which of several receivers gets a message. `MSG_COPY` fails with `ENOSYS`."),
];

//! Interrupts the waits for guests periodically, so that hangs are noticed.
//!
//! A timer signal would also make other host calls fail or return short counts, and masking it
//! around each wait is slow. So a thread sends the signal, and only during a wait.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{mem, thread};

use nix::errno::Errno;
use nix::sys::signal::{SigSet, Signal};
use nix::unistd::{Pid, getpid, gettid};

use super::sys;

const PERIOD: Duration = Duration::from_millis(10);
const SIGNAL: Signal = Signal::SIGURG;

#[derive(PartialEq, Default)]
enum State {
    #[default]
    Working,
    Waiting,
    Signaled,
}

thread_local! {
    static STATE: Arc<Mutex<State>> = Arc::default();
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Interrupts the waits of the thread that has started it, until it is dropped.
pub(in crate::linux) struct Ticker {
    _alive: Sender<()>,
}

impl Ticker {
    /// The caller must be able to read the clock, because the new thread inherits that setting.
    pub(in crate::linux) fn start() -> nix::Result<Ticker> {
        sys::interrupt_on(SIGNAL)?;
        SigSet::from(SIGNAL).thread_unblock()?;
        let (state, waiter, (alive, dropped)) = (STATE.with(Arc::clone), gettid(), channel());
        let tick = move || {
            while dropped.recv_timeout(PERIOD) == Err(RecvTimeoutError::Timeout) {
                // The lock keeps the waiter inside `wait` until the signal is pending.
                let mut state = lock(&state);
                if *state != State::Working && sys::send_signal(getpid(), Some(waiter), SIGNAL as i32).is_ok() {
                    *state = State::Signaled;
                }
            }
        };
        thread::Builder::new().spawn(tick).map_err(|_| Errno::EAGAIN)?;
        Ok(Ticker { _alive: alive })
    }
}

/// Waits like [`sys::wait`], but fails with `EINTR` at the next tick.
pub(in crate::linux) fn wait(tid: Pid) -> nix::Result<(Pid, i32)> {
    // A cache may end its processes after the state of its thread is gone.
    let enter = |next| STATE.try_with(|state| mem::replace(&mut *lock(state), next)).unwrap_or_default();
    enter(State::Waiting);
    let found = sys::wait(tid);
    if enter(State::Working) == State::Signaled {
        // The signal may still be pending. This call delivers it.
        SigSet::from(SIGNAL).thread_unblock()?;
    }
    found
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::io::Read;
    use std::process::Command;

    use super::*;

    #[test]
    fn ticks_interrupt_only_waits() {
        let mut child = Command::new("sleep").arg("60").spawn().unwrap();
        let _ticker = Ticker::start().unwrap();
        // A signal cuts this read short.
        let is_undisturbed = || File::open("/dev/urandom").unwrap().read(&mut vec![0; 32 << 20]).unwrap() == 32 << 20;
        let results = (is_undisturbed(), wait(Pid::from_raw(child.id() as i32)), is_undisturbed());
        child.kill().and_then(|()| child.wait()).unwrap();
        assert_eq!(results, (true, Err(nix::Error::EINTR), true));
    }
}

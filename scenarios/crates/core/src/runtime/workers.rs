//! Threads that execute runs of programs, and keep their snapshots.
//!
//! Only the thread that created a machine can restore it. The threads of a search end after each
//! batch of runs, so they delegate to these, which last as long as the command.

use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe};
use std::sync::mpsc::{self, Sender};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};

use crate::guard;

type Job = Box<dyn FnOnce() + Send>;

thread_local! {
    static IS_WORKER: Cell<bool> = const { Cell::new(false) };
}

struct Worker {
    jobs: Sender<Job>,
    thread: JoinHandle<()>,
}

impl Worker {
    fn start() -> Worker {
        let (jobs, queue) = mpsc::channel::<Job>();
        let thread = thread::Builder::new().stack_size(guard::STACK).spawn(move || {
            IS_WORKER.set(true);
            queue.into_iter().for_each(|job| job());
        });
        Worker { jobs, thread: thread.unwrap_or_else(|error| guard::cannot_start_thread(&error)) }
    }
}

/// Returns the idle workers. The last one has the most recent snapshots.
fn idle() -> MutexGuard<'static, Vec<Worker>> {
    static IDLE: Mutex<Vec<Worker>> = Mutex::new(Vec::new());
    IDLE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs a job on an idle or new worker, and waits for its result. A panic passes through.
pub fn run<T: Send + 'static>(job: impl FnOnce() -> T + Send + 'static) -> T {
    let worker = idle().pop().unwrap_or_else(Worker::start);
    let (sender, receiver) = mpsc::channel();
    let job = move || drop(sender.send(panic::catch_unwind(AssertUnwindSafe(job))));
    worker.jobs.send(Box::new(job)).expect("a worker runs until it is stopped");
    let result = receiver.recv().expect("each job sends a result");
    idle().push(worker);
    result.unwrap_or_else(|payload| panic::resume_unwind(payload))
}

/// Returns whether the calling thread is a worker.
pub fn is_current() -> bool {
    IS_WORKER.get()
}

/// Ends the idle workers, and with them the processes of their snapshots.
pub fn stop() {
    for Worker { jobs, thread } in idle().drain(..) {
        drop(jobs);
        // A panic in a destructor has already been printed.
        let _ = thread.join();
    }
}

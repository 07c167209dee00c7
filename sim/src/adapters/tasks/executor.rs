//! The executor: polls the tasks of one node, in the order in which they were woken.

use std::collections::VecDeque;
use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, Wake, Waker};

/// A task without a result.
pub(super) type Job = Pin<Box<dyn Future<Output = ()>>>;

/// Number of polls in one event after which the tasks of a node are taken to wake each other for
/// ever: its clock would stand still.
const POLLS: u32 = 1_000_000;

/// The places of the tasks that can go on. Wakers may be sent anywhere by their type, so this has a
/// lock, which nobody ever waits for.
type Ready = Arc<Mutex<VecDeque<usize>>>;

pub(super) struct Executor {
    /// The tasks by place, the main one first. A place is free once its task has ended.
    tasks: Vec<Option<(Job, Arc<Place>, Waker)>>,
    free: Vec<usize>,
    ready: Ready,
}

/// What a waker knows of its task.
struct Place {
    place: usize,
    /// Whether it was woken and not polled since.
    woken: AtomicBool,
    ready: Ready,
}

impl Wake for Place {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if !self.woken.swap(true, Ordering::Relaxed) {
            lock(&self.ready).push_back(self.place);
        }
    }
}

fn lock(ready: &Ready) -> std::sync::MutexGuard<'_, VecDeque<usize>> {
    ready.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Executor {
    pub(super) fn new(main: Job) -> Executor {
        let mut executor = Executor { tasks: Vec::new(), free: Vec::new(), ready: Ready::default() };
        executor.start(main);
        executor
    }

    fn start(&mut self, job: Job) {
        let place = self.free.pop().unwrap_or(self.tasks.len());
        let named = Arc::new(Place { place, woken: AtomicBool::new(false), ready: Arc::clone(&self.ready) });
        let waker = Waker::from(Arc::clone(&named));
        waker.wake_by_ref();
        if place == self.tasks.len() {
            self.tasks.push(None);
        }
        self.tasks[place] = Some((job, named, waker));
    }

    /// Polls tasks until none can go on, with those that are `spawned` meanwhile. Returns whether
    /// the main task has ended.
    ///
    /// # Panics
    /// If tasks wake each other without end.
    pub(super) fn run(&mut self, spawned: impl Fn() -> Vec<Job>) -> bool {
        for _ in 0..POLLS {
            spawned().into_iter().for_each(|job| self.start(job));
            let Some(place) = lock(&self.ready).pop_front() else { return self.tasks[0].is_none() };
            // A late waker may still name the place of a task that has ended.
            let Some((mut job, named, waker)) = self.tasks[place].take() else { continue };
            named.woken.store(false, Ordering::Relaxed);
            match job.as_mut().poll(&mut Context::from_waker(&waker)) {
                Poll::Pending => self.tasks[place] = Some((job, named, waker)),
                Poll::Ready(()) if place == 0 => return true,
                Poll::Ready(()) => self.free.push(place),
            }
        }
        panic!("the tasks of a node woke each other {POLLS} times without the clock advancing");
    }
}

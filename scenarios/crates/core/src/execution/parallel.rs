//! Runs work on several threads, and takes the results in order.
//!
//! - Work is divided into lanes, which are sequences of items.
//! - Several threads work on items at once. One thread takes the results, item by item and lane by
//!   lane, as if it were the only one.
//! - So decisions that are made when results are taken depend neither on the number of threads nor
//!   on their speed.

use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::panic::{self, AssertUnwindSafe};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError, mpsc};
use std::thread;
use std::time::Duration;

use shaketable_sim::base::sorted::Map;

use crate::guard;

/// Number of items per thread that may be done before their results can be taken. It is large
/// enough that threads do not wait for a slow item, and small enough that the results fit in
/// memory.
const AHEAD: u64 = 16;

/// The position of an item of work.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct WorkItem {
    /// The index of the lane.
    pub lane: usize,
    /// The index within the lane.
    pub place: u64,
}

/// Does the work of all lanes, which have these lengths.
///
/// - `take` gets the results in order. If it returns `Break`, the rest of that lane is skipped.
/// - If `stop` is set, work that has begun is finished and taken, and no more is begun.
///
/// # Panics
/// If `work` or `take` panics, with the same payload.
pub(crate) fn run_ordered<T: Send>(
    lengths: &[u64],
    threads: NonZeroUsize,
    stop: &AtomicBool,
    work: impl Fn(WorkItem) -> T + Sync,
    take: impl FnMut(WorkItem, T) -> ControlFlow<()>,
) {
    run_in_rounds(lengths, &[], threads, stop, work, take);
}

/// Like [`run_ordered`], but each lane in `joined` belongs to the group of the previous lane. A
/// group runs in rounds of one item from each lane, and `stop` takes effect only between rounds.
pub(crate) fn run_in_rounds<T: Send>(
    lengths: &[u64],
    joined: &[usize],
    threads: NonZeroUsize,
    stop: &AtomicBool,
    work: impl Fn(WorkItem) -> T + Sync,
    mut take: impl FnMut(WorkItem, T) -> ControlFlow<()>,
) {
    // Results that are not taken yet, with their turn. There are never many.
    let ready: Mutex<Vec<(u64, T)>> = Mutex::new(Vec::new());
    let lock = || ready.lock().unwrap_or_else(PoisonError::into_inner);
    let work = |turn: u64, item: WorkItem| {
        let result = work(item);
        lock().push((turn, result));
    };
    let mut take = |turn: u64, item: WorkItem, wanted: bool| {
        let mut ready = lock();
        let place = ready.iter().position(|(of, _)| *of == turn).expect("it is done");
        let (_, result) = ready.swap_remove(place);
        drop(ready);
        if wanted { take(item, result) } else { ControlFlow::Break(()) }
    };
    on_threads(lengths, joined, threads, stop, &work, &mut take);
}

/// The part of [`run_ordered`] that does not depend on the type of results. Threads and channels
/// take long to compile, so this is compiled only once. `work` gets each item with its turn; `take`
/// also gets whether the result is still wanted.
fn on_threads(
    lengths: &[u64],
    joined: &[usize],
    threads: NonZeroUsize,
    stop: &AtomicBool,
    work: &(dyn Fn(u64, WorkItem) + Sync),
    take: &mut dyn FnMut(u64, WorkItem, bool) -> ControlFlow<()>,
) {
    let queue = Queue::new(lengths, joined, AHEAD * threads.get() as u64);
    let (sender, receiver) = mpsc::channel();
    thread::scope(|scope| {
        // Ends the queue if `take` panics, so that the threads do not wait forever.
        let _end = EndOnDrop(&queue);
        for index in 0..threads.get() {
            let (sender, queue) = (sender.clone(), &queue);
            let claim = move || {
                while index > 0 && guard::is_serial() && !queue.lock().ended {
                    thread::sleep(Duration::from_millis(20));
                }
                queue.claim(stop)
            };
            let spawned = thread::Builder::new().stack_size(guard::STACK).spawn_scoped(scope, move || {
                let _end = EndOnDrop(queue);
                while let Some((turn, item)) = claim() {
                    let result = panic::catch_unwind(AssertUnwindSafe(|| work(turn, item)));
                    if sender.send((turn, item, result)).is_err() {
                        return;
                    }
                }
            });
            // Under a tight `ulimit`, fewer threads do the work.
            match spawned {
                Ok(_) => {}
                Err(error) if index == 0 => guard::cannot_start_thread(&error),
                Err(_) => break,
            }
        }
        drop(sender);
        let mut waiting = Map::new();
        let mut next = 0;
        for (turn, item, result) in receiver {
            waiting.insert(turn, (item, result));
            while let Some((item, result)) = waiting.remove(&next) {
                result.unwrap_or_else(|payload| panic::resume_unwind(payload));
                let flow = take(next, item, !queue.is_closed(item.lane));
                next += 1;
                queue.taken(item.lane, flow);
            }
        }
    });
}

/// The queue from which all threads claim items.
struct Queue {
    lengths: Vec<u64>,
    joined: Vec<usize>,
    ahead: u64,
    state: Mutex<State>,
    room: Condvar,
}

struct State {
    next: WorkItem,
    claimed: u64,
    taken: u64,
    closed: Vec<bool>,
    ended: bool,
}

struct EndOnDrop<'a>(&'a Queue);

impl Drop for EndOnDrop<'_> {
    fn drop(&mut self) {
        self.0.lock().ended = true;
        self.0.room.notify_all();
    }
}

impl Queue {
    fn new(lengths: &[u64], joined: &[usize], ahead: u64) -> Queue {
        let next = WorkItem { lane: 0, place: 0 };
        let state = State { next, claimed: 0, taken: 0, closed: vec![false; lengths.len()], ended: false };
        Queue {
            lengths: lengths.to_vec(),
            joined: joined.to_vec(),
            ahead,
            state: Mutex::new(state),
            room: Condvar::new(),
        }
    }

    /// Returns the next item and its turn. Waits while too many results have not been taken.
    fn claim(&self, stop: &AtomicBool) -> Option<(u64, WorkItem)> {
        let mut state = self.lock();
        loop {
            let WorkItem { lane, place } = state.next;
            let is_stopped = stop.load(Ordering::Relaxed) && !self.joined.contains(&lane);
            if state.ended || is_stopped || lane == self.lengths.len() {
                return None;
            }
            if !self.has_item(&state, lane) {
                state.next = self.following(&state);
            } else if state.claimed - state.taken >= self.ahead {
                state = self.room.wait(state).unwrap_or_else(PoisonError::into_inner);
            } else {
                let turn = state.claimed;
                state.claimed += 1;
                state.next = self.following(&state);
                return Some((turn, WorkItem { lane, place }));
            }
        }
    }

    /// Returns whether a lane has an item in the current round.
    fn has_item(&self, state: &State, lane: usize) -> bool {
        state.next.place < self.lengths[lane] && !state.closed[lane]
    }

    /// Returns the position after `state.next`. A group ends with its first empty round.
    fn following(&self, state: &State) -> WorkItem {
        let WorkItem { lane, place } = state.next;
        if self.joined.contains(&(lane + 1)) {
            return WorkItem { lane: lane + 1, place };
        }
        let first = (0..=lane).rfind(|lane| !self.joined.contains(lane)).expect("the first lane joins none");
        if (first..=lane).any(|lane| self.has_item(state, lane)) {
            WorkItem { lane: first, place: place + 1 }
        } else {
            WorkItem { lane: lane + 1, place: 0 }
        }
    }

    fn taken(&self, lane: usize, flow: ControlFlow<()>) {
        let mut state = self.lock();
        state.taken += 1;
        state.closed[lane] |= flow.is_break();
        self.room.notify_all();
    }

    fn is_closed(&self, lane: usize) -> bool {
        self.lock().closed[lane]
    }

    /// Ignores poisoning: no thread panics while it holds the lock, so the state is always
    /// consistent.
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the number of threads: `--jobs`, or one per core. Results do not depend on it, so there
/// are never more than any system can start: 256, unless there are more cores.
pub fn threads(jobs: Option<NonZeroUsize>) -> NonZeroUsize {
    const MOST: NonZeroUsize = NonZeroUsize::new(256).expect("it is not 0");
    // If the number of cores is unknown, use one thread.
    let cores = thread::available_parallelism().unwrap_or(NonZeroUsize::MIN);
    jobs.map_or(cores, |jobs| jobs.min(cores.max(MOST)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::AtomicU64;

    fn threads(count: usize) -> NonZeroUsize {
        NonZeroUsize::new(count).unwrap()
    }

    /// Returns what is taken of three lanes, the second of which is ended after its sixth item.
    fn taken_with(count: usize) -> Vec<(usize, u64, u64)> {
        let mut taken = Vec::new();
        let work = |item: WorkItem| {
            // Some items are slow, so that others overtake them.
            thread::sleep(Duration::from_micros(if item.place.is_multiple_of(7) { 3_000 } else { 10 }));
            item.place * 10
        };
        run_ordered(&[40, 200, 0, 3], threads(count), &AtomicBool::new(false), work, |item, result| {
            taken.push((item.lane, item.place, result));
            if item == (WorkItem { lane: 1, place: 5 }) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        taken
    }

    #[test]
    fn the_same_is_taken_in_the_same_order_by_any_number_of_threads() {
        let lanes = [(0, 40), (1, 6), (3, 3)];
        let expected: Vec<_> =
            lanes.iter().flat_map(|&(lane, length)| (0..length).map(move |place| (lane, place, place * 10))).collect();
        for count in [1, 2, 7] {
            assert_eq!(taken_with(count), expected, "{count} threads");
        }
    }

    #[test]
    fn nobody_runs_far_ahead_of_a_slow_piece() {
        let (begun, most) = (AtomicU64::new(0), AtomicU64::new(0));
        let work = |item: WorkItem| {
            begun.fetch_add(1, Ordering::SeqCst);
            if item.place == 0 {
                thread::sleep(Duration::from_millis(100));
                most.store(begun.load(Ordering::SeqCst), Ordering::SeqCst);
            }
        };
        run_ordered(&[10_000], threads(2), &AtomicBool::new(false), work, |_, ()| ControlFlow::Continue(()));
        assert_eq!(begun.into_inner(), 10_000);
        assert!(most.into_inner() <= 2 * AHEAD);
    }

    #[test]
    fn after_a_stop_a_prefix_has_been_taken() {
        let stop = AtomicBool::new(false);
        let mut places = Vec::new();
        run_ordered(
            &[1_000_000],
            threads(3),
            &stop,
            |item| item.place,
            |_, place| {
                places.push(place);
                stop.store(place >= 99, Ordering::Relaxed);
                ControlFlow::Continue(())
            },
        );
        assert!(places.len() >= 100 && places.len() < 1_000, "{}", places.len());
        assert!(places.iter().copied().eq(0..places.len() as u64));
    }

    #[test]
    fn a_panic_of_either_side_ends_it_all() {
        let never = AtomicBool::new(false);
        let working = || {
            run_ordered(
                &[1_000],
                threads(2),
                &never,
                |item| assert!(item.place < 50, "work"),
                |_, ()| ControlFlow::Continue(()),
            )
        };
        let taking = || {
            run_ordered(
                &[1_000],
                threads(2),
                &never,
                |_| (),
                |item, ()| {
                    assert!(item.place < 50, "take");
                    ControlFlow::Continue(())
                },
            )
        };
        assert_eq!(crate::debug::panics::catch(taking).unwrap_err().message, "take");
        let payload = panic::catch_unwind(working).unwrap_err();
        assert_eq!(payload.downcast_ref::<&str>(), Some(&"work"));
    }
}

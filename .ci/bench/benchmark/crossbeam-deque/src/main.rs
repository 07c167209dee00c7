//! A work-stealing pool that gets a job every 100 ms. Tasks spawn subtasks, and each must run
//! exactly once.

use crossbeam_deque::Worker;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::SeqCst};
use std::{thread, time::Duration};

const ROOTS: usize = 6;
const CHILDREN: usize = 100;

/// Runs the tasks of a queue until it is empty, and counts the runs of each task.
fn drain(queue: &Worker<usize>, runs: &[AtomicU32]) {
    while let Some(task) = queue.pop() {
        runs[task].fetch_add(1, SeqCst);
        if task < ROOTS {
            (0..CHILDREN).for_each(|child| queue.push(ROOTS + task * CHILDREN + child));
        }
    }
}

fn main() {
    for job in 0.. {
        let runs: Vec<_> = (0..ROOTS * (CHILDREN + 1)).map(|_| AtomicU32::new(0)).collect();
        let (queue, done) = (Worker::new_lifo(), AtomicBool::new(false));
        (0..ROOTS).for_each(|task| queue.push(task));
        thread::scope(|scope| {
            for _ in 0..2 {
                let (stealer, runs, done) = (queue.stealer(), &runs, &done);
                scope.spawn(move || {
                    let own = Worker::new_lifo();
                    while !done.load(SeqCst) {
                        if stealer.steal_batch(&own).is_empty() {
                            thread::sleep(Duration::from_millis(1));
                        }
                        drain(&own, runs);
                    }
                });
            }
            drain(&queue, &runs);
            done.store(true, SeqCst);
        });
        for (task, count) in runs.iter().enumerate() {
            assert_eq!(count.load(SeqCst), 1, "runs of task {task} in job {job}");
        }
        thread::sleep(Duration::from_millis(100));
    }
}

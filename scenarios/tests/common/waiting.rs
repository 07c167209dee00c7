//! Waits and time budgets that do not depend on the host's speed or load.

use std::process::Child;
use std::thread;
use std::time::Duration;

/// Returns time budgets from `millis` upwards, for a test that tries them until one was enough.
pub(crate) fn growing_budgets(millis: u64) -> impl Iterator<Item = String> {
    (0..5).map(move |attempt| format!("{}ms", millis << (2 * attempt)))
}

/// Waits until a command has used this much CPU time, which measures its progress under any load.
/// Only Linux reports that time, so other systems wait for a multiple of it.
///
/// # Panics
/// If the command ends first.
pub(crate) fn wait_for_cpu_time(child: &mut Child, time: Duration) {
    if !cfg!(target_os = "linux") {
        return thread::sleep(3 * time);
    }
    while cpu_time(&child.id().to_string()) < time {
        assert_eq!(child.try_wait().expect("a child process"), None, "the command ended early");
        thread::sleep(Duration::from_millis(10));
    }
}

/// Returns the CPU time of a process and its running descendants.
fn cpu_time(pid: &str) -> Duration {
    const TICK: Duration = Duration::from_millis(10);
    // A process may exit at any time, and its files with it.
    let read = |path: String| std::fs::read_to_string(path).unwrap_or_default();
    let stat = read(format!("/proc/{pid}/stat"));
    // The fields after the name start at number 3. Numbers 14 and 15 are user and system time.
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
    let ticks: u32 = fields.skip(11).take(2).map(|field| field.parse::<u32>().expect("a number of ticks")).sum();
    let children = read(format!("/proc/{pid}/task/{pid}/children"));
    TICK * ticks + children.split_whitespace().map(cpu_time).sum()
}

//! Slows down the calls of a machine that does not idle, which bounds the real cost of a simulated
//! second. Polling is slowed soon, and work, such as a server's start, much later.

use syscalls::Sysno;

/// The cost of a call doubles at most this many times.
const MAX_DOUBLINGS: u32 = 7;

/// The cost of polling doubles after this many polls that no work has offset.
const POLLS: u32 = 1_000;

/// Number of polls that one call of work offsets. Threads often poll while they hand over work.
const POLLS_PER_WORK: u32 = 256;

/// The cost of every call doubles after this many, because an endless loop may look like work.
const CALLS: u32 = 50_000;

/// The calls since the machine last idled.
#[derive(Clone, Default)]
pub(in crate::linux) struct Load {
    calls: u32,
    polls: u32,
    /// Whether a free call precedes the next one. Their number depends on the host's files.
    pub(in crate::linux) has_read_files: bool,
}

/// Returns whether a call counts as work if it succeeds.
pub(in crate::linux) fn is_work(number: Sysno) -> bool {
    use Sysno::*;
    let waits = matches!(number, sched_yield | futex | nanosleep | clock_nanosleep | wait4 | waitid | io_getevents);
    let polls = matches!(number, poll | ppoll | select | pselect6 | epoll_wait | epoll_pwait | epoll_pwait2);
    let queries = matches!(number, clock_gettime | gettimeofday | time | times | getrusage | io_pgetevents);
    !(waits || polls || queries)
}

impl Load {
    /// Counts calls that take time. Returns the factor for their cost.
    pub(in crate::linux) fn add(&mut self, count: u32, is_work: bool) -> u32 {
        self.calls = self.calls.saturating_add(count);
        let mut doublings = (self.calls / CALLS).min(MAX_DOUBLINGS);
        if std::mem::take(&mut self.has_read_files) || is_work {
            self.polls = self.polls.saturating_sub(POLLS_PER_WORK);
        } else {
            self.polls = (self.polls + count).min((MAX_DOUBLINGS + 1) * POLLS - 1);
            doublings = doublings.max(self.polls / POLLS);
        }
        1 << doublings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn polling_is_slowed_before_work() {
        let factor = |calls, work_interval| {
            let mut load = Load::default();
            (0..calls).map(|index: u32| load.add(1, index.is_multiple_of(work_interval))).max()
        };
        assert_eq!(factor(10_000, 5_000), Some(128));
        assert_eq!(factor(40_000, 100), Some(1));
        assert_eq!(factor(500_000, 1), Some(128));
    }
}

//! The pending requests of a ring: their order, their links and timeouts, and their cancellation.
//! A request's id is its position among all submissions.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use nix::libc::{EALREADY, ECANCELED, ENOENT, ETIME};

use super::memory::Completion;
use super::request::{Action, DRAIN, Expiry, HARD_LINK, Progress, Request, SKIP_SUCCESS, Selection};
use crate::model::abi::{Events, Nanos};
use crate::model::duplicate::duplicate;
use crate::model::epoll::Epoll;
use crate::model::file::File;
use crate::model::scheduler::Tid;

/// The flags of a completion: the request continues, and its buffer is free.
pub(in crate::linux) const MORE: u32 = 2;
const NOTIFICATION: u32 = 8;

#[derive(Debug)]
pub(in crate::linux) struct Requests {
    pending: BTreeMap<u64, Request>,
    submitted: u64,
    by_due: BTreeSet<(Nanos, u64)>,
    /// The files that requests wait for. The descriptor and the data of an interest are an id.
    files: Epoll<File>,
    /// The requests with [`DRAIN`], and those that wait because of one.
    drains: BTreeSet<u64>,
    deferred: BTreeSet<u64>,
    /// The timeouts that count completions, with the number that each still needs.
    counting: BTreeMap<u64, u32>,
    /// The completions that have not been posted yet.
    pub(super) completions: Vec<Completion>,
    /// Whether a timeout has ended since this was reset. That ends every wait for completions.
    pub(in crate::linux) has_timed_out: bool,
}

duplicate! {
    Requests: deep [pending, files] clone [submitted, by_due, drains, deferred, counting, completions, has_timed_out]
}

impl Requests {
    pub(super) fn new() -> Requests {
        let (pending, submitted, by_due, drains, deferred, counting, completions, has_timed_out) = Default::default();
        let files = Epoll::new();
        Requests { pending, submitted, by_due, files, drains, deferred, counting, completions, has_timed_out }
    }

    pub(in crate::linux) fn len(&self) -> usize {
        self.pending.len()
    }

    pub(in crate::linux) fn get(&mut self, id: u64) -> Option<&mut Request> {
        self.pending.get_mut(&id)
    }

    /// Adds a link, which may have one request.
    pub(in crate::linux) fn submit(&mut self, link: Vec<Request>, now: Nanos) {
        let (head, mut previous) = (self.submitted + 1, None);
        for mut request in link {
            self.submitted += 1;
            let (id, is_guard) = (self.submitted, matches!(request.action, Action::LinkTimeout(_)));
            match previous.and_then(|previous| self.pending.get_mut(&previous)) {
                Some(guarded) if is_guard => (guarded.guard, request.guard) = (Some(id), previous),
                Some(predecessor) => predecessor.successor = Some(id),
                None => {}
            }
            request.has_predecessor = id != head;
            previous = if is_guard { previous } else { Some(id) };
            self.drains.extend((request.flags & DRAIN != 0).then_some(id));
            self.pending.insert(id, request);
        }
        self.release(head, now);
    }

    /// Completes the requests of a link that could not be submitted, each with its error.
    pub(in crate::linux) fn reject(&mut self, user_data: u64, error: i32) {
        self.completions.push(Completion { user_data, result: -error, flags: 0 });
    }

    /// Schedules a request whose link allows that, unless a drain defers it.
    fn release(&mut self, id: u64, now: Nanos) {
        let is_first = self.pending.keys().next() == Some(&id);
        let is_behind_drain = self.drains.first().is_some_and(|&drain| drain <= id) && !is_first;
        let Some(request) = self.pending.get_mut(&id) else { return };
        // The rest of a link that has started was submitted before any drain that is pending.
        if is_behind_drain && (!request.has_predecessor || request.flags & DRAIN != 0) {
            self.deferred.insert(id);
            return;
        }
        request.has_predecessor = false;
        let guard = request.guard;
        self.schedule(id, Some(now));
        if let Some((guard, &Action::LinkTimeout(expiry))) =
            guard.and_then(|id| Some((id, &self.pending.get(&id)?.action)))
        {
            self.schedule(guard, Some(expiry.deadline(now)));
        }
    }

    pub(in crate::linux) fn schedule(&mut self, id: u64, due: Option<Nanos>) {
        let Some(request) = self.pending.get_mut(&id) else { return };
        if let Some(old) = std::mem::replace(&mut request.due, due) {
            self.by_due.remove(&(old, id));
        }
        self.by_due.extend(due.map(|due| (due, id)));
    }

    /// Lets a request wait for its files, or until a time.
    pub(in crate::linux) fn suspend(&mut self, id: u64, progress: Progress, due: Option<Nanos>) {
        for (file, events) in &progress.awaited {
            let _ = self.files.add(id as i32, file, *events, id); // A file may be listed twice.
        }
        self.schedule(id, due);
        self.pending.entry(id).and_modify(|request| request.progress = progress);
    }

    /// Ends the wait of a request.
    pub(in crate::linux) fn resume(&mut self, id: u64) -> Progress {
        self.schedule(id, None);
        let progress = self.get(id).map(|request| std::mem::take(&mut request.progress)).unwrap_or_default();
        for (file, _) in &progress.awaited {
            let _ = self.files.remove(id as i32, file);
        }
        progress
    }

    pub(super) fn next_wakeup(&self) -> Option<Nanos> {
        let has_work = self.files.is_ready() || !self.completions.is_empty();
        if has_work { Some(0) } else { self.by_due.first().map(|&(due, _)| due) }
    }

    /// Returns a request that can make progress, with the events of the file that it waits for.
    pub(in crate::linux) fn next(&mut self, now: Nanos) -> Option<(u64, Events)> {
        // An inline request sees the effects of those that its predecessors have woken.
        let ready = self.files.take(1).first().map(|&(events, id)| (id, events));
        ready.or_else(|| self.by_due.first().filter(|&&(due, _)| due <= now).map(|&(_, id)| (id, 0)))
    }

    /// Returns the requests that wait for a worker, each with its time and id.
    pub(in crate::linux) fn queued(&self) -> impl Iterator<Item = (Nanos, u64, &Request)> {
        let scheduled = self.by_due.iter().map(|&(due, id)| (due, id, &self.pending[&id]));
        scheduled.filter(|(.., request)| {
            matches!(request.action, Action::Call(_)) && request.is_started && request.progress.call.is_none()
        })
    }

    /// Posts a completion of a request that continues.
    pub(in crate::linux) fn report(&mut self, id: u64, result: i32) {
        let Some(request) = self.pending.get(&id) else { return };
        self.completions.push(Completion { user_data: request.user_data, result, flags: MORE });
    }

    /// Ends a request. A failure cancels the rest of its link.
    pub(in crate::linux) fn complete(&mut self, id: u64, result: i32, has_failed: bool, now: Nanos) {
        let Some(request) = self.remove(id) else { return };
        let skips = request.flags & SKIP_SUCCESS != 0;
        let is_zero_copy = matches!(&request.action, Action::Call(operation) if operation.is_zero_copy);
        let user_data = request.user_data;
        if is_zero_copy {
            self.completions.push(Completion { user_data, result, flags: MORE });
            self.completions.push(Completion { user_data, result: 0, flags: NOTIFICATION });
        } else if has_failed || !skips {
            self.completions.push(Completion { user_data, result, flags: 0 });
        }
        let is_timeout = matches!(request.action, Action::Timeout { .. });
        self.has_timed_out |= is_timeout;
        if let Some(guard) = request.guard.filter(|&guard| guard > id) {
            self.complete(guard, -ECANCELED, true, now);
        }
        match request.successor {
            Some(next) if has_failed && request.flags & HARD_LINK == 0 => self.cancel_link(next, skips),
            Some(next) => self.release(next, now),
            None => {}
        }
        if !is_timeout && (has_failed || !skips) {
            self.count_completion(now);
        }
        if self.drains.first().is_none_or(|drain| self.pending.keys().next() == Some(drain))
            || request.flags & DRAIN != 0
        {
            std::mem::take(&mut self.deferred).into_iter().for_each(|id| self.release(id, now));
        }
    }

    fn remove(&mut self, id: u64) -> Option<Request> {
        self.resume(id);
        self.drains.remove(&id);
        self.deferred.remove(&id);
        self.counting.remove(&id);
        self.pending.remove(&id)
    }

    fn cancel_link(&mut self, first: u64, is_silent: bool) {
        let mut next = Some(first);
        while let Some(request) = next.and_then(|id| self.remove(id)) {
            let guard = request.guard.and_then(|guard| self.remove(guard));
            for cancelled in [Some(&request), guard.as_ref()].into_iter().flatten().filter(|_| !is_silent) {
                self.reject(cancelled.user_data, ECANCELED);
            }
            next = request.successor;
        }
    }

    fn count_completion(&mut self, now: Nanos) {
        self.counting.values_mut().for_each(|left| *left = left.saturating_sub(1));
        while let Some((&id, _)) = self.counting.iter().find(|(_, left)| **left == 0) {
            self.complete(id, 0, false, now);
        }
    }

    /// Starts or ends a request that concerns only the ring.
    pub(in crate::linux) fn perform(&mut self, id: u64, now: Nanos) {
        let Some(request) = self.pending.get_mut(&id) else { return };
        let is_first_attempt = !std::mem::replace(&mut request.is_started, true);
        let result = match request.action {
            Action::Result(result) => result,
            Action::Timeout { expiry, count, .. } if is_first_attempt => {
                self.counting.extend((count > 0).then_some((id, count)));
                return self.schedule(id, Some(expiry.deadline(now)));
            }
            Action::Timeout { is_success, .. } => return self.complete(id, -ETIME, !is_success, now),
            Action::LinkTimeout(_) => {
                let guarded = request.guard.unwrap_or(id);
                self.complete(id, if self.is_cancellable(guarded) { -ETIME } else { -EALREADY }, true, now);
                return self.cancel(guarded, now);
            }
            Action::UpdateTimeout { user_data, expiry } => self.update_timeout(user_data, expiry, now),
            Action::Cancel { selection, all } => self.cancel_matching(id, &|one| one.is_in(selection), all, now),
            Action::Call(_) | Action::Poll { .. } => unreachable!("these need their process"),
        };
        self.complete(id, result, result < 0, now);
    }

    fn select(&self, matches: impl Fn(&Request) -> bool) -> impl Iterator<Item = u64> {
        let is_active = |id: &u64, request: &Request| !request.has_predecessor && !self.deferred.contains(id);
        self.pending.iter().filter(move |(id, one)| is_active(id, one) && matches(one)).map(|(&id, _)| id)
    }

    fn update_timeout(&mut self, user_data: u64, expiry: Expiry, now: Nanos) -> i32 {
        let Some(id) = self.select(|one| one.is_in(Selection::Timeout(user_data))).next() else { return -ENOENT };
        self.counting.remove(&id);
        self.schedule(id, Some(expiry.deadline(now)));
        0
    }

    /// A request that waits for the disk has had its effect, and runs to its end.
    fn is_cancellable(&self, id: u64) -> bool {
        self.pending
            .get(&id)
            .is_some_and(|request| request.progress.call.as_ref().is_none_or(|call| call.sync.is_none()))
    }

    fn cancel(&mut self, id: u64, now: Nanos) {
        if self.is_cancellable(id) {
            let transferred = self.pending[&id].progress.call.as_ref().map_or(0, |call| call.progress as i32);
            self.complete(id, if transferred > 0 { transferred } else { -ECANCELED }, true, now);
        }
    }

    /// Executes the cancellation `own`, and returns its result.
    pub(in crate::linux) fn cancel_matching(
        &mut self,
        own: u64,
        matches: &dyn Fn(&Request) -> bool,
        all: bool,
        now: Nanos,
    ) -> i32 {
        let ids: Vec<u64> =
            self.select(matches).filter(|&id| id < own).take(if all { usize::MAX } else { 1 }).collect();
        let result = match ids.first() {
            _ if all => ids.len() as i32,
            None => -ENOENT,
            Some(&id) if self.is_cancellable(id) => 0,
            Some(_) => -EALREADY,
        };
        ids.into_iter().for_each(|id| self.cancel(id, now));
        result
    }

    pub(super) fn abandon(&mut self, tid: Tid) {
        while let Some((&id, _)) = self.pending.iter().find(|(_, request)| request.submitter == tid) {
            self.complete(id, -ECANCELED, true, 0);
        }
    }

    /// Returns the file that a poll waits for.
    pub(in crate::linux) fn polled_file(&self, id: u64) -> Option<Rc<File>> {
        self.pending.get(&id)?.progress.awaited.first().map(|(file, _)| Rc::clone(file))
    }
}

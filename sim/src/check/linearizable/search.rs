//! The search for a linearization: depth first, with a memo, without recursion.
//!
//! It is the algorithm of Wing & Gong (1993) with the memo of Lowe (2017), and some improvements:
//! - It proceeds from return to return ("just in time"): a call is linearized no earlier than at
//!   the first return that waits for it.
//! - Calls that only observe are linearized as soon as they are legal. This excludes no other
//!   order.
//! - Of interchangeable calls, the one that returns first goes first.
//! - Calls that never return are used only when nothing else helps.
//! - If there is only one option, nothing is remembered. The memo holds only what has failed, so a
//!   history that is linearized without backtracking costs no hashing at all.

use super::calls::Call;
use super::memo::{Fingerprint, OutOfMemory, mix};
use super::meter::Meter;
use super::model::Model;
use super::stacks::{Frame, Move, Queue, Stacks, reserve, reserve_each};
use super::strategy::{Pace, Strategy};
use super::timeline::{Entry, Exit};
use super::{Budget, Reason};
use crate::check::packed::PackedSort;
use crate::check::work::BYTES_PER_STEP;

/// The name of no call.
const NO_CALL: u32 = u32::MAX;

/// Number of calls that can be scanned or copied in the time of one state.
const BULK: usize = 64;

/// The result of a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Decision {
    /// There is a linearization.
    Linearizable,
    /// There is none. The history up to the return after this many may have one.
    Violation { explained: usize },
    /// The budget ran out. The history up to this many returns has one.
    Inconclusive { reason: Reason, explained: usize },
}

/// The situation before the first return.
struct Window {
    /// The call that returns.
    due: u32,
    /// The position of its return in the timeline.
    place: u32,
    /// Number of open calls that do not only observe.
    rivals: usize,
    /// The spare call that returns first.
    spare: Option<u32>,
}

/// Searches for a linearization of calls, which are in the order of their invocations. Subtracts
/// the visited states from the budget.
pub(super) fn search<M: Model>(
    model: &mut M,
    calls: &[Call],
    stacks: &mut Stacks,
    budget: &mut Budget,
    strategy: Strategy,
) -> Decision {
    if !model.begin() {
        return Decision::Violation { explained: 0 };
    }
    stacks.clear();
    stacks.state_size = model.state_size();
    stacks.timeline.fill(calls.iter().map(|call| (call.invoked, call.returned())));
    let (pace, meter, done) = (Pace::new(strategy), Meter::new(budget, calls.len()), Fingerprint::default());
    let mut search = Search { model, stacks, budget, pace, meter, copy: 0, done, furthest: 0, lists: 0 };
    search.queue_open_calls();
    let found = search.run();
    search.meter.charge(search.budget);
    if found != Ok(true) {
        // The model may be searched again.
        search.take_back(0);
    }
    let explained = search.stacks.timeline.returns_before(search.furthest);
    match found {
        Ok(true) => Decision::Linearizable,
        Ok(false) => Decision::Violation { explained },
        Err(reason) => Decision::Inconclusive { reason, explained },
    }
}

/// Counts the scan of this many calls that never return as states.
fn charge<M: Model>(calls: usize, budget: &mut Budget, pace: &mut Pace) {
    if M::CHARGES_SCANS {
        budget.states = budget.states.saturating_sub((calls / BULK) as u64);
        pace.spend(calls / BULK);
    }
}

struct Search<'a, M: Model> {
    model: &'a mut M,
    stacks: &'a mut Stacks,
    budget: &'a mut Budget,
    pace: Pace,
    meter: Meter,
    /// Number of steps to copy the state that was saved last.
    copy: u64,
    /// Fingerprint of the linearized calls that return.
    done: Fingerprint,
    /// Position of the furthest return at which the search got stuck.
    furthest: u32,
    /// Number of lists of moves so far.
    lists: u64,
}

impl<M: Model> Search<'_, M> {
    fn run(&mut self) -> Result<bool, Reason> {
        while let Some(window) = self.settle() {
            let place = window.place;
            let too_late = self.model.is_too_late(self.stacks.timeline.entries());
            self.meter.add(self.model.take_steps());
            let went_on = match self.meter.check() {
                Ok(()) if too_late => Ok(false),
                Ok(()) => self.go_on(&window),
                Err(reason) => Err(reason),
            };
            match went_on {
                Ok(true) => {}
                Ok(false) => {
                    if place > self.furthest {
                        self.furthest = place;
                        self.pace.advance(self.stacks.used.len(), self.stacks.timeline.spot(window.due).invocation);
                    }
                    if !self.go_back()? {
                        return Ok(false);
                    }
                }
                Err(reason) => {
                    self.furthest = self.furthest.max(place);
                    return Err(reason);
                }
            }
        }
        Ok(true)
    }

    /// Linearizes every open observer that is legal now. Returns the situation before the first
    /// remaining return, if any.
    fn settle(&mut self) -> Option<Window> {
        let mut rivals = 0;
        let mut spare: Option<(Exit, u32)> = None;
        let (mut place, mut entry) = self.stacks.timeline.first();
        loop {
            // A read of a large state may copy it, but does not hash it.
            self.meter.add(2 + self.copy / 8);
            match entry {
                Entry::Head => return None,
                Entry::Return(due) => {
                    return Some(Window { due, place, rivals, spare: spare.map(|(_, call)| call) });
                }
                Entry::Invocation(call) if self.model.observes(call) => {
                    if self.model.step(call) {
                        self.take(Move::Call(call));
                    }
                }
                Entry::Invocation(call) if self.model.is_harmless(call) && self.model.step(call) => {
                    self.take(Move::Call(call));
                }
                Entry::Invocation(call) => {
                    rivals += 1;
                    if self.model.is_spare(call) {
                        let this = (self.stacks.timeline.spot(call).exit, call);
                        spare = Some(spare.map_or(this, |other| other.min(this)));
                    }
                }
            }
            (place, entry) = self.stacks.timeline.after(place);
        }
    }

    /// Makes the most promising move at a return that waits. Returns whether there was one.
    fn go_on(&mut self, window: &Window) -> Result<bool, Reason> {
        let due = window.due;
        let due_observes = self.model.observes(due);
        if window.rivals + usize::from(due_observes) == 1 && !self.has_open_call(window.place) {
            return self.attempt(Move::Call(due));
        }
        if !self.stacks.memo.is_empty() {
            let (fingerprint, used) = self.configuration();
            let mut work = 0;
            let fails = self.stacks.memo.fails(fingerprint, &self.stacks.used[..used], &mut work);
            charge::<M>(work, self.budget, &mut self.pace);
            self.meter.add(work as u64);
            if fails {
                return Ok(false);
            }
        }
        // No call sees what an overwrite hides. So a spare call is placed right before the
        // overwrite, and needs no further thought.
        let tried = window.spare.filter(|_| self.model.overwrites(due)).unwrap_or(due);
        self.push_frame(due, tried)?;
        Ok(!due_observes && self.attempt(Move::Call(tried))?)
    }

    /// Backtracks to the last position with another possible move, and makes that move. Returns
    /// whether there was one.
    fn go_back(&mut self) -> Result<bool, Reason> {
        while let Some(frame) = self.stacks.frames.last() {
            if self.pace.is_stalled() {
                return Err(Reason::States);
            }
            self.meter.check()?;
            let (trail, saved, listed) = (frame.trail as usize, frame.saved, frame.moves);
            self.model.restore(saved);
            self.take_back(trail);
            let moves = match listed {
                Some(moves) => moves as usize,
                None => self.list_moves()?,
            };
            while self.stacks.moves.len() > moves {
                let next = self.stacks.moves.pop().expect("there are more than none");
                // A call that never returns and changes nothing need not take effect.
                let idle = |model: &M| matches!(next, Move::Open(_)) && model.is_as(saved);
                if self.attempt(next)? && !idle(self.model) {
                    return Ok(true);
                }
                self.take_back(trail);
                self.model.restore(saved);
            }
            if self.retry() {
                continue;
            }
            let (fingerprint, used) = self.configuration();
            let room = self.room();
            charge::<M>(used, self.budget, &mut self.pace);
            self.stacks.memo.insert(fingerprint, &self.stacks.used[..used], room)?;
            let owned = self.model.owned_bytes();
            self.stacks.owned_bytes -= owned;
            self.meter.add(used as u64 + owned / BYTES_PER_STEP);
            self.stacks.frames.pop();
            self.model.drop_saved();
        }
        Ok(false)
    }

    /// Opens the last frame again if the strategy allows more moves now. Returns whether it does.
    fn retry(&mut self) -> bool {
        let Stacks { frames, timeline, memo, .. } = &mut *self.stacks;
        let is_first = frames.len() == 1;
        let frame = frames.last_mut().expect("there is one");
        let place = match timeline.spot(frame.due).exit {
            Exit::Return(place) if !is_first => place,
            _ => 0,
        };
        let retries = self.pace.retries_at(place);
        if retries {
            (frame.moves, frame.tried) = (None, NO_CALL);
            memo.clear();
        }
        retries
    }

    /// Returns the fingerprint of the linearized calls and the state, and how many of the used
    /// calls the memo keeps with it. For a frugal search, only their number matters.
    fn configuration(&self) -> (Fingerprint, usize) {
        let (fingerprint, used) = (self.done.with(self.model.digest()), self.stacks.used.len());
        if self.pace.is_frugal() { (fingerprint.with(mix(!(used as u64))), 0) } else { (fingerprint, used) }
    }

    fn room(&self) -> u64 {
        self.budget.bytes.saturating_sub(self.stacks.bytes())
    }

    fn push_frame(&mut self, due: u32, tried: u32) -> Result<(), Reason> {
        let owned = self.model.owned_bytes();
        self.copy = owned / BYTES_PER_STEP;
        if self.stacks.frames.len() == self.stacks.frames.capacity() || owned > 0 {
            let room = self.room().checked_sub(owned).ok_or(OutOfMemory)?;
            let size = self.stacks.frame_size();
            if reserve_each(&mut self.stacks.frames, 1, size, room)? {
                self.model.make_room(self.stacks.frames.capacity());
            }
        }
        self.stacks.owned_bytes += owned;
        let trail = self.stacks.trail.len() as u32;
        self.stacks.frames.push(Frame { trail, saved: self.model.save(), due, tried, moves: None });
        Ok(())
    }

    /// Makes a move if it is legal. Returns whether it was.
    fn attempt(&mut self, next: Move) -> Result<bool, Reason> {
        self.budget.states = self.budget.states.checked_sub(1).ok_or(Reason::States)?;
        self.pace.spend(1);
        self.meter.add(self.copy + (self.stacks.used.len() / BULK) as u64 + self.model.take_steps());
        self.meter.check()?;
        let call = self.call_of(next);
        let legal = self.model.step(call);
        if legal {
            if self.stacks.trail.len() == self.stacks.trail.capacity() {
                let room = self.room();
                reserve(&mut self.stacks.trail, 1, room).inspect_err(|_| self.model.undo(call))?;
            }
            self.take(next);
        }
        Ok(legal)
    }

    /// Records a move whose step was carried out.
    fn take(&mut self, made: Move) {
        self.stacks.trail.push(made);
        match made {
            Move::Call(call) => {
                self.stacks.timeline.lift(call);
                self.done.toggle(call);
            }
            Move::Open(queue) => {
                let call = self.call_of(made);
                self.stacks.queues[queue as usize].used += 1;
                let at = self.stacks.used.partition_point(|&other| other < call);
                self.stacks.used.insert(at, call);
            }
        }
    }

    /// Undoes moves until the trail has this length. The caller restores the state.
    fn take_back(&mut self, trail: usize) {
        while self.stacks.trail.len() > trail {
            let made = self.stacks.trail.pop().expect("it is longer than nothing");
            let call = match made {
                Move::Call(call) => {
                    self.stacks.timeline.put_back(call);
                    self.done.toggle(call);
                    call
                }
                Move::Open(queue) => {
                    self.stacks.queues[queue as usize].used -= 1;
                    let call = self.call_of(made);
                    let at = self.stacks.used.partition_point(|&other| other < call);
                    self.stacks.used.remove(at);
                    call
                }
            };
            self.model.undo(call);
        }
    }

    fn call_of(&self, of: Move) -> u32 {
        match of {
            Move::Call(call) => call,
            Move::Open(queue) => {
                let queue = &self.stacks.queues[queue as usize];
                queue.calls[queue.used]
            }
        }
    }

    fn queue_open_calls(&mut self) {
        let Stacks { timeline, queues, .. } = &mut *self.stacks;
        let mut open: Vec<(u32, u32)> = timeline
            .never_returning()
            .filter(|&call| !self.model.is_useless(call))
            .map(|call| (self.model.class(call), call))
            .collect();
        open.packed_sort_by_key(|&entry| entry);
        for of_class in open.chunk_by(|(class, _), (other, _)| class == other) {
            let calls = of_class.iter().map(|&(_, call)| call).collect();
            queues.push(Queue { class: of_class[0].0, calls, used: 0 });
        }
    }

    /// Returns whether some queue has a call that was invoked before this position.
    fn has_open_call(&mut self, place: u32) -> bool {
        let waiting = self.stacks.queues.iter().take_while(|queue| !self.is_ready(queue, place)).count();
        self.meter.add(waiting as u64);
        waiting < self.stacks.queues.len()
    }

    fn is_ready(&self, queue: &Queue, place: u32) -> bool {
        queue.calls.get(queue.used).is_some_and(|&call| self.stacks.timeline.spot(call).invocation < place)
    }

    /// Lists the possible moves at the last frame, except the one that was tried there, the best
    /// last. Returns where the list begins.
    fn list_moves(&mut self) -> Result<usize, Reason> {
        self.lists += 1;
        let room = self.room();
        let (due, tried) = self.stacks.frames.last().map(|frame| (frame.due, frame.tried)).expect("there is one");
        let Stacks { timeline, moves, queues, listed, used, .. } = &mut *self.stacks;
        let queues = if self.pace.allows_more(used.len()) { &queues[..] } else { &[] };
        self.pace.spend(queues.len());
        charge::<M>(queues.len(), self.budget, &mut self.pace);
        if listed.is_empty() {
            reserve(listed, self.model.classes(), room)?;
            listed.resize(self.model.classes(), 0);
        }
        let begin = moves.len();
        let (mut calls, mut pending) = (Vec::new(), Vec::new());
        let (mut place, mut entry) = timeline.first();
        while let Entry::Invocation(call) = entry {
            if !queues.is_empty() {
                pending.push(call);
            }
            if !self.model.observes(call) {
                calls.push(call);
            }
            (place, entry) = timeline.after(place);
        }
        // A greedy search asks whether each call that never returns helps each pending one.
        let pairs = if self.pace.is_greedy() { queues.len() * pending.len() } else { 0 };
        self.meter.add((2 * queues.len() + 8 * calls.len()) as u64 + pairs as u64 * (1 + self.copy));
        self.meter.check()?;
        let invoked =
            timeline.entries().map_while(|entry| if let Entry::Invocation(call) = entry { Some(call) } else { None });
        let next = queues.iter().filter_map(|queue| queue.calls.get(queue.used).copied());
        self.model.focus(due, invoked.chain(next.filter(|&call| timeline.spot(call).invocation < place)));
        // Of each class, only the call that returns first is listed; and those that return come
        // before those that never do.
        calls.sort_unstable_by_key(
            |&call| if let Exit::Return(place) = timeline.spot(call).exit { place } else { u32::MAX },
        );
        let mut is_new = |class: u32| std::mem::replace(&mut listed[class as usize], self.lists) != self.lists;
        calls.retain(|&call| is_new(self.model.class(call)) && call != tried);
        let returning = calls.iter().map(|&call| (call, Move::Call(call)));
        let open = (0..).zip(queues).filter_map(|(number, queue)| {
            let call = *queue.calls.get(queue.used)?;
            let ready = timeline.spot(call).invocation < place && is_new(queue.class);
            (ready && self.model.is_promising(call, &pending, self.pace.is_greedy()))
                .then_some((call, Move::Open(number)))
        });
        let timely = returning.chain(open).filter(|&(call, _)| call == due || self.model.is_timely(call, due));
        let (serving, others): (Vec<_>, Vec<_>) = timely.partition(|&(call, _)| self.model.serves(call, due));
        reserve(moves, serving.len() + others.len(), room)?;
        moves.extend(others.iter().rev().map(|&(_, made)| made));
        moves.extend(serving.iter().rev().map(|&(_, made)| made));
        let place = u32::try_from(begin).map_err(|_| Reason::Bytes)?;
        self.stacks.frames.last_mut().expect("there is one").moves = Some(place);
        Ok(begin)
    }
}

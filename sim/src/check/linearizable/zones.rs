//! Zones: a fast check for objects whose values reveal which call wrote them. It takes near-linear
//! time, whatever the concurrency, and however many outcomes are unknown.
//!
//! **Blocks.** A value that only one call can have made exists once, from that call until another
//! value replaces it. So the call and all calls that found the value are a *block*: no call that
//! makes another value comes between them.
//! - A compare-and-set that succeeded joins two blocks into a chain.
//! - A call of unknown outcome belongs to a block if some call found the value that it made;
//!   otherwise it need not have taken effect.
//!
//! **Order.** A block must come before another one if some call of it returned before some call of
//! the other was invoked: if its first return `f` is before the other's last invocation `s`. That
//! is a Ferrers relation, so if it has a cycle, it has one of two blocks (Gibbons & Korach 1997,
//! §4). Two blocks form a cycle in one of two ways:
//! - their *forward zones* from `f` to `s` overlap; or
//! - one has `s` before `f`, and this *backward zone* lies within the forward zone of the other.
//!
//! If no two blocks do, they can follow each other by the later end of their zones.
//!
//! **What a result means.** A contradiction holds even if values that several calls can have made,
//! and calls that only miss a value, are left out. An order is a linearization, but this result is
//! given only if no value was left out and all misses found a position. The search decides the
//! rest.

use super::footprints::{CallEffect, CallKind, Number};
use crate::check::packed::PackedSort;

mod misses;

/// The result of judging calls by their zones.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Judgement {
    /// These few calls, in order, contradict each other.
    Conflict(Vec<u32>),
    /// The calls that took effect, in an order that explains all of them.
    Order(Vec<u32>),
    /// Nothing is certain.
    Unclear,
}

/// Everything known about a value.
#[derive(Clone, Copy, Default, Debug)]
struct Value {
    maker: Maker,
    /// A call that certainly found it.
    finder: Option<u32>,
    /// The return of the reader that returned first.
    first: Option<Event>,
    /// The invocation of the reader that was invoked last.
    last: Option<Event>,
    /// The call that replaces it by another.
    next: Option<u32>,
}

/// The calls that can have made a value.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
enum Maker {
    #[default]
    Nobody,
    /// It was the initial value.
    Start,
    Call(u32),
    Several,
}

impl Maker {
    fn or(self, call: u32) -> Maker {
        if self == Maker::Nobody { Maker::Call(call) } else { Maker::Several }
    }
}

/// An invocation or a return.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Event {
    /// One more than its position in the history.
    order: u32,
    call: Option<u32>,
}

/// A block.
#[derive(Clone, Copy, Debug)]
struct Block {
    root: Root,
    /// The first return.
    f: Event,
    /// The last invocation.
    s: Event,
}

/// The beginning of a block.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Root {
    Start(Number),
    Call(u32),
}

/// Judges calls, in the order of their invocations, on an object with this many values, of which
/// `initial` is the first.
pub(super) fn judge(effects: &[CallEffect], values: usize, initial: Number) -> Judgement {
    let mut zones = Zones { effects, values: vec![Value::default(); values], happened: Vec::new(), joined: 0, initial };
    zones.find_makers();
    if !zones.values.iter().any(Value::is_unique) {
        return Judgement::Unclear;
    }
    let blocks = zones.find_links().and_then(|()| zones.blocks()).and_then(|blocks| {
        zones.compare(&blocks)?;
        Ok(blocks)
    });
    match blocks {
        Err(mut calls) => {
            // Proofs share their ends, and each call is followed once.
            let (mut proofs, mut is_listed) = (Vec::new(), vec![false; effects.len()]);
            for &call in &calls {
                let is_new = |&finder: &u32| !std::mem::replace(&mut is_listed[finder as usize], true);
                proofs.extend(zones.proof(call).take_while(is_new));
            }
            calls.extend(proofs);
            calls.sort_unstable();
            calls.dedup();
            Judgement::Conflict(calls)
        }
        Ok(blocks) if zones.are_complete() => {
            let order = zones.order(blocks);
            misses::placed(effects, initial, order).map_or(Judgement::Unclear, Judgement::Order)
        }
        Ok(_) => Judgement::Unclear,
    }
}

/// The few calls that contradict each other.
type Conflict = Vec<u32>;

struct Zones<'a> {
    effects: &'a [CallEffect],
    values: Vec<Value>,
    /// For each call: whether it certainly made a value.
    happened: Vec<bool>,
    /// Number of calls that took effect and replace a unique value by another.
    joined: usize,
    initial: Number,
}

impl Value {
    /// Returns whether at most one call can have made the value.
    fn is_unique(&self) -> bool {
        matches!(self.maker, Maker::Start | Maker::Call(_))
    }
}

impl Zones<'_> {
    fn effect(&self, call: u32) -> CallEffect {
        self.effects[call as usize]
    }

    fn value(&self, number: Number) -> &Value {
        &self.values[number as usize]
    }

    fn invocation(&self, call: u32) -> Event {
        Event { order: self.effect(call).invoked + 1, call: Some(call) }
    }

    fn exit(&self, call: u32) -> Event {
        Event { order: self.effect(call).returned.map_or(u32::MAX, |order| order + 1), call: Some(call) }
    }

    fn find_makers(&mut self) {
        self.values[self.initial as usize].maker = Maker::Start;
        for (call, effect) in (0..).zip(self.effects).filter(|(_, effect)| effect.makes()) {
            let maker = &mut self.values[effect.left as usize].maker;
            *maker = maker.or(call);
        }
    }

    /// Finds the calls that took effect, and which of them replaces which value by another.
    fn find_links(&mut self) -> Result<(), Conflict> {
        self.happened = self.effects.iter().map(|effect| effect.makes() && effect.returned.is_some()).collect();
        let mut wanted = Vec::new();
        for (call, effect) in (0..).zip(self.effects) {
            match effect.kind {
                CallKind::Impossible if effect.returned.is_some() => return Err(vec![call]),
                CallKind::Finds => {
                    self.want(effect.found, call, &mut wanted)?;
                    match effect.makes() {
                        true => self.link(effect.found, call)?,
                        false => self.read(effect.found, call),
                    }
                }
                _ => {}
            }
        }
        // A value that was found was made, and the call that made it found the value that it
        // replaces.
        while let Some(call) = wanted.pop() {
            let effect = self.effect(call);
            if effect.kind == CallKind::Changes {
                self.want(effect.found, call, &mut wanted)?;
                self.link(effect.found, call)?;
            }
        }
        Ok(())
    }

    /// A call has found a value.
    fn want(&mut self, number: Number, finder: u32, wanted: &mut Vec<u32>) -> Result<(), Conflict> {
        self.values[number as usize].finder.get_or_insert(finder);
        match self.value(number).maker {
            Maker::Nobody => return Err(vec![finder]),
            Maker::Call(maker) if !self.happened[maker as usize] => {
                self.happened[maker as usize] = true;
                wanted.push(maker);
            }
            _ => {}
        }
        Ok(())
    }

    /// A call replaces a value by another. No other call can replace it, unless the value can come
    /// back.
    fn link(&mut self, number: Number, call: u32) -> Result<(), Conflict> {
        if !self.value(number).is_unique() {
            return Ok(());
        }
        self.joined += 1;
        match self.values[number as usize].next.replace(call) {
            Some(other) => Err(vec![other, call]),
            None => Ok(()),
        }
    }

    fn read(&mut self, number: Number, call: u32) {
        let (returned, invoked) = (self.exit(call), self.invocation(call));
        let value = &mut self.values[number as usize];
        value.first = Some(value.first.map_or(returned, |first| first.min(returned)));
        value.last = Some(value.last.map_or(invoked, |last| last.max(invoked)));
    }

    /// Returns all blocks. A call that makes a value which others can have made, too, is a block by
    /// itself.
    fn blocks(&self) -> Result<Vec<Block>, Conflict> {
        let mut blocks = Vec::new();
        let mut joined = 0;
        if self.value(self.initial).is_unique() {
            blocks.push(self.block(Root::Start(self.initial), &mut joined)?);
        }
        let happened = (0..).zip(&self.happened).filter(|&(_, &happened)| happened);
        for (call, _) in happened {
            let effect = self.effect(call);
            if effect.kind == CallKind::Overwrites || !self.value(effect.found).is_unique() {
                blocks.push(self.block(Root::Call(call), &mut joined)?);
            }
        }
        if joined < self.joined {
            // Values that are made only from each other form a ring.
            let reached = self.chains(&blocks);
            let ring = (0..).zip(&self.happened).filter(|&(call, &happened)| happened && !reached[call as usize]);
            return Err(ring.map(|(call, _)| call).collect());
        }
        Ok(blocks)
    }

    /// Returns for each call whether it makes a value of some block.
    fn chains(&self, blocks: &[Block]) -> Vec<bool> {
        let mut reached = vec![false; self.effects.len()];
        for block in blocks {
            self.chain(block.root).filter_map(|(maker, _)| maker).for_each(|call| reached[call as usize] = true);
        }
        reached
    }

    /// Returns the values of a block, with the calls that made them.
    fn chain(&self, root: Root) -> impl Iterator<Item = (Option<u32>, Option<Number>)> {
        let begin = match root {
            Root::Start(number) => (None, Some(number)),
            Root::Call(call) => (Some(call), self.unique_left(call)),
        };
        std::iter::successors(Some(begin), |(_, number)| {
            let next = self.value((*number)?).next?;
            Some((Some(next), self.unique_left(next)))
        })
    }

    fn unique_left(&self, call: u32) -> Option<Number> {
        let left = self.effect(call).left;
        self.value(left).is_unique().then_some(left)
    }

    /// Follows a block from its root. Fails if a call in it comes after one that must follow it.
    fn block(&self, root: Root, joined: &mut usize) -> Result<Block, Conflict> {
        let start = Event { order: 0, call: None };
        let (mut f, mut s) = (Event { order: u32::MAX, call: None }, start);
        if let Root::Start(_) = root {
            f = start;
        }
        for (maker, number) in self.chain(root) {
            if let Some(maker) = maker {
                let (begin, end) = (self.invocation(maker), self.exit(maker));
                if end < s {
                    return Err(self.story(root, &[s, end]));
                }
                (f, s) = (f.min(end), s.max(begin));
                *joined += usize::from(Root::Call(maker) != root);
            }
            let value = number.map(|number| self.value(number));
            if let Some((first, last)) = value.and_then(|value| value.first.zip(value.last)) {
                if first < s {
                    return Err(self.story(root, &[s, first]));
                }
                (f, s) = (f.min(first), s.max(last));
            }
        }
        Ok(Block { root, f, s })
    }

    /// Checks that no two blocks must come before each other, and that no call that misses a value
    /// lies where the object must have that value.
    fn compare(&self, blocks: &[Block]) -> Result<(), Conflict> {
        let mut forward: Vec<&Block> = blocks.iter().filter(|block| block.f < block.s).collect();
        forward.packed_sort_by_key(|block| block.f.order);
        if let Some(pair) = forward.windows(2).find(|pair| pair[1].f < pair[0].s) {
            return Err(self.both(pair[0], pair[1]));
        }
        for block in blocks.iter().filter(|block| block.s < block.f) {
            let before = forward.partition_point(|other| other.f < block.s);
            if let Some(other) = before.checked_sub(1).map(|at| forward[at]).filter(|other| block.f < other.s) {
                return Err(self.both(other, block));
            }
        }
        (0..).zip(self.effects).filter(|(_, effect)| effect.kind == CallKind::Misses).try_for_each(|(call, effect)| {
            let value = self.value(effect.found);
            let (first, last) = match (value.maker, value.first, value.last) {
                (Maker::Start, _, Some(last)) => (Event { order: 0, call: None }, last),
                (Maker::Call(maker), Some(first), Some(last)) => {
                    (first.min(self.exit(maker)), last.max(self.invocation(maker)))
                }
                _ => return Ok(()),
            };
            let within = first < self.invocation(call) && self.exit(call) < last;
            if within { Err([first.call, last.call, Some(call)].into_iter().flatten().collect()) } else { Ok(()) }
        })
    }

    fn both(&self, one: &Block, other: &Block) -> Conflict {
        let mut calls = self.story(one.root, &[one.f, one.s]);
        calls.extend(self.story(other.root, &[other.f, other.s]));
        calls
    }

    /// Returns the calls of these events of a block, with the calls that tie them together.
    fn story(&self, root: Root, events: &[Event]) -> Conflict {
        let named: Vec<u32> = events.iter().filter_map(|event| event.call).collect();
        let chain: Vec<_> = self.chain(root).collect();
        let is_at = |&(maker, number): &(Option<u32>, Option<Number>)| {
            named.iter().any(|&call| {
                maker == Some(call) || (number == Some(self.effect(call).found) && !self.effect(call).makes())
            })
        };
        let begin = if root == Root::Start(self.initial) { Some(0) } else { chain.iter().position(is_at) };
        let end = chain.iter().rposition(is_at);
        let mut calls = named.clone();
        for &(maker, _) in &chain[begin.unwrap_or(0)..=end.unwrap_or(0)] {
            calls.extend(maker);
        }
        calls
    }

    /// If a call did not return, returns the calls that prove that it took effect.
    fn proof(&self, call: u32) -> impl Iterator<Item = u32> {
        let finder = |call: u32| match self.effect(call).returned {
            None => self.value(self.effect(call).left).finder,
            Some(_) => None,
        };
        std::iter::successors(finder(call), move |&call| finder(call))
    }

    /// Returns whether the blocks cover everything except calls that miss a value.
    fn are_complete(&self) -> bool {
        self.values.iter().all(|value| value.finder.is_none() || value.is_unique())
    }

    /// Returns all calls that took effect, block by block.
    fn order(&self, mut blocks: Vec<Block>) -> Vec<u32> {
        blocks.packed_sort_by_key(|block| block.f.order.max(block.s.order));
        let mut ends = vec![0_usize; self.values.len() + 1];
        let readers =
            || (0_u32..).zip(self.effects).filter(|(_, effect)| effect.kind == CallKind::Finds && !effect.makes());
        for (_, effect) in readers() {
            ends[effect.found as usize + 1] += 1;
        }
        for number in 1..ends.len() {
            ends[number] += ends[number - 1];
        }
        let (begins, mut filled) = (ends.clone(), ends);
        let mut of_value = vec![0; begins[self.values.len()]];
        for (call, effect) in readers() {
            let at = &mut filled[effect.found as usize];
            of_value[*at] = call;
            *at += 1;
        }
        let mut order = Vec::with_capacity(self.effects.len());
        for block in &blocks {
            for (maker, number) in self.chain(block.root) {
                order.extend(maker);
                if let Some(number) = number.map(|number| number as usize) {
                    order.extend_from_slice(&of_value[begins[number]..begins[number + 1]]);
                }
            }
        }
        order
    }
}

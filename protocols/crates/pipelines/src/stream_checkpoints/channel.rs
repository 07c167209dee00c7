//! Reliable FIFO channels over a lossy network, and the alignment of barriers.

use std::collections::VecDeque;

use serde::Serialize;
use shaketable_sim::base::id::Key;

use super::ids::CheckpointId;
use super::rules::Rules;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Element {
    Record(Key, u64),
    Barrier(CheckpointId),
}

/// The unacknowledged elements of a channel. A sender always transmits all of them, so loss,
/// duplication and reordering do no harm.
#[derive(Clone, Hash, Debug, Serialize)]
pub(super) struct Window<T> {
    /// The number of elements before these.
    pub(super) acknowledged: u64,
    pub(super) elements: Vec<T>,
}

impl<T> Window<T> {
    pub(super) fn new() -> Self {
        Window { acknowledged: 0, elements: Vec::new() }
    }

    pub(super) fn end(&self) -> u64 {
        self.acknowledged + self.elements.len() as u64
    }

    /// Returns the elements that are new to a receiver with `received` of them.
    pub(super) fn after(&self, received: u64) -> &[T] {
        received
            .checked_sub(self.acknowledged)
            .and_then(|known| self.elements.get(known as usize..))
            .unwrap_or_default()
    }

    pub(super) fn acknowledge(&mut self, received: u64) {
        let received = received.clamp(self.acknowledged, self.end());
        self.elements.drain(..(received - self.acknowledged) as usize);
        self.acknowledged = received;
    }
}

/// The input channels of an operator, one from each source.
#[derive(Clone, Debug)]
pub(super) struct InputGate {
    channels: Vec<Channel>,
    /// The newest barrier that has arrived on any channel.
    barrier: CheckpointId,
    is_aligning: bool,
}

#[derive(Clone, Debug, Default)]
struct Channel {
    queue: VecDeque<Element>,
    received: u64,
    /// The last barrier that was taken from the queue.
    barrier: CheckpointId,
}

impl InputGate {
    pub(super) fn new(channels: usize) -> InputGate {
        InputGate { channels: vec![Channel::default(); channels], barrier: 0, is_aligning: false }
    }

    /// Queues the new elements of a buffer. Returns the number that the channel has received.
    pub(super) fn receive(&mut self, channel: usize, buffer: &Window<Element>) -> u64 {
        let channel = &mut self.channels[channel];
        let new = buffer.after(channel.received);
        channel.queue.extend(new);
        channel.received += new.len() as u64;
        channel.received
    }

    /// Returns whether the alignment holds back any element.
    pub(super) fn is_blocking(&self) -> bool {
        self.channels.iter().any(|channel| !channel.queue.is_empty())
    }

    /// Returns the next record, or a barrier that has arrived on all channels. A newer barrier
    /// abandons the alignment of an older one.
    pub(super) fn next(&mut self, rules: &dyn Rules) -> Option<Element> {
        loop {
            let is_open =
                |channel: &&mut Channel| !rules.blocks_channel(self.is_aligning && channel.barrier == self.barrier);
            let channel = self.channels.iter_mut().filter(is_open).find(|channel| !channel.queue.is_empty())?;
            let id = match channel.queue.pop_front()? {
                Element::Barrier(id) => id,
                record => return Some(record),
            };
            channel.barrier = id;
            if id >= self.barrier {
                self.barrier = id;
                self.is_aligning = self.channels.iter().any(|channel| channel.barrier < id);
                if !self.is_aligning {
                    return Some(Element::Barrier(id));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::rules::Correct;
    use super::*;

    #[test]
    fn a_channel_waits_behind_its_barrier_until_the_alignment_ends_or_is_abandoned() {
        let (record, barrier, mut gate) =
            (|value| Element::Record(Key::at(0), value), Element::Barrier, InputGate::new(2));
        let mut deliver = |channel, acknowledged, elements: &[Element]| {
            gate.receive(channel, &Window { acknowledged, elements: elements.to_vec() });
            std::iter::from_fn(|| gate.next(&Correct)).collect::<Vec<_>>()
        };
        assert_eq!(deliver(0, 0, &[record(1), barrier(1), record(2)]), [record(1)]);
        assert_eq!(deliver(1, 0, &[record(3), barrier(1)]), [record(3), barrier(1), record(2)]);
        assert_eq!(deliver(0, 2, &[record(2), barrier(2), record(4)]), []);
        assert_eq!(deliver(1, 2, &[barrier(3), record(5)]), [record(4)]);
        assert_eq!(deliver(0, 5, &[barrier(3)]), [barrier(3), record(5)]);
    }
}

//! Each member's part of the key space, which follows from the placement and not from written keys.

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::facts::KeyShare;

use super::params::Kind;
use super::{Layout, Table};
use crate::quorum_store::placement::{Member, Point};

/// The number of keys that measure a placement without arcs.
const SAMPLE: u64 = u16::MAX as u64;

/// The amount of one key. It leaves room for the fractions of a mean.
const KEY: u64 = 1 << 32;

impl Layout {
    /// Returns the shares of the members of `last`, in a cluster that began with `first` members.
    pub fn shares(&self, first: usize, last: &Table) -> Vec<KeyShare> {
        if self.settings.kind == Kind::Bounded && self.settings.keys != SAMPLE as usize {
            // This placement depends on the keys, and those of the clients may be very few.
            let (sampled, members) = (self.with_keys(SAMPLE as usize), last.members.iter().map(|member| member.node));
            return sampled.shares(first, &sampled.table(&Vec::from_iter(members)));
        }
        let first = Vec::from_iter(NodeId::all(first));
        let first = (!last.has_members(&first)).then(|| self.table(&first));
        let first = first.as_deref();
        let share = |member: &Member| KeyShare::new(member.node, 0).weight(member.weight);
        let mut shares = Vec::from_iter(last.members.iter().map(share));
        let mut add = |amount: u64, replicas: &dyn Fn(&Table) -> Vec<NodeId>| {
            let old = first.map(replicas);
            for node in replicas(last) {
                let place = shares.partition_point(|share| share.node < node);
                shares[place].owned += amount;
                shares[place].gained += if old.as_ref().is_some_and(|old| !old.contains(&node)) { amount } else { 0 };
            }
        };
        let at = |point| move |table: &Table| table.placement.place(point, self.settings.replicas);
        match self.settings.kind {
            Kind::Ring => arcs(first.into_iter().chain([last])).for_each(|(end, length)| add(length, &at(end))),
            Kind::Bounded => (0..self.settings.keys).for_each(|key| add(KEY, &|it| it.replicas(Key::at(key)).to_vec())),
            Kind::Rendezvous | Kind::Jump | Kind::Modulo => {
                (0..SAMPLE).for_each(|key| add(KEY, &at(Point::of(key))));
                equalize(&last.members, &mut shares);
            }
        }
        shares
    }
}

/// Returns the end and the length of each arc between the virtual nodes of some rings. All keys on
/// an arc have the same replicas. The lengths add up to about 2⁵⁶, so that their sums fit.
fn arcs<'a>(tables: impl Iterator<Item = &'a Table>) -> impl Iterator<Item = (Point, u64)> {
    let mut ends = Vec::from_iter(tables.flat_map(Table::tokens).map(|(position, _)| position));
    ends.sort_unstable();
    ends.dedup();
    let mut start = ends.last().copied().unwrap_or(0);
    // The only arc of a ring is the whole circle, whose length wraps to 0.
    let length = move |end: u64| (end.wrapping_sub(std::mem::replace(&mut start, end)).wrapping_sub(1) >> 8) + 1;
    ends.clone().into_iter().map(Point::at).zip(ends.into_iter().map(length))
}

/// Removes the noise of a sample. A placement without arcs chooses by weights and racks alone, so
/// members that are alike in these have the same share.
fn equalize(members: &[Member], shares: &mut [KeyShare]) {
    let mut racks: Map<u16, Vec<u32>> = Map::new();
    members.iter().for_each(|member| racks.get_or_default(member.rack.0).push(member.weight));
    let mut classes: Map<(u32, Vec<u32>), Vec<usize>> = Map::new();
    for (place, member) in members.iter().enumerate() {
        let mut rack = racks.get_or_default(member.rack.0).clone();
        rack.compact_sort();
        classes.get_or_default((member.weight, rack)).push(place);
    }
    for alike in classes.values() {
        let mean = alike.iter().map(|&place| shares[place].owned).sum::<u64>() / alike.len() as u64;
        for &place in alike {
            // A newcomer has gained all that it owns.
            let share = &mut shares[place];
            share.gained = (u128::from(share.gained) * u128::from(mean) / u128::from(share.owned.max(1))) as u64;
            share.owned = mean;
        }
    }
}

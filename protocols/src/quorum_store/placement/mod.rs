//! Placement: which nodes keep which keys. These are pure functions of the membership, so all nodes
//! that know the same members agree.
//!
//! | function | paper | load | keys moved by a change |
//! |---|---|---|---|
//! | [`ring`] | Karger 1997; Dynamo §4.2 | near the mean, with enough virtual nodes | the minimum |
//! | [`rendezvous`] | Thaler 1998 | as with random choice | the minimum |
//! | [`jump`] | Lamping 2014 | as with random choice | the minimum, for the last member |
//! | [`bounded`] | Mirrokni 2018 | at most (1 + ε) × mean, rounded up | a few times the minimum |
//! | [`modulo`] | none: the older way | as with random choice | nearly everything |
//!
//! Each module cites its paper in full. All of it is integer arithmetic.

use std::fmt::Debug;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sort::CompactSort;

pub mod bounded;
pub mod jump;
pub mod modulo;
pub mod rendezvous;
pub mod ring;
pub mod survey;

pub use survey::survey;

/// A member of the cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Member {
    /// The node.
    pub node: NodeId,
    /// Its capacity: a node of weight 2 keeps twice as many keys as one of weight 1. At least 1.
    pub weight: u32,
    /// The rack, whose nodes fail together.
    pub rack: Rack,
}

/// A set of nodes that fail together, because they share a power supply or a switch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Rack(pub u16);

impl Member {
    /// Returns a member of weight 1, alone in its rack.
    pub const fn alone(node: NodeId) -> Member {
        Member { node, weight: 1, rack: Rack(node.index() as u16) }
    }
}

/// A key's position on the ring: its hash.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Point(u64);

impl Point {
    /// Returns the position of the key with this number.
    pub const fn of(key: u64) -> Point {
        Point(hash(0x6b65_7973, key))
    }

    /// Returns the position as a number, from 0 to the largest `u64`. Neighbours on the ring are
    /// close.
    pub const fn place(self) -> u64 {
        self.0
    }
}

/// A function that places keys on the members of a cluster.
pub trait Placement: Debug {
    /// Returns the `count` nodes that keep each of `keys`, in the order of `keys`, with the most
    /// preferred node first. The nodes are distinct and spread over as many racks as there are.
    /// There are fewer than `count` only if there are fewer members.
    fn place(&self, keys: &[Point], count: usize) -> Vec<Vec<NodeId>>;

    /// Returns a number that only keys with the same replicas share, if the method has such ranges.
    fn segment(&self, _key: Point) -> Option<usize> {
        None
    }
}

/// Returns the first `count` nodes of an `order` of preference, but takes nodes in new racks before
/// all others (Dynamo §4.6 spreads preference lists over data centres in this way). `order` may
/// name a node more than once.
fn spread(members: &[Member], order: impl Iterator<Item = usize>, count: usize) -> Vec<NodeId> {
    let mut all: Vec<Rack> = members.iter().map(|member| member.rack).collect();
    all.compact_sort();
    all.dedup();
    let (mut racks, mut taken, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for member in order.map(|place| members[place]) {
        let rest = count.min(members.len()) - taken.len();
        if rest == 0 || (racks.len() == all.len() && others.len() >= rest) {
            break;
        }
        if taken.contains(&member.node) || others.contains(&member.node) {
            continue;
        }
        if racks.contains(&member.rack) {
            others.push(member.node);
        } else {
            racks.push(member.rack);
            taken.push(member.node);
        }
    }
    let rest = count.min(members.len()) - taken.len();
    taken.extend(others.into_iter().take(rest));
    taken
}

/// Hashes two numbers with the finaliser of SplitMix64 (Steele, Lea & Flood 2014), applied once for
/// each. This function must never change: the location of data depends on it.
const fn hash(a: u64, b: u64) -> u64 {
    mix(mix(a).wrapping_add(b))
}

const fn mix(number: u64) -> u64 {
    let mut z = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

#[cfg(test)]
#[path = "tests.rs"]
mod tests;

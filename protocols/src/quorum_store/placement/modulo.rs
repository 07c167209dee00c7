//! Modulo placement: the hash modulo the number of members, which all other placements exist to
//! replace.
//!
//! Its balance is that of random choice, and nearly every key moves when a member joins or leaves
//! (Karger et al., "Consistent Hashing and Random Trees", 1997, §1). The survey shows it for
//! comparison; no store here uses it.

use shaketable_sim::base::id::NodeId;

use super::{Member, Placement, Point, spread};

/// Members by number.
#[derive(Clone, Debug)]
pub struct Modulo {
    members: Vec<Member>,
}

impl Modulo {
    /// Numbers the members in this order. It ignores their weights.
    pub fn new(members: &[Member]) -> Modulo {
        Modulo { members: members.to_vec() }
    }
}

impl Placement for Modulo {
    /// Places further copies of a key on the members that follow.
    fn place(&self, keys: &[Point], count: usize) -> Vec<Vec<NodeId>> {
        let members = self.members.len();
        let first = |key: &Point| key.0.checked_rem(members as u64).unwrap_or(0) as usize;
        keys.iter().map(|key| spread(&self.members, (first(key)..members).chain(0..first(key)), count)).collect()
    }
}

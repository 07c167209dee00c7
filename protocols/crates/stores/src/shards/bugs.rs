//! Planted bugs of groups that share a journal.

use shaketable_protocols::shared::tables::bugs;

use super::Shards;
use crate::host::journal::Rules;

bugs! {
    Shards;

    "compacts-only-itself": Planted::Rules(&CompactsOnlyItself),
        doc: "a group that takes a snapshot replaces the shared journal with its own records, so the other groups lose their votes and entries on restart",
        source: "raft-engine #315",
        caught_by: "invariant/leader-completeness";
    "rot-taken-for-torn-end": Planted::Rules(&RotTakenForTornEnd),
        doc: "a corrupt record is truncated as a torn write if it is the last of its group, although other groups wrote records after it",
        source: "Alagappan et al., FAST 2018, §3.3.3",
        caught_by: "invariant/leader-completeness";
}

#[derive(Debug)]
struct CompactsOnlyItself;

impl Rules for CompactsOnlyItself {
    fn keeps_others(&self) -> bool {
        false
    }
}

#[derive(Debug)]
struct RotTakenForTornEnd;

impl Rules for RotTakenForTornEnd {
    fn may_be_torn(&self, _: usize, behind_own: usize) -> bool {
        behind_own == 0
    }
}

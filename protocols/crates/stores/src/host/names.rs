//! Names for the messages of each group: `AppendEntries` of the first, `AppendEntries/2` of the
//! second. So faults can strike those of one group, and one more message in a group does not change
//! the randomness of another's.

/// Number of groups that have names.
pub(super) const GROUPS: usize = 8;

macro_rules! names {
    (sent: $($sent:literal)*, own: $($own:literal)*) => {
        /// What nodes send each other, of the first three groups: a node has so many unless a
        /// scenario says otherwise.
        pub(crate) const SENT: &[&str] = &[$($sent, concat!($sent, "/2"), concat!($sent, "/3")),*];

        names! { $($sent)* $($own)* }
    };
    ($($kind:literal)*) => {
        /// Returns the name of a kind of message in this group.
        pub(super) fn of_group(group: u8, kind: &'static str) -> &'static str {
            if group == 0 {
                return kind;
            }
            let names: [&'static str; GROUPS] = match kind {
                $($kind => [
                    $kind, concat!($kind, "/2"), concat!($kind, "/3"), concat!($kind, "/4"), concat!($kind, "/5"),
                    concat!($kind, "/6"), concat!($kind, "/7"), concat!($kind, "/8"),
                ],)*
                _ => unreachable!("Raft has no message `{kind}`"),
            };
            names[group as usize]
        }
    };
}

names! {
    sent: "RequestPreVote" "PreVote" "RequestVote" "Vote" "AppendEntries" "Appended" "InstallSnapshot" "TimeoutNow"
        "Lost" "Rejoin",
    own: "Durable"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_group_has_the_names_of_raft_and_the_others_have_their_number() {
        assert_eq!((0..3).map(|group| of_group(group, "Vote")).collect::<Vec<_>>(), ["Vote", "Vote/2", "Vote/3"]);
        assert_eq!(of_group(GROUPS as u8 - 1, "Rejoin"), "Rejoin/8");
    }
}

//! Milestones: internal steps of nodes that a scenario can demand of its runs.

use shaketable_protocols::shared::tables::milestones;

milestones! {
    /// §2.2, P2c.
    VALUE_TAKEN_OVER = "values-taken-over",
        "Proposals that adopted a value reported in a promise instead of the client's value.";

    /// §2.2, its end.
    ATTEMPT_GIVEN_UP = "attempts-given-up",
        "Attempts that a proposer abandoned because an acceptor had promised a higher ballot.";

    /// §2.3.
    DECREE_LEARNED = "decrees-learned",
        "Times a learner learned that a majority had accepted a proposal.";
}

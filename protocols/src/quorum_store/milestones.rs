//! The steps of a membership change that scenarios can require, and faults can wait for.

crate::shared::tables::milestones! {
    TRANSFER_BEGUN = "range-transfers-begun", "a member of the next ring begins to fetch its new keys";
    TRANSFER_COMPLETED = "range-transfers-completed", "a member of the next ring has received its new keys";
}

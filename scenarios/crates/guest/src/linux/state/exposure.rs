//! Whether a guest could have noticed a snapshot.

/// Whether snapshots may have affected a machine.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::linux) enum Exposure {
    /// It has never been saved.
    Unsaved,
    Unnoticed,
    /// A guest has used this state, which snapshots do not cover.
    Noticed(&'static str),
}

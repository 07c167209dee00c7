//! The state in which a record of the journal has survived a crash.

/// A record as it is read back.
#[derive(Clone, PartialEq, Eq, Debug, Hash)]
pub enum Stored<R> {
    /// The record as it was written.
    Intact(R),
    /// The checksum does not match: a crash tore the last record while it was being written, or the
    /// record has rotted at rest.
    Damaged,
}

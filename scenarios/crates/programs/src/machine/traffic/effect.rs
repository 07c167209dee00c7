//! What a request does to the data of its server.

/// A transaction has the highest effect of its statements.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) enum Effect {
    #[default]
    None,
    /// It looks like a read, or is not decoded.
    Doubtful,
    Write,
    /// It changes the schema.
    Schema,
}

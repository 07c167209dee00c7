//! What a page shows of a run, besides its events.

use shaketable_sim::base::time::Instant;

use super::Recording;

/// The most details that a page has of a run, in bytes. They usually compress to a tenth, which is
/// the limit of a page's data.
pub const MAX_DETAILS: usize = 10_000_000;

/// A run on a page.
#[derive(Clone, Debug)]
pub struct Shown<'a> {
    /// The run.
    pub recording: &'a Recording,
    /// Name of the run in a comparison: `with the bug`.
    pub name: String,
    /// Command that reproduces the run.
    pub reproduce: String,
    /// The properties that were checked.
    pub properties: Vec<Property>,
}

/// A property of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Property {
    /// Name of the property: `election-safety`.
    pub name: String,
    /// Description of the property.
    pub doc: String,
    /// Whether it was checked.
    pub checked: bool,
    /// When it was violated.
    pub broken: Option<Instant>,
}

//! Adds cases to the regression suite, and updates their records.

mod add;
mod measure;
mod refresh;

pub(crate) use add::{Added, add};
pub(crate) use refresh::{Accept, Renewed, refresh, rename_test};

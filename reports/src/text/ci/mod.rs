//! The result of `ci` as text: for a terminal, for GitHub, and as JUnit XML.

mod github;
mod human;
pub(crate) mod junit;

pub use github::ci_github;

//! The result of `ci` as text: for a terminal, for GitHub, and as JUnit XML.

mod github;
mod human;

pub use github::ci_github;

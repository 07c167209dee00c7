//! Reads the cases that earlier releases have stored. No other module knows their old forms.

pub(crate) mod case_defaults;
pub mod causes;
pub mod numbered_members;
pub mod program_cases;
pub(crate) mod program_identity;

//! The input files of single commands.

pub(crate) mod alert_rules;
pub(crate) mod history_files;

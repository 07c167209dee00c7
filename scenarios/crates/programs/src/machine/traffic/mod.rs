//! The decoded requests between the machines of a run.
//!
//! A `conversation` decodes one connection, `kinds` names its requests, and the `log` keeps those
//! that a hunt or a report needs. `responses` keeps their results for the check of recovery, and
//! `write_counts` reveals a test that starts again.

mod conversation;
mod effect;
mod kinds;
mod log;
mod responses;
mod sql;
mod statement;
#[cfg(test)]
mod tests;
mod write_counts;

pub(super) use conversation::{Conversation, Login, Messages};
pub(crate) use effect::Effect;
pub(crate) use kinds::EXCHANGE;
pub(crate) use log::{Exchange, Hit, RequestLog};
pub(super) use log::{RequestKey, Route};
pub(crate) use responses::{DATA, Responses, Results, Series};
pub(super) use sql::without_literals;
pub(super) use statement::statement;

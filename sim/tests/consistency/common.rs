//! Helpers for the tests of both tiers.
#![allow(dead_code)] // Each tier uses a part.

use shaketable_sim::check::consistency::{Action, Budget, Call, Content, Key, Process};

pub(super) const AMPLE: Budget = Budget { states: 1_000_000, bytes: 100_000_000 };

pub(super) fn call(process: u64, key: u64, action: Action) -> Call {
    Call { process: Process(process), key: Key(key), action, answered: true }
}

pub(super) fn write(process: u64, key: u64, value: u64) -> Call {
    call(process, key, Action::Write(Some(value)))
}

pub(super) fn read(process: u64, key: u64, found: impl Into<Content>) -> Call {
    call(process, key, Action::Read(found.into()))
}

pub(super) fn swap(process: u64, key: u64, found: impl Into<Content>, put: u64) -> Call {
    call(process, key, Action::Swap { found: found.into(), put: Some(put) })
}

pub(super) fn unanswered(call: Call) -> Call {
    Call { answered: false, ..call }
}

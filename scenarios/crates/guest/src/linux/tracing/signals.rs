//! Sets of signals, as the host's kernel represents them.

use super::status::Status;

pub(in crate::linux) const LAST_SIGNAL: i32 = 64;

pub(in crate::linux) const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

pub(in crate::linux) fn pending(status: &Status) -> u64 {
    status.signals("SigPnd") | status.signals("ShdPnd")
}

//! The checks of the workloads that only Maelstrom has. None passes if it checked nothing.

mod eventual;
mod logs;
mod replies;
mod transactions;

use shaketable_sim::spec::history::Operation;

use super::operations::Maelstrom;
use crate::workload::checking::{Checked, Quiet, end, inconclusive, may_precede, require, violated, violation};

#[cfg(test)]
pub(super) use crate::workload::checking::testing;
pub(super) use crate::workload::checking::{Rules, result};

pub(super) use eventual::{CONVERGENCE, NO_PHANTOMS, counter, set};
pub(super) use logs::{COMMITTED_OFFSETS, LOG_CONSISTENCY, SEND_ORDER, kafka};
pub(super) use replies::{ECHO, UNIQUE_IDS, echo, unique_ids};
pub(super) use transactions::registers;

type Entry = Operation<Maelstrom>;

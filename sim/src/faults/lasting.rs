//! Classifies the injected faults that have no end of their own.

use super::hosted::applications::Disturbance;
use super::{Action, DiskTrouble, InjectedFault, LinkRule};
use crate::base::time::Instant;

fn is_delay(action: &Action) -> bool {
    matches!(action, Action::Links { rule: LinkRule::Slow(_), .. } | Action::Disk { trouble: DiskTrouble::Slow(_), .. })
}

impl InjectedFault {
    /// Returns whether it is a delay for the whole run. For hosted nodes, the earliest time is
    /// 1 ns.
    pub(crate) fn is_environment(&self, action: &Action) -> bool {
        is_delay(action) && self.permanent && self.lasts_throughout()
    }

    /// Returns whether it is a delay or a limit of capacity that has no end of its own.
    pub(crate) fn is_constant(&self, action: &Action) -> bool {
        let is_limit = matches!(action, Action::Links { rule: LinkRule::Narrow(_), .. } | Action::Processor { .. });
        (is_delay(action) || is_limit) && self.lasts_throughout()
    }

    /// Returns whether hosted nodes must recover while it is in force. New connections work after a
    /// permanent drop, and its purpose is to find the nodes that never open one.
    pub(crate) fn demands_recovery(&self, action: &Action) -> bool {
        self.permanent && action.disturbance() == Some(Disturbance::DropConnection)
    }

    fn lasts_throughout(&self) -> bool {
        self.lasting.is_none() && self.at <= Instant::nanos(1)
    }
}

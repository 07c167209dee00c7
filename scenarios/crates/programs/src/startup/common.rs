//! The part of a start-up that the discovery has in common with the runs.
//!
//! A run can restore the discovery's snapshot only if its machines have had the same inputs until
//! then. But the discovery sends HTTP requests to every port, and a run only to those that have
//! responded. Both therefore probe with TCP alone until the services are up.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;

use super::Startup;
use crate::machine::config::Config;

/// How long the requests wait for a further port. A published port may never open.
const PATIENCE: Span = Span::secs(5);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Probing {
    /// Only with TCP. The services have been ready with this many open ports since this time.
    Connecting { open: usize, since: Span },
    /// The ports are open, and none gets requests.
    Connected,
    /// With HTTP. The requests are late if they have waited in vain for a port.
    Requesting { is_late: bool },
}

impl Probing {
    pub(super) fn new(config: &Config) -> Probing {
        match config.program.has_services() {
            true => Probing::Connecting { open: 0, since: Span::ZERO },
            false => Probing::Requesting { is_late: false },
        }
    }
}

impl Startup<'_> {
    /// Begins the HTTP probes once the services are ready and their ports are open.
    pub(super) fn advance_probing(&mut self) {
        let Probing::Connecting { open: known, since } = self.probing else { return };
        if self.ready_at.is_none() && self.unready().or_else(|| self.unmet_dependency()).is_some() {
            return;
        }
        let running = || self.members.iter().map(|member| &member.guest).filter(|guest| !guest.has_completed());
        let open = running().map(|guest| guest.probes.working().count()).sum();
        if running().all(|guest| guest.probes.all_work()) {
            self.begin_requests(false);
        } else if open > known {
            self.probing = Probing::Connecting { open, since: self.now };
        } else if open > 0 && self.now >= since + PATIENCE {
            self.begin_requests(true);
        }
    }

    pub(super) fn begin_requests(&mut self, is_late: bool) {
        let Probing::Connecting { .. } = self.probing else { return };
        self.probing = Probing::Connected;
        self.leave_snapshot();
        for node in NodeId::all(self.config.nodes) {
            let member = &mut self.members[node.index()];
            if !member.is_down && member.guest.probes.begin_requests(member.clock + self.now) {
                member.wakeup = Some(self.now);
                self.probing = Probing::Requesting { is_late };
            }
        }
    }

    /// Marks a point of the discovery at which the start-up of the runs may end.
    pub(super) fn leave_snapshot(&self) {
        if self.is_discovery && self.probing == Probing::Connected {
            self.members.iter().for_each(|member| member.guest.host.machine.borrow_mut().mark_booted());
        }
    }
}

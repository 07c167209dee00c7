//! Continues a start-up with the operations of a rehearsal.

use serde_json::Value;
use shaketable_guest::Error;
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::Span;

use super::{Startup, io};
use crate::machine::io::Action;

impl Startup<'_> {
    pub(crate) fn add_client(&mut self) -> Result<(), Error> {
        self.power_on(self.config.nodes + 1)?;
        self.release()
    }

    pub(crate) fn invoke(&mut self, id: RequestId, target: NodeId, body: &Value) {
        let member = &mut self.members[self.config.nodes];
        member.wakeup = Some(self.now);
        member.guest.start_operation(id, target, body, &io(member.clock + self.now, &mut self.rng));
    }

    /// Runs for this long, or until `is_done` accepts an action.
    pub(crate) fn run_until(
        &mut self,
        limit: Span,
        is_done: &mut dyn FnMut(NodeId, Action) -> bool,
    ) -> Result<(), Error> {
        let end = self.now + limit;
        let mut has_ended = false;
        while !has_ended {
            if !self.step(end, &mut |_, node, action| has_ended |= is_done(node, action))? {
                self.now = end;
                break;
            }
        }
        Ok(())
    }
}

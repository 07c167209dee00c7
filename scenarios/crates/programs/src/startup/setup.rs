//! Runs the set-up command of the tests. It is a part of the start-up that seeds share.

use shaketable_guest::Error;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;

use super::{LIMIT, Report, Startup, io};
use crate::machine::io::Action;
use crate::spec::test_commands::LONG_WITHIN;

impl Startup<'_> {
    /// Returns the time that it has taken. Its failure ends the run without a verdict.
    pub(super) fn run_setup(&mut self, report: Report<'_>) -> Result<Span, Error> {
        let Some(command) = self.setup else { return Ok(Span::ZERO) };
        let (machine, start, limit) = (self.config.nodes, self.now, self.config.program.start_timeout.max(LONG_WITHIN));
        let member = &mut self.members[machine];
        member.wakeup = Some(start);
        member.guest.start_job("setup", command, &io(member.clock + start, &mut self.rng))?;
        while !self.has_failed && self.members[machine].guest.oldest_job().is_some() {
            if !self.step(start + limit, report)? {
                (self.now, self.has_failed) = (start + limit, true);
                let (_, log) = self.members[machine].guest.oldest_job().expect("no step has ended it");
                let story = log.after(&format!("the `setup` command did not end within {limit}; {LIMIT}"));
                report(self.now, NodeId::at(machine), Action::Abort(story));
            }
        }
        Ok(self.now - start)
    }
}

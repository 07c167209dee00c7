//! Stops a program as `docker stop` does.

use shaketable_guest::Error;

use super::Guest;

const SIGKILL: i32 = 9;
const SIGTERM: i32 = 15;

impl Guest {
    /// Sends the stop signal, and starts the grace period unless an earlier fault has.
    pub(super) fn terminate(&mut self) -> Result<(), Error> {
        let software = self.config.software(self.me);
        let of_image = software.container.image.as_ref().and_then(|image| image.config.stop_signal());
        self.kill_at = self.kill_at.or(software.process.stop_grace_period.map(|period| self.now + period));
        self.starts.owes_hooks = true;
        self.host.machine.borrow_mut().signal(software.process.stop_signal.or(of_image).unwrap_or(SIGTERM))
    }

    /// Kills the program if its grace period is over.
    pub(super) fn enforce_grace_period(&mut self) -> Result<(), Error> {
        if self.kill_at.take_if(|at| *at <= self.now).is_none() {
            return Ok(());
        }
        self.host.machine.borrow_mut().signal(SIGKILL)
    }
}

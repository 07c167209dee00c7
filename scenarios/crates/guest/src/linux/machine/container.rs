//! What a container loses between two starts. Its writable layer and its volumes stay.
//!
//! Docker creates the namespaces and mounts each tmpfs at every start (moby,
//! `daemon/oci_linux.go`), and writes the files in `/etc` again (`libnetwork/sandbox_dns_unix.go`).

use crate::Error;
use crate::linux::kernel::{INIT, Kernel};
use crate::linux::state::ipc::Ipc;

impl Kernel {
    /// Prepares the start of the program.
    pub(super) fn renew_container(&mut self) -> Result<(), Error> {
        let options = &self.config.container.process;
        let (is_init, starts_fresh) = (options.is_init, options.starts_fresh);
        if is_init {
            self.kill_process(INIT)?;
        }
        if !self.processes.is_empty() {
            return Ok(());
        }
        if is_init || starts_fresh {
            self.hide_host_process()?;
            self.ipc = Ipc::default();
            self.sandbox.reboot();
        }
        if starts_fresh {
            self.root.empty_container_tmpfs()?;
            self.sandbox.renew_etc(&self.config);
        }
        if self.config.network.starts_fresh {
            // The old stack still closes the connections of the processes that have just ended.
            self.transmit();
            self.network.restart(self.rng.next() as u32);
        }
        Ok(())
    }
}

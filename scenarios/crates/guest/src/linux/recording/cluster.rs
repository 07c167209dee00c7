//! The machines of one recording. There are several if they share volumes or sockets.

use std::rc::Rc;

use shaketable_sim::base::rng::Stream;

use super::request::{Request, Response};
use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::sandbox::root::SharedDisk;
use crate::linux::snapshot::Saved;
use crate::linux::state::exposure::Exposure;
use crate::linux::state::sockets::SharedSockets;

#[derive(Default)]
pub(super) struct Cluster {
    /// In the order of their creation. One that has been dropped stays, for the snapshots.
    pub(super) kernels: Vec<Kernel>,
    disk: Option<SharedDisk>,
    sockets: Rc<SharedSockets>,
}

impl Cluster {
    pub(super) fn apply(&mut self, machine: usize, request: &Request) -> Result<Response, Error> {
        let Request::Create(config, rng) = request else { return request.apply(&mut self.kernels[machine]) };
        let mut kernel = Kernel::new((**config).clone(), Stream::clone(&rng.0), &mut self.disk)?;
        if config.is_shared() {
            kernel.share_sockets(&self.sockets);
        }
        self.kernels.push(kernel);
        Ok(Response::Done)
    }

    pub(super) fn save(&mut self) -> Result<Saved, Error> {
        Saved::new(&mut self.kernels, &self.sockets)
    }

    pub(super) fn restore(&mut self, saved: &Saved) -> Result<(), Error> {
        self.kernels.truncate(saved.machine_count());
        if self.kernels.iter().all(|kernel| kernel.root.shared.is_none()) {
            self.disk = None;
        }
        self.sockets = saved.restore(&mut self.kernels)?;
        Ok(())
    }

    /// Reports why these machines cannot use a snapshot.
    pub(super) fn note(&self, cause: &str) {
        let names: Vec<&str> = self.kernels.iter().map(|kernel| kernel.config.name.as_str()).collect();
        crate::cache::note(&format!("{cause} (on {})", names.join(", ")));
    }

    /// Returns the state that a guest has used although snapshots do not cover it.
    pub(super) fn exposed_state(&self, machine: usize) -> Option<&'static str> {
        let Exposure::Noticed(state) = self.kernels.get(machine)?.exposure else { return None };
        Some(state)
    }

    /// Ends all processes, and lifts the restrictions on the thread. Only a restore can follow.
    pub(super) fn suspend(&mut self) {
        for kernel in &mut self.kernels {
            kernel.discard_processes();
            kernel.sandbox.leave();
        }
        self.disk.iter_mut().for_each(SharedDisk::leave);
    }
}

//! The file system that holds the shared volumes of a run.

use std::cell::RefCell;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::rc::Rc;

use syscalls::Sysno;

use super::volumes::Store;
use crate::linux::sandbox::Arg::Number;
use crate::linux::sandbox::{Sandbox, path};
use crate::{Config, Error};

const OPEN_TREE_CLONE: u64 = 1;
const MOVE_MOUNT_F_EMPTY_PATH: u64 = 4;

/// A file system in namespaces of its own, so that it outlives any machine.
pub(crate) struct SharedDisk {
    pub(super) store: Rc<RefCell<Store>>,
    holder: Sandbox,
}

impl SharedDisk {
    pub(super) fn new(config: &Config) -> Result<SharedDisk, Error> {
        let mut holder = Sandbox::new(config, None)?;
        holder.leave_host_root()?;
        let layers: Vec<_> = config.container.layers.iter().filter(|layer| layer.is_shared).collect();
        let store = if layers.is_empty() {
            holder.mount_tmpfs(&holder.make_directory("/tmp")?, config.limits.disk)?;
            Store::new(holder.handle("/tmp")?)
        } else {
            holder.mount_layers(&layers, "/tmp", config.limits.disk)?
        };
        Ok(SharedDisk { store: Rc::new(RefCell::new(store)), holder })
    }

    /// Lifts the restrictions on the thread.
    pub(in crate::linux) fn leave(&mut self) {
        self.holder.leave();
    }

    /// Returns a detached mount of it. Unlike a path, that can enter another user namespace.
    pub(super) fn detached_mount(&mut self) -> Result<OwnedFd, Error> {
        let fd = self.holder.call(Sysno::open_tree, &[Number(0), path("/tmp"), Number(OPEN_TREE_CLONE)])?;
        self.holder.take_descriptor(fd)
    }
}

impl Sandbox {
    /// Attaches the mount that `init` has inherited as descriptor 0.
    pub(super) fn attach_inherited_mount(&mut self, target: &Path) -> Result<(), Error> {
        self.call(Sysno::move_mount, &[Number(0), path(""), Number(0), path(target), Number(MOVE_MOUNT_F_EMPTY_PATH)])?;
        self.call(Sysno::close, &[Number(0)]).map(drop)
    }
}

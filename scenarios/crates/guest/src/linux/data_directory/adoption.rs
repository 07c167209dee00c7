//! Extends the durability model to an image's root, to large bind mounts and to shared volumes.
//!
//! An image is too large to copy, and other machines change a shared volume. The model therefore
//! adopts such a file just before this machine changes it. A file that it lacks is durable.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::sharing::Peers;
use super::{DataDirectory, read_inode};
use crate::Config;
use crate::linux::sandbox::root::Root;
use crate::linux::tracing::identity::Identity;
use crate::model::disk::Id;
use crate::model::metadata::Key;

/// The first id of an adopted file, above all inode numbers of the machine's own volumes.
pub(super) const FIRST_ID: Id = 1 << 48;

#[derive(Clone, Default)]
pub(super) struct Adoption {
    /// The devices whose files are adopted.
    devices: Vec<u64>,
    /// In the order of first use: ids decide random choices, and an image's inodes vary by host.
    ids: BTreeMap<Key, Id>,
    /// The latest real file of each id.
    keys: Vec<Key>,
    /// The files that this machine was the last to change or use. Corruption can damage them.
    pub(super) owned: BTreeSet<Id>,
    /// The device that survives a reboot without a model: an image's `/dev`, or else the root.
    unmodelled_device: Option<u64>,
    /// The first file whose change a power loss cannot undo, with the reason.
    pub(super) unreached: Option<String>,
    pub(super) peers: Option<Peers>,
}

impl Adoption {
    pub(super) fn new(root: &Root, config: &Config) -> Adoption {
        let empties_dev = config.container.image.is_some() && config.container.process.starts_fresh;
        let overlays = root.overlays.iter().map(|overlay| overlay.merged.device);
        let peers = root.shared.as_ref().map(|shared| {
            let shared = shared.borrow();
            Peers::join(&shared.members, shared.root.device)
        });
        Adoption {
            devices: overlays.chain(peers.as_ref().map(|peers| peers.device)).collect(),
            unmodelled_device: (!empties_dev).then_some(root.dev_device),
            peers,
            ..Adoption::default()
        }
    }
}

/// Returns the path that guests see for the link of a descriptor.
fn shown(link: &Path) -> String {
    fs::read_link(link).unwrap_or_default().display().to_string()
}

impl DataDirectory {
    /// Returns whether power losses and disk faults affect a device.
    pub(in crate::linux) fn covers(&self, device: u64) -> bool {
        device == self.device || self.adopts(device)
    }

    pub(in crate::linux) fn adopts(&self, device: u64) -> bool {
        self.adoption.devices.contains(&device)
    }

    /// Returns the model's id for a file, and assigns one at its first use.
    pub(in crate::linux) fn id(&mut self, file: &Metadata) -> Id {
        if !self.adopts(file.dev()) {
            return file.id();
        }
        let Adoption { ids, keys, .. } = &mut self.adoption;
        *ids.entry(file.key()).or_insert_with(|| {
            keys.push(file.key());
            FIRST_ID + keys.len() as u64 - 1
        })
    }

    pub(in crate::linux) fn known_id(&self, file: Key) -> Option<Id> {
        if file.0 == self.device { Some(file.1) } else { self.adoption.ids.get(&file).copied() }
    }

    /// Returns the real file that has last got an id.
    pub(in crate::linux) fn latest_key(&self, id: Id) -> Option<Key> {
        match id.checked_sub(FIRST_ID) {
            Some(index) => self.adoption.keys.get(index as usize).copied(),
            None => Some((self.device, id)),
        }
    }

    /// Gives a file the id of another, whose replacement or new name it is.
    pub(in crate::linux) fn alias(&mut self, file: &Metadata, id: Id) {
        if !self.adopts(file.dev()) {
            return;
        }
        self.adoption.keys[(id - FIRST_ID) as usize] = file.key();
        if let Some(own) = self.adoption.ids.insert(file.key(), id).filter(|&own| own != id) {
            self.disk.merge(own, id);
        }
    }

    /// Prepares for a change to the file of a descriptor, given its link in the host's `/proc`.
    pub(in crate::linux) fn before_change(&mut self, link: &Path, file: &Metadata) -> io::Result<()> {
        // As in a volume, a file has no model until it has a name.
        if file.nlink() == 0 || !(file.is_file() || file.is_dir()) {
            return Ok(());
        }
        if self.adoption.unmodelled_device == Some(file.dev()) && file.is_file() {
            self.adoption
                .unreached
                .get_or_insert_with(|| format!("{}, which is on no disk; use a volume", shown(link)));
        }
        self.adopt(link, file, &|| shown(link))
    }

    /// Adds a file to the model as durable, unless it is there or another machine has it open.
    pub(in crate::linux) fn adopt(
        &mut self,
        path: &Path,
        file: &Metadata,
        name: &dyn Fn() -> String,
    ) -> io::Result<()> {
        if !self.adopts(file.dev()) {
            return Ok(());
        }
        let id = self.id(file);
        if self.disk.inode(id).is_some() {
            return Ok(());
        } else if self.is_open_elsewhere(file.key()) {
            self.adoption.unreached.get_or_insert_with(|| format!("{} while another machine has it open", name()));
            return Ok(());
        }
        self.claim(file.key());
        // The model drops a file with its last known name. Older records must not affect the copy.
        self.disk.release(id);
        self.disk.insert(id, read_inode(path, file, name())?, None);
        self.adoption.owned.insert(id);
        Ok(())
    }

    /// Adds a file that has just got a name, unless the model has it.
    pub(in crate::linux) fn add_linked(&mut self, path: &Path, file: &Metadata, name: &str) -> io::Result<()> {
        let id = self.id(file);
        if self.disk.inode(id).is_none() {
            if self.adopts(file.dev()) {
                self.disk.release(id);
                self.adoption.owned.insert(id);
            }
            self.disk.create(id, read_inode(path, file, name.to_owned())?);
        }
        Ok(())
    }

    /// Makes this machine's changes to an adopted file durable.
    pub(super) fn release(&mut self, file: Key) {
        if let Some(id) = self.known_id(file) {
            self.disk.release(id);
            self.adoption.owned.remove(&id);
        }
    }

    /// Makes this machine's changes to all adopted files of a device durable.
    pub(super) fn release_device(&mut self, device: u64) {
        for (_, id) in self.adoption.ids.range((device, 0)..=(device, u64::MAX)) {
            if self.disk.inode(*id).is_some() {
                self.disk.release(*id);
            }
        }
    }
}

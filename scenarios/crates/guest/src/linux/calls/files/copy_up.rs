//! Keeps the identity of an image's file when overlayfs copies it to the writable layer.
//!
//! Without privileges, overlayfs remembers the origin of a copy only while its directory entry is
//! cached. Memory pressure on the host would then change the inode number, by which the supervisor
//! knows the file. An open descriptor keeps the entry cached.

use std::fs::{self, Metadata};
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;

use nix::libc;
use nix::sys::resource::{Resource, getrlimit, setrlimit};

use super::lookup::{Handle, Target, as_path};
use crate::Error;
use crate::linux::calls::directories::PathAt;
use crate::linux::kernel::Kernel;
use crate::linux::sandbox::root::image_inode;
use crate::linux::state::call::{Call, Failure, Outcome, Reply};
use crate::linux::state::files::key;
use crate::linux::tracing::identity;
use crate::model::abi::{EIO, Errno};
use crate::model::metadata::{ImageFile, Key};

/// The number of descriptors that the supervisor keeps free for its other work.
const SPARE_DESCRIPTORS: u64 = 256;

impl Kernel {
    /// Returns whether a device is an image, or holds large bind mounts.
    pub(in crate::linux) fn is_overlay(&self, device: u64) -> bool {
        self.root.overlays.iter().any(|overlay| overlay.merged.device == device)
    }

    pub(super) fn image_file(&self, (device, number): Key) -> Option<&ImageFile> {
        let image = self.config.container.image.as_ref().filter(|_| device == self.root.devices[0])?;
        image.files.get(&image_inode(number)?)
    }

    /// Returns whether a file comes from a lower layer of an overlay.
    pub(super) fn is_from_layer(&self, (device, number): Key) -> bool {
        self.is_overlay(device) && image_inode(number).is_some()
    }

    /// Returns whether a regular file is only in a lower layer.
    pub(in crate::linux) fn is_unchanged(&self, file: Key) -> bool {
        self.is_from_layer(file) && !self.files.pinned.contains_key(&file)
    }

    /// Returns whether a file of a writable project or home directory is still the host's.
    pub(super) fn is_unchanged_in_project(&self, file: Key) -> bool {
        [self.root.project_device, self.root.home_device].contains(&Some(file.0)) && self.is_unchanged(file)
    }

    fn may_change_identity(&self, file: &Metadata) -> bool {
        !file.is_dir() && self.is_from_layer(key(file))
    }

    /// Corrects the host's link count of a file, given its device and its real inode number.
    pub(super) fn link_count(&self, file: Key, on_host: u64) -> u64 {
        let original = self.image_file(file).filter(|_| !self.files.pinned.contains_key(&file));
        original.map_or(on_host, |original| original.links.min(on_host))
    }

    fn pin(&mut self, file: &Handle) -> Result<(), Failure> {
        let (_, most) = getrlimit(Resource::RLIMIT_NOFILE)?;
        setrlimit(Resource::RLIMIT_NOFILE, most, most)?;
        let copy = file.file.try_clone()?;
        if copy.as_raw_fd() as u64 + SPARE_DESCRIPTORS > most {
            let message = "each changed file of an image needs a descriptor of the host; raise `ulimit -Hn`";
            return Err(Error(message.to_owned()).into());
        }
        self.files.pinned.entry(file.key()).or_default().push(copy.into());
        Ok(())
    }

    /// Prepares a file for a call that changes it on the host.
    pub(super) fn before_copy_up(&mut self, file: &mut Handle) -> Result<(), Failure> {
        if !self.may_change_identity(&file.metadata) || self.files.pinned.contains_key(&file.key()) {
            return Ok(());
        } else if file.metadata.nlink() <= 1 || !file.metadata.is_file() {
            return self.pin(file);
        }
        // The copy of a file with hard links is a new file at once. Setting the mode creates it.
        let original = file.key();
        let inode = self.file_inode(original).clone();
        fs::set_permissions(file.host_path(), file.metadata.permissions())
            .map_err(|error| error.raw_os_error().map_or(EIO, Errno))?;
        file.metadata = file.file.metadata()?;
        if self.image_file(original).is_some_and(|original| original.links == 1) {
            // Its other links are only in the image cache, so for guests it stays the same file.
            identity::assign(&file.metadata, original.1);
            return self.pin(file);
        }
        self.files.inodes.insert(file.key(), inode);
        Ok(())
    }

    /// Finds the file at a path if it comes from a lower layer.
    fn locate_in_image(&mut self, call: &Call, (directory, path): PathAt, follows: bool) -> Option<Handle> {
        self.root.overlays.first()?;
        let flags = if follows { 0 } else { libc::AT_SYMLINK_NOFOLLOW };
        let path = self.prepare_target(call, Target::At(directory, path, flags)).ok()?;
        self.locate(call, directory, as_path(&path), follows).filter(|file| self.may_change_identity(&file.metadata))
    }

    pub(super) fn before_copy_up_at(&mut self, call: &Call, path: PathAt) -> Result<(), Failure> {
        self.locate_in_image(call, path, false).map_or(Ok(()), |mut file| self.before_copy_up(&mut file))
    }

    pub(in crate::linux::calls) fn make_hard_link(
        &mut self,
        call: &mut Call,
        from: PathAt,
        to: PathAt,
        flags: i32,
    ) -> Reply {
        let mut source = self.locate_in_image(call, from, flags & libc::AT_SYMLINK_FOLLOW != 0);
        source.as_mut().map_or(Ok(()), |file| self.before_copy_up(file))?;
        let outcome = self.edit(call, &[to], |kernel, call| kernel.linkat(call, from, to, flags))?;
        if let (Outcome::Return(0), Some(source)) = (&outcome, source)
            && let Some(link) = self.locate(call, to.0, as_path(&call.memory.read_path(to.1)?), false)
        {
            // The new name may have the inode number of the copy.
            let (inode, number) = (self.file_inode(source.key()).clone(), self.files.inode_number(source.key()));
            self.files.inodes.insert(link.key(), inode);
            self.files.numbers.insert(link.key(), number);
            let id = self.data.id(&source.metadata);
            self.data.alias(&link.metadata, id);
            self.pin(&link)?;
        }
        Ok(outcome)
    }
}

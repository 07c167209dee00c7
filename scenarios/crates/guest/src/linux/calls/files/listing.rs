//! Lists directories. The real descriptor stores the offset, so `lseek`, `dup` and `fork` work.

use std::os::unix::fs::MetadataExt;
use std::rc::Rc;
use std::{fs, io};

use nix::fcntl::AtFlags;
use nix::libc;
use nix::sys::stat::fstatat;
use syscalls::Sysno;

use super::lookup::{Handle, Target};
use crate::container::PathFilter;
use crate::linux::data_directory::with_access;
use crate::linux::kernel::Kernel;
use crate::linux::sandbox::root::HOST;
use crate::linux::state::call::{Call, Fd, Pointer, Reply, count, fail};
use crate::linux::state::files::{Listing, Listings};
use crate::linux::tracing::identity::file_id;
use crate::linux::tracing::memory::to_bytes;
use crate::linux::tracing::status::position_and_flags;
use crate::linux::x86_64::vdso;
use crate::model::abi::{EINVAL, EIO, ENOENT, ENOTDIR, Errno};
use crate::model::listing::{END, Order};

/// The number of listings that are kept, so that a large directory is not read for every call.
const KEPT: usize = 16;

/// The structure in which a call returns an entry.
#[derive(Clone, Copy)]
pub(in crate::linux::calls) enum Layout {
    Dirent,
    Dirent64,
}

impl Layout {
    fn encode(self, number: u64, next: u32, kind: u8, name: &[u8]) -> Vec<u8> {
        let len = (20 + name.len()).next_multiple_of(8);
        let mut bytes = [&to_bytes(&[number, next.into()]), &(len as u16).to_le_bytes()[..], name].concat();
        bytes.resize(len - 1, 0);
        bytes.insert(if matches!(self, Layout::Dirent) { len - 1 } else { 18 }, kind);
        bytes
    }
}

impl Listings {
    /// Returns a listing that is no older than the start of any pass over the directory.
    fn get(&mut self, directory: &Handle, order: Order, offset: u64, unlisted: PathFilter) -> io::Result<Listing> {
        let index = self.recent.iter().position(|(key, _)| *key == directory.key());
        let listing = match index.and_then(|index| self.recent.remove(index)) {
            Some((_, listing)) if offset > 0 => listing,
            _ => {
                let entries = fs::read_dir(directory.host_path())?;
                let shown = entries.filter(|entry| !entry.as_ref().is_ok_and(|entry| unlisted.matches(&entry.path())));
                let names = shown.map(|entry| Ok(entry?.file_name().into_encoded_bytes()));
                let names = names.chain([Ok(b".".to_vec()), Ok(b"..".to_vec())]).collect::<io::Result<Vec<_>>>()?;
                let mut entries: Vec<_> = names.into_iter().map(|name| (order.position(&name), name)).collect();
                entries.sort();
                entries.into()
            }
        };
        self.recent.push_front((directory.key(), Rc::clone(&listing)));
        self.recent.truncate(KEPT);
        Ok(listing)
    }
}

impl Kernel {
    pub(in crate::linux::calls) fn getdents(
        &mut self,
        call: &Call,
        fd: Fd,
        buffer: Pointer,
        capacity: u32,
        layout: Layout,
    ) -> Reply {
        let directory = self.find_target(call, Target::Descriptor(fd))?;
        if !directory.metadata.is_dir() {
            return fail(ENOTDIR);
        } else if directory.metadata.nlink() == 0 {
            return fail(ENOENT);
        }
        self.note_use(call, fd, libc::IN_ACCESS);
        let (offset, _) = position_and_flags(call.memory.0, fd)?;
        if offset >= END.into() {
            return count(0);
        }
        self.refresh_proc(call, fd)?;
        self.report_listing(&directory);
        let is_writable = self.is_writable_device(directory.metadata.dev());
        let mut read = || self.read_entries(&directory, offset, capacity as usize, layout);
        // Only `open` checks the permissions.
        let entries = if is_writable { with_access(&directory.host_path(), &directory.metadata, read) } else { read() };
        let (bytes, next) = entries.map_err(|error| error.raw_os_error().map_or(EIO, Errno))?;
        if bytes.is_empty() && next < END {
            return fail(EINVAL);
        }
        call.memory.write(buffer, &bytes)?;
        self.execute(call, Sysno::lseek, &[fd as u64, next.into(), libc::SEEK_SET as u64])?;
        count(bytes.len())
    }

    /// Encodes the entries that fit. Returns them with the offset of the next one.
    fn read_entries(
        &mut self,
        directory: &Handle,
        offset: u64,
        capacity: usize,
        layout: Layout,
    ) -> io::Result<(Vec<u8>, u32)> {
        let order = if self.is_writable_device(directory.metadata.dev()) {
            Order::Hashed(*self.files.listings.salt.get_or_insert_with(|| self.rng.next()))
        } else {
            Order::Numeric
        };
        let is_in_project = directory.guest_path().is_some_and(|path| self.is_in_project(&path));
        let unlisted = if is_in_project { self.config.container.unlisted } else { PathFilter::default() };
        let listing = self.files.listings.get(directory, order, offset, unlisted)?;
        // A walk through an image must not meet the supervisor's files.
        let is_image_root = self.is_overlay(directory.metadata.dev()) && directory.guest_path() == Some("/".into());
        let is_hidden =
            |name: &[u8]| is_image_root && [HOST, vdso::PATH].iter().any(|own| own.as_bytes()[1..] == *name);
        let (mut bytes, mut complete) = (Vec::new(), 0);
        for index in listing.partition_point(|(position, _)| u64::from(*position) < offset)..listing.len() {
            let ((position, name), next) = (&listing[index], listing.get(index + 1).map_or(END, |next| next.0));
            // It may have been deleted since.
            if !is_hidden(name)
                && let Ok(file) = fstatat(&directory.file, &name[..], AtFlags::AT_SYMLINK_NOFOLLOW)
            {
                let number = self.files.inode_number((file.st_dev, file_id(file.st_dev, file.st_ino)));
                bytes.extend(layout.encode(number, next, (file.st_mode >> 12) as u8, name));
            }
            // No offset lies between names with the same hash, so they are returned together.
            if bytes.len() > capacity {
                bytes.truncate(complete);
                return Ok((bytes, *position));
            } else if next != *position {
                complete = bytes.len();
            }
        }
        Ok((bytes, END))
    }
}

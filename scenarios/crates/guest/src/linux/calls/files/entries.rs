//! The effects on metadata of the calls that create, delete and rename directory entries.

use std::fs::{self, Metadata};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use nix::libc;
use syscalls::Sysno;

use super::lookup::{Handle, as_path};
use crate::linux::calls::directories::PathAt;
use crate::linux::kernel::Kernel;
use crate::linux::sandbox::Sandbox;
use crate::linux::state::call::{Call, Fd, Outcome, Reply, fail};
use crate::linux::state::files::{Place, key};
use crate::model::abi::{EBUSY, EINVAL, EPERM, when};
use crate::model::metadata::Inode;

/// A name in a directory. It need not exist.
struct Entry {
    directory: Handle,
    place: Place,
}

impl Entry {
    fn new(directory: Handle, name: Vec<u8>) -> Entry {
        Entry { place: Place { directory: directory.key(), name }, directory }
    }

    fn host_path(&self) -> PathBuf {
        self.directory.host_path().join(as_path(&self.place.name))
    }

    fn file(&self) -> Option<Metadata> {
        fs::symlink_metadata(self.host_path()).ok()
    }
}

impl Kernel {
    fn entry_at(&self, call: &Call, directory: Fd, path: &[u8]) -> Option<Entry> {
        let path = as_path(path);
        Some(Entry::new(self.locate(call, directory, path.parent()?, true)?, path.file_name()?.as_bytes().to_vec()))
    }

    /// Runs the handler of a call that changes the entries at `paths`, and records the difference.
    pub(in crate::linux::calls) fn edit(
        &mut self,
        call: &mut Call,
        paths: &[PathAt],
        handler: impl FnOnce(&mut Kernel, &mut Call) -> Reply,
    ) -> Reply {
        let mut entries = Vec::new();
        for &(directory, path) in paths {
            let path = call.memory.read_path(path)?;
            self.prepare_proc(call, directory, &path, false)?;
            entries.extend(self.entry_at(call, directory, &path).map(|entry| (entry.file(), entry)));
        }
        // `EEXIST` and `ENOENT` take precedence over `EACCES`.
        let removes = paths.len() > 1 || matches!(call.number, Sysno::unlink | Sysno::unlinkat | Sysno::rmdir);
        if entries.first().is_some_and(|(file, _)| file.is_some() == removes) {
            for (file, entry) in entries.iter().filter(|(_, entry)| entry.directory.metadata.is_dir()) {
                self.check_entry(call, &entry.directory.metadata, file.as_ref())?;
                let has_name = Sandbox::ETC_MOUNTS.iter().any(|name| name.as_bytes() == entry.place.name);
                if has_name && file.as_ref().is_some_and(|file| self.sandbox.is_etc_mount(&self.config, key(file))) {
                    return fail(EBUSY);
                }
            }
        }
        let outcome = handler(self, call)?;
        let outcome = self.complete_on_host(call, outcome)?;
        match &entries[..] {
            _ if !matches!(outcome, Outcome::Return(0)) || entries.len() < paths.len() => {}
            [(None, entry)] => self.record_link(call, entry),
            [(Some(file), entry)] => {
                if !file.is_dir() {
                    self.record_link_count(file);
                }
                self.record_unlink(entry, file);
                self.record_entry(entry, file, libc::IN_DELETE, 0);
            }
            [(Some(file), _), (Some(other), _)] if key(file) == key(other) => {}
            [(Some(file), from), (Some(other), to)] if from.file().is_some() => {
                self.record_move(file, from, to, None);
                self.record_move(other, to, from, None);
            }
            [(Some(file), from), (replaced, to)] => self.record_move(file, from, to, replaced.as_ref()),
            _ => {}
        }
        Ok(outcome)
    }

    pub(in crate::linux::calls) fn make_directory(&mut self, call: &mut Call, path: PathAt) -> Reply {
        self.edit(call, &[path], |kernel, call| kernel.mkdir(call, path))
    }

    pub(in crate::linux::calls) fn make_link(&mut self, call: &mut Call, path: PathAt) -> Reply {
        self.edit(call, &[path], |kernel, call| kernel.link(call, path))
    }

    pub(in crate::linux::calls) fn make_node(&mut self, call: &mut Call, path: PathAt, mode: u32) -> Reply {
        if matches!(mode & libc::S_IFMT, libc::S_IFCHR | libc::S_IFBLK) {
            return fail(EPERM);
        }
        self.edit(call, &[path], |kernel, call| kernel.create_node(call, path))
    }

    pub(in crate::linux::calls) fn remove_entry(&mut self, call: &mut Call, path: PathAt) -> Reply {
        self.edit(call, &[path], |kernel, call| kernel.delete(call, path))
    }

    pub(in crate::linux::calls) fn move_entry(
        &mut self,
        call: &mut Call,
        from: PathAt,
        to: PathAt,
        flags: u32,
    ) -> Reply {
        if flags & libc::RENAME_WHITEOUT != 0 {
            return fail(EINVAL);
        }
        self.before_copy_up_at(call, from)?;
        if flags & libc::RENAME_EXCHANGE != 0 {
            self.before_copy_up_at(call, to)?;
        }
        self.edit(call, &[from, to], |kernel, call| kernel.rename(call, from, to))
    }

    /// Records that a call such as `bind` has created a file.
    pub(in crate::linux::calls) fn note_created(&mut self, call: &Call, path: &[u8]) {
        if let Some(entry) = self.entry_at(call, libc::AT_FDCWD, path) {
            self.record_link(call, &entry);
        }
    }

    /// Records that `open` or `memfd_create` has created a file, with or without a name.
    pub(super) fn record_new_file(&mut self, call: &Call, file: &Handle) {
        let Some((directory, name)) = self.parent_of(file) else { return };
        if file.metadata.nlink() > 0 {
            return self.record_link(call, &Entry::new(directory, name));
        }
        self.create_inode(call, &directory, &file.metadata);
        self.retire(file.key());
    }

    fn create_inode(&mut self, call: &Call, directory: &Handle, file: &Metadata) {
        let mut owner = self.caller(call);
        if directory.metadata.mode() & libc::S_ISGID != 0 {
            owner.group = self.file_inode(directory.key()).owner.group;
        }
        self.files.inodes.insert(key(file), Inode::new(self.file_time(), owner));
        self.files.inode_number(key(file));
    }

    fn record_link(&mut self, call: &Call, entry: &Entry) {
        let Some(file) = entry.file() else { return };
        if !file.is_dir() && file.nlink() > 1 {
            self.record_link_count(&file);
        } else if self.files.inodes.contains_key(&key(&file)) {
            // It was opened with `O_TMPFILE`.
            if let Some(index) = self.files.deleted.iter().rposition(|&other| other == key(&file)) {
                self.files.deleted.remove(index);
            }
            self.record_link_count(&file);
        } else {
            self.create_inode(call, &entry.directory, &file);
            let _ = self.adopt_mode(&entry.host_path(), &file); // The supervisor owns the new file.
        }
        self.record_entry(entry, &file, libc::IN_CREATE, 0);
    }

    fn record_entry(&mut self, entry: &Entry, file: &Metadata, event: u32, cookie: u32) {
        let (now, Place { directory, name }) = (self.file_time(), &entry.place);
        self.file_inode(*directory).times.modify(now);
        self.files.notify(*directory, event | when(file.is_dir(), libc::IN_ISDIR), cookie, name);
    }

    fn record_link_count(&mut self, file: &Metadata) {
        self.file_inode(key(file)).times.changed = self.file_time();
        self.files.notify(key(file), libc::IN_ATTRIB | when(file.is_dir(), libc::IN_ISDIR), 0, b"");
    }

    /// Records that a file has lost a name. `before` is its metadata until then.
    fn record_unlink(&mut self, entry: &Entry, before: &Metadata) {
        let file = key(before);
        self.files.move_descriptors(file, &entry.place, None);
        if !before.is_dir() && self.link_count((before.dev(), before.ino()), before.nlink()) > 1 {
            return;
        }
        if self.files.is_watched(file) && self.open_inodes().contains(&file) {
            self.files.lingering.insert(file);
        } else {
            self.files.notify(file, libc::IN_DELETE_SELF, 0, b"");
        }
        self.retire(file);
    }

    fn record_move(&mut self, file: &Metadata, from: &Entry, to: &Entry, replaced: Option<&Metadata>) {
        self.files.last_cookie = self.files.last_cookie.wrapping_add(1);
        self.record_entry(from, file, libc::IN_MOVED_FROM, self.files.last_cookie);
        self.record_entry(to, file, libc::IN_MOVED_TO, self.files.last_cookie);
        replaced.into_iter().for_each(|replaced| self.record_link_count(replaced));
        self.file_inode(key(file)).times.changed = self.file_time();
        self.files.notify(key(file), libc::IN_MOVE_SELF, 0, b"");
        self.files.move_descriptors(key(file), &from.place, Some(&to.place));
        replaced.into_iter().for_each(|replaced| self.record_unlink(to, replaced));
    }
}

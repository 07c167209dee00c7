//! Shared mappings of files in the data directory. Writes through them need no system call, so the
//! supervisor keeps these files open and compares them with the durability model.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use nix::libc;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::unistd::Pid;
use syscalls::Sysno;

use crate::linux::data_directory::{Mapped, open};
use crate::linux::kernel::Kernel;
use crate::linux::sandbox::root::paths::open_in_root;
use crate::linux::state::call::{Call, Fd, OK, Outcome, Pointer, Reply, descriptor_path};
use crate::linux::tracing::identity::Identity;
use crate::linux::tracing::status::{Mapping, mappings, position_and_flags};
use crate::model::abi::ENODEV;
use crate::model::disk::{Id, Target};

/// Unmapped files are closed whenever the number of open ones is a multiple of this.
const CLEANUP_COUNT: usize = 64;

impl Kernel {
    /// Returns a thread's shared mappings of files on the disk, with the model's ids as inodes.
    fn data_mappings(&self, thread: Pid) -> io::Result<Vec<Mapping>> {
        let shared = mappings(thread)?.into_iter().filter(|one| one.permissions.ends_with('s'));
        Ok(shared.filter_map(|one| Some(Mapping { inode: self.mapped_id(&one)?, ..one })).collect())
    }

    fn mapped_id(&self, mapping: &Mapping) -> Option<Id> {
        if self.data.contains(&mapping.name) {
            return Some(mapping.inode);
        }
        // For a file of an overlay, the numbers in `maps` depend on the host's kernel.
        let file =
            open_in_root(&self.sandbox.host_path("/"), Path::new(&mapping.name)).and_then(|file| file.metadata());
        self.data.known_id(file.map_or((mapping.device, mapping.inode), |file| file.key()))
    }

    pub(super) fn msync(&mut self, call: &mut Call, start: Pointer, len: u64, flags: i32) -> Reply {
        if call.sync.is_some() {
            return self.finish_sync(call);
        }
        self.forward(call)?;
        if flags & libc::MS_SYNC == 0 {
            return OK;
        }
        let target = |Mapping { range, offset, inode, .. }| {
            let (from, to) = (start.max(range.start), start.saturating_add(len).min(range.end));
            let in_file = |address: u64| offset + (address - range.start);
            (from < to).then(|| Target::file(inode, true, in_file(from)..in_file(to)))
        };
        let targets: Vec<Target> = self.data_mappings(call.memory.0)?.into_iter().filter_map(target).collect();
        if targets.is_empty() { OK } else { self.wait_for_sync(call, targets, 0) }
    }

    /// Notes a shared mapping of a file. The filter lets all others pass, unless they are large.
    pub(super) fn mmap(&mut self, call: &Call, len: u64, protection: i32, flags: i32, fd: Fd) -> Reply {
        if flags & libc::MAP_SHARED == 0 || flags & libc::MAP_ANONYMOUS != 0 {
            return self.map_large(call, len, protection, flags);
        }
        let simulated = self.file(call, fd);
        if let Some(ring) = simulated.as_ref().and_then(|file| file.device()) {
            return self.map_ring(call, ring);
        } else if simulated.is_some_and(|file| file.is_regular()) {
            return Err(ENODEV.into());
        }
        let Some(metadata) = self.data_file(call, fd) else { return Ok(Outcome::Pass) };
        // Programs map large files of their image, which such a descriptor cannot change.
        if self.data.adopts(metadata.dev())
            && position_and_flags(call.memory.0, fd)?.1 & libc::O_ACCMODE == libc::O_RDONLY
        {
            return Ok(Outcome::Pass);
        }
        self.file_to_change(call, fd)?;
        let id = self.data.id(&metadata);
        let address = self.forward(call)?;
        let file = open(Path::new(&descriptor_path(call, fd)), &metadata)?;
        let mapped = self.data.mapped.entry(id).or_insert(Mapped { file, is_writable: false });
        mapped.is_writable |= protection & libc::PROT_WRITE != 0;
        if self.data.mapped.len().is_multiple_of(CLEANUP_COUNT) {
            let (_, most) = getrlimit(Resource::RLIMIT_NOFILE)?;
            setrlimit(Resource::RLIMIT_NOFILE, most, most)?;
            self.data.scan_mapped(None)?;
            self.forget_unmapped_files()?;
        }
        Ok(Outcome::Return(address))
    }

    /// Notes a mapping that becomes writable.
    pub(super) fn mprotect(&mut self, call: &Call, start: Pointer, len: u64) -> Reply {
        if self.data.mapped.values().any(|one| !one.is_writable) {
            let overlaps = |one: &Mapping| one.range.start < start.saturating_add(len) && start < one.range.end;
            for mapping in self.data_mappings(call.memory.0)?.into_iter().filter(overlaps) {
                self.data.mapped.entry(mapping.inode).and_modify(|one| one.is_writable = true);
            }
        }
        Ok(Outcome::Pass)
    }

    /// Replaces `MADV_FREE`, after which a page's content depends on the host's memory pressure.
    pub(super) fn free_pages(&mut self, call: &Call, start: Pointer, len: u64) -> Reply {
        self.execute(call, Sysno::madvise, &[start, len, libc::MADV_DONTNEED as u64]).map(Outcome::Return)
    }

    /// Closes the files that no process maps. They must have just been scanned.
    pub(in crate::linux) fn forget_unmapped_files(&mut self) -> io::Result<()> {
        if self.data.mapped.is_empty() {
            return Ok(());
        }
        // A first thread that has exited shows no mappings, so this takes the last of each process.
        let threads: BTreeMap<_, _> = self.threads.values().map(|one| (one.process, one.tracee.tid)).collect();
        let mut in_use = BTreeSet::new();
        for tid in threads.into_values() {
            in_use.extend(self.data_mappings(tid)?.into_iter().map(|mapping| mapping.inode));
        }
        self.data.mapped.retain(|id, _| in_use.contains(id));
        Ok(())
    }
}

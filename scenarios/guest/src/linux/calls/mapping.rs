//! Shared mappings of files in the data directory. Writes through them need no system call, so the
//! supervisor keeps these files open and compares them with the durability model.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use nix::libc;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use syscalls::Sysno;

use super::storage::descriptor_path;
use crate::DATA;
use crate::linux::call::{Call, Failure, Fd, Outcome, Pointer, Reply};
use crate::linux::data_directory::{Mapped, open};
use crate::linux::kernel::Kernel;
use crate::linux::status::{Mapping, mappings};
use crate::model::disk::Id;

/// Unmapped files are closed whenever the number of open ones is a multiple of this.
const CLEANUP_COUNT: usize = 64;

fn is_shared_data(mapping: &Mapping) -> bool {
    mapping.name.starts_with(DATA) && mapping.permissions.ends_with('s')
}

/// Returns the file that a call to `msync` waits for.
pub(super) fn synced_mapping(call: &Call, address: Pointer, flags: i32) -> Result<Option<Id>, Failure> {
    let found = mappings(call.memory.0)?.into_iter().find(|mapping| mapping.range.contains(&address));
    Ok(found.filter(|one| is_shared_data(one) && flags & libc::MS_SYNC != 0).map(|mapping| mapping.inode))
}

impl Kernel {
    /// Notes a shared mapping of a file. The filter lets all others pass.
    pub(super) fn mmap(&mut self, call: &Call, protection: i32, fd: Fd) -> Reply {
        let Some(metadata) = self.data_file(call, fd) else { return Ok(Outcome::Pass) };
        let address = self.forward(call)?;
        let file = open(Path::new(&descriptor_path(call, fd)), &metadata)?;
        let mapped = self.data.mapped.entry(metadata.ino()).or_insert(Mapped { file, is_writable: false });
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
            for mapping in mappings(call.memory.0)?.into_iter().filter(|one| is_shared_data(one) && overlaps(one)) {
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
            in_use.extend(mappings(tid)?.into_iter().filter(is_shared_data).map(|mapping| mapping.inode));
        }
        self.data.mapped.retain(|id, _| in_use.contains(id));
        Ok(())
    }
}

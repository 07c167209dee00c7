//! Completes the changes to directories that overlayfs cannot make before Linux 6.6.

use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use nix::libc;
use syscalls::Sysno;

use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::sandbox::root::DirectoryChange;
use crate::linux::state::call::{Call, Failure};
use crate::linux::tracing::status::Status;
use crate::model::abi::{EEXIST, EIO, ENOTEMPTY, EXDEV, Errno};

/// Returns the mode of the directory that a call to `mkdir` creates.
fn requested_mode(call: &Call) -> Result<u32, Failure> {
    let mode = call.args[if call.number == Sysno::mkdir { 1 } else { 2 }] as u32;
    let umask = u32::from_str_radix(Status::of(call.memory.0)?.field("Umask"), 8).unwrap_or(0);
    Ok(mode & 0o1777 & !umask)
}

impl Kernel {
    /// Executes `mkdir`, a deletion or a rename. Each entry has the supervisor's path of its name,
    /// and its parent.
    pub(in crate::linux::calls) fn forward_directory_change(
        &mut self,
        call: &mut Call,
        entries: &[(&Path, &Metadata)],
    ) -> Result<(), Failure> {
        match self.forward(call) {
            Err(Failure::Errno(errno @ (EIO | EXDEV))) => self.emulate(call, entries, errno),
            result => result.map(drop),
        }
    }

    fn emulate(&mut self, call: &Call, entries: &[(&Path, &Metadata)], errno: Errno) -> Result<(), Failure> {
        // The descriptor of a deleted file would keep its directory in use.
        for descriptors in self.files.pinned.values_mut() {
            descriptors.retain(|file| file.metadata().is_ok_and(|file| file.nlink() > 0));
        }
        let locate = |(path, parent): &(&Path, &Metadata)| {
            let shown = fs::read_link(path.parent()?).ok()?;
            let (overlay, directory) = self.root.find_in_overlay(&shown, parent)?;
            Some((overlay, directory.join(path.file_name()?)))
        };
        let located: Vec<_> = entries.iter().map(locate).collect::<Option<_>>().ok_or(errno)?;
        let (overlay, change) = match &located[..] {
            [(overlay, name)] if matches!(call.number, Sysno::mkdir | Sysno::mkdirat) => {
                (overlay, DirectoryChange::Create(name, requested_mode(call)?))
            }
            [(overlay, name)] => (overlay, DirectoryChange::Remove(name)),
            [(overlay, from), (other, to)] if std::ptr::eq(*overlay, *other) && !exchanges(call) => {
                (overlay, DirectoryChange::Rename(from, to))
            }
            _ => return Err(errno.into()),
        };
        if !overlay.must_emulate(change, errno.0) {
            return Err(errno.into());
        }
        overlay.emulate(change).map_err(|error| match error.raw_os_error().map(Errno) {
            Some(errno @ (ENOTEMPTY | EEXIST)) => errno.into(),
            _ => Error(error.to_string()).into(),
        })
    }
}

fn exchanges(call: &Call) -> bool {
    call.number == Sysno::renameat2 && call.args[4] as u32 & libc::RENAME_EXCHANGE != 0
}

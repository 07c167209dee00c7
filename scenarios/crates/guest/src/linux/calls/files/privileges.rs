//! Set-id bits and file capabilities. They change only the credentials that the supervisor keeps.

use std::fs;
use std::os::unix::fs::MetadataExt;

use nix::libc::{S_ISGID, S_ISUID, S_IXGRP};

use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::state::credentials::FilePrivileges;
use crate::linux::state::files::key;
use crate::linux::tracing::memory::i32_at;
use crate::model::metadata::ImageFile;
use crate::model::scheduler::Tid;

/// The extended attribute that `setcap` writes.
pub(super) const CAPABILITIES: &[u8] = b"security.capability";

/// The size of `vfs_cap_data`: flags, and the low and the high halves of two sets.
const CAPABILITIES_SIZE: usize = 20;

impl Kernel {
    /// Gives a process the privileges of the file that it has just executed. Returns whether it has
    /// gained any.
    pub(in crate::linux) fn grant_privileges(&mut self, pid: Tid) -> Result<bool, Error> {
        if !self.config.container.process.emulates_docker {
            return Ok(false);
        }
        // For a script this is the interpreter, whose bits are the ones that count.
        let file = fs::metadata(format!("/proc/{}/exe", self.processes[&pid].host))?;
        let original = self.image_file(key(&file)).map(ImageFile::inode);
        let Some(inode) = self.files.inodes.get(&key(&file)).or(original.as_ref()) else { return Ok(false) };
        let has = |bits| inode.mode.unwrap_or(file.mode()) & bits == bits;
        let capabilities = inode.attributes.get(CAPABILITIES).filter(|value| value.len() >= CAPABILITIES_SIZE);
        let word = |offset| capabilities.map_or(0, |value| u64::from(i32_at(value, offset) as u32));
        let privileges = FilePrivileges {
            user: has(S_ISUID).then_some(inode.owner.user),
            group: has(S_ISGID | S_IXGRP).then_some(inode.owner.group),
            is_effective: word(0) & 1 == 1,
            permitted: word(4) | word(12) << 32,
            inheritable: word(8) | word(16) << 32,
        };
        Ok(self.thread(pid).settings.credentials.grant(&privileges))
    }
}

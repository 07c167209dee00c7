//! The file operations that need Unix. Elsewhere, unpacking fails.

pub(super) use implementation::{inode, mode, path_from_bytes, set_mode, symlink, version};

#[cfg(unix)]
mod implementation {
    use std::ffi::OsStr;
    use std::fs::{self, Metadata, Permissions};
    use std::io;
    use std::os::unix::ffi::OsStrExt;
    use std::os::unix::fs::{MetadataExt, PermissionsExt};
    use std::path::{Path, PathBuf};

    pub(crate) use std::os::unix::fs::symlink;

    pub(crate) fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
        fs::set_permissions(path, Permissions::from_mode(mode))
    }

    pub(crate) fn mode(file: &Metadata) -> u32 {
        file.mode() & 0o7777
    }

    pub(crate) fn inode(file: &Metadata) -> (u64, u64) {
        (file.dev(), file.ino())
    }

    /// Returns a text that changes whenever the file does.
    pub(crate) fn version(file: &Metadata) -> String {
        format!("{:?}", (inode(file), file.mode(), file.len(), file.ctime(), file.ctime_nsec()))
    }

    pub(crate) fn path_from_bytes(bytes: &[u8]) -> PathBuf {
        OsStr::from_bytes(bytes).into()
    }
}

#[cfg(not(unix))]
mod implementation {
    use std::fs::Metadata;
    use std::io;
    use std::path::{Path, PathBuf};

    pub(crate) fn symlink(_: &Path, _: &Path) -> io::Result<()> {
        Err(io::Error::other("images need Linux"))
    }

    pub(crate) fn set_mode(_: &Path, _: u32) -> io::Result<()> {
        Err(io::Error::other("images need Linux"))
    }

    pub(crate) fn mode(_: &Metadata) -> u32 {
        0
    }

    pub(crate) fn inode(_: &Metadata) -> (u64, u64) {
        (0, 0)
    }

    pub(crate) fn version(file: &Metadata) -> String {
        format!("{:?}", (file.len(), file.modified()))
    }

    pub(crate) fn path_from_bytes(bytes: &[u8]) -> PathBuf {
        String::from_utf8_lossy(bytes).into_owned().into()
    }
}

//! Copies the permissions of a file to the file that replaces it.

use std::fs::File;
use std::io;

/// Gives `new` the owner, group, mode and access control list of `old`.
///
/// # Errors
/// If this process may not set one of them.
pub(super) fn copy(old: &File, new: &File) -> io::Result<()> {
    let metadata = old.metadata()?;
    // A change of owner clears the set-user-ID bit, so the mode comes last.
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt, fchown};

        let current = new.metadata()?;
        if (current.uid(), current.gid()) != (metadata.uid(), metadata.gid()) {
            fchown(new, Some(metadata.uid()), Some(metadata.gid()))?;
        }
    }
    #[cfg(target_os = "linux")]
    copy_acl(old, new)?;
    // File systems without modes, such as exFAT, may reject any attempt to set one.
    if new.metadata()?.permissions() != metadata.permissions() {
        new.set_permissions(metadata.permissions())?;
    }
    Ok(())
}

#[cfg(target_os = "linux")]
fn copy_acl(old: &File, new: &File) -> io::Result<()> {
    use rustix::fs::{XattrFlags, fgetxattr, fremovexattr, fsetxattr};
    use rustix::io::Errno;

    const ACL: &str = "system.posix_acl_access";
    /// The maximum size of an extended attribute, in bytes.
    const MAX_SIZE: usize = 64 << 10;

    let mut acl = vec![0; MAX_SIZE];
    let copied = match fgetxattr(old, ACL, &mut acl[..]) {
        Ok(size) => fsetxattr(new, ACL, &acl[..size], XattrFlags::empty()),
        // The new file may have inherited the default list of its directory.
        Err(Errno::NODATA) => fremovexattr(new, ACL),
        Err(error) => Err(error),
    };
    match copied {
        Ok(()) | Err(Errno::NODATA | Errno::NOTSUP) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

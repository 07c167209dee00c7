//! Images and large bind mounts: overlayfs with a writable layer in memory.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use nix::libc;
use nix::unistd::{getegid, geteuid};
use syscalls::Sysno;

use super::volumes::Store;
use super::{HOST, Handle};
use crate::Error;
use crate::container::{Attributes, Image, Layer};
use crate::linux::sandbox::Arg::{Data, Number};
use crate::linux::sandbox::refusal::refusal;
use crate::linux::sandbox::{Sandbox, path};
use crate::model::metadata::{FIXED_TIME, ImageFile, Owner, Timestamp};

/// Where the layers of an overlay are while it is being mounted.
const PARTS: &str = "/.overlay";

/// Makes any host behave like Linux before 6.6, for tests.
const NO_USER_ATTRIBUTES: &str = "SHAKETABLE_INTERNAL_NO_USER_XATTR";

type Prepare<'a> = &'a dyn Fn(&Path) -> io::Result<()>;

/// A mounted overlay.
pub(in crate::linux) struct Overlay {
    pub(in crate::linux) merged: Handle,
    /// The writable layer.
    pub(in crate::linux) upper: Handle,
    /// The host's directories. They are on one file system, and have no path in common.
    pub(in crate::linux) lowers: Vec<PathBuf>,
    /// A descriptor from `fspick`, if the writable layer lacks user attributes.
    pub(super) context: Option<OwnedFd>,
}

/// With `xino`, overlayfs marks the inode numbers of the lower layers' files in these bits.
const LAYER_BITS: u64 = 0b11 << 62;

/// Returns the host's inode number for one of the overlay, unless a machine has created the file.
pub(in crate::linux) fn image_inode(number: u64) -> Option<u64> {
    (number & LAYER_BITS != 0).then_some(number & !LAYER_BITS)
}

/// The reverse of [`image_inode`], for an overlay with a single lower layer.
pub(in crate::linux) fn project_id(inode: u64) -> Option<u64> {
    (inode & LAYER_BITS == 0).then_some(inode | 1 << 63)
}

fn describe(file: &Metadata, listed: Option<&Attributes>) -> ImageFile {
    let real = file.mode() & 0o7777;
    let Attributes { user, group, mode } = listed.copied().unwrap_or(Attributes { user: 0, group: 0, mode: real });
    ImageFile {
        owner: Owner { user, group },
        mode: Some(mode & 0o7777).filter(|&mode| mode != real && !file.is_symlink()),
        modified: if file.is_file() { Timestamp::new(file.mtime(), 0) } else { FIXED_TIME },
        links: 0,
    }
}

/// Returns the metadata of all files of an image, by the host's inode number.
pub(crate) fn index_image(root: &Path, listed: &BTreeMap<PathBuf, Attributes>) -> io::Result<BTreeMap<u64, ImageFile>> {
    let (top, own) = (fs::metadata(root)?, (geteuid().as_raw(), getegid().as_raw()));
    let (device, mut files) = (top.dev(), BTreeMap::new());
    let mut pending = vec![(root.to_owned(), PathBuf::from("/"), top)];
    while let Some((host, guest, file)) = pending.pop() {
        if (file.uid(), file.gid()) != own {
            return Err(io::Error::other(format!("{guest:?} does not belong to the current user and group")));
        } else if file.dev() != device || file.ino() & LAYER_BITS != 0 {
            return Err(io::Error::other("overlayfs cannot use the inode numbers of its file system; use another"));
        }
        // Only one name of a file with hard links may be listed.
        let attributes = listed.get(&guest);
        let known = files.entry(file.ino()).or_insert_with(|| describe(&file, None));
        known.links += 1;
        if attributes.is_some() {
            *known = ImageFile { links: known.links, ..describe(&file, attributes) };
        }
        if file.is_dir() {
            for entry in fs::read_dir(host)? {
                let entry = entry?;
                pending.push((entry.path(), guest.join(entry.file_name()), entry.metadata()?));
            }
        }
    }
    Ok(files)
}

impl Sandbox {
    /// Mounts directories of the host at `target`, below a writable layer of `size` bytes.
    /// `prepare` fills that layer first.
    pub(super) fn mount_overlay(
        &mut self,
        lowers: Vec<PathBuf>,
        target: &str,
        size: u64,
        prepare: Prepare<'_>,
    ) -> Result<Overlay, Error> {
        // The options then need no escapes for the host's paths.
        self.unlink(PARTS)?;
        self.mount_tmpfs(&self.make_directory(PARTS)?, 1 << 20)?;
        let overlay = self.mount_parts(lowers, target, size, prepare);
        self.unmount(PARTS)?;
        fs::remove_dir(self.host_path(PARTS))?;
        overlay
    }

    fn mount_parts(
        &mut self,
        lowers: Vec<PathBuf>,
        target: &str,
        size: u64,
        prepare: Prepare<'_>,
    ) -> Result<Overlay, Error> {
        let names: Vec<String> = (0..lowers.len()).map(|index| format!("{PARTS}/{index}")).collect();
        lowers.iter().zip(&names).try_for_each(|(lower, name)| self.show(lower, Path::new(name)))?;
        let [writable, upper, work] = ["", "upper", "work"].map(|name| format!("{PARTS}/writable/{name}"));
        self.mount_tmpfs(&self.make_directory(&writable)?, size)?;
        self.unlink(target)?;
        [&upper, &work, target].into_iter().try_for_each(|name| self.make_directory(name).map(drop))?;
        prepare(&self.host_path(&upper))?;
        // Without this option, overlayfs needs attributes that only the host's root can set.
        let is_imitated = std::env::var_os(NO_USER_ATTRIBUTES).is_some();
        let attributes = if is_imitated { "" } else { ",userxattr" };
        let options =
            format!("lowerdir={},upperdir={upper},workdir={work},xino=on,index=off{attributes}", names.join(":"));
        let probe = [path(&writable), path("user.probe"), Data(b""), Number(0), Number(0)];
        let has_attributes = !is_imitated && self.call(Sysno::setxattr, &probe).is_ok();
        let flags = Number(libc::MS_NODEV | libc::MS_NOSUID);
        self.call(Sysno::mount, &[path("overlay"), path(target), path("overlay"), flags, path(&options)])
            .map_err(|error| Error(format!("cannot mount {} with overlayfs: {error}", lowers[0].display())))?;
        let context = (!has_attributes).then(|| self.pick(target)).transpose()?;
        Ok(Overlay { merged: self.handle(target)?, upper: self.handle(upper)?, lowers, context })
    }

    /// Returns a descriptor through which the supervisor can reconfigure a mounted file system.
    fn pick(&mut self, mount: &str) -> Result<OwnedFd, Error> {
        let picked = self.call(Sysno::fspick, &[Number(0), path(mount), Number(0)]);
        self.take_descriptor(picked.map_err(|error| refusal("fspick", error))?)
    }

    /// Mounts a store that starts with the volumes of these layers.
    pub(super) fn mount_layers(&mut self, layers: &[&Layer], target: &str, size: u64) -> Result<Store, Error> {
        let lowers = layers.iter().map(|layer| layer.root.clone()).collect();
        let overlay = self.mount_overlay(lowers, target, size, &|_| Ok(()))?;
        let mut store = Store::new(overlay.merged.clone());
        store.overlay = Some(Rc::new(overlay));
        Ok(store)
    }

    /// Makes an image the root. The host's root stays at [`HOST`].
    pub(super) fn enter_image(&mut self, image: &Image, size: u64) -> Result<Rc<Overlay>, Error> {
        let overlay = self.mount_overlay(vec![image.root().to_owned()], "/new", size, &|_| Ok(()))?;
        for directory in [HOST, "/proc", "/sys", "/dev"] {
            self.unlink(format!("/new{directory}"))?;
            self.make_directory(format!("/new{directory}"))?;
        }
        for directory in [HOST, "/proc"] {
            self.bind_inside(Path::new(directory), Path::new(&format!("/new{directory}")))?;
        }
        self.call(Sysno::chdir, &[path("/new")])?;
        self.call(Sysno::pivot_root, &[path("."), path(".")])?;
        self.unmount(".")?;
        self.call(Sysno::chdir, &[path("/proc")])?;
        self.mount_tmpfs(Path::new("/dev"), 64 << 20)?;
        Ok(Rc::new(overlay))
    }
}

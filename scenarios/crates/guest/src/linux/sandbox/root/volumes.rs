//! Creates volumes, and gives them their initial content.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use super::members::Members;
use super::paths::{open_in_root, set_mode};
use super::{Handle, Overlay, sorted_entries};
use crate::container::{Attributes, Container, Content, Image, Volume};
use crate::model::metadata::{FIXED_TIME, Inode, Key, Owner, accessible_mode, checkout_mode};

/// A file system with one directory for each volume.
#[derive(Clone)]
pub(in crate::linux) struct Store {
    pub(in crate::linux) root: Handle,
    /// The metadata of its files. For a machine's disk, all that the machine starts with.
    pub(in crate::linux) inodes: BTreeMap<Key, Inode>,
    /// The directory of each volume, by the path at which guests first saw it.
    pub(in crate::linux) directories: Vec<(PathBuf, PathBuf)>,
    /// The file or directory of each named volume, relative to `root`.
    named: BTreeMap<String, PathBuf>,
    /// `None` if it is a plain tmpfs.
    pub(super) overlay: Option<Rc<Overlay>>,
    /// The machines that share it.
    pub(in crate::linux) members: Members,
}

impl Store {
    pub(super) fn new(root: Handle) -> Store {
        Store {
            root,
            inodes: BTreeMap::new(),
            directories: Vec::new(),
            named: BTreeMap::new(),
            overlay: None,
            members: Members::default(),
        }
    }

    fn has_layer(&self, name: &str) -> bool {
        self.overlay.iter().flat_map(|overlay| &overlay.lowers).any(|lower| lower.join(name).is_dir())
    }

    /// Finds or creates a volume. Returns its file or directory, relative to the store.
    pub(super) fn provide(&mut self, volume: &Volume, target: &Path, container: &Container) -> io::Result<PathBuf> {
        let known = volume.name.as_ref().and_then(|name| self.named.get(name)).cloned();
        let hidden =
            |file: &Path| container.hidden.iter().any(|path| file.ends_with(path)) || container.unlisted.matches(file);
        let entry = known.map_or_else(|| self.create(volume, target, &hidden), Ok)?;
        let entry = self.descend(entry, &volume.subpath)?;
        let to = self.root.path().join(&entry);
        // As under Docker, any image fills a volume that is still empty.
        if let (Content::Image, Some(image)) = (&volume.content, &container.image)
            && let Ok(directory) = open_in_root(image.root(), target)
            && directory.metadata()?.is_dir()
            && to.is_dir()
            && fs::read_dir(&to)?.next().is_none()
        {
            let from = format!("/proc/self/fd/{}/.", directory.as_raw_fd()).into();
            self.copy((from, to), Some(image), &|_| false)?;
        }
        Ok(entry)
    }

    /// Finds or creates a path in a volume. A symbolic link could lead to the host's files.
    fn descend(&self, mut entry: PathBuf, subpath: &Path) -> io::Result<PathBuf> {
        for name in subpath {
            entry.push(name);
            let path = self.root.path().join(&entry);
            if path.is_symlink() {
                return Err(io::Error::other("its subpath contains a symbolic link"));
            } else if !path.exists() {
                fs::create_dir(&path)?;
                set_mode(&path, 0o755)?;
            }
        }
        Ok(entry)
    }

    fn write_file(&mut self, path: &Path, bytes: &[u8], attributes: Attributes) -> io::Result<()> {
        let Attributes { user, group, mode } = attributes;
        let real_mode = accessible_mode(mode & 0o777, false);
        fs::write(path, bytes)?;
        set_mode(path, real_mode)?;
        let inode =
            Inode { mode: (mode != real_mode).then_some(mode), ..Inode::new(FIXED_TIME, Owner { user, group }) };
        self.inodes.insert((self.root.device, fs::metadata(path)?.ino()), inode);
        Ok(())
    }

    fn create(&mut self, volume: &Volume, target: &Path, hidden: &dyn Fn(&Path) -> bool) -> io::Result<PathBuf> {
        if let Some(name) = volume.name.as_ref().filter(|name| self.has_layer(name)) {
            self.directories.push((target.to_owned(), self.root.path().join(name)));
            self.named.insert(name.clone(), name.into());
            return Ok(name.into());
        }
        let (mut entry, mut shown) = (PathBuf::from(self.directories.len().to_string()), target.to_owned());
        let directory = self.root.path().join(&entry);
        fs::create_dir(&directory)?;
        set_mode(&directory, 0o755)?;
        if let Content::Host(source) = &volume.content {
            let source = host_source(source)?;
            if source.is_file() {
                entry.push(target.file_name().unwrap_or_default());
                shown.pop();
            }
            self.copy((source, self.root.path().join(&entry)), None, hidden)?;
        }
        if let Content::File(bytes, attributes) = &volume.content {
            entry.push(target.file_name().unwrap_or_default());
            shown.pop();
            self.write_file(&self.root.path().join(&entry), bytes, *attributes)?;
        }
        self.directories.push((shown, directory));
        self.named.extend(volume.name.clone().map(|name| (name, entry.clone())));
        Ok(entry)
    }

    /// Copies the directories, regular files and symbolic links of a tree.
    fn copy(
        &mut self,
        (from, to): (PathBuf, PathBuf),
        image: Option<&Image>,
        hidden: &dyn Fn(&Path) -> bool,
    ) -> io::Result<()> {
        let (mut pending, mut copies) = (vec![(from, to)], BTreeMap::new());
        while let Some((from, to)) = pending.pop() {
            let file = fs::symlink_metadata(&from)?;
            if file.is_dir() {
                fs::create_dir_all(&to)?;
                let pair = |entry: &PathBuf| (entry.clone(), to.join(entry.file_name().unwrap_or_default()));
                pending.extend(sorted_entries(&from)?.iter().filter(|entry| !hidden(entry)).map(pair));
            } else if let Some(copy) = copies.get(&file.ino()) {
                fs::hard_link(copy, &to)?;
            } else if file.is_file() {
                io::copy(&mut File::open(&from)?, &mut File::create_new(&to)?)?;
                copies.extend((image.is_some() && file.nlink() > 1).then(|| (file.ino(), to.clone())));
            } else if file.is_symlink() {
                symlink(fs::read_link(&from)?, &to)?;
            } else {
                continue;
            }
            if !file.is_symlink() {
                set_mode(&to, if image.is_some() { file.mode() } else { checkout_mode(file.mode()) })?;
            }
            if let Some(original) = image.and_then(|image| image.files.get(&file.ino())) {
                self.inodes.insert((self.root.device, fs::symlink_metadata(&to)?.ino()), original.inode());
            }
        }
        Ok(())
    }
}

/// Resolves the host's path of a mount.
pub(super) fn host_source(source: &Path) -> io::Result<PathBuf> {
    match source.canonicalize() {
        Ok(path) if path.is_dir() || path.is_file() => Ok(path),
        Ok(_) => Err(io::Error::other(format!("{} is neither a regular file nor a directory", source.display()))),
        Err(error) => Err(io::Error::other(format!("{}: {error}", source.display()))),
    }
}

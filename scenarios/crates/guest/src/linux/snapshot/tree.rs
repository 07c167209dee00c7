//! The files of one file system. A restore changes only those that differ.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use nix::fcntl::{FallocateFlags, fallocate};
use nix::libc;
use nix::sys::stat::{Mode, SFlag, mknod};

use super::unsupported;
use crate::Error;
use crate::linux::data_directory::{each_page, open, with_access};
use crate::linux::kernel::Kernel;
use crate::linux::sandbox::root::{Overlay, image_inode, project_id};
use crate::linux::tracing::identity::{self, Identity};
use crate::linux::x86_64::vdso;
use crate::model::disk::{Id, PAGE};
use crate::model::metadata::Key;

/// The content of a regular file, without its holes.
pub(super) struct Pages {
    len: u64,
    by_offset: BTreeMap<u64, Vec<u8>>,
}

impl Pages {
    pub(super) fn read(file: &File) -> io::Result<Pages> {
        let mut by_offset = BTreeMap::new();
        each_page(file, |offset, page| drop(by_offset.insert(offset, page.to_vec())))?;
        Ok(Pages { len: file.metadata()?.len(), by_offset })
    }

    pub(super) fn bytes(&self) -> u64 {
        self.by_offset.len() as u64 * PAGE
    }

    /// Rewrites the pages that differ. An executable that is in use cannot be opened for writing,
    /// so that happens only if necessary.
    pub(super) fn restore(&self, file: &File, writer: &dyn Fn() -> io::Result<File>) -> io::Result<()> {
        if file.metadata()?.len() != self.len {
            writer()?.set_len(self.len)?;
        }
        let mut differing: BTreeSet<u64> = self.by_offset.keys().copied().collect();
        each_page(file, |offset, page| {
            if self.by_offset.get(&offset).is_some_and(|saved| saved == page) {
                differing.remove(&offset);
            } else {
                differing.insert(offset);
            }
        })?;
        if differing.is_empty() {
            return Ok(());
        }
        let (file, punch) = (writer()?, FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE);
        differing.into_iter().try_for_each(|offset| match self.by_offset.get(&offset) {
            Some(page) => file.write_all_at(page, offset),
            None => Ok(fallocate(&file, punch, offset as i64, PAGE as i64)?),
        })
    }
}

enum Body {
    Directory,
    File(Pages),
    Symlink(PathBuf),
    /// A FIFO or a socket.
    Special,
}

pub(super) struct Entry {
    id: Id,
    /// The type and the permissions.
    mode: u32,
    body: Body,
}

fn change_mode(path: &Path, old: u32, new: u32) -> io::Result<()> {
    if old == new { Ok(()) } else { fs::set_permissions(path, Permissions::from_mode(new & 0o7777)) }
}

impl Entry {
    pub(super) fn read(path: &Path, file: &Metadata) -> io::Result<Entry> {
        let body = match file.mode() & libc::S_IFMT {
            libc::S_IFDIR => Body::Directory,
            libc::S_IFREG => Body::File(Pages::read(&open(path, file)?)?),
            libc::S_IFLNK => Body::Symlink(fs::read_link(path)?),
            _ => Body::Special,
        };
        Ok(Entry { id: file.id(), mode: file.mode(), body })
    }

    pub(super) fn bytes(&self) -> u64 {
        if let Body::File(pages) = &self.body { pages.bytes() } else { 0 }
    }

    /// Returns the mode that it has during a restore, so that the supervisor can access it.
    fn open_mode(&self) -> u32 {
        self.mode | if matches!(self.body, Body::Directory) { 0o700 } else { 0o600 }
    }

    pub(super) fn create(&self, path: &Path) -> io::Result<()> {
        match &self.body {
            Body::Directory => fs::create_dir(path)?,
            Body::Symlink(target) => symlink(target, path)?,
            _ => mknod(path, SFlag::from_bits_truncate(self.mode & libc::S_IFMT), Mode::empty(), 0)?,
        }
        self.fill(path, &fs::symlink_metadata(path)?)
    }

    /// Gives a new file the saved id and content.
    pub(super) fn fill(&self, path: &Path, file: &Metadata) -> io::Result<()> {
        identity::assign(file, self.id);
        self.update(path, file.mode())
    }

    fn update(&self, path: &Path, mode: u32) -> io::Result<()> {
        change_mode(path, mode, self.open_mode())?;
        let Body::File(pages) = &self.body else { return Ok(()) };
        pages.restore(&File::open(path)?, &|| File::options().write(true).open(path))
    }

    /// Sets the saved mode, at the end of a restore.
    pub(super) fn restrict(&self, path: &Path) -> io::Result<()> {
        change_mode(path, self.open_mode(), self.mode)
    }
}

pub(super) struct Tree {
    root: PathBuf,
    pub(super) device: u64,
    /// Only the entries of the upper layer are saved.
    layers: Option<Rc<Overlay>>,
    /// The lower layer, if that is the project or the home directory.
    project: Option<PathBuf>,
    /// By relative path. `None` stands for a file of the image that has been deleted.
    entries: BTreeMap<PathBuf, Option<Entry>>,
}

impl Tree {
    /// Saves the file systems of machines. Those that they share are saved once.
    pub(super) fn save_all(kernels: &[Kernel]) -> io::Result<Vec<Tree>> {
        let mut trees: Vec<Tree> = Vec::new();
        for kernel in kernels {
            let rest = kernel.sandbox.host_path(if kernel.config.container.image.is_some() { "/dev" } else { "/" });
            let plain = kernel.root.private_roots().chain([rest]).map(|root| (root, None));
            let overlays = kernel.root.overlays.iter().map(|one| (one.merged.path(), Some(Rc::clone(one))));
            // The shared volumes come last, because they may be among the overlays.
            let shared = kernel.root.shared.iter().map(|store| (store.borrow().root.path(), None));
            for (root, layers) in plain.chain(overlays).chain(shared) {
                let top = fs::metadata(&root)?;
                if trees.iter().all(|known| known.device != top.dev()) {
                    let is_project = [kernel.root.project_device, kernel.root.home_device].contains(&Some(top.dev()));
                    let project = layers.as_ref().filter(|_| is_project).map(|layers| layers.lowers[0].clone());
                    let mut tree = Tree { root, device: top.dev(), layers, project, entries: BTreeMap::new() };
                    tree.add(Path::new(""), Some(top))?;
                    trees.push(tree);
                }
            }
        }
        Ok(trees)
    }

    /// Lists a directory, without mount points and the clock page.
    fn children(&self, directory: &Path) -> io::Result<Vec<(PathBuf, Option<Metadata>)>> {
        let mut children = Vec::new();
        for entry in fs::read_dir(
            self.layers.as_ref().map_or_else(|| self.root.clone(), |layers| layers.upper.path()).join(directory),
        )? {
            let entry = entry?;
            let name = directory.join(entry.file_name());
            let file = match self.layers {
                Some(_) => fs::symlink_metadata(self.root.join(&name)).ok(),
                None => Some(entry.metadata()?),
            };
            if file.as_ref().is_none_or(|file| file.dev() == self.device) && name.as_os_str() != &vdso::PATH[1..] {
                children.push((name, file));
            }
        }
        Ok(children)
    }

    fn add(&mut self, name: &Path, file: Option<Metadata>) -> io::Result<()> {
        let path = self.root.join(name);
        self.entries.insert(name.to_owned(), file.as_ref().map(|file| Entry::read(&path, file)).transpose()?);
        let Some(directory) = file.filter(Metadata::is_dir) else { return Ok(()) };
        with_access(&path, &directory, || {
            self.children(name)?.into_iter().try_for_each(|(name, file)| self.add(&name, file))
        })
    }

    fn files(&self) -> impl DoubleEndedIterator<Item = (&Path, &Entry)> {
        self.entries.iter().filter_map(|(name, entry)| Some((name.as_path(), entry.as_ref()?)))
    }

    pub(super) fn bytes(&self) -> u64 {
        self.files().map(|(_, entry)| entry.bytes()).sum()
    }

    /// Returns a path by which the supervisor reaches a saved file.
    pub(super) fn find(&self, (device, id): Key) -> Option<PathBuf> {
        self.files().find(|(_, entry)| device == self.device && entry.id == id).map(|(name, _)| self.root.join(name))
    }

    /// Undoes the first change to a file of the project, such as a runner's report. Overlayfs
    /// cannot uncover the original, so a copy takes over its id. Returns whether that is possible.
    fn revert(&self, name: &Path, original: &Metadata) -> io::Result<bool> {
        let (Some(project), Some(id), Some(parent)) = (&self.project, project_id(original.ino()), name.parent()) else {
            return Ok(false);
        };
        // A directory that was deleted and created again hides the original.
        let was_visible = parent == Path::new("") || image_inode(fs::metadata(self.root.join(parent))?.id()).is_some();
        if !was_visible || !original.is_file() || original.nlink() > 1 {
            return Ok(false);
        }
        let path = self.root.join(name);
        if path.symlink_metadata().is_ok() {
            fs::remove_file(&path)?;
        }
        fs::copy(project.join(name), &path)?;
        identity::assign(&fs::symlink_metadata(&path)?, id);
        self.restore_time(name).map(|()| true)
    }

    /// Guests see the real modification time of a project's file until they change it.
    fn restore_time(&self, name: &Path) -> io::Result<()> {
        let original = self.project.as_ref().and_then(|project| project.join(name).symlink_metadata().ok());
        let Some(original) = original else { return Ok(()) };
        let copy = File::open(self.root.join(name))?;
        // A time in the first second is the mark of a mapped file.
        if copy.metadata()?.mtime() == 0 { Ok(()) } else { copy.set_modified(original.modified()?) }
    }

    /// Removes all files that are not at their saved place, and notes the modes of the others.
    fn prune(
        &self,
        name: &Path,
        file: Option<Metadata>,
        may_stay: bool,
        kept: &mut BTreeMap<PathBuf, u32>,
    ) -> Result<(), Error> {
        let (path, saved) = (self.root.join(name), self.entries.get(name));
        let saved_id = saved.map(|entry| entry.as_ref().map(|entry| entry.id));
        let mut stays = may_stay && saved_id == Some(file.as_ref().map(Identity::id));
        if !stays
            && let Some(original) = self
                .layers
                .iter()
                .flat_map(|layers| &layers.lowers)
                .find_map(|lower| lower.join(name).symlink_metadata().ok())
        {
            // A directory is copied up whenever one of its entries changes.
            stays = file.as_ref().is_some_and(|file| {
                file.is_dir() && image_inode(file.id()) == Some(original.ino()) && file.mode() == original.mode()
            });
            if saved.is_none() && !file.as_ref().is_some_and(Metadata::is_dir) && self.revert(name, &original)? {
                return Ok(());
            }
            if !stays && (saved.is_none() || original.is_dir()) {
                let name = name.display();
                return unsupported(&format!("`{name}` of the image or the project, which a run has changed"));
            }
        }
        let Some(file) = file else { return Ok(()) };
        let mode = file.mode() | if file.is_dir() { 0o700 } else { 0 };
        if file.is_dir() {
            change_mode(&path, file.mode(), mode)?;
            self.children(name)?.into_iter().try_for_each(|(name, file)| self.prune(&name, file, stays, kept))?;
        }
        match (stays, file.is_dir()) {
            (true, _) => drop(kept.insert(name.to_owned(), mode)),
            (false, true) => fs::remove_dir(path)?,
            (false, false) => fs::remove_file(path)?,
        }
        Ok(())
    }

    /// Restores all files, but leaves them accessible. [`Tree::restrict`] must follow.
    pub(super) fn restore(&self) -> Result<(), Error> {
        let (mut kept, mut present) = (BTreeMap::new(), BTreeMap::new());
        self.prune(Path::new(""), Some(fs::metadata(&self.root)?), true, &mut kept)?;
        let (old, new): (Vec<_>, Vec<_>) = self.files().partition(|(name, _)| kept.contains_key(*name));
        for (name, entry) in old.into_iter().chain(new) {
            let path = self.root.join(name);
            match (kept.get(name), present.insert(entry.id, name)) {
                (Some(&mode), _) => entry.update(&path, mode)?,
                (None, Some(other)) => fs::hard_link(self.root.join(other), path)?,
                (None, None) => entry.create(&path)?,
            }
            if matches!(entry.body, Body::File(_)) && image_inode(entry.id).is_some() {
                self.restore_time(name)?;
            }
        }
        Ok(())
    }

    pub(super) fn restrict(&self) -> io::Result<()> {
        self.files().rev().try_for_each(|(name, entry)| entry.restrict(&self.root.join(name)))
    }
}

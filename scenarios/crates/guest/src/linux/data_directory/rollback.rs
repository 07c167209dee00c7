//! Applies a power loss or a corruption to adopted files.
//!
//! Unlike a machine's own volumes, these file systems are changed in place: the model has only a
//! part of their files, and other machines keep using a shared one.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use nix::sys::stat::{Mode, SFlag, mknod};
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::Ppm;
use shaketable_sim::faults::DiskAfterCrash;
use shaketable_sim::node::hosted::PowerLoss;

use super::DataDirectory;
use super::adoption::FIRST_ID;
use crate::linux::sandbox::root::{DirectoryChange, HOST, Overlay, Root, sorted_entries};
use crate::linux::tracing::identity::Identity;
use crate::model::disk::{Entry, Id, Inode, Kind, Unsynced};
use crate::model::metadata::{Key, accessible_mode};

/// The old and the new key of each file that had to be recreated.
type Replaced = Vec<(Key, Key)>;

/// The real files of one file system that have an id.
struct Tree {
    root: PathBuf,
    overlay: Option<Rc<Overlay>>,
    /// One path of each, without symbolic links below `root`.
    paths: BTreeMap<Id, PathBuf>,
    /// The files that have been recreated or linked, each after an earlier inode of the same file.
    replaced: Replaced,
}

/// Gives an empty file its content, and any file but a symbolic link its mode.
fn fill(path: &Path, inode: &Inode) -> io::Result<()> {
    if matches!(inode.kind, Kind::Symlink(_)) {
        return Ok(());
    }
    if inode.kind == Kind::File {
        let file = File::create(path)?;
        inode.cached.extents().try_for_each(|(offset, page)| file.write_all_at(page, offset))?;
        file.set_len(inode.cached.len())?;
    }
    fs::set_permissions(path, Permissions::from_mode(accessible_mode(inode.mode, inode.kind == Kind::Directory)))
}

impl Tree {
    /// Finds the files below `root`. Of an overlay, it lists only the upper layer.
    fn find(data: &DataDirectory, root: PathBuf, overlay: Option<Rc<Overlay>>) -> io::Result<Tree> {
        let listed = overlay.as_ref().map_or_else(|| root.clone(), |overlay| overlay.upper.path());
        let device = fs::metadata(&root)?.dev();
        let mut paths = BTreeMap::new();
        let mut pending = vec![PathBuf::from(".")];
        while let Some(name) = pending.pop() {
            let path = root.join(&name);
            // This skips whiteouts and mount points.
            let Some(file) = fs::symlink_metadata(&path).ok().filter(|file| file.dev() == device) else { continue };
            paths.extend(data.known_id(file.key()).map(|id| (id, path)));
            if file.is_dir() && name != Path::new(".").join(&HOST[1..]) {
                let children = sorted_entries(&listed.join(&name))?;
                pending.extend(children.iter().filter_map(|child| Some(name.join(child.file_name()?))));
            }
        }
        Ok(Tree { root, overlay, paths, replaced: Vec::new() })
    }

    fn relative<'a>(&self, path: &'a Path) -> &'a Path {
        path.strip_prefix(&self.root).unwrap_or(path)
    }

    /// Completes a change that has failed, if the host's overlayfs is the reason.
    fn emulate(&self, change: DirectoryChange<'_>, error: io::Error) -> io::Result<()> {
        match self.overlay.as_ref().zip(error.raw_os_error()) {
            Some((overlay, errno)) if overlay.must_emulate(change, errno) => overlay.emulate(change),
            _ => Err(error),
        }
    }

    fn create(&self, path: &Path, inode: &Inode) -> io::Result<()> {
        let change = DirectoryChange::Create(self.relative(path), 0o700);
        match &inode.kind {
            Kind::File => drop(File::create_new(path)?),
            Kind::Directory => fs::create_dir(path).or_else(|error| self.emulate(change, error))?,
            Kind::Symlink(target) => symlink(OsStr::from_bytes(target), path)?,
            Kind::Special(kind) => mknod(path, SFlag::from_bits_truncate(*kind), Mode::empty(), 0)?,
        }
        fill(path, inode)
    }

    fn path_of(&self, (directory, name): &Entry) -> Option<PathBuf> {
        Some(self.paths.get(directory)?.join(OsStr::from_bytes(name)))
    }

    fn rename(&mut self, id: Id, from: &Path, to: &Path) -> io::Result<()> {
        let change = DirectoryChange::Rename(self.relative(from), self.relative(to));
        fs::rename(from, to).or_else(|error| self.emulate(change, error))?;
        if fs::symlink_metadata(to)?.is_dir() {
            for path in self.paths.values_mut() {
                if let Ok(rest) = path.strip_prefix(from) {
                    *path = to.join(rest);
                }
            }
        }
        self.paths.insert(id, to.to_owned());
        Ok(())
    }

    fn rewrite(&self, data: &mut DataDirectory, inodes: &BTreeSet<Id>) -> io::Result<()> {
        let present = || inodes.iter().filter_map(|id| Some((*id, self.paths.get(id)?)));
        // All are emptied first, so that a nearly full file system has room.
        for (id, path) in present() {
            if data.disk.inode(id).is_some_and(|inode| inode.kind == Kind::File) {
                File::create(path)?;
            }
        }
        present().try_for_each(|(id, path)| data.disk.inode(id).map_or(Ok(()), |inode| fill(path, inode)))
    }

    /// Gives entries their durable targets. Renames can form cycles, so every misplaced file first
    /// moves to a stash.
    fn relink(&mut self, data: &mut DataDirectory, entries: &BTreeSet<Entry>) -> io::Result<()> {
        let mut stash = self.root.join(".lost");
        while stash.symlink_metadata().is_ok()
            || entries.iter().any(|entry| stash.ends_with(OsStr::from_bytes(&entry.1)))
        {
            stash.as_mut_os_string().push("~");
        }
        fs::create_dir(&stash)?;
        let mut vacant = Vec::new();
        for (index, entry) in entries.iter().enumerate() {
            let target = data.disk.durable_target(entry);
            if let Some(path) = self.path_of(entry)
                && let Ok(file) = fs::symlink_metadata(&path)
            {
                let id = data.id(&file);
                if target == Some(id) {
                    continue;
                }
                self.rename(id, &path, &stash.join(index.to_string()))?;
            }
            vacant.extend(target.map(|id| (entry, id)));
        }
        // A deleted directory must return before its entries can.
        while let Some((index, path)) =
            vacant.iter().enumerate().find_map(|(index, (entry, _))| Some((index, self.path_of(entry)?)))
        {
            self.place(data, vacant.swap_remove(index).1, &path, &stash)?;
        }
        fs::remove_dir_all(stash)
    }

    fn place(&mut self, data: &mut DataDirectory, id: Id, path: &Path, stash: &Path) -> io::Result<()> {
        match (self.paths.get(&id).cloned(), data.disk.inode(id)) {
            (Some(from), _) if from.parent() == Some(stash) => return self.rename(id, &from, path),
            (Some(from), _) if fs::symlink_metadata(&from)?.is_dir() => return Ok(()),
            (Some(from), _) => fs::hard_link(from, path)?,
            (None, Some(inode)) => self.create(path, inode)?,
            (None, None) => return Ok(()),
        }
        let file = fs::symlink_metadata(path)?;
        self.replaced.extend(data.latest_key(id).map(|old| (old, file.key())));
        data.alias(&file, id);
        self.paths.insert(id, path.to_owned());
        Ok(())
    }
}

impl DataDirectory {
    fn adopted_trees(&self, root: &Root) -> io::Result<Vec<Tree>> {
        let mut trees = Vec::new();
        for overlay in root.overlays.iter().filter(|overlay| self.adopts(overlay.merged.device)) {
            trees.push(Tree::find(self, overlay.merged.path(), Some(Rc::clone(overlay)))?);
        }
        if let Some(shared) = root.shared.as_ref().filter(|_| {
            self.shared_device().is_some_and(|device| root.overlays.iter().all(|one| one.merged.device != device))
        }) {
            trees.push(Tree::find(self, shared.borrow().root.path(), None)?);
        }
        Ok(trees)
    }

    /// Lets the model lose power, and updates the adopted files. No process may be running.
    /// Also returns the files that it has replaced in each file system.
    pub(in crate::linux) fn drop_unsynced(
        &mut self,
        root: &Root,
        keep: DiskAfterCrash,
        rng: &mut Stream,
    ) -> io::Result<(PowerLoss, Vec<Replaced>)> {
        // The host's kernel opens executables and their interpreters without a claim.
        self.release_open_files();
        let Unsynced { inodes, entries } = self.disk.unsynced(FIRST_ID);
        let loss = self.disk.lose_power(keep, rng);
        let mut replaced = Vec::new();
        if loss.count > 0 && !(inodes.is_empty() && entries.is_empty()) {
            for mut tree in self.adopted_trees(root)? {
                tree.rewrite(self, &inodes)?;
                tree.relink(self, &entries)?;
                replaced.push(tree.replaced);
            }
        }
        Ok((PowerLoss { unreached: self.adoption.unreached.take(), ..loss }, replaced))
    }

    /// Damages a sector in the model, and in the real file if that is adopted. The model must have
    /// just been [persisted](DataDirectory::persist).
    pub(in crate::linux) fn damage_sector(
        &mut self,
        root: &Root,
        place: Ppm,
        by_file: bool,
        misdirected: bool,
    ) -> io::Result<Option<String>> {
        self.apply_claims();
        self.release_open_files();
        let trees = self.adopted_trees(root)?;
        for (id, path) in trees.iter().flat_map(|tree| &tree.paths) {
            if self.adoption.owned.contains(id) {
                let name = guest_path(root, path);
                self.adopt(path, &fs::symlink_metadata(path)?, &|| name.display().to_string())?;
            }
        }
        let damage = self.disk.corrupt(|last| place.of(last), by_file, misdirected);
        let Some((id, description)) = damage else { return Ok(None) };
        trees.iter().try_for_each(|tree| tree.rewrite(self, &BTreeSet::from([id])))?;
        Ok(Some(description))
    }
}

/// Returns the name in reports for a path of a [`Tree`].
fn guest_path(root: &Root, path: &Path) -> PathBuf {
    let volumes = root.shared.iter().flat_map(|shared| shared.borrow().directories.clone());
    let layered = root.layered.iter().flat_map(|store| store.directories.clone());
    let mount_point = |device| if root.project_device == Some(device) { crate::SCENARIO } else { "/" };
    let others = root.overlays.iter().map(|one| (mount_point(one.merged.device).into(), one.merged.path()));
    let mut roots = volumes.chain(layered).chain(others);
    roots.find_map(|(guest, host)| Some(guest.join(path.strip_prefix(host).ok()?))).unwrap_or_default()
}

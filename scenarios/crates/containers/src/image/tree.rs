//! The merged file tree of an image.
//!
//! Paths are resolved in memory, and contents wait in numbered files. The host's kernel thus never
//! follows a link of the image, and nothing can be written outside the destination.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read};
use std::ops::Bound;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use super::eviction::Usage;
use super::{Attributes, Budget, Context, Error, below, platform};

/// The limit of Linux on the symbolic links in one lookup.
const MAX_LINKS: usize = 40;

/// The latest modification time that every file system can store.
const MAX_MTIME: u64 = i32::MAX as u64;

/// The unit in which file systems usually allocate space.
const BLOCK: u64 = 4096;

const IMPLIED_DIRECTORY: Node =
    Node { kind: Kind::Directory, attributes: Attributes { uid: 0, gid: 0, mode: 0o755 }, mtime: 0 };

#[derive(Clone, PartialEq)]
pub(super) enum Kind {
    Directory,
    /// A regular file, with the number of its content.
    File(u64),
    Symlink(PathBuf),
    /// A hard link, which [`Tree::insert`] replaces with its target.
    Link(PathBuf),
    /// A device, a FIFO or a socket. It hides a file of a lower layer, but is not created.
    Special,
}

#[derive(Clone)]
pub(super) struct Node {
    pub(super) kind: Kind,
    pub(super) attributes: Attributes,
    pub(super) mtime: u64,
}

impl Node {
    /// The mode on the host: accessible to the owner, and without set-id bits on files.
    fn disk_mode(&self) -> u32 {
        let mode = self.attributes.mode & if self.kind == Kind::Directory { 0o3777 } else { 0o1777 };
        mode | if self.kind == Kind::Directory || mode & 0o111 != 0 { 0o700 } else { 0o600 }
    }

    fn set_metadata(&self, path: &Path) -> io::Result<()> {
        platform::set_mode(path, self.disk_mode())?;
        File::open(path)?.set_modified(UNIX_EPOCH + Duration::from_secs(self.mtime.min(MAX_MTIME)))
    }
}

/// Returns an absolute path without `..` and symbolic links, or `None` if links form a loop.
/// `read_link` returns the target of a link. The path need not exist, and `..` stops at the root.
pub fn resolve(path: &Path, read_link: &dyn Fn(&Path) -> Option<PathBuf>) -> Option<PathBuf> {
    let mut pending: Vec<OsString> = path.iter().rev().map(OsString::from).collect();
    let (mut resolved, mut links) = (PathBuf::from("/"), MAX_LINKS);
    while let Some(name) = pending.pop() {
        if name == ".." {
            resolved.pop();
        } else if name != "." {
            resolved.push(name);
            if let Some(target) = read_link(&resolved) {
                links = links.checked_sub(1)?;
                resolved.pop();
                pending.extend(target.iter().rev().map(OsString::from));
            }
        }
    }
    Some(resolved)
}

/// Enforces the limits on the number of files and on their names.
pub(super) struct Census {
    entries: Budget,
    names: Budget,
}

impl Census {
    pub(super) fn new() -> Census {
        Census { entries: Budget::ENTRIES, names: Budget::NAMES }
    }

    pub(super) fn count(&mut self, path: &Path, link: Option<&Path>) -> io::Result<()> {
        for len in link.into_iter().chain([path]).map(|path| path.as_os_str().len() as u64) {
            Budget::PATH.check(len)?;
            self.names.spend(len)?;
        }
        self.entries.spend(1)
    }
}

pub(super) struct Tree {
    /// Each key is absolute and normalized, and its parent is a directory in this map.
    nodes: BTreeMap<PathBuf, Node>,
    contents: PathBuf,
    /// The directory with the files of each layer, which are numbered in its order.
    pool: PathBuf,
    /// The hash of each layer, by the number of its first content.
    layers: BTreeMap<u64, String>,
    pub(super) usage: Usage,
    files: u64,
    bytes: Budget,
    census: Census,
}

impl Tree {
    /// Creates an empty tree, which keeps the contents of its files in `contents`.
    pub(super) fn new(contents: &Path, pool: PathBuf) -> Tree {
        Tree {
            nodes: BTreeMap::from([("/".into(), IMPLIED_DIRECTORY)]),
            contents: contents.to_owned(),
            pool,
            layers: BTreeMap::new(),
            files: 0,
            bytes: Budget::BYTES,
            census: Census::new(),
            usage: Usage::default(),
        }
    }

    /// Shares the following files with other images. The caller must verify the layer's hash.
    pub(super) fn begin_layer(&mut self, hash: &str) {
        self.layers.insert(self.files + 1, hash.to_owned());
        self.usage.shared.insert(hash.to_owned(), 0);
    }

    /// Returns the place of a content in the pool, if it comes from a layer.
    fn pooled(&self, number: u64) -> Option<PathBuf> {
        let (first, hash) = self.layers.range(..=number).next_back()?;
        Some(self.pool.join(hash).join((number - first).to_string()))
    }

    /// Stores the content of a file, unless the pool has it.
    pub(super) fn store(&mut self, content: &mut dyn Read, size: u64) -> Result<Kind, Error> {
        self.bytes.spend(size)?;
        self.files += 1;
        let layer = self.layers.last_key_value().and_then(|(_, hash)| self.usage.shared.get_mut(hash));
        *layer.unwrap_or(&mut self.usage.own) += size.next_multiple_of(BLOCK);
        let copied = if self.pooled(self.files).is_some_and(|file| file.exists()) {
            io::copy(&mut content.take(size), &mut io::sink())?
        } else {
            io::copy(&mut content.take(size), &mut File::create_new(self.contents.join(self.files.to_string()))?)?
        };
        if copied < size {
            return Err(Error::new("the file is truncated"));
        }
        Ok(Kind::File(self.files))
    }

    /// Gives a content its first name. The pool keeps its own link even for a single image, because
    /// overlayfs treats a file with one link differently, and that must not change during a run.
    fn place(&self, number: u64, place: &Path) -> io::Result<()> {
        let content = self.contents.join(number.to_string());
        let Some(pooled) = self.pooled(number) else {
            return fs::hard_link(&content, place).and_then(|()| fs::remove_file(content));
        };
        if !pooled.exists() {
            fs::rename(content, &pooled)?;
        }
        fs::hard_link(pooled, place)
    }

    /// Resolves the symbolic links in the parent of a path.
    fn locate(&self, path: &Path) -> Result<PathBuf, Error> {
        let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { return Ok("/".into()) };
        if let Some((parent, Node { kind: Kind::Directory, .. })) = self.nodes.get_key_value(parent) {
            return Ok(parent.join(name));
        }
        let read_link = |path: &Path| match &self.nodes.get(path)?.kind {
            Kind::Symlink(target) => Some(target.clone()),
            _ => None,
        };
        Ok(resolve(parent, &read_link).ok_or_else(|| Error::new("too many levels of symbolic links"))?.join(name))
    }

    /// Adds or replaces a file. A directory that replaces a directory keeps its entries.
    pub(super) fn insert(&mut self, path: &Path, mut node: Node) -> Result<(), Error> {
        let path = self.locate(path)?;
        if let Kind::Link(target) = &node.kind {
            let file = self.nodes.get(&self.locate(target)?).filter(|file| file.kind != Kind::Directory);
            let missing =
                || Error::new(format!("the hard link's target {} is not a file of the image", target.display()));
            node = file.ok_or_else(missing)?.clone();
        }
        self.census.count(&path, if let Kind::Symlink(target) = &node.kind { Some(target) } else { None })?;
        for parent in path.ancestors().skip(1) {
            match self.nodes.get(parent) {
                Some(Node { kind: Kind::Directory, .. }) => break,
                Some(_) => return Err(Error::new(format!("{} is not a directory", parent.display()))),
                None => self.census.count(parent, None)?,
            }
            self.nodes.insert(parent.to_owned(), IMPLIED_DIRECTORY);
        }
        if node.kind == Kind::Directory {
            self.usage.own += BLOCK;
        } else {
            path.parent().ok_or_else(|| Error::new("the root is not a directory"))?;
            self.clear(&path);
        }
        self.nodes.insert(path, node);
        Ok(())
    }

    /// Removes everything in a directory.
    pub(super) fn clear(&mut self, directory: &Path) {
        let later = self.nodes.range::<Path, _>((Bound::Excluded(directory), Bound::Unbounded)).map(|(path, _)| path);
        for path in later.take_while(|path| path.starts_with(directory)).cloned().collect::<Vec<_>>() {
            self.nodes.remove(&path);
        }
    }

    /// Removes a file or a directory other than the root.
    pub(super) fn remove(&mut self, path: &Path) {
        self.clear(path);
        self.nodes.remove(path);
    }

    /// Creates the directory `root`. Returns the attributes that its files do not show.
    pub(super) fn write(self, root: &Path) -> Result<BTreeMap<PathBuf, Attributes>, Error> {
        let mut moved: BTreeMap<u64, &Path> = BTreeMap::new();
        for (path, node) in &self.nodes {
            let place = below(root, path);
            let created = match &node.kind {
                Kind::Directory => fs::create_dir(&place).and_then(|()| platform::set_mode(&place, 0o700)),
                // Unlike a rename, a link fails if the host folds two names into one.
                Kind::File(number) => match moved.insert(*number, path) {
                    Some(earlier) => fs::hard_link(below(root, earlier), &place),
                    None => self.place(*number, &place),
                },
                Kind::Symlink(target) => platform::symlink(target, &place),
                Kind::Link(_) | Kind::Special => Ok(()),
            };
            created.at(path.display())?;
        }
        let mut attributes = BTreeMap::new();
        for (path, node) in self.nodes.into_iter().filter(|(_, node)| node.kind != Kind::Special) {
            if matches!(node.kind, Kind::Directory | Kind::File(_)) {
                node.set_metadata(&below(root, &path)).at(path.display())?;
            }
            if node.attributes != (Attributes { uid: 0, gid: 0, mode: node.disk_mode() }) {
                attributes.insert(path, node.attributes);
            }
        }
        Ok(attributes)
    }
}

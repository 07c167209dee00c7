//! Copies the source of a large bind mount into the cache, once for each version.
//!
//! The directory itself cannot be the lower layer of an overlay: it may change during a run, its
//! files may have other owners, and some of them must be omitted.

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use super::stream::{Hashed, hex};
use super::tree::{Census, Kind, Node, Tree};
use super::{Attributes, Budget, Cache, Config, Context, Error, Image, platform};

/// Up to these sizes, a copy for each run is cheap, and has none of the limits of an overlay.
const SMALL_FILES: usize = 1000;
const SMALL_BYTES: u64 = 32 << 20;

/// The files in a directory of the host.
pub struct BindSource {
    root: PathBuf,
    /// By relative path.
    files: BTreeMap<PathBuf, Metadata>,
    /// The files and directories that the user may not read, sorted. They are omitted.
    pub unreadable: Vec<PathBuf>,
}

/// Returns the metadata and the entries of a file, if the user can read it.
fn examine(path: &Path) -> io::Result<(Metadata, Vec<PathBuf>)> {
    let file = fs::symlink_metadata(path)?;
    if file.is_dir() {
        let entries = fs::read_dir(path)?.map(|entry| Ok(entry?.path()));
        return Ok((file, entries.collect::<io::Result<_>>()?));
    } else if file.is_file() {
        File::open(path)?;
    }
    Ok((file, Vec::new()))
}

impl BindSource {
    /// Lists the directories, regular files and symbolic links in `root`.
    ///
    /// # Errors
    /// If it has more files than an image may, or a read fails for another reason than permissions.
    pub fn list(root: &Path, is_hidden: &dyn Fn(&Path) -> bool) -> Result<BindSource, Error> {
        let mut source = BindSource { root: root.to_owned(), files: BTreeMap::new(), unreadable: Vec::new() };
        let mut census = Census::new();
        let mut pending = vec![root.to_owned()];
        while let Some(path) = pending.pop() {
            census.count(&path, None)?;
            match examine(&path) {
                Ok((file, entries)) if file.is_dir() || file.is_file() || file.is_symlink() => {
                    pending.extend(entries.into_iter().filter(|entry| !is_hidden(entry)));
                    source.files.insert(path.strip_prefix(root).unwrap_or(&path).to_owned(), file);
                }
                Err(error) if error.kind() == ErrorKind::PermissionDenied => source.unreadable.push(path),
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error).at(path.display()),
                _ => {}
            }
        }
        source.unreadable.sort();
        Ok(source)
    }

    fn bytes(&self) -> u64 {
        self.files.values().filter(|file| file.is_file()).map(Metadata::len).fold(0, u64::saturating_add)
    }

    /// Returns whether a copy for each run would be slow.
    pub fn is_large(&self) -> bool {
        self.files.len() > SMALL_FILES || self.bytes() > SMALL_BYTES
    }

    /// Returns an image that has the files in its directory `name`. `mode` converts their modes.
    ///
    /// # Errors
    /// If they are past the limits of an image or are changing, or the cache is not writable.
    pub fn load(&self, name: &str, mode: fn(u32) -> u32, cache: &Cache) -> Result<Image, Error> {
        Budget::BYTES.check(self.bytes())?;
        let key = self.root.join(name);
        let version = self.version();
        let config = Config::default();
        if let Some(image) = cache.recall::<String>(&key, &version).and_then(|digest| cache.get(&digest, &config)) {
            return Ok(image);
        }
        let image = cache.add(&config, &|tree| self.copy(&Path::new("/").join(name), mode, tree))?;
        cache.remember(&key, &version, &image.digest).map(|()| image)
    }

    fn version(&self) -> String {
        let mut version = Sha256::new();
        for (path, file) in &self.files {
            version.update(path.as_os_str().as_encoded_bytes());
            // The times of a directory also change with its hidden entries.
            let state = if file.is_dir() { platform::mode(file).to_string() } else { platform::version(file) };
            version.update(format!("\0{state}\0"));
        }
        hex(version)
    }

    /// Returns the digest of the names, modes and contents.
    fn copy(&self, to: &Path, mode: fn(u32) -> u32, tree: &mut Tree) -> Result<String, Error> {
        let mut digest = Sha256::new();
        for (path, file) in &self.files {
            let source = self.root.join(path);
            let mut content = Sha256::new_with_prefix([file.is_dir(), file.is_symlink()].map(u8::from));
            let kind = if file.is_dir() {
                Kind::Directory
            } else if file.is_symlink() {
                let target = fs::read_link(source)?;
                content.update(target.as_os_str().as_encoded_bytes());
                Kind::Symlink(target)
            } else {
                let mut input = Hashed(File::open(source).at(path.display())?, &mut content);
                tree.store(&mut input, file.len()).at(path.display())?
            };
            let attributes = Attributes { uid: 0, gid: 0, mode: mode(platform::mode(file)) };
            let path = to.join(path);
            digest.update(path.as_os_str().as_encoded_bytes());
            digest.update(format!("\0{:04o}", attributes.mode));
            digest.update(content.finalize());
            tree.insert(&path, Node { kind, attributes, mtime: 0 })?;
        }
        Ok(hex(digest))
    }
}

//! Copies a root directory into the cache. The host's owners and times are not part of the image.

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata};
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use super::stream::{Hashed, hex};
use super::tree::{Census, Kind, Node, Tree};
use super::{Attributes, Budget, Cache, Config, Context, Error, Image, below, platform};

/// Each machine has its own, and a chroot may have the host's mounted.
const SKIPPED: [&str; 3] = ["/dev", "/proc", "/sys"];

pub(super) fn load(root: &Path, cache: &Cache) -> Result<Image, Error> {
    let (files, config) = (list(root)?, Config::default());
    let version = hex(files.values().map(platform::version).fold(Sha256::new(), Sha256::chain_update));
    if let Some(image) = cache.recall::<String>(root, &version).and_then(|digest| cache.get(&digest, &config)) {
        return Ok(image);
    }
    let image = cache.add(&config, &|tree| copy(root, &files, tree))?;
    cache.remember(root, &version, &image.digest).map(|()| image)
}

fn list(root: &Path) -> Result<BTreeMap<PathBuf, Metadata>, Error> {
    let (mut files, mut pending) = (BTreeMap::new(), vec![PathBuf::from("/")]);
    let (mut census, mut bytes) = (Census::new(), Budget::BYTES);
    while let Some(directory) = pending.pop() {
        for entry in fs::read_dir(below(root, &directory)).at(directory.display())? {
            let entry = entry?;
            let path = directory.join(entry.file_name());
            let file = entry.metadata().at(path.display())?;
            census.count(&path, None)?;
            bytes.spend(file.len())?;
            if file.is_dir() && !SKIPPED.iter().any(|skipped| path == Path::new(skipped)) {
                pending.push(path.clone());
            }
            files.insert(path, file);
        }
    }
    Ok(files)
}

/// Returns the digest of the names, modes and contents.
fn copy(root: &Path, files: &BTreeMap<PathBuf, Metadata>, tree: &mut Tree) -> Result<String, Error> {
    let (mut digest, mut inodes) = (Sha256::new(), BTreeMap::new());
    for (path, file) in files {
        let (source, mut content) = (below(root, path), Sha256::new());
        let (letter, kind) = if file.is_dir() {
            ('d', Kind::Directory)
        } else if file.is_symlink() {
            ('l', Kind::Symlink(fs::read_link(source)?))
        } else if !file.is_file() {
            continue;
        } else if let Some(earlier) = inodes.insert(platform::inode(file), path) {
            ('h', Kind::Link(earlier.clone()))
        } else {
            let mut input = Hashed(File::open(source).at(path.display())?, &mut content);
            ('f', tree.store(&mut input, file.len()).at(path.display())?)
        };
        if let Kind::Symlink(target) | Kind::Link(target) = &kind {
            content.update(target.as_os_str().as_encoded_bytes());
        }
        let mode = platform::mode(file);
        digest.update(path.as_os_str().as_encoded_bytes());
        digest.update(format!("\0{letter}{mode:04o}"));
        digest.update(content.finalize());
        tree.insert(path, Node { kind, attributes: Attributes { uid: 0, gid: 0, mode }, mtime: 0 })?;
    }
    Ok(hex(digest))
}

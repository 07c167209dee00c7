//! Verifies the layers of an image, and applies them to a tree.

use std::cell::RefCell;
use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};

use sha2::{Digest, Sha256};
use tar::{Archive, Entry, EntryType};

use super::catalog::{Layer, Listing, hash_of, verify};
use super::platform::path_from_bytes;
use super::store::Store;
use super::stream::{Hashed, Limited, decompress, hex};
use super::tree::{Census, Kind, Node, Tree};
use super::{Attributes, Budget, Cache, Context, Error, Image};

const WHITEOUT: &[u8] = b".wh.";

/// What follows [`WHITEOUT`] in the marker of an opaque directory.
const OPAQUE: &[u8] = b".wh..opq";

/// Some tools omit the padding of the last file, and the end-of-archive marker.
const PADDING: &[u8] = &[0; 1024];

pub(super) fn unpack(store: &Store, listing: &Listing, cache: &Cache) -> Result<Image, Error> {
    let Listing { digest, config, layers, .. } = listing;
    cache.add(config, &|tree| {
        // Another process may have unpacked it while this one waited for the lock.
        if cache.get(digest, config).is_none() {
            apply_all(store, layers, tree)?;
        }
        Ok(digest.clone())
    })
}

fn apply_all(store: &Store, layers: &[Layer], tree: &mut Tree) -> Result<(), Error> {
    let (bytes, mut census) = (RefCell::new(Budget::BYTES), Census::new());
    let mut apply_one = |layer: &Layer| {
        tree.begin_layer(hash_of(&layer.diff_id)?);
        let mut hash = Sha256::new();
        let mut input = Hashed(Limited(decompress(store.read(&layer.file)?)?.0, &bytes), &mut hash);
        apply(&mut input.by_ref().chain(PADDING), tree, &mut census)?;
        io::copy(&mut input, &mut io::sink())?;
        verify(&layer.diff_id, &hex(hash))
    };
    layers.iter().zip(1..).try_for_each(|(layer, number)| apply_one(layer).at(format_args!("layer {number}")))
}

fn apply(input: &mut dyn Read, tree: &mut Tree, census: &mut Census) -> Result<(), Error> {
    // `tar` reads extended headers into memory.
    let allowance = RefCell::new(Budget::HEADER);
    let mut additions = Vec::new();
    for entry in Archive::new(Limited(input, &allowance)).entries()? {
        let mut entry = entry?;
        Budget::BYTES.check(entry.size())?;
        allowance.replace(Budget::BYTES);
        let path = Path::new("/").join(entry.path()?);
        census.count(&path, entry.link_name()?.as_deref())?;
        if let Some(node) = read_entry(&path, &mut entry, tree).at(path.display())? {
            additions.push((path, node));
        }
        io::copy(&mut entry, &mut io::sink())?;
        allowance.replace(Budget::HEADER);
    }
    // Whiteouts affect only lower layers, wherever they are in the archive.
    additions.into_iter().try_for_each(|(path, node)| tree.insert(&path, node).at(path.display()))
}

/// Applies a whiteout, or returns the node to add.
fn read_entry(path: &Path, entry: &mut Entry<'_, impl Read>, tree: &mut Tree) -> Result<Option<Node>, Error> {
    if path.components().any(|part| part == Component::ParentDir) {
        return Err(Error::new("the path contains `..`"));
    }
    match path.file_name().unwrap_or_default().as_encoded_bytes().strip_prefix(WHITEOUT) {
        Some(OPAQUE) => tree.clear(path.parent().unwrap_or(path)),
        Some(b"" | b"." | b"..") => return Err(Error::new("the whiteout does not name a file")),
        Some(name) => tree.remove(&path.with_file_name(path_from_bytes(name))),
        None if entry.header().entry_type().is_pax_global_extensions() => {}
        None => return read_node(entry, tree).map(Some),
    }
    Ok(None)
}

fn read_node(entry: &mut Entry<'_, impl Read>, tree: &mut Tree) -> Result<Node, Error> {
    if entry.pax_extensions()?.into_iter().flatten().flatten().any(|pax| pax.key_bytes().starts_with(b"GNU.sparse.")) {
        return Err(Error::new("sparse files in the PAX format are not supported"));
    }
    let (target, size) = (entry.link_name()?.map(PathBuf::from), entry.size());
    let target = || target.ok_or_else(|| Error::new("the link has no target"));
    let kind = match entry.header().entry_type() {
        EntryType::Directory => Kind::Directory,
        EntryType::Regular if entry.path_bytes().ends_with(b"/") => Kind::Directory,
        EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => tree.store(entry, size)?,
        EntryType::Symlink => Kind::Symlink(target()?),
        EntryType::Link => Kind::Link(Path::new("/").join(target()?)),
        EntryType::Char | EntryType::Block | EntryType::Fifo => Kind::Special,
        other => return Err(Error::new(format!("unsupported tar entry type `{}`", other.as_byte().escape_ascii()))),
    };
    let header = entry.header();
    // Blank numeric fields stand for 0.
    let id =
        |id: io::Result<u64>| u32::try_from(id.unwrap_or(0)).map_err(|_| Error::new("the owner's id is too large"));
    let mode = if matches!(kind, Kind::Symlink(_)) { 0o777 } else { header.mode()? & 0o7777 };
    let attributes = Attributes { uid: id(header.uid())?, gid: id(header.gid())?, mode };
    Ok(Node { kind, attributes, mtime: header.mtime().unwrap_or(0) })
}

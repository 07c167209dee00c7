//! Bounds the size of the cache, by removing the images that were used least recently.
//!
//! Each entry has a file with its sizes. A process that uses the entry holds a shared lock on that
//! file until it ends, and sets its modification time.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

use super::platform;

pub(super) const USAGE: &str = "usage";

/// The directory with the files that images share, by layer.
pub(super) const LAYERS: &str = "layers";

/// The bytes that an entry needs.
#[derive(Default, serde::Deserialize, serde::Serialize)]
pub(super) struct Usage {
    pub(super) own: u64,
    /// By the layer's hash.
    pub(super) shared: BTreeMap<String, u64>,
}

/// Keeps an entry in the cache for the life of this process.
///
/// # Errors
/// If the entry is missing, or has just been removed.
pub(super) fn hold(entry: &Path) -> io::Result<()> {
    static HELD: Mutex<BTreeMap<PathBuf, File>> = Mutex::new(BTreeMap::new());
    let path = entry.join(USAGE);
    let file = File::open(&path)?;
    file.lock_shared()?;
    if platform::inode(&file.metadata()?) != platform::inode(&path.metadata()?) {
        return Err(io::ErrorKind::NotFound.into());
    }
    let mut held = HELD.lock().unwrap_or_else(PoisonError::into_inner);
    if !held.contains_key(&path) {
        // A read-only cache is still usable.
        let _ = file.set_modified(SystemTime::now());
    }
    held.insert(path, file);
    Ok(())
}

/// The entries, from the least recently used.
type Entries = BTreeMap<(SystemTime, PathBuf), Usage>;

fn entries(cache: &Path) -> io::Result<Entries> {
    let read = |entry: fs::DirEntry| {
        let file = entry.path().join(USAGE);
        let used = file.metadata().ok()?.modified().ok()?;
        Some(((used, entry.path()), serde_json::from_slice(&fs::read(file).ok()?).unwrap_or_default()))
    };
    Ok(fs::read_dir(cache)?.flatten().filter_map(read).collect())
}

fn layers(entries: &Entries) -> BTreeMap<&str, u64> {
    entries.values().flat_map(|usage| &usage.shared).map(|(layer, bytes)| (layer.as_str(), *bytes)).collect()
}

fn size(entries: &Entries) -> u64 {
    entries.values().map(|usage| usage.own).chain(layers(entries).into_values()).fold(0, u64::saturating_add)
}

/// Moves unused entries and layers to `trash`. The caller holds the cache's lock.
pub(super) fn evict(cache: &Path, limit: u64, trash: &Path) -> io::Result<()> {
    let discard =
        |path: &Path, kind| fs::rename(path, trash.join(path.file_name().unwrap_or_default()).with_extension(kind));
    let mut entries = entries(cache)?;
    for key @ (_, entry) in &entries.keys().cloned().collect::<Vec<_>>() {
        if size(&entries) <= limit {
            break;
        }
        let file = File::options().write(true).open(entry.join(USAGE))?;
        if file.try_lock().is_ok() {
            discard(entry, "image")?;
            entries.remove(key);
        }
    }
    let needed = layers(&entries);
    for layer in fs::read_dir(cache.join(LAYERS)).into_iter().flatten().flatten() {
        if !needed.contains_key(&*layer.file_name().to_string_lossy()) {
            discard(&layer.path(), "layer")?;
        }
    }
    Ok(())
}

//! The per-user cache of unpacked images.
//!
//! Writers hold one lock, work in a staging directory, and publish with a rename. A published entry
//! never changes, and readers protect it from [`eviction`]. The files of a layer are hard links to
//! one copy.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::{env, io};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::eviction::{self, LAYERS, USAGE};
use super::stream::sha256;
use super::tree::Tree;
use super::{Attributes, Config, Context, Error, Image, platform};

/// The number changes with the format of the cache, and with the result of unpacking.
const DIRECTORY: &str = "images-2";
const ROOT: &str = "root";
const ATTRIBUTES: &str = "attributes";
const LIMIT_VARIABLE: &str = "SHAKETABLE_CACHE_MIB";
const DEFAULT_LIMIT_MIB: u64 = 20 << 10;
const HELP: &str = "set SHAKETABLE_CACHE to a writable directory";

/// A directory for unpacked images. It is created when it is first written.
#[derive(Debug)]
pub struct Cache(PathBuf);

/// An empty directory, and the exclusive right to write to the cache.
struct Staging {
    path: PathBuf,
    _lock: File,
}

impl Drop for Staging {
    fn drop(&mut self) {
        // The next writer tries again, and reports a failure.
        let _ = fs::remove_dir_all(&self.path);
    }
}

/// Creates a directory that only its owner can access, under any umask.
fn create_private(path: &Path) -> io::Result<()> {
    path.parent().filter(|parent| !parent.exists()).map_or(Ok(()), create_private)?;
    fs::create_dir_all(path)?;
    platform::set_mode(path, 0o700)
}

fn write_private(path: &Path, content: &[u8]) -> io::Result<()> {
    fs::write(path, content)?;
    platform::set_mode(path, 0o600)
}

/// Encodes each file as `UID GID MODE PATH\0`, because paths need not be UTF-8.
fn encode(attributes: &BTreeMap<PathBuf, Attributes>) -> Vec<u8> {
    let records = attributes.iter().flat_map(|(path, Attributes { uid, gid, mode })| {
        [format!("{uid} {gid} {mode} ").as_bytes(), path.as_os_str().as_encoded_bytes(), b"\0"].concat()
    });
    records.collect()
}

fn decode(bytes: &[u8]) -> Option<BTreeMap<PathBuf, Attributes>> {
    let record = |record: &[u8]| {
        let mut fields = record.strip_suffix(b"\0")?.splitn(4, |byte| *byte == b' ');
        let mut number = || str::from_utf8(fields.next()?).ok()?.parse().ok();
        let attributes = Attributes { uid: number()?, gid: number()?, mode: number()? };
        Some((platform::path_from_bytes(fields.next()?), attributes))
    };
    bytes.split_inclusive(|byte| *byte == 0).map(record).collect()
}

/// Returns the size in bytes above which unused images are removed.
fn limit() -> Result<u64, Error> {
    let text = env::var(LIMIT_VARIABLE).unwrap_or_default();
    let mib = if text.is_empty() { Ok(DEFAULT_LIMIT_MIB) } else { text.trim().parse() };
    let mib = mib.map_err(|_| Error::new(format!("{LIMIT_VARIABLE} is `{text}`, which is not a number of MiB")))?;
    Ok(mib.saturating_mul(1 << 20))
}

impl Cache {
    /// Returns the cache in `$SHAKETABLE_CACHE`, `$XDG_CACHE_HOME/shaketable` or
    /// `~/.cache/shaketable`.
    ///
    /// # Errors
    /// If neither variable is set, and the user has no home directory.
    pub fn of_user() -> Result<Cache, Error> {
        let variable = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
        let shared = variable("XDG_CACHE_HOME").or_else(|| Some(env::home_dir()?.join(".cache")));
        let own = variable("SHAKETABLE_CACHE").or(shared.map(|shared| shared.join("shaketable")));
        let own = own.ok_or_else(|| Error::new("there is no home directory for the image cache").help(HELP))?;
        Ok(Cache::new(&std::path::absolute(own)?))
    }

    /// Returns the cache in this directory.
    pub fn new(directory: &Path) -> Cache {
        Cache(directory.join(DIRECTORY))
    }

    /// Returns the directory that contains it.
    pub fn directory(&self) -> &Path {
        self.0.parent().unwrap_or(&self.0)
    }

    fn staging(&self) -> Result<Staging, Error> {
        let create = || {
            create_private(&self.0)?;
            let (lock, path) = (File::create(self.0.join("lock"))?, self.0.join("staging"));
            platform::set_mode(&self.0.join("lock"), 0o600)?;
            lock.lock()?;
            if path.exists() {
                fs::remove_dir_all(&path)?;
            }
            create_private(&path).map(|()| Staging { path, _lock: lock })
        };
        create().at(format_args!("cannot write to {}", self.0.display())).map_err(|error| error.help(HELP))
    }

    /// Returns a file that is deleted when it is closed.
    pub(super) fn temporary_file(&self) -> Result<File, Error> {
        let staging = self.staging()?;
        Ok(File::create_new(staging.path.join("archive"))?)
    }

    fn note(&self, source: &Path) -> PathBuf {
        self.0.join(sha256(source.as_os_str().as_encoded_bytes()) + ".json")
    }

    /// Returns the cached data for this version of an archive or a directory.
    pub(super) fn recall<T: DeserializeOwned>(&self, source: &Path, version: &str) -> Option<T> {
        let (known, value): (String, T) = serde_json::from_slice(&fs::read(self.note(source)).ok()?).ok()?;
        (known == version).then_some(value)
    }

    pub(super) fn remember(&self, source: &Path, version: &str, value: &impl Serialize) -> Result<(), Error> {
        let staging = self.staging()?;
        let draft = staging.path.join("note");
        write_private(&draft, &serde_json::to_vec(&(version, value)).map_err(io::Error::from)?)?;
        Ok(fs::rename(draft, self.note(source))?)
    }

    pub(super) fn get(&self, digest: &str, config: &Config) -> Option<Image> {
        let entry = self.0.join(digest);
        eviction::hold(&entry).ok()?;
        let (root, attributes) = (entry.join(ROOT).canonicalize().ok()?, fs::read(entry.join(ATTRIBUTES)).ok()?);
        Some(Image { digest: digest.to_owned(), root, config: config.clone(), attributes: decode(&attributes)? })
    }

    /// Adds an image, unless another process has done so. `fill` runs under the lock, and returns
    /// the digest.
    pub(super) fn add(
        &self,
        config: &Config,
        fill: &dyn Fn(&mut Tree) -> Result<String, Error>,
    ) -> Result<Image, Error> {
        let staging = self.staging()?;
        let limit = limit()?;
        let mut tree = Tree::new(&staging.path, self.0.join(LAYERS));
        let digest = fill(&mut tree)?;
        if let Some(image) = self.get(&digest, config) {
            return Ok(image);
        }
        let (draft, entry) = (staging.path.join("image"), self.0.join(&digest));
        create_private(&draft)?;
        write_private(&draft.join(USAGE), &serde_json::to_vec(&tree.usage).map_err(io::Error::from)?)?;
        tree.usage.shared.keys().try_for_each(|layer| create_private(&self.0.join(LAYERS).join(layer)))?;
        write_private(&draft.join(ATTRIBUTES), &encode(&tree.write(&draft.join(ROOT))?))?;
        if entry.exists() {
            fs::rename(&entry, staging.path.join("damaged"))?;
        }
        fs::rename(draft, &entry)?;
        let image = self.get(&digest, config);
        eviction::evict(&self.0, limit, &staging.path).at("cannot remove old images from the cache")?;
        image.ok_or_else(|| Error::new(format!("cannot read {}", entry.display())).help(HELP))
    }
}

//! Finds container images on disk or in an `engine`, and unpacks them into a cache.
//!
//! `lookup` selects an image from the `catalog` of a `store`. Its layers are merged in a `tree`,
//! which is then written to the `cache`.

mod bind;
mod cache;
mod catalog;
mod config;
mod directory;
pub(crate) mod dockerfile;
mod engine;
mod eviction;
mod layer;
mod lookup;
mod platform;
mod reference;
mod sources;
mod store;
mod stream;
#[cfg(test)]
mod tests;
mod tree;
mod user;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{error, fmt, fs, io};

pub use bind::BindSource;
pub use cache::Cache;
pub use config::{Config, Healthcheck};
pub use engine::{Build, Engine, Pull};
pub use lookup::{has_images, load, on_disk};
pub use reference::is_same_image;
pub use sources::{Freshness, Sources};
pub use tree::resolve;
pub use user::{Accounts, User};

const PLATFORM: &str = "linux/amd64";

/// An unpacked image.
#[derive(Clone, Debug)]
pub struct Image {
    /// The SHA-256 hash of its configuration, which is Docker's image ID, in hexadecimal. For a
    /// root directory, it is a hash of the content.
    pub digest: String,
    /// The root directory. The current user owns all its files, and can read them.
    pub root: PathBuf,
    /// The defaults for its containers.
    pub config: Config,
    /// The files that root does not own, or whose mode differs from that on disk, by absolute path.
    pub attributes: BTreeMap<PathBuf, Attributes>,
}

/// The owner and the mode of a file in an image.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Attributes {
    /// The user id.
    pub uid: u32,
    /// The group id.
    pub gid: u32,
    /// The permission bits, including the set-id and sticky bits.
    pub mode: u32,
}

impl Image {
    /// Returns where a file of the image is on the host, if it exists. Symbolic links are followed
    /// inside the image.
    pub fn host_path(&self, path: &Path) -> Option<PathBuf> {
        let resolved = resolve(path, &|path| fs::read_link(below(&self.root, path)).ok())?;
        Some(below(&self.root, &resolved)).filter(|path| path.exists())
    }
}

/// Why an image cannot be used. The texts may contain control characters from the image.
#[derive(Clone, Debug)]
pub struct Error {
    /// The cause.
    pub message: String,
    /// The remedy.
    pub help: Option<String>,
}

impl Error {
    fn new(message: impl Into<String>) -> Error {
        Error { message: message.into(), help: None }
    }

    fn help(self, help: impl Into<String>) -> Error {
        Error { help: Some(help.into()), ..self }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl error::Error for Error {}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Error {
        Error::new(error.to_string())
    }
}

trait Context<T> {
    /// Prefixes an error with the place where it occurred.
    fn at(self, place: impl fmt::Display) -> Result<T, Error>;
}

impl<T, E: Into<Error>> Context<T> for Result<T, E> {
    fn at(self, place: impl fmt::Display) -> Result<T, Error> {
        self.map_err(Into::into).map_err(|error| Error { message: format!("{place}: {}", error.message), ..error })
    }
}

/// Returns the location of an absolute path in a root directory.
fn below(root: &Path, path: &Path) -> PathBuf {
    root.join(path.strip_prefix("/").unwrap_or(path))
}

/// The remainder of a limit on the input.
struct Budget {
    left: u64,
    limit: &'static str,
}

impl Budget {
    const BYTES: Budget = Budget { left: 16 << 30, limit: "16 GiB of uncompressed data" };
    const ENTRIES: Budget = Budget { left: 1_000_000, limit: "1,000,000 files" };
    const NAMES: Budget = Budget { left: 256 << 20, limit: "256 MiB of file names" };
    const LAYERS: Budget = Budget { left: 256, limit: "256 layers" };
    const PATH: Budget = Budget { left: 3072, limit: "3,072 bytes in a path" };
    const HEADER: Budget = Budget { left: 1 << 20, limit: "1 MiB in a tar header" };
    const DOCUMENTS: Budget = Budget { left: 2000, limit: "2,000 manifests and configurations" };
    const JSON: Budget = Budget { left: 32 << 20, limit: "32 MiB of manifests and configurations" };
    const NESTING: Budget = Budget { left: 8, limit: "8 nested indexes" };

    fn check(&self, amount: u64) -> io::Result<()> {
        if amount > self.left {
            return Err(io::Error::other(format!("the image exceeds the limit of {}", self.limit)));
        }
        Ok(())
    }

    fn spend(&mut self, amount: u64) -> io::Result<()> {
        self.check(amount).map(|()| self.left -= amount)
    }
}

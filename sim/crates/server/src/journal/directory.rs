//! A locked directory, whose files are replaced atomically.

use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use crate::error::Error;

pub(super) struct Directory {
    path: PathBuf,
    /// It holds the lock, which ends with the process.
    handle: File,
}

impl Directory {
    /// Locks a directory, after creating it if it is missing. Its parent must exist.
    pub(super) fn create(path: &Path) -> Result<Directory, Error> {
        match fs::create_dir(path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
            created => created.and_then(|()| File::open(path.join(".."))?.sync_all()),
        }
        .map_err(Error::file(path))?;
        Directory::lock(path)
    }

    pub(super) fn lock(path: &Path) -> Result<Directory, Error> {
        let handle = File::open(path).map_err(Error::file(path))?;
        handle.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => Error::Locked(path.to_owned()),
            TryLockError::Error(error) => Error::File(path.to_owned(), error),
        })?;
        Ok(Directory { path: path.to_owned(), handle })
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    pub(super) fn read(&self, name: &str) -> Result<Vec<u8>, Error> {
        let path = self.path(name);
        fs::read(&path).map_err(Error::file(&path))
    }

    /// Replaces a file atomically and durably. Returns it, positioned at its end.
    pub(super) fn replace(&self, name: &str, bytes: &[u8]) -> Result<File, Error> {
        let file = self.prepare(name, bytes).map_err(Error::file(&self.path(name)))?;
        self.publish(name)?;
        Ok(file)
    }

    /// Makes the next version of a file durable under a temporary name. An error changes nothing.
    pub(super) fn prepare(&self, name: &str, bytes: &[u8]) -> io::Result<File> {
        let path = self.temporary(name);
        let mut file = File::create(&path)?;
        if let Err(error) = file.write_all(bytes).and_then(|()| file.sync_data()) {
            // This only frees space: the next attempt would truncate the file.
            let _ = fs::remove_file(&path);
            return Err(error);
        }
        Ok(file)
    }

    /// Puts the prepared version in place. After an error, either version may survive.
    pub(super) fn publish(&self, name: &str) -> Result<(), Error> {
        let path = self.path(name);
        fs::rename(self.temporary(name), &path).map_err(Error::file(&path))?;
        self.handle.sync_all().map_err(Error::file(&self.path))
    }

    fn temporary(&self, name: &str) -> PathBuf {
        self.path(name).with_extension("new")
    }
}

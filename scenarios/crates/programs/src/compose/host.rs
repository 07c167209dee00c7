//! Gives the reader of Compose files access to the host.

use std::io::{self, ErrorKind, Read};
use std::path::Path;
use std::{env, fs};

use shaketable_containers::compose::{Host, MAX_FILE_BYTES};
use shaketable_core::input;

pub(super) struct Files<'a> {
    /// The file on the command line, which may be a pipe, and its text.
    pub(super) already_read: Option<(&'a Path, &'a str)>,
    /// The directory of the scenario, while a project is read.
    pub(super) base: Option<&'a Path>,
}

impl Host for Files<'_> {
    fn read(&self, path: &Path) -> io::Result<String> {
        if let Some((_, text)) = self.already_read.filter(|(known, _)| *known == path) {
            return Ok(text.to_owned());
        }
        if path == Path::new("/dev/null") {
            return Ok(String::new());
        }
        let metadata = fs::metadata(path)?;
        if metadata.is_dir() {
            return Err(ErrorKind::IsADirectory.into());
        } else if !metadata.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        let bytes = input::whole(input::open(path)?.take(MAX_FILE_BYTES as u64 + 1))?;
        if bytes.len() > MAX_FILE_BYTES {
            return Err(io::Error::other(format!("the file is larger than {} MiB", MAX_FILE_BYTES >> 20)));
        }
        input::decode(&bytes)
    }

    fn secrets_base(&self) -> Option<&Path> {
        self.base
    }

    fn variable(&self, name: &str) -> Option<String> {
        env::var_os(name).map(|value| value.to_string_lossy().into_owned())
    }
}

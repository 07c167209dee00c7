//! The output of `shaketable trace`, which is written in parts.

use std::io;
use std::path::Path;

use shaketable_core::output::atomic_file::AtomicFile;
use shaketable_core::output::terminal::print;

/// A file, or else stdout. After the first error, nothing more is written.
pub(super) struct Output<'a> {
    path: Option<&'a Path>,
    file: Option<AtomicFile>,
    result: io::Result<()>,
}

impl Output<'_> {
    /// # Errors
    /// If the file cannot be created. The message is for people.
    pub(super) fn create(path: Option<&Path>) -> Result<Output<'_>, String> {
        let file = path.map(AtomicFile::create).transpose().map_err(|error| unwritable(path, &error))?;
        Ok(Output { path, file, result: Ok(()) })
    }

    pub(super) fn has_failed(&self) -> bool {
        self.result.is_err()
    }

    pub(super) fn write(&mut self, text: &str) {
        if self.result.is_ok() {
            self.result = self.file.as_mut().map_or_else(|| print(text), |file| file.write(text));
        }
    }

    /// # Errors
    /// If some of it could not be written. The message is for people.
    pub(super) fn commit(self) -> Result<(), String> {
        let result = self.result.and_then(|()| self.file.map_or(Ok(()), AtomicFile::commit));
        result.map_err(|error| unwritable(self.path, &error))
    }
}

fn unwritable(path: Option<&Path>, error: &io::Error) -> String {
    match path {
        Some(path) => format!("error: cannot write {}: {error}\n", path.display()),
        None => format!("error: cannot write: {error}\n"),
    }
}

//! The identity of this build: the content of its executable. No run can stand in for it, because a
//! change to the code may affect only other runs.

use std::fs::File;
use std::io::{self, BufReader};
use std::sync::OnceLock;

use flate2::CrcWriter;
use serde::{Deserialize, Serialize};

/// The size and the checksum of an executable.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(Default))]
#[serde(deny_unknown_fields)]
pub(crate) struct Executable {
    bytes: u64,
    crc32: u32,
}

impl Executable {
    /// Returns the executable of this process.
    ///
    /// # Errors
    /// If it cannot be read. The message is for people.
    pub(crate) fn current() -> Result<Executable, String> {
        static CURRENT: OnceLock<Result<Executable, String>> = OnceLock::new();
        let cannot = |error| format!("error: cannot read this program's executable to identify its build: {error}\n");
        CURRENT.get_or_init(|| Executable::read().map_err(cannot)).clone()
    }

    fn read() -> io::Result<Executable> {
        // This link leads to the running file even after a rebuild has replaced it.
        let path = if cfg!(target_os = "linux") { "/proc/self/exe".into() } else { std::env::current_exe()? };
        let mut checksum = CrcWriter::new(io::sink());
        let bytes = io::copy(&mut BufReader::with_capacity(1 << 18, File::open(path)?), &mut checksum)?;
        Ok(Executable { bytes, crc32: checksum.crc().sum() })
    }
}

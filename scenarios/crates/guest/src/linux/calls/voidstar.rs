//! The calls with which programs load `libvoidstar.so` and write its records.

use nix::libc;
use object::ReadCache;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Reply};
use crate::linux::tracing::elf::{self, Elf};
use crate::linux::tracing::memory::u64_at;
use crate::linux::x86_64::voidstar::{PATH, RECORDS};
use crate::model::abi::{ENOENT, Errno};
use crate::{Error, OUTPUT};

/// Returns whether the caller has the note of glibc's start files. Unlike musl, glibc implements
/// `dlopen` in static programs.
pub(in crate::linux) fn uses_glibc(call: &Call) -> bool {
    let Some(file) = elf::open(&format!("/proc/{}/exe", call.memory.0)).map(ReadCache::new) else { return false };
    Elf::parse(&file).is_some_and(|program| program.section(".note.ABI-tag").is_some())
}

impl Kernel {
    /// Hides the library from a program that cannot load it. The SDKs abort if it exists and
    /// fails to load; without it, they write their records to a file.
    pub(in crate::linux) fn hide_voidstar(&self, call: &Call, path: &[u8]) -> Result<(), Errno> {
        if path != PATH.as_bytes() || !self.config.container.supports_harness {
            return Ok(());
        }
        let mut entries = self.processes[&call.process].auxv.as_chunks::<16>().0.iter();
        let has_loader = entries.any(|entry| u64_at(entry, 0) == libc::AT_BASE && u64_at(entry, 8) != 0);
        if has_loader || uses_glibc(call) { Ok(()) } else { Err(ENOENT) }
    }

    /// Stops the machine if it has no descriptor left for a record. The library cannot return that
    /// error, and the record may be a failed assertion.
    pub(in crate::linux) fn check_record_open(&self, call: &Call, path: &[u8], reply: Reply) -> Reply {
        let is_lost = matches!(reply, Err(Failure::Errno(Errno(libc::EMFILE))))
            && self.config.container.supports_harness
            && path == format!("{OUTPUT}/{RECORDS}").as_bytes();
        if !is_lost {
            return reply;
        }
        Err(Failure::Fatal(Error(format!(
            "{} has too many open files to report an assertion; close some, or raise `open-files` in [program.limits]",
            self.describe_process(call.process)
        ))))
    }
}

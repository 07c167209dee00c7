//! One-shot breakpoints in the code of executables and libraries, for preemption and coverage.
//!
//! A breakpoint is an `int3` in a process's private copy of a file that has another byte there.
//! Recognizing one needs no other state, so children can inherit breakpoints, and those that are no
//! longer wanted stay until they are hit. A hit takes no time, and by itself decides nothing.

mod binary;
pub(super) mod coverage;
mod entries;
mod go;
pub(super) mod module;
pub(super) mod sites;

use std::collections::BTreeMap;
use std::fs::File;

use nix::unistd::Pid;

use self::binary::Binary;
pub(crate) use self::coverage::function_coverage;
use self::entries::Entries;
use self::module::Module;
use self::sites::{Fault, Sites};
use crate::Error;
use crate::linux::tracing::status::mappings;
use crate::model::abi::Nanos;
use crate::model::scheduler::Tid;

/// Returns the name of the function at an address of a file, even in a stripped Go binary.
pub(super) fn function_name(file: &File, address: u64) -> Option<String> {
    let binary = Binary::load(file)?;
    let function = &binary.functions[binary.function_at(address)?];
    (!function.symbol.is_empty()).then(|| function.name())
}

/// The breakpoints of a machine.
#[derive(Clone, Default)]
pub(in crate::linux) struct Breakpoints {
    /// Whether any process may have a breakpoint.
    pub(super) is_used: bool,
    pub(super) fault: Option<Fault>,
    pub(super) entries: Entries,
}

/// The code of a process. It is empty after `fork` and `execve`.
#[derive(Clone, Default)]
pub(in crate::linux) struct Code {
    /// By their first address.
    pub(super) modules: BTreeMap<u64, Module>,
    /// False if a library may have been loaded since the last scan.
    pub(super) is_scanned: bool,
    /// Whether the functions of its executable have breakpoints for their first entry.
    pub(super) tracks_entries: bool,
    /// The code of that executable.
    pub(super) executable: Option<Module>,
    pub(super) sites: Sites,
    /// The end of each thread's stall.
    pub(super) stalls: BTreeMap<Tid, Nanos>,
}

impl Code {
    pub(super) fn module(&self, address: u64) -> Option<&Module> {
        Some(self.modules.range(..=address).next_back()?.1).filter(|module| module.range.contains(&address))
    }

    pub(super) fn scan(&mut self, host: Pid) -> Result<(), Error> {
        if std::mem::replace(&mut self.is_scanned, true) {
            return Ok(());
        }
        let mut known = std::mem::take(&mut self.modules);
        for mapping in mappings(host)?.into_iter().filter(|one| one.permissions.ends_with("xp") && one.inode != 0) {
            let start = mapping.range.start;
            if let Some(module) = known.remove(&start).filter(|module| module.is(&mapping)) {
                self.modules.insert(start, module);
            } else if let Some(module) = Module::open(host, &mapping) {
                coverage::watch(&module, host)?;
                self.sites.forget(&module.range);
                self.modules.insert(start, module);
            }
        }
        Ok(())
    }
}

//! Reports the first entry of each function on a machine, as a state for the guided search.
//!
//! Unlike function coverage, this record belongs to one run, so it does not depend on the others.
//! It omits libraries, because finding new ones takes a scan after every `open`.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use nix::unistd::Pid;
use shaketable_sim::base::digest::digest_of;

use super::Code;
use super::module::Module;
use crate::Error;
use crate::linux::tracing::status::mappings;

#[derive(Clone, Default)]
pub(in crate::linux) struct Entries {
    /// For each executable, which of its functions have been entered.
    entered: BTreeMap<u64, Vec<bool>>,
    /// The least digest of the slice's new functions. They share a time, so one stands for all.
    new: Option<u64>,
}

fn key(module: &Module) -> u64 {
    digest_of(&(module.file_name(), module.binary.functions.len()))
}

impl Entries {
    /// Plants breakpoints at the functions of a new process that the machine has not entered.
    pub(in crate::linux) fn watch(&mut self, code: &mut Code, host: Pid) -> Result<(), Error> {
        if std::mem::replace(&mut code.tracks_entries, true) {
            return Ok(());
        }
        let path = fs::read_link(format!("/proc/{host}/exe"))?;
        let text =
            mappings(host)?.into_iter().find(|one| one.permissions.ends_with("xp") && Path::new(&one.name) == path);
        code.executable = text.and_then(|mapping| Module::open(host, &mapping));
        let Some(module) = &code.executable else { return Ok(()) };
        let entered = self.entered.entry(key(module)).or_insert_with(|| vec![false; module.binary.functions.len()]);
        module.plant_entries(host, |&function| !entered[function])
    }

    /// Records that a thread has hit a breakpoint in a watched executable.
    pub(in crate::linux) fn note(&mut self, module: &Module, address: u64) {
        let file = key(module);
        let Some((entered, function)) = self.entered.get_mut(&file).zip(module.function_at(address)) else { return };
        if !std::mem::replace(&mut entered[function], true) {
            let digest = digest_of(&(file, function));
            self.new = Some(self.new.map_or(digest, |least| least.min(digest)));
        }
    }

    pub(in crate::linux) fn take_new(&mut self) -> Option<u64> {
        self.new.take()
    }
}

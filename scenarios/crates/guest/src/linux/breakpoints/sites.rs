//! Stalls threads at random instructions.
//!
//! Most code of a large program never runs, so the candidates are learnt during the fault. The
//! first call of a function arms a few of its *sites*: calls and memory accesses. Each turn of a
//! thread then rearms a site that has been hit, and arms another in the same function. Sampling
//! sites instead of executed instructions keeps hot loops from taking all the stalls.

use std::collections::BTreeSet;
use std::ops::Range;

use nix::unistd::Pid;
use shaketable_sim::base::rng::Stream;
use shaketable_sim::faults::hosted::Preemption;

use super::Code;
use super::module::Module;
use crate::Error;

/// Number of sites that the first call of a function arms.
const FIRST_SITES: usize = 4;

/// Prefixes of Go's runtime, which runs at every turn and would take most stalls.
const GO_RUNTIME: [&str; 3] = ["runtime.", "runtime/internal/", "internal/runtime/"];

#[derive(Clone)]
pub(in crate::linux) struct Fault {
    pub(in crate::linux) how: Preemption,
    pub(in crate::linux) rng: Stream,
    /// The traps of `libvoidstar.so` since the last system call.
    pub(in crate::linux) edge_traps: u64,
}

impl Fault {
    pub(in crate::linux) fn note_call(&mut self) {
        self.edge_traps = 0;
    }

    fn applies_to(&self, module: &Module, function: usize) -> bool {
        let function = &module.binary.functions[function];
        match &self.how.only {
            Some(text) => module.file_name().contains(text) || function.name().contains(text),
            None => !GO_RUNTIME.iter().any(|prefix| function.symbol.starts_with(prefix)),
        }
    }
}

/// What the present fault has learnt about a process.
#[derive(Clone, Default)]
pub(in crate::linux) struct Sites {
    /// The modules whose functions have breakpoints at their entries.
    pub(in crate::linux) watched: BTreeSet<u64>,
    /// The entries of the functions that have run.
    entered: BTreeSet<u64>,
    /// Every site that is in `armed` or in `spent`.
    known: BTreeSet<u64>,
    pub(in crate::linux) armed: BTreeSet<u64>,
    /// The sites that have been hit, oldest first.
    pub(in crate::linux) spent: Vec<u64>,
}

impl Sites {
    pub(in crate::linux) fn forget(&mut self, range: &Range<u64>) {
        for set in [&mut self.watched, &mut self.entered, &mut self.known, &mut self.armed] {
            set.retain(|address| !range.contains(address));
        }
        self.spent.retain(|address| !range.contains(address));
    }
}

impl Code {
    pub(in crate::linux) fn arm(&mut self, host: Pid, site: u64) -> Result<(), Error> {
        self.sites.armed.insert(site);
        self.module(site).map_or(Ok(()), |module| module.plant(host, site))
    }

    /// Draws a site of the function at an address, and arms it if it is new.
    pub(in crate::linux) fn explore(&mut self, host: Pid, address: u64, rng: &mut Stream) -> Result<(), Error> {
        let draw =
            |module: &Module| Some(module.relocate(*rng.pick(module.binary.sites(module.function_at(address)?))?));
        match self.module(address).and_then(draw) {
            Some(site) if self.sites.known.insert(site) => self.arm(host, site),
            _ => Ok(()),
        }
    }

    /// Notes that the function at an address runs. Returns whether that is new.
    pub(in crate::linux) fn enter(&mut self, host: Pid, address: u64, fault: &mut Fault) -> Result<bool, Error> {
        let Some((module, function)) = self.watched_function(address) else { return Ok(false) };
        let (entry, applies) = (module.entry(function), fault.applies_to(module, function));
        let is_new = self.sites.entered.insert(entry);
        if is_new && applies {
            (0..FIRST_SITES).try_for_each(|_| self.explore(host, address, &mut fault.rng))?;
        }
        Ok(is_new)
    }

    pub(in crate::linux) fn watched_function(&self, address: u64) -> Option<(&Module, usize)> {
        let module = self.module(address).filter(|module| self.sites.watched.contains(&module.range.start))?;
        Some((module, module.function_at(address)?))
    }
}

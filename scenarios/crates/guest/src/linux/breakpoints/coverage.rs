//! Records the functions that any machine has entered. No run depends on this record.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError};

use nix::unistd::Pid;
use shaketable_sim::base::digest::digest_of;

use super::binary::Function;
use super::module::Module;
use crate::linux::x86_64::{vdso, voidstar};
use crate::{Error, coverage};

/// By a digest of the code, so that copies of a file share an entry.
static FILES: Mutex<BTreeMap<u64, Arc<Reached>>> = Mutex::new(BTreeMap::new());

/// The coverage of one file.
pub(in crate::linux) struct Reached {
    /// The least of its paths.
    path: Mutex<String>,
    functions: Arc<[Function]>,
    flags: Vec<AtomicBool>,
}

/// Plants breakpoints at the functions of a new module that no thread has entered yet.
pub(in crate::linux) fn watch(module: &Module, host: Pid) -> Result<(), Error> {
    let Module { binary, path, .. } = module;
    if !coverage::is_enabled() || [vdso::PATH, voidstar::PATH].contains(&path.as_str()) {
        return Ok(());
    }
    let reached = binary.reached.get_or_init(|| {
        let functions = Arc::clone(&binary.functions);
        let key = digest_of(&(&binary.code, functions.len(), functions.is_empty().then_some(path)));
        let flags = functions.iter().map(|_| AtomicBool::new(false)).collect();
        let new = Arc::new(Reached { path: Mutex::new(path.clone()), functions, flags });
        Arc::clone(FILES.lock().unwrap_or_else(PoisonError::into_inner).entry(key).or_insert(new))
    });
    if let Ok(mut least) = reached.path.lock()
        && *path < *least
    {
        least.clone_from(path);
    }
    module.plant_entries(host, |&index| !reached.flags[index].load(Relaxed))
}

/// Records that a thread has executed an address.
pub(in crate::linux) fn note(module: &Module, address: u64) {
    if let Some(reached) = module.binary.reached.get()
        && let Some(index) = module.function_at(address)
    {
        reached.flags[index].store(true, Relaxed);
    }
}

pub(crate) fn function_coverage() -> Vec<coverage::Binary> {
    let function =
        |(one, flag): (&Function, &AtomicBool)| coverage::Function { name: one.name(), is_reached: flag.load(Relaxed) };
    let binary = |file: &Arc<Reached>| coverage::Binary {
        path: file.path.lock().unwrap_or_else(PoisonError::into_inner).clone(),
        functions: file.functions.iter().zip(&file.flags).map(function).collect(),
    };
    let mut binaries: Vec<_> = FILES.lock().unwrap_or_else(PoisonError::into_inner).values().map(binary).collect();
    binaries.sort();
    binaries
}

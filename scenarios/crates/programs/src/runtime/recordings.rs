//! Supplies the trial of a race with the requests of the same seed's run without it.
//!
//! A case names its requests, and stores none of their bytes: tokens and ids change with the build.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;

use shaketable_core::guard;
use shaketable_core::runtime::executions::{Purpose, cost_of};
use shaketable_core::runtime::races::RaceTrial;
use shaketable_core::runtime::{Runtime, workers};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::{ProtocolType, Setting};
use shaketable_sim::result::Diagnosis;

use super::{Supervised, cache_key};
use crate::machine::directions::Probe;
use crate::machine::inputs::Tracker;
use crate::machine::races::{Recording, Script};
use crate::machine::suite::Observed;

const CAPACITY: usize = 8;

struct Entry {
    key: String,
    inputs: Arc<Tracker>,
    recording: Arc<Recording>,
}

/// Returns the latest recordings. A scenario and its reloaded case share them.
fn recordings() -> MutexGuard<'static, VecDeque<Entry>> {
    static RECORDINGS: Mutex<VecDeque<Entry>> = Mutex::new(VecDeque::new());
    RECORDINGS.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Supervised {
    pub(super) fn keep_recording(&self, setting: &Setting<'_>, diagnosis: &Diagnosis) {
        if let Some(observed) = Observed::of(diagnosis).filter(|observed| observed.recording.writers().next().is_some())
        {
            let (key, mut all) = (cache_key::of(&self.program, setting), recordings());
            all.retain(|entry| entry.key != key);
            all.push_front(Entry { key, inputs: Arc::clone(&self.inputs), recording: Arc::clone(&observed.recording) });
            all.truncate(CAPACITY);
        }
    }

    /// Returns the script of a run, if it has a race and the suite sends its requests.
    pub(super) fn race_script(
        &self,
        protocol: &ProtocolType,
        setting: &Setting<'_>,
        is_observed: bool,
    ) -> Option<Arc<Script>> {
        let trial = RaceTrial::of(setting.args)?;
        let args = &RaceTrial::set(None, setting.args);
        let (control, plan) = match Probe::of(setting.plan) {
            Some(Probe::Race(control)) => (Some(control), &Plan { directions: None, ..setting.plan.clone() }),
            _ => (None, setting.plan),
        };
        let recording = self.recording(protocol, &Setting { plan, args, ..*setting }, is_observed)?;
        Script::new(&trial, control, &recording).map(Arc::new)
    }

    fn recording(&self, protocol: &ProtocolType, setting: &Setting<'_>, is_observed: bool) -> Option<Arc<Recording>> {
        let key = cache_key::of(&self.program, setting);
        if let Some(entry) = recordings().iter().find(|entry| entry.key == key && !entry.inputs.has_changes()) {
            return Some(Arc::clone(&entry.recording));
        }
        let record = || {
            let run = self.execute(protocol, setting, None, None);
            Purpose::Setup.charge(1, cost_of(&run));
            Observed::of(&run.diagnosis).map(|observed| Arc::clone(&observed.recording))
        };
        if workers::is_current() && !is_observed {
            return record();
        }
        // On another thread, the observers of the caller's run do not see it.
        thread::scope(|scope| {
            let spawned = thread::Builder::new().stack_size(guard::STACK).spawn_scoped(scope, record);
            let joined = spawned.unwrap_or_else(|error| guard::cannot_start_thread(&error)).join();
            joined.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    }
}

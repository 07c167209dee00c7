//! The folder of a hunt: its cases, and the file with its state.
//!
//! The file is replaced atomically, and a digest reveals any other damage. Only one hunt at a time
//! can use the folder.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shaketable_core::input;
use shaketable_core::output::atomic_file::{remove_leftovers, write_atomic};
use shaketable_core::output::destination::{create_folder, require_regular};
use shaketable_core::output::own_files::{HUNT_LEDGER, HUNT_LOCK};
use shaketable_core::scenario::Scenario;
use shaketable_core::sweep::shard::Shard;
use shaketable_sim::base::digest::digest_of;

use super::build::Build;
use super::guide::Guides;
use super::origin::Origin;
use super::state::State;
use crate::shards::{Executable, Probe};
use crate::stored;

/// The name of the state file.
pub(super) const FILE: &str = "hunt.json";

/// The version of the format.
const VERSION: u64 = 3;

/// The identity of a hunt, and of the build that has counted its runs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Identity {
    /// The version of the tool.
    pub(super) tool: String,
    /// How faults are drawn.
    pub(crate) strategy: String,
    /// Each scenario, with the digest of its text.
    scenarios: Vec<(String, String)>,
    /// The executable. Another one continues with the cases, but not with the counts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) executable: Option<Executable>,
    /// Its results for one run of each protocol.
    pub(super) probes: Vec<Probe>,
    /// The shard, as in `--shard`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    shard: Option<String>,
}

impl Identity {
    /// Returns the identity of a hunt of these scenarios. [`Store::open`] adds the build.
    pub(crate) fn new(scenarios: &[Scenario], strategy: &str) -> Identity {
        let scenario =
            |scenario: &Scenario| (scenario.path.display().to_string(), format!("{:016x}", digest_of(&scenario.text)));
        Identity {
            tool: env!("CARGO_PKG_VERSION").to_owned(),
            strategy: strategy.to_owned(),
            scenarios: scenarios.iter().map(scenario).collect(),
            executable: None,
            probes: Vec::new(),
            shard: None,
        }
    }

    pub(crate) fn of_shard(self, shard: Option<Shard>) -> Identity {
        Identity { shard: shard.map(|shard| shard.to_string()), ..self }
    }

    /// Returns whether this build has counted the runs of the stored hunt from this seed.
    pub(super) fn is_of_build(&self, build: Build<'_>, base: u64) -> bool {
        self.tool == env!("CARGO_PKG_VERSION")
            && self.executable == Some(build.executable)
            && self.probes == build.probes(base)
    }

    pub(super) fn shard(&self) -> Option<Shard> {
        self.shard.as_ref()?.parse().ok()
    }

    pub(crate) fn paths(&self) -> Vec<PathBuf> {
        self.scenarios.iter().map(|(path, _)| path.into()).collect()
    }

    /// Returns a short name. It is the same for all builds, because the cases are useful to each of
    /// them.
    pub(crate) fn name(&self) -> String {
        /// The version that the names of existing folders were made with.
        const FIRST_VERSION: &str = "0.1.0";
        let Identity { tool: _, strategy, scenarios, executable: _, probes: _, shard: _ } = self;
        let text =
            serde_json::to_string(&(FIRST_VERSION, strategy, scenarios)).expect("names and digests can be written");
        format!("hunt-{:08x}", digest_of(&text) >> 32)
    }

    /// Describes the first difference from the identity in a file, apart from the build.
    pub(super) fn difference(&self, other: &Identity) -> Option<String> {
        if self.strategy != other.strategy {
            return Some(format!("it belongs to a hunt with the strategy {}", other.strategy));
        }
        if self.shard != other.shard {
            return Some(other.shard().map_or("it is no shard".to_owned(), |shard| format!("it is shard {shard}")));
        }
        let changed = self.scenarios.iter().zip(&other.scenarios).find(|(mine, theirs)| mine != theirs);
        match changed {
            Some(((mine, _), (theirs, _))) if mine == theirs => {
                Some(format!("{mine} has changed since it was written"))
            }
            Some((_, (theirs, _))) => Some(format!("it belongs to a hunt of {theirs}")),
            None if self.scenarios.len() != other.scenarios.len() => {
                Some("it belongs to a hunt of other scenarios".to_owned())
            }
            None => None,
        }
    }
}

/// The content of the state file.
#[derive(Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) hunt: Identity,
    pub(super) base: u64,
    pub(super) state: State,
}

impl Record {
    /// Says why this build does not reproduce the stored runs.
    fn difference(&self, identity: &Identity, build: Build<'_>) -> String {
        if self.hunt.tool != identity.tool {
            return format!("the simulator has changed from version {} to {}", self.hunt.tool, identity.tool);
        }
        if self.hunt.executable != Some(build.executable) {
            return "this is a different build of the simulator or the tested system".to_owned();
        }
        let has_inputs = self.state.lanes.iter().any(|lane| !lane.system.is_empty());
        let suspects = match self.state.changes(build.scenarios) {
            Some(changes) => return format!("the tested system has changed ({changes})"),
            None if has_inputs => "no file that it read has changed, but the host may have",
            None => "the tested code depends on its host or its environment",
        };
        format!("a repeated run has other events than before ({suspects})")
    }
}

/// What is known of a hunt before it starts.
#[derive(PartialEq, Debug)]
pub(crate) enum Earlier {
    /// Nothing: this is the first start.
    Nothing,
    /// Only the state of another build, which says nothing about this one. The text says how the
    /// builds differ.
    OtherBuild(String),
    /// The state of the last start.
    So(State),
}

/// The folder of a hunt.
pub(crate) struct Store {
    /// The folder.
    pub(crate) folder: PathBuf,
    /// The first seed of the hunt.
    pub(crate) base: u64,
    identity: Identity,
    part: Shard,
    /// The lock that keeps other hunts out while it is open. The operating system releases it
    /// however the process ends.
    _lock: File,
}

impl Store {
    /// Opens the folder of a hunt and reads its state, if there is one. A new hunt begins at the
    /// seed `from`, or at one chosen by `fresh`.
    ///
    /// # Errors
    /// If the folder belongs to another hunt, is damaged, or is in use by another process.
    pub(crate) fn open(
        folder: &Path,
        (mut identity, build): (Identity, Build<'_>),
        from: Option<u64>,
        fresh: impl FnOnce() -> u64,
    ) -> Result<(Store, Earlier), String> {
        let cannot = |error: io::Error| format!("error: cannot use {}: {error}\n", folder.display());
        create_folder(folder).map_err(cannot)?;
        let (lock, path) = (folder.join(HUNT_LOCK), folder.join(FILE));
        require_regular(&lock).and(require_regular(&path))?;
        require_regular(&folder.join(HUNT_LEDGER))?;
        let lock = File::options().create(true).write(true).truncate(false).open(lock).map_err(cannot)?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                return Err(format!("error: another hunt is running in {}\n", folder.display()));
            }
            Err(TryLockError::Error(error)) => return Err(cannot(error)),
        }
        remove_leftovers(&path);
        identity.executable = Some(build.executable);
        let cannot_resume = |why: String| {
            format!(
                "error: cannot resume from {}: {why}\n  = help: choose another directory with `--out`, or \
                 remove the file to start from scratch; the cases next to it are kept and still counted\n",
                path.display()
            )
        };
        let record = match fs::read(&path).and_then(|bytes| input::decode(&bytes)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(cannot(error)),
            Ok(text) => Some(read(&text, &identity, build.guides).map_err(cannot_resume)?),
        };
        let (base, earlier) = match record {
            Some(Record { hunt, base, state }) if hunt.is_of_build(build, base) => {
                if from.is_some_and(|from| from != base) {
                    return Err(cannot_resume(format!("it belongs to a hunt that started at seed {base}")));
                }
                identity.probes = hunt.probes;
                (base, Earlier::So(state))
            }
            other => {
                let base = from.unwrap_or_else(|| build.first_seed(fresh()));
                identity.probes = build.probes(base);
                (
                    base,
                    other.map_or(Earlier::Nothing, |record| Earlier::OtherBuild(record.difference(&identity, build))),
                )
            }
        };
        let part = identity.shard().unwrap_or(Shard::WHOLE);
        Ok((Store { folder: folder.to_owned(), base, identity, part, _lock: lock }, earlier))
    }

    /// Returns the share of the runs that belongs to this folder.
    pub(crate) fn part(&self) -> Shard {
        self.part
    }

    /// Saves the state of the hunt.
    ///
    /// # Errors
    /// If it cannot be written.
    pub(crate) fn keep(&self, state: &State) -> io::Result<()> {
        let record = Record { hunt: self.identity.clone(), base: self.base, state: state.clone() };
        write_atomic(&self.folder.join(FILE), &write(&record))
    }
}

/// Returns the text of the state file.
pub(super) fn write(record: &Record) -> String {
    let body = serde_json::to_value(record).expect("names and numbers can be written");
    let digest = format!("{:016x}", digest_of(&body.to_string()));
    let whole = json!({ "format": "a hunt of shaketable", "version": VERSION, "digest": digest, "body": body });
    format!("{whole}\n")
}

/// Reads the state file of this hunt, written by any build.
///
/// # Errors
/// If the hunt cannot resume from it: the reason.
pub(super) fn read(text: &str, identity: &Identity, guides: Option<&dyn Guides>) -> Result<Record, String> {
    let record = parse(text, guides)?;
    // Another build may have had another default strategy, and its runs do not count anyway.
    let strategy = if record.hunt.executable == identity.executable { &record.hunt } else { identity }.strategy.clone();
    identity.difference(&Identity { strategy, ..record.hunt.clone() }).map_or(Ok(record), Err)
}

/// Reads the state file of any hunt.
pub(super) fn parse(text: &str, guides: Option<&dyn Guides>) -> Result<Record, String> {
    let damaged = || "the file is corrupt".to_owned();
    let mut whole: Value = text.parse().map_err(|_| damaged())?;
    match whole["version"].as_u64() {
        Some(VERSION) => {}
        Some(other) => return Err(format!("its format version is {other}, expected {VERSION}")),
        None => return Err(damaged()),
    }
    let body = whole.get("body").ok_or_else(damaged)?;
    if whole["digest"].as_str() != Some(&format!("{:016x}", digest_of(&body.to_string()))) {
        return Err(damaged());
    }
    let body = &mut whole["body"];
    stored::hunt::upgrade(body).ok_or_else(damaged)?;
    // Going through text reuses the deserializers that are compiled for shard files.
    let record: Record = serde_json::from_str(&body.to_string()).map_err(|_| damaged())?;
    let can_be_planned = |plans: &_, origins: &[&Origin]| guides.is_none_or(|guides| guides.is_sound(plans, origins));
    if !record.state.is_sound(record.hunt.scenarios.len(), &can_be_planned) {
        return Err(damaged());
    }
    Ok(record)
}

//! The inputs of programs: everything that they read from the host.
//!
//! A saved case records the inputs of its run. Hunts, shards and reports use those of all their
//! runs, because a single run may never reach a file such as a recovery script.

pub(super) mod hashes;
mod input;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use shaketable_guest::Output;
use shaketable_guest::container::{PathFilter, Source};
use shaketable_sim::id::NodeId;

use super::config::{Config, Program};
use super::container::{Container, host_source};
use super::log::printable;
use super::observer;
use crate::output::own_files;
use crate::runtime::identity::SystemIdentity;
use crate::runtime::provenance::FileHash;

pub(super) use input::Input;

/// Stands for the hash of a file that does not exist.
pub(super) const MISSING: &str = "missing";

/// The index of the host's libraries changes with every package. The libraries that it selects
/// are inputs themselves.
const LIBRARY_INDEX: &str = "ld.so.cache";

/// Collects the inputs of all runs of a program, once it is started.
#[derive(Default)]
pub(super) struct Tracker(OnceLock<Mutex<SystemIdentity>>);

impl Tracker {
    pub(super) fn is_started(&self) -> bool {
        self.0.get().is_some()
    }

    fn lock(&self) -> Option<MutexGuard<'_, SystemIdentity>> {
        Some(self.0.get()?.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Program {
    /// Selects Shaketable's own output, which programs must not find among their files.
    pub(super) fn own_files(&self) -> PathFilter {
        PathFilter((self.model >= 3).then_some(own_files::is_own))
    }

    /// Returns whether the copies of a container's bind mounts omit a file.
    pub(super) fn hides(&self, container: &Container, file: &Path) -> bool {
        container.hidden.iter().any(|path| file.ends_with(path)) || self.own_files().matches(file)
    }

    pub(super) fn track_inputs(&self) {
        self.inputs.0.get_or_init(|| Mutex::new(self.present_identity(&SystemIdentity::default())));
    }

    pub(super) fn identity(&self) -> SystemIdentity {
        self.inputs.lock().map(|identity| identity.clone()).unwrap_or_default()
    }

    /// Hashes the inputs that are known without a run, and those of an earlier identity.
    pub(super) fn present_identity(&self, earlier: &SystemIdentity) -> SystemIdentity {
        let mut hashes = BTreeMap::new();
        hashes.insert("execution model".to_owned(), self.model.to_string());
        hashes.extend(images(self).into_iter().chain(copies(self)).map(|file| (file.path, file.sha256)));
        let processes: Vec<_> = self.groups.iter().map(|group| &group.software.process).collect();
        hashes.insert("process settings".to_owned(), hashes::text(&format!("{processes:?}")));
        let checks: Vec<_> =
            self.services().map(|service| (&service.published, service.restarts_after_outage)).collect();
        hashes.insert("ports and restart policies".to_owned(), hashes::text(&format!("{checks:?}")));
        hashes.insert("networks".to_owned(), hashes::text(&self.describe_networks()));
        // With another search path, the old executable may still exist unchanged.
        for (name, file) in &self.paths.searched {
            hashes.insert(format!("command {name}"), hashes::file(file).unwrap_or_default());
        }
        for name in earlier.0.keys() {
            let hash = || Input::parse(name)?.hash(self);
            hashes.entry(name.clone()).or_insert_with(|| hash().unwrap_or_else(|| MISSING.to_owned()));
        }
        SystemIdentity(hashes)
    }
}

/// Records the inputs that a machine has reported. They are hashed at once, because they may be
/// edited while a search runs.
pub(super) fn note(config: &Config, machine: NodeId, outputs: &[Output]) {
    let program = &config.program;
    for output in outputs {
        let Output::HostFile(access) = output else { continue };
        let Some(input) = Input::of(program, &config.software(machine).container, access) else { continue };
        if let Some(mut identity) = program.inputs.lock().filter(|_| !input.path.ends_with(LIBRARY_INDEX)) {
            identity.0.entry(input.to_string()).or_insert_with(|| {
                let mut hash = None;
                // The hash function selects its instructions with `cpuid`.
                shaketable_guest::unrestricted(&mut || hash = input.hash(program));
                hash.unwrap_or_else(|| MISSING.to_owned())
            });
        }
        observer::note_input(|| config.name(machine), input);
    }
}

/// Returns the digest of each image.
pub(super) fn images(program: &Program) -> Vec<FileHash> {
    let containers = program.groups.iter().map(|group| &group.software.container);
    let images: BTreeMap<_, _> =
        containers.filter_map(|container| container.reference.as_ref().zip(container.image.as_ref())).collect();
    images
        .iter()
        .map(|(name, image)| FileHash { sha256: image.digest.clone(), path: printable(&format!("image {name}")) })
        .collect()
}

/// Returns the hashes of the bind mounts that machines copy, because their use is not observed.
pub(super) fn copies(program: &Program) -> Vec<FileHash> {
    let mut copies = Vec::new();
    for group in &program.groups {
        let container = &group.software.container;
        let is_hidden = |file: &Path| program.hides(container, file);
        for mount in container.mounts.iter().filter(|mount| matches!(mount.source, Source::Volume(_))) {
            let path = printable(&format!("{}:{}", group.name, mount.target.display()));
            let layer = program.layers.iter().find(|(layer, _)| layer.provides(&mount.source));
            let hash = |source| layer.map_or_else(|| hashes::tree(source, &is_hidden), |(_, copy)| copy.digest.clone());
            copies.extend(host_source(mount).map(|source| FileHash { sha256: hash(source), path }));
        }
    }
    copies
}

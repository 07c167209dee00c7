//! The inputs of programs: everything that they read from the host.
//!
//! A saved case records the inputs of its run. Hunts, shards and reports use those of all their
//! runs, because a single run may never reach a file such as a recovery script.

pub(crate) mod hashes;
mod input;
mod tracker;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use shaketable_core::input::project::is_inert;
use shaketable_core::runtime::identity::SystemIdentity;
use shaketable_core::runtime::provenance::FileHash;
use shaketable_guest::Output;
use shaketable_guest::container::Source;
use shaketable_sim::base::id::NodeId;

use super::config::Config;
use super::observer;
use crate::spec::container::host_source;
use crate::spec::program::Program;
use crate::spec::text::printable;

pub(crate) use input::Input;
pub(crate) use tracker::Tracker;
pub(super) use tracker::are_tracked;

/// Stands for the hash of a file that does not exist.
pub(crate) const MISSING: &str = "missing";

impl Program {
    /// Hashes the inputs that are known without a run, and those of an earlier identity.
    pub(crate) fn present_identity(&self, earlier: &SystemIdentity) -> SystemIdentity {
        let mut hashes = BTreeMap::new();
        hashes.insert("execution model".to_owned(), shaketable_guest::EXECUTION_MODEL.to_string());
        hashes.extend(images(self).into_iter().chain(copies(self)).map(|file| (file.path, file.sha256)));
        let processes: Vec<_> = self.groups.iter().map(|group| &group.software.process).collect();
        hashes.insert("process settings".to_owned(), hashes::text(&format!("{processes:?}")));
        let checks: Vec<_> =
            self.services().map(|service| (&service.published, service.restarts_after_outage)).collect();
        hashes.insert("ports and restart policies".to_owned(), hashes::text(&format!("{checks:?}")));
        if self.tests.is_some() {
            let ports: Vec<_> = self.services().map(|service| &service.local_ports).collect();
            hashes.insert("ports of localhost".to_owned(), hashes::text(&format!("{ports:?}")));
        }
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

/// Records the inputs that a machine has reported.
pub(super) fn note(config: &Config, machine: NodeId, outputs: &[Output]) {
    let program = &config.program;
    for output in outputs {
        let Output::HostFile(access) = output else { continue };
        let Some(input) = Input::of(program, &config.software(machine).container, access) else { continue };
        tracker::add(&input);
        observer::note_input(|| config.name(machine), input);
    }
}

/// Returns the digest of each image.
pub(crate) fn images(program: &Program) -> Vec<FileHash> {
    let mut images = BTreeMap::new();
    for group in &program.groups {
        let container = &group.software.container;
        let Some((name, image)) = container.reference.as_ref().zip(container.image.as_ref()) else { continue };
        // Masked names could be equal.
        let is_masked = program.redaction.masked(name) != *name;
        images.insert(if is_masked { format!("of {}", group.name) } else { name.clone() }, image);
    }
    images
        .iter()
        .map(|(name, image)| FileHash { sha256: image.digest.clone(), path: printable(&format!("image {name}")) })
        .collect()
}

/// Returns the hashes of the bind mounts that machines copy, because their use is not observed.
fn copies(program: &Program) -> Vec<FileHash> {
    identify_copies(program, hashes::file)
}

/// The same for a saved case, which an edit of the documentation or of a case must not outdate.
pub(crate) fn copied_code(program: &Program) -> Vec<FileHash> {
    // A layer is large, so each is hashed once.
    static LAYERS: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());
    hash_copies(program, &|source, is_hidden, layer| {
        let hash = || hashes::tree(source, &|file| is_hidden(file) || is_inert(file), hashes::file);
        let Some(digest) = layer else { return hash() };
        LAYERS.lock().unwrap_or_else(PoisonError::into_inner).entry(digest.to_owned()).or_insert_with(hash).clone()
    })
}

fn identify_copies(program: &Program, identify: hashes::Identify) -> Vec<FileHash> {
    hash_copies(program, &|source, is_hidden, layer| {
        layer.map_or_else(|| hashes::tree(source, is_hidden, identify), str::to_owned)
    })
}

/// Hashes a mount, given its source, its hidden files, and the digest of its layer if it has one.
type HashCopy<'a> = &'a dyn Fn(&Path, &dyn Fn(&Path) -> bool, Option<&str>) -> String;

fn hash_copies(program: &Program, hash: HashCopy<'_>) -> Vec<FileHash> {
    let mut copies = Vec::new();
    for group in &program.groups {
        let container = &group.software.container;
        let is_hidden = |file: &Path| program.hides(container, file);
        for mount in container.mounts.iter().filter(|mount| matches!(mount.source, Source::Volume(_))) {
            let path = printable(&format!("{}:{}", group.name, mount.target.display()));
            let layer = program.layers.iter().find(|(layer, _)| layer.provides(&mount.source));
            let hash = |source| hash(source, &is_hidden, layer.map(|(_, copy)| &*copy.digest));
            copies.extend(host_source(mount).map(|source| FileHash { sha256: hash(source), path }));
        }
    }
    copies
}

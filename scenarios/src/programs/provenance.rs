//! Finds the [`Provenance`] of a run by repeating it under observation.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};
use shaketable_guest::container::Source;
use shaketable_guest::{Observe, Output, SCENARIO};

use super::aims::AimFinder;
use super::config::Program;
use super::container::host_source;
use super::log::printable;
use super::observer::{Event, observe};
use crate::runtime::Rerun;
use crate::runtime::provenance::{FileHash, Provenance, SEARCH_SEEDS};

/// The name of the one hash for the files that are not listed, such as an interpreter's modules.
pub(super) const OTHERS: &str = "(other files of the host)";

thread_local! {
    /// The last result, by the digest of its run: shrinking asks twice for each.
    static LAST: RefCell<Option<(u64, Provenance)>> = const { RefCell::new(None) };
}

fn hex(hash: Sha256) -> String {
    hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Returns the hash of a file, and whether it is an executable or a library.
fn hash_file(path: &Path) -> io::Result<(String, bool)> {
    let (mut file, mut hash, mut buffer, mut is_code) = (File::open(path)?, Sha256::new(), vec![0; 1 << 16], None);
    while let len @ 1.. = file.read(&mut buffer)? {
        is_code.get_or_insert([&b"\x7fELF"[..], b"PK", b"#!"].iter().any(|magic| buffer.starts_with(magic)));
        hash.update(&buffer[..len]);
    }
    Ok((hex(hash), is_code == Some(true)))
}

/// Hashes the names and contents of the files that a copy of `path` has.
fn hash_tree(path: &Path, hidden: &[PathBuf]) -> String {
    let mut hash = Sha256::new();
    if let Ok(target) = fs::read_link(path) {
        hash.update(target.as_os_str().as_encoded_bytes());
    } else if path.is_file() {
        hash.update(hash_file(path).unwrap_or_default().0);
    } else {
        let entries = fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
        for entry in entries.filter(|entry| !hidden.iter().any(|path| entry.ends_with(path))).collect::<BTreeSet<_>>() {
            hash.update(entry.file_name().unwrap_or_default().as_encoded_bytes());
            hash.update(hash_tree(&entry, hidden));
        }
    }
    hex(hash)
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
fn copies(program: &Program) -> Vec<FileHash> {
    let mut copies = Vec::new();
    for group in &program.groups {
        let container = &group.software.container;
        for mount in container.mounts.iter().filter(|mount| matches!(mount.source, Source::Volume(_))) {
            let path = printable(&format!("{}:{}", group.name, mount.target.display()));
            copies.extend(
                host_source(mount).map(|source| FileHash { sha256: hash_tree(source, &container.hidden), path }),
            );
        }
    }
    copies
}

/// Returns the provenance of the run with this digest.
pub(super) fn provenance(program: &Program, digest: u64, rerun: Rerun<'_>) -> Provenance {
    if let Some((_, known)) = LAST
        .with_borrow(Clone::clone)
        .filter(|(last, known)| *last == digest && known.files.starts_with(&images(program)))
    {
        return known;
    }
    let found = find(program, rerun);
    LAST.set(Some((digest, found.clone())));
    found
}

/// Observes a run, and returns its provenance.
pub(super) fn find(program: &Program, rerun: Rerun<'_>) -> Provenance {
    let mut files: BTreeMap<PathBuf, Option<(String, bool)>> = BTreeMap::new();
    let mut aims = AimFinder::default();
    let mut watch = |event: Event| {
        for (name, output) in &event.outputs {
            if let Output::HostFile(path) = output {
                // Machines can mount different files at one path.
                let is_mounted = program.groups.iter().any(|group| group.software.container.mount_of(path).is_some());
                let key = if is_mounted { format!("{name}:{}", path.display()).into() } else { path.clone() };
                files.entry(key).or_insert_with(|| hash_file(&event.host_path(name, path).ok()?).ok());
            }
        }
        aims.observe(&event);
    };
    observe(Observe { files: true, ..Observe::default() }, &mut watch, rerun);

    let (mut listed, mut others) = ([images(program), copies(program)].concat(), Sha256::new());
    for (path, (sha256, is_code)) in files.into_iter().filter_map(|(path, hash)| Some((path, hash?))) {
        let is_listed = is_code || path.starts_with(SCENARIO) || path.is_relative();
        let file = FileHash { sha256, path: printable(&path.to_string_lossy()) };
        if is_listed { listed.push(file) } else { others.update(file.to_string()) }
    }
    listed.push(FileHash { sha256: hex(others), path: OTHERS.to_owned() });
    Provenance {
        model: program.model,
        cpu: shaketable_guest::processor(),
        files: listed,
        aims: aims.finish(),
        search_seeds: SEARCH_SEEDS,
    }
}

//! The list of the cases that hunts have written into a folder. Only these may be deleted.
//!
//! Each line is the digest of a name and a text, so a case that is renamed or edited becomes the
//! user's. The list is separate from the state, because it must outlive a restart and a kill.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use shaketable_core::output::atomic_file::{write_anew_announced, write_atomic};
use shaketable_core::output::own_files::HUNT_LEDGER;
use shaketable_sim::base::digest::digest_of;

fn entry(name: &str, text: &str) -> String {
    format!("{:016x}\n", digest_of(&format!("{name}/{text}")))
}

fn has(folder: &Path, entry: &str) -> bool {
    fs::read_to_string(folder.join(HUNT_LEDGER)).is_ok_and(|ledger| ledger.contains(entry))
}

fn add(folder: &Path, entry: &str) {
    let ledger = File::options().create(true).append(true).open(folder.join(HUNT_LEDGER));
    // After a failure, the case is merely never deleted.
    let _ = ledger.and_then(|mut ledger| ledger.write_all(entry.as_bytes()));
}

/// Returns whether a case is still as a hunt wrote it.
pub(super) fn owns(folder: &Path, name: &str) -> bool {
    let path = folder.join(name);
    let is_regular = fs::symlink_metadata(&path).is_ok_and(|found| found.is_file());
    is_regular && fs::read_to_string(&path).is_ok_and(|text| has(folder, &entry(name, &text)))
}

/// Writes a case under the first free name. Returns its path, and whether it is new.
///
/// The case is listed before it exists, so that a kill cannot leave it unlisted.
pub(super) fn write(folder: &Path, stem: &str, text: &str) -> io::Result<(PathBuf, bool)> {
    write_anew_announced(folder, stem, text, &|path| {
        let entry = entry(&path.file_name().unwrap_or_default().to_string_lossy(), text);
        if fs::symlink_metadata(path).is_err() && !has(folder, &entry) {
            add(folder, &entry);
        }
    })
}

/// Deletes a case if it is still as a hunt wrote it.
pub(super) fn remove(folder: &Path, name: &str) {
    if owns(folder, name) {
        // The file may already be gone.
        let _ = fs::remove_file(folder.join(name));
    }
}

/// Moves a case that was just saved over one that is still as a hunt wrote it. Returns whether it
/// has.
pub(super) fn replace(folder: &Path, old: &str, new: &str) -> bool {
    let Some(text) = fs::read_to_string(folder.join(new)).ok().filter(|_| owns(folder, old)) else { return false };
    if old == new {
        return true;
    }
    add(folder, &entry(old, &text));
    let is_replaced = write_atomic(&folder.join(old), &text).is_ok();
    if is_replaced {
        remove(folder, new);
    }
    is_replaced
}

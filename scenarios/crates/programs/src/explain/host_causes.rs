//! Finds what on the host may have made two runs of programs differ: its files or its processor.
//!
//! A file often changes only once, between the two runs, and its earlier content is gone by the
//! time they are compared. So this module looks at the time of each file's last change.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::sync::OnceLock;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use shaketable_core::runtime::Rerun;
use shaketable_guest::{Access, AccessKind, Observe, Output};

use crate::machine::observer::{Event, Stops, observe};
use crate::spec::text::printable;

/// Maximum number of changed files to name.
const SHOWN_FILES: usize = 6;

/// When the first run of programs started, since the Unix epoch.
static START: OnceLock<Duration> = OnceLock::new();

/// Must be called before each run of programs.
pub(crate) fn note_start() {
    START.get_or_init(|| SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default());
}

/// Repeats a run to find the files that it reads. Returns the likely causes, one per line.
pub(crate) fn find(rerun: Rerun<'_>) -> Vec<String> {
    let mut has_changed: BTreeMap<String, bool> = BTreeMap::new();
    let mut watch = |event: Event| {
        for (machine, output) in &event.outputs {
            if let Output::HostFile(Access { kind: AccessKind::Content, path }) = output {
                // Linux adds this suffix to a file that was replaced or removed after it was
                // opened.
                let name = path.to_string_lossy();
                let replaced = name.strip_suffix(" (deleted)");
                let file = || fs::metadata(event.host_path(machine, path).ok()?).ok();
                *has_changed.entry(replaced.unwrap_or(&name).to_owned()).or_default() |=
                    replaced.is_some() || file().is_some_and(|file| is_recent(&file));
            }
        }
    };
    observe(Observe { files: true, ..Observe::default() }, Stops::Always, &mut watch, rerun);
    let changed: Vec<_> = has_changed.iter().filter(|(_, changed)| **changed).map(|(path, _)| path).collect();
    if changed.is_empty() {
        return vec![
            format!("none of the {} files that the programs read has changed", has_changed.len()),
            "a file that they look for may have been created or removed".to_owned(),
            format!("they may use `rdrand` or `cpuid` of the processor: {}", shaketable_guest::processor()),
        ];
    }
    let named = changed.iter().take(SHOWN_FILES).map(|path| printable(path));
    let mut lines: Vec<String> = named.map(|path| format!("{path} changed while this command was running")).collect();
    lines.extend((changed.len() > SHOWN_FILES).then(|| format!("and so did {} more", changed.len() - SHOWN_FILES)));
    lines.push("programs read the host's files; run again when those no longer change".to_owned());
    lines
}

/// Uses the time of the last status change, because package managers backdate the modification.
fn is_recent(file: &fs::Metadata) -> bool {
    let changed = Duration::new(file.ctime().try_into().unwrap_or(0), file.ctime_nsec().try_into().unwrap_or(0));
    START.get().is_some_and(|start| changed >= *start)
}

//! Describes the state of a disk for crash sites.

use std::collections::BTreeSet;

use super::{Disk, Id};

/// The most files that are examined at each send, so that its cost is bounded.
const MAX_FILES: usize = 32;

/// The longest pattern, in characters.
const MAX_PATTERN: usize = 120;

/// Returns whether a part of a file name is likely to differ between files with the same purpose.
fn is_variable(word: &str) -> bool {
    let has_digit = word.contains(|letter: char| letter.is_ascii_digit());
    let is_hexadecimal = word.len() >= 4 && word.chars().all(|letter| letter.is_ascii_hexdigit());
    let has_mixed_case = word.chars().skip(1).any(char::is_uppercase) && word.contains(char::is_lowercase);
    let is_temporary = word.len() >= 6 && (word.starts_with("tmp") || has_mixed_case);
    has_digit || is_hexadecimal || is_temporary
}

/// Replaces the numbers, ids and random parts of a path by `*`.
pub(crate) fn name_pattern(path: &str) -> String {
    let is_separator = |letter: char| !letter.is_alphanumeric();
    let mut pattern = String::new();
    for part in path.split_inclusive(is_separator) {
        let (word, separator) = part.split_at(part.trim_end_matches(is_separator).len());
        if !is_variable(word) {
            pattern += word;
        } else if pattern.ends_with("*-") || pattern.ends_with("*_") {
            // The groups of a UUID or a date are one variable.
            pattern.pop();
        } else {
            pattern.push('*');
        }
        pattern += separator;
    }
    pattern.chars().take(MAX_PATTERN).map(|letter| if letter.is_control() { '?' } else { letter }).collect()
}

impl Disk {
    pub(crate) fn pattern_of(&self, id: Id) -> Option<String> {
        Some(name_pattern(&self.inodes.get(&id)?.path))
    }

    /// Returns an upper bound: an operation can change both a file and the journal.
    pub(crate) fn unsynced_operations(&self) -> u32 {
        let changes: usize = self.dirty.iter().filter_map(|id| Some(self.inodes.get(id)?.pending.len())).sum();
        u32::try_from(changes + self.journal.len()).unwrap_or(u32::MAX)
    }

    /// Returns the patterns of the newest files with unsynced content, and of the directories with
    /// unsynced entries.
    pub(crate) fn unsynced_patterns(&self) -> BTreeSet<String> {
        let has_changes = |id: &Id| self.inodes.get(id).is_some_and(|inode| !inode.pending.is_empty());
        let files = self.dirty.iter().rev().copied().filter(has_changes).take(MAX_FILES);
        let entries = self.journal.iter().rev().take(MAX_FILES).flat_map(|record| &record.entries);
        let directories = entries.map(|((directory, _), _)| *directory);
        files.chain(directories).filter_map(|id| self.pattern_of(id)).collect()
    }
}

#[test]
fn files_with_one_purpose_have_one_pattern() {
    for (path, pattern) in [
        ("wal/0000000000000000-000000000000002a.wal", "wal/*.wal"),
        ("indexes/1b4e28ba-2fa1-abcd-883f-b9a761bde3fb/data.mdb", "indexes/*/data.mdb"),
        ("updates/.tmpxkqzrw", "updates/.*"),
        ("state.aXbYcZ", "state.*"),
        ("db/VERSION", "db/VERSION"),
        ("raft.db.tmp", "raft.db.tmp"),
        ("größe\n", "größe?"),
    ] {
        assert_eq!(name_pattern(path), pattern);
    }
}

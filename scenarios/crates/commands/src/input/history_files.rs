//! Finds recorded histories in folders.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use shaketable_core::scenario::files::{cannot_read, walk};
use shaketable_histories::stores::{self, JEPSEN_FILES};

/// Extensions of history files, before `.gz` if they are compressed.
const HISTORIES: [&str; 9] = [".ndjson", ".jsonl", ".json", ".edn", ".log", ".txt", ".csv", ".tsv", ".jepsen"];

/// Extensions that a node's logs and settings rarely have.
const EVENT_FILES: [&str; 4] = [".ndjson", ".jsonl", ".edn", ".jepsen"];

/// Files that only the folder of a test of Jepsen has.
const OF_JEPSEN: [&str; 5] = ["results.edn", "test.edn", "test.fressian", "test.jepsen", "jepsen.log"];

/// Returns the history files, each once, and messages about folders that cannot be read or contain
/// no history. A folder stands for the histories below it; a note names its other files. A
/// report of etcd is returned as its directory.
pub(crate) fn histories(paths: &[PathBuf]) -> (Vec<PathBuf>, String, String) {
    let (mut files, mut wrong, mut known) = (Vec::new(), String::new(), BTreeSet::new());
    let mut skipped = Vec::new();
    for path in paths {
        let mut below = Vec::new();
        if let Some(report) = stores::report_of(path) {
            files.extend(known.insert(report.clone()).then_some(report));
            continue;
        }
        if !path.is_dir() {
            known.insert(path.clone());
            files.push(path.clone()); // A file given twice is read twice.
            continue;
        }
        let walked = walk(path, &|_| true, &mut below);
        let (mut found, mut others) = histories_among(&below);
        let reports: BTreeSet<PathBuf> = found.iter().filter_map(|file| stores::report_of(file)).collect();
        found.iter_mut().for_each(|file| *file = stores::report_of(file).unwrap_or_else(|| file.clone()));
        let is_attachment = |file: &mut PathBuf| reports.iter().any(|report| stores::is_attachment(file, report));
        others.extend(found.extract_if(.., is_attachment));
        // The log may replace the `test.jepsen` of an interrupted test.
        let is_log = |file: &Path| JEPSEN_FILES[2..].iter().any(|name| file.ends_with(name));
        others.retain(|file| !(is_log(file) && found.contains(&file.with_file_name(JEPSEN_FILES[1]))));
        if let Err((path, error)) = walked {
            wrong += &cannot_read(&path, &error);
        } else if found.is_empty() {
            let ends = HISTORIES.map(|end| format!("*{end}")).join(", ");
            wrong += &format!("error: no history found in {}: directories are searched for {ends}\n", path.display());
        }
        files.extend(found.into_iter().filter(|file| known.insert(file.clone())));
        skipped.extend(others.iter().map(|file| file.strip_prefix(path).unwrap_or(file).display().to_string()));
    }
    let mut notes = String::new();
    if !skipped.is_empty() && wrong.is_empty() {
        let more = if skipped.len() > 5 { format!(" and {} others", skipped.len() - 5) } else { String::new() };
        skipped.truncate(5);
        notes = format!(
            "note: skipped {}{more}: their names indicate that they are not histories, or are duplicates\n",
            skipped.join(", ")
        );
    }
    (files, wrong, notes)
}

/// Divides files into histories and others. A test of Jepsen has one history, whatever else its
/// folder contains.
fn histories_among(files: &[PathBuf]) -> (Vec<PathBuf>, Vec<PathBuf>) {
    let tests = jepsen_tests(files);
    let has_end = |file: &Path, ends: &[&str]| ends.iter().any(|end| plain_name(file).ends_with(end));
    files.iter().cloned().partition(|file| {
        let is_candidate = has_end(file, &HISTORIES) && !OF_JEPSEN.contains(&plain_name(file).as_str());
        match file.ancestors().find_map(|folder| tests.get(folder)) {
            None => is_candidate,
            Some(test) if test.history == file => true,
            Some(test) if test.is_certain => false,
            // Subfolders have the logs and settings of nodes.
            Some(test) => is_candidate && (test.history.parent() == file.parent() || has_end(file, &EVENT_FILES)),
        }
    })
}

/// The folder of a test of Jepsen.
struct JepsenTest<'a> {
    history: &'a Path,
    /// Whether more than a `jepsen.log` marks it. That alone may be one of several collected logs.
    is_certain: bool,
}

/// Returns the tests of Jepsen by their folders.
fn jepsen_tests(files: &[PathBuf]) -> BTreeMap<&Path, JepsenTest<'_>> {
    let mut folders: BTreeMap<&Path, BTreeMap<String, &Path>> = BTreeMap::new();
    for (folder, file) in files.iter().filter_map(|file| Some((file.parent()?, file))) {
        folders.entry(folder).or_default().entry(plain_name(file)).or_insert(file);
    }
    let mut tests = BTreeMap::new();
    for (folder, mut named) in folders {
        named.retain(|name, _| OF_JEPSEN.contains(&name.as_str()) || JEPSEN_FILES.contains(&name.as_str()));
        let Some(&history) = JEPSEN_FILES.iter().find_map(|name| named.get(*name)) else { continue };
        // The enclosing test would otherwise hide the history.
        let is_nested = plain_name(history) == JEPSEN_FILES[0] && folder.ancestors().any(|it| tests.contains_key(it));
        let is_certain = named.len() > 1 || named.contains_key("test.jepsen") || is_nested;
        // `independent/KEY` looks like a test, but repeats a part of its test's history.
        let is_part = folder
            .ancestors()
            .any(|above| above.ends_with("independent") && above.parent().is_some_and(|test| tests.contains_key(test)));
        if !is_part && (is_certain || named.contains_key("jepsen.log")) {
            tests.insert(folder, JepsenTest { history, is_certain });
        }
    }
    tests
}

/// Returns the name of a file in lower case, without `.gz`.
fn plain_name(file: &Path) -> String {
    let name = file.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    name.strip_suffix(".gz").unwrap_or(&name).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_of_jepsen_has_one_history() {
        let wanted = [
            "a/history.edn",
            "a/again/history.edn",
            "a/rerun/test.jepsen",
            "b/test.jepsen",
            "c/jepsen.log",
            "c/mine.log",
            "c/more/mine.edn",
            "d/history.txt",
            "d/X.NDJSON.gz",
            "f/history.edn.gz",
            "independent/history.edn",
        ];
        let others = [
            "a/test.jepsen",
            "a/n1/db.log",
            "a/n1/config.json",
            "a/elle/G0.txt",
            "a/independent/1/results.edn",
            "a/independent/1/history.edn",
            "a/notes.txt",
            "a/latency.csv",
            "a/n1/config.edn",
            "b/jepsen.log",
            "b/console.log",
            "c/n1/db.log",
            "f/history.txt",
            "f/notes.txt",
            "independent/results.edn",
            "e/results.edn",
            "x.png",
        ];
        let paths = |names: &[&str]| names.iter().map(PathBuf::from).collect::<Vec<_>>();
        assert_eq!(histories_among(&[paths(&others), paths(&wanted)].concat()), (paths(&wanted), paths(&others)));
    }
}

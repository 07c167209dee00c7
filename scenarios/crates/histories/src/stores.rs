//! Reads a history from a file, or from a directory in which a test framework stored it.

use std::fs;
use std::io::Read;
use std::path::{self, Path, PathBuf};

use shaketable_sim::base::sort::CompactSort;
use shaketable_text::counted;

use super::calls::{History, Keyed};
use super::event::Mistake;
use super::formats::{self, source::Format};
use super::pairing::Pairing;
use super::rename::Rename;
use super::value::Value;
use crate::input;

/// The files in which Jepsen stores the history of a test, the best one first.
pub const JEPSEN_FILES: [&str; 4] = ["history.edn", "test.jepsen", "history.txt", "jepsen.log"];

/// The file of each client in a report of etcd's robustness tests.
const CLIENT_FILE: &str = "operations.json";

/// A history and the name of its format, or its errors.
pub(super) type Loaded = Result<(&'static str, History), Vec<Mistake>>;

/// Reads histories with these options.
#[derive(Clone, Copy)]
pub(super) struct Loader<'a> {
    pub(super) format: Option<Format>,
    pub(super) keyed: Keyed,
    pub(super) renames: &'a [Rename],
    pub(super) strict_cas: bool,
}

impl Loader<'_> {
    pub(super) fn stream(self, input: Box<dyn Read + '_>) -> Loaded {
        let mut pairing = Pairing::new(self.keyed, self.renames);
        let format = self.add(&mut pairing, input, None)?;
        Ok((format, pairing.finish()?))
    }

    fn add(
        self,
        pairing: &mut Pairing<'_>,
        input: Box<dyn Read + '_>,
        process: Option<&Value>,
    ) -> Result<&'static str, Vec<Mistake>> {
        let read =
            formats::read(input, self.format, self.renames, self.strict_cas, |reader| pairing.read(reader, process));
        let (format, paired) = read.map_err(|mistake| vec![mistake])?;
        paired.map(|()| format)
    }

    /// Reads the history at a path. Also returns the path that the result refers to.
    pub(super) fn path(self, path: &Path) -> (PathBuf, Loaded) {
        if !input::is_stdin(path) && path.is_dir() {
            return self.report(path);
        }
        let loaded = open(path).and_then(|input| self.stream(input));
        self.replacement(path, &loaded).unwrap_or((path.to_owned(), loaded))
    }

    /// Reads another file of an interrupted Jepsen test, if it has more operations. Such a test has
    /// stored only complete chunks of its history, but has logged every event.
    fn replacement(self, path: &Path, loaded: &Loaded) -> Option<(PathBuf, Loaded)> {
        let name = path.file_name()?.to_str()?;
        let rank = JEPSEN_FILES.iter().position(|known| *known == name.trim_end_matches(".gz"))?;
        let beside = |name: &str| existing(&path.with_file_name(name));
        let is_interrupted =
            JEPSEN_FILES[rank] == "test.jepsen" && beside("results.edn").or(beside("history.edn")).is_none();
        if !(is_interrupted && path.is_file() || fs::metadata(path).is_ok_and(|file| file.len() == 0)) {
            return None;
        }
        let known = loaded.as_ref().map_or(0, |(_, history)| history.calls.len());
        let (other, mut replacement) = self.path(&JEPSEN_FILES[rank + 1..].iter().find_map(|name| beside(name))?);
        match &mut replacement {
            Ok((_, history)) if history.calls.len() > known => history.notes.push(format!(
                "`{name}` has only {}, as after an interrupted test, so this file was checked instead",
                counted(known as u64, "readable operation")
            )),
            Err(_) if known == 0 => {}
            _ => return None,
        }
        Some((other, replacement))
    }

    /// Merges the clients' files in a report of etcd's robustness tests.
    fn report(self, directory: &Path) -> (PathBuf, Loaded) {
        let mut pairing = Pairing::new(self.keyed, self.renames);
        let mut format = Format::Ndjson.name();
        let files = client_files(directory);
        for file in &files {
            let client = file.parent().and_then(Path::file_name).unwrap_or_default();
            let client = Value::Text(client.to_string_lossy().into_owned());
            match open(file).and_then(|input| self.add(&mut pairing, input, Some(&client))) {
                Ok(name) => format = name,
                Err(mistakes) => return (file.clone(), Err(mistakes)),
            }
        }
        let loaded = pairing.finish().map(|mut history| {
            let clients = counted(files.len() as u64, "client");
            history.notes.insert(0, format!("merged {clients}; lines refer to each client's `{CLIENT_FILE}`"));
            (format, history)
        });
        (directory.to_owned(), loaded)
    }
}

fn open(path: &Path) -> Result<Box<dyn Read>, Vec<Mistake>> {
    input::stream(path).map_err(|error| vec![Mistake::new(0, format!("cannot be read: {error}"), "")])
}

/// Returns the path, or that of its compressed form, if the file exists.
fn existing(path: &Path) -> Option<PathBuf> {
    let mut compressed = path.as_os_str().to_owned();
    compressed.push(".gz");
    [path.to_owned(), compressed.into()].into_iter().find(|path| path.is_file())
}

fn is_client(directory: &Path) -> bool {
    let number = directory.file_name().and_then(|name| name.to_str()?.strip_prefix("client-"));
    number.is_some_and(|number| number.parse::<u32>().is_ok())
}

fn client_files(report: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(report).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut files: Vec<_> =
        entries.filter(|path| is_client(path)).filter_map(|client| existing(&client.join(CLIENT_FILE))).collect();
    files.compact_sort();
    files
}

/// Returns the directory of an etcd robustness report, if this file is the history of one of its
/// clients. Alone, it would show reads of values that nobody wrote.
pub fn report_of(file: &Path) -> Option<PathBuf> {
    let name = file.file_name()?.to_str()?;
    if name.trim_end_matches(".gz") != CLIENT_FILE || !is_client(path::absolute(file).ok()?.parent()?) {
        return None;
    }
    let client = file.parent().filter(|_| file.is_file())?;
    Some(match client.parent().filter(|_| is_client(client)) {
        Some(report) if report.as_os_str().is_empty() => PathBuf::from("."),
        Some(report) => report.to_owned(),
        None => client.join(".."),
    })
}

/// Returns whether a file is a part of a report that holds no operations: watches, the data of a
/// server, or the summary.
pub fn is_attachment(file: &Path, report: &Path) -> bool {
    let below = file.strip_prefix(report).unwrap_or(file);
    let first = below.iter().next().unwrap_or_default().to_string_lossy();
    file.parent().is_some_and(is_client) || first.starts_with("server-") || first == "report.json"
}

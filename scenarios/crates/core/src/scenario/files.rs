//! Finds scenario files in folders, and reads them.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use shaketable_sim::base::sort::CompactSort;
use shaketable_text::command;

use crate::input;
use crate::input::project::REGRESSIONS;
use crate::input::selection::Selection;
use crate::output::own_files::{DEFAULT_OUTPUT, is_marked_output, is_output_directory};
use crate::scenario::Scenario;
use crate::scenario::load::{included_files, is_saved_case, raw};
use crate::scenario::origin::{CaseSettings, load_case, note_stored_copies};
use crate::scenario::tables::Tables;

/// Why no scenario was loaded.
#[derive(PartialEq, Eq, Debug)]
pub enum LoadError {
    /// A path or file is invalid; holds the message.
    Wrong(String),
    /// The paths are valid but contain no scenario; holds the message.
    Nothing(String),
}

impl From<String> for LoadError {
    fn from(message: String) -> LoadError {
        LoadError::Wrong(message)
    }
}

/// Reads the scenarios in these files, and in all files below these folders.
///
/// # Errors
/// If any file is invalid: all mistakes in all files at once. `color` styles them for a terminal.
pub fn read_all(paths: &[PathBuf], tables: &Tables, color: bool) -> Result<Vec<Scenario>, LoadError> {
    let (scenarios, invalid_rows) = read_rows(paths, tables, color)?;
    if invalid_rows.is_empty() { Ok(scenarios) } else { Err(LoadError::Wrong(invalid_rows.join("\n"))) }
}

/// Like [`read_all`], but also returns the errors of the invalid rows of a comparison, if that has
/// a valid one.
pub fn read_rows(paths: &[PathBuf], tables: &Tables, color: bool) -> Result<(Vec<Scenario>, Vec<String>), LoadError> {
    let (files, mut wrong) = find(paths, tables)?;
    let (mut scenarios, mut invalid) = (Vec::new(), Vec::<(PathBuf, String)>::new());
    for file in files {
        match read(&file, tables, color) {
            Ok(scenario) => scenarios.push(scenario),
            // The rows of a comparison share most of their errors.
            Err(error) if wrong.iter().chain(invalid.iter().map(|it| &it.1)).any(|known| *known == error) => {}
            Err(error) => invalid.push((file, error)),
        }
    }
    let mut only_rows_are_wrong = wrong.is_empty();
    for (file, error) in invalid {
        let base = Selection::of(&file).base_name();
        let has_valid_row = scenarios.iter().any(|valid| Selection::of(&valid.path).base_name() == base);
        only_rows_are_wrong &= has_valid_row;
        wrong.push(if has_valid_row { format!("{error}  = note: in the row {}\n", file.display()) } else { error });
    }
    note_stored_copies(&scenarios);
    if only_rows_are_wrong { Ok((scenarios, wrong)) } else { Err(LoadError::Wrong(wrong.join("\n"))) }
}

/// Like [`read_all`], for a command that checks saved cases with the present settings of their
/// scenarios.
pub fn read_own(paths: &[PathBuf], tables: &Tables, color: bool) -> Result<Vec<Scenario>, LoadError> {
    read_all(paths, &Tables { case_settings: CaseSettings::Present, ..*tables }, color)
}

/// Reads one scenario.
///
/// # Errors
/// If the file cannot be read, or is invalid: all mistakes at once.
pub fn read(path: &Path, tables: &Tables, color: bool) -> Result<Scenario, String> {
    load_case(path, &read_or_embedded(path, tables)?, tables, color)
}

/// Returns the text of a file, or of the embedded scenario that stands in for it.
pub fn read_or_embedded(path: &Path, tables: &Tables) -> Result<String, String> {
    let file = &Selection::of(path).file;
    let candidates = if file.exists() { &[] } else { tables.carried.get() };
    let carried = candidates.iter().find(|(name, _)| Path::new(name) == without_dot(file));
    let text = match carried {
        Some((_, text)) => (*text).to_owned(),
        None => read_text(path).map_err(|error| cannot_read(path, &error) + &example_hint(file, tables))?,
    };
    if carried.is_some() && file != path && is_saved_case(&text) {
        return Err(format!("error: {} is a saved case, which keeps the values of its run\n", file.display()));
    }
    Ok(text)
}

/// Returns scenario files together with the Compose files and environment files that they read.
pub fn with_included(mut files: Vec<PathBuf>, tables: &Tables) -> Vec<PathBuf> {
    let included = |path: &PathBuf| read_text(path).map(|text| included_files(path, &text, tables)).unwrap_or_default();
    files.extend(files.iter().filter(|path| Selection::of(path).file.is_file()).flat_map(included).collect::<Vec<_>>());
    files.iter().map(|path| Selection::of(path).file).collect()
}

/// Reads a scenario file to its end. Parsing takes many times its size in memory.
fn within_limit(file: impl Read) -> io::Result<Vec<u8>> {
    const MAX_MIB: u64 = 16;
    let bytes = input::whole(file.take((MAX_MIB << 20) + 1))?;
    if bytes.len() as u64 > MAX_MIB << 20 {
        return Err(io::Error::other(format!("a scenario or saved case is limited to {MAX_MIB} MiB")));
    }
    Ok(bytes)
}

/// Returns the text of a file.
pub fn read_text(path: &Path) -> io::Result<String> {
    input::decode(&within_limit(input::open(path)?)?)
}

/// Strips a leading `./`.
fn without_dot(path: &Path) -> &Path {
    path.strip_prefix(".").unwrap_or(path)
}

/// Returns the embedded scenarios under this path. They stand in for files and folders that do not
/// exist on disk.
fn embedded(path: &Path, tables: &Tables) -> Vec<PathBuf> {
    let path = without_dot(path);
    let below = tables.carried.get().iter().filter(|(name, _)| Path::new(name).starts_with(path));
    below.map(|(name, _)| PathBuf::from(name)).collect()
}

pub fn cannot_read(path: &Path, error: &io::Error) -> String {
    format!("error: cannot read {}: {error}\n", Selection::of(path).file.display())
}

/// Returns scenario files in the order of the paths, each once, with those of a folder sorted; and
/// the error messages for paths that cannot be read.
///
/// # Errors
/// If there is no scenario file.
pub fn find(paths: &[PathBuf], tables: &Tables) -> Result<(Vec<PathBuf>, Vec<String>), LoadError> {
    let is_scenario = |name: &str| name.to_lowercase().ends_with(".toml") && name != "Cargo.toml";
    let (mut files, mut wrong, mut known) = (Vec::new(), Vec::new(), BTreeSet::new());
    let mut empty = Vec::new();
    for path in paths {
        let mut below = Vec::new();
        let file = Selection::of(path).file;
        let is_folder =
            if input::is_stdin(&file) { Ok(false) } else { fs::metadata(&file).map(|about| about.is_dir()) };
        let found = match is_folder {
            Ok(true) => walk(path, &is_scenario, &mut below).map(|()| remove_output(&mut below, path)),
            Ok(false) => {
                below.push(path.clone());
                Ok(())
            }
            Err(error) => {
                // The name of a single file may include options.
                below = embedded(&file, tables)
                    .into_iter()
                    .map(|found| if file == *path { found } else { path.clone() })
                    .collect();
                if below.is_empty() { Err((path.clone(), error)) } else { Ok(()) }
            }
        };
        match found {
            Err((path, error)) if path == Path::new(SCENARIOS) && error.kind() == io::ErrorKind::NotFound => {
                wrong.push(first_steps(tables));
            }
            Err((path, error)) => {
                wrong.push(cannot_read(&path, &error) + &protocol_hint(&file, tables) + &example_hint(&file, tables));
            }
            Ok(()) if below.is_empty() => empty.push(format!("error: no scenario found in {}\n", path.display())),
            Ok(()) => files.extend(below.into_iter().filter(|file| known.insert(file.clone()))),
        }
    }
    if wrong.is_empty() && !empty.is_empty() {
        return Err(LoadError::Nothing(empty.concat()));
    }
    wrong.dedup();
    Ok((files, wrong))
}

/// Removes the output of commands from the files below `named`. If it has nothing else, it was
/// named for its own cases, so these stay.
fn remove_output(files: &mut Vec<PathBuf>, named: &Path) {
    let (output, tests): (Vec<_>, Vec<_>) = files.drain(..).partition(|file| is_output(file, named));
    if tests.is_empty() {
        files.extend(output.into_iter().filter(|file| file.parent() == Some(named)));
    } else {
        *files = tests;
    }
}

/// Returns whether a file that was found below `named` is the output of a command, and therefore no
/// test. A directory of `--out` may have the user's scenarios and regression cases too.
fn is_output(file: &Path, named: &Path) -> bool {
    let folders = || file.ancestors().skip(1).take_while(|folder| *folder != named);
    let is_in_regressions = file.parent().is_some_and(|folder| folder.ends_with(REGRESSIONS));
    let is_in_output = (!is_in_regressions && is_marked_output(file))
        || folders().take_while(|folder| !folder.ends_with(REGRESSIONS)).any(is_output_directory);
    folders().any(|folder| folder.ends_with(DEFAULT_OUTPUT))
        || (is_in_output && read_text(file).is_ok_and(|text| is_saved_case(&text) && !is_regression_case(&text)))
}

/// Returns whether `regress add` has written a case.
pub fn is_regression_case(text: &str) -> bool {
    raw::read(text).is_ok_and(|root| root.get("recorded").is_some_and(|recorded| recorded.get("location").is_some()))
}

/// Returns the help for a missing file that has the name of a built-in example, or else nothing.
fn example_hint(file: &Path, tables: &Tables) -> String {
    if let Some(command) = tables.full_build.filter(|_| file.starts_with(EXAMPLES)) {
        return format!("  help: the built-in examples need the full build, which starts with `{command}`\n");
    }
    let example = without_dot(file).strip_prefix(SCENARIOS).map(|below| Path::new(EXAMPLES).join(below));
    match example {
        Ok(example) if !embedded(&example, tables).is_empty() => {
            format!("  help: for the built-in one, name `{}`\n", example.display())
        }
        _ => String::new(),
    }
}

/// Returns the help for a missing file that has the name of a protocol, or else nothing.
fn protocol_hint(file: &Path, tables: &Tables) -> String {
    let Some(name) = file.to_str().filter(|name| tables.protocol(name).is_some()) else { return String::new() };
    let examples = Path::new(EXAMPLES).join(name);
    let other =
        if embedded(&examples, tables).is_empty() { String::new() } else { format!(", or `{}`", examples.display()) };
    format!("  help: `{name}` is a protocol; name a file with the line `protocol = \"{name}\"`{other}\n")
}

/// The default folder of commands that take scenarios.
pub const SCENARIOS: &str = "scenarios";

/// The folder of the built-in examples. It is not on disk, so none of them can take the place of a
/// missing file.
pub(crate) const EXAMPLES: &str = "examples:";

/// Returns a message for a folder without scenarios: how to write the first one.
fn first_steps(tables: &Tables) -> String {
    let protocol = tables.protocols.first().map_or("…", |protocol| protocol.name);
    let examples = example_hint(Path::new(SCENARIOS), tables);
    format!(
        "error: there is no `{SCENARIOS}` directory here\n{examples}  help: save this as `{SCENARIOS}/first.toml`, and run \
         `{}` again:\n\n# Nodes crash at random intervals.\nprotocol = \"{protocol}\"\nnodes    = 3\nduration = \
         \"10s\"\n\n[[fault]]\ncrash = {{ node = \"random\", every = [\"1s\", \"3s\"], for = [\"100ms\", \"1s\"] \
         }}\n",
        command("run")
    )
}

/// Adds all files below a folder whose names are wanted, sorted. Hidden files and folders are
/// skipped.
pub fn walk(
    folder: &Path,
    is_wanted: &dyn Fn(&str) -> bool,
    files: &mut Vec<PathBuf>,
) -> Result<(), (PathBuf, io::Error)> {
    let within = |error| (folder.to_owned(), error);
    let entries = fs::read_dir(folder).map_err(within)?;
    let mut paths =
        entries.map(|entry| entry.map(|entry| entry.path())).collect::<Result<Vec<_>, _>>().map_err(within)?;
    paths.compact_sort();
    for path in paths {
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        if name.starts_with('.') {
            continue;
        }
        // Links to folders are not followed: they may lead back up.
        if path.is_dir() && !path.is_symlink() {
            walk(&path, is_wanted, files)?;
        } else if path.is_file() && is_wanted(&name) {
            files.push(path);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::fakes::{Folder, tables};

    const RIGHT: &str = "protocol = \"fake\"\nnodes = 3\nduration = \"1s\"\n";

    fn names(scenarios: &[Scenario], folder: &Folder) -> Vec<String> {
        let relative = |scenario: &Scenario| scenario.path.strip_prefix(&folder.0).unwrap().display().to_string();
        scenarios.iter().map(relative).collect()
    }

    #[test]
    fn folders_are_walked_in_order_and_no_file_is_read_twice() {
        let folder = Folder::new("walk");
        for file in ["b.toml", "a/z.toml", "a/b/c.toml", "c.txt", ".hidden.toml", "Cargo.toml", "a/.git/x.toml"] {
            folder.write(file, RIGHT);
        }
        let paths = [folder.0.join("b.toml"), folder.0.clone()];
        let scenarios = read_all(&paths, &tables(), false).unwrap();
        assert_eq!(names(&scenarios, &folder), ["b.toml", "a/b/c.toml", "a/z.toml"]);
    }

    #[test]
    fn a_scenario_is_the_same_however_it_was_saved() {
        let folder = Folder::new("saved");
        folder.write("plain.toml", "");
        let text = "# A test: \u{e4}.\nprotocol = \"fake\"\nnodes = 3\nduration = \"1s\"\n";
        let read = |name: &str, bytes: &[u8]| {
            let path = folder.0.join(name);
            fs::write(&path, bytes).unwrap();
            super::read(&path, &tables(), false).map(|scenario| (scenario.doc, scenario.plan.nodes))
        };
        let plain = read("plain.toml", text.as_bytes()).unwrap();
        assert_eq!(plain, ("A test: \u{e4}.".to_owned(), 3));
        for (name, saved) in [
            ("windows.toml", text.replace('\n', "\r\n")),
            ("returns.toml", text.replace('\n', "\r")),
            ("marked.TOML", format!("\u{feff}{text}")),
        ] {
            assert_eq!(read(name, saved.as_bytes()).as_ref(), Ok(&plain), "{name}");
        }
        let latin: Vec<u8> = text.chars().map(|letter| letter as u8).collect();
        assert!(read("latin.toml", &latin).unwrap_err().contains("latin.toml: line 1 cannot be decoded; save"));
        let sixteen: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(read("16.toml", &sixteen), Ok(plain));
    }

    #[test]
    fn all_that_is_wrong_is_said_at_once() {
        let folder = Folder::new("wrong");
        folder.write("a.toml", "protocol = \"fakir\"\n");
        folder.write("b.toml", &RIGHT.replace("1s", "one second"));
        let paths = [folder.0.clone(), folder.0.join("gone.toml")];
        let Err(LoadError::Wrong(text)) = read_all(&paths, &tables(), false) else { panic!("it was read") };
        for part in ["fakir", "one second", "gone.toml"] {
            assert!(text.contains(part), "{part} is missing in {text}");
        }
    }

    #[test]
    fn a_folder_without_scenarios_is_no_mistake_but_tests_nothing() {
        let folder = Folder::new("empty");
        folder.write("c.txt", "");
        let nothing = format!("error: no scenario found in {}\n", folder.0.display());
        assert_eq!(
            read_all(std::slice::from_ref(&folder.0), &tables(), false).err(),
            Some(LoadError::Nothing(nothing))
        );
    }
}

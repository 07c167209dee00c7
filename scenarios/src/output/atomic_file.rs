//! Atomic writes: a file has all of its text or does not exist, whenever the program is stopped.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::process;

/// Writes a file atomically: a reader finds the old contents or all of `text`, even if this process
/// is killed or the machine loses power. Creates the folder if necessary. If two processes write
/// the same file at once, one of them wins.
///
/// # Errors
/// If the file cannot be written. Nothing has changed then.
pub(crate) fn write_atomic(path: &Path, text: &str) -> io::Result<()> {
    let mut file = AtomicFile::create(path)?;
    file.write(text)?;
    file.commit()
}

/// A file that is written in parts, and atomically like [`write_atomic`]. Nothing changes unless it
/// is committed.
pub(crate) struct AtomicFile {
    file: File,
    temp: TempFile,
    path: PathBuf,
}

impl AtomicFile {
    pub(crate) fn create(path: &Path) -> io::Result<AtomicFile> {
        TempFile::create(path).map(|(temp, file)| AtomicFile { file, temp, path: path.to_owned() })
    }

    pub(crate) fn write(&mut self, text: &str) -> io::Result<()> {
        self.file.write_all(text.as_bytes())
    }

    pub(crate) fn commit(self) -> io::Result<()> {
        self.file.sync_all()?;
        drop(self.file);
        fs::rename(&self.temp.0, &self.path)?;
        sync_folder(folder_of(&self.path));
        Ok(())
    }
}

/// Writes a new file into a folder, atomically like [`write_atomic`]. Returns its path, and whether
/// it is new.
///
/// - Its name is the stem with `.toml`. If another file has that name, the next free number is
///   added.
/// - No file is overwritten. A file with the same text is used instead of a new one.
/// - On a file system without hard links, such as exFAT, the file is empty for a moment before it
///   has all of its text. It stays empty if the process is killed in that moment.
///
/// # Errors
/// If the file cannot be written.
pub(crate) fn write_anew(folder: &Path, stem: &str, text: &str) -> io::Result<(PathBuf, bool)> {
    write_anew_by(folder, stem, text, &|from, to| fs::hard_link(from, to))
}

/// Creates a hard link. Tests replace it to simulate a file system that has none.
type Link<'a> = &'a dyn Fn(&Path, &Path) -> io::Result<()>;

fn write_anew_by(folder: &Path, stem: &str, text: &str, link: Link<'_>) -> io::Result<(PathBuf, bool)> {
    let named = |number: u64| match number {
        1 => folder.join(format!("{stem}.toml")),
        _ => folder.join(format!("{stem}-{number}.toml")),
    };
    let temp = TempFile::new(&named(1), text)?;
    let mut number = 1;
    loop {
        let path = named(number);
        match temp.publish(&path, link) {
            Ok(()) => {
                sync_folder(folder);
                return Ok((path, true));
            }
            Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error),
            Err(_) if fs::read_to_string(&path).is_ok_and(|there| there == text) => return Ok((path, false)),
            Err(_) => number += 1,
        }
    }
}

/// Checks whether [`write_atomic`] can write this file, as far as that is known before there is
/// anything to write. Creates the folder if necessary.
///
/// # Errors
/// If it cannot.
pub(crate) fn can_write(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Err(ErrorKind::IsADirectory.into());
    }
    TempFile::new(path, "").map(drop)
}

/// Checks whether files can be written into this folder, as far as that is known before there are
/// any. The folder need not exist, and is not created.
///
/// # Errors
/// If they cannot.
pub(crate) fn can_write_into(folder: &Path) -> io::Result<()> {
    let there = folder.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."));
    TempFile::new(&there.join("file"), "").map(drop)
}

/// A temporary file next to the final one, synced to disk with all of its contents. It is removed
/// when this value is dropped, unless it has been renamed.
struct TempFile(PathBuf);

impl TempFile {
    fn new(path: &Path, text: &str) -> io::Result<TempFile> {
        let (temp, mut file) = TempFile::create(path)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        Ok(temp)
    }

    /// Creates an empty one.
    fn create(path: &Path) -> io::Result<(TempFile, File)> {
        let folder = folder_of(path);
        fs::create_dir_all(folder)?;
        // The name is hidden, and unlikely to be that of another machine or process: a killed
        // process leaves the file behind.
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let path = folder.join(format!(".{name}.{}-{:08x}", process::id(), rand::random::<u32>()));
        let file = OpenOptions::new().write(true).create_new(true).open(&path)?;
        Ok((TempFile(path), file))
    }

    /// Gives the file its final name. Fails with `AlreadyExists` if that name is taken.
    fn publish(&self, path: &Path, link: Link<'_>) -> io::Result<()> {
        // A hard link appears with all of its contents, and never replaces another file.
        match link(&self.0, path) {
            // Systems report missing hard links by different errors, so any other one falls back.
            Err(error) if error.kind() != ErrorKind::AlreadyExists => {}
            linked => return linked,
        }
        // Only one process can create the empty file, so the rename replaces no other's file.
        drop(File::create_new(path)?);
        fs::rename(&self.0, path).inspect_err(|_| drop(fs::remove_file(path)))
    }
}

impl Drop for TempFile {
    fn drop(&mut self) {
        // It may have been renamed by now.
        let _ = fs::remove_file(&self.0);
    }
}

fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Makes a new name in a folder durable. Not every file system can sync a folder, so errors are
/// ignored; the file itself is on disk already.
fn sync_folder(folder: &Path) {
    let _ = File::open(folder).and_then(|folder| folder.sync_all());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::fakes::Folder;

    #[test]
    fn a_file_is_replaced_in_one_step_and_nothing_is_left_beside_it() {
        let folder = Folder::new("whole");
        let path = folder.0.join("a/b.txt");
        for text in ["first", "second, and longer", ""] {
            write_atomic(&path, text).unwrap();
            assert_eq!(fs::read_to_string(&path).unwrap(), text);
        }
        assert_eq!(fs::read_dir(folder.0.join("a")).unwrap().count(), 1);
    }

    #[test]
    fn what_cannot_be_written_leaves_what_was_there() {
        let folder = Folder::new("whole-not");
        let occupied = folder.write("folder/file", "x");
        let path = occupied.parent().unwrap();
        assert!(write_atomic(path, "y").is_err(), "a folder was replaced by a file");
        assert_eq!(folder.files(), ["folder"]);
        assert_eq!(fs::read_to_string(&occupied).unwrap(), "x");
    }

    /// Fails as Linux does on exFAT.
    fn no_links(_: &Path, _: &Path) -> io::Result<()> {
        Err(ErrorKind::PermissionDenied.into())
    }

    #[test]
    fn a_new_file_takes_the_next_free_name_unless_one_says_the_same() {
        let folder = Folder::new("anew");
        takes_the_next_free_name(&folder, &|text| write_anew(&folder.0, "case", text));
    }

    #[test]
    fn a_new_file_needs_no_hard_links() {
        let folder = Folder::new("anew-no-links");
        takes_the_next_free_name(&folder, &|text| write_anew_by(&folder.0, "case", text, &no_links));
    }

    #[test]
    fn concurrent_writers_without_hard_links_lose_no_file() {
        let folder = Folder::new("anew-concurrent");
        let write = |writer| {
            let texts = (0..10).map(|number| format!("{writer}.{number}"));
            texts.map(|text| (write_anew_by(&folder.0, "case", &text, &no_links).unwrap().0, text)).collect::<Vec<_>>()
        };
        let written = std::thread::scope(|scope| {
            [0, 1, 2, 3].map(|writer| scope.spawn(move || write(writer))).map(|thread| thread.join().unwrap())
        });
        for (path, text) in written.concat() {
            assert_eq!(fs::read_to_string(path).unwrap(), text);
        }
        assert_eq!(fs::read_dir(&folder.0).unwrap().count(), 40);
    }

    #[test]
    fn a_name_that_another_process_has_reserved_is_left_alone() {
        let folder = Folder::new("anew-reserved");
        let reserved = folder.write("case.toml", "");
        let (path, _) = write_anew_by(&folder.0, "case", "one", &no_links).unwrap();
        assert_eq!(path, folder.0.join("case-2.toml"));
        assert_eq!(fs::read_to_string(reserved).unwrap(), "");
    }

    #[test]
    fn a_failed_rename_leaves_no_empty_file() {
        let folder = Folder::new("anew-failed");
        let loses_the_source = |from: &Path, to: &Path| fs::remove_file(from).and_then(|()| no_links(from, to));
        assert!(write_anew_by(&folder.0, "case", "one", &loses_the_source).is_err());
        assert_eq!(fs::read_dir(&folder.0).unwrap().count(), 0);
    }

    fn takes_the_next_free_name(folder: &Folder, write: &dyn Fn(&str) -> io::Result<(PathBuf, bool)>) {
        let write = |text| {
            let (path, new) = write(text).expect("a file");
            (path.file_name().unwrap().to_string_lossy().into_owned(), new)
        };
        let named = |name: &str, new| (name.to_owned(), new);
        assert_eq!(write("one"), named("case.toml", true));
        assert_eq!(write("two"), named("case-2.toml", true));
        assert_eq!(write("two"), named("case-2.toml", false));
        assert_eq!(write("three"), named("case-3.toml", true));
        assert_eq!(folder.files(), ["case-2.toml", "case-3.toml", "case.toml"]);
        assert_eq!(fs::read_to_string(folder.0.join("case.toml")).expect("text"), "one");
    }

    #[test]
    fn whether_a_file_can_be_written_is_known_before_and_changes_nothing() {
        let folder = Folder::new("can-write");
        let there = folder.write("there.txt", "x");
        assert!(can_write(&there).is_ok() && can_write(&folder.0.join("new/file.txt")).is_ok());
        assert!(can_write(&folder.0).is_err(), "a folder");
        assert!(can_write(&there.join("below")).is_err(), "below a file");
        assert!(can_write_into(&folder.0).is_ok() && can_write_into(&folder.0.join("none/yet")).is_ok());
        assert!(
            can_write_into(&there).is_err() && can_write_into(&there.join("none/yet")).is_err(),
            "a file is no folder"
        );
        assert!(!folder.0.join("none").exists());
        assert_eq!(folder.files(), ["new", "there.txt"]);
        assert_eq!(fs::read_dir(folder.0.join("new")).unwrap().count(), 0);
        assert_eq!(fs::read_to_string(&there).unwrap(), "x");
    }
}

//! Atomic writes: a regular file has its old or its new contents, whenever the program is stopped.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Seek, Write};
use std::path::{Path, PathBuf};
use std::{env, process};

use crate::output::destination::{Destination, create_folder, folder_of};
use crate::output::own_files::{is_temporary, mark_if_output};
use crate::output::permissions;
use crate::output::terminal::unless_closed;

/// Writes a file atomically: a reader finds the old contents or all of `text`, even if this process
/// is killed or the machine loses power. Creates the folder if necessary. If two processes write
/// the same file at once, one of them wins.
///
/// - Symbolic links are followed, and an existing file keeps its owner and permissions.
/// - A device, a FIFO or a file descriptor is written directly. A closed pipe is not an error.
/// - A writable file that cannot be replaced is overwritten in place, which is not atomic: it has
///   other hard links or another owner, it is a mount point, or its directory is not writable.
///
/// # Errors
/// If the file cannot be written, or is read-only.
pub fn write_atomic(path: &Path, text: &str) -> io::Result<()> {
    let mut file = AtomicFile::create(path)?;
    file.write(text)?;
    file.commit()
}

/// Removes the temporary files that killed processes have left while they wrote this file. No other
/// process may be writing it.
pub fn remove_leftovers(path: &Path) {
    let prefix = format!(".{}.", path.file_name().unwrap_or_default().to_string_lossy());
    for entry in fs::read_dir(folder_of(path)).into_iter().flatten().flatten() {
        if entry.file_name().to_str().is_some_and(|name| name.starts_with(&prefix) && is_temporary(name)) {
            // A leftover that stays does no harm.
            let _ = fs::remove_file(entry.path());
        }
    }
}

/// A file that is written in parts, and atomically like [`write_atomic`]. A regular file does not
/// change unless it is committed.
pub struct AtomicFile(Target);

enum Target {
    File(Replacement),
    Stream(Box<dyn Write>),
}

impl AtomicFile {
    pub fn create(path: &Path) -> io::Result<AtomicFile> {
        Ok(AtomicFile(match Destination::prepare(path)? {
            Destination::File(path) => Target::File(Replacement::create(path)?),
            Destination::Stream(stream) => Target::Stream(stream.open()?),
        }))
    }

    pub fn write(&mut self, text: &str) -> io::Result<()> {
        match &mut self.0 {
            Target::File(replacement) => replacement.file.write_all(text.as_bytes()),
            Target::Stream(stream) => unless_closed(stream.write_all(text.as_bytes())),
        }
    }

    pub fn commit(self) -> io::Result<()> {
        match self.0 {
            Target::File(replacement) => replacement.commit(),
            Target::Stream(mut stream) => unless_closed(stream.flush()),
        }
    }
}

/// The new contents of a regular file.
struct Replacement {
    file: File,
    temp: TempFile,
    path: PathBuf,
    /// The existing file, open for writing.
    old: Option<File>,
    /// Whether a rename would differ from overwriting the existing file, or is impossible.
    in_place: bool,
}

impl Replacement {
    fn create(path: PathBuf) -> io::Result<Replacement> {
        // A rename would replace even a read-only file, so opening it checks the permission.
        let old = match File::options().write(true).open(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                let (temp, file) = TempFile::create(&path, Access::Default)?;
                return Ok(Replacement { file, temp, path, old: None, in_place: false });
            }
            old => old?,
        };
        let ((temp, file), in_place) = match TempFile::create(&path, Access::Private) {
            Ok(beside) => (beside, has_other_names(&old)?),
            Err(error) if matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem) => {
                (TempFile::create(&env::temp_dir().join("shaketable"), Access::Private)?, true)
            }
            Err(error) => return Err(error),
        };
        Ok(Replacement { file, temp, path, old: Some(old), in_place })
    }

    fn commit(mut self) -> io::Result<()> {
        let Some(mut old) = self.old.take() else { return self.rename() };
        if !self.in_place && permissions::copy(&old, &self.file).is_ok() {
            match self.rename() {
                // The file is a mount point, or its directory is sticky or append-only.
                Err(error) if matches!(error.kind(), ErrorKind::ResourceBusy | ErrorKind::PermissionDenied) => {}
                renamed => return renamed,
            }
        }
        self.file.rewind()?;
        old.set_len(0)?;
        io::copy(&mut self.file, &mut old)?;
        old.sync_all()
    }

    fn rename(&self) -> io::Result<()> {
        self.file.sync_all()?;
        if fs::symlink_metadata(&self.path).is_ok_and(|found| !found.is_file()) {
            return Err(io::Error::other("it is no longer a regular file"));
        }
        fs::rename(&self.temp.0, &self.path)?;
        sync_folder(folder_of(&self.path));
        Ok(())
    }
}

#[cfg(unix)]
fn has_other_names(file: &File) -> io::Result<bool> {
    Ok(std::os::unix::fs::MetadataExt::nlink(&file.metadata()?) > 1)
}

#[cfg(not(unix))]
fn has_other_names(_: &File) -> io::Result<bool> {
    Ok(false)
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
pub fn write_anew(folder: &Path, stem: &str, text: &str) -> io::Result<(PathBuf, bool)> {
    write_anew_announced(folder, stem, text, &|_| ())
}

/// Like [`write_anew`], but passes each path to `announce` before trying to create it.
pub fn write_anew_announced(
    folder: &Path,
    stem: &str,
    text: &str,
    announce: &dyn Fn(&Path),
) -> io::Result<(PathBuf, bool)> {
    write_anew_by(folder, stem, text, &|from, to| {
        announce(to);
        fs::hard_link(from, to)
    })
}

/// Creates a hard link. Tests replace it to simulate a file system that has none.
type Link<'a> = &'a dyn Fn(&Path, &Path) -> io::Result<()>;

fn write_anew_by(folder: &Path, stem: &str, text: &str, link: Link<'_>) -> io::Result<(PathBuf, bool)> {
    let named = |number: u64| match number {
        1 => folder.join(format!("{stem}.toml")),
        _ => folder.join(format!("{stem}-{number}.toml")),
    };
    create_folder(folder)?;
    mark_if_output(folder, stem)?;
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
            // Reading a FIFO would block.
            Err(_) if path.is_file() && fs::read_to_string(&path).is_ok_and(|there| there == text) => {
                return Ok((path, false));
            }
            Err(_) => number += 1,
        }
    }
}

/// Checks whether [`write_atomic`] can write this file, as far as that is known before there is
/// anything to write. Creates the folder if necessary.
///
/// # Errors
/// If it cannot.
pub fn can_write(path: &Path) -> io::Result<()> {
    match Destination::prepare(path)? {
        Destination::File(path) => Replacement::create(path).map(drop),
        Destination::Stream(stream) => stream.check(),
    }
}

/// Checks whether files can be written into this folder, as far as that is known before there are
/// any. The folder need not exist, and is not created.
///
/// # Errors
/// If they cannot.
pub fn can_write_into(folder: &Path) -> io::Result<()> {
    let there = folder.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."));
    TempFile::new(&there.join("file"), "").map(drop)
}

/// A temporary file next to the final one, synced to disk with all of its contents. It is removed
/// when this value is dropped, unless it has been renamed.
struct TempFile(PathBuf);

/// The initial permissions of a temporary file.
#[derive(PartialEq)]
enum Access {
    /// As for any new file.
    Default,
    /// For its owner only, because the file that it replaces may be private.
    Private,
}

impl TempFile {
    fn new(path: &Path, text: &str) -> io::Result<TempFile> {
        let (temp, mut file) = TempFile::create(path, Access::Default)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        Ok(temp)
    }

    /// Creates an empty one.
    #[cfg_attr(not(unix), allow(unused_variables))]
    fn create(path: &Path, access: Access) -> io::Result<(TempFile, File)> {
        // The name is hidden, and unlikely to be that of another machine or process: a killed
        // process leaves the file behind. It must fit even if the final name has the maximum
        // length.
        let name: String = path.file_name().unwrap_or_default().to_string_lossy().chars().take(48).collect();
        let path = folder_of(path).join(format!(".{name}.{}-{:08x}", process::id(), rand::random::<u32>()));
        let mut options = File::options();
        #[cfg(unix)]
        if access == Access::Private {
            std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        }
        let file = options.read(true).write(true).create_new(true).open(&path)?;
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

    #[cfg(unix)]
    #[test]
    fn a_fifo_is_neither_replaced_nor_read() {
        let folder = Folder::new("atomic-fifo");
        let path = folder.0.join("case.toml");
        let file = AtomicFile::create(&path).unwrap();
        nix::unistd::mkfifo(&path, nix::sys::stat::Mode::S_IRWXU).unwrap();
        assert!(file.commit().is_err(), "the FIFO appeared while the file was written");
        assert_eq!(write_anew(&folder.0, "case", "one").unwrap(), (folder.0.join("case-2.toml"), true));
        assert!(std::os::unix::fs::FileTypeExt::is_fifo(&fs::metadata(path).unwrap().file_type()));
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

//! Resolves an output path to a regular file or a stream.
//!
//! Only a regular file may be replaced or removed. Everything else is opened and written in place.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use crate::output::streams;

/// The maximum length of a chain of symbolic links, as on Linux.
const MAX_LINKS: usize = 40;

/// The target of an output path.
pub(super) enum Destination {
    /// A regular file, which may not exist yet. The path is not a symbolic link.
    File(PathBuf),
    Stream(Stream),
}

/// An output that cannot be replaced or read back.
pub(super) enum Stream {
    Stdout,
    Stderr,
    /// Another open file descriptor, such as `/dev/fd/3`.
    Descriptor(PathBuf),
    /// A device or a FIFO.
    Special(PathBuf),
}

impl Destination {
    /// Resolves a path without opening it. `-` is stdout.
    pub(super) fn of(path: &Path) -> io::Result<Destination> {
        if path == Path::new("-") {
            return Ok(Destination::Stream(Stream::Stdout));
        }
        let path = follow_links(path)?;
        if let Some(table) = descriptor_table(&path) {
            return Stream::descriptor(&table, path).map(Destination::Stream);
        }
        match fs::metadata(&path) {
            Ok(found) if found.is_dir() => Err(ErrorKind::IsADirectory.into()),
            #[cfg(unix)]
            Ok(found) if std::os::unix::fs::FileTypeExt::is_socket(&found.file_type()) => {
                Err(io::Error::other("it is a socket"))
            }
            Ok(found) if !found.is_file() => Ok(Destination::Stream(Stream::Special(path))),
            _ => Ok(Destination::File(path)),
        }
    }

    /// Creates the missing directories of a path, then resolves it. The order matters, because
    /// `new/../fifo` names the FIFO only once `new` exists.
    pub(super) fn prepare(path: &Path) -> io::Result<Destination> {
        if let Destination::File(file) = Destination::of(path)? {
            create_folder(folder_of(&file))?;
        }
        Destination::of(path)
    }
}

impl Stream {
    fn descriptor(table: &Path, path: PathBuf) -> io::Result<Stream> {
        let number = path.file_name().unwrap_or_default();
        let own_tables = ["/dev/fd", "/proc/self/fd", "/proc/thread-self/fd"];
        if !own_tables.iter().any(|own| fs::canonicalize(own).is_ok_and(|own| own == table)) {
            return fs::metadata(&path).map(|_| Stream::Descriptor(path));
        }
        // Descriptors 1 and 2 are redirected while a command runs, so they must not be reopened.
        match number.to_str() {
            Some("1") => Ok(Stream::Stdout),
            Some("2") => Ok(Stream::Stderr),
            _ if path.exists() && is_inherited_output(&table.with_file_name("fdinfo").join(number)) => {
                Ok(Stream::Descriptor(path))
            }
            _ => Err(io::Error::other(format!("file descriptor {} is not open for writing", number.display()))),
        }
    }

    /// Opens the stream. For a FIFO, this waits for a reader.
    pub(super) fn open(&self) -> io::Result<Box<dyn Write>> {
        let mut options = File::options();
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::custom_flags(&mut options, nix::libc::O_NOCTTY);
        Ok(match self {
            Stream::Stdout => streams::stdout(),
            Stream::Stderr => streams::stderr(),
            // The shell has already truncated the file, unless it was redirected with `>>`.
            Stream::Descriptor(path) => Box::new(options.append(true).open(path)?),
            Stream::Special(path) => Box::new(options.write(true).open(path)?),
        })
    }

    /// Checks the permissions without opening the stream: closing a FIFO ends its reader's input.
    pub(super) fn check(&self) -> io::Result<()> {
        #[cfg(unix)]
        if let Stream::Descriptor(path) | Stream::Special(path) = self {
            nix::unistd::access(path, nix::unistd::AccessFlags::W_OK)?;
        }
        Ok(())
    }
}

/// Returns whether a path leads to a device, a FIFO or an open file descriptor.
pub fn is_stream(path: &Path) -> bool {
    matches!(Destination::of(path), Ok(Destination::Stream(_)))
}

/// Returns whether a path is `-`, or leads to stdout.
pub fn is_stdout(path: &Path) -> bool {
    matches!(Destination::of(path), Ok(Destination::Stream(Stream::Stdout)))
}

/// Checks that a file can be read back after it is written.
///
/// # Errors
/// If the path leads to a stream.
pub fn require_regular(path: &Path) -> Result<(), String> {
    if is_stream(path) {
        return Err(format!("error: {} must be a regular file, because this command reads it\n", path.display()));
    }
    Ok(())
}

/// Opens an output that is useful even if it is incomplete, such as a log. Truncates a regular
/// file.
///
/// # Errors
/// If it cannot be opened.
pub fn create(path: &Path) -> io::Result<Box<dyn Write>> {
    match Destination::of(path)? {
        Destination::File(path) => Ok(Box::new(File::create(path)?)),
        Destination::Stream(stream) => stream.open(),
    }
}

/// Opens an output that other programs also write to. A regular file keeps its contents.
///
/// # Errors
/// If it cannot be opened.
pub fn append(path: &Path) -> io::Result<Box<dyn Write>> {
    match Destination::prepare(path)? {
        Destination::File(path) => Ok(Box::new(File::options().append(true).create(true).open(path)?)),
        Destination::Stream(stream) => stream.open(),
    }
}

/// Creates a directory and its parents. Unlike `create_dir_all`, it follows dangling links.
///
/// # Errors
/// If one of them cannot be created.
pub fn create_folder(folder: &Path) -> io::Result<()> {
    if folder.as_os_str().is_empty() || folder.is_dir() {
        return Ok(());
    }
    // A trailing slash would hide that the last component is a link.
    let target = follow_links(folder.components().as_path())?;
    target.parent().map_or(Ok(()), create_folder)?;
    fs::create_dir_all(target)
}

pub(super) fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Follows the symbolic links in the last component of a path, up to a file, a missing file or a
/// file descriptor.
fn follow_links(path: &Path) -> io::Result<PathBuf> {
    // The kernel reports loops, and links that it refuses to follow (`fs.protected_symlinks`).
    if let Err(error) = fs::metadata(path)
        && error.kind() != ErrorKind::NotFound
    {
        return Err(error);
    }
    let mut path = path.to_owned();
    for _ in 0..=MAX_LINKS {
        match fs::read_link(&path) {
            Ok(target) if descriptor_table(&path).is_none() => path = folder_of(&path).join(target),
            _ => return Ok(path),
        }
    }
    Err(io::Error::other("too many levels of symbolic links"))
}

/// Returns the directory of a path, if that directory lists the file descriptors of a process.
fn descriptor_table(path: &Path) -> Option<PathBuf> {
    let folder = fs::canonicalize(folder_of(path)).ok()?;
    (folder == Path::new("/dev/fd") || (folder.starts_with("/proc") && folder.ends_with("fd"))).then_some(folder)
}

/// Returns whether a descriptor was passed to this process for writing, given its `fdinfo` file.
/// Linux would otherwise reopen an input, or a file that this process opened, for writing.
#[cfg(target_os = "linux")]
fn is_inherited_output(fdinfo: &Path) -> bool {
    use nix::libc::{O_ACCMODE, O_CLOEXEC, O_RDONLY};

    let text = fs::read_to_string(fdinfo).unwrap_or_default();
    let flags = text.lines().find_map(|line| i32::from_str_radix(line.strip_prefix("flags:")?.trim(), 8).ok());
    flags.is_none_or(|flags| flags & O_ACCMODE != O_RDONLY && flags & O_CLOEXEC == 0)
}

#[cfg(not(target_os = "linux"))]
fn is_inherited_output(_: &Path) -> bool {
    true
}

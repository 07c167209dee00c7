//! Recognizes the files that Shaketable has written, so that they do not become part of a tested
//! system. Users choose the names of these files, and may move them, so the content decides.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The output directory of commands without `--out`.
pub(crate) const DEFAULT_OUTPUT: &str = "shaketable-out";

pub const HUNT_LOCK: &str = "hunt.lock";
pub const HUNT_LEDGER: &str = "hunt.cases";

/// Marks a directory whose files are arbitrary, because they were copied from machines.
const EXPORT_MARKER: &str = ".shaketable-export";

/// Lists the stems of the cases of failing runs that commands have saved in its directory.
const OUTPUT_MARKER: &str = ".shaketable-output";

/// The number of bytes in which a format must show its signature.
const HEAD_BYTES: u64 = 8 << 10;

/// The beginnings of shards, hunt states, results and traces, without white space.
const JSON_STARTS: [&str; 4] =
    [r#"{"shaketable-"#, r#"{"format":"ahuntofshaketable""#, r#"{"v":1,"tool":"#, r#"{"trace":1,"tool":"#];

static OUTPUT_DIRECTORY: OnceLock<PathBuf> = OnceLock::new();

/// Names the command's output directory, which has no content to recognize while it is empty.
pub fn set_output_directory(path: &Path) {
    OUTPUT_DIRECTORY.get_or_init(|| path.to_owned());
}

pub fn mark_export(directory: &Path) -> io::Result<()> {
    fs::write(directory.join(EXPORT_MARKER), "")
}

/// Records the stem of a case that is saved within the command's output directory, so that later
/// commands recognize it. The default directory is known by its name.
pub(super) fn mark_if_output(directory: &Path, stem: &str) -> io::Result<()> {
    let is_output =
        OUTPUT_DIRECTORY.get().is_some_and(|out| directory.starts_with(out) && !out.ends_with(DEFAULT_OUTPUT));
    if is_output && !is_marked_output(&directory.join(stem)) {
        let mut marker = fs::File::options().append(true).create(true).open(directory.join(OUTPUT_MARKER))?;
        io::Write::write_all(&mut marker, format!("{stem}\n").as_bytes())?;
    }
    Ok(())
}

/// Returns whether a file has the name of a marked case, or one that is derived from it.
pub(crate) fn is_marked_output(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let marker = fs::read_to_string(file.with_file_name(OUTPUT_MARKER));
    marker.is_ok_and(|stems| stems.lines().any(|stem| name.starts_with(stem)))
}

/// Returns whether a path is a file of Shaketable, or a directory with only such files.
pub fn is_own(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    if [DEFAULT_OUTPUT, OUTPUT_MARKER, HUNT_LOCK, HUNT_LEDGER].contains(&&*name) || is_temporary(&name) {
        return true;
    }
    match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => is_own_directory(path),
        Ok(found) => found.is_file() && has_signature(path),
        // A sweep has just replaced this case by a shorter one.
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    }
}

fn is_own_directory(path: &Path) -> bool {
    let Ok(entries) = fs::read_dir(path) else { return false };
    let mut entries = entries.flatten().peekable();
    if entries.peek().is_none() {
        return is_output_directory(path);
    }
    path.join(EXPORT_MARKER).exists() || entries.all(|entry| is_own(&entry.path()))
}

/// Compares inodes, because the path may lead through the mounts of a machine.
#[cfg(unix)]
pub(crate) fn is_output_directory(path: &Path) -> bool {
    use std::os::unix::fs::MetadataExt;
    let inode = |path: &Path| fs::metadata(path).ok().map(|found| (found.dev(), found.ino()));
    let Some(out) = OUTPUT_DIRECTORY.get() else { return false };
    inode(out).is_some_and(|out| inode(path) == Some(out))
}

#[cfg(not(unix))]
pub(crate) fn is_output_directory(path: &Path) -> bool {
    let out = OUTPUT_DIRECTORY.get().and_then(|out| out.canonicalize().ok());
    out.is_some() && out == path.canonicalize().ok()
}

/// Matches `.NAME.PID-RANDOM`, the name of a file during an atomic write.
pub(super) fn is_temporary(name: &str) -> bool {
    let suffix = name.strip_prefix('.').and_then(|name| name.rsplit_once('.')?.1.split_once('-'));
    suffix.is_some_and(|(process, random)| {
        process.parse::<u32>().is_ok() && random.len() == 8 && u32::from_str_radix(random, 16).is_ok()
    })
}

/// Returns whether a regular file begins like one of Shaketable's formats.
pub(crate) fn has_signature(path: &Path) -> bool {
    let extension = path.extension().unwrap_or_default().to_string_lossy().to_lowercase();
    let matches: fn(&str) -> bool = match &*extension {
        "toml" => |head| {
            head.lines().any(|line| without_spaces(line) == "protocol=\"program\"")
                || head.contains("\n# To replay it, pass this file to ")
        },
        "html" | "htm" => |head| head.contains(" · Shaketable</title>"),
        "md" => |head| {
            head.starts_with("## ") && head.contains("\n\n| | |\n|---|---|\n") && head.contains("\n| simulated | ")
        },
        "xml" => |head| head.contains("<testsuites name=\"shaketable\""),
        "json" | "ndjson" | "jsonl" => |head| JSON_STARTS.iter().any(|start| without_spaces(head).starts_with(start)),
        _ => return false,
    };
    let mut head = Vec::new();
    let read = File::open(path).and_then(|file| file.take(HEAD_BYTES).read_to_end(&mut head));
    read.is_ok() && matches(&String::from_utf8_lossy(&head))
}

fn without_spaces(text: &str) -> String {
    text.split_whitespace().collect()
}

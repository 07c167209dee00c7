//! Finds the directory of a saved case's programs.
//!
//! A case names its origin, the scenario that it was saved from, as the command line did. That
//! path starts at the project's root. The origin itself may be gone: `test` writes it to the
//! output directory, which a fresh clone lacks.

use std::fs;
use std::path::Path;
use std::path::{Component, PathBuf};

/// The default directory of regression cases.
pub const REGRESSIONS: &str = "scenarios/regressions";

/// Returns the path from `out` to the working directory. It is relative if that is certain to work,
/// so that the project can be moved.
pub fn way_back(out: &Path) -> Result<String, String> {
    let steps: Vec<Component<'_>> = out.components().filter(|step| *step != Component::CurDir).collect();
    if steps.iter().all(|step| matches!(step, Component::Normal(_))) && !out.ancestors().any(Path::is_symlink) {
        return Ok(if steps.is_empty() { ".".to_owned() } else { vec![".."; steps.len()].join("/") });
    }
    let directory = std::env::current_dir().map_err(|error| format!("cannot find the working directory: {error}"))?;
    directory.into_os_string().into_string().map_err(|_| "the working directory is not valid UTF-8".to_owned())
}

/// Returns whether a file can be the origin of a case. A case may have the name of its origin.
pub fn is_origin(path: &Path) -> bool {
    let is_case = |text: Vec<u8>| String::from_utf8_lossy(&text).lines().any(|line| line.trim() == "[recorded]");
    path.is_file() && !fs::read(path).is_ok_and(is_case)
}

/// Returns the directory from which the origin of a case in the directory `own` is named.
/// `location` is the path from there to the directory that the case was added to.
pub fn root_of<'a>(own: &'a Path, origin: &Path, location: Option<&str>, is_output: bool) -> Option<&'a Path> {
    let root_above = |location: &str| {
        // Cases may have been sorted into subdirectories.
        let added_to = own.ancestors().find(|directory| directory.ends_with(location))?;
        added_to.ancestors().nth(Path::new(location).components().count())
    };
    let located = location.and_then(root_above);
    // The origin is the better guide for a case that has been moved. But a file in an output
    // directory, or above the repository, may be that of an enclosing project.
    (located.filter(|root| is_output || root.join(".git").exists()))
        .or_else(|| own.ancestors().chain([Path::new(".")]).find(|root| is_origin(&root.join(origin))))
        .or(located)
        // A case that was copied there by hand has no location.
        .or_else(|| root_above(REGRESSIONS))
        .or_else(|| own.ancestors().find(|root| is_output && location.is_some() && root.join(".git").exists()))
}

/// Returns whether a file is documentation or a saved case, or a directory with nothing else. Such
/// a file is part of the tested system only if a program is seen to read it.
pub fn is_inert(path: &Path) -> bool {
    match path.extension().and_then(|extension| extension.to_str()) {
        Some("md" | "rst" | "adoc") => path.is_file(),
        Some("toml") => path.is_file() && !is_origin(path),
        _ if path.ends_with("README") || path.ends_with("README.txt") => path.is_file(),
        _ => {
            let mut entries = fs::read_dir(path).into_iter().flatten().flatten().peekable();
            entries.peek().is_some() && !path.is_symlink() && entries.all(|entry| is_inert(&entry.path()))
        }
    }
}

/// Joins a path to a directory that need not exist. The kernel cannot resolve `..` from there.
pub fn join(mut directory: PathBuf, path: &Path) -> PathBuf {
    for component in path.components() {
        if component == Component::ParentDir && directory.file_name().is_some() && !directory.exists() {
            directory.pop();
        } else {
            directory.push(component);
        }
    }
    directory
}

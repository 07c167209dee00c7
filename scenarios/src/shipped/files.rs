//! Finds the scenario files of this package. The build script also includes this module.

// It reads the checkout.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]

use std::path::{Path, PathBuf};
use std::{fs, io};

/// Returns the directories of the package that contain scenarios.
pub(crate) fn directories(package: &Path) -> io::Result<Vec<PathBuf>> {
    let is_code = |path: &Path| ["src", "tests", "crates", "target"].iter().any(|name| path.ends_with(name));
    Ok(entries(package)?.into_iter().filter(|path| path.is_dir() && !is_code(path)).collect())
}

/// Returns each scenario's name as a built-in example, and its file.
pub(crate) fn scenarios(package: &Path) -> io::Result<Vec<(String, PathBuf)>> {
    let mut files = Vec::new();
    for directory in directories(package)? {
        walk(&directory, &mut files)?;
    }
    let named = |file: PathBuf| {
        let name = Path::new("examples:").join(file.strip_prefix(package).expect("the file is in the package"));
        (name.display().to_string().replace('\\', "/"), file)
    };
    Ok(files.into_iter().map(named).collect())
}

fn walk(directory: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for path in entries(directory)? {
        if path.extension().is_some_and(|extension| extension == "toml") {
            files.push(path);
        } else if path.is_dir() {
            walk(&path, files)?;
        }
    }
    Ok(())
}

fn entries(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

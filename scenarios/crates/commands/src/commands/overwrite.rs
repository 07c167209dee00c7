//! Prevents a command from overwriting its own input.

use std::fs;
use std::path::{Component, Path, PathBuf};

use shaketable_core::input::is_stdin;

/// Checks that none of `outputs`, each with the option that names it, is one of the input files.
/// `inputs` is called only if an output exists, because it may search directories.
///
/// # Errors
/// If an output is an input, under any name. The message is for people.
pub fn check(outputs: &[(&str, Option<&Path>)], inputs: &dyn Fn() -> Vec<PathBuf>) -> Result<(), String> {
    for (option, output) in outputs.iter().filter_map(|(option, path)| Some((option, (*path)?))) {
        let Some(written) = identity(&once_created(output)) else { continue };
        let read = |input: &PathBuf| identity(if is_stdin(input) { Path::new("/dev/stdin") } else { input });
        if let Some(input) = inputs().iter().find(|input| read(input).as_ref() == Some(&written)) {
            let input = if is_stdin(input) { "on stdin".to_owned() } else { input.display().to_string() };
            return Err(format!(
                "error: `{option} {}` would overwrite the input file {input}\n   = help: write to another file\n",
                output.display()
            ));
        }
    }
    Ok(())
}

/// Returns the file that a path names once its missing directories are created: `new/../a` is `a`.
fn once_created(path: &Path) -> PathBuf {
    let mut resolved = PathBuf::new();
    for part in path.components() {
        if part == Component::ParentDir && resolved.file_name().is_some() && !resolved.exists() {
            resolved.pop();
        } else {
            resolved.push(part);
        }
    }
    resolved
}

/// Identifies a regular file. Writing to a device or a pipe destroys nothing.
#[cfg(unix)]
fn identity(path: &Path) -> Option<(u64, u64)> {
    use std::os::unix::fs::MetadataExt;

    fs::metadata(path).ok().filter(fs::Metadata::is_file).map(|file| (file.dev(), file.ino()))
}

#[cfg(not(unix))]
fn identity(path: &Path) -> Option<PathBuf> {
    fs::canonicalize(path).ok().filter(|path| path.is_file())
}

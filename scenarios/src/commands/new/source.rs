//! The dependency of a new crate on this program.
//!
//! It has the same source as the program, so that both have one version.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};

use crate::output::terminal::tell;

/// Returns the dependency for `Cargo.toml`: `git = "…", rev = "…"`, `path = "…"` or
/// `version = "…"`. `given` is a folder or the URL of a repository; it overrides the source of this
/// program.
///
/// # Errors
/// If the given folder does not contain Shaketable.
pub(super) fn dependency(given: Option<&str>) -> Result<String, String> {
    let built_in = Path::new(env!("CARGO_MANIFEST_DIR"));
    match given {
        Some(url) if url.contains("://") || url.starts_with("git@") => Ok(format!("git = {url:?}")),
        Some(folder) => match [Path::new(folder).join("scenarios"), PathBuf::from(folder)]
            .into_iter()
            .find(|folder| is_ours(folder))
        {
            Some(folder) => Ok(in_folder(&folder.canonicalize().unwrap_or(folder))),
            None => Err(format!("{folder} does not contain the Shaketable source")),
        },
        None => Ok(installed().unwrap_or_else(|| match is_ours(built_in) {
            true => in_folder(built_in),
            false => { tell("warning: the crates are not published, so this one will not build; create it with `--source DIR|URL`\n"); format!("version = {:?}", env!("CARGO_PKG_VERSION")) }
        })),
    }
}

fn in_folder(folder: &Path) -> String {
    format!("path = {:?}", folder.display().to_string())
}

fn is_ours(folder: &Path) -> bool {
    let manifest = fs::read_to_string(folder.join("Cargo.toml"));
    manifest.is_ok_and(|text| text.lines().any(|line| line.replace(' ', "") == "name=\"shaketable\""))
}

/// Returns the source that Cargo recorded when it installed this program.
fn installed() -> Option<String> {
    let program = env::current_exe().ok()?;
    let list = fs::read_to_string(program.parent()?.parent()?.join(".crates.toml")).ok()?;
    let list: toml::Table = list.parse().ok()?;
    let installed =
        list.get("v1")?.as_table()?.keys().find_map(|key| key.strip_prefix("shaketable ").map(str::to_owned))?;
    from_list(&installed)
}

/// Parses an entry such as `0.1.0 (git+https://…#abc)`.
fn from_list(installed: &str) -> Option<String> {
    let (version, source) = installed.split_once(" (")?;
    let source = source.strip_suffix(')')?;
    if let Some(git) = source.strip_prefix("git+") {
        let (url, rev) = git.split_once('#')?;
        let url = url.split('?').next()?;
        return Some(format!("git = {url:?}, rev = {rev:?}"));
    }
    match source.strip_prefix("path+file://") {
        Some(folder) => is_ours(Path::new(folder)).then(|| in_folder(Path::new(folder))),
        None => Some(format!("version = {version:?}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_crate_takes_the_source_that_the_program_came_from() {
        let source = |installed| from_list(installed);
        assert_eq!(
            source("0.1.0 (git+https://example.org/a/shaketable?branch=main#1234abcd)"),
            Some("git = \"https://example.org/a/shaketable\", rev = \"1234abcd\"".to_owned())
        );
        assert_eq!(source("0.2.1 (registry+https://example.org/index)"), Some("version = \"0.2.1\"".to_owned()));
        assert_eq!(source("0.1.0 (path+file:///gone)"), None);
        let here = env!("CARGO_MANIFEST_DIR");
        assert_eq!(source(&format!("0.1.0 (path+file://{here})")), Some(format!("path = {here:?}")));
        assert_eq!(dependency(Some(here)), Ok(format!("path = {here:?}")));
        assert!(dependency(Some("/gone")).is_err());
    }
}

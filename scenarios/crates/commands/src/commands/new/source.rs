//! The dependency of a new crate on this program.
//!
//! It has the same source as the program, so that both have one version.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};

use shaketable_core::output::terminal::tell;

/// Where Cargo finds Shaketable.
#[derive(PartialEq, Debug)]
pub(super) enum Source {
    /// The folder of the crate `shaketable` in a clone.
    Folder(PathBuf),
    /// The keys of a repository or a version, which are the same for all crates.
    Remote(String),
}

impl Source {
    /// Returns the source of this program, unless a folder or the URL of a repository is `given`.
    ///
    /// # Errors
    /// If the given folder does not contain Shaketable.
    pub(super) fn find(given: Option<&str>) -> Result<Source, String> {
        let built_in = own_folder();
        match given {
            Some(url) if url.contains("://") || url.starts_with("git@") => Ok(Source::Remote(format!("git = {url:?}"))),
            Some(folder) => {
                let candidates = [Path::new(folder).join("scenarios"), PathBuf::from(folder)];
                let found = candidates.into_iter().find(|folder| is_ours(folder));
                let found = found.ok_or_else(|| format!("{folder} does not contain the Shaketable source"))?;
                Ok(Source::Folder(found.canonicalize().unwrap_or(found)))
            }
            None => Ok(installed().unwrap_or_else(|| {
                if is_ours(built_in) {
                    return Source::Folder(built_in.to_owned());
                }
                tell(
                    "warning: the crates are not published, so this one will not build; create it with \
                     `--source DIR|URL`\n",
                );
                Source::Remote(format!("version = {:?}", env!("CARGO_PKG_VERSION")))
            })),
        }
    }

    /// Returns the keys of the dependency on `shaketable`, such as `path = "…"`.
    pub(super) fn library(&self) -> String {
        self.keys(Path::to_owned)
    }

    /// Returns the keys of the dependency on `shaketable-test`.
    pub(super) fn test_library(&self) -> String {
        self.keys(|library| library.join("crates").join("test"))
    }

    /// Returns the keys of the dependency on `shaketable-server`.
    pub(super) fn server(&self) -> String {
        self.keys(|library| library.with_file_name("sim").join("crates").join("server"))
    }

    fn keys(&self, folder: fn(&Path) -> PathBuf) -> String {
        match self {
            Source::Folder(library) => format!("path = {:?}", folder(library).display().to_string()),
            Source::Remote(keys) => keys.clone(),
        }
    }
}

/// Returns the folder of the crate `shaketable`, if this crate was built in a clone.
fn own_folder() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap_or(Path::new("/"))
}

fn is_ours(folder: &Path) -> bool {
    let manifest = fs::read_to_string(folder.join("Cargo.toml"));
    manifest.is_ok_and(|text| text.lines().any(|line| line.replace(' ', "") == "name=\"shaketable\""))
}

/// Returns the source that Cargo recorded when it installed this program.
fn installed() -> Option<Source> {
    let program = env::current_exe().ok()?;
    let list = fs::read_to_string(program.parent()?.parent()?.join(".crates.toml")).ok()?;
    let list: toml::Table = list.parse().ok()?;
    let installed =
        list.get("v1")?.as_table()?.keys().find_map(|key| key.strip_prefix("shaketable ").map(str::to_owned))?;
    from_list(&installed)
}

/// Parses an entry such as `0.1.0 (git+https://…#abc)`.
fn from_list(installed: &str) -> Option<Source> {
    let (version, source) = installed.split_once(" (")?;
    let source = source.strip_suffix(')')?;
    if let Some(git) = source.strip_prefix("git+") {
        let (url, rev) = git.split_once('#')?;
        let url = url.split('?').next()?;
        return Some(Source::Remote(format!("git = {url:?}, rev = {rev:?}")));
    }
    match source.strip_prefix("path+file://") {
        Some(folder) => is_ours(Path::new(folder)).then(|| Source::Folder(folder.into())),
        None => Some(Source::Remote(format!("version = {version:?}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_crate_takes_the_source_that_the_program_came_from() {
        let source = |installed| from_list(installed).as_ref().map(Source::library);
        assert_eq!(
            source("0.1.0 (git+https://example.org/a/shaketable?branch=main#1234abcd)"),
            Some("git = \"https://example.org/a/shaketable\", rev = \"1234abcd\"".to_owned())
        );
        assert_eq!(source("0.2.1 (registry+https://example.org/index)"), Some("version = \"0.2.1\"".to_owned()));
        assert_eq!(source("0.1.0 (path+file:///gone)"), None);
        let here = own_folder().to_str().unwrap();
        assert_eq!(source(&format!("0.1.0 (path+file://{here})")), Some(format!("path = {here:?}")));
        assert_eq!(Source::find(Some(here)), Ok(Source::Folder(here.into())));
        assert!(Source::find(Some("/gone")).is_err());
    }
}

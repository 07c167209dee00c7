//! Finds the versions of the binaries of a run, without executing them on the host.

use std::fs;
use std::path::Path;

use shaketable_guest::SCENARIO;
use shaketable_reports::triage::Binary;

use super::config::Program;
use super::provenance::{self, OTHERS};
use crate::runtime::Rerun;
use crate::runtime::provenance::FileHash;

/// Returns the images, executables and scripts that a run uses.
pub(super) fn binaries(program: &Program, rerun: Rerun<'_>) -> Vec<Binary> {
    let is_library = |path: &str| path.ends_with(".so") || path.contains(".so.");
    let files = provenance::find(program, rerun).files.into_iter();
    let binary = |FileHash { sha256, path: name }| {
        let path = Path::new(&name);
        let on_host = path.strip_prefix(SCENARIO).map_or(path.to_owned(), |rest| program.paths.top().join(rest));
        Binary { version: path.is_absolute().then(|| version(&on_host)).flatten(), name, sha256 }
    };
    files.filter(|file| file.path != OTHERS && !is_library(&file.path)).map(binary).collect()
}

fn version(file: &Path) -> Option<String> {
    let packaged = file.ancestors().skip(1).find_map(|root| {
        let relative = file.strip_prefix(root).ok()?.to_str()?;
        conda_package(root, relative).or_else(|| debian_package(root, relative))
    });
    packaged.or_else(|| go_module(&fs::read(file).ok()?))
}

/// Returns the stem of the first file with this extension whose text matches.
fn find_listing(directory: &Path, extension: &str, matches: &dyn Fn(&str) -> bool) -> Option<String> {
    let paths = fs::read_dir(directory).ok()?.flatten().map(|entry| entry.path());
    let listings = paths.filter(|path| path.extension().is_some_and(|other| other == extension));
    let found = listings.filter(|path| fs::read_to_string(path).is_ok_and(|text| matches(&text))).min()?;
    Some(found.file_stem()?.to_str()?.to_owned())
}

fn conda_package(prefix: &Path, file: &str) -> Option<String> {
    let quoted = format!("\"{file}\"");
    let stem = find_listing(&prefix.join("conda-meta"), "json", &|text| text.contains(&quoted))?;
    let (name, version) = stem.rsplit_once('-')?.0.rsplit_once('-')?;
    Some(format!("{name} {version}"))
}

fn debian_package(root: &Path, file: &str) -> Option<String> {
    let database = root.join("var/lib/dpkg");
    // With a merged /usr, a package may list the path without it.
    let lines = [file, file.trim_start_matches("usr/")].map(|path| format!("\n/{path}\n"));
    let stem = find_listing(&database.join("info"), "list", &|text| lines.iter().any(|line| text.contains(line)))?;
    let (name, status) = (stem.split(':').next()?, fs::read_to_string(database.join("status")).ok()?);
    let mut fields = status.lines().skip_while(|line| line.strip_prefix("Package: ") != Some(name));
    Some(format!("{name} {}", fields.find_map(|line| line.strip_prefix("Version: "))?))
}

/// Reads the main module from the build information that `go version -m` prints.
fn go_module(binary: &[u8]) -> Option<String> {
    let text = String::from_utf8_lossy(binary);
    let (_, information) = text.rsplit_once("\u{fffd} Go buildinf:")?;
    let mut fields = information.split_once("\nmod\t")?.1.lines().next()?.split('\t');
    Some(format!("{} {}", fields.next()?, fields.next()?))
}

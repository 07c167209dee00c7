//! Finds the versions of the binaries of a run, without executing them on the host.

use std::fs;
use std::path::Path;

use memchr::memmem;
use shaketable_core::runtime::identity::SystemIdentity;
use shaketable_guest::AccessKind;
use shaketable_text::triage::Binary;

use crate::machine::inputs::{Input, MISSING, images};
use crate::spec::program::Program;
use crate::spec::text::printable;

/// Returns the images, executables and scripts of a system.
pub(crate) fn binaries(program: &Program, system: &SystemIdentity) -> Vec<Binary> {
    let images = images(program).into_iter();
    let mut binaries: Vec<_> =
        images.map(|image| Binary { name: image.path, version: None, sha256: image.sha256 }).collect();
    for (name, sha256) in &system.0 {
        let Some(input) = Input::parse(name).filter(|input| input.kind == AccessKind::Content) else { continue };
        let is_library = name.ends_with(".so") || name.contains(".so.");
        if !is_library && sha256 != MISSING && input.is_notable(program) {
            // The version of a file that has changed since would be that of untested code.
            let file = input.on_host(program).filter(|_| input.hash(program).as_ref() == Some(sha256));
            let version = file.and_then(|file| version(&file));
            binaries.push(Binary { name: printable(name), version, sha256: sha256.clone() });
        }
    }
    binaries
}

fn version(file: &Path) -> Option<String> {
    let packaged = file.ancestors().skip(1).find_map(|root| {
        let relative = file.strip_prefix(root).ok()?.to_str()?;
        conda_package(root, relative).or_else(|| debian_package(root, relative))
    });
    packaged.or_else(|| go_module(&fs::read(file).ok()?))
}

/// Returns the stem of the first file with this extension that contains one of the texts.
fn find_listing(directory: &Path, extension: &str, texts: &[String]) -> Option<String> {
    let paths = fs::read_dir(directory).ok()?.flatten().map(|entry| entry.path());
    let mut listings: Vec<_> = paths.filter(|path| path.extension().is_some_and(|other| other == extension)).collect();
    listings.sort();
    let matches = |content: Vec<u8>| texts.iter().any(|text| memmem::find(&content, text.as_bytes()).is_some());
    let found = listings.into_iter().find(|path| fs::read(path).is_ok_and(matches))?;
    Some(found.file_stem()?.to_str()?.to_owned())
}

fn conda_package(prefix: &Path, file: &str) -> Option<String> {
    let quoted = format!("\"{file}\"");
    let stem = find_listing(&prefix.join("conda-meta"), "json", &[quoted])?;
    let (name, version) = stem.rsplit_once('-')?.0.rsplit_once('-')?;
    Some(format!("{name} {version}"))
}

fn debian_package(root: &Path, file: &str) -> Option<String> {
    let database = root.join("var/lib/dpkg");
    // With a merged /usr, a package may list the path without it.
    let lines = [file, file.trim_start_matches("usr/")].map(|path| format!("\n/{path}\n"));
    let stem = find_listing(&database.join("info"), "list", &lines)?;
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

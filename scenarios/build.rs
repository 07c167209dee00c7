//! Puts the shipped scenarios into the program, so that it has them wherever it is installed.

// It runs before anything else does, and its world is the disk.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]

use std::env;
use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};

fn main() {
    let root = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("Cargo says where the package is"));
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo says where to write"));
    println!("cargo::rerun-if-changed=build.rs");
    let mut files = Vec::new();
    if env::var_os("CARGO_FEATURE_PROTOCOLS").is_some() {
        let is_code =
            |path: &Path| ["src", "tests", "target", "guest", "histories"].iter().any(|name| path.ends_with(name));
        for entry in entries(&root).into_iter().filter(|path| path.is_dir() && !is_code(path)) {
            println!("cargo::rerun-if-changed={}", entry.display());
            walk(&entry, &mut files);
        }
    }
    let mut list = String::from("&[\n");
    for file in files {
        let name = Path::new("scenarios").join(file.strip_prefix(&root).expect("it is below"));
        writeln!(list, "    ({:?}, include_str!({:?})),", name.display().to_string().replace('\\', "/"), file)
            .expect("a string takes any text");
    }
    list.push_str("]\n");
    fs::write(out.join("scenarios.rs"), list).expect("the folder is there to be written into");
}

/// All scenario files below a folder.
fn walk(folder: &Path, files: &mut Vec<PathBuf>) {
    for path in entries(folder) {
        if path.is_dir() {
            walk(&path, files);
        } else if path.extension().is_some_and(|end| end == "toml") {
            files.push(path);
        }
    }
}

/// What is in a folder, sorted.
fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap_or_else(|error| panic!("cannot read {}: {error}", folder.display()));
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry can be read").path()).collect();
    paths.sort();
    paths
}

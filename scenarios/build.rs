//! Puts the shipped scenarios into the program, so that it has them wherever it is installed.
//!
//! A debug build of this workspace reads them from the checkout instead, so that editing a scenario
//! recompiles nothing.

// It runs before anything else does, and its world is the disk.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]

use std::path::PathBuf;
use std::{env, fs, io};

#[path = "src/shipped/files.rs"]
mod files;

fn main() -> io::Result<()> {
    let root = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("Cargo says where the package is"));
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo says where to write"));
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(embeds_scenarios, unoptimized)");
    let is_development =
        option_env!("CARGO_PRIMARY_PACKAGE").is_some() && env::var("PROFILE").as_deref() == Ok("debug");
    // A user's crate may leave this package unoptimized on purpose, as the template does.
    if is_development && env::var("OPT_LEVEL").as_deref() == Ok("0") {
        println!("cargo::rustc-cfg=unoptimized");
    }
    if is_development && env::var("TARGET").as_deref() == Ok("x86_64-unknown-linux-gnu") {
        // Tests start the program thousands of times, and relocating it is a third of each start.
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
    if is_development || env::var_os("CARGO_FEATURE_PROTOCOLS").is_none() {
        return Ok(());
    }
    println!("cargo::rustc-cfg=embeds_scenarios");
    for directory in files::directories(&root)? {
        println!("cargo::rerun-if-changed={}", directory.display());
    }
    let entries: Vec<String> =
        files::scenarios(&root)?.iter().map(|(name, file)| format!("({name:?}, include_str!({file:?}))")).collect();
    fs::write(out.join("scenarios.rs"), format!("&[{}]", entries.join(",\n")))
}

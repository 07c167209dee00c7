//! A quick test of each kind of program. The second tier has the thorough ones.
//!
//! This target has its own harness, because the standard one cannot decide at run time to ignore
//! a test.
#![allow(clippy::disallowed_methods)] // It compiles and starts programs.

#[path = "../common/mod.rs"]
mod common;
#[path = "../programs/compiler.rs"]
mod compiler;
#[path = "../programs/exit_codes.rs"]
mod exit_codes;
mod kinds;
#[allow(dead_code)] // The second tier uses the rest.
#[path = "../programs/project.rs"]
mod project;

use std::path::Path;
use std::process::{self, Command, ExitCode};
use std::{env, fs};

use libtest_mimic::{Arguments, Trial};

fn main() -> ExitCode {
    let arguments = Arguments::from_args();
    let obstacle = obstacle();
    let is_required = env::var_os("CI").is_some_and(|value| !value.is_empty());
    let trials = kinds::TESTS.map(|(name, test)| match obstacle.clone() {
        Some(reason) => Trial::test(name, move || Err(reason.into())).with_ignored_flag(!is_required),
        None => Trial::test(name, move || {
            test();
            Ok(())
        }),
    });
    let conclusion = libtest_mimic::run(&arguments, trials.into());
    if let Some(reason) = obstacle.filter(|_| conclusion.num_ignored > 0) {
        eprintln!("warning: the tests of programs were not run, because {reason}");
        eprintln!("   = help: see \"Host requirements\" in docs/installation.md\n");
    }
    conclusion.exit_code()
}

/// Returns why this host cannot run programs. The probe is independent of the supervisor, so that a
/// bug there cannot turn the tests off.
fn obstacle() -> Option<String> {
    if !cfg!(all(target_os = "linux", target_arch = "x86_64")) {
        return Some("they need Linux on x86-64".to_owned());
    }
    // nextest starts several of these processes at once. The AppArmor profile applies by name.
    let probe = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("shaketable-host-{}", process::id()));
    compiler::compile("scenarios/tests/program_kinds/host.c", compiler::STRICT, &probe);
    let output = Command::new(&probe).output().expect("the probe starts");
    fs::remove_file(probe).expect("the probe is removed");
    match output.status.code() {
        Some(0) => None,
        Some(1) => Some(String::from_utf8_lossy(&output.stdout).into_owned()),
        _ => panic!("the probe has failed: {output:?}"),
    }
}

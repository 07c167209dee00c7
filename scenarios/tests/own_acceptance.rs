//! The second tier of the tests with custom protocols. Like `own.rs`, this target is both their
//! program and the tests that run it.
#![allow(clippy::disallowed_methods)] // It runs a program.

#[path = "own/bank.rs"]
mod bank;
mod common;
#[path = "own/results.rs"]
mod results;
mod runaway;
#[path = "own/weaker.rs"]
mod weaker;

use std::env;
use std::process::ExitCode;

use libtest_mimic::{Arguments, Trial};

fn main() -> ExitCode {
    if env::var_os(bank::WITHIN).is_some() {
        return bank::program().test();
    }
    if env::var_os(weaker::WITHIN).is_some() {
        return weaker::program().main();
    }
    if env::var_os(runaway::WITHIN).is_some() {
        return runaway::protocols::program().test();
    }
    let trials = runaway::TESTS.iter().chain(&weaker::TESTS).chain(&results::TESTS).map(|&(name, test)| {
        Trial::test(name, move || {
            test();
            Ok(())
        })
    });
    libtest_mimic::run(&Arguments::from_args(), trials.collect()).exit_code()
}

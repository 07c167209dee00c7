//! The binary `shaketable-lite`: every command, for Raft, Paxos and the ring alone. It lacks the
//! other protocols and Linux programs, so that the first result from a clone needs a short build.

use std::process::ExitCode;

use shaketable_core::registry::Registry;

fn main() -> ExitCode {
    let registry = Registry {
        called: Some("cargo run --bin shaketable-lite --".to_owned()),
        full_build: Some("cargo run --"),
        is_unoptimized: cfg!(unoptimized),
        ..Registry::with_shipped(shaketable_protocols::descriptors())
    };
    shaketable_commands::main(registry, None)
}

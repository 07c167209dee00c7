//! `Program`: every command, for the protocols that are registered with it.

// It reads the arguments of the process.
#![allow(clippy::disallowed_methods)]

use std::env;
use std::process::ExitCode;

use shaketable_commands::Extension;
use shaketable_core::harness;
use shaketable_core::registry::{Registry, by_cargo_or_path};
use shaketable_sim::faults::FaultType;
use shaketable_sim::protocol::ProtocolType;

/// All commands of Shaketable, for the protocols that are registered.
///
/// ```no_run
/// # use shaketable::{Node, Program, Protocol, Service};
/// # fn mine<N: Node<Service: Service>>(my_protocol: Protocol<N>) -> std::process::ExitCode {
/// Program::new().protocol(my_protocol).main()
/// # }
/// ```
///
/// A crate whose tests use `shaketable-test` converts the `Program` of that crate with `From`.
#[derive(Default)]
pub struct Program(shaketable_test::Program);

impl From<shaketable_test::Program> for Program {
    fn from(program: shaketable_test::Program) -> Program {
        Program(program)
    }
}

impl Program {
    /// Creates a program without protocols.
    pub fn new() -> Program {
        Program::default()
    }

    /// Adds a protocol. It replaces shipped ones with its name or with the name of one of its
    /// workloads, so that a release with more protocols breaks no program.
    ///
    /// # Panics
    /// If one with this name was added, if the name has another meaning in scenario files, or if
    /// another protocol has a workload with the same name for another service.
    #[must_use]
    pub fn protocol(self, protocol: impl Into<ProtocolType>) -> Program {
        Program(self.0.protocol(protocol))
    }

    /// Adds a kind of fault to the shipped ones.
    ///
    /// # Panics
    /// If there is one with this name, or if a parameter has the name of a key that every fault
    /// has.
    #[must_use]
    pub fn fault(self, kind: FaultType) -> Program {
        Program(self.0.fault(kind))
    }

    /// Includes scenarios in the program itself, each with its path and its text. They are used if
    /// there is no such file or folder.
    #[must_use]
    pub fn carrying(self, scenarios: &'static [(&'static str, &'static str)]) -> Program {
        Program(self.0.carrying(scenarios))
    }

    /// Sets the command that starts this program, such as `shaketable`. The commands that it prints
    /// begin with it. By default, it follows from where the program is.
    #[must_use]
    pub fn called(self, command: &str) -> Program {
        Program(self.0.called(command))
    }

    /// Sets the logger for the records of the `log` crate, up to `level`. Traced runs put their
    /// records into the trace instead. A logger that is installed with `log::set_logger` also
    /// works, but traces then have no `log` records, because a process has only one logger.
    ///
    /// # Panics
    /// If the process already has a logger.
    #[must_use]
    pub fn logger(self, logger: impl log::Log + 'static, level: log::LevelFilter) -> Program {
        Program(self.0.logger(logger, level))
    }

    /// Runs the command line. Returns the exit code for `main` to return.
    pub fn main(self) -> ExitCode {
        let (registry, extension) = self.complete();
        shaketable_commands::main(registry, extension)
    }

    /// Runs every scenario below the folder `scenarios` as a test. Returns the exit code for `main`
    /// of a test target with `harness = false`. Cargo and nextest can list, filter and run these
    /// tests.
    ///
    /// Commands work, too: `cargo test --test NAME -- replay FILE`. Arguments that could be meant
    /// for tests are for tests: a single word, and words of which the first is no command. With
    /// `shaketable` before it, everything is a command.
    ///
    /// Outside the main thread, as in a `#[test]`, the arguments belong to another harness. All
    /// scenarios then run in the present process, where nothing ends a handler that never returns.
    ///
    /// # Panics
    /// Outside the main thread, if a scenario fails or if there is none.
    #[track_caller]
    pub fn test(self) -> ExitCode {
        let (mut registry, extension) = self.complete();
        let mut words = Vec::from_iter(env::args_os());
        let called = if harness::is_nested() { by_cargo_or_path } else { by_test_target };
        let called = registry.called.get_or_insert_with(called).clone();
        let first = words.get(1).filter(|_| !harness::is_nested()).and_then(|word| word.to_str()).unwrap_or_default();
        if first == "shaketable" {
            words.remove(1);
        } else if !shaketable_commands::is_command(first, extension)
            || harness::filters(&words).is_some_and(|names| names.len() <= 1)
        {
            return harness::test(shaketable_commands::tables(registry), called, &words);
        }
        shaketable_commands::execute(registry, extension, &words)
    }

    /// Adds Linux programs, if this build has them.
    fn complete(self) -> (Registry, Option<&'static dyn Extension>) {
        let registry = Registry::from(self.0);
        cfg_select! {
            feature = "programs" => {
                use shaketable_programs::Programs;
                (Registry { backend: Some(&Programs), ..registry }, Some(&Programs))
            }
            _ => (registry, None),
        }
    }
}

/// Returns the command that starts this test target.
fn by_test_target() -> String {
    let path = env::current_exe().unwrap_or_default();
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    // Cargo adds a hash to the name.
    format!("cargo test --test {} --", stem.rsplit_once('-').map_or(&*stem, |(name, _)| name))
}

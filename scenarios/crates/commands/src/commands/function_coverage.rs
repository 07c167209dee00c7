//! The option `--function-coverage`: the functions of programs that no run has reached.

use std::io;
use std::path::{Path, PathBuf};

use clap::Args;
use shaketable_core::output::atomic_file::{can_write, write_atomic};
use shaketable_core::output::terminal::tell;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::tables::Tables;

#[derive(Args, Debug)]
pub struct FunctionCoverage {
    /// List in this file the functions of the programs that no run has entered
    #[arg(long, value_name = "FILE", help_heading = "Programs")]
    function_coverage: Option<PathBuf>,
}

impl FunctionCoverage {
    /// Returns the name of the option, and its file.
    pub(super) fn output(&self) -> (&'static str, Option<&Path>) {
        ("--function-coverage", self.function_coverage.as_deref())
    }

    /// Starts to record, if the option is set. Returns `false` after printing an error.
    pub(super) fn start(&self, scenarios: &[Scenario], tables: &Tables) -> bool {
        let Some(file) = &self.function_coverage else { return true };
        let has_programs = scenarios.iter().any(|scenario| scenario.protocol.hosted);
        let Some(backend) = tables.backend.filter(|_| has_programs) else {
            tell("error: `--function-coverage` needs a scenario with `protocol = \"program\"`\n");
            return false;
        };
        backend.record_functions();
        succeeded(file, can_write(file))
    }

    /// Writes the file, if the option is set. Returns `false` after printing an error.
    pub(super) fn write(&self, tables: &Tables) -> bool {
        let (Some(file), Some(backend)) = (&self.function_coverage, tables.backend) else { return true };
        succeeded(file, write_atomic(file, &backend.unreached_functions()))
    }
}

fn succeeded(file: &Path, result: io::Result<()>) -> bool {
    result.inspect_err(|error| tell(&format!("error: cannot write {}: {error}\n", file.display()))).is_ok()
}

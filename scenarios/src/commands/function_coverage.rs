//! The option `--function-coverage`: the functions of programs that no run has reached.

use std::any::Any;
use std::io;
use std::path::{Path, PathBuf};

use clap::Args;

use crate::output::atomic_file::{can_write, write_atomic};
use crate::output::terminal::tell;
use crate::runtime::InProcess;
use crate::scenario::Scenario;

#[derive(Args, Debug)]
pub(crate) struct FunctionCoverage {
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
    pub(super) fn start(&self, scenarios: &[Scenario]) -> bool {
        let Some(file) = &self.function_coverage else { return true };
        if scenarios.iter().all(|scenario| (scenario.runtime as &dyn Any).is::<InProcess>()) {
            tell("error: `--function-coverage` needs a scenario with `protocol = \"program\"`\n");
            return false;
        }
        #[cfg(feature = "programs")]
        {
            // The processes in the snapshot of a discovery record no coverage.
            crate::runtime::workers::stop();
            shaketable_guest::coverage::enable();
        }
        succeeded(file, can_write(file))
    }

    /// Writes the file, if the option is set. Returns `false` after printing an error.
    pub(super) fn write(&self) -> bool {
        self.function_coverage.as_ref().is_none_or(|file| succeeded(file, write_atomic(file, &text())))
    }
}

fn succeeded(file: &Path, result: io::Result<()>) -> bool {
    result.inspect_err(|error| tell(&format!("error: cannot write {}: {error}\n", file.display()))).is_ok()
}

/// Returns a comment with the counts of each binary, and then a line for each unreached function.
#[cfg(feature = "programs")]
fn text() -> String {
    let (mut counts, mut unreached) = (String::new(), String::new());
    for binary in shaketable_guest::coverage::report() {
        let (path, total) = (binary.path.replace(char::is_control, " "), binary.functions.len());
        let missed: Vec<_> = binary.functions.iter().filter(|function| !function.is_reached).collect();
        counts += &match total {
            0 => format!("# {path}: not measured, because no functions were found\n"),
            _ => format!("# {path}: {} of {total} functions reached\n", total - missed.len()),
        };
        unreached.extend(missed.iter().map(|one| format!("{path}\t{}\n", one.name.replace(char::is_control, " "))));
    }
    if counts.is_empty() { "# not measured, because no program ran\n".to_owned() } else { counts + &unreached }
}

#[cfg(not(feature = "programs"))]
fn text() -> String {
    String::new()
}

//! The option `--junit` of the commands that give a verdict.

use std::io;
use std::path::{Path, PathBuf};

use clap::Args;
use shaketable_core::output::atomic_file::{can_write, write_atomic};
use shaketable_core::output::terminal::tell;
use shaketable_text::Exit;

#[derive(Args, Clone, Default, Debug)]
pub struct Junit {
    /// Write the results as JUnit XML to this file
    #[arg(long, value_name = "FILE")]
    pub(crate) junit: Option<PathBuf>,
}

impl Junit {
    /// Returns the option with its file, for the check that no output overwrites an input.
    pub(crate) fn output(&self) -> (&'static str, Option<&Path>) {
        ("--junit", self.junit.as_deref())
    }

    /// Check this before hours of work, not after them.
    pub(crate) fn can_be_written(&self) -> bool {
        self.succeeds(&can_write)
    }

    /// Writes the file if it is wanted. Returns the exit status, which a failure to write changes.
    pub(crate) fn write(&self, exit: Exit, xml: &dyn Fn() -> String) -> Exit {
        if self.succeeds(&|path| write_atomic(path, &xml())) { exit } else { exit.or(Exit::Usage) }
    }

    fn succeeds(&self, action: &dyn Fn(&Path) -> io::Result<()>) -> bool {
        self.junit.as_deref().is_none_or(|path| {
            action(path)
                .inspect_err(|error| tell(&format!("error: cannot write {}: {error}\n", path.display())))
                .is_ok()
        })
    }
}

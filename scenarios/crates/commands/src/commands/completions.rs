//! `shaketable completions`: prints a shell completion script.

use std::io;

use clap::Command;
use clap_complete::Shell;
use serde_json::json;
use shaketable_core::output::terminal::print;
use shaketable_text::Exit;

use crate::options::Format;

/// Prints a completion script for a shell.
///
/// # Errors
/// If it cannot be printed.
pub(super) fn completions(shell: Shell, format: Format, mut command: Command) -> io::Result<Exit> {
    let mut script = Vec::new();
    // Shells complete the name of the file, whatever command started the program.
    let program = std::env::current_exe().ok().and_then(|path| Some(path.file_stem()?.to_str()?.to_owned()));
    let program = program.unwrap_or_else(|| "shaketable".to_owned());
    clap_complete::generate(shell, &mut command, program, &mut script);
    let script = String::from_utf8_lossy(&script);
    print(&format.select(&script, json!({ "shell": shell.to_string(), "script": script }))).map(|()| Exit::Pass)
}

/// Writes a manual page for each command. Returns `false` after printing an error.
pub(super) fn man_pages(command: Command, directory: &std::path::Path) -> bool {
    use shaketable_core::output::{destination::create_folder, terminal::tell};

    let written = create_folder(directory).and_then(|()| clap_mangen::generate_to(command, directory));
    written.inspect_err(|error| tell(&format!("error: cannot write to {}: {error}\n", directory.display()))).is_ok()
}

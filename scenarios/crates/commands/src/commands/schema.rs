//! `shaketable schema`: prints the JSON Schema of scenario files.

use std::io;

use shaketable_core::output::terminal::{print, tell};
use shaketable_core::scenario::schema;
use shaketable_core::scenario::tables::Tables;
use shaketable_text::Exit;

/// Prints the JSON Schema of scenario files.
///
/// # Errors
/// If it cannot be printed.
pub(super) fn schema(tables: &Tables, of_backend: bool) -> io::Result<Exit> {
    let schema = match (of_backend, tables.backend) {
        (false, _) => schema::schema(tables),
        (true, Some(backend)) => backend.schema(tables),
        (true, None) => {
            tell(&format!("error: this build has no such schema\n  = help: {}\n", tables.backend_help()));
            return Ok(Exit::Usage);
        }
    };
    print(&format!("{schema:#}\n")).map(|()| Exit::Pass)
}

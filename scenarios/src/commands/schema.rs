//! `shaketable schema`: prints the JSON Schema of scenario files.

use std::io;

use shaketable_reports::Exit;

use crate::output::terminal::print;
use crate::scenario::schema;
use crate::scenario::tables::Tables;

/// Prints the JSON Schema of scenario files.
///
/// # Errors
/// If it cannot be printed.
pub(super) fn schema(tables: &Tables, of_programs: bool) -> io::Result<Exit> {
    let schema = if of_programs { schema::program_schema(tables) } else { schema::schema(tables) };
    print(&format!("{schema:#}\n")).map(|()| Exit::Pass)
}

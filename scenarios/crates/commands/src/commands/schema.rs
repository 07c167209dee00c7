//! `shaketable schema`: prints the JSON Schema of scenario files.

use std::io;

use shaketable_core::output::terminal::print;
use shaketable_core::scenario::schema;
use shaketable_core::scenario::tables::Tables;
use shaketable_text::Exit;

/// Prints the JSON Schema of scenario files.
///
/// # Errors
/// If it cannot be printed.
pub(super) fn schema(tables: &Tables, of_programs: bool) -> io::Result<Exit> {
    let schema = if of_programs { schema::program_schema(tables) } else { schema::schema(tables) };
    print(&format!("{schema:#}\n")).map(|()| Exit::Pass)
}

//! `shaketable explain`: describes a name that scenarios can use.

use std::io;

use serde_json::json;
use shaketable_core::output::terminal::{print, tell};
use shaketable_core::scenario::tables::Tables;
use shaketable_text::Exit;

use crate::describe;
use crate::options::Format;

/// Explains a name.
///
/// # Errors
/// If the explanation cannot be printed.
pub(super) fn explain(name: &str, format: Format, tables: &Tables) -> io::Result<Exit> {
    match describe::explain(name, tables) {
        Ok(text) => print(&format.select(&text, json!({ "name": name, "text": text }))).map(|()| Exit::Pass),
        Err(unknown) => {
            tell(&format!("error: {unknown}\n"));
            Ok(Exit::Usage)
        }
    }
}

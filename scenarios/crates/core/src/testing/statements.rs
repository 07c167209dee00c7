//! SQL statements that tests write as letters.

use std::collections::BTreeSet;

use shaketable_core::runtime::races::Statement;

/// A small letter reads its table, a capital writes it, and a full stop commits.
pub(crate) fn statement_of(letter: char) -> Statement {
    let (kind, tables) = (letter.to_string(), BTreeSet::from([letter.to_ascii_lowercase().to_string()]));
    match letter {
        '.' => Statement { kind: "COMMIT".to_owned(), ..Statement::default() },
        'a'..='z' => Statement { kind, reads: tables, ..Statement::default() },
        _ => Statement { kind, writes: tables, ..Statement::default() },
    }
}

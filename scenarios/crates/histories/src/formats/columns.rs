//! The columns of tables that are histories, and the row that names them.

use csv::{ReaderBuilder, StringRecord};

use crate::roles::Role;

/// Maximum number of lines above the names of the columns: titles, comments, `sep=;`.
const MOST_ABOVE: usize = 20;

/// Units that may follow the name of a time: `start_time_ms`.
const UNITS: [&str; 5] = ["ns", "us", "µs", "ms", "s"];

/// What a column says, and its names. Of several such columns, the one with the first name counts.
const COLUMNS: [(Column, &[&str]); 11] = [
    (Column::Process, &["process", "client", "thread", "session", "worker"]),
    (Column::Type, &["type", "event"]),
    (Column::F, &["f", "operation", "op", "action", "method"]),
    (Column::Key, &["key", "object"]),
    (Column::Value, &["value", "argument", "arg", "input"]),
    (Column::Answer, &["answer", "result", "output", "response", "ret"]),
    (Column::Outcome, &["outcome", "status", "success"]),
    (Column::Called, &["invoked", "start", "started", "begin", "called", "call"]),
    (Column::Returned, &["end", "ended", "finish", "finished", "returned", "return"]),
    (Column::Time, &["time", "timestamp", "ts"]),
    (Column::Index, &["index"]),
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Column {
    Process,
    Type,
    F,
    Key,
    Value,
    Answer,
    Outcome,
    Called,
    Returned,
    Time,
    Index,
}

/// The row with the names of the columns.
#[derive(Default, Debug)]
pub(super) struct Header {
    /// Number of lines above it.
    pub(super) above: u64,
    pub(super) separator: u8,
    /// Whether this program has written the table: one cell has an operation with its key and
    /// value.
    pub(super) is_own: bool,
    names: StringRecord,
    columns: Vec<Option<Column>>,
}

impl Header {
    /// Finds the header in the beginning of a text: the first row that names all columns that a
    /// table needs, or else the first that names three.
    pub(super) fn find(head: &str) -> Option<Header> {
        let rows = (0..).zip(head.lines()).take(MOST_ABOVE + 1).filter(|(_, line)| !line.contains('{'));
        let splits = rows.flat_map(|(above, line)| b",;\t|".map(|separator| (above, line, separator)));
        let headers = splits.filter_map(|(above, line, separator)| Header::read(above, line, separator));
        headers
            .filter(|header| header.columns.iter().flatten().count() >= 3)
            .min_by_key(|header| header.missing().is_some())
    }

    fn read(above: u64, line: &str, separator: u8) -> Option<Header> {
        if !line.contains(char::from(separator)) {
            return None;
        }
        let names = ReaderBuilder::new().delimiter(separator).from_reader(line.as_bytes()).headers().ok()?.clone();
        let meanings: Vec<Option<(Column, usize)>> = names.iter().map(column).collect();
        let is_best = |(column, rank): &(Column, usize)| {
            meanings.iter().flatten().all(|other| other.0 != *column || other.1 >= *rank)
        };
        let columns = meanings.iter().map(|meaning| Some(meaning.filter(is_best)?.0)).collect();
        let in_nanoseconds = names.iter().any(|name| letters(name) == "invokedns");
        let mut header = Header { above, separator, is_own: false, names, columns };
        header.is_own = in_nanoseconds && !header.has(Column::Key) && !header.has(Column::Value);
        // The type of a whole operation is its name, or else its outcome.
        if let Some(place) = header.place(Column::Type).filter(|_| header.has(Column::Called)) {
            header.columns[place] = [Column::F, Column::Outcome].into_iter().find(|column| !header.has(*column));
        }
        // Beside another time, `return` is what was returned.
        let returns = header.names.iter().position(|name| ["return", "returned"].contains(&letters(name).as_str()));
        if let Some(place) = returns.filter(|_| !header.has(Column::Answer)) {
            header.columns[place].get_or_insert(Column::Answer);
        }
        Some(header)
    }

    /// Returns the number of columns.
    pub(super) fn len(&self) -> usize {
        self.columns.len()
    }

    pub(super) fn place(&self, wanted: Column) -> Option<usize> {
        self.columns.iter().position(|column| *column == Some(wanted))
    }

    pub(super) fn has(&self, column: Column) -> bool {
        self.place(column).is_some()
    }

    /// Returns the positions and names of the columns that have no meaning of their own in tables.
    pub(super) fn others(&self) -> impl Iterator<Item = (usize, &str)> {
        self.names.iter().map(str::trim).enumerate().filter(|(place, _)| self.columns[*place].is_none())
    }

    /// Returns the name of a column that the table needs and does not have.
    pub(super) fn missing(&self) -> Option<&'static str> {
        let needed: [(&str, &[Column]); 3] = [
            ("f", &[Column::F]),
            ("type` or `start", &[Column::Type, Column::Called]),
            ("end", &[Column::Type, Column::Returned]),
        ];
        // If values are in a column that is not understood, every history of registers is right.
        let is_unknown = self.others().any(|(_, name)| Role::of(name) == Role::Unknown);
        let has_alias = self.others().any(|(_, name)| Role::of(name) == Role::Value);
        let values = (is_unknown && !has_alias).then_some(("value", &[Column::Value, Column::Answer][..]));
        // An unknown column may also hold the processes, whose order the weaker levels depend on.
        let process = is_unknown.then_some(("process", &[Column::Process][..]));
        process
            .into_iter()
            .chain(needed)
            .chain(values)
            .find(|(_, any)| !any.iter().any(|column| self.has(*column)))
            .map(|(name, _)| name)
    }

    /// Returns whether the times of call and return name different units.
    pub(super) fn mixes_units(&self) -> bool {
        let unit = |column| {
            let name = letters(&self.names[self.place(column)?]);
            UNITS.into_iter().find(|unit| name.ends_with(unit))
        };
        unit(Column::Called).zip(unit(Column::Returned)).is_some_and(|(one, other)| one != other)
    }

    /// Returns whether a row is the header once more, as in tables that were joined.
    pub(super) fn is_repeated_by(&self, row: &StringRecord) -> bool {
        row.iter().map(|cell| cell.trim_start_matches('\u{feff}')).eq(&self.names)
    }
}

/// Returns the letters and digits of a name, in lower case.
fn letters(name: &str) -> String {
    name.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Returns what a column with this name says, and the place of the name among those for that.
fn column(name: &str) -> Option<(Column, usize)> {
    let name = letters(name);
    let may_follow = |column: Column, rest: &str| match column {
        Column::Process => ["", "id", "name"].contains(&rest),
        Column::Called | Column::Returned | Column::Time => {
            let unit = ["time", "ts", "at"].iter().find_map(|word| rest.strip_prefix(word)).unwrap_or(rest);
            unit.is_empty() || UNITS.contains(&unit)
        }
        _ => rest.is_empty(),
    };
    COLUMNS.iter().find_map(|&(column, names)| {
        let is_named = |known: &&str| name.strip_prefix(known).is_some_and(|rest| may_follow(column, rest));
        Some((column, names.iter().position(is_named)?))
    })
}

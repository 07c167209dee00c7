//! Reads tables: those of `shaketable trace --as csv`, and those that people make of their logs.
//!
//! - One of the first rows has the names of the columns: [`columns`](super::columns) has those that
//!   are understood. [`fields`](crate::fields) interprets the others. The rows above
//!   are ignored.
//! - With a column for the type, a row is an event. Without it, a row is an operation with the
//!   times of its call and its return.
//! - Cells have no types: `1`, `"1"` and `1.0` are one value.

use std::collections::VecDeque;
use std::io::{BufRead, Take};

use csv::{ByteRecord, Reader, ReaderBuilder, StringRecord};

use super::columns::{Column, Header};
use super::curly_quotes;
use super::source::{LONGEST, not_utf8, too_long, unreadable};
use super::typed::cell_value;
use super::words::{answered, asked, own_asked, own_word};
use crate::event::{Event, Item, Items, Kind, Mistake};
use crate::roles::relevant;
use crate::time::Time;
use crate::value::{Value, cut};

const ALLOWED: &str = "a table has columns such as `process,type,f,key,value`, or `client,operation,answer,start,end`";

/// What an operation came to, and the words for it.
const OUTCOMES: [(Kind, &[&str]); 3] = [
    (Kind::Ok, &["ok", "success", "done", "true"]),
    (Kind::Fail, &["fail", "failed", "aborted"]),
    (Kind::Info, &["info", "unknown", "timeout", "error"]),
];

/// Reads a table.
pub(super) struct Table<R> {
    /// The limit is renewed for each row.
    rows: Reader<Take<R>>,
    header: Header,
    times: Times,
    ready: VecDeque<Result<Item, Mistake>>,
    over: bool,
}

impl<R: BufRead> Table<R> {
    /// Begins to read a table that begins with `head`, and whose last line has an end.
    pub(super) fn new(head: &str, mut input: R) -> Table<R> {
        let header = Header::find(head).unwrap_or_default();
        let mut ready = VecDeque::new();
        if let Some(mistake) = unusable(&header, head) {
            ready.push_back(Err(mistake));
        } else if let Err(error) = (0..=header.above).try_for_each(|_| input.skip_until(b'\n').map(drop)) {
            ready.push_back(Err(unreadable(1, &error)));
        }
        let over = !ready.is_empty();
        if !header.has(Column::Type) {
            ready.push_back(Ok(Item::Timed));
        }
        let mut rows = ReaderBuilder::new();
        let rows = rows.delimiter(header.separator).has_headers(false).flexible(true).from_reader(input.take(0));
        Table { rows, header, times: Times::default(), ready, over }
    }

    /// Reads the next row.
    fn advance(&mut self) -> Result<(), Mistake> {
        let mut cells = ByteRecord::new();
        self.rows.get_mut().set_limit(LONGEST as u64);
        let read = self.rows.read_byte_record(&mut cells);
        // Counted from the end of the row: its position is that of the empty lines before it.
        let within = cells.as_slice().iter().filter(|&&byte| byte == b'\n').count() as u64;
        let line = self.header.above + self.rows.position().line() - within;
        self.over = true;
        match read {
            Err(error) => return Err(unreadable(line, &error.into())),
            Ok(_) if self.rows.get_ref().limit() == 0 => return Err(too_long(line)),
            Ok(false) => return self.times.finish(),
            Ok(true) => self.over = false,
        }
        let cells = StringRecord::from_byte_record(cells).map_err(|_| not_utf8(line))?;
        let row = Row { line, cells: &cells, header: &self.header };
        if cells.iter().all(|cell| text(cell).is_empty()) || self.header.is_repeated_by(&cells) {
            return Ok(());
        }
        row.check_quotes()?;
        row.fits()?;
        if self.header.has(Column::Type) {
            self.ready.push_back(Ok(Item::Event(row.event(&mut self.times)?)));
        } else {
            self.ready.extend(row.operation(&mut self.times)?.map(|event| Ok(Item::Event(event))));
        }
        Ok(())
    }
}

/// Returns what is wrong with a header, or with the lines above it.
fn unusable(header: &Header, head: &str) -> Option<Mistake> {
    let line = header.above + 1;
    if let Some(mistake) = header.others().find_map(|(_, name)| curly_quotes::check_value(line, name).err()) {
        return Some(mistake);
    }
    if let Some(name) = header.missing() {
        let others: Vec<String> = header.others().take(8).map(|(_, name)| format!("`{}`", cut(name, 40))).collect();
        let others = if others.is_empty() { String::new() } else { format!("; unrecognised: {}", others.join(", ")) };
        return Some(Mistake::new(line, format!("missing column `{name}`{others}"), ALLOWED));
    }
    if header.mixes_units() {
        return Some(Mistake::new(
            line,
            "timestamps use different units",
            "call and return times must use the same unit",
        ));
    }
    let is_row = |(_, above): &(u64, &str)| {
        let cell = |column| above.split(char::from(header.separator)).nth(header.place(column)?).map(text);
        cell(Column::Called).and_then(Time::parse).is_some() || cell(Column::Type).and_then(Kind::named).is_some()
    };
    let (line, _) = (1..line).zip(head.lines()).find(is_row)?;
    Some(Mistake::new(line, "data row before the header", "the header row must come first"))
}

impl<R: BufRead> Items for Table<R> {}

impl<R: BufRead> Iterator for Table<R> {
    type Item = Result<Item, Mistake>;

    fn next(&mut self) -> Option<Self::Item> {
        while self.ready.is_empty() && !self.over {
            if let Err(mistake) = self.advance() {
                return Some(Err(mistake));
            }
        }
        self.ready.pop_front()
    }
}

struct Row<'a> {
    line: u64,
    cells: &'a StringRecord,
    header: &'a Header,
}

impl Row<'_> {
    fn cell(&self, column: Column) -> Option<&str> {
        Some(text(self.cells.get(self.header.place(column)?)?)).filter(|cell| !cell.is_empty())
    }

    fn value(&self, column: Column) -> Option<Value> {
        self.cell(column).map(cell_value)
    }

    /// Returns the process, or nil if the table has no such column.
    fn process(&self) -> Result<Value, Mistake> {
        let absent = (!self.header.has(Column::Process)).then_some(Value::Nil);
        self.value(Column::Process).or(absent).ok_or_else(|| self.without("a process"))
    }

    fn others(&self) -> Vec<(String, Value)> {
        let columns = self.header.others().filter(|_| !self.header.is_own);
        let cells = columns.filter_map(|(place, name)| Some((name, text(self.cells.get(place)?))));
        let values: Vec<_> =
            cells.filter(|(_, cell)| !cell.is_empty()).map(|(name, cell)| (name, cell_value(cell))).collect();
        relevant(&mut values.iter().map(|(name, value)| (*name, value)))
    }

    /// Returns a name, in lower case and without the colon of a keyword.
    fn word(&self, column: Column) -> Option<String> {
        self.cell(column).map(|cell| cell.trim_start_matches(':').to_lowercase())
    }

    fn without(&self, what: &str) -> Mistake {
        Mistake::new(self.line, format!("row without {what}"), ALLOWED)
    }

    /// Refuses values in curly quotes. Shaketable's own tables have them only as a part of the
    /// data.
    fn check_quotes(&self) -> Result<(), Mistake> {
        if self.header.is_own || self.cells.as_slice().is_ascii() {
            return Ok(());
        }
        for (place, cell) in self.cells.iter().map(str::trim).enumerate() {
            curly_quotes::check_value(self.line, cell)?;
            if cell.starts_with(['[', '(', '{', '#']) || self.header.place(Column::F) == Some(place) {
                curly_quotes::check_items(self.line, cell)?;
            }
        }
        Ok(())
    }

    /// Refuses a row whose cells may be in the wrong columns, or have swallowed other rows.
    fn fits(&self) -> Result<(), Mistake> {
        if let Some(cell) = self.cells.iter().skip(self.header.len()).find(|cell| !text(cell).is_empty()) {
            let allowed = format!("quote cells that contain {:?}", char::from(self.header.separator));
            return Err(Mistake::new(
                self.line,
                format!("unexpected `{}` after the last column", cut(cell, 40)),
                allowed,
            ));
        }
        let is_row =
            |line: &str| line.split(char::from(self.header.separator)).count() >= (self.header.len() - 1).max(3);
        if self.cells.iter().any(|cell| cell.lines().skip(1).any(is_row)) {
            // If the quote goes on to the end of the file, the row has no line end of its own.
            let line = self.line + u64::from(self.cells.as_slice().ends_with('\n'));
            return Err(Mistake::new(line, "unterminated quote", "a cell that begins with `\"` must also end with it"));
        }
        Ok(())
    }

    fn event(&self, times: &mut Times) -> Result<Event, Mistake> {
        let kind = self.word(Column::Type).ok_or_else(|| self.without("a type"))?;
        let kind = Kind::named(&kind).ok_or_else(|| Mistake::kind(self.line, &format!("`{}`", cut(&kind, 40))))?;
        let has_outcome = kind == Kind::Ok && self.cell(Column::Outcome).is_some();
        let kind = if has_outcome { self.outcome()?.unwrap_or(kind) } else { kind };
        let answer = self.value(Column::Answer).filter(|_| kind != Kind::Invoke);
        Ok(Event {
            line: self.line,
            process: self.process()?,
            kind,
            f: self.word(Column::F),
            key: self.value(Column::Key),
            value: answer.or_else(|| self.value(Column::Value)).unwrap_or_default(),
            time: times.read(self, Column::Time)?,
            index: self.value(Column::Index).and_then(|index| index.count()),
            others: self.others(),
        })
    }

    fn operation(&self, times: &mut Times) -> Result<[Event; 2], Mistake> {
        let line = self.line;
        let process = self.process()?;
        let written = self.cell(Column::F).ok_or_else(|| self.without("an operation"))?;
        let called = times.read(self, Column::Called)?.ok_or_else(|| self.without("a call time"))?;
        let returned = times.read(self, Column::Returned)?;
        let is_cut_off = self.header.place(Column::Returned) >= Some(self.cells.len());
        let needs_return = returned.is_some() || is_cut_off || self.cell(Column::Answer).is_some();
        let kind = self.outcome()?.unwrap_or(if needs_return { Kind::Ok } else { Kind::Info });
        if kind == Kind::Ok && returned.ok_or_else(|| self.without("a return time"))? < called {
            let allowed =
                "both times must come from the same clock; omit the return time if the operation never returned";
            return Err(Mistake::new(line, "operation returns before it is called", allowed));
        }
        let (f, key, value, answer) = if self.header.is_own {
            let asked = asked(written).unwrap_or_else(|| own_asked(written));
            let answer = self.cell(Column::Answer).unwrap_or_default();
            let key = (!asked.key.is_empty()).then_some(Value::Text(asked.key));
            let answer = answered(&asked.f, answer).unwrap_or_else(|| own_word(answer));
            (Some(asked.f), key, asked.value, answer)
        } else {
            // One column may have what was written and what was read.
            let answer = if self.header.has(Column::Answer) { Column::Answer } else { Column::Value };
            let value = |column| self.value(column).unwrap_or_default();
            (self.word(Column::F), self.value(Column::Key), value(Column::Value), value(answer))
        };
        let row = Event { line, process, others: self.others(), ..Event::default() };
        Ok([
            Event { kind: Kind::Invoke, f, key, value, time: Some(called), ..row.clone() },
            Event { kind, value: answer, time: returned.or(Some(called)), ..row },
        ])
    }

    fn outcome(&self) -> Result<Option<Kind>, Mistake> {
        let Some(word) = self.word(Column::Outcome) else {
            let is_bad = |word: &String| OUTCOMES[1..].iter().any(|(_, words)| words.contains(&word.as_str()));
            return self.word(Column::Answer).filter(is_bad).map_or(Ok(None), |word| {
                let given = format!("ambiguous response `{word}`: it could be a value or an outcome");
                Err(Mistake::new(self.line, given, "put the operation's outcome in a `status` column"))
            });
        };
        let known = OUTCOMES.iter().find(|(_, words)| words.contains(&word.as_str()));
        known.map(|(kind, _)| Some(*kind)).ok_or_else(|| {
            let allowed = "use `ok`, `fail` (it definitely had no effect) or `unknown`";
            Mistake::new(self.line, format!("unknown outcome `{}`", cut(&word, 40)), allowed)
        })
    }
}

/// Returns a cell without the space and quotes around it, and without the apostrophe that keeps a
/// spreadsheet from calculating it.
fn text(cell: &str) -> &str {
    let cell = cell.trim();
    let cell = cell.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(cell);
    cell.strip_prefix('\'').filter(|rest| rest.starts_with(['=', '+', '-', '@', '\t', '\n'])).unwrap_or(cell)
}

/// Reads the times of a table, and finds out whether `1,250` may be more than `999` in it.
#[derive(Default)]
struct Times {
    /// The first time whose point or comma may separate thousands, with its line.
    doubtful: Option<(u64, String)>,
    /// Whether a time has neither.
    whole: bool,
    /// Whether a time certainly has a fraction.
    decimal: bool,
}

impl Times {
    fn read(&mut self, row: &Row<'_>, column: Column) -> Result<Option<Time>, Mistake> {
        let Some(cell) = row.cell(column) else { return Ok(None) };
        match cell.split_once(['.', ',']) {
            None => self.whole |= cell != "0",
            Some((whole, rest)) if whole.len() > 3 || whole == "0" || rest.len() != 3 => self.decimal = true,
            Some(_) => drop(self.doubtful.get_or_insert_with(|| (row.line, cell.to_owned()))),
        }
        let number = cell.replace(',', ".");
        let joined = || Time::parse(&number.replace(|letter: char| letter.is_whitespace() || letter == '_', ""));
        Time::parse(&number).or_else(|| Time::parse(cell)).or_else(joined).map(Some).ok_or_else(|| {
            let allowed = "timestamps are numbers in a single unit, such as `1500` or `1.5`, or dates, such as \
                           `2024-01-31 12:00:00.250`";
            Mistake::new(row.line, format!("invalid timestamp `{}`", cut(cell, 40)), allowed)
        })
    }

    fn finish(&self) -> Result<(), Mistake> {
        self.doubtful.as_ref().filter(|_| self.whole && !self.decimal).map_or(Ok(()), |(line, cell)| {
            let given =
                format!("ambiguous timestamp `{cell}`: it could contain a decimal mark or a thousands separator");
            Err(Mistake::new(
                *line,
                given,
                "omit thousands separators, or write every timestamp with a fractional part",
            ))
        })
    }
}

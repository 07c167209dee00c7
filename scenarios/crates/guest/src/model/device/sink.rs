//! Files whose lines become records.

use std::cell::RefCell;
use std::rc::Rc;

use super::Device;
use crate::model::abi::{Edges, Events, IN, OUT, Result};
use crate::model::duplicate::{Copier, Duplicate, duplicate};
use crate::{Error, Job, MAX_RECORD, OUTPUT, Output};

/// What the sinks of a machine have received since it was last drained.
#[derive(Debug, Default)]
pub(crate) struct Records {
    lines: Vec<Output>,
    /// The bytes that were written, plus the name of the file for each line.
    bytes: u64,
    /// The output limit. Beyond it the run ends, so nothing more is stored.
    limit: u64,
    /// A file with a line longer than [`MAX_RECORD`].
    overlong: Option<String>,
    /// Whether the assertions so far end with a complete line; `None` until their file is opened.
    is_flushed: Option<bool>,
}

duplicate!(Records: deep [] clone [lines, bytes, limit, overlong, is_flushed]);

impl Records {
    pub(crate) fn new(limit: u64) -> Rc<RefCell<Records>> {
        Rc::new(RefCell::new(Records { limit, ..Records::default() }))
    }

    /// Moves the records to `outputs`. Returns the number of new bytes.
    pub(crate) fn drain(&mut self, outputs: &mut Vec<Output>) -> u64 {
        outputs.append(&mut self.lines);
        std::mem::take(&mut self.bytes)
    }

    pub(crate) fn is_unflushed(&self) -> bool {
        self.is_flushed == Some(false)
    }

    /// Fails if a line was too long.
    pub(crate) fn check(&self) -> std::result::Result<(), Error> {
        let Some(file) = &self.overlong else { return Ok(()) };
        let (file, limit) = (file.escape_debug(), MAX_RECORD >> 20);
        Err(Error(format!("the program wrote a line of more than {limit} MiB to {OUTPUT}/{file}")))
    }
}

/// An open file description in [`OUTPUT`].
#[derive(Debug)]
pub(crate) struct Sink {
    file: String,
    job: Option<Job>,
    unfinished: RefCell<Vec<u8>>,
    records: Rc<RefCell<Records>>,
}

duplicate!(Sink: deep [records] clone [file, job, unfinished]);

impl Sink {
    pub(crate) fn new(file: String, job: Option<Job>, records: &Rc<RefCell<Records>>) -> Sink {
        let sink = Sink { file, job, unfinished: RefCell::default(), records: Rc::clone(records) };
        if sink.has_assertions() {
            records.borrow_mut().is_flushed.get_or_insert(false);
        }
        sink
    }

    fn has_assertions(&self) -> bool {
        self.file.ends_with(".jsonl")
    }

    pub(crate) fn discard_unfinished_line(&self) {
        self.unfinished.take();
    }

    fn end_line(&self, records: &mut Records) {
        let line = String::from_utf8_lossy(&self.unfinished.take()).into_owned();
        records.bytes += self.file.len() as u64;
        if self.has_assertions() {
            records.is_flushed = Some(true);
        }
        records.lines.push(Output::Record { file: self.file.clone(), line, job: self.job });
    }
}

impl Device for Sink {
    fn copy(&self, copier: &mut Copier) -> Option<Box<dyn Device>> {
        Some(Box::new(self.duplicate(copier)))
    }

    fn write(&self, bytes: &[u8]) -> Result<usize> {
        let records = &mut *self.records.borrow_mut();
        for piece in bytes.split_inclusive(|&byte| byte == b'\n') {
            let text = piece.strip_suffix(b"\n").unwrap_or(piece);
            records.bytes += piece.len() as u64;
            if records.bytes > records.limit {
                break;
            } else if self.unfinished.borrow().len() + text.len() > MAX_RECORD {
                records.overlong = Some(self.file.clone());
                break;
            }
            self.unfinished.borrow_mut().extend(text);
            if text.len() < piece.len() {
                self.end_line(records);
            }
        }
        if self.has_assertions() {
            records.is_flushed = Some(self.unfinished.borrow().is_empty());
        }
        Ok(bytes.len())
    }

    fn is_stream(&self) -> bool {
        true
    }

    fn is_regular(&self) -> bool {
        true
    }

    fn poll(&self) -> Events {
        IN | OUT
    }

    fn edges(&self) -> Edges {
        Edges::default()
    }
}

impl Drop for Sink {
    fn drop(&mut self) {
        if !self.unfinished.get_mut().is_empty() {
            self.end_line(&mut self.records.borrow_mut());
        }
    }
}

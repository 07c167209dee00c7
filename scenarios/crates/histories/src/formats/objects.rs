//! Reads JSON objects that are not one a line: on several lines each, or in an array.

use std::io::BufRead;

use super::fast::FastPath;
use super::source::{LONGEST, Records, not_utf8, too_long, unreadable};
use crate::event::{Event, Mistake};

/// The objects of a stream, each with the line where it begins.
pub(crate) struct Objects<R> {
    input: R,
    line: u64,
    over: bool,
}

impl<R: BufRead> Objects<R> {
    pub(crate) fn new(input: R) -> Objects<R> {
        Objects { input, line: 1, over: false }
    }

    /// Returns whether a stream that begins like this has such objects.
    pub(crate) fn begin(head: &[u8]) -> bool {
        let head = head.trim_ascii_start();
        let first = head.split(|&byte| byte == b'\n').next().unwrap_or_default();
        // The first line may be longer than what is known of it. Then it is one of many.
        let ends = first.len() < head.len();
        head.starts_with(b"[") || ends && first.starts_with(b"{") && !first.contains(&b'}')
    }

    fn peek(&mut self) -> Result<Option<u8>, Mistake> {
        let line = self.line;
        self.input.fill_buf().map(|bytes| bytes.first().copied()).map_err(|error| unreadable(line, &error))
    }

    fn take(&mut self) -> Result<Option<u8>, Mistake> {
        let byte = self.peek()?;
        self.input.consume(usize::from(byte.is_some()));
        self.line += u64::from(byte == Some(b'\n'));
        Ok(byte)
    }

    fn skip_separators(&mut self) -> Result<(), Mistake> {
        while self.peek()?.is_some_and(|byte| byte.is_ascii_whitespace() || b",[]".contains(&byte)) {
            self.take()?;
        }
        Ok(())
    }

    fn event(&mut self, fast: &mut FastPath, event: &mut Event) -> Result<bool, Mistake> {
        self.skip_separators()?;
        let bytes = self.input.fill_buf().map_err(|error| unreadable(self.line, &error))?;
        let Some(parsed) = fast.parse(bytes, self.line, event) else { return Ok(false) };
        self.input.consume(parsed.length);
        self.line += parsed.newlines;
        Ok(true)
    }

    fn object(&mut self) -> Result<Option<(u64, String)>, Mistake> {
        self.skip_separators()?;
        let begun = self.line;
        match self.peek()? {
            None => return Ok(None),
            Some(b'{') => {}
            Some(_) => return Err(Mistake::new(begun, "expected a JSON object", "each event must be an object")),
        }
        let (mut bytes, mut depth, mut quoted, mut escaped) = (Vec::new(), 0_u32, false, false);
        while let Some(byte) = self.take()? {
            bytes.push(byte);
            match byte {
                _ if escaped => escaped = false,
                b'\\' if quoted => escaped = true,
                b'"' => quoted = !quoted,
                b'{' if !quoted => depth += 1,
                b'}' if !quoted => depth -= 1,
                _ => {}
            }
            if depth == 0 {
                return String::from_utf8(bytes).map(|text| Some((begun, text))).map_err(|_| not_utf8(begun));
            }
            if bytes.len() > LONGEST {
                return Err(too_long(begun));
            }
        }
        Err(Mistake::new(begun, "unterminated object", "close the object with `}`"))
    }
}

impl<R: BufRead> Records for Objects<R> {
    fn fast_event(&mut self, fast: &mut FastPath, event: &mut Event) -> Result<bool, Mistake> {
        if self.over { Ok(false) } else { self.event(fast, event).inspect_err(|_| self.over = true) }
    }
}

impl<R: BufRead> Iterator for Objects<R> {
    type Item = Result<(u64, String), Mistake>;

    fn next(&mut self) -> Option<Self::Item> {
        let read = if self.over { Ok(None) } else { self.object() };
        self.over |= !matches!(read, Ok(Some(_)));
        read.transpose()
    }
}

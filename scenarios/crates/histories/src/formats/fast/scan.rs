//! A fast tokenizer for the events of recorded histories.
//!
//! It accepts a common subset of JSON and EDN and reports no errors: on any other input it returns
//! `None`, and the caller falls back to a general parser.

use std::ops::Range;

/// Maximum length of an event in bytes. Both limits are well within those of the general parsers.
const MAX_LENGTH: usize = 128 << 10;
/// Maximum nesting depth.
const MAX_DEPTH: u32 = 16;

/// The names of [`Scanned::fields`].
const FIELDS: [&[u8]; 7] = [b"type", b"process", b"f", b"key", b"value", b"time", b"index"];

/// Class of the bytes of keywords and symbols.
const WORD: u8 = 1;
/// Class of the ASCII bytes that stand for themselves in a string.
const LITERAL: u8 = 2;
/// Class of the bytes that end a number or a word.
const DELIMITER: u8 = 4;
const SPACE: u8 = 8;
const COMMA: u8 = 16;

/// The classes of each byte.
static CLASSES: [u8; 256] = {
    let (mut classes, mut byte) = ([0; 256], 0_u8);
    while byte.is_ascii() {
        classes[byte as usize] = match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'-'..=b':' | b'_' | b'?' | b'!' | b'$' => WORD | LITERAL,
            b' ' => SPACE | DELIMITER | LITERAL,
            b',' => COMMA | DELIMITER | LITERAL,
            b')' | b']' | b'}' | b'{' => DELIMITER | LITERAL,
            b'\t' | b'\n' => SPACE | DELIMITER,
            0..=0x1f | b'"' | b'\\' => 0,
            _ => LITERAL,
        };
        byte += 1;
    }
    classes
};

fn is(class: u8, byte: u8) -> bool {
    CLASSES[usize::from(byte)] & class != 0
}

/// The notation of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Syntax {
    /// A JSON object.
    Json,
    /// An EDN map with keywords as keys, optionally tagged.
    Edn,
}

/// A scalar, or the start of a collection whose items follow. Ranges refer to the input.
#[derive(Clone, PartialEq, Eq, Debug)]
#[repr(u64)] // Aligned fields are faster to copy.
pub(crate) enum Token {
    /// `null` or `nil`.
    Nil,
    /// A boolean.
    Bool(bool),
    /// An integer.
    Int(i64),
    /// A number with a fraction and no exponent.
    Decimal(Range<usize>),
    /// The contents of a string without escapes.
    Text(Range<usize>),
    /// A valid string with escapes, which can only be skipped.
    Escaped,
    /// A keyword, with its colon, or a symbol.
    Word(Range<usize>),
    /// An array, vector or list of this many items.
    List(usize),
    /// A set of this many items.
    Set(usize),
    /// A map of this many keys, each followed by its value.
    Map(usize),
}

/// A scanned event.
#[derive(Debug)]
pub(crate) struct Scanned {
    /// Length of its text, which is valid UTF-8, in bytes.
    pub(crate) length: usize,
    /// Number of line feeds in the text.
    pub(crate) newlines: u64,
    /// The index of the first token of `type`, `process`, `f`, `key`, `value`, `time` and `index`.
    pub(crate) fields: [Option<usize>; 7],
}

/// The name of a field that is not in [`Scanned::fields`], and the index of its first token.
pub(crate) type OtherField = (Range<usize>, usize);

/// Scans the event at the start of `bytes`. Replaces the contents of `tokens`, and those of
/// `others` with the remaining fields.
pub(crate) fn event_with_others(
    syntax: Syntax,
    bytes: &[u8],
    tokens: &mut Vec<Token>,
    others: &mut Vec<OtherField>,
) -> Option<Scanned> {
    tokens.clear();
    others.clear();
    let bytes = &bytes[..bytes.len().min(MAX_LENGTH)];
    let is_edn = syntax == Syntax::Edn;
    let space = if is_edn { SPACE | COMMA } else { SPACE };
    let mut scanner = Scanner { is_edn, space, bytes, at: 0, newlines: 0, tokens };
    scanner.skip_tag()?;
    scanner.eat(b'{').then_some(())?;
    let mut fields = [None; 7];
    loop {
        scanner.skip_space();
        if let Some(field) = scanner.field().map(Some).or_else(|| scanner.any_field(others))? {
            fields[field].replace(scanner.tokens.len()).is_none().then_some(())?;
        }
        scanner.value(0)?;
        if scanner.closes(b'}')? {
            return Some(Scanned { length: scanner.at, newlines: scanner.newlines, fields });
        }
    }
}

struct Scanner<'a> {
    is_edn: bool,
    /// The classes that count as whitespace.
    space: u8,
    bytes: &'a [u8],
    at: usize,
    newlines: u64,
    tokens: &'a mut Vec<Token>,
}

impl Scanner<'_> {
    /// Returns the next byte, or at the end 0, which is valid nowhere.
    fn peek(&self) -> u8 {
        self.bytes.get(self.at).copied().unwrap_or(0)
    }

    fn eat(&mut self, byte: u8) -> bool {
        let is_next = self.peek() == byte;
        self.at += usize::from(is_next);
        is_next
    }

    fn take_while(&mut self, mut accept: impl FnMut(u8) -> bool) -> Range<usize> {
        let start = self.at;
        self.at += self.bytes[start..].iter().take_while(|&&byte| accept(byte)).count();
        start..self.at
    }

    #[inline(always)]
    fn skip_space(&mut self) {
        while is(self.space, self.peek()) {
            self.newlines += u64::from(self.peek() == b'\n');
            self.at += 1;
        }
    }

    /// Skips an EDN tag, such as `#jepsen.history.Op`, if one is next.
    fn skip_tag(&mut self) -> Option<()> {
        if self.is_edn && self.peek() == b'#' && self.bytes.get(self.at + 1)?.is_ascii_alphabetic() {
            self.at += 1;
            self.word()?;
            self.skip_space();
        }
        Some(())
    }

    /// Consumes a closing bracket or the separator before the next item. Returns which.
    #[inline(always)]
    fn closes(&mut self, bracket: u8) -> Option<bool> {
        self.skip_space();
        let closes = self.eat(bracket);
        (closes || self.is_edn || self.eat(b',')).then_some(closes)
    }

    /// Checks that a number or word ends here.
    fn delimiter(&self) -> Option<()> {
        is(DELIMITER, self.peek()).then_some(())
    }

    #[inline(always)]
    fn word(&mut self) -> Option<Range<usize>> {
        let word = self.take_while(|byte| is(WORD, byte));
        self.delimiter().map(|()| word)
    }

    /// Reads the key of a field, if it is spelled as usual. Returns its index in [`FIELDS`].
    #[inline(always)]
    fn field(&mut self) -> Option<usize> {
        let (&opener, rest) = self.bytes.get(self.at..)?.first_chunk::<10>()?.split_first()?;
        let field = FIELDS.iter().position(|name| rest.starts_with(name))?;
        let length = FIELDS[field].len();
        self.at += match (self.is_edn, opener, &rest[length..]) {
            (true, b':', [b' ', ..]) => length + 2,
            (false, b'"', [b'"', b':', ..]) => length + 3,
            _ => return None,
        };
        Some(field)
    }

    /// Reads any key. Returns its index in [`FIELDS`], or adds it to `others`.
    #[inline(never)]
    fn any_field(&mut self, others: &mut Vec<OtherField>) -> Option<Option<usize>> {
        let key = self.key()?;
        let name = &self.bytes[key.clone()];
        let local = name.rsplit(|&byte| byte == b'/').next()?;
        let field = FIELDS.iter().position(|&field| field == local);
        others.extend(field.is_none().then_some((key, self.tokens.len())));
        // A namespaced key may stand for a field.
        (field.is_none() || local == name).then_some(field)
    }

    /// Reads `"name":` or `:name`. Returns the name.
    fn key(&mut self) -> Option<Range<usize>> {
        self.skip_space();
        if self.is_edn {
            return if self.eat(b':') { self.word() } else { None };
        }
        let Token::Text(name) = self.string()? else { return None };
        self.skip_space();
        self.eat(b':').then_some(name)
    }

    #[inline(always)]
    fn string(&mut self) -> Option<Token> {
        self.eat(b'"').then_some(())?;
        let text = self.take_while(|byte| is(LITERAL, byte));
        if self.eat(b'"') { Some(Token::Text(text)) } else { self.unusual_string(text.start) }
    }

    /// Reads a string with escapes or non-ASCII characters, whose contents begin at `start`.
    #[inline(never)]
    fn unusual_string(&mut self, start: usize) -> Option<Token> {
        self.at = start;
        let mut is_escaped = false;
        loop {
            let text = self.take_while(|byte| is(LITERAL, byte) || !byte.is_ascii());
            str::from_utf8(&self.bytes[text.clone()]).ok()?;
            match self.bytes[self.at..] {
                [b'\\', b'"' | b'\\' | b'/' | b'n' | b'r' | b't', ..] => (self.at, is_escaped) = (self.at + 2, true),
                _ => return self.eat(b'"').then_some(if is_escaped { Token::Escaped } else { Token::Text(text) }),
            }
        }
    }

    #[inline(always)]
    fn number(&mut self) -> Option<Token> {
        let start = self.at;
        let is_negative = self.eat(b'-');
        let mut magnitude = 0_u64;
        let digits = &self.bytes[self.take_while(|byte| {
            if byte.is_ascii_digit() {
                magnitude = magnitude.wrapping_mul(10).wrapping_add(u64::from(byte - b'0'));
            }
            byte.is_ascii_digit()
        })];
        // Nineteen digits fit a `u64`. The syntaxes disagree on leading zeros and on `-0`.
        if !(1..=19).contains(&digits.len()) || digits[0] == b'0' && self.at > start + 1 {
            return None;
        }
        let token = if self.eat(b'.') {
            let fraction = self.take_while(|byte| byte.is_ascii_digit());
            (!fraction.is_empty()).then_some(Token::Decimal(start..self.at))?
        } else {
            let magnitude = i64::try_from(magnitude).ok()?;
            Token::Int(if is_negative { -magnitude } else { magnitude })
        };
        self.delimiter().map(|()| token)
    }

    #[inline(always)]
    fn value(&mut self, depth: u32) -> Option<()> {
        self.skip_space();
        if self.peek() == b'#' {
            self.skip_tag()?;
        }
        let token = match self.peek() {
            b'0'..=b'9' | b'-' => self.number()?,
            b'"' => self.string()?,
            b':' | b'a'..=b'z' | b'A'..=b'Z' => {
                let word = self.word()?;
                match (&self.bytes[word.clone()], self.is_edn) {
                    (b"nil", true) | (b"null", false) => Token::Nil,
                    (b"true", _) => Token::Bool(true),
                    (b"false", _) => Token::Bool(false),
                    (_, is_edn) => is_edn.then_some(Token::Word(word))?,
                }
            }
            _ if depth < MAX_DEPTH => return self.collection(depth + 1),
            _ => return None,
        };
        self.tokens.push(token);
        Some(())
    }

    /// An out-of-line copy of [`value`](Self::value).
    #[inline(never)]
    fn item(&mut self, depth: u32) -> Option<()> {
        self.value(depth)
    }

    #[inline(never)]
    fn collection(&mut self, depth: u32) -> Option<()> {
        let (opener, bracket, token): (_, _, fn(usize) -> Token) = match self.bytes[self.at..] {
            [b'[', ..] => (1, b']', Token::List),
            [b'{', ..] => (1, b'}', Token::Map),
            [b'(', ..] if self.is_edn => (1, b')', Token::List),
            [b'#', b'{', ..] if self.is_edn => (2, b'}', Token::Set),
            _ => return None,
        };
        let (is_map, first) = (self.peek() == b'{', self.tokens.len());
        self.tokens.push(Token::Nil); // Replaced once the length is known.
        self.at += opener;
        self.skip_space();
        let (mut len, mut is_closed) = (0, self.eat(bracket));
        while !is_closed {
            if is_map && self.is_edn {
                self.item(depth)?;
            } else if is_map {
                let key = self.key()?;
                self.tokens.push(Token::Text(key));
            }
            self.item(depth)?;
            len += 1;
            is_closed = self.closes(bracket)?;
        }
        self.tokens[first] = token(len);
        Some(())
    }
}

//! Finds the assertions in Python source: calls of `antithesis.assertions` with a literal message.
//!
//! Only recent versions of the SDK include a scanner, so this one does not depend on the image.

use std::collections::BTreeMap;

use Token::{Code, Text};
use shaketable_sim::result::properties::PropertyKind;

const MODULE: &str = "assertions";

/// Bounds the search for the message of a call that is never closed.
const MAX_CALL_TOKENS: usize = 2000;

pub(super) struct Assertion {
    pub(super) message: String,
    pub(super) kind: PropertyKind,
    pub(super) line: usize,
}

#[derive(PartialEq)]
enum Token<'a> {
    /// A word, a single other character, or the newline that ends a statement.
    Code(&'a str),
    /// A string, with its value if that is constant.
    Text(Option<String>),
}

/// Returns the kind of a function of the SDK, and the position of its message.
fn signature(function: &str) -> Option<(PropertyKind, usize)> {
    Some(match function.trim_end_matches("_or_equal_to") {
        "always" | "always_some" => (PropertyKind::Always, 1),
        "always_greater_than" | "always_less_than" => (PropertyKind::Always, 2),
        "always_or_unreachable" => (PropertyKind::AlwaysOrUnreachable, 1),
        "sometimes" | "sometimes_all" => (PropertyKind::Sometimes, 1),
        "sometimes_greater_than" | "sometimes_less_than" => (PropertyKind::Sometimes, 2),
        "reachable" => (PropertyKind::Reachable, 0),
        "unreachable" => (PropertyKind::Unreachable, 0),
        _ => return None,
    })
}

pub(super) fn assertions(source: &str) -> Vec<Assertion> {
    if !source.contains(MODULE) {
        return Vec::new();
    }
    let (tokens, lines) = tokenize(source);
    let imports = Imports::read(&tokens);
    let call = |open: usize| {
        let (kind, position) = signature(imports.callee(&tokens[..open])?)?;
        Some(Assertion { message: message(&tokens[open + 1..], position)?, kind, line: lines[open] })
    };
    (0..tokens.len()).filter(|&index| tokens[index] == Code("(")).filter_map(call).collect()
}

/// The local names of the SDK's module and functions.
#[derive(Default)]
struct Imports<'a> {
    modules: Vec<&'a str>,
    /// The original names, by local name. A wildcard is `*`.
    functions: BTreeMap<&'a str, &'a str>,
}

impl<'a> Imports<'a> {
    fn read(tokens: &[Token<'a>]) -> Imports<'a> {
        let mut imports = Imports::default();
        for statement in tokens.split(|token| matches!(token, Code("\n" | ";"))) {
            let Some(keyword) = statement.iter().position(|token| *token == Code("import")) else { continue };
            for item in statement[keyword + 1..].split(|token| matches!(token, Code("," | "(" | ")"))) {
                let (name, alias) = match item {
                    [.., Code(name), Code("as"), Code(alias)] => (*name, *alias),
                    [.., Code(name)] => (*name, *name),
                    _ => continue,
                };
                if statement[..keyword].ends_with(&[Code(MODULE)]) {
                    imports.functions.insert(alias, name);
                } else if name == MODULE {
                    imports.modules.push(alias);
                }
            }
        }
        imports
    }

    /// Returns the SDK's name for the function that these tokens end with.
    fn callee(&self, tokens: &[Token<'a>]) -> Option<&'a str> {
        match tokens {
            [.., Code(module), Code("."), Code(name)] if self.modules.contains(module) => Some(name),
            [.., Code("." | "def"), _] => None,
            [.., Code(name)] => self.functions.get(name).copied().or(self.functions.contains_key("*").then_some(*name)),
            _ => None,
        }
    }
}

fn nesting(token: &Token<'_>) -> isize {
    match token {
        Code("(" | "[" | "{") => 1,
        Code(")" | "]" | "}") => -1,
        _ => 0,
    }
}

/// Returns the message in the arguments that these tokens start with.
fn message(tokens: &[Token<'_>], position: usize) -> Option<String> {
    let mut arguments = Vec::new();
    let mut start = 0;
    let mut depth = 0;
    for (index, token) in tokens.iter().enumerate().take(MAX_CALL_TOKENS) {
        depth += nesting(token);
        if depth < 0 || (depth == 0 && *token == Code(",")) {
            arguments.push(&tokens[start..index]);
            start = index + 1;
        }
        if depth < 0 {
            break;
        }
    }
    let named = arguments.iter().find_map(|argument| argument.strip_prefix(&[Code("message"), Code("=")]));
    let argument = named.filter(|value| value.first() != Some(&Code("="))).or(arguments.get(position).copied())?;
    // Adjacent strings are one literal.
    let parts = argument.iter().map(|token| match token {
        Text(value) => value.as_deref(),
        Code("(" | ")") => Some(""),
        Code(_) => None,
    });
    parts.collect::<Option<String>>().filter(|message| !message.is_empty())
}

/// Returns the tokens, and the line of each.
fn tokenize(mut rest: &str) -> (Vec<Token<'_>>, Vec<usize>) {
    let mut tokens = Vec::new();
    let mut lines = Vec::new();
    let mut line = 1;
    let mut depth = 0;
    while !rest.is_empty() {
        let (token, length) = first_token(rest);
        if let Some(token) = token.filter(|token| depth <= 0 || *token != Code("\n")) {
            depth += nesting(&token);
            tokens.push(token);
            lines.push(line);
        }
        line += rest[..length].matches('\n').count();
        rest = &rest[length..];
    }
    (tokens, lines)
}

/// Returns the first token with its length. Spaces and comments have only a length.
fn first_token(source: &str) -> (Option<Token<'_>>, usize) {
    let word = source.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(source.len());
    let prefix = source[..word].to_ascii_lowercase();
    let quote = ["\"\"\"", "'''", "\"", "'"].into_iter().find(|quote| source[word..].starts_with(quote));
    if let Some(quote) = quote.filter(|_| prefix.chars().all(|letter| "rbuft".contains(letter))) {
        let body = string_body(&source[word + quote.len()..], quote);
        let value = match prefix.as_str() {
            "" | "u" => unescape(body),
            "r" => Some(body.to_owned()),
            _ => None,
        };
        return (Some(Text(value)), source.len().min(word + body.len() + 2 * quote.len()));
    }
    match source.as_bytes() {
        [b'#', ..] => (None, source.find('\n').unwrap_or(source.len())),
        [b'\\', b'\n', ..] => (None, 2),
        [b' ' | b'\t', ..] => (None, 1),
        _ => {
            let length = word.max(source.ceil_char_boundary(1));
            (Some(Code(&source[..length])), length)
        }
    }
}

/// Returns the text before the closing quote.
fn string_body<'a>(source: &'a str, quote: &str) -> &'a str {
    let mut letters = source.char_indices();
    while let Some((index, letter)) = letters.next() {
        if source[index..].starts_with(quote) || (letter == '\n' && quote.len() == 1) {
            return &source[..index];
        } else if letter == '\\' {
            letters.next();
        }
    }
    source
}

/// Returns `None` for rare escapes: a wrong message would be an assertion that no run can reach.
fn unescape(body: &str) -> Option<String> {
    let mut value = String::new();
    let mut letters = body.chars();
    while let Some(letter) = letters.next() {
        if letter != '\\' {
            value.push(letter);
            continue;
        }
        match letters.next()? {
            '\n' => {}
            'n' => value.push('\n'),
            't' => value.push('\t'),
            literal @ ('\\' | '\'' | '"') => value.push(literal),
            form @ ('x' | 'u') => {
                let digits: String = letters.by_ref().take(if form == 'x' { 2 } else { 4 }).collect();
                value.push(char::from_u32(u32::from_str_radix(&digits, 16).ok()?)?);
            }
            _ => return None,
        }
    }
    Some(value)
}

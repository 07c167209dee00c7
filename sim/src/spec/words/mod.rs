//! Operations and results as words: `transfer k1 k2 7` for `Op::Transfer(k1, k2, 7)`.
//!
//! A service in another crate derives `Serialize` and `Deserialize` for its operations and results,
//! and calls [`words!`](crate::words) for them. They are then shown in reports, written into
//! scripts and histories, and read back from there.
//!
//! - A variant is its name in small letters, `TooLittle` as `too-little`. Its contents follow in
//!   order, as do the fields of a struct.
//! - Numbers, truth values and names such as `k1` are written as they are. So is a text of one
//!   word; any other text is in quotes.
//! - `None` is `-`. A list is in brackets: `[1 2 3]`.

use std::fmt::{self, Display};

use serde::de::{self, DeserializeOwned};
use serde::ser::{self, Serialize};

mod read;
mod show;

use read::{Reader, split};
use show::Words;

/// Shows operations and results as [words](crate::spec::words), and reads them back: implements
/// `Display` and `FromStr` for each of these types.
///
/// ```
/// use serde::{Deserialize, Serialize};
/// # use shaketable_sim::base::id::Key;
/// #[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
/// enum Op { Balance(Key), Deposit { account: Key, sum: u64 } }
/// shaketable_sim::words!(Op);
///
/// let op: Op = "deposit k1 7".parse().expect("an operation");
/// assert_eq!(op, Op::Deposit { account: Key::at(0), sum: 7 });
/// assert_eq!(op.to_string(), "deposit k1 7");
/// assert_eq!("deposit k1".parse::<Op>().expect_err("it has no sum").to_string(), "expected a number after `k1`");
/// ```
#[macro_export]
macro_rules! words {
    ($($type:ty),+ $(,)?) => {
        $(
            impl ::std::fmt::Display for $type {
                fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                    f.write_str(&$crate::spec::words::show(self))
                }
            }

            impl ::std::str::FromStr for $type {
                type Err = $crate::spec::words::Wrong;

                fn from_str(text: &str) -> ::std::result::Result<Self, Self::Err> {
                    $crate::spec::words::read(text)
                }
            }
        )+
    };
}

/// The error for a text that cannot be read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wrong(String);

impl Display for Wrong {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Wrong {}

impl ser::Error for Wrong {
    fn custom<T: Display>(why: T) -> Wrong {
        Wrong(why.to_string())
    }
}

impl de::Error for Wrong {
    fn custom<T: Display>(why: T) -> Wrong {
        Wrong(why.to_string())
    }
}

/// Returns a value as words.
///
/// # Panics
/// If it holds a map or bytes, for which there are no words.
pub fn show(value: &impl Serialize) -> String {
    let mut words = Words(Vec::new());
    value.serialize(&mut words).unwrap_or_else(|why| panic!("the value cannot be formatted as words: {why}"));
    words.0.join(" ")
}

/// Reads a value from its words.
///
/// # Errors
/// If the words do not fit the type: says what is wrong.
pub fn read<T: DeserializeOwned>(text: &str) -> Result<T, Wrong> {
    let mut reader = Reader { words: split(text)?, next: 0 };
    let value = T::deserialize(&mut reader)?;
    match reader.words.get(reader.next) {
        None => Ok(value),
        Some(word) => Err(Wrong(format!("unexpected extra word `{}`", word.text))),
    }
}

/// Writes `TooLittle` as `too-little`.
fn kebab(name: &str) -> String {
    let mut kebab = String::new();
    for (place, letter) in name.chars().enumerate() {
        if letter.is_uppercase() && place > 0 {
            kebab.push('-');
        }
        kebab.extend(letter.to_lowercase().filter(|letter| *letter != '_'));
        if letter == '_' {
            kebab.push('-');
        }
    }
    kebab
}

#[cfg(test)]
mod tests {
    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::base::id::{Key, NodeId};

    #[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
    enum Sample {
        Nothing,
        SetBalance(Key, i64),
        Named { to: NodeId, note: String, until: Option<u8> },
        Many(Vec<(Key, bool)>),
        Pair((u8, char), Inner),
    }

    #[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
    struct Inner {
        first: u64,
        rest: Vec<String>,
    }

    #[test]
    fn values_are_read_as_they_are_shown() {
        let key = Key::at(0);
        let inner = Inner { first: 1, rest: vec!["a b".to_owned(), String::new(), "-".to_owned()] };
        let samples = [
            (Sample::Nothing, "nothing"),
            (Sample::SetBalance(key, -5), "set-balance k1 -5"),
            (Sample::Named { to: NodeId::at(2), note: "late".to_owned(), until: None }, "named n3 late -"),
            (
                Sample::Named { to: NodeId::at(2), note: "a [b] \"c\"\n".to_owned(), until: Some(7) },
                r#"named n3 "a [b] \"c\"\n" 7"#,
            ),
            (Sample::Many(vec![(key, true), (Key::at(1), false)]), "many [k1 true k2 false]"),
            (Sample::Many(Vec::new()), "many []"),
            (Sample::Pair((7, 'x'), inner), r#"pair 7 x 1 ["a b" "" "-"]"#),
        ];
        for (value, text) in samples {
            assert_eq!(show(&value), text);
            assert_eq!(read(text), Ok(value), "{text}");
        }
    }

    #[test]
    fn what_is_wrong_is_said() {
        for (text, wrong) in [
            ("", "expected `nothing`, `set-balance`, `named`, `many`, `pair`"),
            ("set", "`set` is not one of `nothing`, `set-balance`, `named`, `many`, `pair`"),
            ("set-balance k1", "expected a number after `k1`"),
            ("set-balance k1 x", "`x` is not a valid number for this field"),
            ("nothing more", "unexpected extra word `more`"),
            ("many k1 true", "a list must be in brackets: `[1 2 3]`"),
            ("many [k1 true", "expected `]` after `true`"),
            ("named n1 \"open", "unterminated string \"open"),
        ] {
            assert_eq!(read::<Sample>(text), Err(Wrong(wrong.to_owned())), "{text}");
        }
        assert!(read::<Sample>("set-balance 1 1").is_err(), "a key has a letter");
    }
}

//! Translates operations and results of simulated runs into the names that histories use.
//!
//! In a run, an addition returns the sum, and an append the length. In histories, these are the
//! operations `add-and-get` and `append-and-count`. The results of `add` and `append` are unknown
//! there.

use crate::value::Value;

/// An operation: its name, the key of its object, and its argument.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Asked {
    pub(crate) f: String,
    pub(crate) key: String,
    pub(crate) value: Value,
}

/// Parses an operation as it is shown: `cas k1 5→7`.
pub fn asked(text: &str) -> Option<Asked> {
    let mut words = text.split_whitespace();
    let (verb, key) = (words.next()?, words.next()?);
    let f = match verb {
        "add" => "add-and-get",
        "append" => "append-and-count",
        other => other,
    };
    let mut numbers: Vec<Value> = words.flat_map(|word| word.split('→')).map(item).collect::<Option<_>>()?;
    let value = match numbers.len() {
        0 => Value::Nil,
        1 => numbers.remove(0),
        _ => Value::List(numbers),
    };
    Some(Asked { f: f.to_owned(), key: key.to_owned(), value })
}

/// Parses an operation of a user's own service: its first word, and the rest. Only its
/// specification knows the object.
pub(crate) fn own_asked(text: &str) -> Asked {
    let (f, value) = match text.split_once(' ') {
        Some((f, rest)) => (f, own_word(rest)),
        None => (text, Value::Nil),
    };
    Asked { f: f.to_owned(), key: String::new(), value }
}

/// Parses a number, if the text is what the number looks like. Otherwise, returns the text.
pub(crate) fn own_word(text: &str) -> Value {
    number(text).filter(|read| read.to_string() == text).unwrap_or_else(|| Value::Text(text.to_owned()))
}

/// The operations for which nil is a finding: the object has no value, or no element.
const READS: [&str; 5] = ["read", "get", "download", "list", "dequeue"];

/// Parses the result of the operation `f` as it is shown. A read that is merely acknowledged has
/// not found its object empty, so its `ok` stays a value, which no write explains.
pub fn answered(f: &str, text: &str) -> Option<Value> {
    Some(match text {
        "ok" if READS.contains(&f) => Value::Text(text.to_owned()),
        "ok" | "none" | "empty" => Value::Nil,
        "swapped" => Value::Bool(true),
        "differs" | "unchanged" => Value::Bool(false),
        _ => match (text.strip_prefix("length "), text.strip_prefix('[')) {
            (Some(length), _) => number(length)?,
            (_, Some(items)) => {
                let items = items.strip_suffix(']')?.split_whitespace();
                Value::List(items.map(item).collect::<Option<_>>()?)
            }
            _ => number(text)?,
        },
    })
}

/// Parses a number, or the name of a file.
fn item(word: &str) -> Option<Value> {
    let is_name = word.strip_prefix('f').is_some_and(|digits| digits.parse::<u64>().is_ok());
    if is_name { Some(Value::Text(word.to_owned())) } else { number(word) }
}

fn number(digits: &str) -> Option<Value> {
    let number: u64 = digits.parse().ok()?;
    Some(i64::try_from(number).map_or_else(|_| Value::Number(number.to_string()), Value::Int))
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::id::Key;
    use shaketable_sim::spec::{consensus, counter, files, kv, list, register};

    use super::*;

    fn same(op: &impl ToString, expected: (&str, &str)) {
        let Asked { f, key, value } = asked(&op.to_string()).expect("an operation");
        assert_eq!((f.as_str(), key.as_str(), value.to_string().as_str()), (expected.0, "k1", expected.1));
    }

    #[test]
    fn operations_are_read_as_they_are_shown() {
        let key = Key::at(0);
        same(&register::Op { key, action: register::Action::Read }, ("read", "nil"));
        same(&register::Op { key, action: register::Action::Write(u64::MAX) }, ("write", "18446744073709551615"));
        same(&kv::Op { key, action: kv::Action::Get }, ("get", "nil"));
        same(&kv::Op { key, action: kv::Action::Put(7) }, ("put", "7"));
        same(&kv::Op { key, action: kv::Action::Delete }, ("delete", "nil"));
        same(&kv::Op { key, action: kv::Action::Cas { expect: 1, new: 2 } }, ("cas", "[1 2]"));
        same(&counter::Op { key, action: counter::Action::Add(7) }, ("add-and-get", "7"));
        same(&list::Op { key, action: list::Action::Append(7) }, ("append-and-count", "7"));
        same(&consensus::Op { key, propose: 7 }, ("propose", "7"));
        same(&files::Op { key, action: Box::new(files::Action::Delete(2)) }, ("delete", "\"f2\""));
        same(&files::Op { key, action: Box::new(files::Action::Upload(2, vec![7, 8])) }, ("upload", "[\"f2\" 7 8]"));
    }

    #[test]
    fn operations_of_somebodys_own_stay_as_they_are() {
        for text in ["open", "transfer k2 k1 7", "dial 007", "say \"a  b\" ", "add 7", "say "] {
            let Asked { f, key, value } = own_asked(text);
            let rest = match value {
                Value::Nil => String::new(),
                Value::Text(rest) => format!(" {rest}"),
                number => format!(" {number}"),
            };
            assert_eq!((format!("{f}{rest}").as_str(), key.as_str()), (text, ""));
        }
    }

    #[test]
    fn answers_are_read_as_they_are_shown() {
        let shown = |ret: &dyn ToString| answered("write", &ret.to_string()).expect("an answer").to_string();
        assert_eq!(shown(&register::Ret::Value(Some(7))), "7");
        assert_eq!(shown(&register::Ret::Value(None)), "nil");
        assert_eq!(shown(&kv::Ret::Done), "nil");
        assert_eq!(shown(&kv::Ret::Swapped(true)), "true");
        assert_eq!(shown(&kv::Ret::Swapped(false)), "false");
        assert_eq!(shown(&counter::Ret(12)), "12");
        assert_eq!(shown(&list::Ret::Items(vec![1, 2])), "[1 2]");
        assert_eq!(shown(&list::Ret::Items(Vec::new())), "[]");
        assert_eq!(shown(&list::Ret::Length(3)), "3");
        assert_eq!(shown(&files::Ret::Names(Box::new(vec![1, 2]))), "[\"f1\" \"f2\"]");
        assert_eq!(shown(&files::Ret::Unchanged), "false");
        assert_eq!(answered("write", "rejected"), None);
    }

    #[test]
    fn an_acknowledged_read_has_not_found_nil() {
        for op in ["read k1", "get k1", "read k1 f1 2", "download k1 f1", "list k1", "dequeue k1"] {
            let f = asked(op).expect("an operation").f;
            assert_eq!(answered(&f, "ok"), Some(Value::Text("ok".to_owned())), "{op}");
            assert_eq!(answered(&f, "none"), Some(Value::Nil), "{op}");
        }
    }
}

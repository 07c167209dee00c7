//! The meanings of common field names and error texts, in any format.

use shaketable_sim::base::sort::CompactSort;

use super::value::Value;

/// The meaning of a field that is not part of a format's definition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Role {
    /// The argument of an invocation, or the result of a completion.
    Value,
    Argument,
    Result,
    /// The only argument, or the expected value of a compare-and-set.
    FirstArgument,
    /// The expected value of a compare-and-set.
    Expected,
    /// The new value of a compare-and-set.
    New,
    Key,
    Error,
    /// A boolean: the outcome is unknown.
    Indeterminate,
    /// A boolean: the operation succeeded.
    Success,
    /// A boolean: the key exists.
    Found,
    /// A boolean: the operation ran after the system had time to converge.
    Final,
    /// Neither a value nor an error.
    Metadata,
    Unknown,
}

impl Role {
    /// Returns the role of a field. Case and punctuation are ignored.
    pub(super) fn of(name: &str) -> Role {
        let (mut letters, mut length) = ([0; 16], 0);
        for byte in name.bytes().filter(|byte| byte.is_ascii_alphanumeric() || !byte.is_ascii()) {
            let Some(letter) = letters.get_mut(length) else { return Role::Unknown };
            (*letter, length) = (byte.to_ascii_lowercase(), length + 1);
        }
        match str::from_utf8(&letters[..length]).unwrap_or_default() {
            "value" | "val" => Role::Value,
            "argument" | "arg" | "input" => Role::Argument,
            "answer" | "result" | "output" | "response" | "ret" => Role::Result,
            "arg1" => Role::FirstArgument,
            "expected" | "expect" | "old" | "oldvalue" | "from" => Role::Expected,
            "new" | "newvalue" | "to" | "arg2" => Role::New,
            "key" | "object" => Role::Key,
            "error" | "err" | "errors" | "exception" | "errormessage" | "errormsg" | "errmsg" | "errorcode" => {
                Role::Error
            }
            "unknown" | "timeout" | "timedout" => Role::Indeterminate,
            "ok" | "success" | "succeeded" | "swapped" => Role::Success,
            "found" | "exists" => Role::Found,
            "final" => Role::Final,
            "node" | "host" | "server" | "client" | "clientid" | "thread" | "session" | "worker" | "latency"
            | "duration" | "elapsed" | "note" | "notes" | "comment" | "seektobeginning" | "pollms" => Role::Metadata,
            _ => Role::Unknown,
        }
    }
}

/// Returns the fields that may affect a verdict, sorted by name.
pub(super) fn relevant(fields: &mut dyn Iterator<Item = (&str, &Value)>) -> Vec<(String, Value)> {
    let relevant = fields.filter(|(name, value)| **value != Value::Nil && Role::of(name) != Role::Metadata);
    let mut relevant: Vec<_> = relevant.map(|(name, value)| (name.to_owned(), value.clone())).collect();
    relevant.compact_sort();
    relevant
}

/// Returns the process of an event that has no field `process`.
pub(super) fn process<'v>(fields: &mut dyn Iterator<Item = (&'v str, &'v Value)>) -> Option<&'v Value> {
    const NAMES: [&str; 7] = ["process", "client", "clientid", "client_id", "thread", "session", "worker"];
    let rank = |name: &str| NAMES.iter().position(|known| known.eq_ignore_ascii_case(name));
    fields.filter_map(|(name, value)| Some((rank(name)?, value))).min().map(|(_, value)| value)
}

/// Returns whether Go writes this value for a field that was never set.
pub(super) fn is_zero(value: &Value) -> bool {
    matches!(value, Value::Nil | Value::Bool(false) | Value::Int(0)) || value.text() == Some("")
}

/// What the content of an error field reports.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Reported {
    NoError,
    /// The key does not exist, which is a result.
    MissingKey,
    Error,
}

impl Reported {
    pub(super) fn by(error: &Value) -> Reported {
        match error {
            _ if is_zero(error) => Reported::NoError,
            Value::Text(text) | Value::Word(text) => Reported::by_text(&text.to_lowercase()),
            Value::List(items) => items.first().map_or(Reported::NoError, |first| match Reported::by(first) {
                Reported::NoError => Reported::Error,
                other => other,
            }),
            _ => Reported::Error,
        }
    }

    fn by_text(text: &str) -> Reported {
        const ABSENT: [&str; 6] = ["notfound", "notexist", "doesntexist", "nosuch", "nokey", "missing"];
        const BARE: [&str; 7] =
            ["notfound", "notexist", "notexists", "doesnotexist", "nonode", "enoent", "404notfound"];
        let letters = |text: &str| -> String {
            let letters: String = text.chars().filter(|letter| letter.is_alphanumeric()).collect();
            ["error", "err"].iter().find_map(|prefix| letters.strip_prefix(prefix)).unwrap_or(&letters).to_owned()
        };
        let all = letters(text);
        if ["ok", "nil", "null", "none", "noerror", "success", "false"].contains(&all.as_str()) || text.trim() == "-" {
            return Reported::NoError;
        }
        // `leader not found` is an error. `leveldb: not found` names no other subject.
        let is_bare = text.rsplit([':', '=', '.']).map(letters).find(|last| !last.is_empty());
        let is_bare = is_bare.is_some_and(|last| BARE.contains(&last.as_str())) || all == "redisnil";
        let of_key = ["keyspace", "apikey", "keystore"].iter().fold(all.clone(), |all, other| all.replace(other, ""));
        let is_of_key = of_key.contains("key") && ABSENT.iter().any(|absent| all.contains(absent));
        if is_bare || is_of_key { Reported::MissingKey } else { Reported::Error }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_missing_key_is_a_result() {
        let missing = "key not found|ErrNoKey|ErrKeyNotFound|NOT_FOUND|:not-found|NoSuchKey|key \"a\" does not exist|\
                       leveldb: not found|rpc error: code = NotFound desc = key not found|redis: nil|Not found.";
        let errors = "timeout|leader not found|no such host|keyspace not found|ErrWrongLeader|error|missing quorum";
        for (texts, expected) in
            [(missing, Reported::MissingKey), (errors, Reported::Error), ("|OK|<nil>|-|None", Reported::NoError)]
        {
            for text in texts.split('|') {
                assert_eq!(Reported::by(&Value::Text(text.to_owned())), expected, "{text}");
            }
        }
    }
}

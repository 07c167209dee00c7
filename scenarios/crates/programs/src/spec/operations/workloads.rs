//! The operations of each workload, as templates see them.

use Expected::{Any, NotZero, Numbers, True};
use serde_json::Value;
use shaketable_sim::param::{self, Args};

pub(crate) struct WorkloadType {
    pub(crate) name: &'static str,
    pub(crate) operations: &'static [OperationType],
    /// The operations of a rehearsal, each as `f`, the JSON of `value`, and the expected result.
    pub(crate) examples: &'static [(&'static str, &'static str, Expected)],
}

pub(crate) struct OperationType {
    pub(crate) name: &'static str,
    /// The placeholders that it adds to [`COMMON`].
    pub(crate) placeholders: &'static [&'static str],
    pub(crate) returns: Returns,
    need: Need,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Returns {
    Nothing,
    /// Nothing, also if the key is absent.
    Deletion,
    Boolean,
    Number,
    /// Any value but `null`.
    Id,
    /// A number, or `null` if the key is absent.
    Optional,
    List,
    /// Pairs of an account and its balance.
    Balances,
    /// One list for each read.
    Transaction,
    /// Triples of a revision, a key and a value.
    Events,
    /// The placeholder `{from}`.
    From,
}

impl Returns {
    /// Returns whether the result is taken from a response.
    pub(crate) fn is_extracted(self) -> bool {
        !matches!(self, Returns::Nothing | Returns::Deletion | Returns::Boolean | Returns::From)
    }

    pub(crate) fn may_be_absent(self) -> bool {
        matches!(self, Returns::Deletion | Returns::Optional | Returns::List | Returns::Transaction | Returns::Events)
    }
}

/// When a scenario needs the template of an operation.
#[derive(Clone, Copy)]
enum Need {
    Always,
    /// Unless this key of `[clients]` is 0.
    Weight(&'static str),
    Never,
}

/// What a rehearsal accepts. It must show a wrong template, but leave a wrong server to the checks.
#[derive(Clone, Copy)]
pub(crate) enum Expected {
    Any,
    True,
    NotZero,
    /// A result with exactly these numbers, in any order and however often.
    Numbers(&'static [u64]),
}

/// The placeholders of all operations.
pub(crate) const COMMON: [&str; 4] = ["node", "id", CLIENT_NUMBER, REQUEST_NUMBER];

/// The two parts of `{id}`. Each counts from 1.
pub(crate) const CLIENT_NUMBER: &str = "client-number";
pub(crate) const REQUEST_NUMBER: &str = "request-number";

pub(crate) const BACKUP: &str = "backup";
pub(crate) const RESTORE: &str = "restore";

/// The placeholder for the first revision of a `compact` or `watch`.
pub(crate) const FROM: &str = "from";

/// The saved value from which [`FROM`] follows.
pub(crate) const REVISION: &str = "revision";

const KEY: &[&str] = &["key"];
const KEY_VALUE: &[&str] = &["key", "value"];

const fn op(name: &'static str, placeholders: &'static [&'static str], returns: Returns) -> OperationType {
    OperationType { name, placeholders, returns, need: Need::Always }
}

impl OperationType {
    const fn needed(self, need: Need) -> OperationType {
        OperationType { need, ..self }
    }

    /// Returns whether clients with these settings invoke the operation.
    pub(super) fn is_generated(&self, mix: &Args) -> bool {
        match self.need {
            Need::Always => true,
            Need::Weight(key) => mix.get(key) != Some(&param::Value::Count(0)),
            Need::Never => false,
        }
    }

    /// Returns the key of `[clients]` that can disable the operation.
    pub(crate) fn weight(&self) -> Option<&'static str> {
        if let Need::Weight(key) = self.need { Some(key) } else { None }
    }
}

const FIRST: u64 = 1_000_001;
const SECOND: u64 = 1_000_002;

/// A scenario without `workload` gets the first one that has all its operations.
pub(crate) static WORKLOADS: [WorkloadType; 12] = [
    WorkloadType {
        name: "set",
        operations: &[
            op("add", KEY_VALUE, Returns::Nothing),
            op("read", KEY, Returns::List),
            op(BACKUP, KEY_VALUE, Returns::Nothing).needed(Need::Never),
            op(RESTORE, KEY_VALUE, Returns::List).needed(Need::Never),
        ],
        examples: &[
            ("read", "null", Any),
            ("add", "1000001", Any),
            ("add", "1000002", Any),
            ("read", "null", Numbers(&[FIRST, SECOND])),
            (BACKUP, "1000003", Any),
            (RESTORE, "1000003", Numbers(&[FIRST, SECOND])),
        ],
    },
    WorkloadType {
        name: "register",
        operations: &[op("write", KEY_VALUE, Returns::Nothing), op("read", KEY, Returns::Optional)],
        examples: &[("read", "null", Any), ("write", "1000001", Any), ("read", "null", Numbers(&[FIRST]))],
    },
    WorkloadType {
        name: "kv",
        operations: &[
            op("put", KEY_VALUE, Returns::Nothing),
            op("get", KEY, Returns::Optional),
            op("cas", &["key", "old", "new"], Returns::Boolean).needed(Need::Weight("cas")),
            op("delete", KEY, Returns::Deletion).needed(Need::Weight("delete")),
        ],
        examples: &[
            ("get", "null", Any),
            ("put", "1000001", Any),
            ("get", "null", Numbers(&[FIRST])),
            ("cas", "[1000001, 1000002]", True),
            ("cas", "[1000001, 1000003]", Any),
            ("delete", "null", Any),
        ],
    },
    WorkloadType {
        name: "counter",
        operations: &[op("add", KEY_VALUE, Returns::Number), op("read", KEY, Returns::Optional)],
        examples: &[("read", "null", Any), ("add", "2", NotZero), ("read", "null", NotZero)],
    },
    WorkloadType {
        name: "list",
        operations: &[op("append", KEY_VALUE, Returns::Number), op("read", KEY, Returns::List)],
        examples: &[("read", "null", Any), ("append", "1000001", NotZero), ("read", "null", Numbers(&[FIRST]))],
    },
    WorkloadType {
        name: "queue",
        operations: &[op("enqueue", KEY_VALUE, Returns::Nothing), op("dequeue", KEY, Returns::Optional)],
        examples: &[("dequeue", "null", Any), ("enqueue", "1000001", Any), ("dequeue", "null", Numbers(&[FIRST]))],
    },
    WorkloadType {
        name: "consensus",
        operations: &[op("propose", KEY_VALUE, Returns::Number)],
        examples: &[("propose", "1000001", Numbers(&[FIRST]))],
    },
    WorkloadType {
        name: "lists",
        operations: &[op("txn", &[], Returns::Transaction)],
        examples: &[
            ("txn", r#"[["r", "k1", null], ["append", "k1", 1000001]]"#, Any),
            ("txn", r#"[["r", "k2", null], ["r", "k1", null]]"#, Numbers(&[FIRST])),
        ],
    },
    WorkloadType {
        name: "lock",
        operations: &[op("acquire", KEY_VALUE, Returns::Boolean), op("release", KEY_VALUE, Returns::Boolean)],
        examples: &[
            ("acquire", "\"c1\"", True),
            ("acquire", "\"c2\"", Any),
            ("release", "\"c1\"", Any),
            ("release", "\"c1\"", Any),
        ],
    },
    WorkloadType {
        name: "bank",
        operations: &[op("transfer", &["from", "to", "amount"], Returns::Nothing), op("read", &[], Returns::Balances)],
        examples: &[
            ("read", r#"["k1", "k2"]"#, Any),
            ("transfer", r#"{"from": "k1", "to": "k2", "amount": 1}"#, Any),
            ("read", r#"["k1", "k2"]"#, NotZero),
        ],
    },
    WorkloadType {
        name: "unique-ids",
        operations: &[op("generate", &[], Returns::Id)],
        examples: &[("generate", "null", Any)],
    },
    WorkloadType {
        name: "revisions",
        operations: &[
            op("put", KEY_VALUE, Returns::Number),
            op("delete", KEY, Returns::Optional).needed(Need::Weight("deletes")),
            op(REVISION, &[], Returns::Number).needed(Need::Weight("reads")),
            op("watch", &[], Returns::Events).needed(Need::Weight("watches")),
            op("compact", &[], Returns::From).needed(Need::Weight("compactions")),
        ],
        examples: &[
            ("put", "1000001", NotZero),
            ("delete", "null", NotZero),
            (REVISION, "null", NotZero),
            ("watch", "1", Any),
            ("compact", "0", Any),
        ],
    },
];

impl WorkloadType {
    /// Returns whether a server only stores and compares the values, so that they can be padded.
    pub(crate) fn has_opaque_values(&self) -> bool {
        ["set", "register", "kv", "list", "queue", "consensus"].contains(&self.name)
    }

    pub(crate) fn operation(&self, name: &str) -> Option<&'static OperationType> {
        self.operations.iter().find(|operation| operation.name == name)
    }
}

impl Expected {
    /// Returns a description of the expected result, unless this is one.
    pub(crate) fn miss(self, result: &Value) -> Option<String> {
        let mut found = Vec::new();
        collect_numbers(result, &mut found);
        match self {
            True if *result != true => Some("true".to_owned()),
            NotZero if found.iter().all(|number| *number == 0) => Some("a number other than 0".to_owned()),
            Numbers(all)
                if all.iter().any(|one| !found.contains(one)) || found.iter().any(|one| !all.contains(one)) =>
            {
                Some(all.iter().map(u64::to_string).collect::<Vec<_>>().join(" and "))
            }
            _ => None,
        }
    }
}

fn collect_numbers(value: &Value, found: &mut Vec<u64>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| collect_numbers(item, found)),
        Value::Object(fields) => fields.values().for_each(|field| collect_numbers(field, found)),
        other => found.extend(other.as_i64().map(i64::unsigned_abs)),
    }
}

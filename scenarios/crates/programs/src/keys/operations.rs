//! The keys of `[program.operations]`.

use shaketable_sim::param::{Args, Param, Shape, Value};

use super::params::{OPEN, optional};

/// The key of `[program]` with the operation templates.
pub(crate) const OPERATIONS: &str = "operations";

/// The keys of a step whose value is a condition.
pub(crate) const CONDITIONS: [&str; 5] = ["ok", "until", "rejected", "absent", "declined"];

const NODE: Param =
    optional("node", Shape::Names, "the nodes or groups that get the requests; by default all replicas");
const PORT: Param =
    optional("port", Shape::Count(1, u16::MAX as u64), "the TCP port; by default the only one in [program.ports]");
const TLS: Param = optional("tls", Shape::Flag, "use TLS, and accept any certificate");
const HEADERS: Param = optional("headers", OPEN, "HTTP headers, by name");
const END: Param =
    optional("end", Shape::Text, "a regular expression for the end of a response; for `tcp`, a newline by default");
const REJECTED: Param = optional("rejected", Shape::Text, "the condition for a request that certainly had no effect");

pub(crate) const VALUE_SIZE: Param = optional(
    "value-size",
    Shape::Count(1, 1 << 20),
    "the length of each written value in bytes, padded with leading zeros; with `consensus`, hunts vary it by default",
);

/// The keys beside the operations. The first six are defaults for all steps.
pub(crate) static SETTINGS: &[Param] = &[
    NODE,
    PORT,
    TLS,
    HEADERS,
    END,
    REJECTED,
    VALUE_SIZE,
    optional("agree", Shape::Flag, "at the end of the run, read each set at every replica, and require equal results"),
    optional(
        "visible-within",
        Shape::Span,
        "the time after its acknowledgement for which reads may still miss an element of a set",
    ),
    optional(
        "durable-within",
        Shape::Span,
        "the time after its acknowledgement for which a fault may still lose an element of a set",
    ),
];

/// The keys of a step. An operation is a step, or a list of steps.
pub(crate) static STEP: &[Param] = &[
    optional("http", Shape::Text, "an HTTP request, as `METHOD /PATH`"),
    optional("tcp", Shape::Text, "the text to send over TCP"),
    optional("run", Shape::Text, "a command that runs on the client's machine"),
    optional("exec", Shape::Text, "a command that runs on the node"),
    optional("body", Shape::Text, "the body of an HTTP request; in other steps, the value of {body}"),
    HEADERS,
    NODE,
    PORT,
    TLS,
    END,
    optional("ok", Shape::Text, "the condition for success; by default a status of 2xx, or exit code 0"),
    optional("until", Shape::Text, "the step is repeated until this condition holds"),
    REJECTED,
    optional("absent", Shape::Text, "the condition that means that the key has no value"),
    optional("declined", Shape::Text, "the condition under which `cas`, `acquire` or `release` returns `false`"),
    optional("save", OPEN, "selectors whose results later steps can use as placeholders, by the placeholder's name"),
    optional("value", Shape::Text, "the selector of the result; by default the whole response"),
    optional("each", Shape::Text, "the selector of each element of the result"),
    optional("decode", Shape::Choice(&[("base64", "Base64 with padding")]), "the encoding of the result"),
    optional(
        "parts",
        Shape::Table(PARTS),
        "in the operation `txn`, the texts from which the placeholder {parts} is built, one for each step",
    ),
];

static PARTS: &[Param] = &[
    optional("append", Shape::Text, "the text for each append, with {key} and {value}"),
    optional("read", Shape::Text, "the text for each read, with {key}"),
    optional("join", Shape::Text, "the separator; none by default"),
];

/// A condition that is a number.
pub(crate) const STATUS: Shape = Shape::Count(0, 599);

/// The keys of a condition that is a table. All must hold.
pub(crate) static CONDITION: &[Param] = &[
    optional("status", STATUS, "the HTTP status, or the exit code"),
    optional("has", Shape::Text, "a selector that finds something"),
    optional("lacks", Shape::Text, "a selector that finds nothing"),
];

/// Returns `value-size` in the values of `[program]`.
pub(crate) fn value_size(args: &Args) -> Option<u64> {
    let Value::Table(table) = args.get(OPERATIONS)? else { return None };
    table.get(VALUE_SIZE.name).map(|_| table.count(VALUE_SIZE.name))
}

/// Sets it. The scenario must have templates.
pub(crate) fn set_value_size(args: &mut Args, size: u64) {
    let mut table = args.table(OPERATIONS).clone();
    table.set(VALUE_SIZE.name, Value::Count(size));
    args.set(OPERATIONS, Value::Table(table));
}

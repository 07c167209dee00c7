//! All models.

use shaketable_sim::check::transactions::{ListOp, RegisterOp};

use super::{
    bag, bank, broadcast, cell, consensus, counter, etcd, files, list, map, numbered, offsets, ordered, priority,
    queue, reentrant, semaphore, set, signed, stack, string, transactions, weaker,
};
use crate::calls::History;
use crate::check::judge::{LINEARIZABLE, linearizable};
use crate::check::model::{Initial, Judge, Model, Tested, Verb, optional, verb};
use crate::check::translate::{Translate, fits};

/// Declares a transaction. One that only writes observes nothing.
const fn txn(takes: &'static str, answers: &'static str) -> Verb {
    Verb { tested: Tested::WithRead(transactions::has_read), ..verb("txn", takes, answers) }
}

const fn model<T: Translate>(name: &'static str, doc: &'static str, verbs: &'static [Verb]) -> Model {
    Model {
        name,
        doc,
        verbs,
        levels: &[LINEARIZABLE],
        judge: linearizable::<T>,
        fits: fits::<T>,
        initial: T::INITIAL,
        service: None,
    }
}

/// Creates a model that can be checked for ordered sequential consistency, too.
const fn ordered<T: Translate>(name: &'static str, doc: &'static str, verbs: &'static [Verb]) -> Model {
    Model { levels: ordered::LEVELS, judge: ordered::judge::<T>, ..model::<T>(name, doc, verbs) }
}

/// Creates a model of registers or entries of maps, which has weaker levels, too.
const fn cells(name: &'static str, doc: &'static str, verbs: &'static [Verb]) -> Model {
    Model { levels: &weaker::LEVELS, judge: weaker::judge, ..model::<cell::Words>(name, doc, verbs) }
}

/// Creates a model of transactions.
const fn transactions<O: transactions::Micro>(name: &'static str, doc: &'static str, verbs: &'static [Verb]) -> Model {
    let fits = |_, history: &History| transactions::fits::<O>(history);
    let judge = transactions::judge::<O>;
    Model { name, doc, verbs, levels: &transactions::LEVELS, judge, fits, initial: O::INITIAL, service: None }
}

/// Creates a model whose histories are judged without a search. The first level is the default.
const fn direct(
    name: &'static str,
    doc: &'static str,
    verbs: &'static [Verb],
    levels: &'static [&'static str],
    judge: Judge,
    fits: fn(&'static Model, &History) -> bool,
) -> Model {
    Model { name, doc, verbs, levels, judge, fits, initial: Initial::Implicit, service: None }
}

/// All models. A model whose operations are part of another's comes before that one. Of several
/// with the same operations, the first one that fits is guessed.
pub(crate) static MODELS: &[Model] = &[
    cells(
        "register",
        "registers: read and write; initially nil",
        &[verb("read", "", "the value"), verb("write", "a value", "")],
    ),
    cells(
        "cas-register",
        "registers with compare-and-set; initially nil",
        &[verb("read", "", "the value"), verb("write", "a value", ""), CAS],
    ),
    cells(
        "kv",
        "map entries: get, put, compare-and-set, delete; initially nil",
        &[verb("get", "", "the value"), verb("put", "a value", ""), CAS, verb("delete", "", "")],
    ),
    model::<string::Words>(
        "text",
        "strings: get, put and append; initially empty",
        &[
            verb("get", "", "a string, or nil if it is empty"),
            verb("put", "a string", ""),
            verb("append", "a string", ""),
        ],
    ),
    Model {
        fits: counter::fits::<counter::Words>,
        ..ordered::<counter::Words>(
            "counter",
            "counters: read and add; initially 0",
            &[
                verb("read", "", "the sum, a non-negative integer, or nil if it is 0"),
                verb("add", counter::AMOUNT, ""),
                verb("add-and-get", counter::AMOUNT, "the sum, a non-negative integer"),
            ],
        )
    },
    Model {
        fits: counter::fits::<signed::Words>,
        ..model::<signed::Words>(
            "signed-counter",
            "signed counters: read and add; initially 0",
            &[
                verb("read", "", "the sum, an integer, or nil if it is 0"),
                verb("add", SIGNED, ""),
                verb("add-and-get", SIGNED, "the sum, an integer"),
            ],
        )
    },
    ordered::<list::Words>(
        "list",
        "append-only lists: read and append; initially empty",
        &[
            verb("read", "", "a list of values, or nil if it is empty"),
            verb("append", "a value", ""),
            verb("append-and-count", "a value", "the length, a non-negative integer"),
        ],
    ),
    ordered::<consensus::Words>(
        "consensus",
        "consensus: every proposal returns the first proposed value",
        &[verb("propose", "a value", "the decided value")],
    ),
    Model {
        judge: set::judge,
        ..model::<set::Words>(
            "set",
            "sets: add, remove, find or read elements; initially empty",
            &[
                verb("add", "a value", ""),
                verb("add-and-tell", "a value", "true if the value was absent, otherwise false"),
                verb("remove", "a value", ""),
                verb("remove-and-tell", "a value", "true if the value was present, otherwise false"),
                verb("contains", "a value", "true, or else false or nil"),
                verb("read", "", "a set or list of values, or nil if it is empty"),
            ],
        )
    },
    ordered::<queue::Words>(
        "queue",
        "FIFO queues; initially empty",
        &[verb("enqueue", SOME_VALUE, ""), verb("dequeue", "", "the value, or nil if it was empty")],
    ),
    Model {
        initial: Initial::EmptyCollection,
        ..direct(
            "unordered-queue",
            "unordered queues: every enqueued value is dequeued exactly once; initially empty",
            &[
                verb("enqueue", SOME_VALUE, ""),
                verb("dequeue", "", "the value, or nil if it was empty"),
                verb("drain", "", "a list of all remaining values"),
            ],
            &[LINEARIZABLE],
            bag::judge,
            |_, _| true,
        )
    },
    model::<stack::Words>(
        "stack",
        "LIFO stacks; initially empty",
        &[verb("push", SOME_VALUE, ""), verb("pop", "", "the value, or nil if it was empty")],
    ),
    model::<priority::Words>(
        "priority-queue",
        "priority queues: smallest first, ties in insertion order; initially empty",
        &[
            verb("insert", "a pair `[priority value]` of a non-negative integer and a non-nil value", ""),
            verb("take-min", "", "the value, or nil if it was empty"),
        ],
    ),
    ordered::<files::Words>(
        "files",
        "directories of files that consist of pieces, numbered from 1; initially empty",
        &[
            verb("create", "a name", DID),
            verb("upload", "a list of a name and the contents of the pieces", ""),
            verb("read", "a pair `[name piece]`", "the content, or nil if there is none"),
            verb("update", "`[name piece content]`", DID),
            verb("delete", "a name", DID),
            verb("list", "", "a list of names"),
            verb("download", "a name", "a list of contents, or nil if there is no such file"),
        ],
    ),
    model::<semaphore::Words>(
        "lock",
        "locks: acquired only when free, released only by the holder",
        &[ACQUIRE, RELEASE],
    ),
    model::<semaphore::Words>(
        "semaphore",
        "semaphores: 1 permit, or the number set by an initial `init`",
        &[verb("init", "the number of permits, a non-negative integer", DID), ACQUIRE, RELEASE],
    ),
    direct(
        "fenced-lock",
        "locks with fencing tokens: each holder gets a higher token than all earlier holders",
        &[
            Verb {
                tested: Tested::InPairs(|token| token.count().is_some()),
                ..optional("acquire", "the holder's name, or nil", "the token, a non-negative integer, or false")
            },
            Verb { tested: Tested::Never, ..RELEASE },
        ],
        numbered::FENCED,
        numbered::fenced,
        numbered::has_tokens,
    ),
    model::<reentrant::Words>(
        "reentrant-lock",
        "reentrant locks: the holder may acquire again, and must release once per acquisition",
        &[ACQUIRE, RELEASE],
    ),
    direct(
        "unique-ids",
        "unique IDs: no ID is issued twice",
        &[Verb { tested: Tested::InPairs(|_| true), ..verb("generate", "", "an identifier") }],
        &["unique"],
        numbered::unique,
        |_, _| true,
    ),
    direct(
        "bank",
        "bank accounts: transfers preserve the total; the stronger level also forbids negative balances",
        &[
            verb("read", "", "a map from accounts to integers"),
            optional("transfer", "a map with `from`, `to` and `amount`", ""),
        ],
        bank::LEVELS,
        bank::judge,
        bank::fits,
    ),
    direct(
        "log",
        "logs with offsets: send and poll; all consumers see the same records, and none is skipped",
        &[
            verb("send", "a list of `[send log message]`", "the same, with `[offset message]` in place of the message"),
            verb("poll", "a list of `[poll]`", "the same, with a map from logs to lists of `[offset message]`"),
            verb("txn", "a list of both", "the same, with each element completed as for `send` or `poll`"),
            optional("assign", "the logs to read from", ""),
            optional("subscribe", "the logs to read from", ""),
            verb("crash", "", ""),
            verb("debug-topic-partitions", "", ""),
        ],
        &["consistent"],
        offsets::judge,
        |_, _| true,
    ),
    Model {
        initial: Initial::EmptyCollection,
        ..direct(
            "broadcast",
            "eventually consistent broadcast: reads may be stale, but final reads have every acknowledged message",
            &[
                verb("broadcast", "a message", ""),
                verb("read", "", "a list or set of messages, or nil if there is none"),
            ],
            &["convergent"],
            broadcast::judge,
            broadcast::fits,
        )
    },
    Model {
        judge: etcd::judge,
        ..model::<etcd::Words<true>>(
            "etcd",
            "etcd's store, as in its robustness reports: ranges, transactions, leases and revisions",
            &[
                verb("range", "a key, or `[start end limit revision]`", ETCD_RESPONSE),
                verb(
                    "txn",
                    "a list of `[if-revision key n]`, `[if-version key n]`, `[range key]`, `[put key value]`, \
                     `[put key value lease]`, `[delete key]` and `[else]`",
                    ETCD_RESPONSE,
                ),
                verb("grant", "a lease ID", ETCD_RESPONSE),
                verb("revoke", "a lease ID", ETCD_RESPONSE),
            ],
        )
    },
    transactions::<ListOp>(
        "list-append",
        "transactions on append-only lists; initially empty",
        &[txn("a list of `[append key value]` and `[r key nil]`", "the same, with the lists that were read")],
    ),
    transactions::<RegisterOp>(
        "rw-register",
        "transactions on registers; initially nil",
        &[txn("a list of `[w key value]` and `[r key nil]`", "the same, with the values that were read")],
    ),
    model::<map::Words>(
        "map",
        "like `rw-register`, but search-based: checks only linearizability, and allows duplicate writes",
        &[txn(
            "a list of reads `[r key nil]` and writes `[w key value]` of non-nil values",
            "the same list, with the values that were read in place of nil",
        )],
    ),
];

const ETCD_RESPONSE: &str = "`[revision succeeded results]`; a result is `[count [key value revision version] …]`";

const SIGNED: &str = "an integer of at most 31 bits";

const SOME_VALUE: &str = "a non-nil value";

const DID: &str = "true, nil or the argument on success; false on failure";

const ACQUIRE: Verb = optional("acquire", "the holder's name, or nil if holders are anonymous", DID);

const RELEASE: Verb = optional("release", "the holder's name, or nil if holders are anonymous", DID);

const CAS: Verb = verb("cas", "a pair `[expected new]`", "true or false; the same pair also means true");

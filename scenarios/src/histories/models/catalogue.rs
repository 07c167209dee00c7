//! All models.

use shaketable_sim::check::transactions::{ListOp, RegisterOp};

use super::{
    bag, bank, cell, consensus, counter, files, list, map, numbered, offsets, priority, queue, reentrant, semaphore,
    set, signed, stack, string,
};
use super::{transactions, weaker};
use crate::histories::calls::History;
use crate::histories::check::judge::{LINEARIZABLE, linearizable};
use crate::histories::check::model::{Judge, Model, Verb, verb};
use crate::histories::check::translate::{Translate, fits};

const fn model<T: Translate>(name: &'static str, doc: &'static str, verbs: &'static [Verb]) -> Model {
    Model {
        name,
        doc,
        verbs,
        levels: &[LINEARIZABLE],
        judge: linearizable::<T>,
        fits: fits::<T>,
        has_initial: false,
        service: None,
    }
}

/// Creates a model of registers or entries of maps, which has weaker levels, too.
const fn cells(name: &'static str, doc: &'static str, verbs: &'static [Verb]) -> Model {
    Model { levels: &weaker::LEVELS, judge: weaker::judge, has_initial: true, ..model::<cell::Words>(name, doc, verbs) }
}

/// Creates a model of transactions.
const fn transactions<O: transactions::Micro>(name: &'static str, doc: &'static str, verbs: &'static [Verb]) -> Model {
    let fits = |_, history: &History| transactions::fits::<O>(history);
    let judge = transactions::judge::<O>;
    Model { name, doc, verbs, levels: &transactions::LEVELS, judge, fits, has_initial: O::HAS_INITIAL, service: None }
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
    Model { name, doc, verbs, levels, judge, fits, has_initial: false, service: None }
}

/// All models. A model whose operations are part of another's comes before that one. Of several
/// with the same operations, the first one that fits is guessed.
pub(crate) static MODELS: &[Model] = &[
    cells(
        "register",
        "registers: read and write; nil at first",
        &[verb("read", "", "the value"), verb("write", "a value", "")],
    ),
    cells(
        "cas-register",
        "registers with compare-and-set; nil at first",
        &[verb("read", "", "the value"), verb("write", "a value", ""), CAS],
    ),
    cells(
        "kv",
        "map entries: get, put, compare-and-set, delete; nil at first",
        &[verb("get", "", "the value"), verb("put", "a value", ""), CAS, verb("delete", "", "")],
    ),
    model::<string::Words>(
        "text",
        "strings: get, put and append; empty at first",
        &[
            verb("get", "", "a string, or nil if it is empty"),
            verb("put", "a string", ""),
            verb("append", "a string", ""),
        ],
    ),
    model::<counter::Words>(
        "counter",
        "counters: read and add; 0 at first",
        &[
            verb("read", "", "the sum, a whole number from 0"),
            verb("add", counter::AMOUNT, ""),
            verb("add-and-get", counter::AMOUNT, "the sum, a whole number from 0"),
        ],
    ),
    model::<signed::Words>(
        "signed-counter",
        "counters that go up and down: read and add; 0 at first",
        &[
            verb("read", "", "the sum, a whole number"),
            verb("add", SIGNED, ""),
            verb("add-and-get", SIGNED, "the sum, a whole number"),
        ],
    ),
    model::<list::Words>(
        "list",
        "append-only lists: read and append; empty at first",
        &[
            verb("read", "", "a list of values, or nil if it is empty"),
            verb("append", "a value", ""),
            verb("append-and-count", "a value", "the length, a whole number from 0"),
        ],
    ),
    model::<consensus::Words>(
        "consensus",
        "consensus: every proposal returns the value proposed first",
        &[verb("propose", "a value", "the value that is decided")],
    ),
    Model {
        judge: set::judge,
        ..model::<set::Words>(
            "set",
            "sets: add, remove, find or read elements; empty at first",
            &[
                verb("add", "a value", ""),
                verb("add-and-tell", "a value", "true if the set did not have it, else false"),
                verb("remove", "a value", ""),
                verb("remove-and-tell", "a value", "true if the set had it, else false"),
                verb("contains", "a value", "true or false"),
                verb("read", "", "a set or list of values, or nil if it is empty"),
            ],
        )
    },
    model::<queue::Words>(
        "queue",
        "queues, first in, first out; empty at first",
        &[verb("enqueue", SOME_VALUE, ""), verb("dequeue", "", "the value, or nil if it was empty")],
    ),
    direct(
        "unordered-queue",
        "queues in any order: what was put in comes out, each once; empty at first",
        &[
            verb("enqueue", SOME_VALUE, ""),
            verb("dequeue", "", "the value, or nil if it was empty"),
            verb("drain", "", "a list of all values that were left"),
        ],
        &[LINEARIZABLE],
        bag::judge,
        |_, _| true,
    ),
    model::<stack::Words>(
        "stack",
        "stacks, last in, first out; empty at first",
        &[verb("push", SOME_VALUE, ""), verb("pop", "", "the value, or nil if it was empty")],
    ),
    model::<priority::Words>(
        "priority-queue",
        "priority queues: smallest first, ties by age; empty at first",
        &[
            verb("insert", "a pair `[priority value]` of a whole number from 0 and a value other than nil", ""),
            verb("take-min", "", "the value, or nil if it was empty"),
        ],
    ),
    model::<files::Words>(
        "files",
        "directories of files with several pieces, counted from 1; empty at first",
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
    model::<semaphore::Words>("lock", "locks: acquired only if free, released only by the holder", &[ACQUIRE, RELEASE]),
    model::<semaphore::Words>(
        "semaphore",
        "semaphores: 1 permit, or the number that `init` sets first",
        &[verb("init", "the number of permits, a whole number from 0", DID), ACQUIRE, RELEASE],
    ),
    direct(
        "fenced-lock",
        "locks with fencing tokens: each holder gets a greater one than those before",
        &[verb("acquire", "the name of the holder, or nil", "the token, a whole number from 0, or false"), RELEASE],
        numbered::FENCED,
        numbered::fenced,
        numbered::has_tokens,
    ),
    model::<reentrant::Words>(
        "reentrant-lock",
        "locks that their holder may acquire again, and releases as often",
        &[ACQUIRE, RELEASE],
    ),
    direct(
        "unique-ids",
        "identifiers, each given out once",
        &[verb("generate", "", "an identifier")],
        &["unique"],
        numbered::unique,
        |_, _| true,
    ),
    direct(
        "bank",
        "accounts: transfers move money, so that the total stays; the stronger level has no account below 0",
        &[
            verb("read", "", "a map of accounts to whole numbers"),
            verb("transfer", "a map of `from`, `to` and `amount`", ""),
        ],
        bank::LEVELS,
        bank::judge,
        bank::fits,
    ),
    direct(
        "log",
        "logs with offsets: send and poll; everybody sees the same, and nothing is passed over",
        &[
            verb("send", "a list of `[send log message]`", "the same, with `[offset message]` in place of the message"),
            verb("poll", "a list of `[poll]`", "the same, with a map of logs to lists of `[offset message]`"),
            verb("txn", "a list of both", "the same, each as it is answered alone"),
            verb("assign", "the logs to read from", ""),
            verb("subscribe", "the logs to read from", ""),
        ],
        &["consistent"],
        offsets::judge,
        |_, _| true,
    ),
    transactions::<ListOp>(
        "list-append",
        "transactions on append-only lists; empty at first",
        &[verb("txn", "a list of `[append key value]` and `[r key nil]`", "the same, with the lists that were read")],
    ),
    transactions::<RegisterOp>(
        "rw-register",
        "transactions on registers; nil at first",
        &[verb("txn", "a list of `[w key value]` and `[r key nil]`", "the same, with the values that were read")],
    ),
    model::<map::Words>(
        "map",
        "like `rw-register`, but by a search: says only whether the history is linearizable, even if values are written twice",
        &[verb(
            "txn",
            "a list of reads `[r key nil]` and writes `[w key value]` of values other than nil",
            "the same list, with the values that were read in place of nil",
        )],
    ),
];

const SIGNED: &str = "a whole number of at most 31 bits";

const SOME_VALUE: &str = "a value other than nil";

const DID: &str = "true, nil or the argument again if it succeeded, false if not";

const ACQUIRE: Verb = verb("acquire", "the name of the holder, or nil if holders have no names", DID);

const RELEASE: Verb = verb("release", "the name of the holder, or nil if holders have no names", DID);

const CAS: Verb = verb("cas", "a pair `[expected new]`", "true, false, or the pair again for true");

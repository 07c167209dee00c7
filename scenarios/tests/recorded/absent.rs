//! Tests that an absent key has the initial state of its model.

use super::{assert_all, edn, json};

const NIL: (&str, &str, &str) = ("read", "", ":value nil");

#[test]
fn an_absent_counter_is_zero() {
    let (add, sum) = (("add", ":value 4", ""), ("read", "", ":value 4"));
    let keyed = [("read", ":value [1 nil]", ":value [1 nil]"), ("add", ":value [1 4]", ":value [1 4]")];
    let missing = [("read", "", "'error':'key not found'"), ("add", "'value':4", ""), ("read", "", "'value':4")];
    assert_all(
        "absent-counter",
        &[
            (edn(&[NIL, add, sum]), "", 0, " counter, 3"),
            (edn(&[NIL, add, sum]), "--model counter --initial 0", 0, " counter, 3"),
            (edn(&[NIL, add, sum]), "--model counter --level ordered-sequential", 0, " counter, 3"),
            (edn(&keyed), "--model counter", 0, " counter, 2"),
            (json(&missing), "", 0, " counter, 3"),
            (edn(&[NIL, ("add", ":value -4", ""), ("read", "", ":value -4")]), "--initial 0", 0, "signed-counter"),
            (edn(&[add, sum, NIL]), "", 1, "expected 4"),
            (edn(&[add, NIL]), "--model signed-counter", 1, "expected 4"),
            (edn(&[add, sum]), "--initial 5", 2, "counters start at 0"),
            (edn(&[("add-and-get", ":value 0", "")]), "--model counter", 2, "returned nil"),
            (edn(&[NIL, add, ("read", "", ":value \"4\"")]), "", 2, "no model accepts the values of `read`, `add`"),
            // Nil alone does not suggest a counter.
            (edn(&[NIL, add]), "", 0, " set, 2"),
            (edn(&[NIL, sum]), "", 1, " register, 2"),
        ],
    );
}

#[test]
fn an_absent_collection_is_empty() {
    let contains = ("contains", ":value 1", ":value nil");
    let txn = ("txn", ":value [[:r 1 nil]]", ":value [[:r 1 nil]]");
    let poll = ("poll", ":value [[:poll]]", ":value [[:poll {1 nil}]]");
    assert_all(
        "absent-collection",
        &[
            (edn(&[NIL]), "--model list --initial []", 0, "list, 1"),
            (edn(&[NIL]), "--model list --initial [1]", 2, "start empty"),
            (edn(&[NIL]), "--model list --initial 0", 2, "start empty"),
            (edn(&[NIL, contains]), "--model set --initial #{}", 0, "set, 2"),
            (edn(&[("add", ":value 1", ""), contains]), "--model set", 1, "expected true"),
            (edn(&[("get", "", "")]), "--model text --initial \"\"", 0, "text, 1"),
            (edn(&[("dequeue", "", "")]), "--model queue --initial []", 0, "queue, 1"),
            (edn(&[("drain", "", "")]), "--model unordered-queue --initial []", 0, "queue, 1"),
            (edn(&[("pop", "", "")]), "--model stack --initial []", 0, "stack, 1"),
            (edn(&[txn]), "--model list-append --initial []", 0, "list-append, 1"),
            (edn(&[poll]), "", 0, "log, 1"),
        ],
    );
}

#[test]
fn an_entry_with_an_initial_value_is_absent_only_after_a_delete() {
    let (delete, zero, nil) = (("delete", "", ""), ("get", "", ":value 0"), ("get", "", ":value nil"));
    assert_all(
        "absent-entry",
        &[
            (edn(&[zero, delete, nil]), "--initial 0", 0, "kv, 3"),
            (edn(&[zero, delete, ("cas", ":value [nil 2]", ":value [nil 2]")]), "--initial 0", 0, "kv, 3"),
            // Some stores return the initial value for a deleted entry.
            (edn(&[zero, delete, zero]), "--initial 0", 0, "kv, 3"),
            (edn(&[delete, nil, zero]), "--initial 0", 1, "expected nil"),
            (edn(&[nil, delete]), "--initial 0", 1, "expected 0"),
            (edn(&[NIL]), "--model register --initial 0", 1, "expected 0"),
        ],
    );
}

//! The guarantees of revisions and watches, after etcd's "KV API guarantees" and "Watch APIs".

use std::collections::BTreeMap;

use shaketable_sim::base::id::Key;
use shaketable_sim::check::invariant::Property;
use shaketable_sim::spec::history::{Operation, Outcome};

use super::{Change, Op, Ret, Store};
use crate::workload::checking::{Checked, Rules, may_precede, require, result, violated};

const REVISION_ORDER: Property = Property {
    name: "revision-order",
    doc: "each write has a distinct revision, and no operation sees a lower revision than an earlier operation did",
};
const WATCH_ORDER: Property = Property {
    name: "watch-order",
    doc: "a watch delivers each event once, in the order of the revisions, and none from before its start",
};
const WATCH_INTEGRITY: Property = Property {
    name: "watch-integrity",
    doc: "each event of a watch has the key and the value of the write with that revision",
};
const WATCH_COMPLETENESS: Property =
    Property { name: "watch-completeness", doc: "a watch skips no event between its start and its last event" };

pub(super) const PROPERTIES: [Property; 4] = [REVISION_ORDER, WATCH_ORDER, WATCH_INTEGRITY, WATCH_COMPLETENESS];

type Entry = Operation<Store>;

/// A watch that has succeeded, with its start and its events.
type Watch<'a> = (&'a Entry, u64, &'a [Change]);

/// The change that each revision is known to be, and the operation that shows it.
type Known<'a> = BTreeMap<u64, (Change, &'a Entry)>;

pub(super) fn check(history: &[Entry], rules: &Rules) -> Checked {
    let watch = |operation| match result(operation)? {
        Ret::Events { from, events } => Some((operation, *from, &events[..])),
        Ret::Revision(_) => None,
    };
    let watches: Vec<Watch<'_>> = history.iter().filter_map(watch).collect();
    let seen = watches.iter().flat_map(|&(watch, _, events)| events.iter().map(move |&event| (event, watch)));
    let written = history.iter().filter_map(|operation| Some((change(operation)?, operation)));
    // Writes come last, and so take precedence.
    let known: Known<'_> = seen.chain(written).map(|(change, operation)| (change.0, (change, operation))).collect();
    rules.check(REVISION_ORDER, || revision_order(history))?;
    rules.check(WATCH_ORDER, || watches.iter().try_for_each(watch_order))?;
    rules.check(WATCH_INTEGRITY, || {
        let writes = writes(history, &known);
        watches.iter().try_for_each(|watch| integrity(watch, &known, &writes))
    })?;
    rules.check(WATCH_COMPLETENESS, || watches.iter().try_for_each(|watch| completeness(watch, &known)))?;
    require(!known.is_empty(), "no write has succeeded")?;
    let watched = history.iter().filter(|operation| matches!(operation.op, Op::Watch(_))).count();
    require(watched == 0 || watches.iter().any(|(.., events)| !events.is_empty()), "no watch has delivered an event")
}

fn revision(operation: &Entry) -> Option<u64> {
    match result(operation)? {
        Ret::Revision(revision) => *revision,
        Ret::Events { events, .. } => events.iter().map(|event| event.0).max(),
    }
}

/// Returns the change that an acknowledged write has made.
fn change(operation: &Entry) -> Option<Change> {
    match operation.op {
        Op::Put(key, value) => Some((revision(operation)?, key, Some(value))),
        Op::Delete(key) => Some((revision(operation)?, key, None)),
        Op::Revision | Op::Compact(_) | Op::Watch(_) => None,
    }
}

fn revision_order(history: &[Entry]) -> Checked {
    let returned = |operation: &Entry| match operation.outcome {
        Outcome::Ok { returned, .. } => Some((returned, revision(operation)?)),
        Outcome::Failed | Outcome::Unknown => None,
    };
    let responses: BTreeMap<_, &Entry> = history.iter().filter_map(|one| Some((returned(one)?, one))).collect();
    let (mut responses, mut highest, mut writes) = (responses.into_iter().peekable(), None, BTreeMap::new());
    for operation in history.iter().filter(|one| !matches!(one.op, Op::Compact(_) | Op::Watch(_))) {
        while let Some(((_, seen), earlier)) = responses.next_if(|((returned, _), _)| *returned < operation.invoked) {
            highest = highest.filter(|&(highest, _)| highest >= seen).or(Some((seen, earlier)));
        }
        let (Some(own), is_write) = (revision(operation), operation.op != Op::Revision) else { continue };
        if let Some((seen, earlier)) = highest.filter(|&(seen, _)| own < seen) {
            return violated(
                REVISION_ORDER,
                format!("the revision went back from {seen} to {own}"),
                &[earlier, operation],
            );
        }
        let same = highest.filter(|&(seen, _)| own == seen).map(|(_, earlier)| earlier);
        if let Some(other) = is_write.then(|| writes.insert(own, operation).or(same)).flatten() {
            return violated(
                REVISION_ORDER,
                format!("a write got revision {own}, which was taken"),
                &[other, operation],
            );
        }
    }
    Ok(())
}

fn watch_order(&(watch, from, events): &Watch<'_>) -> Checked {
    let least = std::iter::once(from).chain(events.iter().map(|event| event.0.saturating_add(1)));
    events.iter().zip(least).find(|(event, least)| event.0 < *least).map_or(Ok(()), |(event, least)| {
        violated(
            WATCH_ORDER,
            format!("a watch delivered revision {}, where at least {least} was due", event.0),
            &[watch],
        )
    })
}

/// What is known about the writes of one value to one key, or about the deletions of the key.
#[derive(Default)]
struct Writes<'a> {
    /// Number of revisions that have this change.
    revisions: usize,
    /// Number of requests that may have made it.
    requests: usize,
    /// The first request of unknown outcome.
    unknown: Option<&'a Entry>,
    /// The first acknowledged request of each revision.
    acknowledged: BTreeMap<u64, &'a Entry>,
}

type WritesByChange<'a> = BTreeMap<(Key, Option<u64>), Writes<'a>>;

fn writes<'a>(history: &'a [Entry], known: &Known<'_>) -> WritesByChange<'a> {
    let mut writes = WritesByChange::new();
    for ((_, key, value), _) in known.values() {
        writes.entry((*key, *value)).or_default().revisions += 1;
    }
    for operation in history {
        let same = match operation.op {
            Op::Put(key, value) => writes.entry((key, Some(value))).or_default(),
            Op::Delete(key) => writes.entry((key, None)).or_default(),
            Op::Revision | Op::Compact(_) | Op::Watch(_) => continue,
        };
        match (revision(operation), &operation.outcome) {
            (Some(revision), _) => _ = same.acknowledged.entry(revision).or_insert(operation),
            (None, Outcome::Unknown) => _ = same.unknown.get_or_insert(operation),
            (None, _) => continue,
        }
        same.requests += 1;
    }
    writes
}

fn integrity(&(watch, _, events): &Watch<'_>, known: &Known<'_>, writes: &WritesByChange<'_>) -> Checked {
    events.iter().try_for_each(|&(revision, key, value)| {
        let op = value.map_or(Op::Delete(key), |value| Op::Put(key, value));
        let what = |why: &str| format!("a watch delivered `{op}` at revision {revision}, {why}");
        let (change, other) = known[&revision];
        if change != (revision, key, value) {
            return violated(WATCH_INTEGRITY, what("which is that of another write"), &[other, watch]);
        }
        let same = &writes[&(key, value)];
        if !same.acknowledged.get(&revision).into_iter().chain(&same.unknown).any(|write| may_precede(write, watch)) {
            return violated(WATCH_INTEGRITY, what("but no such write can have it"), &[watch]);
        }
        if same.revisions > same.requests {
            return violated(WATCH_INTEGRITY, what("which has more revisions than requests"), &[watch]);
        }
        Ok(())
    })
}

fn completeness(&(watch, from, events): &Watch<'_>, known: &Known<'_>) -> Checked {
    let mut delivered: Vec<u64> = events.iter().map(|event| event.0).collect();
    delivered.sort_unstable();
    let last = delivered.last().map_or(from, |&last| last.max(from));
    let skipped = known.range(from..last).find(|(revision, _)| delivered.binary_search(revision).is_err());
    skipped.map_or(Ok(()), |(revision, (_, other))| {
        violated(
            WATCH_COMPLETENESS,
            format!("a watch from revision {from} skipped revision {revision}"),
            &[other, watch],
        )
    })
}

#[cfg(test)]
mod tests {
    use super::check;
    use crate::workload::checking::testing::judge;

    fn after_writes(last: &str) -> String {
        judge(check, &["1 put k1 7 → 2", "2 delete k1 → 3", "3 put k2 8 → unknown", "4 put k1 9 → 5", last])
    }

    fn watch(events: &str) -> String {
        after_writes(&format!(r#"5 watch 2 → {{"from":3,"events":[{events}]}}"#))
    }

    #[test]
    fn revisions_never_go_back_and_are_not_reused() {
        assert_eq!(after_writes("5 revision → 5"), "pass");
        assert_eq!(after_writes("5 delete k3 → null"), "pass");
        for wrong in ["5 revision → 4", "5 put k2 1 → 5", "5 delete k1 → 4"] {
            assert_eq!(after_writes(wrong), "invariant/revision-order [4, 5]", "{wrong}");
        }
    }

    #[test]
    fn a_watch_delivers_a_gapless_prefix_of_the_writes() {
        for right in [r#"[3,"k1",null]"#, r#"[3,"k1",null],[5,"k1",9]"#, r#"[3,"k1",null],[4,"k2",8],[5,"k1",9]"#] {
            assert_eq!(watch(right), "pass", "{right}");
        }
        for (wrong, expected) in [
            (r#"[2,"k1",7],[3,"k1",null]"#, "watch-order [5]"),
            (r#"[3,"k1",null],[3,"k1",null]"#, "watch-order [5]"),
            (r#"[3,"k1",7]"#, "watch-integrity [2, 5]"),
            (r#"[3,"k1",null],[4,"k2",6]"#, "watch-integrity [5]"),
            (r#"[3,"k1",null],[4,"k1",7]"#, "watch-integrity [5]"),
            (r#"[3,"k1",null],[4,"k2",8],[5,"k1",9],[6,"k2",8]"#, "watch-integrity [5]"),
            (r#"[5,"k1",9]"#, "watch-completeness [2, 5]"),
        ] {
            assert_eq!(watch(wrong), format!("invariant/{expected}"), "{wrong}");
        }
        assert_eq!(watch(""), "inconclusive: nothing was checked: no watch has delivered an event");
    }
}

//! The checks of `kafka`. Polls may lag by any amount, and offsets may have gaps.

use std::collections::BTreeMap;

use shaketable_sim::base::id::Key;
use shaketable_sim::check::call::{Call, Unwritten};
use shaketable_sim::check::invariant::Property;
use shaketable_sim::check::log::{self, Kind};
use shaketable_sim::spec::history::Outcome;

use super::{Checked, Entry, Rules, may_precede, require, result, violated};
use crate::workload::maelstrom::operations::{Op, Ret};

pub(in crate::workload::maelstrom) const LOG_CONSISTENCY: Property = Property {
    name: "log-consistency",
    doc: "each offset holds one message that was sent, each message has only one offset, and a poll returns the \
        records from its offset on, in order and without skipping any",
};

pub(in crate::workload::maelstrom) const SEND_ORDER: Property =
    Property { name: "send-order", doc: "the sends of one client to one log at one node get increasing offsets" };

pub(in crate::workload::maelstrom) const COMMITTED_OFFSETS: Property = Property {
    name: "committed-offsets",
    doc: "a consumer that resumes at a listed offset skips no record beyond the highest commit",
};

/// The first operation that observed each offset of each log.
type Observers<'h> = BTreeMap<(Key, u64), &'h Entry>;

/// Returns the offsets and messages that an operation observed in each log.
fn batches(operation: &Entry) -> Vec<(Key, Vec<(u64, u64)>)> {
    match (&operation.op, result(operation)) {
        (&Op::Send(key, message), Some(&Ret::Offset(offset))) => vec![(key, vec![(offset, message)])],
        (_, Some(Ret::Records(logs))) => logs.clone().into_iter().collect(),
        _ => Vec::new(),
    }
}

/// Returns the first known record of a log from one offset up to, but without, another.
fn first_between<'h>(observers: &Observers<'h>, key: Key, from: u64, to: u64) -> Option<(u64, &'h Entry)> {
    let (&(log, offset), &observer) = observers.range((key, from)..).next()?;
    (log == key && offset < to).then_some((offset, observer))
}

pub(in crate::workload::maelstrom) fn kafka(history: &[Entry], rules: &Rules) -> Checked {
    let mut observers = Observers::new();
    for operation in history {
        for (key, records) in batches(operation) {
            for (offset, _) in records {
                observers.entry((key, offset)).or_insert(operation);
            }
        }
    }
    rules.check(LOG_CONSISTENCY, || records(history).and_then(|()| poll_starts(history, &observers)))?;
    rules.check(SEND_ORDER, || send_order(history))?;
    rules.check(COMMITTED_OFFSETS, || committed_offsets(history, &observers))?;
    let has_records =
        |poll| matches!(result(poll), Some(Ret::Records(logs)) if logs.values().any(|log| !log.is_empty()));
    rules.check(LOG_CONSISTENCY, || require(history.iter().any(has_records), "no poll returned a message"))
}

fn records(history: &[Entry]) -> Checked {
    let call = |operation: &Entry| {
        let mut action = log::Action::default();
        if let Op::Send(key, message) = operation.op {
            action.sends.push((key.index() as u32, message));
        }
        action.batches.extend(batches(operation).into_iter().map(|(key, records)| (key.index() as u32, records)));
        Call::of(operation, action)
    };
    let Err(found) = log::check(&history.iter().map(call).collect::<Vec<_>>()) else { return Ok(()) };
    let place = |record: &log::Record| format!("offset {} of {}", record.offset, Key::at(record.log as usize));
    let (what, others) = match found.kind {
        Kind::Conflict(record) => {
            (format!("observed another message than {} at {}", record.message, place(&record)), vec![record.observer])
        }
        Kind::Unsent(message, Unwritten::Never) => {
            (format!("observed {message} in a log that it was never sent to"), vec![])
        }
        Kind::Unsent(message, Unwritten::Failed(send)) => {
            (format!("observed {message}, whose send failed"), vec![send])
        }
        Kind::Unsent(message, Unwritten::Later(send)) => (format!("observed {message} before it was sent"), vec![send]),
        Kind::Duplicate(message, observers) => (format!("observed {message} at a further offset"), observers),
        Kind::OutOfOrder(offset) | Kind::Rewound(offset, _) => {
            (format!("got offsets that do not increase after {offset}"), vec![])
        }
        Kind::Skipped(record) | Kind::SkippedSince(record, _) => {
            (format!("skipped {}", place(&record)), vec![record.observer])
        }
    };
    let about: Vec<&Entry> = others.into_iter().chain([found.call]).map(|index| &history[index]).collect();
    violated(LOG_CONSISTENCY, format!("{} {what}", history[found.call].id), &about)
}

/// Checks that each poll starts with the first record from the requested offset on.
fn poll_starts(history: &[Entry], observers: &Observers<'_>) -> Checked {
    for poll in history {
        let (Op::Poll(offsets), Some(Ret::Records(logs))) = (&poll.op, result(poll)) else { continue };
        for (&key, &from) in offsets {
            let Some(&(first, _)) = logs.get(&key).and_then(|records| records.first()) else { continue };
            if first < from {
                let what = format!("{} polled {key} from offset {from}, and got offset {first}", poll.id);
                return violated(LOG_CONSISTENCY, what, &[poll]);
            }
            if let Some((offset, observer)) = first_between(observers, key, from, first) {
                return violated(
                    LOG_CONSISTENCY,
                    format!("{} skipped offset {offset} of {key}", poll.id),
                    &[observer, poll],
                );
            }
        }
    }
    Ok(())
}

fn send_order(history: &[Entry]) -> Checked {
    let mut latest = BTreeMap::new();
    for send in history {
        if let (&Op::Send(key, _), Some(&Ret::Offset(offset))) = (&send.op, result(send))
            && let Some((before, earlier)) = latest.insert((send.id.client, send.node, key), (offset, send))
            && offset <= before
        {
            let what = format!("{} got offset {offset} of {key} after offset {before}", send.id.client);
            return violated(SEND_ORDER, what, &[earlier, send]);
        }
    }
    Ok(())
}

fn committed_offsets(history: &[Entry], observers: &Observers<'_>) -> Checked {
    // For each log: its commits in the order of invocation, each with the highest offset so far.
    let mut commits: BTreeMap<Key, Vec<(&Entry, u64)>> = BTreeMap::new();
    for commit in history.iter().filter(|commit| commit.outcome != Outcome::Failed) {
        let Op::Commit(offsets) = &commit.op else { continue };
        for (&key, &offset) in offsets {
            let earlier = commits.entry(key).or_default();
            earlier.push((commit, earlier.last().map_or(offset, |&(_, highest)| highest.max(offset))));
        }
    }
    for list in history {
        let Some(Ret::Offsets(listed)) = result(list) else { continue };
        for (&key, &listed) in listed {
            let commits = commits.get(&key).map_or(&[][..], Vec::as_slice);
            let in_time = &commits[..commits.partition_point(|(commit, _)| may_precede(commit, list))];
            let unprocessed = in_time.last().map_or(0, |(_, highest)| highest.saturating_add(1));
            if let Some((offset, observer)) = first_between(observers, key, unprocessed, listed) {
                let what =
                    format!("{} lists offset {listed} of {key}, but no commit has reached offset {offset}", list.node);
                return violated(COMMITTED_OFFSETS, what, &[observer, list]);
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::testing::judge;
    use super::*;

    const SENDS: [&str; 4] =
        ["1 send k1 10 → offset 1", "2 send k1 30 → offset 3", "3 send k1 40 → offset 4", "4 send k1 50 → failed"];

    fn after_sends(lines: &[&str]) -> String {
        judge(kafka, &[&SENDS, lines].concat())
    }

    fn poll(from: u64, records: &str) -> String {
        format!(r#"5 poll k1 {from} → records {{"k1":[{records}]}}"#)
    }

    #[test]
    fn polls_may_lag_and_offsets_may_have_gaps() {
        assert_eq!(after_sends(&[&poll(0, "[1,10],[3,30]"), &poll(2, "[3,30]"), &poll(4, "")]), "pass");
        assert_eq!(after_sends(&[&poll(0, "")]), "inconclusive: nothing was checked: no poll returned a message");
    }

    #[test]
    fn each_wrong_poll_is_found() {
        for (from, records, about) in [
            (0, "[1,10],[4,40]", "[2, 5]"),
            (2, "[4,40]", "[2, 5]"),
            (3, "[1,10],[3,30]", "[5]"),
            (3, "[3,40]", "[2, 5]"),
            (5, "[5,50]", "[4, 5]"),
            (5, "[5,40]", "[3, 5]"),
            (5, "[5,60]", "[5]"),
            (3, "[4,40],[3,30]", "[5]"),
        ] {
            assert_eq!(after_sends(&[&poll(from, records)]), format!("invariant/log-consistency {about}"), "{records}");
        }
    }

    #[test]
    fn the_offsets_of_sends_increase() {
        assert_eq!(after_sends(&["5 send k2 20 → offset 2", &poll(0, "[1,10]")]), "pass");
        assert_eq!(after_sends(&["5 send k1 20 → offset 2"]), "invariant/send-order [3, 5]");
    }

    #[test]
    fn a_listed_offset_skips_no_uncommitted_record() {
        let listed = |outcome: &str, offset: u64| {
            let list = format!(r#"7 list-committed k1 → offsets {{"k1":{offset}}}"#);
            after_sends(&[&poll(0, "[1,10]"), &format!("6 commit k1 1 → {outcome}"), &list])
        };
        assert_eq!([listed("ok", 0), listed("ok", 1), listed("unknown", 3), listed("failed", 1)], ["pass"; 4]);
        assert_eq!(listed("ok", 4), "invariant/committed-offsets [2, 7]");
        assert_eq!(listed("failed", 2), "invariant/committed-offsets [1, 7]");
    }
}

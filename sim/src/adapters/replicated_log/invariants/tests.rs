use super::LogEvent::{Applied, Committed, Removed, Restored, Started, Synced, Written};
use super::*;

const fn entry(term: u64, command: u64) -> Entry {
    Entry { term, command }
}

/// Returns a cluster in which n1 has applied entries 1 and 2 of term 1. `logs` says how many of
/// them each node has on its disk.
fn cluster(log_matching: bool, logs: &[u64]) -> LogInvariants {
    let mut all = LogInvariants::of(logs.len(), log_matching);
    for (node, &last) in logs.iter().enumerate() {
        (1..=last).for_each(|index| store(&mut all, node, index, entry(1, index)));
    }
    assert_eq!(event(&mut all, 0, &[Applied(1, entry(1, 1)), Applied(2, entry(1, 2))]), None);
    all
}

/// Returns the violation of an event as text, if there is one.
fn event(all: &mut LogInvariants, node: usize, events: &[LogEvent]) -> Option<String> {
    let violation = all.check_event(NodeId::at(node), events).err()?;
    Some(format!("{}: {}", violation.property, violation.story.lines().next()?))
}

/// Writes an entry and syncs it.
fn store(all: &mut LogInvariants, node: usize, index: u64, entry: Entry) {
    let synced = Synced(all.nodes[node].events + 1);
    assert_eq!(event(all, node, &[Written(index, entry), synced]), None);
}

#[test]
fn an_applied_entry_may_be_removed_only_while_a_majority_has_it() {
    let mut all = cluster(true, &[2, 2, 2]);
    assert_eq!(event(&mut all, 2, &[Removed(1)]), None);
    assert_eq!(
        event(&mut all, 1, &[Removed(1)]).as_deref(),
        Some("no-retreat: n2 removes entry 1 of term 1, which n1 applied: it remains on 1 of 3 nodes")
    );
    assert!(event(&mut cluster(true, &[2, 2, 2, 0]), 2, &[Removed(1)]).is_some(), "half of the nodes are no majority");
}

#[test]
fn every_removed_entry_needs_a_majority() {
    let story = event(&mut cluster(true, &[2, 2, 1]), 1, &[Removed(1)]).unwrap();
    assert!(story.contains("n2 removes entry 2 "), "{story}");
}

#[test]
fn replicas_are_identified_by_term_with_log_matching_and_by_command_without() {
    for (log_matching, other, is_replica) in
        [(true, entry(7, 2), false), (true, entry(1, 9), true), (false, entry(7, 2), true), (false, entry(1, 9), false)]
    {
        let mut all = cluster(log_matching, &[2, 2, 1]);
        store(&mut all, 2, 2, other);
        assert_eq!(event(&mut all.clone(), 1, &[Removed(2)]).is_none(), is_replica, "{log_matching} {other:?}");
        assert_eq!(event(&mut all, 2, &[Removed(2)]), None);
    }
}

#[test]
fn a_snapshot_is_a_replica_of_its_entries_unless_a_crash_has_lost_it() {
    let started = Started { first: 1, last: 0 };
    for (events, allowed) in [
        (&[Restored(2)][..], true),
        (&[Restored(1)], false),
        (&[Restored(2), started, Restored(2)], true),
        (&[Restored(2), started, Restored(0)], false),
    ] {
        let mut all = cluster(true, &[2, 2, 0]);
        for &one in events {
            assert_eq!(event(&mut all, 2, &[one]), None);
            all.nodes[2].applied = 0; // As after a crash.
        }
        assert_eq!(event(&mut all, 1, &[Removed(1)]).is_none(), allowed, "{events:?}");
    }
}

#[test]
fn a_log_is_checked_when_the_event_is_over() {
    for (log_matching, new, allowed) in [
        (true, entry(1, 2), true),
        (true, entry(5, 2), false),
        (true, entry(1, 9), false),
        (false, entry(1, 2), true),
        (false, entry(5, 2), true),
        (false, entry(0, 2), true),
        (false, entry(1, 9), false),
    ] {
        let mut all = cluster(log_matching, &[2, 2, 0]);
        let violation = event(&mut all, 1, &[Removed(1), Written(1, entry(1, 1)), Written(2, new)]);
        assert_eq!(violation.is_none(), allowed, "{log_matching} {new:?}: {violation:?}");
        assert_eq!(all.has_majority(2, entry(1, 2)), allowed, "a rewritten entry stays durable");
    }
    assert_eq!(event(&mut cluster(false, &[2, 2, 0]), 1, &[Removed(1), Restored(2)]), None);
}

#[test]
fn a_sync_covers_an_entry_that_is_rewritten_while_it_runs() {
    for (command, durable) in [(3, true), (9, false)] {
        let mut all = cluster(false, &[2, 2, 0]);
        event(&mut all, 1, &[Written(3, entry(1, 3))]);
        let synced = Synced(all.nodes[1].events);
        event(&mut all, 1, &[Removed(3), Written(3, entry(2, command))]);
        event(&mut all, 1, &[synced]);
        assert_eq!(all.nodes[1].log.durable(3).is_some(), durable);
    }
}

#[test]
fn a_rewrite_that_a_crash_cuts_short_is_a_removal_unless_the_disk_has_lied() {
    let recovered = [Started { first: 1, last: 1 }, Written(1, entry(1, 1))];
    let mut all = cluster(false, &[2, 2, 0]);
    assert_eq!(event(&mut all.clone(), 1, &recovered), None, "without a rewrite, the disk is at fault");
    assert_eq!(event(&mut all, 1, &[Removed(2), Written(2, entry(1, 2))]), None);
    let story = event(&mut all.clone(), 1, &recovered).unwrap();
    assert!(story.starts_with("no-retreat: n2 crashed while rewriting its log and lost entry 2,"), "{story}");
    all.nodes[1].lies = true;
    assert_eq!(event(&mut all, 1, &recovered), None);
    assert_eq!(all.lost, [(NodeId::at(1), 2..=2)]);
}

#[test]
fn a_reported_commit_index_needs_a_majority_and_protects_its_entries() {
    let mut all = cluster(false, &[2, 2, 0]);
    store(&mut all, 0, 3, entry(0, 3));
    store(&mut all, 1, 3, entry(0, 9));
    assert_eq!(
        event(&mut all.clone(), 0, &[Committed(u64::MAX)]).unwrap(),
        format!("quorum: n1 reports commit index {}, but entry 3 is durable on n2 of 3 nodes", u64::MAX)
    );
    event(&mut all, 1, &[Removed(3)]);
    store(&mut all, 1, 3, entry(0, 3));
    assert_eq!(event(&mut all, 2, &[Committed(3)]), None, "a node need not have the entries itself");
    assert_eq!(
        event(&mut all.clone(), 1, &[Removed(3)]).unwrap(),
        "no-retreat: n2 removes entry 3, which n3 committed: it remains on 1 of 3 nodes"
    );
    assert_eq!(event(&mut all, 2, &[Committed(2)]).unwrap(), "no-retreat: n3 lowers its commit index from 3 to 2");
}

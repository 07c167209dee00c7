use std::cell::Cell as Counter;

use super::*;

const NODE: NodeId = NodeId::at(0);

/// Shows data in an event, after which the disk has these written and durable positions.
fn record(recorder: &mut DataRecorder, event: u64, disk: (u64, u64), show: impl Fn(&mut View<'_>)) -> Vec<Update> {
    let disk = DiskPosition { written: disk.0, durable: disk.1 };
    recorder.record((NODE, event, None), disk, "epoch", &show)
}

fn log(terms: &[u64]) -> impl Fn(&mut View<'_>) {
    move |view| view.log("index", 1..=terms.len() as u64, 0, |index| Some(Cell::new(terms[index as usize - 1], "")))
}

fn entry(index: u64, term: u64) -> Update {
    Update::Entry("index".to_owned(), index, Some(Cell::new(term, "")))
}

fn bounds(last: u64) -> Update {
    Update::Bounds("index".to_owned(), 1, last, 0)
}

fn key(name: &str, epoch: Option<u64>) -> Update {
    Update::Key("key".to_owned(), name.to_owned(), epoch.map(|epoch| Cell::new(epoch, "")))
}

#[test]
fn only_the_changed_suffix_of_a_log_is_recorded() {
    let recorder = &mut DataRecorder::default();
    assert_eq!(record(recorder, 1, (1, 0), log(&[1, 1])), [bounds(2), entry(1, 1), entry(2, 1)]);
    assert_eq!(record(recorder, 2, (1, 0), log(&[1, 1])), []);
    assert_eq!(record(recorder, 3, (2, 0), log(&[1, 2, 2])), [bounds(3), entry(2, 2), entry(3, 2)]);
    assert_eq!(record(recorder, 4, (3, 0), log(&[1])), [bounds(1)]);
    assert_eq!(record(recorder, 5, (4, 0), log(&[1, 2])), [bounds(2), entry(2, 2)], "a removed entry returns");
}

#[test]
fn an_event_reads_one_entry_of_an_unchanged_log() {
    let (recorder, reads) = (&mut DataRecorder::default(), Counter::new(0));
    let read = |_| {
        reads.set(reads.get() + 1);
        Some(Cell::new(1, ""))
    };
    for event in 1..=10 {
        record(recorder, event, (0, 0), |view| view.log("index", 1..=1_000, 0, read));
    }
    assert_eq!(reads.get(), 1_000 + 9);
}

/// A log of 1,000 entries, none of them committed. A revision changes the term of index 7.
struct Revised {
    revision: u64,
    reads: Counter<u64>,
}

impl crate::facts::log::Log for Revised {
    fn indexes(&self) -> RangeInclusive<u64> {
        1..=1_000
    }

    fn entry(&self, _: u64) -> Option<crate::facts::log::Entry<'_>> {
        None
    }

    fn changes_since(&self, revision: u64) -> (u64, RangeInclusive<u64>) {
        assert!(revision <= self.revision, "a revision from before the restart");
        (self.revision, 7..=if revision < self.revision { 7 } else { 0 })
    }

    fn cell(&self, index: u64) -> Option<Cell> {
        self.reads.set(self.reads.get() + 1);
        Some(Cell::new(if index == 7 { self.revision } else { 0 }, ""))
    }
}

#[test]
fn an_event_reads_only_the_changed_entries_of_a_declared_log() {
    let show = |recorder: &mut DataRecorder, revision| {
        let log = Revised { revision, reads: Counter::new(0) };
        (recorder.shown(NODE, &|view| view.declared_log(&log, Default::default())), log.reads.get())
    };
    let recorder = &mut DataRecorder::default();
    show(recorder, 0);
    record(recorder, 1, (0, 0), |_| ());
    assert_eq!(show(recorder, 0), (vec![], 0));
    assert_eq!(show(recorder, 1), (vec![entry(7, 1)], 2));
    recorder.crashed(NODE);
    assert_eq!(show(recorder, 0).0, [entry(7, 0)]);
}

#[test]
fn a_restart_compares_the_whole_log_and_removes_the_keys_that_are_gone() {
    let recorder = &mut DataRecorder::default();
    record(recorder, 1, (0, 0), |view| {
        log(&[1, 1, 1])(view);
        ["a", "b"].into_iter().for_each(|name| view.key("key", name, Some(Cell::new(1, ""))));
    });
    recorder.crashed(NODE);
    let updates = record(recorder, 2, (0, 0), |view| {
        log(&[2, 1, 1])(view);
        view.key("key", "b", Some(Cell::new(1, "")));
    });
    assert_eq!(updates, [entry(1, 2), key("a", None), Update::Synced(2)]);
}

#[test]
fn a_table_loses_the_rows_that_it_omits() {
    let recorder = &mut DataRecorder::default();
    record(recorder, 1, (0, 0), |view| view.table("key", [("a", Cell::new(1, "")), ("b", Cell::new(1, ""))]));
    let updates = record(recorder, 2, (1, 0), |view| view.table("key", [("b", Cell::new(2, ""))]));
    assert_eq!(updates, [key("b", Some(2)), key("a", None)]);
}

#[test]
fn a_change_is_synced_with_its_own_write_or_else_with_the_next() {
    let recorder = &mut DataRecorder::default();
    let durable = |durable| DiskPosition { written: 2, durable };
    record(recorder, 1, (0, 0), log(&[]));
    record(recorder, 2, (1, 0), log(&[1]));
    record(recorder, 3, (1, 0), log(&[1, 1]));
    assert_eq!(recorder.synced((NODE, 4), durable(0)), None);
    assert_eq!(recorder.synced((NODE, 4), durable(1)), Some(Update::Synced(2)), "event 3 wrote nothing");
    assert_eq!(recorder.synced((NODE, 4), durable(2)), Some(Update::Synced(3)));
}

#[test]
fn a_change_that_has_waited_for_a_sync_is_durable() {
    let (recorder, disk) = (&mut DataRecorder::default(), DiskPosition { written: 1, durable: 1 });
    record(recorder, 1, (0, 0), log(&[]));
    record(recorder, 2, (1, 0), log(&[]));
    recorder.synced((NODE, 3), disk);
    let updates = recorder.record((NODE, 4, Some(3)), disk, "epoch", &log(&[1]));
    assert_eq!(updates.last(), Some(&Update::Synced(4)));
    let updates = recorder.record((NODE, 5, Some(4)), disk, "epoch", &log(&[1, 1]));
    assert_eq!(updates.last(), Some(&entry(2, 1)));

    let disk = DiskPosition { written: 2, durable: 2 };
    record(recorder, 6, (2, 1), log(&[1, 1, 1]));
    recorder.synced((NODE, 7), disk);
    let updates = recorder.record((NODE, 8, Some(7)), disk, "epoch", &log(&[1, 1, 1, 1]));
    assert_eq!(updates.last(), Some(&entry(4, 1)), "the write belongs to the change of event 6");
}

#[test]
fn restored_data_is_durable_although_the_restart_writes() {
    let recorder = &mut DataRecorder::default();
    record(recorder, 1, (1, 0), log(&[2]));
    recorder.crashed(NODE);
    assert_eq!(record(recorder, 2, (2, 1), log(&[1])), [entry(1, 1), Update::Synced(2)]);
}

#[test]
fn a_list_is_read_once_in_each_incarnation() {
    let recorder = &mut DataRecorder::default();
    record(recorder, 1, (0, 0), |view| assert_eq!(view.unseen(&[1, 2]), [1, 2]));
    record(recorder, 2, (0, 0), |view| assert_eq!(view.unseen(&[1, 2, 3]), [3]));
    recorder.crashed(NODE);
    record(recorder, 3, (0, 0), |view| assert_eq!(view.unseen(&[1]), [1]));
}

#[test]
fn a_ring_and_the_placement_of_a_key_are_recorded_once() {
    let recorder = &mut DataRecorder::default();
    let show = |version: u64, epoch: u64| {
        move |view: &mut View<'_>| {
            view.key("key", "a", Some(Cell::new(epoch, "")));
            view.ring(&version, || Ring::new(version, "n1", [(1 << 63, NODE)]), |_| Some((1 << 62, vec![NODE])));
        }
    };
    let ring = |version: &str| {
        Update::NewRing(Ring { version: version.into(), members: "n1".into(), tokens: vec![(1 << 15, "n1".into())] })
    };
    let placed = |ring| Update::Placement(ring, "a".to_owned(), 1 << 14, vec!["n1".to_owned()]);
    assert_eq!(record(recorder, 1, (1, 0), show(7, 1)), [key("a", Some(1)), ring("7"), placed(0), Update::Ring(0)]);
    assert_eq!(record(recorder, 2, (2, 0), show(7, 2)), [key("a", Some(2))]);
    assert_eq!(record(recorder, 3, (3, 0), show(8, 2)), [ring("8"), placed(1), Update::Ring(1)]);
    assert_eq!(record(recorder, 4, (4, 0), show(7, 2)), [Update::Ring(0)]);
}

#[test]
fn long_values_stay_distinct() {
    let cell = |last: char| Cell::new(0, format!("{}{last}", "é".repeat(500)));
    assert_ne!(cell('a'), cell('b'));
    assert!(cell('a').value.chars().count() < MAX_VALUE + 10);
}

#[test]
fn a_vote_is_recorded_when_it_or_its_epoch_changes() {
    let recorder = &mut DataRecorder::default();
    let vote = |epoch| Update::Vote(Some(Cell::new(epoch, "").version(NODE)));
    assert_eq!(record(recorder, 1, (0, 0), |view| view.vote(0, None)), []);
    assert_eq!(record(recorder, 2, (1, 0), |view| view.vote(1, Some(NODE))), [vote(1)]);
    assert_eq!(record(recorder, 3, (1, 0), |view| view.vote(1, Some(NODE))), []);
    assert_eq!(record(recorder, 4, (2, 0), |view| view.vote(2, Some(NODE))), [vote(2)]);
    assert_eq!(record(recorder, 5, (3, 0), |view| view.vote(3, None)), [Update::Vote(None)]);
    assert_eq!(record(recorder, 6, (3, 0), |view| view.group("group 1", |view| view.vote(3, Some(NODE)))), []);
}

use super::Stored::{Damaged, Intact};
use super::*;
use crate::base::rng::Seed;

fn disk(durable: &[RecordId], volatile: &[RecordId]) -> Disk {
    let mut disk = Disk::new();
    durable.iter().for_each(|&record| disk.append(record));
    disk.sync_now();
    volatile.iter().for_each(|&record| disk.append(record));
    disk
}

fn one_file(_: &RecordId) -> &'static str {
    "journal"
}

fn after_crash(mut disk: Disk, keep: DiskAfterCrash) -> Vec<Stored<RecordId>> {
    disk.crash(keep, &one_file);
    disk.recover()
}

#[test]
fn a_crash_keeps_what_is_durable_and_the_oldest_part_of_the_rest() {
    let some = || disk(&[1, 2], &[3, 4]);
    let keep = |percent, torn| DiskAfterCrash::Share(Ppm::percent(percent), torn);
    assert_eq!(after_crash(some(), keep(0, false)), [Intact(1), Intact(2)]);
    assert_eq!(after_crash(some(), keep(50, false)), [Intact(1), Intact(2), Intact(3)]);
    assert_eq!(after_crash(some(), keep(50, true)), [Intact(1), Intact(2), Intact(3), Damaged]);
    assert_eq!(after_crash(some(), keep(100, true)), [Intact(1), Intact(2), Intact(3), Intact(4)]);
    assert_eq!(after_crash(some(), DiskAfterCrash::Nothing), []);
}

#[test]
fn a_disk_is_new_until_something_is_durable_on_it_or_it_is_lost() {
    let fresh_after = |keep| {
        let mut disk = disk(&[], &[1]);
        disk.crash(keep, &one_file);
        disk.is_fresh()
    };
    assert!(fresh_after(DiskAfterCrash::Share(Ppm::ZERO, false)));
    assert!(!fresh_after(DiskAfterCrash::Share(Ppm::ONE, false)));
    assert!(fresh_after(DiskAfterCrash::Share(Ppm::ZERO, true)), "a torn write is none");
    assert!(!fresh_after(DiskAfterCrash::Nothing));
}

#[test]
fn what_a_dead_process_has_not_synced_can_be_read_and_is_lost_with_the_power() {
    let mut killed = disk(&[1], &[2, 3]);
    killed.crash(DiskAfterCrash::Share(Ppm::ONE, false), &one_file);
    assert_eq!(killed.recover(), [Intact(1), Intact(2), Intact(3)]);
    let mut unplugged = killed.clone();
    let lost = unplugged.crash(DiskAfterCrash::Share(Ppm::ZERO, false), &one_file);
    assert_eq!((unplugged.recover(), lost.unsynced.len()), (vec![Intact(1)], 2));
    // The next process has to sync what it relies on.
    killed.request_sync();
    assert!(killed.begin_sync());
    killed.end_sync();
    killed.crash(DiskAfterCrash::Share(Ppm::ZERO, false), &one_file);
    assert_eq!(killed.recover(), [Intact(1), Intact(2), Intact(3)]);
}

#[test]
fn replacing_the_journal_is_atomic() {
    for (percent, expected) in [(0, vec![Intact(1)]), (50, vec![Intact(1)]), (100, vec![Intact(7), Intact(8)])] {
        for torn in [false, true] {
            let mut disk = disk(&[1], &[]);
            disk.replace(7..9);
            disk.crash(DiskAfterCrash::Share(Ppm::percent(percent), torn), &one_file);
            assert_eq!(disk.recover(), expected, "{percent}% kept");
        }
    }
}

#[test]
fn a_sync_covers_what_was_written_before_it_began() {
    let mut disk = disk(&[], &[1]);
    assert!(!disk.begin_sync(), "nobody wants one");
    disk.request_sync();
    disk.wait();
    assert!(disk.begin_sync());
    disk.append(2);
    disk.request_sync();
    disk.wait();
    assert!(!disk.begin_sync(), "one sync at a time");
    assert_eq!(disk.end_sync(), 1);
    assert_eq!(disk.durable, [Intact(1)]);
    assert!(disk.begin_sync(), "the second still waits");
    assert_eq!(disk.end_sync(), 1);
    assert!(disk.is_clean() && !disk.begin_sync());
}

#[test]
fn a_failed_sync_is_not_made_up_for_by_the_next() {
    let mut outcomes = std::collections::BTreeSet::new();
    for seed in 0..50 {
        let mut disk = disk(&[], &[1, 2]);
        disk.request_sync();
        disk.wait();
        assert!(disk.begin_sync());
        disk.append(3);
        disk.fail_sync(&mut Seed(seed).stream("disk"));
        disk.request_sync();
        disk.wait();
        assert!(disk.begin_sync());
        assert_eq!(disk.end_sync(), 1);
        outcomes.insert(format!("{:?}", disk.recover()));
    }
    let expected =
        ["[Damaged, Damaged, Intact(3)]", "[Intact(1), Damaged, Intact(3)]", "[Intact(1), Intact(2), Intact(3)]"];
    assert_eq!(outcomes.into_iter().collect::<Vec<_>>(), expected);
}

#[test]
fn a_crash_after_a_failed_sync_leaves_no_hole() {
    for seed in 0..50 {
        let mut disk = disk(&[1], &[2, 3]);
        disk.request_sync();
        assert!(disk.begin_sync());
        disk.append(4);
        disk.fail_sync(&mut Seed(seed).stream("disk"));
        disk.crash(DiskAfterCrash::Share(Ppm::ONE, false), &one_file);
        let records = disk.recover();
        assert!(records.iter().all(|record| *record != Damaged), "{records:?}");
        assert_eq!(records[0], Intact(1));
    }
}

fn sync(disk: &mut Disk, ends: fn(&mut Disk) -> usize) {
    disk.request_sync();
    assert!(disk.begin_sync());
    ends(disk);
}

#[test]
fn what_an_ignored_sync_covers_is_lost_with_the_power_and_counted() {
    let mut disk = disk(&[1], &[2, 3]);
    sync(&mut disk, Disk::ignore_sync);
    assert!(!disk.begin_sync(), "nobody wants another one");
    disk.append(4);
    let mut honest = disk.clone();
    let lost = disk.crash(DiskAfterCrash::Share(Ppm::ZERO, false), &one_file);
    assert_eq!((lost.unsynced.len(), lost.promised), (3, 2));
    assert_eq!(disk.recover(), [Intact(1)]);
    // The next sync that is not ignored makes up for it.
    sync(&mut honest, Disk::end_sync);
    let lost = honest.crash(DiskAfterCrash::Share(Ppm::ZERO, false), &one_file);
    assert_eq!((lost.unsynced.len(), lost.promised), (0, 0));
    assert_eq!(honest.recover(), [Intact(1), Intact(2), Intact(3), Intact(4)]);
}

#[test]
fn each_file_keeps_the_oldest_part_of_its_own_records() {
    let parity = |record: &RecordId| if record.is_multiple_of(2) { "even" } else { "odd" };
    let mut outcomes = std::collections::BTreeSet::new();
    for percent in 0..100 {
        let mut disk = disk(&[9], &[1, 2, 3, 4]);
        disk.crash(DiskAfterCrash::Files(Ppm::percent(percent)), &parity);
        let kept: Vec<RecordId> = disk
            .recover()
            .into_iter()
            .filter_map(|record| if let Intact(kept) = record { Some(kept) } else { None })
            .collect();
        for (first, second) in [(1, 3), (2, 4)] {
            assert!(kept.contains(&first) || !kept.contains(&second), "{kept:?}");
        }
        assert_eq!(kept[0], 9);
        outcomes.insert(kept);
    }
    assert!(outcomes.contains(&vec![9, 2]) && outcomes.contains(&vec![9, 1, 3]), "{outcomes:?}");
    let mut replaced = disk(&[9], &[1]);
    replaced.replace(7..8);
    replaced.append(8);
    replaced.crash(DiskAfterCrash::Files(Ppm::ZERO), &parity);
    assert_eq!(replaced.recover(), [Intact(9)]);
}

#[test]
fn a_misdirected_write_overwrites_another_record_by_the_newest() {
    let mut disk = disk(&[1, 2, 3], &[4]);
    assert!(disk.misdirect(0, Ppm::percent(50)));
    assert_eq!(disk.recover(), [Intact(1), Intact(3), Intact(3), Intact(4)]);
    assert_eq!(disk.take_damage(), [Damage { fault: 0, index: 1, misdirected: true }]);
    assert_eq!(disk.take_damage(), [], "a node has read it");
}

#[test]
fn a_compaction_removes_damage_before_a_node_reads_it() {
    let mut disk = disk(&[1, 2, 3], &[]);
    assert!(disk.rot(0, Ppm::ZERO) && disk.has_damage());
    disk.replace(4..6);
    let mut unplugged = disk.clone();
    unplugged.crash(DiskAfterCrash::Share(Ppm::ZERO, false), &one_file);
    assert!(!disk.has_damage() && unplugged.has_damage());
    disk.sync_now();
    assert_eq!(disk.take_damage(), []);
}

#[test]
fn a_failed_sync_loses_what_ignored_syncs_have_acknowledged() {
    for seed in 0..20 {
        let mut disk = disk(&[1], &[2, 3]);
        sync(&mut disk, Disk::ignore_sync);
        disk.append(4);
        disk.request_sync();
        assert!(disk.begin_sync());
        disk.fail_sync(&mut Seed(seed).stream("disk"));
        let lost = disk.crash(DiskAfterCrash::Share(Ppm::ONE, false), &one_file);
        assert_eq!(lost.promised, 3_usize.saturating_sub(disk.recover().len()), "seed {seed}");
    }
}

#[test]
fn rot_spares_the_newest_record_unless_told_otherwise() {
    let rotten = |place| {
        let mut disk = disk(&[1, 2, 3], &[4]);
        let changed = disk.rot(0, place);
        (changed, disk.durable)
    };
    assert_eq!(rotten(Ppm::ZERO), (true, vec![Damaged, Intact(2), Intact(3)]));
    assert_eq!(rotten(Ppm::percent(99)), (true, vec![Intact(1), Damaged, Intact(3)]));
    assert_eq!(rotten(Ppm::ONE), (true, vec![Intact(1), Intact(2), Damaged]));
    assert!(!disk(&[], &[1]).rot(0, Ppm::ZERO));
}

#[test]
fn records_stay_referenced_until_their_replacement_is_durable() {
    let mut disk = disk(&[1, 2], &[3]);
    assert!(disk.misdirect(0, Ppm::ZERO));
    disk.replace(4..6);
    assert_eq!(disk.oldest_record(), Some(2));
    disk.sync_now();
    assert_eq!(disk.oldest_record(), Some(4));
    disk.crash(DiskAfterCrash::Nothing, &one_file);
    assert_eq!(disk.oldest_record(), None);
}

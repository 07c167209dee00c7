//! Each test lists all the states that power losses can leave after some operations.

use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Ppm;
use shaketable_sim::faults::DiskAfterCrash::{self, Files, Share};

use super::*;
use crate::FileSystem::{Ext4, Posix};
use crate::model::abi::SECOND;

const ROOT: Id = 1;
const OLD: Id = 2;
const NEW: Id = 3;
const LOSE_ALL: DiskAfterCrash = Share(Ppm::ZERO, false);

fn entry(name: &str) -> Entry {
    (ROOT, name.into())
}

/// Returns a disk with the durable file `a`.
fn disk(file_system: FileSystem, text: &[u8]) -> Disk {
    let (mut disk, mut content) = (Disk::new(file_system, 30 * SECOND, 1 << 20), Content::default());
    disk.insert(ROOT, Inode::new(Kind::Directory, 0o755, ".".into(), content.clone()), None);
    content.write(0, text);
    disk.insert(OLD, Inode::new(Kind::File, 0o644, "a".into(), content), Some(entry("a")));
    disk
}

fn create(disk: &mut Disk, text: &str) {
    disk.create(NEW, Inode::new(Kind::File, 0o644, "b".into(), Content::default()));
    disk.relink("create b".into(), vec![(entry("b"), Some(NEW))], None);
    disk.write(NEW, 0, text.into());
}

fn replace(disk: &mut Disk) {
    disk.relink("rename b to a".into(), vec![(entry("b"), None), (entry("a"), Some(NEW))], Some(OLD));
}

fn sync(disk: &mut Disk, id: Id) {
    disk.sync(&Target::file(id, false, WHOLE_FILE), disk.sequence());
}

/// Shows each file, with runs of one byte shortened to that byte, and `0` for zeros.
fn show(disk: &Disk) -> String {
    let file = |(name, _, inode): (&[u8], Id, &Inode)| {
        let pages = 0..inode.cached.len().div_ceil(PAGE);
        let mut bytes: Vec<u8> = pages.flat_map(|page| inode.cached.page(page).to_vec()).collect();
        bytes.dedup();
        format!("{}={}", String::from_utf8_lossy(name), String::from_utf8_lossy(&bytes).replace('\0', "0"))
    };
    disk.children(ROOT).map(file).collect::<Vec<_>>().join(" ")
}

fn states_after(disk: &Disk, keep: impl Fn(Ppm) -> DiskAfterCrash) -> Vec<String> {
    let state = |seed| {
        let (mut disk, mut rng) = (disk.clone(), Seed(seed).stream("test"));
        disk.lose_power(keep(Ppm::new(rng.below(1_000_000) as u32)), &mut rng);
        show(&disk)
    };
    (0..500).map(state).collect::<BTreeSet<_>>().into_iter().collect()
}

fn states(disk: &Disk) -> Vec<String> {
    states_after(disk, |share| Share(share, true))
}

#[test]
fn a_synced_new_file_needs_a_directory_sync_only_under_posix() {
    let [ext4, mut posix] = [Ext4, Posix].map(|file_system| {
        let mut disk = disk(file_system, b"x");
        create(&mut disk, "y");
        sync(&mut disk, NEW);
        disk
    });
    assert_eq!(states(&ext4), ["a=x b=y"]);
    assert_eq!(states(&posix), ["a=x", "a=x b=y"]);
    sync(&mut posix, ROOT);
    assert_eq!(states(&posix), ["a=x b=y"]);
}

#[test]
fn a_rename_before_the_sync_can_empty_the_file_only_under_posix() {
    for (file_system, expected) in [(Ext4, &["a=y"][..]), (Posix, &["a=", "a=0", "a=y"])] {
        let mut disk = disk(file_system, b"x");
        create(&mut disk, "y");
        replace(&mut disk);
        sync(&mut disk, ROOT);
        assert_eq!(states(&disk), expected);
    }
}

#[test]
fn a_rename_is_atomic_and_not_durable_without_a_directory_sync() {
    for (file_system, expected) in [(Ext4, &["a=x b=y", "a=y"][..]), (Posix, &["a=x", "a=x b=y", "a=y"])] {
        let mut disk = disk(file_system, b"x");
        create(&mut disk, "y");
        sync(&mut disk, NEW);
        replace(&mut disk);
        assert_eq!(states(&disk), expected);
    }
}

#[test]
fn moving_a_file_between_directories_never_loses_it_under_posix() {
    const DIRECTORY: Id = 4;
    fn count_files(disk: &Disk, directory: Id) -> usize {
        let count = |(_, id, _)| if id == OLD { 1 } else { count_files(disk, id) };
        disk.children(directory).map(count).sum()
    }
    let is_kept = |disk: &Disk| {
        (0..100).all(|seed| {
            let mut disk = disk.clone();
            disk.lose_power(Share(Ppm::ZERO, true), &mut Seed(seed).stream("test"));
            count_files(&disk, ROOT) == 1
        })
    };
    let (mut disk, inner) = (disk(Posix, b"x"), (DIRECTORY, b"a".to_vec()));
    disk.insert(DIRECTORY, Inode::new(Kind::Directory, 0o755, "d".into(), Content::default()), None);
    disk.relink("mkdir d".into(), vec![(entry("d"), Some(DIRECTORY))], None);
    disk.relink("rename a to d/a".into(), vec![(entry("a"), None), (inner.clone(), Some(OLD))], None);
    assert!(is_kept(&disk));
    sync(&mut disk, DIRECTORY);
    assert!(is_kept(&disk));
    disk.relink("rename d/a to b".into(), vec![(inner, None), (entry("b"), Some(OLD))], None);
    disk.relink("delete d".into(), vec![(entry("d"), None)], Some(DIRECTORY));
    assert!(is_kept(&disk));
}

#[test]
fn an_append_leaves_a_prefix_on_ext4_and_may_leave_zeros_under_posix() {
    let [ext4, posix] = [Ext4, Posix].map(|file_system| {
        let mut disk = disk(file_system, &[b'x'; 4096]);
        disk.write(OLD, 4096, [[b'y'; 4096], [b'z'; 4096]].concat());
        states_after(&disk, Files)
    });
    assert_eq!(ext4, ["a=x", "a=xy", "a=xyz"]);
    assert_eq!(posix, ["a=x", "a=x0", "a=x0z", "a=xy", "a=xy0", "a=xyz"]);
}

#[test]
fn overwrites_are_torn_by_sector_and_reordered_by_page() {
    let mut disk = disk(Ext4, &[b'x'; 1024]);
    disk.write(OLD, 0, [[b'y'; 512], [b'z'; 512]].concat());
    assert_eq!(states(&disk), ["a=x", "a=xz", "a=yx", "a=yz"]);
    assert_eq!(states_after(&disk, Files), ["a=x", "a=yz"]);
}

#[test]
fn truncating_and_rewriting_can_leave_an_empty_file_until_the_commit_after_the_close() {
    let mut disk = disk(Ext4, b"x");
    disk.resize(OLD, 0);
    disk.write(OLD, 0, b"y".into());
    assert_eq!(states(&disk), ["a=", "a=x", "a=y"]);
    disk.advance(5 * SECOND);
    assert_eq!(states(&disk), ["a=", "a=y"]);
    disk.close(OLD, true);
    disk.advance(10 * SECOND);
    assert_eq!(states(&disk), ["a=y"]);
}

#[test]
fn a_sync_covers_one_file_and_only_the_writes_before_it_began() {
    let mut disk = disk(Ext4, b"x");
    create(&mut disk, "n");
    disk.write(OLD, 1, b"y".into());
    let began = disk.sequence();
    disk.write(OLD, 2, b"z".into());
    disk.sync(&Target::file(OLD, false, WHOLE_FILE), began);
    assert_eq!(states_after(&disk, |_| LOSE_ALL), ["a=xy b="]);
}

#[test]
fn fdatasync_of_an_overwrite_commits_no_directory_operation() {
    let mut disk = disk(Ext4, b"x");
    create(&mut disk, "n");
    disk.write(OLD, 0, b"y".into());
    disk.sync(&Target::file(OLD, true, WHOLE_FILE), disk.sequence());
    assert_eq!(states_after(&disk, |_| LOSE_ALL), ["a=y"]);
}

#[test]
fn the_journal_is_committed_after_5_seconds_and_data_is_written_back_after_30() {
    let mut disk = disk(Ext4, b"x");
    create(&mut disk, "y");
    for (seconds, expected) in [(4, "a=x"), (5, "a=x b="), (29, "a=x b="), (30, "a=x b=y")] {
        disk.advance(seconds * SECOND);
        assert_eq!(states_after(&disk, |_| LOSE_ALL), [expected]);
    }
}

#[test]
fn a_later_sync_does_not_repair_a_failed_one_unless_the_page_is_written_again() {
    let mut disk = disk(Ext4, &[b'x'; 8192]);
    disk.write(OLD, 0, b"y".into());
    disk.fail_sync(&Target::file(OLD, false, WHOLE_FILE), disk.sequence());
    disk.write(OLD, 8191, b"z".into());
    sync(&mut disk, OLD);
    assert_eq!((show(&disk), states(&disk)), ("a=yxz".into(), vec!["a=xz".into()]));
    disk.write(OLD, 1, b"w".into());
    sync(&mut disk, OLD);
    assert_eq!(states(&disk), ["a=ywxz"]);
}

#[test]
fn the_loss_lists_the_operations_and_counts_those_that_were_acknowledged() {
    let mut disk = disk(Ext4, b"x");
    create(&mut disk, "yy");
    disk.ignore_sync(Some(NEW), disk.sequence());
    disk.write(NEW, 2, b"z".into());
    replace(&mut disk);
    let loss = disk.lose_power(LOSE_ALL, &mut Seed(0).stream("test"));
    assert_eq!(loss.operations, ["create b", "2 writes to b: 3 bytes, the first at offset 0", "rename b to a"]);
    assert_eq!((loss.count, loss.promised, loss.torn), (4, 2, false));
}

#[test]
fn a_deleted_file_is_forgotten_once_the_deletion_is_durable() {
    let mut disk = disk(Ext4, b"x");
    disk.relink("unlink a".into(), vec![(entry("a"), None)], None);
    assert_eq!(states(&disk), ["", "a=x"]);
    sync(&mut disk, ROOT);
    assert!(disk.inode(OLD).is_none());
}

#[test]
fn corruption_hits_data_and_not_zeros() {
    let text = [[0; 512], [b'x'; 512], [b'z'; 512]].concat();
    let [mut flipped, mut misdirected] = [(); 2].map(|()| disk(Ext4, &text));
    assert_eq!(flipped.corrupt(|_| 0, false, false).unwrap().1, "a flipped bit in the sector at offset 512 of a");
    misdirected.corrupt(|_| 0, false, true);
    assert_eq!([show(&flipped), show(&misdirected)], ["a=0xyxz", "a=0z"]);
    assert_eq!(disk(Ext4, b"").corrupt(|_| 0, false, false), None);
}

#[test]
fn an_append_survives_only_with_the_directory_operations_before_it() {
    let mut disk = disk(Ext4, &[b'x'; 4096]);
    disk.relink("rename a to b".into(), vec![(entry("a"), None), (entry("b"), Some(OLD))], None);
    disk.write(OLD, 4096, b"y".into());
    assert_eq!(states(&disk), ["a=x", "b=x", "b=xy"]);
}

#[test]
fn a_direct_write_is_volatile_until_the_device_is_flushed() {
    for (file_system, expected) in [(Ext4, &["a=y"][..]), (Posix, &["a=x", "a=y"])] {
        let mut disk = disk(file_system, b"x");
        disk.write_direct(OLD, 0, b"y".into());
        assert_eq!(states(&disk), ["a=x", "a=y"]);
        sync(&mut disk, ROOT);
        assert_eq!(states(&disk), expected);
    }
}

#[test]
fn a_sync_of_a_range_splits_a_write() {
    for file_system in [Ext4, Posix] {
        let mut disk = disk(file_system, &[b'x'; 3 * 4096]);
        disk.write(OLD, 0, vec![b'y'; 3 * 4096]);
        disk.sync(&Target::file(OLD, true, 5000..5001), disk.sequence());
        assert_eq!(states_after(&disk, Files), ["a=xy", "a=xyx", "a=y", "a=yx"]);
    }
}

#[test]
fn the_dirty_limit_writes_back_the_oldest_changes() {
    let mut disk = disk(Ext4, b"x");
    for _ in 0..400 {
        disk.write(OLD, 0, vec![b'y'; 1 << 16]);
        assert!(disk.inodes[&OLD].pending.len() <= 16);
    }
    disk.write(OLD, 0, b"z".into());
    assert_eq!(states(&disk), ["a=y", "a=zy"]);
}

#[test]
fn the_dirty_limit_bounds_deleted_files() {
    let mut disk = disk(Posix, &[b'x'; 1 << 19]);
    for id in NEW..100 {
        disk.create(id, disk.inodes[&OLD].clone());
        disk.relink("create b".into(), vec![(entry("b"), Some(id))], None);
        disk.relink("delete b".into(), vec![(entry("b"), None)], Some(id));
        assert!(disk.inodes.len() <= 10);
    }
}

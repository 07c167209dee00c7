//! Power losses and disk faults in an image's root and in shared volumes.

use shaketable_guest::FileSystem;
use shaketable_sim::base::rng::Stream;
use shaketable_sim::faults::DiskTrouble;

use super::*;
use crate::scale::scaled;

/// Returns machines that have `/var/db` in their own volume, in the root, and in a shared volume.
fn places() -> [Config; 3] {
    [config(&[("/var/db", volume(Content::Image))]), config(&[]), config(&[("/var/db", shared(false))])]
}

fn pair() -> [Node; 2] {
    let volumes = SharedVolumes::default();
    let config = Config { working_directory: "/var/db".into(), ..config(&[("/var/db", shared(false))]) };
    [config.clone(), config].map(|config| Node::sharing(&volumes, config))
}

fn random_command(rng: &mut Stream) -> String {
    let files = ["a", "b", "d/a", "e/a", "d/e/a", "old/table", "old/table", "old/a"];
    let [file, other] = [(); 2].map(|()| files[rng.below(8) as usize]);
    let [directory, target] = [(); 2].map(|()| ["d", "e", "d/e", "e/d"][rng.below(4) as usize]);
    match rng.below(15) {
        0 | 1 => format!("echo {} >{file}", rng.below(1000)),
        2..=4 => format!("echo {} >>{file}", rng.below(1000)),
        5 | 6 => format!("mv {file} {other}"),
        7 => format!("ln {file} {other}"),
        8 => format!("rm {file}"),
        9 => format!("mkdir -p {directory} old"),
        10 => format!("mv -T {directory} {target}"),
        11 => format!("rm -f {0}/a {0}/table; rm -d {0}", [directory, "old"][rng.below(2) as usize]),
        12 => format!("ln -s /var/db/{file} {other}"),
        13 => format!("chmod 7{}0 {file}", rng.below(8)),
        _ => format!("sync {}", [file, directory][rng.below(2) as usize]),
    }
}

/// A machine's own volume is the reference, because its model is compared with ext4.
#[test]
fn random_operations_leave_the_same_files_in_all_places_sampled() {
    let show = "set +e; cd /var/db; set -- * */* */*/*; stat -c '%n %F %a %s %u' $@ 2>&-; cat $@ 2>&-; echo /.l*";
    for seed in 0..scaled(2, 12) {
        let file_system = [FileSystem::Ext4, FileSystem::Posix][seed as usize % 2];
        let mut nodes = places().map(|config| Node::new(Config { file_system, ..config }));
        let mut rng = Seed(seed).stream("commands");
        for _ in 0..3 {
            let script = (0..16).map(|_| random_command(&mut rng)).collect::<Vec<_>>().join("; ");
            let keep = DiskAfterCrash::Share(Ppm::percent(rng.below(4) as u32 * 30), false);
            let [own, root, shared] = nodes.each_mut().map(|node| {
                node.sh(&format!("set +e; cd /var/db; exec 2>/dev/shm/errors; mkdir d; {script}; true"));
                node.machine.lose_power(keep, node.now).unwrap();
                node.machine.reboot(Seed(1).stream("machine")).unwrap();
                node.sh(show)
            });
            assert_eq!([&root, &shared], [&own; 2], "seed {seed}, {keep:?}: {script}");
        }
    }
}

#[test]
fn the_files_of_an_image_return_with_their_metadata() {
    let mut node = Node::new(config(&[]));
    let show =
        "stat -c '%i %u %a %s' /var/db /var/db/old/table /etc/shadow /var/run /etc/one; cat /etc/passwd /etc/two";
    let before = node.sh(show);
    node.sh("echo a >/kept; sync /kept; rm -r /var /etc/one; mv /etc/shadow /etc/passwd; echo b >>/etc/two; : >/lost");
    node.lose_power();
    assert_eq!(node.sh(show), before);
    assert_eq!(node.sh("cat /kept; fails 'ls /lost'"), "a");
}

#[test]
fn a_write_through_a_mapping_needs_a_sync() {
    let body = r#"
        char *text = mmap(0, 9, PROT_READ | PROT_WRITE, MAP_SHARED, open("/var/db/old/table", O_RDWR), 0);
        text[0] = 'A'; MUST(msync(text, 9, MS_SYNC)); text[1] = 'B';"#;
    let mounts = containment::program("adopted-mapping", body).mounts;
    for config in places() {
        let mut node = Node::new(Config { mounts: mounts.clone(), ..config });
        node.sh("/scenario/probe");
        node.lose_power();
        assert_eq!(node.sh("cat /var/db/old/table"), "Aar/db/old/table");
    }
}

#[test]
fn disk_faults_reach_all_places() {
    for mut node in places().map(Node::new) {
        node.sh("rm /data/seed /var/db/old/table; echo bbbb >/var/db/a; sync");
        node.machine.set_disk_faults(&[DiskTrouble::Full]);
        assert_eq!(node.sh("fails 'echo c >>/var/db/a'; fails ': >/var/db/b'"), "");
        node.machine.set_disk_faults(&[DiskTrouble::FailSync]);
        assert_eq!(node.sh("echo c >>/var/db/a; fails 'sync /var/db/a'"), "");
        node.lose_power();
        assert!(node.machine.corrupt(Ppm::ZERO, false).unwrap().unwrap().ends_with(" of /var/db/a"));
        assert_eq!(node.sh("cat /var/db/a"), "bbcb");
    }
}

#[test]
fn a_power_loss_keeps_what_another_machine_has_used() {
    for (action, expected) in [
        ("true", "1"),
        ("echo 3 >old/other; sync old/other", "1"),
        ("sync d/a", "1, 2"),
        ("sync", "1, 2"),
        ("cat /var/db/link", "1, 2"),
        ("cd d; stat a", "1, 2"),
        ("echo 3 >>d/a", "1, 2, 3"),
        ("echo 3 >b; mv b d/a", "3"),
        ("mv d e; ln -s e d", "1"),
    ] {
        let [mut first, mut second] = pair();
        first.sh("mkdir d; ln -s d/a link; echo 1 >d/a; sync; echo 2 >>d/a");
        second.sh(action);
        first.lose_power();
        assert_eq!(second.sh("cat d/a"), expected, "{action}");
    }
}

#[test]
fn a_machine_loses_only_its_own_changes() {
    let [mut first, mut second] = pair();
    first.sh("mkdir -p d/e; echo 1 >d/e/a");
    second.sh("echo 2 >>d/e/a; sync d/e/a; echo 3 >>d/e/a");
    first.sh("echo lost >b");
    first.lose_power();
    first.sh("echo kept >c");
    second.lose_power();
    assert_eq!(second.sh("echo *; cat c d/e/a"), "c d old, kept, 1, 2");
}

#[test]
fn a_power_loss_names_a_file_that_it_cannot_affect() {
    let [mut first, mut second] = pair();
    assert_eq!(second.sh(": >a; exec 3<a; read line; cat <&3"), "...");
    for (script, place) in
        [("echo 1 >>a; mv a b", "/var/db/a while another machine"), ("echo >/dev/a", "/dev/a, which")]
    {
        first.sh(script);
        let loss = first.machine.lose_power(DiskAfterCrash::Share(Ppm::ZERO, false), first.now).unwrap();
        assert!(loss.count == 0 && loss.unreached.as_ref().unwrap().starts_with(place), "{loss:?}");
    }
    second.machine.write_stdin(b"\n");
    assert_eq!(second.run(), "1");
}

#[test]
fn a_snapshot_keeps_the_unsynced_changes_of_the_root() {
    let machine = shaketable_guest::create(config(&[]), Seed(0).stream("machine")).unwrap();
    let mut node = Node { machine, now: Instant::ZERO };
    node.sh(
        "echo a >/a; sync; echo b >>/a; mv /a /b; echo c >>/etc/passwd; rm /tmp/seed; mkdir /new; mv /etc/shadow /new",
    );
    let snapshot = node.machine.save().unwrap();
    let now = node.now;
    for _ in 0..3 {
        assert_eq!(node.sh("cat /b /new/*; ls /tmp"), "a, b, etc/shadow");
        node.lose_power();
        assert_eq!(node.sh("cat /a /etc/passwd /tmp/seed; stat -c %g /etc/shadow"), "a, etc/passwd, tmp/seed, 42");
        node.machine.restore(&snapshot).unwrap();
        node.now = now;
    }
}

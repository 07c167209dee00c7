//! File metadata.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::{Duration, UNIX_EPOCH};

use shaketable_guest::{Command, Config, ExitStatus, Machine, Output};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::faults::DiskAfterCrash;

use crate::common;
use crate::conformance::conforms;

static PROBE: LazyLock<PathBuf> = LazyLock::new(|| {
    let directory = common::directory("machine_files");
    common::compile(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/probes/machine_files.c"), &directory, &[]);
    directory
});

struct Guest {
    machine: Box<dyn Machine>,
    now: Instant,
}

impl Guest {
    fn new(config: Config, seed: u64) -> Guest {
        let machine = shaketable_guest::create(config, Seed(seed).stream("machine")).expect("a machine");
        Guest { machine, now: Instant::ZERO }
    }

    /// Runs a case of the probe, which must succeed, and returns its output.
    fn run(&mut self, case: &str) -> Vec<String> {
        let command = Command { program: "/scenario/probe".to_owned(), args: vec![case.to_owned()], env: Vec::new() };
        self.machine.spawn(&command).expect("the probe starts");
        let mut lines = Vec::new();
        loop {
            self.machine.set_time(self.now, Span::secs(1_800_000_000) + self.now.since(Instant::ZERO));
            for output in self.machine.run().expect("the probe runs") {
                match output {
                    Output::Stdout(line) | Output::Stderr(line) => lines.push(line),
                    Output::Exit(ExitStatus::Code(0)) => return lines,
                    Output::Exit(status) => panic!("the probe {status}: {lines:?}"),
                    _ => {}
                }
            }
            self.now = self.machine.next_wakeup().expect("the probe does not hang");
        }
    }
}

#[test]
fn inotify() {
    conforms("inotify", &[]);
}

#[test]
fn times_status_and_listings() {
    conforms("metadata", &[]);
}

#[test]
fn extended_attributes() {
    Guest::new(common::config(&PROBE), 0).run("attributes");
}

#[test]
fn writable_file_systems_report_usage_and_access_times() {
    Guest::new(common::config(&PROBE), 0).run("usage");
}

#[test]
fn only_root_gives_files_away() {
    for user in [0, 1234] {
        Guest::new(Config { user, ..common::config(&PROBE) }, 0).run("owners");
    }
}

#[test]
fn the_seed_decides_the_order_of_a_directory() {
    let [first, again, other] = [0, 0, 1].map(|seed| Guest::new(common::config(&PROBE), seed).run("order"));
    assert_eq!(first, again);
    assert_ne!(first, other);
}

#[test]
fn only_installed_files_show_the_metadata_of_a_checkout() {
    let [first, second] =
        [(0o664, 1000, ["a", "b", "c"]), (0o640, 2000, ["c", "b", "a"])].map(|(mode, time, names)| {
            let directory = common::directory(&format!("checkout-{time}"));
            fs::hard_link(PROBE.join("probe"), directory.join("probe")).unwrap();
            fs::create_dir(directory.join("site-packages")).unwrap();
            for name in names.into_iter().chain(["site-packages/a"]) {
                let file = File::create(directory.join(name)).unwrap();
                file.set_permissions(Permissions::from_mode(mode)).unwrap();
                file.set_modified(UNIX_EPOCH + Duration::from_secs(time)).unwrap();
            }
            let mut lines = Guest::new(common::config(&directory), 0).run("checkout");
            assert_eq!(lines.pop(), Some(time.to_string()));
            lines
        });
    assert_eq!(first, second);
}

#[test]
fn synced_metadata_survives_a_power_loss() {
    let mut guest = Guest::new(common::config(&PROBE), 0);
    let before = guest.run("durable");
    assert!(guest.machine.lose_power(DiskAfterCrash::Share(Ppm::default(), false), guest.now).unwrap().count > 0);
    guest.machine.reboot(Seed(1).stream("machine")).unwrap();
    assert_eq!(guest.run("durable"), before);
}

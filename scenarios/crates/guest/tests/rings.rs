//! `io_uring`.

use std::collections::BTreeSet;
use std::path::Path;
use std::process;

use shaketable_guest::{Command, Config, Output};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::faults::DiskAfterCrash;

use crate::containment::{output, program};
use crate::{common, conformance};

/// Containers usually forbid it, and the comparisons then cannot run.
fn host_has_rings() -> bool {
    program("uring-host", "return syscall(SYS_io_uring_setup, 1, (char[120]){0}) < 0;");
    let probe = Path::new(env!("CARGO_TARGET_TMPDIR")).join("guest/uring-host/probe");
    let has_rings = process::Command::new(probe).status().expect("the probe starts").success();
    if !has_rings {
        crate::not_tested::not_tested("io_uring against Linux: this host does not allow it");
    }
    has_rings
}

fn with_ring(name: &str, body: &str) -> Config {
    let header = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/probes/uring.h");
    let directory = common::directory(name);
    let source = format!("#include {header:?}\nint main(void) {{ ring r = open_ring(8, 0); {body} }}");
    std::fs::write(directory.join("probe.c"), source).expect("a file");
    common::compile(&directory.join("probe.c"), &directory, &[]);
    common::config(&directory)
}

#[test]
fn operations_and_generated_sequences_behave_as_on_linux() {
    if host_has_rings() {
        conformance::conforms("uring", &[]);
        for seed in 0..3 {
            conformance::conforms("uring_sequences", &[&format!("-DFIRST_SEED={seed}")]);
        }
    }
}

#[test]
fn the_seed_orders_the_completions() {
    let body = r#"
        int fd = MUST(open("/data/a", O_CREAT | O_RDWR, 0600));
        for (int id = 0; id < 3; id++) push(&r, id, OP(READ, .fd = fd));
        for (int id = 0; id < 3; id++) printf("%d", (int)next(&r).user_data);"#;
    let config = with_ring("uring-order", body);
    let orders = || (0..12).map(|seed| output(config.clone(), seed)).collect::<Vec<_>>();
    assert_eq!(orders(), orders());
    assert!(BTreeSet::from_iter(orders()).len() > 3);
}

#[test]
fn only_a_sync_that_follows_a_write_makes_it_durable() {
    let body = r#"
        int fd = MUST(open("/data/a", O_CREAT | O_RDWR, 0600)), link = atoi(getenv("LINK"));
        if (lseek(fd, 0, SEEK_END) > 0) return puts("kept"), 0;
        MUST(fsync(fd));
        BATCH("done", &r, OP(WRITE, .fd = fd, .addr = ADDRESS("x"), .len = 1, .flags = link), OP(FSYNC, .fd = fd));"#;
    let config = with_ring("uring-durability", body);
    let survives = |link: u8, seed| {
        let mut machine = shaketable_guest::create(config.clone(), Seed(seed).stream("machine")).unwrap();
        let command =
            Command { program: "/scenario/probe".into(), args: Vec::new(), env: vec![format!("LINK={link}")] };
        let (mut outputs, mut now) = (Vec::new(), Instant::ZERO);
        for _ in 0..2 {
            machine.spawn(&command).unwrap();
            while let Some(next) = machine.next_wakeup() {
                now = next;
                machine.set_time(now, Span::secs(1_700_000_000));
                outputs.extend(machine.run().unwrap());
            }
            machine.lose_power(DiskAfterCrash::Share(Ppm::ZERO, false), now).unwrap();
            machine.reboot(Seed(seed).stream("machine")).unwrap();
        }
        outputs.contains(&Output::Stdout("kept".into()))
    };
    assert!((0..8).all(|seed| survives(4, seed)));
    assert_eq!(BTreeSet::from_iter((0..8).map(|seed| survives(0, seed))), BTreeSet::from([false, true]));
}

#[test]
fn a_missing_feature_fails_as_in_an_older_kernel() {
    let body = r#"
        SHOW("polling", syscall(SYS_io_uring_setup, 1, (unsigned[30]){0, 0, 2}));
        SHOW("plain", syscall(SYS_io_uring_setup, 1, (unsigned[30]){0}) > 0 ? 0 : -1);"#;
    let config = program("uring-missing", body);
    assert_eq!(output(config.clone(), 0), ["polling: -1 EPERM", "plain: 0"]);
    let config = Config { enosys: vec!["io_uring_setup".into()], ..config };
    assert_eq!(output(config, 0), ["polling: -1 ENOSYS", "plain: -1 ENOSYS"]);
}

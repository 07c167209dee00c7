//! A run that is saved and restored again and again prints the same, at the same times.

use std::collections::BTreeSet;
use std::path::Path;

use shaketable_guest::{Command, Machine, Output};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::faults::DiskAfterCrash;

use crate::common;
use crate::scale::scaled;

/// The position of a run, and its lines so far.
#[derive(Clone)]
struct Progress {
    now: Instant,
    lines: Vec<(Instant, String)>,
    slices: usize,
    has_exited: bool,
}

impl Progress {
    fn start(machine: &mut dyn Machine) -> Progress {
        let command = Command { program: "/scenario/probe".to_owned(), args: Vec::new(), env: Vec::new() };
        machine.spawn(&command).expect("the probe starts");
        Progress { now: Instant::ZERO + Span::secs(1000), lines: Vec::new(), slices: 0, has_exited: false }
    }

    fn advance(mut self, machine: &mut dyn Machine, slices: usize) -> Progress {
        for _ in 0..slices {
            if self.has_exited {
                break;
            }
            machine.set_time(self.now, Span::secs(1_700_000_000) + self.now.since(Instant::ZERO));
            for output in machine.run().expect("the machine runs") {
                match output {
                    Output::Stdout(line) | Output::Stderr(line) => self.lines.push((self.now, line)),
                    Output::Exit(_) => self.has_exited = true,
                    _ => {}
                }
            }
            (self.now, self.slices) = (machine.next_wakeup().unwrap_or(self.now), self.slices + 1);
        }
        self
    }

    #[track_caller]
    fn assert_follows(&self, expected: &Progress, name: &str) {
        self.lines.iter().zip(&expected.lines).for_each(|(line, expected)| assert_eq!(line, expected, "{name}"));
        assert_eq!(self.has_exited, self.slices >= expected.slices, "{name}, after {:?}", self.lines.last());
    }
}

/// Takes about `count` snapshots of a probe. After each, it runs ahead, sometimes into a power
/// loss, and returns. Returns the causes for which snapshots were refused.
fn survives_snapshots(name: &str, count: usize) -> BTreeSet<String> {
    survives_snapshots_as(name, count, false)
}

fn survives_snapshots_as(name: &str, count: usize, is_init: bool) -> BTreeSet<String> {
    let directory = common::directory(&format!("snapshot-{name}-{is_init}"));
    common::compile(&Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/probes/{name}.c")), &directory, &[]);
    let mut config = common::config(&directory);
    config.container.process.is_init = is_init;
    let create = || shaketable_guest::create(config.clone(), Seed(1).stream("machine")).expect("a machine");
    let (mut plain, mut machine) = (create(), create());
    let expected = Progress::start(&mut *plain).advance(&mut *plain, 100_000);
    assert!(expected.has_exited && expected.lines.len() > 5);

    let (mut progress, stride) = (Progress::start(&mut *machine), expected.slices.div_ceil(count));
    let (mut refusals, mut oldest, mut restores) = (BTreeSet::new(), None, 0);
    while !progress.has_exited {
        progress = progress.advance(&mut *machine, stride);
        progress.assert_follows(&expected, name);
        let Ok(snapshot) = machine.save().map_err(|cause| refusals.insert(cause.to_string())) else { continue };
        let ahead = progress.clone().advance(&mut *machine, stride + 5);
        ahead.assert_follows(&expected, name);
        restores += 1;
        if restores % 3 == 0 {
            machine.lose_power(DiskAfterCrash::Share(Ppm::ZERO, false), ahead.now).expect("a power loss");
            machine.reboot(Seed(2).stream("machine")).expect("a reboot");
            Progress::start(&mut *machine);
        }
        machine.restore(&snapshot).unwrap_or_else(|error| panic!("{name}, after {:?}: {error}", progress.lines.last()));
        oldest.get_or_insert((snapshot, progress.clone()));
    }
    let (snapshot, progress) = oldest.expect("some snapshot succeeds");
    assert!(plain.restore(&snapshot).is_err());
    machine.restore(&snapshot).expect("the oldest snapshot is intact");
    progress.advance(&mut *machine, expected.slices).assert_follows(&expected, name);
    refusals
}

#[test]
fn processes_memory_locks_and_signals_are_restored() {
    assert_eq!(survives_snapshots("snapshot", 100), BTreeSet::new());
}

#[test]
fn the_conformance_probes_do_not_notice_sampled() {
    for name in "aio fifo futex inotify locks metadata pipe poll process signal supervision tcp timer udp unix"
        .split(' ')
        .step_by(scaled(4, 1))
    {
        survives_snapshots(name, 10);
    }
}

#[test]
fn a_refusal_names_its_cause_and_does_not_change_the_run() {
    for (name, cause) in [("ipc", "semaphores"), ("passing", "descriptors in transit")] {
        assert!(survives_snapshots(name, 25).iter().any(|refusal| refusal.contains(cause)), "{name}");
    }
}

#[test]
fn rings_signal_actions_and_unnamed_files_are_restored() {
    for name in ["uring", "forced_signals", "unnamed"] {
        let refusals = survives_snapshots(name, 15);
        assert!(refusals.iter().all(|cause| cause.contains("vfork")), "{name}: {refusals:?}");
    }
}

#[test]
fn process_1_survives_snapshots() {
    for name in ["snapshot", "futex", "timer"] {
        survives_snapshots_as(name, 10, true);
    }
}

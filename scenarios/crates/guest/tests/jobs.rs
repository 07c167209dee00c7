//! Jobs, stop signals, the output directory and the names of services.

use std::path::Path;

use shaketable_guest::{Command, Config, Error, ExitStatus, MAX_RECORD, Machine, OUTPUT, Output, signal_number};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};

use crate::common;

fn machine(name: &str, configure: impl FnOnce(&mut Config)) -> Box<dyn Machine> {
    let mut config = common::config(&common::directory(name));
    configure(&mut config);
    shaketable_guest::create(config, Seed(0).stream("machine")).expect("a machine")
}

fn shell(script: &str) -> Command {
    let env = vec!["PATH=/usr/bin:/bin".to_owned(), format!("OUT={OUTPUT}")];
    Command { program: "/bin/sh".to_owned(), args: vec!["-ec".to_owned(), script.to_owned()], env }
}

/// Runs a machine until it is idle for the rest of its first minute.
fn settle(machine: &mut dyn Machine) -> Result<Vec<Output>, Error> {
    let mut outputs = machine.run()?;
    while let Some(now) = machine.next_wakeup().filter(|&now| now < Instant::ZERO + Span::secs(60)) {
        machine.set_time(now, now.since(Instant::ZERO));
        outputs.extend(machine.run()?);
    }
    Ok(outputs)
}

fn run(machine: &mut dyn Machine, script: &str) -> Result<Vec<String>, Error> {
    machine.spawn(&shell(script))?;
    let describe = |output| match output {
        Output::Record { file, line, job: None } => Some(format!("{file}: {line}")),
        Output::Stdout(line) | Output::Stderr(line) => Some(line),
        Output::Exit(status) => Some(status.to_string()),
        _ => None,
    };
    Ok(settle(machine)?.into_iter().filter_map(describe).collect())
}

const SUCCESS: &str = "exited with code 0";

#[test]
fn each_open_file_has_its_own_line() {
    let script = "mkdir -p $OUT $OUT/d; exec 3>$OUT/a; printf 1 >&3; echo 2 >>$OUT/a; echo 3 >&3; printf 4 >$OUT/d/b
        echo 5 >/tmp/c; cp /tmp/c $OUT; ln -s $OUT/e link; echo 6 >link; cat $OUT/a; printf half >&3; kill -9 $$";
    let lines = run(&mut *machine("records-shell", |_| {}), script).expect("a run");
    assert_eq!(lines, ["a: 2", "a: 13", "d/b: 4", "c: 5", "e: 6", "was killed by SIGKILL"]);
}

#[test]
fn a_sink_accepts_the_calls_of_a_regular_file() {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/probes/records.c");
    let mut machine = machine("records-calls", |config| common::compile(&source, &config.mounts[0].0, &[]));
    let lines = run(&mut *machine, "cd $OUT; exec /scenario/probe").expect("a run");
    assert_eq!(lines, ["file: write", "file: pwrite", "file: reopened", "file: at exit", SUCCESS]);
}

#[test]
fn records_have_limits() {
    let write = |len: usize, limit| {
        let mut machine = machine("records-limits", |config| config.limits.output = limit);
        run(&mut *machine, &format!("dd if=/dev/zero of=$OUT/a bs={len} count=1")).map(|lines| lines[0].len())
    };
    assert_eq!(write(MAX_RECORD, 8 << 20), Ok("a: ".len() + MAX_RECORD));
    assert!(write(MAX_RECORD + 1, 8 << 20).is_err_and(|error| error.to_string().contains("line of more than 4 MiB")));
    assert!(write(2 << 20, 1 << 20).is_err_and(|error| error.to_string().contains("output-mib")));
}

#[test]
fn killing_a_job_kills_its_orphans_and_no_other_job() {
    let mut machine = machine("jobs-kill", |_| {});
    let [first, second] = [(); 2].map(|()| machine.spawn_job(&shell("(sleep 99 &); sleep 99")).expect("a job"));
    assert_eq!(settle(&mut *machine), Ok(Vec::new()));
    for job in [first, second] {
        machine.kill_job(job).and_then(|()| machine.kill_job(job)).expect("a kill");
        assert_eq!(settle(&mut *machine), Ok(vec![Output::JobExit(job, ExitStatus::Signal(9))]));
        assert_eq!(machine.next_wakeup().is_some(), job == first);
    }
}

#[test]
fn a_background_process_keeps_its_job() {
    let mut machine = machine("jobs-background", |_| {});
    assert!(machine.spawn_job(&Command { program: "/missing".to_owned(), ..shell("") }).is_err());
    let job = machine.spawn_job(&shell("(sleep 1; echo late; echo 1 >$OUT/a) &")).expect("a job");
    let record = Output::Record { file: "a".to_owned(), line: "1".to_owned(), job: Some(job) };
    let expected = vec![Output::JobExit(job, ExitStatus::Code(0)), Output::JobLine(job, "late".to_owned()), record];
    assert_eq!(settle(&mut *machine), Ok(expected));
}

#[test]
fn the_entropy_of_a_job_depends_only_on_its_seed() {
    let command =
        shell("od -An -N8 /dev/urandom; od -An -N8 /dev/urandom; mktemp -u; cat /proc/sys/kernel/random/uuid");
    let last_of = |seeds: &[u64]| -> Vec<String> {
        let (mut machine, mut last) = (machine("jobs-entropy", |_| {}), None);
        for &seed in seeds {
            last = machine.spawn_seeded_job(&command, Seed(seed).stream("job")).ok();
        }
        let line = |output| match output {
            Output::JobLine(job, line) if Some(job) == last => Some(line),
            _ => None,
        };
        settle(&mut *machine).expect("a run").into_iter().filter_map(line).collect()
    };
    let alone = last_of(&[1]);
    assert!(alone.len() == 4 && alone[0] != alone[1], "{alone:?}");
    assert_eq!(last_of(&[2, 3, 1]), alone);
    assert!(last_of(&[2]).iter().all(|line| !alone.contains(line)));
}

#[test]
fn the_program_gets_any_stop_signal() {
    use ExitStatus::{Code, Signal};
    for (name, status) in [("SIGINT", Code(7)), ("kill", Signal(9)), ("SIGRTMIN+3", Signal(37)), ("1", Signal(1))] {
        let mut machine = machine("jobs-signal", |_| {});
        assert_eq!(run(&mut *machine, "trap 'exit 7' INT; sleep 99 & wait"), Ok(Vec::new()));
        machine.signal(signal_number(name).expect("a known name")).expect("a signal");
        assert_eq!(settle(&mut *machine), Ok(vec![Output::Exit(status)]));
    }
    assert_eq!(["", "0", "65", "RTMIN-1", "RTMAX+1", "SIGNAL"].map(signal_number), [None; 6]);
}

#[test]
fn names_and_addresses_may_repeat() {
    let (one, two) = ([172, 20, 0, 5].into(), [192, 168, 1, 7].into());
    let hosts = [("db_1", one), ("pg.local", one), ("db", one), ("db", two)];
    let mut machine = machine("jobs-names", |config| config.hosts.extend(hosts.map(|(name, ip)| (name.into(), ip))));
    for source in ["files", "dns"] {
        let script = format!("getent -s {source} hosts db db_1 pg.local {one} | tr -s ' '");
        let first = "172.20.0.5 db_1";
        let expected = ["172.20.0.5 db", "192.168.1.7 db", first, "172.20.0.5 pg.local", first, SUCCESS];
        assert_eq!(run(&mut *machine, &script).expect("a run"), expected, "{source}");
    }
}

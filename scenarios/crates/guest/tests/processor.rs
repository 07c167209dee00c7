//! Loops, instructions and memory.

use std::path::{Path, PathBuf};
use std::{env, fs, process};

use shaketable_guest::{Command, Config, Output};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;

use crate::containment::{assert_stops, output, program, program_with};
use crate::{common, conformance};

fn source(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/probes/{name}.c"))
}

fn build(name: &str, directory: &Path, flags: &[&str]) -> Config {
    common::compile(&source(name), directory, flags);
    common::config(directory)
}

#[test]
fn memory() {
    conformance::conforms("memory", &[]);
}

#[test]
fn waiting_loops_end_with_reproducible_counters() {
    for level in ["-O0", "-O2"] {
        let config = build("loops", &common::directory("loops"), &[level]);
        assert_eq!(output(config.clone(), 0), output(config, 0));
    }
}

#[test]
fn a_counter_that_can_end_its_loop_is_not_skipped() {
    for test in
        ["cmpb $0, 7(%0)", "mov (%0), %%rax; shr $60, %%rax", "mov (%0), %%rax; add %%rax, %%rax; sbb %%eax, %%eax"]
    {
        let body =
            format!(r#"long n = 0; __asm__ volatile("1: incq (%0); {test}; jz 1b" : : "r"(&n) : "rax", "memory");"#);
        let mut config = program("live-counter", &body);
        config.limits.compute = Span::millis(10);
        assert_stops(config, "computed for 10ms");
    }
}

#[test]
fn a_signal_ends_a_waiting_loop() {
    let body = r#"handle(SIGALRM, count_signal, 0); ualarm(500, 0); while (!caught[SIGALRM]) {} puts("done");"#;
    assert_eq!(output(program("loop-signal", body), 0), ["done"]);
}

#[test]
fn a_calibration_against_the_clock_ends() {
    let body = r#"
        for (long count = 16, elapsed = 0; elapsed < 1000; count *= 2) {
            int64_t start = now(CLOCK_MONOTONIC);
            for (volatile long i = 0; i < count; i++) {}
            elapsed = now(CLOCK_MONOTONIC) - start;
        }
        puts("done");"#;
    assert_eq!(output(program("calibration", body), 0), ["done"]);
}

#[test]
fn polling_is_reported_as_slowed_and_work_is_not() {
    for (call, expected) in [("poll(NULL, 0, 0)", &[2, 4][..]), (r#"put(ends[1], "x")"#, &[])] {
        let body = format!("int ends[2]; MUST(pipe(ends)); for (int i = 0; i < 2500; i++) {call};");
        let mut machine = shaketable_guest::create(program("slowed", &body), Seed(0).stream("machine")).unwrap();
        machine.spawn(&Command { program: "/scenario/probe".to_owned(), args: Vec::new(), env: Vec::new() }).unwrap();
        let mut factors = Vec::new();
        while let Some(now) = machine.next_wakeup() {
            machine.set_time(now, Span::secs(1_700_000_000));
            for output in machine.run().unwrap() {
                if let Output::Slowed(factor) = output {
                    factors.push(factor);
                }
            }
        }
        assert_eq!(factors, expected, "{call}");
    }
}

#[test]
fn a_busy_loop_shows_its_thread_and_stack() {
    let functions = r#"
        __attribute__((noinline)) void stuck(void) { for (;;) {} }
        void *serve(void *unused) { pthread_setname_np(pthread_self(), "worker"); stuck(); return unused; }"#;
    let body = "pthread_join(start_thread(serve, NULL), NULL);";
    let error = common::simulate(program_with("stack", functions, body), 0).expect_err("the machine stops").to_string();
    let starts = ["busy loop: thread `worker` of `probe` (process 2) has spun", "  at stuck", "  at serve"];
    assert_eq!(error.lines().zip(starts).filter(|(line, start)| line.starts_with(start)).count(), 3, "{error}");
}

#[test]
#[allow(clippy::disallowed_methods)] // The switch applies to a whole process.
fn random_instructions_follow_the_seed_without_a_cpuid_trap() {
    const SWITCH: &str = "SHAKETABLE_INTERNAL_NO_CPUID_TRAP";
    if env::var_os(SWITCH).is_none() {
        let mut again = process::Command::new(env::current_exe().expect("a path"));
        let name = "processor::random_instructions_follow_the_seed_without_a_cpuid_trap";
        let result = again.args(["--exact", name]).env(SWITCH, "1").output().expect("the test starts");
        let report = String::from_utf8_lossy(&result.stdout);
        return assert!(result.status.success() && report.contains("1 passed"), "{report}");
    }
    let directory = common::directory("instructions");
    build("instructions", &directory, &["-shared", "-fPIC", "-s", "-Wl,-soname,/scenario/library.so"]);
    let library = directory.join("library.so");
    fs::rename(directory.join("probe"), &library).expect("a library");
    let linked = ["-DUSES_LIBRARY", "-Wl,--no-as-needed", library.to_str().expect("text")];
    for flags in [&["-s"][..], &["-static", "-s"], &["-s", "-fno-asynchronous-unwind-tables"], &linked] {
        let config = build("instructions", &directory, flags);
        let [first, again, other] = [1, 1, 2].map(|seed| output(config.clone(), seed));
        assert_eq!(first, again);
        assert_ne!(first[0], other[0]);
        assert_eq!(first[1..], ["valid 1, kept ffffffffffff, cpu 0, advertised 0", "operand f0c70f, data a20fa20f"]);
    }
}

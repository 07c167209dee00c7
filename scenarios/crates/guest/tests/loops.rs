//! Loops whose iterations differ, and computations that must not be mistaken for them.

use std::path::Path;

use shaketable_guest::Config;
use shaketable_sim::base::time::Span;

use crate::containment::{assert_stops, output, program_with};
use crate::scale::scaled;
use crate::{common, conformance};

fn with_compute(mut config: Config, millis: u64) -> Config {
    config.limits.compute = Span::millis(millis);
    config
}

#[test]
fn waiting_loops_end_as_on_linux() {
    // Seed 0 would run twice. The next test compares two runs more closely.
    conformance::conforms_on("random_loops", &[], 1..2);
}

/// Real time starts the probes, so they begin at other iterations in each run.
#[test]
fn a_loop_stops_at_the_same_point_whenever_it_is_found_sampled() {
    let directory = common::directory("random-loops");
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/probes/random_loops.c");
    common::compile(&source, &directory, &["-O2", "-DVERBOSE", scaled("-DARE_FEW=1", "-DARE_FEW=0")]);
    let run = || common::simulate(common::config(&directory), 1).unwrap();
    assert_eq!(run(), run());
}

/// Returns a program whose main thread runs `search` until another thread finds the result.
fn race(name: &str, search: &str) -> Config {
    // A weak function is neither inlined nor cloned.
    let definitions = "static volatile int is_found;
        static volatile unsigned long state = 1;
        void *find(void *unused) { usleep(200); is_found = 1; pause(); return unused; }
        __attribute__((weak)) int more(volatile long *left) { if (*left <= 0) return 0; return --*left, state++, 1; }";
    let body = format!(
        r#"start_thread(find, NULL);
        {search}
        printf("%d\n", is_found + (int)(state & 0));"#
    );
    program_with(name, definitions, &body)
}

#[test]
fn a_finite_computation_is_never_preempted_sampled() {
    // Each would take hours, so the only correct result is that it exceeds its limit.
    let searches = [
        "for (long tried = 0; tried < 1L << 44 && !is_found; tried++) state = state * 1664525 + 1013904223;",
        "while (state != 7 && !is_found) state = state * 6364136223846793005 + 1;",
        "while (state >> 44 == 0 && !is_found) state++;",
        "for (volatile double x = 0; x < 1e14 && !is_found; x += 1) {}",
        "for (long a = 0; a < 1L << 32 && !is_found; a++) for (int b = 0; b < 30000; b++) state++;",
        // As in an interpreter, one branch serves the outer and the inner loop.
        "for (volatile long a = 1L << 40; more(&a) && !is_found;) for (volatile long b = 5; more(&b);) {}",
    ];
    for search in searches.into_iter().step_by(scaled(3, 1)) {
        assert_stops(with_compute(race("finite", search), 30), "computed for 30ms");
    }
    let short = "for (long tried = 0; tried < 300000000 && !is_found; tried++) state = state * 1664525 + 1013904223;";
    assert_eq!(output(race("finite", short), 0), ["0"]);
}

#[test]
fn a_loop_that_nothing_ends_is_named() {
    let config = race("endless", "while (is_found != 2) state = state * 1664525 + 1013904223;");
    assert_stops(with_compute(config, 50), "has spun for 5s");
}

//! The patterns that are most likely to blame a correct program, from many seeds.

use super::super::variable;
use crate::programs::patterns::System;
use crate::scale::scaled;

/// `make verdicts` has one seed for this many scenarios of programs.
const SCENARIOS_PER_SEED: u64 = 30;

fn assert_tolerated(system: &System, patterns: &[(&str, &str)]) {
    let count = variable("VERDICT_PROGRAMS").map_or(scaled(1, 3), |count| count.div_ceil(SCENARIOS_PER_SEED));
    let first = variable("VERDICT_SEED").unwrap_or(100);
    // The list of a hunt has the same seed for several consecutive first seeds.
    for seed in (0..count).map(|index| first + 32 * index) {
        for pattern in patterns {
            assert_eq!(system.result(*pattern, "", seed), "tolerated", "{pattern:?} from seed {seed}");
        }
    }
}

#[test]
fn correct_services_survive_long_outages_losses_and_audits_sampled() {
    let patterns = [("long outage", "db"), ("idle period", "all"), ("permanent loss", "cache"), ("audits", "all")];
    assert_tolerated(&System::services("controls"), &patterns);
}

#[test]
#[ignore = "nightly"]
fn a_correct_cluster_survives_outages_losses_and_audits_sampled() {
    let patterns =
        [("outage", "leader"), ("permanent loss", "leader"), ("audits", "all"), ("audited disk errors", "all")];
    assert_tolerated(&System::cluster("controls"), &patterns);
}

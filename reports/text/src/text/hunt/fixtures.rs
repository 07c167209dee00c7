//! The results of a hunt, for the tests of its text and of its document.

use shaketable_sim::base::time::Span;
use shaketable_sim::result::Coverage;

use super::{Canary, First, HuntFinding, Hunted, HuntedScenario};

pub(super) fn ground() -> HuntedScenario {
    HuntedScenario {
        name: "scenarios/raft/crashes.toml".to_owned(),
        protocol: "raft".to_owned(),
        runs: 2_048,
        finding: 0,
        completed: 900_000,
        simulated: Span::secs(40_960),
        coverage: Coverage { events: 6_000_000, ..Coverage::default() },
        states: Vec::new(),
        timed: 1_024,
        busy: Span::secs(8),
        exceeded: None,
        excess: None,
        inconclusive: None,
        wavering: None,
        crash_sites: None,
        patterns: Vec::new(),
    }
}

pub(super) fn hunt() -> Hunted {
    let canary = Canary {
        protocol: "raft".to_owned(),
        runs: 3,
        found: Some(("votes-twice".to_owned(), "invariant/election-safety".to_owned())),
    };
    Hunted {
        version: "0.1.0".to_owned(),
        strategy: "file".to_owned(),
        base: 1_000,
        folder: "out".to_owned(),
        interrupted: false,
        elapsed: Span::secs(4),
        grounds: vec![ground()],
        canaries: vec![canary],
        ..Hunted::default()
    }
}

pub(super) fn prey(expected: bool) -> HuntFinding {
    HuntFinding {
        protocol: "raft".to_owned(),
        signature: "invariant/log-matching".to_owned(),
        expected,
        runs: 7,
        first: Some(First { scenario: "scenarios/raft/crashes.toml".to_owned(), seed: 1_017, run: 18 }),
        seed: 1_040,
        events: 3_210,
        reproduce: "shaketable replay out/case.toml".to_owned(),
        shrink: "shaketable shrink out/case.toml".to_owned(),
        ..HuntFinding::default()
    }
}

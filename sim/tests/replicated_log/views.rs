//! The host accepts Viewstamped Replication, and detects its mistakes.

use shaketable_sim::adapters::replicated_log::ReplicatedLog;
use shaketable_sim::adapters::tasks::Tasks;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::plan::{Heal, Plan};
use shaketable_sim::result::Run;
use shaketable_sim::spec::kv::Kv;
use shaketable_sim::world;

use crate::replicated_log::viewstamped::{Config, Mistake, Viewstamped};
use crate::replicated_log::{Puts, fault};

fn plan(nodes: usize) -> Plan {
    let mut plan = Plan::without_faults(nodes, Span::secs(4));
    plan.disk.restart = (Span::millis(5), Span::millis(50));
    plan.network.loss = Ppm::percent(5);
    plan.clients.timeout = Span::millis(100);
    plan.faults = vec![
        fault("crash", &[("node", "random")]),
        fault("crash", &[("node", "random"), ("after-effects", "8"), ("disk", "keep-unsynced")]),
        fault("partition", &[]),
        fault("isolate", &[("node", "leader")]),
    ];
    plan.heal = Some(Heal::new(Instant::ZERO + Span::millis(2_500), Span::millis(1_500)));
    plan
}

fn run<const LOG_MATCHING: bool>(plan: &Plan, config: Config, seed: u64) -> Run<Kv> {
    world::run::<Tasks<ReplicatedLog<Viewstamped<LOG_MATCHING>>>>(plan, &config, &Puts, Seed(seed), None)
}

/// Returns the signature and the explanation of a run's violation.
fn violation(run: Run<Kv>) -> Option<String> {
    let Verdict::Violation(violation) = run.verdict else { return None };
    Some(format!("{}: {}", violation.signature(), violation.story.join(" ")))
}

#[test]
fn logs_may_be_rewritten_with_other_ballots_or_none() {
    for (nodes, ballots) in [(3, false), (3, true), (5, false)] {
        let (mut completed, mut views) = (0, 0);
        for seed in 0..20 {
            let run = run::<false>(&plan(nodes), Config { mistake: Mistake::None, ballots }, seed);
            assert_eq!(run.verdict, Verdict::Pass, "{nodes} nodes, ballots: {ballots}, seed {seed}");
            completed += run.coverage.completed_ops;
            views += run.coverage.leader_changes;
        }
        assert!(completed > 2_000 && views > 60, "{completed} operations in {views} views test too little");
    }
}

#[test]
fn a_crate_that_promises_log_matching_must_keep_the_terms_of_its_entries() {
    let config = Config { mistake: Mistake::None, ballots: true };
    let found = (0..20).find_map(|seed| violation(run::<true>(&plan(3), config, seed))).unwrap();
    assert!(found.starts_with("invariant/no-retreat") && found.contains("`LOG_MATCHING` forbids"), "{found}");
}

#[test]
fn each_check_detects_a_mistake_without_terms() {
    for (mistake, property, story) in [
        (Mistake::NoSync, "invariant/quorum", " applies entry "),
        (Mistake::ReportsUncommitted, "invariant/quorum", " reports commit index "),
        (Mistake::LowersCommit, "invariant/no-retreat", " lowers its commit index "),
        (Mistake::IgnoresLogs, "invariant/no-retreat", " removes entry "),
        (Mistake::TruncatesEarly, "invariant/no-retreat", " removes entry "),
        (Mistake::NoBatch, "invariant/no-retreat", " crashed while rewriting its log "),
        (Mistake::KeepsOldLog, "invariant/agreement", " apply different commands "),
        (Mistake::ReadsLocally, "linearizability", ""),
        (Mistake::ReadsLocally, "invariant/read-quorum", " answers the read "),
    ] {
        let (config, mut plan) = (Config { mistake, ballots: false }, plan(3));
        plan.check.consensus = Some(property == "invariant/read-quorum");
        // `NoBatch` needs a crash in the middle of a rewrite, which about 1% of the seeds have.
        let mut found = (0..1_000).filter_map(|seed| violation(run::<false>(&plan, config, seed)));
        assert!(found.any(|found| found.starts_with(property) && found.contains(story)), "{mistake:?}");
    }
}

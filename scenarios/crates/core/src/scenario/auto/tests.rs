//! Tests that each mechanism takes effect, and that generated runs are valid scenarios.

use std::collections::BTreeSet;
use std::path::Path;

use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Ppm;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::param::Value;
use shaketable_sim::protocol::{ExtraFault, Guarantee};

use super::{FAULTS, SETUP, UNUSED, WITHOUT, mechanisms};
use crate::execution::run_once::Subject;
use crate::scale::scaled;
use crate::scenario::Scenario;
use crate::scenario::load::load;
use crate::scenario::render::render_planned;
use crate::scenario::tables::Tables;

fn minimal(protocol: &str, without: &[&str], tables: &Tables) -> Scenario {
    let swarm = if without.is_empty() { String::new() } else { format!("[swarm]\nwithout = {without:?}\n") };
    let text = format!("protocol = \"{protocol}\"\n{swarm}");
    load(Path::new("minimal.toml"), &text, tables).unwrap_or_else(|error| panic!("{error}"))
}

fn rendered(scenario: &Scenario, seed: u64) -> String {
    render_planned(&scenario.generate(Seed(seed)), None, Seed(seed))
}

#[test]
fn each_mechanism_adds_its_faults() {
    let tables = crate::testing::shipped();
    let signs = [
        ("periodic", "every = "),
        ("bursts", "isolate = "),
        ("triggers", "node = \"it\""),
        ("failovers", "from = \"leader\""),
        ("old-messages", "redeliver = "),
        ("power-cuts", "unsynced "),
        ("blackouts", "leader-changes = 2"),
        ("commands", "transfer = "),
        ("disk-loss", "wipe = "),
        ("late-messages", "message = \"Vote\""),
    ];
    assert_eq!(signs.map(|(name, _)| name).to_vec(), FAULTS.iter().map(|(name, _)| *name).collect::<Vec<_>>());
    let shows = |only: &str, sign: &str| {
        let without: Vec<&str> = mechanisms().into_iter().filter(|name| *name != only).collect();
        let scenario = minimal("raft", &without, &tables);
        let is_drift = |line: &&str| line.starts_with("clock-drift");
        (0..40).any(|seed| {
            rendered(&scenario, seed).lines().filter(|line| !is_drift(line)).any(|line| line.contains(sign))
        })
    };
    for (name, sign) in signs {
        assert!(shows(name, sign) && !shows("", sign), "{name}");
    }
}

#[test]
fn each_mechanism_of_the_setup_can_be_disabled() {
    let tables = crate::testing::shipped();
    let all = minimal("raft", &[], &tables);
    for (name, _) in SETUP {
        let without = minimal("raft", &[name], &tables);
        assert!((0..60).any(|seed| rendered(&all, seed) != rendered(&without, seed)), "{name}");
    }
    let without_unused = minimal("raft", &UNUSED, &tables);
    assert!((0..20).all(|seed| rendered(&all, seed) == rendered(&without_unused, seed)));
    assert!(mechanisms().iter().chain(&UNUSED).all(|name| WITHOUT.doc.contains(&format!("\"{name}\""))));
}

#[test]
fn generated_runs_load_as_scenarios() {
    let tables = crate::testing::shipped();
    for protocol in tables.protocols.iter().filter(|protocol| !protocol.bugs.is_empty()) {
        let scenario = minimal(protocol.name, &[], &tables);
        for seed in 0..20 {
            let text = rendered(&scenario, seed);
            let loaded = load(Path::new("case.toml"), &text, &tables).unwrap_or_else(|error| panic!("{error}\n{text}"));
            let generated = scenario.generate(Seed(seed));
            let essence = |run: &Scenario| (run.plan.faults.len(), run.plan.checks_leases(), run.plan.clients.until());
            assert_eq!(essence(&loaded), essence(&generated), "{text}");
        }
    }
}

#[test]
fn only_a_run_of_arbitrary_length_is_shortened() {
    let tables = crate::testing::shipped();
    let scenario = minimal("raft", &[], &tables);
    let (healed, unhealed): (Vec<_>, Vec<_>) =
        (0..20).map(|seed| scenario.generate(Seed(seed))).partition(|run| run.plan.heal.is_some());
    assert!(!healed.is_empty() && !unhealed.is_empty());
    assert!(healed.iter().all(|run| run.shortened().next().is_none()));
    for run in unhealed {
        let divisor = |shorter: Scenario| run.plan.duration.as_nanos() / shorter.plan.duration.as_nanos();
        assert_eq!(run.shortened().map(divisor).collect::<Vec<_>>(), [2, 4, 8]);
    }
    let stated = load(Path::new("stated.toml"), "protocol = \"raft\"\nduration = \"8s\"\n", &tables).expect("it loads");
    assert!((0..20).all(|seed| stated.generate(Seed(seed)).shortened().next().is_none()));
}

#[test]
fn generated_runs_keep_to_the_assumptions_of_their_protocol_sampled() {
    let tables = crate::testing::shipped();
    let occurs = |protocol: &str, signs: &[&str]| {
        let scenario = minimal(protocol, &[], &tables);
        (0..scaled(250, 600))
            .map(|seed| rendered(&scenario, seed))
            .any(|text| signs.iter().all(|sign| text.contains(sign)))
    };
    // Each combination occurs in a related protocol without that assumption.
    let excluded: [(&str, &str, &[&str]); 2] =
        [("three-phase", "two-phase", &["later = "]), ("transactions", "shards", &["\nbatch = 1\n"])];
    for (protocol, related, signs) in excluded {
        assert!(!occurs(protocol, signs) && occurs(related, signs), "{protocol}");
    }
    assert!(!occurs("registry", &["reconfigure = ", "elections = \"plain\"", "[heal]"]));
    assert!(occurs("registry", &["reconfigure = ", "[heal]"]));
}

fn generated(scenario: &Scenario, seeds: u64) -> impl Iterator<Item = Scenario> {
    (0..seeds).map(|seed| scenario.generate(Seed(seed)))
}

fn has_fault(run: &Scenario, kinds: &[&str]) -> bool {
    run.plan.faults.iter().any(|fault| kinds.contains(&fault.kind.name))
}

/// Returns the fault types that a protocol tolerates with the parameters of this run.
fn tolerated_types(run: &Scenario) -> Vec<&'static str> {
    let model = run.fault_model();
    let is_tolerated = |name: &&str| match *name {
        "campaign" | "transfer" | "reconfigure" => model.commands.contains(name),
        "wipe" | "rot" => model.disks > 0 || run.takes(ExtraFault::LostDisks),
        "ignore-sync" => run.takes(ExtraFault::IgnoredSyncs),
        "misdirected-write" => false,
        "upgrade" => run.protocol.hunt.upgrades,
        "clock-jump" => model.jumps,
        "clock-drift" => model.drift.parts() > 0,
        "crash" | "fail-sync" | "full-disk" => true,
        _ => !run.rejects_delays(model.patience),
    };
    shaketable_sim::faults::FAULTS.iter().map(|kind| kind.name).filter(is_tolerated).collect()
}

#[test]
fn every_pair_of_tolerated_fault_types_occurs_together_sampled() {
    let tables = crate::testing::shipped();
    let pairs = |kinds: Vec<&'static str>| {
        let with_later = |(index, first): (usize, &&'static str)| {
            kinds[index..].iter().map(|second| (*first, *second)).collect::<Vec<_>>()
        };
        kinds.iter().enumerate().flat_map(with_later).collect::<Vec<_>>()
    };
    for protocol in tables.protocols.iter().filter(|protocol| !protocol.bugs.is_empty()).take(scaled(1, usize::MAX)) {
        let scenario = minimal(protocol.name, &[], &tables);
        let mut missing: BTreeSet<_> = generated(&scenario, 50)
            .flat_map(|run| pairs(tolerated_types(&run).into_iter().step_by(scaled(3, 1)).collect()))
            .collect();
        // A run may lose only one disk.
        missing.retain(|pair| ![("rot", "wipe"), ("wipe", "rot")].contains(pair));
        for run in generated(&scenario, 20_000) {
            missing.retain(|(first, second)| !(has_fault(&run, &[first]) && has_fault(&run, &[second])));
            if missing.is_empty() {
                break;
            }
        }
        assert!(missing.is_empty(), "{}: {missing:?}", protocol.name);
    }
}

#[test]
fn disks_are_lost_while_members_change_and_pipelines_lose_nodes_permanently() {
    let tables = crate::testing::shipped();
    for protocol in ["raft", "paxos", "registry", "dynamo"] {
        let has_both = |run: Scenario| has_fault(&run, &["wipe", "rot"]) && has_fault(&run, &["reconfigure"]);
        assert!(generated(&minimal(protocol, &[], &tables), 300).any(has_both), "{protocol}");
    }
    for protocol in ["three-phase", "partitioned-log", "stream-checkpoints", "mapreduce"] {
        let scenario = minimal(protocol, &[], &tables);
        let faults = generated(&scenario, 100).flat_map(|run| run.plan.faults);
        let permanent: BTreeSet<&str> = faults.filter(|fault| fault.permanent).map(|fault| fault.kind.name).collect();
        assert_eq!(permanent, BTreeSet::from(["crash"]), "{protocol}");
    }
}

#[test]
fn every_conditional_guarantee_is_checked_and_only_under_its_conditions_sampled() {
    let tables = crate::testing::shipped();
    for protocol in tables.protocols.iter().step_by(scaled(3, 1)) {
        for conditional in &protocol.hunt.guarantees {
            let mut checked = 0;
            for run in generated(&minimal(protocol.name, &[], &tables), 150) {
                let is_met = conditional.is_met(&run.config, &run.plan);
                let is_checked = match conditional.guarantee {
                    Guarantee::Linearizability => run.plan.check.linearizable && run.plan.level().is_none(),
                    Guarantee::StableLeader => run.plan.check.leader_changes.is_some(),
                    _ => run.config.get("survivors").is_some(),
                };
                assert!(is_met || !is_checked, "{}: {}", protocol.name, conditional.doc);
                checked += u32::from(is_checked);
            }
            assert!(checked >= 3, "{}: {checked} runs check {}", protocol.name, conditional.guarantee.name());
        }
    }
}

#[test]
fn neither_a_guarantee_nor_a_mode_changes_a_stated_key() {
    let tables = crate::testing::shipped();
    let read = |text: &str| load(Path::new("stated.toml"), text, &tables).unwrap_or_else(|error| panic!("{error}"));
    for run in generated(&read("protocol = \"queue\"\n[queue]\nrejects = \"10%\"\n"), 100) {
        assert!(run.config.odds("rejects") == Ppm::percent(10) && !run.plan.check.linearizable);
    }
    let unchecked = read("protocol = \"queue\"\n[check]\nlinearizable = false\n");
    assert!(generated(&unchecked, 100).all(|run| !run.plan.check.linearizable));
    for run in generated(&read("protocol = \"raft\"\n[network]\nloss = \"2%\"\n[clients]\nreads = 1\n"), 100) {
        assert_eq!((run.plan.network.loss, run.plan.check.leader_changes), (Ppm::percent(2), None));
        assert_eq!(run.plan.clients.mix.count("reads"), 1);
    }
}

#[test]
fn a_mode_brings_its_parameters_operations_and_faults_together() {
    let tables = crate::testing::shipped();
    let exercises_cache = |run: &Scenario| {
        let is_at_watch =
            |fault: &PlannedFault| ["Watch", "Changes"].iter().any(|kind| fault.written().to_string().contains(kind));
        run.config.choice("recipe") == "cache"
            && run.config.count("history") <= 4
            && matches!(run.plan.clients.mix.get("reads"), Some(Value::Count(30..=80)))
            && run.plan.faults.iter().any(is_at_watch)
    };
    let count = |without| generated(&minimal("registry", without, &tables), 400).filter(exercises_cache).count();
    let (with, without) = (count(&[]), count(&["modes"]));
    assert!(with > 2 * without && with >= 20, "{with} against {without}");
}

#[test]
fn a_complete_scenario_is_checked_for_linearizability_if_it_meets_the_conditions() {
    let tables = crate::testing::shipped();
    let is_checked = |rest: &str| {
        let text =
            format!("protocol = \"queue\"\nnodes = 4\nduration = \"5s\"\n[clients]\nworkload = \"queue\"\n{rest}");
        load(Path::new("queue.toml"), &text, &tables).unwrap_or_else(|error| panic!("{error}")).plan.check.linearizable
    };
    let patient = "[queue]\nsuspect-after = \"10s\"\n";
    assert!(is_checked(patient) && !is_checked(""));
    assert!(!is_checked(&format!("{patient}[check]\nlinearizable = false\n")));
}

#[test]
fn the_recorded_faults_of_a_reactive_run_replay_exactly_sampled() {
    let (tables, mut kinds) = (crate::testing::shipped(), std::collections::BTreeSet::new());
    for protocol in ["raft", "paxos", "dynamo"] {
        let runs = (0..).zip(generated(&minimal(protocol, &[], &tables), 1_000).collect::<Vec<_>>());
        let reactive = runs.filter(|(_, run)| has_fault(run, &["redeliver"]) && run.plan.heal.is_none());
        for (seed, mut scenario) in reactive.take(scaled(3, 60)) {
            let first = Subject::own(&scenario).run(Seed(seed), None);
            scenario.plan.faults = scenario.as_struck(&first.applied);
            let second = Subject::own(&scenario).run(Seed(seed), None);
            assert_eq!((first.digest, &first.applied), (second.digest, &second.applied), "{protocol}, seed {seed}");
            kinds.extend(first.applied.iter().filter(|fault| fault.acted > 0).map(|fault| fault.kind));
        }
    }
    assert!(kinds.contains("redeliver") && kinds.contains("client-request"), "{kinds:?}");
}

#[test]
fn ordered_links_and_synchronous_protocols_get_no_old_messages() {
    let tables = crate::testing::shipped();
    let redelivers = |scenario: &Scenario| generated(scenario, 40).any(|run| has_fault(&run, &["redeliver"]));
    let fifo =
        load(Path::new("s.toml"), "protocol = \"raft\"\n[network]\norder = \"fifo\"\n", &tables).expect("it loads");
    assert!(redelivers(&minimal("raft", &[], &tables)) && !redelivers(&fifo));
    assert!(!redelivers(&minimal("zab", &[], &tables)) && !redelivers(&minimal("three-phase", &[], &tables)));
}

#[test]
fn protocols_without_admission_control_keep_their_batches() {
    let tables = crate::testing::shipped();
    for (protocol, varies) in [("shards", true), ("files", false), ("transactions", false)] {
        let scenario = minimal(protocol, &[], &tables);
        let is_changed = |run: Scenario| run.config.get("batch") != scenario.config.get("batch");
        assert_eq!(generated(&scenario, 100).any(is_changed), varies, "{protocol}");
    }
}

#[test]
fn a_run_can_combine_modes() {
    let tables = crate::testing::shipped();
    let combines = |without: &[&str]| {
        let is_lease = |run: &Scenario| run.config.choice("read") == "lease";
        let changes = |run: &Scenario| run.config.choice("membership") != "fixed" && has_fault(run, &["reconfigure"]);
        generated(&minimal("raft", without, &tables), 400).filter(|run| is_lease(run) && changes(run)).count()
    };
    assert!(combines(&[]) > combines(&["combinations"]));
}

#[test]
fn raft_with_plain_elections_need_not_recover_from_a_removal_or_a_permanent_cut() {
    let tables = crate::testing::shipped();
    let disrupts = |elections: &str| {
        let text = format!("protocol = \"raft\"\n[raft]\nelections = \"{elections}\"\n[heal]\n");
        let runs = Vec::from_iter(generated(&load(Path::new("s.toml"), &text, &tables).expect("it loads"), 300));
        let has_cut = |run: &Scenario| run.plan.faults.iter().any(PlannedFault::is_permanent_partial_cut);
        [runs.iter().any(|run| has_fault(run, &["reconfigure"])), runs.iter().any(has_cut)]
    };
    assert_eq!([disrupts("plain"), disrupts("pre-vote")], [[false; 2], [true; 2]]);
}

#[test]
fn a_permanent_crash_does_not_add_to_a_lost_disk() {
    let scenario = minimal("mapreduce", &[], &crate::testing::shipped());
    for run in [1_799_080_000_308, 1_799_080_005_299].map(|seed| scenario.generate(Seed(seed))) {
        assert!(has_fault(&run, &["wipe"]) && run.plan.faults.iter().all(|fault| !fault.permanent));
    }
}

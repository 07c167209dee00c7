//! Tests that mutated runs stay within what the scenario might have drawn.

use std::path::Path;

use shaketable_reports::Side;

use super::*;
use crate::execution::run_once::Subject;
use crate::scenario::load::load;
use crate::scenario::tables::Tables;

fn scenario(name: &str) -> Scenario {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(name);
    let text = std::fs::read_to_string(&path).unwrap();
    let mut scenario = load(&path, &text, &Tables::shipped()).unwrap_or_else(|wrong| panic!("{wrong}"));
    // Only the faults matter here; clients just take time.
    scenario.plan.clients.count = 1;
    scenario
}

fn parent(scenario: &Scenario, seed: u64) -> Parent {
    let drawn = scenario.drawn(Seed(seed)).into_owned();
    let run = Subject { scenario: &drawn, side: Side::Own }.run(Seed(seed), None);
    let planned = drawn.plan.faults.clone();
    let mut scenario = drawn;
    scenario.plan.faults = scenario.as_struck(&run.applied);
    Parent { scenario, planned, seed: Seed(seed) }
}

/// Mutates two runs of a scenario many times.
fn many(name: &str) -> (Parent, Vec<Parent>) {
    let scenario = scenario(name);
    changes(&scenario, parent(&scenario, 1), &parent(&scenario, 2))
}

fn changes(scenario: &Scenario, one: Parent, other: &Parent) -> (Parent, Vec<Parent>) {
    let changed = |number| {
        mutated(&one, other, scenario, Seed(1_000 + number), &mut Seed(number).stream("test"))
            .expect("the protocol tolerates them all")
    };
    let all = (0..300).map(changed).collect();
    (one, all)
}

fn disks(run: &Parent) -> usize {
    run.scenario.plan.faults.iter().filter(|fault| DESTROYING_DISKS.contains(&fault.kind.name)).count()
}

#[test]
fn changed_faults_stay_within_what_was_planned() {
    let (before, all) = many("raft/rot-and-wipe.toml");
    let heal = before.scenario.plan.heal.expect("it heals").at;
    for run in &all {
        assert!(disks(run) <= disks(&before).max(1), "{} disks are lost", disks(run));
        for fault in &run.scenario.plan.faults {
            let like: Vec<&PlannedFault> =
                run.planned.iter().filter(|planned| planned.kind.name == fault.kind.name).collect();
            assert!(!like.is_empty(), "{:?} was never planned", fault.kind);
            assert!(when(fault) <= heal, "{:?} strikes after the heal", fault.kind);
            let longest = like.iter().filter_map(|planned| planned.lasting).map(|(_, high)| high).max();
            assert!(fault.lasting.map(|(_, high)| high) <= longest, "{:?} lasts too long", fault.kind);
            let unlimited = like.iter().any(|planned| planned.args.get("max-down") == Some(&Value::Choice("any")));
            assert!(unlimited || fault.args.get("max-down") != Some(&Value::Choice("any")), "{:?}", fault.kind);
        }
    }
}

#[test]
fn every_kind_of_change_is_made() {
    let (before, all) = many("raft/crashes.toml");
    let faults = |run: &Parent| {
        let told = |fault: &PlannedFault| fault.written().to_string();
        run.scenario.plan.faults.iter().map(told).collect::<Vec<String>>()
    };
    let known = faults(&before);
    assert!(known.len() > 3, "{known:?}");
    let different = all.iter().filter(|run| faults(run) != known).count();
    assert!(different > 290, "only {different} of 300 differ");
    let sizes: Vec<usize> = all.iter().map(|run| faults(run).len()).collect();
    assert!(sizes.iter().any(|&size| size > known.len()) && sizes.iter().any(|&size| size < known.len()));
    let (same, other): (Vec<&Parent>, Vec<&Parent>) = all.iter().partition(|run| run.seed == before.seed);
    assert!(same.len() > 100 && other.len() > 100, "{} keep the seed", same.len());
    assert!(aimed_elsewhere(&before, &all) > 10, "few strike another node");
}

/// Returns the number of runs with as many faults as before, but on other nodes.
fn aimed_elsewhere(before: &Parent, all: &[Parent]) -> usize {
    let ends = |run: &Parent| {
        let target = |fault: &PlannedFault| fault.args.get("node").map(ToString::to_string);
        run.scenario.plan.faults.iter().filter_map(target).collect::<Vec<_>>()
    };
    let known = ends(before);
    all.iter().map(ends).filter(|ends| ends.len() == known.len() && *ends != known).count()
}

#[test]
fn whom_a_protocol_calls_by_a_name_of_its_own_may_be_another_node() {
    let scenario = scenario("raft/crashes.toml");
    let planned = |node: Value| {
        let mut run = parent(&scenario, 1);
        run.planned.iter_mut().for_each(|fault| fault.args.set("node", node.clone()));
        let (before, all) = changes(&scenario, run, &parent(&scenario, 2));
        aimed_elsewhere(&before, &all)
    };
    let fixed = planned(Value::Target(Target::Node(NodeId::at(0))));
    let named = planned(Value::Text("primary".to_owned()));
    assert!(named > fixed + 10, "{named} against {fixed} for a node that is fixed");
}

#[test]
fn messages_stay_no_longer_under_way_where_that_is_bounded() {
    let scenario = scenario("dynamo/tombstones.toml");
    let bounded = scenario.fault_model().under_way.is_some();
    let late = |run: &Parent| {
        let faults = run.scenario.plan.faults.iter().filter(|fault| DELAYING.contains(&fault.kind.name));
        faults.map(|fault| fault.written().to_string()).collect::<Vec<_>>()
    };
    let mut swarm = scenario.clone();
    swarm.strategy = crate::scenario::Strategy::Swarm;
    assert!(bounded, "the scenario bounds nothing");
    let mut met = 0;
    for seed in 0..6 {
        let (one, other) = (parent(&swarm, seed), parent(&swarm, seed + 100));
        let change = mutated(&one, &other, &swarm, Seed(7), &mut Seed(seed).stream("test"));
        if let Some(change) = change {
            assert!(late(&change).iter().all(|fault| late(&one).contains(fault)), "seed {seed}");
            met += 1;
        }
    }
    assert!(met >= 3, "{met} changes were accepted");
}

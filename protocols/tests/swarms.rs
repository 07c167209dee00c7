//! Checks what each protocol declares for swarms: its fault model, its messages and its tunable
//! parameters.

use std::collections::BTreeSet;

use shaketable_all_protocols::all;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::param::{Args, DefaultValue, Value};
use shaketable_sim::plan::swarm::Swarm;
use shaketable_sim::plan::workload::WORKLOADS;
use shaketable_sim::plan::{Heal, Plan};
use shaketable_sim::protocol::{AnyService, ProtocolType};
use shaketable_sim::result::Run;

use crate::scale::scaled;

/// Runs a protocol with faults and parameters drawn from a seed.
fn run(protocol: &ProtocolType, seed: u64) -> Run<AnyService> {
    let mut plan = Plan::without_faults(5, Span::secs(11));
    plan.heal = Some(Heal::new(Instant::ZERO + Span::secs(5), Span::millis(5_900)));
    let name = match protocol.name {
        "synod" => "consensus",
        "two-phase" | "three-phase" | "transactions" => "lists",
        "files" => "files",
        "queue" => "queue",
        _ => "register",
    };
    let workload = WORKLOADS.iter().find(|known| known.name == name).expect("a workload of that name");
    (plan.clients.workload, plan.clients.mix) = (workload.name, Args::defaults(workload.params));
    plan.check.linearizable = !["dynamo", "queue", "zab"].contains(&protocol.name);
    let mut defaults = Args::defaults(protocol.params);
    if protocol.name == "ring" && seed.is_multiple_of(2) {
        // Only a ring that names its members can change them.
        defaults.set("members", Value::Count(4));
    }
    let draws = (0..8).map(|draw| Swarm::ALL.config(&defaults, protocol.params, protocol.dials, Seed(seed), draw));
    let config = draws.into_iter().find(|config| (protocol.check)(config, &plan).is_empty()).unwrap_or(defaults);
    let mut drawn = Swarm::ALL.plan(&plan, &protocol.tolerated_faults(&config, &plan), Seed(seed), 0);
    if protocol.name == "three-phase" {
        // It refuses what keeps messages from arriving in time.
        drawn.network = plan.network;
        drawn.faults.retain(|fault| {
            let faults = vec![fault.clone()];
            (protocol.check)(&config, &Plan { faults, ..plan.clone() }).is_empty()
        });
    }
    let plan = drawn;
    assert_eq!((protocol.check)(&config, &plan), vec![], "{} refuses what seed {seed} draws", protocol.name);
    protocol.run_plan(&plan, &config, None, Seed(seed))
}

#[test]
fn every_protocol_survives_what_it_says_it_bears_and_names_all_its_messages_sampled() {
    // The data pipelines have workloads of their own.
    for protocol in all().iter().filter(|protocol| protocol.workloads.is_empty()) {
        let mut sent = BTreeSet::new();
        for seed in 0..scaled(15, 120) {
            let run = run(protocol, seed);
            assert_eq!(run.verdict, Verdict::Pass, "{} with seed {seed}", protocol.name);
            sent.extend(run.messages.iter().map(|sent| sent.kind));
        }
        let between_nodes = |kind: &&&str| !["Request", "Answer"].contains(*kind);
        let unnamed: Vec<&&str> =
            sent.iter().filter(between_nodes).filter(|kind| !protocol.messages.contains(kind)).collect();
        assert_eq!(unnamed, [] as [&&str; 0], "{}", protocol.name);
        let unsent: Vec<&&str> = protocol.messages.iter().filter(|kind| !sent.contains(*kind)).collect();
        assert!(unsent.len() * 3 <= protocol.messages.len(), "{} never sent {unsent:?}", protocol.name);
    }
}

#[test]
fn every_dial_has_values_of_its_parameter() {
    for protocol in all() {
        for dial in protocol.dials {
            let param = protocol.params.iter().find(|param| param.name == dial.param);
            let param = param.unwrap_or_else(|| panic!("{} has no parameter {}", protocol.name, dial.param));
            for value in dial.values {
                assert!(DefaultValue::Value(*value).value(&param.shape).is_some(), "{} {}", protocol.name, dial.param);
            }
        }
    }
}

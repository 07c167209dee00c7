//! The data that a trace accumulates from changes equals what each node would show afresh.

use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::swarm::Swarm;
use shaketable_sim::plan::{CLIENTS, ClientPlan, Plan};
use shaketable_sim::protocol::{ProtocolType, Setting, WorkloadType, shipped_workloads};
use shaketable_sim::result::Coverage;
use shaketable_sim::trace::Scope;
use shaketable_sim::world::inspection::Inspection;
use shaketable_sim::world::probe::Probe;

use crate::scale::scaled;

/// A missed change stays missed until its key changes again, so a sample of the events suffices.
const INTERVAL: u64 = 40;

fn inspection(event: u64) -> Option<Inspection> {
    let mut inspection = Inspection::default();
    inspection.verifies_data = true;
    event.is_multiple_of(INTERVAL).then_some(inspection)
}

/// Returns the first workload that a protocol accepts, with the fewest nodes from five on.
fn cluster(protocol: &'static ProtocolType, config: &Args) -> (&'static WorkloadType, Plan) {
    for workload in protocol.workloads.iter().chain(shipped_workloads()).filter(|it| protocol.serves(it)) {
        let mut clients = Args::defaults(CLIENTS);
        Args::defaults(workload.params).iter().for_each(|(name, value)| clients.set(name, value.clone()));
        for nodes in 5..20 {
            let mut plan = Plan::without_faults(nodes, Span::secs(4));
            plan.clients = ClientPlan::drawing(&clients, workload.name, workload.params);
            plan.check.linearizable = false;
            if protocol.misfits(config, &plan, (workload, None)).is_empty() {
                return (workload, plan);
            }
        }
    }
    panic!("{} accepts no cluster", protocol.name);
}

/// Adds restarts and any membership changes.
fn add_faults(protocol: &ProtocolType, config: &Args, plan: &mut Plan) {
    let crash = PlannedFault::new("crash", &[("node", "random")]).expect("a fault");
    let crash = crash.lasting(Span::millis(10), Span::millis(100));
    plan.faults.push(crash.every(Span::millis(300), Span::millis(900)));
    let model = protocol.tolerated_faults(config, plan);
    if model.commands.contains(&"reconfigure") {
        let node = if model.leaders { "leader" } else { "random" };
        let change = PlannedFault::new("reconfigure", &[("node", node), ("members", "majority")]).expect("a fault");
        plan.faults.push(change.every(Span::millis(500), Span::secs(1)));
    }
}

#[test]
fn the_recorded_data_of_every_protocol_equals_a_fresh_view_sampled() {
    Probe { before_event: |_| None, inspection, scope: || Scope::All, take_logs: Vec::new, describe_panic: |_| None }
        .install();
    for protocol in &*shaketable_all_protocols::all().leak() {
        let mut defaults = Args::defaults(protocol.params);
        if protocol.name == "ring" {
            // Only a ring that names its members can change them.
            defaults.set("members", Value::Count(4));
        }
        let (workload, mut directed) = cluster(protocol, &defaults);
        add_faults(protocol, &defaults, &mut directed);
        let mut total = Coverage::default();
        for seed in (0..scaled(4, 40)).map(Seed) {
            let fits = |config: &Args, plan: &Plan| protocol.misfits(config, plan, (workload, None)).is_empty();
            let drawn = Swarm::ALL.config(&defaults, protocol.params, protocol.dials, seed, 0);
            let args = if fits(&drawn, &directed) { &drawn } else { &defaults };
            let drawn = Swarm::ALL.plan(&directed, &protocol.tolerated_faults(args, &directed), seed, 0);
            let plan = if seed.0 % 2 == 1 && fits(args, &drawn) { &drawn } else { &directed };
            let check_level = |_: &_, _: &_| unreachable!("the plan has no level");
            let setting = Setting { plan, args, bug: None, seed, workload, script: None, check_level };
            println!("{} with seed {seed}", protocol.name);
            total.add(&protocol.execute(&setting, None, Some(&mut |_| {})).coverage);
        }
        assert!(total.restarts > 0 && total.completed_ops > 0, "{}", protocol.name);
        let changes_members = ["raft", "paxos", "ring", "dynamo"].contains(&protocol.name);
        assert!(!changes_members || total.reconfigurations > 1, "{}", protocol.name);
    }
}

//! An async node has the hooks of any other node.

use std::collections::BTreeSet;

use serde_json::Value;
use shaketable_sim::adapters::tasks::{AsyncNode, Io, Tasks};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::facts::{Milestone, VoterSet};
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::node::{Ctx, NoInvariants, NoMessage, Node, Recovered};
use shaketable_sim::plan::Plan;
use shaketable_sim::result::Run;
use shaketable_sim::spec::register::Register;
use shaketable_sim::world;

use crate::tasks::{Values, alone};

const SYNCED: Milestone = Milestone { name: "rounds-synced", doc: "a round became durable" };
const FAILED: Milestone = Milestone { name: "rounds-failed", doc: "a round met a disk error" };

/// Writes a record every 10 ms. Its configuration is its version.
struct Writer<const HANDLES: bool>;

#[derive(Default)]
struct State {
    version: u64,
    rounds: u64,
}

impl<const HANDLES: bool> AsyncNode for Writer<HANDLES> {
    type Config = u64;
    type Msg = NoMessage;
    type Record = u64;
    type Service = Register;
    type State = State;
    type Invariants = NoInvariants;

    const MILESTONES: &'static [Milestone] = &[SYNCED, FAILED];
    const HANDLES_DISK_ERRORS: bool = HANDLES;

    async fn run(version: u64, _: Recovered<u64>, io: Io<Self>) {
        io.update(|state| state.version = version);
        for round in 1.. {
            io.write(round);
            let pause = io.sleep(Span::millis(10));
            tokio::select! {
                biased;
                _ = io.disk_error() => io.reached(FAILED),
                () = io.sync() => io.reached(SYNCED),
            }
            io.update(|state| state.rounds = round);
            pause.await;
            if version == 0 {
                io.halt("version 0 is unsupported");
            }
        }
    }

    fn details(state: &State) -> Vec<(&'static str, String)> {
        vec![("version", state.version.to_string()), ("rounds", state.rounds.to_string())]
    }

    fn upgraded(version: &u64) -> u64 {
        version + 1
    }

    fn file(round: &u64) -> &'static str {
        if round.is_multiple_of(2) { "even" } else { "odd" }
    }

    fn named(_: &u64, name: &str, states: &[Option<&State>]) -> Vec<NodeId> {
        let is_named = |node: &NodeId| states[node.index()].is_some_and(|state| name == format!("v{}", state.version));
        NodeId::all(states.len()).filter(is_named).collect()
    }

    fn replicas(_: &u64, nodes: usize) -> BTreeSet<NodeId> {
        NodeId::all(nodes).skip(1).collect()
    }

    fn other_quorums(_: &u64, _: usize) -> Vec<VoterSet> {
        vec![VoterSet::majority([NodeId::at(0)].into())]
    }

    fn is_restored(state: &State) -> bool {
        state.version > 1
    }

    fn lease_length(version: &u64) -> Option<Span> {
        Some(Span::secs(*version))
    }

    fn lease_until(state: &State) -> Option<Instant> {
        Some(Instant::ZERO + Span::secs(state.version))
    }
}

fn traced<const HANDLES: bool>(plan: &Plan, version: u64) -> (Run<Register>, Vec<Value>) {
    let mut lines = Vec::new();
    let run =
        world::run::<Tasks<Writer<HANDLES>>>(plan, &version, &Values, Seed(1), Some(&mut |line| lines.push(line)));
    (run, lines)
}

/// Returns a plan in which a fault strikes n1 from 200 to 400 ms.
fn with_fault(kind: &str) -> Plan {
    let fault = PlannedFault::new(kind, &[("node", "n1")]).expect("a fault");
    let mut plan = alone();
    (plan.nodes, plan.disk.restart) = (3, (Span::millis(5), Span::millis(50)));
    plan.faults = vec![fault.at(Span::millis(200)).lasting(Span::millis(200), Span::millis(200))];
    plan
}

#[test]
fn milestones_are_counted_and_details_are_traced() {
    let (run, lines) = traced::<false>(&alone(), 1);
    let rounds = run.coverage.milestones[SYNCED.name];
    let last = lines.iter().rev().find_map(|line| line["details"]["rounds"].as_str());
    assert!(rounds > 50);
    assert_eq!(last, Some(rounds.to_string().as_str()));
}

#[test]
fn an_upgrade_starts_the_next_version() {
    let (_, lines) = traced::<false>(&with_fault("upgrade"), 1);
    let boots = lines.iter().filter(|line| line["kind"] == "boot" && line["node"] == "n1");
    assert_eq!(boots.map(|line| &line["details"]["version"]).collect::<Vec<_>>(), ["1", "2", "1"]);
}

#[test]
fn a_disk_error_stops_the_node_unless_its_tasks_handle_it() {
    for kind in ["fail-sync", "full-disk"] {
        let (stopped, _) = traced::<false>(&with_fault(kind), 1);
        assert!(stopped.coverage.restarts > 0 && stopped.coverage.milestones[FAILED.name] == 0, "{kind}");
        let (handled, _) = traced::<true>(&with_fault(kind), 1);
        assert_eq!(handled.coverage.restarts, 0, "{kind}");
        assert!(handled.coverage.milestones[FAILED.name] > 10, "{kind}: sleeps must end despite the errors");
    }
}

#[test]
fn a_task_can_stop_its_node() {
    let (run, lines) = traced::<false>(&alone(), 0);
    assert!(run.coverage.restarts > 0);
    assert!(lines.iter().any(|line| line["effects"].to_string().contains("halt: version 0 is unsupported")));
}

#[test]
fn the_simulator_gets_the_answers_of_the_other_hooks() {
    type Wrapped = Tasks<Writer<false>>;
    let boot = |version: u64| {
        let (mut rng, mut effects) = (Seed(1).stream("node"), Vec::new());
        let ctx = &mut Ctx::new(NodeId::at(0), 3, Instant::ZERO, &mut rng, &mut effects);
        Wrapped::boot(&version, Recovered::new(true, Vec::new()), ctx)
    };
    let (old, new) = (boot(1), boot(2));
    assert_eq!(Wrapped::named(&1, "v2", &[Some(&old), None, Some(&new)]), [NodeId::at(2)]);
    assert_eq!((old.is_restored(), new.is_restored()), (false, true));
    assert_eq!(new.lease_until(), Some(Instant::ZERO + Span::secs(2)));
    assert_eq!(Wrapped::lease_length(&3), Some(Span::secs(3)));
    assert_eq!((Wrapped::file(&1), Wrapped::file(&2)), ("odd", "even"));
    assert_eq!(Wrapped::replicas(&1, 2), [NodeId::at(1)].into());
    assert_eq!(Wrapped::other_quorums(&1, 2)[0].members, [NodeId::at(0)].into());
}

#[test]
fn a_trace_shows_sleeps_but_no_internal_timers() {
    let (run, lines) = traced::<false>(&alone(), 1);
    let effects = lines.iter().filter_map(|line| line["effects"].as_array()).flatten().filter_map(Value::as_str);
    let timers: Vec<_> = effects.filter(|effect| effect.contains(" timer ")).collect();
    assert!(timers.len() > 50);
    assert!(
        timers.iter().all(|timer| timer.starts_with("set timer Sleep(") && timer.ends_with(") 10ms")),
        "{timers:?}"
    );
    assert_eq!(run.digest, crate::tasks::run::<Writer<false>>(&alone(), &1, 1).digest);
}

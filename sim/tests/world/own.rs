//! Facts that only a protocol knows of its nodes: their names, which of them hold no replica, and
//! invariants of all nodes together.

use std::collections::BTreeSet;

use serde_json::Value as Json;
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::check::invariant::{InvariantViolation, Property};
use shaketable_sim::facts::{Observation, VoterSet};
use shaketable_sim::faults::{FAULTS, FaultType, PlannedFault};
use shaketable_sim::node::{Ctx, Invariants, NoMessage, Node, Op, Recovered};
use shaketable_sim::param::target::CustomTarget;
use shaketable_sim::param::{Args, Entry, Raw, RawKind, Value, parse_table_naming};
use shaketable_sim::plan::{Heal, Plan};
use shaketable_sim::result::Run;
use shaketable_sim::spec::Objects;
use shaketable_sim::spec::counter::Counter;
use shaketable_sim::world;

use crate::world::common::{adding, calm, fault, target};

const REGISTRY: NodeId = NodeId::at(0);

/// A node of a shop. The first node is a registry, without a log; the others have applied five
/// entries. All of them serve.
#[derive(Clone)]
struct Shop {
    me: NodeId,
    counters: Objects<Counter>,
}

/// The facts that the protocol reports.
#[derive(Clone, Copy, Default)]
struct Said {
    /// Whether the registry holds no replica, and is needed all the same.
    kinds: bool,
    /// Number of nodes that must be up at any time.
    up: usize,
}

impl Node for Shop {
    type Config = Said;
    type Msg = NoMessage;
    type Timer = ();
    type Record = ();
    type Service = Counter;
    type Invariants = Enough;

    fn boot(_: &Said, _: Recovered<()>, ctx: &mut Ctx<'_, Self>) -> Self {
        Shop { me: ctx.me(), counters: Objects::default() }
    }

    fn on_request(&mut self, id: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>) {
        let ret = self.counters.apply(&op);
        ctx.reply(id, ret);
    }

    fn observe(&self) -> Observation {
        let applied = if self.me == REGISTRY { 0 } else { 5 };
        Observation { commit: applied, applied, ..Observation::default() }
    }

    fn replicas(said: &Said, nodes: usize) -> BTreeSet<NodeId> {
        NodeId::all(nodes).filter(|node| !said.kinds || *node != REGISTRY).collect()
    }

    fn other_quorums(said: &Said, _: usize) -> Vec<VoterSet> {
        said.kinds.then(|| VoterSet::majority(BTreeSet::from([REGISTRY]))).into_iter().collect()
    }

    fn named(_: &Said, name: &str, nodes: &[Option<&Self>]) -> Vec<NodeId> {
        match name {
            "registry" => vec![REGISTRY],
            "last" => nodes.iter().flatten().map(|node| node.me).max().into_iter().collect(),
            _ => Vec::new(),
        }
    }
}

/// Invariant: at least this many nodes are up.
#[derive(Clone)]
struct Enough(usize);

impl Invariants<Shop> for Enough {
    const PROPERTIES: &'static [Property] = &[Property { name: "enough", doc: "enough nodes are up" }];

    fn new(_: usize) -> Enough {
        Enough(0)
    }

    fn configured(self, said: &Said) -> Enough {
        Enough(said.up)
    }

    fn after_event(&mut self, _: NodeId, _: &Shop) -> Result<(), Box<InvariantViolation>> {
        Ok(())
    }

    fn compares_nodes(&self) -> bool {
        self.0 > 0
    }

    fn after_event_among(&mut self, nodes: &[Option<&Shop>]) -> Result<(), Box<InvariantViolation>> {
        // Only once all have booted.
        let up = nodes.iter().flatten().count();
        if nodes.last().is_some_and(Option::is_none) || up >= self.0 {
            return Ok(());
        }
        Err(InvariantViolation::new("enough", format!("{up} nodes are up")))
    }
}

fn shake(faults: Vec<PlannedFault>, said: Said) -> (Run<Counter>, Vec<Json>) {
    let heal = Some(Heal::new(Instant::ZERO + Span::secs(1), Span::millis(900)));
    let plan = Plan { nodes: 4, faults, heal, ..calm() };
    let mut lines = Vec::new();
    let run = world::run::<Shop>(&plan, &said, &adding, Seed(1), Some(&mut |line| lines.push(line)));
    (run, lines)
}

/// Reads `KIND = { node = … }` as in a scenario file.
fn named(kind: &str, target: RawKind) -> PlannedFault {
    let raw = |kind| Raw { at: 0..0, kind };
    let table = raw(RawKind::Table(vec![Entry { key: "node".to_owned(), at: 0..0, value: raw(target) }]));
    let kind: &'static FaultType = FAULTS.iter().find(|known| known.name == kind).expect("a kind of fault");
    let (mut args, wrong) = parse_table_naming(&[kind.params], &table, &["registry", "last"]);
    args.set("max-down", Value::Choice("any"));
    assert_eq!(wrong, []);
    PlannedFault { args, ..fault(kind.name, &[], Span::millis(500), Some(Span::millis(100))) }
}

fn text(text: &str) -> RawKind {
    RawKind::Text(text.to_owned())
}

#[test]
fn a_name_of_the_protocols_own_means_whom_it_fits_when_the_fault_strikes() {
    let list = |texts: &[&str]| RawKind::List(texts.iter().map(|one| Raw { at: 0..0, kind: text(one) }).collect());
    for (target, means) in [
        (text("registry"), "\"n1\""),
        (text("last"), "\"n4\""),
        (text("not(registry, n2)"), "[\"n3\", \"n4\"]"),
        (list(&["last", "n2"]), "[\"n2\", \"n4\"]"),
    ] {
        let planned = named("pause", target);
        let (run, _) = shake(vec![planned.clone()], Said::default());
        let struck: Vec<String> = run.applied.iter().map(|fault| fault.args.to_string()).collect();
        assert_eq!(struck.len(), 1, "{}", planned.args);
        assert!(struck[0].contains(&format!("node = {means}")), "{} was {}", planned.args, struck[0]);
    }
    // A name that the protocol does not know matches no node.
    let mut args = Args::defaults(named("pause", text("last")).kind.params);
    args.set("node", Value::CustomTarget(Box::new(CustomTarget::of_unknown_words("boss").expect("a custom target"))));
    assert_eq!(shake(vec![PlannedFault { args, ..named("pause", text("last")) }], Said::default()).0.applied, []);
}

#[test]
fn a_node_without_a_replica_is_needed_and_need_not_catch_up() {
    let said = Said { kinds: true, up: 0 };
    assert_eq!(shake(Vec::new(), said).0.verdict, Verdict::Pass);
    let Verdict::Violation(blamed) = shake(Vec::new(), Said::default()).0.verdict else { panic!("it was not blamed") };
    assert_eq!(blamed.signature(), "liveness/catch-up");
    assert!(blamed.story[0].contains(" has not caught up within the recovery bound of "), "{blamed:?}");
    // A heal restarts a registry that was to stay down, because nothing works without it. One of
    // the other nodes may stay down.
    let gone =
        |node| PlannedFault { permanent: true, ..fault("crash", &[("node", target(node))], Span::millis(500), None) };
    let restarts = |node| shake(vec![gone(node)], said).0.coverage.restarts;
    assert_eq!((restarts("n1"), restarts("n2")), (1, 0));
}

#[test]
fn what_must_hold_of_all_nodes_at_once_is_checked_after_each_event() {
    let crash = |node| {
        let params = [("node", target(node)), ("max-down", Value::Choice("any"))];
        fault("crash", &params, Span::millis(500), Some(Span::millis(200)))
    };
    let said = Said { kinds: true, up: 3 };
    assert_eq!(shake(vec![crash("n1")], said).0.verdict, Verdict::Pass);
    let Verdict::Violation(violation) = shake(vec![crash("n1"), crash("n2")], said).0.verdict else {
        panic!("two of four were down")
    };
    assert_eq!(violation.signature(), "invariant/enough");
    assert!(violation.story.iter().any(|line| line.contains("enough nodes are up")), "{:?}", violation.story);
}

#[test]
fn permanent_cuts_are_the_same_trouble_one_by_one_or_together() {
    let said = Said { kinds: true, up: 0 };
    let core = |faults: Vec<PlannedFault>| {
        let (_, lines) =
            shake(faults.into_iter().map(|fault| PlannedFault { permanent: true, ..fault }).collect(), said);
        let heal = lines.iter().find(|line| line["kind"] == "heal").expect("a heal");
        heal["core"].to_string()
    };
    let cut = |from: &str| {
        let ends = [("from", target(from)), ("to", target("n4")), ("both", Value::Flag(true))];
        fault("cut", &ends, Span::millis(500), None)
    };
    let isolated = core(vec![fault("isolate", &[("node", target("n4"))], Span::millis(500), None)]);
    assert!(isolated.contains("n3") && !isolated.contains("n4"), "{isolated}");
    assert_eq!(core(vec![cut("n1"), cut("n2"), cut("n3")]), isolated);
}

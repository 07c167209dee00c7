//! Tests of type erasure: it does not change what is checked, invoked or written.

use std::panic::catch_unwind;

use crate::base::id::{ClientId, Key, NodeId, OpId, RequestId};
use crate::base::rng::{Seed, Stream};
use crate::base::time::Instant;
use crate::check::linearizable::{Budget, Linearizability, check};
use crate::node::{Ctx, NoInvariants, NoMessage, Node, Recovered};
use crate::param::{Args, Param, Value};
use crate::plan::workload::Workload;
use crate::spec::any::{self, Any};
use crate::spec::history::{History, Moment, Operation, Outcome};
use crate::spec::kv::Kv;
use crate::spec::{Footprint, Spec};
use serde::{Deserialize, Serialize};

use super::service::{AnyService, Op, untyped_history};
use super::{Mode, Protocol, ProtocolType, Service, shipped_workloads};

/// An account that never holds less than nothing.
#[derive(Clone, Debug)]
struct Account;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Deal {
    Look(Key),
    Put(Key, u64),
    Take(Key, u64),
    Empty(Key),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Told {
    Holds(u64),
    TooLittle,
}

crate::words!(Deal, Told);

impl Spec for Account {
    type Op = Deal;
    type Ret = Told;
    type State = u64;

    fn key(deal: &Deal) -> Key {
        let (Deal::Look(key) | Deal::Put(key, _) | Deal::Take(key, _) | Deal::Empty(key)) = deal;
        *key
    }

    fn apply(holds: &mut u64, deal: &Deal) -> Told {
        match deal {
            Deal::Look(_) => {}
            Deal::Put(_, sum) => *holds += sum,
            Deal::Take(_, sum) if sum > holds => return Told::TooLittle,
            Deal::Take(_, sum) => *holds -= sum,
            Deal::Empty(_) => *holds = 0,
        }
        Told::Holds(*holds)
    }

    fn is_read(deal: &Deal) -> bool {
        matches!(deal, Deal::Look(_))
    }

    fn footprint(deal: &Deal, told: Option<&Told>) -> Footprint<u64> {
        match (deal, told) {
            (Deal::Empty(_), _) => Footprint::Overwrites(0),
            (Deal::Look(_), Some(Told::Holds(sum))) => Footprint::Finds(*sum),
            _ => Footprint::Unclear,
        }
    }
}

/// Creates a history of six operations that may overlap, with results that may be wrong.
fn history(seed: u64) -> History<Account> {
    let rng = &mut Seed(seed).stream("history");
    let mut holds = [0; 2];
    let mut order = 0;
    let mut moment = |rng: &mut Stream| {
        order += 1 + rng.below(3) as u32 * 10;
        Moment { order, at: Instant::nanos(order.into()) }
    };
    let operation = |seq| {
        let key = Key::at(rng.below(2) as usize);
        let deal = match rng.below(4) {
            0 => Deal::Look(key),
            1 => Deal::Put(key, rng.below(3)),
            2 => Deal::Take(key, rng.below(3)),
            _ => Deal::Empty(key),
        };
        let mut ret = Account::apply(&mut holds[key.index()], &deal);
        if rng.below(6) == 0 {
            ret = Told::Holds(rng.below(4));
        }
        let invoked = moment(rng);
        let returned = Moment { order: invoked.order + 1 + rng.below(40) as u32, at: invoked.at };
        let outcome = if rng.below(5) == 0 { Outcome::Unknown } else { Outcome::Ok { ret, returned } };
        Operation { id: OpId { client: ClientId::at(0), seq }, op: deal, invoked, node: NodeId::at(0), outcome }
    };
    let mut history: History<Account> = (1..=6).map(operation).collect();
    // All moments are different.
    let mut known: Vec<u32> = Vec::new();
    for operation in &mut history {
        while known.contains(&operation.invoked.order) {
            operation.invoked.order += 1;
        }
        known.push(operation.invoked.order);
        if let Outcome::Ok { returned, .. } = &mut operation.outcome {
            returned.order = returned.order.max(operation.invoked.order + 1);
            while known.contains(&returned.order) {
                returned.order += 1;
            }
            known.push(returned.order);
        }
    }
    history
}

/// Returns the result of the check, with its cost.
fn judged<S: Spec>(history: &History<S>) -> String {
    match check(history, Budget { states: 10_000, bytes: 10_000_000 }) {
        Linearizability::Linearizable { states } => format!("{states} states"),
        Linearizability::Violation(found) => found.tell().join("\n"),
        Linearizability::Inconclusive { reason, .. } => reason.to_string(),
    }
}

#[test]
fn a_history_without_types_is_judged_as_the_one_with_types() {
    let mut wrong = 0;
    for seed in 0..3_000 {
        let history = history(seed);
        let typed = judged(&history);
        wrong += u32::from(!typed.ends_with("states"));
        assert_eq!(judged(&untyped_history(history)), typed, "seed {seed}");
    }
    assert!((300..2_700).contains(&wrong), "{wrong} of 3,000 were wrong: one kind was hardly tried");
}

#[test]
fn operations_are_what_they_were() {
    let look = Op::of::<Account>(Deal::Look(Key::at(1)));
    assert_eq!((look.to_string().as_str(), AnyService::key(&look)), ("look k2", Key::at(1)));
    assert_eq!(look.typed::<Account>(), Some(&Deal::Look(Key::at(1))));
    assert!(
        look.typed::<Any>().is_none() && look == look.clone() && look != Op::of::<Account>(Deal::Empty(Key::at(1)))
    );
    // An operation of the simulator is the same, whichever type it comes from.
    let put =
        shipped_workloads().iter().find(|workload| workload.name == "kv").expect("kv").read("put k1 7").expect("read");
    let Op::Shipped(any::Op::Kv(plain)) = &put else { panic!("{put:?} is somebody's own") };
    assert_eq!(Op::of::<Kv>(plain.clone()), put);
    assert_eq!(put.typed::<Kv>(), Some(plain));
}

/// Returns the operations of a workload's client, if the objects respond at once.
fn asked<S: Service>(workload: &dyn Workload<S>) -> Vec<String> {
    let (mut states, mut last, rng) = (vec![S::State::default(); 3], None, &mut Seed(5).stream("client"));
    let mut next = |seq| {
        let op = workload.next(OpId { client: ClientId::at(0), seq }, last.as_ref(), rng);
        let ret = S::apply(&mut states[S::key(&op).index()], &op);
        let shown = format!("{op} → {ret}");
        last = Some((op, ret));
        shown
    };
    (1..500).map(&mut next).collect()
}

#[test]
fn a_shipped_workload_asks_nodes_of_one_member_for_the_same_as_nodes_of_all() {
    let kv = shipped_workloads().iter().find(|workload| workload.name == "kv").expect("kv");
    let mut mix = Args::defaults(kv.params);
    mix.set("cas", Value::Count(40));
    let all = asked::<Any>(&*kv.of(&mix, crate::plan::LongRuns::Bounded, None));
    assert!(all.iter().any(|shown| shown.contains("cas") && shown.ends_with("swapped")));
    assert_eq!(asked::<Kv>(&*kv.of(&mix, crate::plan::LongRuns::Bounded, None)), all);
    assert!(kv.is_for::<Kv>() && kv.is_for::<Any>() && !kv.is_for::<Account>());
}

/// A server of accounts, which these tests only register.
#[derive(Clone)]
struct Teller;

impl Node for Teller {
    type Config = ();
    type Msg = NoMessage;
    type Timer = ();
    type Record = ();
    type Service = Account;
    type Invariants = NoInvariants;

    fn boot((): &(), _: Recovered<()>, _: &mut Ctx<'_, Self>) -> Self {
        Teller
    }

    fn on_request(&mut self, _: RequestId, _: Deal, _: &mut Ctx<'_, Self>) {}
}

fn accounts(workload: &'static str, params: &'static [Param]) -> ProtocolType {
    let protocol = Protocol::<Teller>::new("accounts", "accounts", |_| ());
    protocol.workload(workload, "looks", params, |_, _, _, _| Deal::Look(Key::at(0))).into()
}

#[test]
fn the_first_own_workload_is_the_default() {
    let accounts = accounts("looks", &[]);
    assert_eq!(accounts.default_workload(), Some("looks"));
    assert_eq!(accounts.workloads[0].read("look k2").expect("an operation").to_string(), "look k2");
}

#[test]
fn names_that_mean_something_else_are_refused() {
    const TIMEOUT: &[Param] = &[Param::count("timeout", 0..=9, 1, "how long")];
    for (workload, params, why) in [
        ("looks", TIMEOUT, "`timeout` is a key of `[clients]` and cannot be redefined by the workload `looks`"),
        ("kv", &[], "duplicate workload `kv`"),
    ] {
        let Err(panic) = catch_unwind(|| accounts(workload, params)) else { panic!("{workload} was taken") };
        assert_eq!(panic.downcast_ref::<String>().map(String::as_str), Some(why));
    }
}

#[test]
fn a_mode_may_name_only_what_its_protocol_has() {
    const BATCH: &[Param] = &[Param::count("batch", 1..=9, 1, "the batch size")];
    let mut protocol = accounts("looks", &[]);
    (protocol.params, protocol.messages) = (BATCH, &["Ping"]);
    let valid = Mode::new("small").params(&[("batch", &["1", "2"])]).messages(&["Ping"]).faults(&["crash"]);
    assert_eq!(valid.validate(&protocol), Ok(()));
    for (mode, error) in [
        (valid.params(&[("bach", &["1"])]), "did you mean `batch`?"),
        (valid.params(&[("batch", &["10"])]), "`10` is not a valid value of `batch`"),
        (valid.params(&[("batch", &[])]), "`batch` has no values"),
        (valid.clients(&[("reads", &["1"])]), "no workload accepts"),
        (valid.messages(&["Pong"]), "unknown message type `Pong`"),
        (valid.milestones(&["paid"]), "unknown milestone `paid`"),
        (valid.faults(&["crush"]), "unknown fault type `crush`"),
    ] {
        assert!(mode.validate(&protocol).is_err_and(|why| why.contains(error)), "{error}");
    }
}

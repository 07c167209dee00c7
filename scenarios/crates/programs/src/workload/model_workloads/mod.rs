//! The workloads `set`, `lock`, `bank` and `unique-ids`, which the models of `check` verify.

mod check;
mod operations;
mod stores;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;
use shaketable_core::scenario::backend::WorkloadEntry;
use shaketable_histories::models;
use shaketable_sim::base::id::{Key, OpId};
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::check::invariant::Property;
use shaketable_sim::param::{Args, Param};
use shaketable_sim::plan::workload::Workload;
use shaketable_sim::plan::workload::hosted::{FinalRead, HostedWorkload};
use shaketable_sim::protocol::{ProtocolType, Setting};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{History, Operation, Outcome};

use super::checking::{Checked, Rules, result};
use super::node::Codec;
use super::{descriptor, network};
use crate::spec::model_check::ModelCheck;
use crate::spec::program::Program;
use operations::{MAX_KEYS, Modeled, Op, decode, encode};
use stores::StoreChecker;

/// A workload. It has the name of its model.
struct Kind {
    name: &'static str,
    doc: &'static str,
    property: Property,
    params: &'static [Param],
    generate: fn(&Args, OpId, &mut Stream) -> Op,
}

const READS: Param = Param::count("reads", 0..=100, 30, "the percentage of reads");

static KINDS: [Kind; 4] = [
    Kind {
        name: "set",
        doc: "additions of unique elements to sets, and reads of whole sets",
        property: Property { name: "set-contents", doc: "each set is linearizable: no acknowledged element is lost" },
        params: &[Param::count("keys", 1..=MAX_KEYS, 1, "the number of sets"), READS],
        generate: set,
    },
    Kind {
        name: "lock",
        doc: "attempts to acquire and release locks",
        property: Property { name: "mutual-exclusion", doc: "each lock is linearizable: it has at most one holder" },
        params: &[Param::count("keys", 1..=MAX_KEYS, 1, "the number of locks")],
        generate: lock,
    },
    Kind {
        name: "bank",
        doc: "transfers between accounts, and reads of all balances",
        property: Property {
            name: "balances",
            doc: "each read shows all accounts, the same total, and no overdraft unless that is allowed",
        },
        params: &[
            Param::count("accounts", 2..=MAX_KEYS, 4, "the number of accounts"),
            READS,
            Param::flag("overdraft", true, "whether a balance may be negative"),
        ],
        generate: bank,
    },
    Kind {
        name: "unique-ids",
        doc: "requests for new IDs",
        property: Property { name: "unique-ids", doc: "no ID is issued twice" },
        params: &[],
        generate: |_, _, _| Op::Generate,
    },
];

fn set(args: &Args, id: OpId, rng: &mut Stream) -> Op {
    let key = Key::at(rng.below(args.count("keys")) as usize);
    let element = (id.client.index() as u64 + 1) * 1_000_000 + u64::from(id.seq);
    if rng.below(100) < args.count("reads") { Op::Read(key) } else { Op::Add(key, element) }
}

/// Some releases come from clients without the lock. They also free a lock whose `acquire` timed
/// out and took effect later.
fn lock(args: &Args, id: OpId, rng: &mut Stream) -> Op {
    let key = Key::at(rng.below(args.count("keys")) as usize);
    if rng.below(10) == 0 { Op::Release(key, id.client) } else { Op::Acquire(key, id.client) }
}

fn bank(args: &Args, _: OpId, rng: &mut Stream) -> Op {
    let accounts = args.count("accounts");
    let from = rng.below(accounts);
    let to = (from + rng.between(1, accounts - 1)) % accounts;
    let transfer = Op::Transfer(Key::at(from as usize), Key::at(to as usize), rng.between(1, 5));
    if rng.below(100) < args.count("reads") { Op::Balances(accounts as usize) } else { transfer }
}

struct Checker {
    kind: &'static Kind,
    args: Args,
    rules: Rules,
    /// A script runs as it is written.
    is_scripted: bool,
    is_replicated: bool,
}

impl Checker {
    fn new(setting: &Setting<'_>) -> Checker {
        Checker {
            kind: named(setting.workload.name).expect("the descriptor has one workload"),
            args: setting.plan.clients.mix.clone(),
            rules: Rules::of(setting.plan),
            is_scripted: setting.script.is_some(),
            is_replicated: setting.plan.nodes > 1,
        }
    }

    fn check(&self, history: &History<Modeled>, property: Property) -> Checked {
        let allows_overdraft = self.args.get("overdraft").is_some() && self.args.flag("overdraft");
        let model = ModelCheck {
            model: models::named(self.kind.name).expect("each workload has a model"),
            level: allows_overdraft.then_some("balanced"),
        };
        check::check(history, model, property, self.rules.budget)
    }

    /// Returns the read that shows the effect of an operation.
    fn read_of(&self, op: Op) -> Option<Op> {
        match op {
            Op::Add(key, _) => Some(Op::Read(key)),
            Op::Transfer(..) => Some(Op::Balances(self.args.count("accounts") as usize)),
            _ => None,
        }
    }
}

/// Returns a release if the client may hold a lock after this operation.
fn release_after(last: &Operation<Modeled>) -> Option<Op> {
    match (last.op, &last.outcome) {
        (Op::Acquire(key, holder), Outcome::Unknown | Outcome::Ok { ret: Value::Bool(true), .. })
        | (Op::Release(key, holder), Outcome::Unknown | Outcome::Failed) => Some(Op::Release(key, holder)),
        _ => None,
    }
}

impl HostedWorkload<Modeled> for Checker {
    fn adapt(&self, op: Op, _: Instant, history: &History<Modeled>) -> Op {
        let replacement = match op {
            _ if self.is_scripted => None,
            Op::Acquire(_, client) | Op::Release(_, client) => {
                history.iter().rfind(|earlier| earlier.id.client == client).and_then(release_after)
            }
            // The first read defines the total, so no transfer may precede it.
            Op::Transfer(..) if history.iter().all(|earlier| result(earlier).is_none()) => self.read_of(op),
            _ => None,
        };
        replacement.unwrap_or(op)
    }

    fn missing_reads(&self, history: &History<Modeled>, since: Instant) -> Option<Vec<FinalRead<Modeled>>> {
        self.args.get(READS.name).filter(|_| !self.is_scripted)?;
        let mut missing = BTreeMap::new();
        for operation in history {
            let key = Modeled::key(&operation.op);
            if operation.invoked.at < since {
                missing.extend(self.read_of(operation.op).map(|read| (key, (read, None))));
            } else if Modeled::is_read(&operation.op) && result(operation).is_some() {
                missing.remove(&key);
            }
        }
        Some(missing.into_values().collect())
    }

    /// With `reads = 0`, a replica may be stale until the final reads.
    fn reads_back(&self) -> bool {
        let has_final_reads = self.args.get(READS.name).is_some() && !self.is_scripted;
        has_final_reads && (self.args.count(READS.name) > 0 || !self.is_replicated)
    }

    fn judge(&self, history: &History<Modeled>) -> Option<Verdict> {
        let property = self.kind.property;
        let checked = self.rules.check(property, || self.check(history, property));
        Some(checked.map_or_else(|verdict| *verdict, |()| Verdict::Pass))
    }
}

fn named(workload: &str) -> Option<&'static Kind> {
    KINDS.iter().find(|kind| kind.name == workload)
}

/// Returns the descriptor for a workload, if it is one of these.
pub(crate) fn protocol(program: &Arc<Program>, workload: &str) -> Option<ProtocolType> {
    let kind = named(workload)?;
    let generator = move |args: &Args| -> Box<dyn Workload<Modeled>> {
        let args = args.clone();
        Box::new(move |id: OpId, _: Option<&(Op, Value)>, rng: &mut Stream| (kind.generate)(&args, id, rng))
    };
    let protocol = match program.operations.clone().filter(|_| kind.name == "set") {
        Some(templates) => {
            let properties = stores::properties(&templates);
            let checker = move |setting: &Setting<'_>| -> Box<dyn HostedWorkload<Modeled>> {
                Box::new(StoreChecker::new(Checker::new(setting), &templates, setting.plan))
            };
            descriptor::build(program, network::agent, Codec { encode, decode: stores::decode }, checker, &properties)
        }
        None => {
            let checker = |setting: &Setting<'_>| Box::new(Checker::new(setting)) as Box<dyn HostedWorkload<Modeled>>;
            descriptor::build(program, network::agent, Codec { encode, decode }, checker, &[kind.property])
        }
    };
    Some(protocol.workload(kind.name, kind.doc, kind.params, generator))
}

pub(super) fn catalog() -> impl Iterator<Item = WorkloadEntry> {
    KINDS.iter().map(|kind| WorkloadEntry {
        name: kind.name,
        doc: kind.doc,
        params: kind.params,
        properties: if kind.name == "set" { &stores::PROPERTIES } else { std::slice::from_ref(&kind.property) },
    })
}

//! The workload `revisions`, for stores such as etcd.
//!
//! The store numbers its writes, keeps their history until a compaction, and streams it to watches.
//! Operations name revisions by their distance from the current one, so that a script stays valid
//! when shrinking removes writes.

mod checks;

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shaketable_core::scenario::backend::WorkloadEntry;
use shaketable_sim::base::id::{Key, OpId};
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::param::{Args, Param};
use shaketable_sim::plan::workload::Workload;
use shaketable_sim::plan::workload::hosted::{FinalRead, HostedWorkload};
use shaketable_sim::protocol::{ProtocolType, Setting};
use shaketable_sim::spec::history::History;
use shaketable_sim::spec::{Spec, lists};

use super::checking::Rules;
use super::node::{Codec, Response};
use super::{descriptor, network, operations};
use crate::spec::program::Program;

pub(crate) const NAME: &str = "revisions";

pub(super) const ENTRY: WorkloadEntry = WorkloadEntry {
    name: NAME,
    doc: "writes that return revisions, compactions, and watches",
    params: PARAMS,
    properties: &checks::PROPERTIES,
};

const PARAMS: &[Param] = &[
    Param::count("keys", 1..=10_000, 3, "the number of keys"),
    Param::count("puts", 1..=100, 40, "the weight of puts"),
    Param::count("deletes", 0..=100, 20, "the weight of deletes"),
    Param::count("reads", 0..=100, 10, "the weight of reads of the current revision"),
    Param::count("compactions", 0..=100, 10, "the weight of compactions"),
    Param::count("watches", 0..=100, 20, "the weight of watches"),
    Param::count(
        "lag",
        0..=1000,
        3,
        "the maximum number of revisions by which a compaction or a watch lags behind the current revision",
    ),
];

#[derive(Clone, Debug)]
pub(super) struct Store;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub(crate) enum Op {
    Put(Key, u64),
    Delete(Key),
    Revision,
    Compact(u64),
    Watch(u64),
}

/// A revision, its key, and the value that was put, or `None` for a deletion.
type Change = (u64, Key, Option<u64>);

/// A result, which is shown in JSON.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum Ret {
    /// `None` if a delete found nothing.
    Revision(Option<u64>),
    Events {
        from: u64,
        events: Vec<Change>,
    },
}

impl Spec for Store {
    type Op = Op;
    type Ret = Ret;
    type State = ();

    fn key(_: &Op) -> Key {
        Key::at(0)
    }

    fn apply((): &mut (), _: &Op) -> Ret {
        Ret::Revision(None)
    }

    fn is_read(op: &Op) -> bool {
        matches!(op, Op::Revision | Op::Watch(_))
    }

    /// An empty transaction keeps the online linearizability check away from `apply`.
    fn transaction(_: &Op, _: Option<&Ret>) -> Option<(lists::Op, Option<lists::Ret>)> {
        Some((lists::Op { steps: Vec::new() }, None))
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Op::Put(key, value) => write!(f, "put {key} {value}"),
            Op::Delete(key) => write!(f, "delete {key}"),
            Op::Revision => f.write_str("revision"),
            Op::Compact(lag) => write!(f, "compact {lag}"),
            Op::Watch(lag) => write!(f, "watch {lag}"),
        }
    }
}

impl FromStr for Op {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Op, &'static str> {
        let op = match text.split_whitespace().collect::<Vec<_>>()[..] {
            ["put", key, value] => key.parse().ok().zip(value.parse().ok()).map(|(key, value)| Op::Put(key, value)),
            ["delete", key] => key.parse().ok().map(Op::Delete),
            ["revision"] => Some(Op::Revision),
            ["compact", lag] => lag.parse().ok().map(Op::Compact),
            ["watch", lag] => lag.parse().ok().map(Op::Watch),
            _ => None,
        };
        op.ok_or("write `put k1 7`, `delete k1`, `revision`, `compact 0` or `watch 2`")
    }
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", json!(self))
    }
}

impl FromStr for Ret {
    type Err = serde_json::Error;

    fn from_str(text: &str) -> Result<Ret, serde_json::Error> {
        serde_json::from_str(text)
    }
}

fn encode(op: &Op) -> Value {
    let (function, key, value) = match *op {
        Op::Put(key, value) => ("put", Some(key), Some(value)),
        Op::Delete(key) => ("delete", Some(key), None),
        Op::Revision => ("revision", None, None),
        Op::Compact(lag) => ("compact", None, Some(lag)),
        Op::Watch(lag) => ("watch", None, Some(lag)),
    };
    json!({ "f": function, "key": key, "value": value })
}

fn decode(op: &Op, response: &Value) -> Result<Response<Ret>, String> {
    if let Some(failure) = operations::failure(response, Store::is_read(op))? {
        return Ok(failure);
    }
    match (op, response.get("value").map(Ret::deserialize)) {
        (Op::Watch(_), Some(Ok(ret @ Ret::Events { .. }))) => Ok(Response::Ok(ret)),
        (Op::Watch(_), _) => {
            Err(r#"`value` must be like {"from": 5, "events": [[5, "k1", 7], [6, "k1", null]]}"#.to_owned())
        }
        (Op::Delete(_), Some(Ok(ret @ Ret::Revision(None)))) | (_, Some(Ok(ret @ Ret::Revision(Some(_))))) => {
            Ok(Response::Ok(ret))
        }
        _ => Err("`value` must be a revision".to_owned()),
    }
}

fn generator(args: &Args) -> Box<dyn Workload<Store>> {
    let weights = ["puts", "deletes", "reads", "compactions", "watches"].map(|name| args.count(name) as u32);
    let (keys, lag) = (args.count("keys"), args.count("lag"));
    Box::new(move |id: OpId, _: Option<&(Op, Ret)>, rng: &mut Stream| {
        let (key, lag) = (Key::at(rng.below(keys) as usize), rng.between(0, lag));
        match rng.weighted(&weights) {
            0 => Op::Put(key, (id.client.index() as u64 + 1) * 1_000_000 + u64::from(id.seq)),
            1 => Op::Delete(key),
            2 => Op::Revision,
            3 => Op::Compact(lag),
            _ => Op::Watch(lag),
        }
    })
}

impl HostedWorkload<Store> for Rules {
    fn adapt(&self, op: Op, _: Instant, _: &History<Store>) -> Op {
        op
    }

    fn missing_reads(&self, _: &History<Store>, _: Instant) -> Option<Vec<FinalRead<Store>>> {
        None
    }

    fn judge(&self, history: &History<Store>) -> Option<Verdict> {
        Some(checks::check(history, self).map_or_else(|verdict| *verdict, |()| Verdict::Pass))
    }
}

pub(crate) fn protocol(program: &Arc<Program>) -> ProtocolType {
    let hosted = |setting: &Setting<'_>| Box::new(Rules::of(setting.plan)) as Box<dyn HostedWorkload<Store>>;
    let protocol = descriptor::build(program, network::agent, Codec { encode, decode }, hosted, &checks::PROPERTIES);
    protocol.workload(NAME, ENTRY.doc, PARAMS, generator)
}

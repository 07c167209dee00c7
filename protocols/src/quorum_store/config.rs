//! The parameters of a scenario's `[ring]` table, and the configuration made from them.

use shaketable_sim::base::time::Span;
use shaketable_sim::param::{Args, DefaultValue, Literal, Param, ParamError, Shape};
use shaketable_sim::plan::Plan;
use shaketable_sim::spec::{any, kv};

use super::layout::Layout;
use super::layout::params::{
    KEY_SEED, LOAD_FACTOR, MAX_NODES, PLACEMENT, PLACEMENT_SEED, RACKS, VIRTUAL_NODES, WEIGHTS, oversized_ring,
};
use super::rules::{Paper, Rules};
use crate::shared::params::RUN_ANYWAY;

/// The parameters of `[ring]`.
pub static PARAMS: &[Param] = &[
    REPLICAS,
    READ_QUORUM,
    WRITE_QUORUM,
    PLACEMENT,
    VIRTUAL_NODES,
    RACKS,
    RETRY,
    COMPARE,
    MEMBERS,
    PLACEMENT_SEED,
    KEY_SEED,
    WEIGHTS,
    LOAD_FACTOR,
    TRANSFER_BATCH,
];

pub(super) const TRANSFER_BATCH: Param = Param::optional(
    "transfer-batch",
    Shape::Count(1, 65_535),
    "limit on the size of a message that moves keys in a membership change: once it has this many records, no \
     further key is added (if unset, 256)",
);

const MEMBERS: Param = Param::optional(
    "members",
    Shape::Count(1, MAX_NODES as u64),
    "number of initial members, counted from n1; the others can join with `reconfigure` (if unset, all nodes are members, and generated faults do not change that)",
);

pub const REPLICAS: Param =
    Param::count("replicas", 1..=9, 3, "replication factor (N): number of nodes that store each key");

pub const READ_QUORUM: Param = Param::count(
    "read-quorum",
    1..=9,
    2,
    "read quorum (R): number of replicas that a read, or the first phase of a write, waits for",
);

pub const WRITE_QUORUM: Param = Param::count(
    "write-quorum",
    1..=9,
    2,
    "write quorum (W): number of replicas that the second phase of a write waits for",
);

pub const RETRY: Param = Param::new(
    "retry",
    Shape::Spans,
    DefaultValue::Value(Literal::Texts(&["40ms", "80ms"])),
    "how long a coordinator waits before it retries replicas that have not responded (sampled from the range)",
);

pub const COMPARE: Param = Param::new(
    "compare",
    Shape::Spans,
    DefaultValue::Value(Literal::Texts(&["50ms", "100ms"])),
    "anti-entropy interval: how long a node waits before it compares versions with the next node (sampled from the range)",
);

/// The configuration of a node.
///
/// Guarantees: R and W are at most N, and no wait is zero. R + W > N, unless the scenario checks
/// beyond the assumptions.
#[derive(Clone, Debug)]
pub struct Config {
    pub(super) replicas: usize,
    pub(super) read_quorum: usize,
    pub(super) write_quorum: usize,
    pub(super) layout: Layout,
    /// The number of initial members, unless all nodes are.
    pub(super) members: Option<usize>,
    pub(super) retry: (Span, Span),
    pub(super) compare: (Span, Span),
    pub(super) transfer_batch: usize,
    pub(super) rules: &'static dyn Rules,
}

impl Config {
    /// Builds the configuration from the values of [`PARAMS`].
    ///
    /// # Errors
    /// Returns the values that contradict each other, by parameter.
    pub fn from_args(args: &Args) -> Result<Config, Vec<(&'static str, ParamError)>> {
        Config::read(args, false)
    }

    /// Builds the configuration for a plan, which may allow quorums that do not intersect.
    pub(super) fn of_scenario(args: &Args, plan: &Plan) -> Result<Config, Vec<(&'static str, ParamError)>> {
        Config::read(args, plan.checks_beyond_assumptions()).map(|config| config.for_plan(plan))
    }

    fn read(args: &Args, may_be_unsafe: bool) -> Result<Config, Vec<(&'static str, ParamError)>> {
        let config = Config {
            replicas: args.count("replicas") as usize,
            read_quorum: args.count("read-quorum") as usize,
            write_quorum: args.count("write-quorum") as usize,
            layout: Layout::from_args(args),
            members: args.get(MEMBERS.name).map(|_| args.count(MEMBERS.name) as usize),
            retry: args.spans("retry"),
            compare: args.spans("compare"),
            transfer_batch: crate::shared::params::written_count(args, TRANSFER_BATCH.name).unwrap_or(256) as usize,
            rules: &Paper,
        };
        let errors = config.errors(may_be_unsafe);
        if errors.is_empty() { Ok(config) } else { Err(errors) }
    }

    /// Sets the keys and the cost of retries, which the plan determines.
    pub fn for_plan(self, plan: &Plan) -> Config {
        Config { layout: self.layout.for_plan(plan), ..self }
    }

    /// Replaces the rules.
    pub fn with_rules(self, rules: &'static dyn Rules) -> Config {
        Config { rules, ..self }
    }

    /// Returns the time in which every pair of nodes compares twice, with a second to spare for
    /// lost messages.
    pub(super) fn repair_time(&self, nodes: usize) -> Span {
        self.compare.1.times(2 * nodes as u64) + Span::secs(1)
    }

    fn errors(&self, may_be_unsafe: bool) -> Vec<(&'static str, ParamError)> {
        let Config { replicas: n, read_quorum: r, write_quorum: w, .. } = *self;
        let mut errors = Vec::new();
        if r + w <= n && !may_be_unsafe {
            let message =
                format!("a read quorum of {r} and a write quorum of {w} might not intersect among {n} replicas");
            let help = format!(
                "R + W > N is required: use a read quorum of at least {}; {RUN_ANYWAY}",
                (n + 1).saturating_sub(w)
            );
            errors.push(("read-quorum", error(message, help)));
        }
        errors.extend(oversized(n, r, w));
        errors.extend(endless(&[("retry", self.retry), ("compare", self.compare)]));
        errors
    }
}

/// Returns an error for each quorum that is larger than the number of replicas.
pub fn oversized(n: usize, r: usize, w: usize) -> impl Iterator<Item = (&'static str, ParamError)> {
    let quorums = [("read-quorum", r), ("write-quorum", w)].into_iter();
    quorums.filter(move |(_, quorum)| *quorum > n).map(move |(name, quorum)| {
        let message = format!("a quorum of {quorum} exceeds the replication factor of {n}");
        (name, error(message, format!("use at most {n}")))
    })
}

/// Returns an error for each wait that may be zero.
pub fn endless(waits: &[(&'static str, (Span, Span))]) -> impl Iterator<Item = (&'static str, ParamError)> {
    waits.iter().filter(|(_, (low, _))| *low == Span::ZERO).map(|&(name, _)| {
        let message = "an interval of 0s makes a node loop forever without time advancing".to_owned();
        (name, error(message, "use a value such as 40ms".to_owned()))
    })
}

/// Returns whether clients may invoke a compare-and-set: in their script or, if they have none, at
/// random.
fn may_ask_for_cas(plan: &Plan) -> bool {
    let is_cas = |op: &any::Op| matches!(op, any::Op::Kv(kv::Op { action: kv::Action::Cas { .. }, .. }));
    match &plan.clients.script {
        Some(script) => script.iter().any(|line| is_cas(&line.op)),
        None => plan.clients.mix.count("cas") > 0,
    }
}

/// Returns the reasons why a store of registers cannot serve a plan. Registers do not solve
/// consensus (Herlihy 1991), and compare-and-set does; counters and lists are built on it.
pub fn unservable(args: &Args, plan: &Plan) -> Vec<(&'static str, ParamError)> {
    let mut errors = Vec::from_iter(oversized_ring(args, plan));
    let replicas = args.count("replicas");
    if replicas > plan.nodes as u64 {
        let message = format!("a replication factor of {replicas} exceeds the cluster size of {}", plan.nodes);
        errors.push(("replicas", error(message, format!("use at most {}", plan.nodes))));
    }
    if let Some(members) = args.get(MEMBERS.name).map(|_| args.count(MEMBERS.name))
        && !(replicas..=plan.nodes as u64).contains(&members)
    {
        let message = format!("{members} members do not fit {replicas} replicas and {} nodes", plan.nodes);
        errors.push((MEMBERS.name, error(message, "use at least `replicas`, and at most `nodes`".to_owned())));
    }
    match plan.clients.workload {
        "register" => {}
        "kv" if !may_ask_for_cas(plan) => {}
        "kv" => {
            let message = "the store does not support compare-and-set: its quorums implement registers, which cannot solve consensus between two clients";
            errors
                .push(("workload", error(message.to_owned(), "set `cas = 0` or `workload = \"register\"`".to_owned())));
        }
        other => {
            let message = format!(
                "the store does not support workload `{other}`: a register write cannot depend on the previous value"
            );
            errors.push((
                "workload",
                error(message, "set `workload = \"register\"`, or \"kv\" with `cas = 0`".to_owned()),
            ));
        }
    }
    errors
}

pub fn error(message: String, help: String) -> ParamError {
    ParamError { at: 0..0, message, help: Some(help) }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::param::Value;

    use super::*;

    fn args(n: u64, r: u64, w: u64) -> Args {
        let mut args = Args::defaults(PARAMS);
        for (name, count) in [("replicas", n), ("read-quorum", r), ("write-quorum", w)] {
            args.set(name, Value::Count(count));
        }
        args
    }

    #[test]
    fn every_declared_parameter_is_read() {
        let mut given = args(5, 2, 4);
        given.set("placement", Value::Choice("jump"));
        given.set("virtual-nodes", Value::Count(7));
        given.set("members", Value::Count(6));
        given.set("weights", Value::Integers(vec![1, 2]));
        given.set("load-factor", Value::Decimal(1_500));
        given.set("placement-seed", Value::Counts(8, 8));
        given.set("key-seed", Value::Count(9));
        given.set("racks", Value::Count(2));
        given.set("retry", Value::Spans(Span::millis(1), Span::millis(2)));
        given.set("compare", Value::Spans(Span::millis(3), Span::millis(4)));
        given.set("transfer-batch", Value::Count(10));
        assert_eq!(given.iter().count(), PARAMS.len(), "a parameter is missing from this test");
        let config = Config::from_args(&given).unwrap();
        assert_eq!((config.replicas, config.read_quorum, config.write_quorum), (5, 2, 4));
        assert_eq!(config.layout, Layout::from_args(&given));
        assert_eq!((config.members, config.transfer_batch), (Some(6), 10));
        assert_eq!(config.retry, (Span::millis(1), Span::millis(2)));
        assert_eq!(config.compare, (Span::millis(3), Span::millis(4)));
    }

    #[test]
    fn quorums_that_need_not_meet_are_refused() {
        let all = (1..=5).flat_map(|n| (1..=6).flat_map(move |r| (1..=6).map(move |w| (n, r, w))));
        for (n, r, w) in all {
            let fits = r + w > n && r <= n && w <= n;
            assert_eq!(Config::from_args(&args(n, r, w)).is_ok(), fits, "N {n}, R {r}, W {w}");
        }
    }
}

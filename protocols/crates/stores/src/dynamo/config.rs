//! The parameters of a scenario's `[dynamo]` table, and the configuration made from them.

use shaketable_protocols::quorum_store::config as ring;
use shaketable_protocols::quorum_store::layout::{Layout, params as layout};
use shaketable_sim::base::time::Span;
use shaketable_sim::param::{Args, DefaultValue, Literal, Param, ParamError, Shape, Value};
use shaketable_sim::plan::Plan;

use super::rules::{Paper, Rules};
use super::under_way;
use super::versions::Versions;

/// The parameters of `[dynamo]`.
pub static PARAMS: &[Param] = &[
    ring::REPLICAS,
    ring::READ_QUORUM.with_doc("read quorum (R): number of nodes that a get, or the first phase of a put, waits for"),
    ring::WRITE_QUORUM.with_doc("write quorum (W): number of nodes that the second phase of a put waits for"),
    Param::new(
        "versions",
        Shape::ChoiceOrTable(
            &[("dotted", "keep siblings, tracked by dotted version vectors; a get returns the greatest one")],
            LAST_WRITER_WINS,
        ),
        DefaultValue::Value(Literal::Text("dotted")),
        "conflict resolution for concurrent writes",
    ),
    Param::optional(
        "members",
        Shape::Count(1, layout::MAX_NODES as u64),
        "number of initial ring members, counted from n1; the other nodes wait to join (if unset, all nodes are members)",
    ),
    layout::PLACEMENT,
    layout::VIRTUAL_NODES,
    layout::RACKS,
    ring::RETRY,
    ring::COMPARE,
    wait(
        "handoff",
        &["50ms", "100ms"],
        "interval between a fallback node's hinted handoff attempts (sampled from the range)",
    ),
    wait("probe", &["40ms", "60ms"], "interval between failure detector probes (sampled from the range)"),
    Param::span(
        "patience",
        "30ms",
        "timeout of a direct probe, after which indirect probes are sent; those wait twice as long",
    ),
    Param::span(
        "suspicion",
        "200ms",
        "how long a suspected node has to refute the suspicion before it is declared dead",
    ),
    Param::optional(
        "tombstone-grace",
        Shape::Span,
        "grace period of tombstones. A tombstone is garbage-collected once every node has confirmed twice, this far \
         apart, that it holds no other version of the key. The period must exceed the longest time that a message is \
         in flight, including delays from faults. By default, tombstones are never collected",
    ),
    Param::optional(
        "journal-limit",
        Shape::Count(4, 1_000),
        "compact a node's journal when it has more than this many records per key (if unset, 100 after the first minute of a run)",
    ),
    layout::PLACEMENT_SEED,
    layout::KEY_SEED,
    layout::WEIGHTS,
    layout::LOAD_FACTOR,
];

/// The parameters of `versions = { … }`.
static LAST_WRITER_WINS: &[Param] =
    &[Param::required("clock-bound", Shape::Span, "last writer wins, with clocks that differ by at most this bound")];

const fn wait(name: &'static str, default: &'static [&'static str], doc: &'static str) -> Param {
    Param::new(name, Shape::Spans, DefaultValue::Value(Literal::Texts(default)), doc)
}

/// The configuration of a node.
///
/// Guarantees: R and W are at most N, and no wait is zero.
#[derive(Clone, Debug)]
pub struct Config {
    pub(super) replicas: usize,
    pub(super) read_quorum: usize,
    pub(super) write_quorum: usize,
    pub(super) versions: Versions,
    /// Number of nodes in the first ring. All nodes are in it if there are fewer.
    pub(super) members: usize,
    pub(super) layout: Layout,
    pub(super) retry: (Span, Span),
    pub(super) compare: (Span, Span),
    pub(super) handoff: (Span, Span),
    pub(super) probe: (Span, Span),
    pub(super) patience: Span,
    pub(super) suspicion: Span,
    /// `None` if tombstones are kept for ever.
    pub(super) tombstone_grace: Option<Span>,
    /// `None` if journals are compacted only in long runs.
    pub(super) journal_limit: Option<usize>,
    pub(super) rules: &'static dyn Rules,
}

impl Config {
    /// Builds the configuration from the values of [`PARAMS`].
    ///
    /// # Errors
    /// Returns the values that contradict each other, by parameter.
    pub fn from_args(args: &Args) -> Result<Config, Vec<(&'static str, ParamError)>> {
        let config = Config {
            replicas: args.count("replicas") as usize,
            read_quorum: args.count("read-quorum") as usize,
            write_quorum: args.count("write-quorum") as usize,
            versions: match args.get("versions") {
                Some(Value::Table(lww)) => Versions::LastWriterWins { clock_bound: lww.span("clock-bound") },
                _ => Versions::Dotted,
            },
            members: args.get("members").map_or(usize::MAX, |_| args.count("members") as usize),
            layout: Layout::from_args(args),
            retry: args.spans("retry"),
            compare: args.spans("compare"),
            handoff: args.spans("handoff"),
            probe: args.spans("probe"),
            patience: args.span("patience"),
            suspicion: args.span("suspicion"),
            tombstone_grace: args.get("tombstone-grace").map(|_| args.span("tombstone-grace")),
            journal_limit: args.get("journal-limit").map(|_| args.count("journal-limit") as usize),
            rules: &Paper,
        };
        let errors = config.errors();
        if errors.is_empty() { Ok(config) } else { Err(errors) }
    }

    /// Sets the keys, which the plan determines.
    pub fn for_plan(self, plan: &Plan) -> Config {
        Config { layout: self.layout.for_plan(plan), ..self }
    }

    /// Replaces the rules.
    pub fn with_rules(self, rules: &'static dyn Rules) -> Config {
        Config { rules, ..self }
    }

    /// Returns the time after which an acknowledged write has reached all owners, in a cluster of
    /// `nodes` nodes, with time to spare for lost messages. By then live nodes are no longer
    /// considered dead, all nodes have heard of the ring, hints are handed over, and each pair of
    /// owners has compared twice.
    pub(super) fn rounds(&self, nodes: usize) -> Span {
        let round = self.compare.1 + self.probe.1;
        round.times(2 * nodes as u64) + self.handoff.1.times(4) + self.suspicion + Span::secs(1)
    }

    fn errors(&self) -> Vec<(&'static str, ParamError)> {
        let once = |span| (span, span);
        let waits = [
            ("retry", self.retry),
            ("compare", self.compare),
            ("handoff", self.handoff),
            ("probe", self.probe),
            ("patience", once(self.patience)),
            ("suspicion", once(self.suspicion)),
            ("tombstone-grace", once(self.tombstone_grace.unwrap_or(self.suspicion))),
        ];
        let oversized = ring::oversized(self.replicas, self.read_quorum, self.write_quorum);
        let lonely = (self.members < self.replicas).then(|| {
            let message = format!("{} members are too few for a replication factor of {}", self.members, self.replicas);
            ("members", ring::error(message, format!("use at least {}", self.replicas)))
        });
        oversized.chain(ring::endless(&waits)).chain(lonely).collect()
    }
}

/// Returns the reasons why a store without consensus cannot serve a plan.
pub(super) fn unservable(args: &Args, plan: &Plan) -> Vec<(&'static str, ParamError)> {
    let mut errors = ring::unservable(args, plan);
    let Ok(config) = Config::from_args(args) else { return errors };
    let under_way = under_way::longest(plan);
    if let Some(grace) = config.tombstone_grace.filter(|&grace| grace <= under_way && !plan.checks_beyond_assumptions())
    {
        let message = format!(
            "a grace period of {grace} is too short: an old version can be in flight for {under_way} and reappear after its tombstone is collected"
        );
        errors.push((
            "tombstone-grace",
            ring::error(
                message,
                format!("use more than {under_way}; {}", shaketable_protocols::shared::params::RUN_ANYWAY),
            ),
        ));
    }
    errors
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::rng::Delay;

    use super::*;

    #[test]
    fn every_declared_parameter_is_read() {
        let mut given = Args::defaults(PARAMS);
        let spans = |low| Value::Spans(Span::millis(low), Span::millis(low + 1));
        for (name, count) in [
            ("replicas", 4),
            ("read-quorum", 1),
            ("write-quorum", 3),
            ("virtual-nodes", 7),
            ("racks", 2),
            ("members", 5),
            ("journal-limit", 6),
            ("key-seed", 9),
        ] {
            given.set(name, Value::Count(count));
        }
        given.set("weights", Value::Integers(vec![1, 2]));
        given.set("load-factor", Value::Decimal(1_500));
        given.set("placement-seed", Value::Counts(8, 8));
        given.set("placement", Value::Choice("jump"));
        given.set("versions", Value::Table(Args::new(vec![("clock-bound", Value::Span(Span::millis(9)))])));
        for (name, low) in [("retry", 11), ("compare", 12), ("handoff", 13), ("probe", 14)] {
            given.set(name, spans(low));
        }
        for (name, span) in [("patience", 15), ("suspicion", 16), ("tombstone-grace", 17)] {
            given.set(name, Value::Span(Span::millis(span)));
        }
        assert_eq!(given.iter().count(), PARAMS.len(), "a parameter is missing from this test");
        let config = Config::from_args(&given).unwrap();
        assert_eq!((config.replicas, config.read_quorum, config.write_quorum), (4, 1, 3));
        assert_eq!((config.members, config.journal_limit), (5, Some(6)));
        assert_eq!(config.tombstone_grace, Some(Span::millis(17)));
        assert_eq!(config.layout, Layout::from_args(&given));
        assert_eq!(config.versions, Versions::LastWriterWins { clock_bound: Span::millis(9) });
        let lows =
            [config.retry.0, config.compare.0, config.handoff.0, config.probe.0, config.patience, config.suspicion];
        assert_eq!(lows, [11, 12, 13, 14, 15, 16].map(Span::millis));
    }

    #[test]
    fn a_grace_no_longer_than_a_message_is_under_way_does_not_fit_the_plan() {
        let mut plan = Plan::without_faults(5, Span::secs(9));
        plan.network.delay = Delay::Uniform(Span::millis(1), Span::millis(10));
        plan.clients.workload = "register";
        let misfits = |grace: Option<u64>| -> Vec<&'static str> {
            let mut args = Args::defaults(PARAMS);
            grace.into_iter().for_each(|millis| args.set("tombstone-grace", Value::Span(Span::millis(millis))));
            unservable(&args, &plan).into_iter().map(|(name, _)| name).collect()
        };
        assert_eq!(misfits(None), Vec::<&str>::new());
        assert_eq!(misfits(Some(11)), Vec::<&str>::new());
        assert_eq!(misfits(Some(10)), ["tombstone-grace"]);
    }

    #[test]
    fn quorums_need_not_meet_but_must_exist_and_no_wait_is_zero() {
        let refused = |name, value: Value| -> Vec<&'static str> {
            let mut args = Args::defaults(PARAMS);
            args.set(name, value);
            Config::from_args(&args).err().unwrap_or_default().into_iter().map(|(name, _)| name).collect()
        };
        assert_eq!(refused("read-quorum", Value::Count(1)), Vec::<&str>::new());
        assert_eq!(refused("read-quorum", Value::Count(4)), ["read-quorum"]);
        assert_eq!(refused("write-quorum", Value::Count(4)), ["write-quorum"]);
        assert_eq!(refused("patience", Value::Span(Span::ZERO)), ["patience"]);
        assert_eq!(refused("tombstone-grace", Value::Span(Span::ZERO)), ["tombstone-grace"]);
        assert_eq!(refused("members", Value::Count(3)), Vec::<&str>::new());
        assert_eq!(refused("members", Value::Count(2)), ["members"]);
        assert_eq!(refused("handoff", Value::Spans(Span::ZERO, Span::millis(1))), ["handoff"]);
    }
}

//! Test: regression cases survive a refactoring that does not change the behaviour of the protocol.
//!
//! A node is wrapped as a refactoring might change it: it has another timer that does nothing,
//! another kind of message that every node ignores, and the fields of its messages in another
//! order. So every digest changes. The recorded faults, operations and messages must still occur
//! again, to the last message.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::path::Path;

use serde::{Serialize, Serializer};
use serde_json::Value;
use shaketable_all_protocols::synod;
use shaketable_protocols::raft;
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::check::invariant::{InvariantViolation, Now, Property};
use shaketable_sim::facts::{Cluster, Command, Milestone, Observation, VoterSet};
use shaketable_sim::faults::{FAULTS, FaultType};
use shaketable_sim::node::{Ctx, DiskError, EffectOf, Invariants, Message, Node, Op, Recovered};
use shaketable_sim::param::Args;
use shaketable_sim::protocol::Protocol;
use shaketable_sim::protocol::ProtocolType;
use shaketable_sim::spec::any::Any;
use shaketable_sim::spec::history::History;
use shaketable_text::{Faithful, Judgement, Replayed};

use super::{read_cases, recorded};
use crate::cases::replay::compare;
use crate::execution::run_once::Subject;
use crate::execution::runner::{Outputs, Runner};
use crate::scenario::Scenario;
use crate::scenario::tables::Tables;

/// The period of the extra timer.
const OFTEN: Span = Span::millis(7);

/// The change to the messages.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rework {
    /// Their fields are in another order.
    Harmless,
    /// The same, and one kind has another name.
    Renames(&'static str),
}

struct Setup<N: Node> {
    inner: N::Config,
    rework: Rework,
}

impl<N: Node> Clone for Setup<N> {
    fn clone(&self) -> Self {
        Setup { inner: self.inner.clone(), rework: self.rework }
    }
}

#[derive(Clone)]
struct Reworked<N: Node> {
    inner: N,
    rework: Rework,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer<T> {
    Idle,
    Inner(T),
}

#[derive(Clone, Debug)]
enum Msg<M> {
    Idle,
    Inner { msg: M, kind: &'static str },
}

impl<M: Message> Msg<M> {
    /// Returns the message with the fields of every table in reverse order.
    fn reordered(&self) -> Value {
        fn turn(value: Value) -> Value {
            match value {
                Value::Object(fields) => {
                    Value::Object(fields.into_iter().rev().map(|(key, value)| (key, turn(value))).collect())
                }
                Value::Array(items) => Value::Array(items.into_iter().map(turn).collect()),
                other => other,
            }
        }
        match self {
            Msg::Idle => Value::Null,
            Msg::Inner { msg, .. } => turn(serde_json::to_value(msg).expect("a message can be told")),
        }
    }
}

impl<M: Message> Hash for Msg<M> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.reordered().to_string().hash(state);
    }
}

impl<M: Message> Serialize for Msg<M> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.reordered().serialize(serializer)
    }
}

impl<M: Message> Message for Msg<M> {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Idle => "Idle",
            Msg::Inner { kind, .. } => kind,
        }
    }

    fn epoch(&self) -> u64 {
        match self {
            Msg::Idle => 0,
            Msg::Inner { msg, .. } => msg.epoch(),
        }
    }
}

impl Rework {
    fn kind(self, kind: &'static str) -> &'static str {
        if self == Rework::Renames(kind) { "Renamed" } else { kind }
    }

    fn effect<N: Node>(self, effect: EffectOf<N>) -> EffectOf<Reworked<N>> {
        let wrap = |msg: N::Msg| Msg::Inner { kind: self.kind(msg.kind()), msg };
        effect.map(wrap, Timer::Inner, |record| record, |ret| ret)
    }
}

impl<N: Node> Reworked<N> {
    fn run(&mut self, ctx: &mut Ctx<'_, Self>, handler: impl FnOnce(&mut N, &mut Ctx<'_, N>)) {
        let ((), effects) = ctx.nested(|ctx| handler(&mut self.inner, ctx));
        let rework = self.rework;
        ctx.pass(effects.into_iter().map(|effect| rework.effect::<N>(effect)));
    }
}

impl<N: Node> Node for Reworked<N> {
    type Config = Setup<N>;
    type Msg = Msg<N::Msg>;
    type Timer = Timer<N::Timer>;
    type Record = N::Record;
    type Service = N::Service;
    type Invariants = Inner<N::Invariants>;
    const MILESTONES: &'static [Milestone] = N::MILESTONES;

    fn boot(setup: &Setup<N>, disk: Recovered<N::Record>, ctx: &mut Ctx<'_, Self>) -> Self {
        let (inner, effects) = ctx.nested(|ctx| N::boot(&setup.inner, disk, ctx));
        ctx.pass(effects.into_iter().map(|effect| setup.rework.effect::<N>(effect)));
        ctx.set_timer(Timer::Idle, OFTEN);
        Reworked { inner, rework: setup.rework }
    }

    fn on_message(&mut self, from: NodeId, msg: Msg<N::Msg>, ctx: &mut Ctx<'_, Self>) {
        if let Msg::Inner { msg, .. } = msg {
            self.run(ctx, |node, ctx| node.on_message(from, msg, ctx));
        }
    }

    fn on_request(&mut self, id: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>) {
        self.run(ctx, |node, ctx| node.on_request(id, op, ctx));
    }

    fn on_timer(&mut self, timer: Timer<N::Timer>, ctx: &mut Ctx<'_, Self>) {
        match timer {
            Timer::Inner(timer) => self.run(ctx, |node, ctx| node.on_timer(timer, ctx)),
            Timer::Idle => {
                ctx.peers().for_each(|peer| ctx.send(peer, Msg::Idle));
                ctx.set_timer(Timer::Idle, OFTEN);
            }
        }
    }

    fn on_command(&mut self, command: &Command, ctx: &mut Ctx<'_, Self>) {
        self.run(ctx, |node, ctx| node.on_command(command, ctx));
    }

    fn on_disk_error(&mut self, error: DiskError, ctx: &mut Ctx<'_, Self>) {
        self.run(ctx, |node, ctx| node.on_disk_error(error, ctx));
    }

    fn learners(&self) -> Vec<NodeId> {
        self.inner.learners()
    }

    fn observe(&self) -> Observation {
        self.inner.observe()
    }

    fn voter_sets(&self, cluster: Cluster) -> Vec<VoterSet> {
        self.inner.voter_sets(cluster)
    }

    fn lease_until(&self) -> Option<Instant> {
        self.inner.lease_until()
    }

    fn clock_bound(config: &Self::Config) -> Option<Ppm> {
        N::clock_bound(&config.inner)
    }

    fn lease_length(config: &Self::Config) -> Option<Span> {
        N::lease_length(&config.inner)
    }

    fn serves_within(config: &Self::Config, round_trip: Span) -> Option<Span> {
        N::serves_within(&config.inner, round_trip)
    }

    fn is_restored(&self) -> bool {
        self.inner.is_restored()
    }
}

/// The invariants of the wrapped node.
#[derive(Clone, Debug)]
struct Inner<I>(I);

impl<N: Node> Invariants<Reworked<N>> for Inner<N::Invariants> {
    const PROPERTIES: &'static [Property] = <N::Invariants as Invariants<N>>::PROPERTIES;

    fn new(nodes: usize) -> Self {
        Inner(Invariants::<N>::new(nodes))
    }

    fn after_event(&mut self, id: NodeId, node: &Reworked<N>) -> Result<(), Box<InvariantViolation>> {
        self.0.after_event(id, &node.inner)
    }

    fn after_heal(
        &mut self,
        nodes: &[Option<&Reworked<N>>],
        history: &History<N::Service>,
    ) -> Result<(), Box<InvariantViolation>> {
        let inner: Vec<Option<&N>> = nodes.iter().map(|node| node.map(|node| &node.inner)).collect();
        self.0.after_heal(&inner, history)
    }

    fn at(&mut self, now: Now) {
        Invariants::<N>::at(&mut self.0, now);
    }

    fn after_crash(&mut self, id: NodeId) {
        Invariants::<N>::after_crash(&mut self.0, id);
    }
}

/// Returns a built-in protocol whose nodes are reworked, with the bugs in its rules.
macro_rules! reworked {
    ($protocol:ident, $node:ty, $rework:expr) => {{
        use $protocol::bugs::{BUGS, Planted, planted};
        let setup = |args: &Args| Setup { inner: $protocol::Config::from_args(args).expect("valid"), rework: $rework };
        let mut reworked = Protocol::<Reworked<$node>>::new("reworked", "", setup)
            .built_in()
            .fault_model_by("", |args, plan| $protocol::descriptor().tolerated_faults(args, plan));
        for bug in BUGS {
            let Some(Planted::Rules(rules)) = planted(bug.name) else { continue };
            reworked = reworked.bug(bug.name, bug.doc, bug.caught_by, move |setup| {
                setup.inner = setup.inner.clone().with_rules(rules);
            });
        }
        let mut protocol = $protocol::descriptor();
        protocol.simulator = ProtocolType::from(reworked).simulator;
        protocol
    }};
}

/// Returns the regression cases for planted bugs in the rules of these protocols.
fn cases(protocols: Vec<ProtocolType>) -> Vec<Scenario> {
    let tables = Tables::new(protocols, FAULTS.iter().map(|kind| FaultType { ..*kind }).collect());
    let protocols = tables.protocols;
    let folder = Path::new(crate::testing::SCENARIOS).join("regressions");
    let mut files: Vec<_> =
        std::fs::read_dir(folder).expect("kept cases").map(|file| file.expect("a file").path()).collect();
    files.sort();
    let is_of = |file: &Path| {
        let text = std::fs::read_to_string(file).expect("text");
        protocols.iter().any(|protocol| text.contains(&format!("protocol = \"{}/", protocol.name)))
    };
    files.retain(|file| is_of(file));
    let mut cases = read_cases(&files, &tables, false).unwrap_or_else(|trouble| panic!("{trouble:?}"));
    let in_rules = |case: &Scenario| {
        let bug = case.bug.expect("a planted bug").name;
        matches!(raft::bugs::planted(bug), Some(raft::bugs::Planted::Rules(_)) if case.protocol.name == "raft")
            || matches!(synod::bugs::planted(bug), Some(synod::bugs::Planted::Rules(_)) if case.protocol.name == "synod")
    };
    cases.retain(in_rules);
    assert!(cases.len() >= protocols.len() * 2, "there are only {} cases", cases.len());
    cases
}

fn replay(case: &Scenario) -> Replayed {
    compare(Runner::UNLIMITED, Subject::own(case), Seed(recorded(case).seed), Outputs::NONE).replayed
}

fn faithful(replayed: &Replayed) -> &Faithful {
    &replayed.recorded.as_ref().expect("a record").faithful
}

#[test]
fn a_case_still_fails_after_a_change_that_changes_nothing_and_everything_in_it_is_met_again() {
    let mut protocols = BTreeSet::new();
    let raft = reworked!(raft, raft::Raft<Any>, Rework::Harmless);
    let synod = reworked!(synod, synod::Synod<Any>, Rework::Harmless);
    for case in cases(vec![raft, synod]) {
        let (replayed, name) = (replay(&case), case.path.display());
        assert_ne!(replayed.digest, recorded(&case).digest, "{name}: the change has not changed anything");
        assert_eq!(replayed.judgement(), Judgement::StillFails, "{name}: {:?}", replayed.recorded);
        let Faithful::ByMeaning(matches) = faithful(&replayed) else { panic!("{name} is exactly the same") };
        assert!(matches.is_complete(), "{name}: {matches:?}");
        assert_eq!(matches.messages.met, matches.messages.of, "{name}");
        protocols.insert(case.protocol.name);
    }
    assert_eq!(protocols.len(), 2);
}

#[test]
fn a_kind_of_message_with_another_name_leads_a_case_astray_and_that_is_said() {
    for case in cases(vec![reworked!(raft, raft::Raft<Any>, Rework::Renames("AppendEntries"))]) {
        let replayed = replay(&case);
        if recorded(&case).meaning.iter().flat_map(|meaning| &meaning.messages).any(|line| line.kind == "AppendEntries")
        {
            assert_eq!(replayed.judgement(), Judgement::StillFails, "{}: {:?}", case.path.display(), replayed.verdict);
            let Faithful::ByMeaning(matches) = faithful(&replayed) else { panic!("nothing was renamed") };
            let gone = |line: &String| line.starts_with("AppendEntries is no longer sent");
            assert!(matches.parted.iter().any(gone), "{matches:?}");
        }
    }
}

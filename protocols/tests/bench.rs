//! A test bench for a single node: a test passes events to it, and checks its effects.

use shaketable_sim::base::id::{ClientId, NodeId, OpId, RequestId};
use shaketable_sim::base::rng::{Seed, Stream};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::facts::{Command, Observation};
use shaketable_sim::node::{Ctx, Effect, EffectOf, Node, Recovered};
use shaketable_sim::spec::counter::{Counter, Op, Ret};

/// The node on the bench. It is always the first of its cluster.
pub(crate) const ME: NodeId = NodeId::at(0);

pub(crate) struct Bench<N: Node> {
    pub(crate) node: N,
    rng: Stream,
    pub(crate) now: Instant,
    nodes: usize,
    /// The records that it has written.
    pub(crate) journal: Vec<N::Record>,
}

/// The effects of an event.
pub(crate) struct Done<N: Node> {
    pub(crate) at_once: Vec<EffectOf<N>>,
    /// The effects that wait for the disk.
    pub(crate) after_sync: Vec<EffectOf<N>>,
}

impl<N: Node<Service = Counter>> Bench<N> {
    /// Boots a node of a cluster of `nodes` from a disk. Returns it with the effects of the boot.
    pub(crate) fn boot(
        config: &N::Config,
        nodes: usize,
        disk: Recovered<N::Record>,
        seed: u64,
    ) -> (Bench<N>, Vec<EffectOf<N>>) {
        let mut rng = Seed(seed).stream("node n1 life 1");
        let mut effects = Vec::new();
        let now = Instant::ZERO + Span::secs(1);
        let node = N::boot(config, disk, &mut Ctx::new(ME, nodes, now, &mut rng, &mut effects));
        (Bench { node, rng, now, nodes, journal: Vec::new() }, effects)
    }

    fn run(&mut self, event: impl FnOnce(&mut N, &mut Ctx<'_, N>)) -> Done<N> {
        let mut effects = Vec::new();
        event(&mut self.node, &mut Ctx::new(ME, self.nodes, self.now, &mut self.rng, &mut effects));
        let mut done = Done { at_once: Vec::new(), after_sync: Vec::new() };
        let mut held = 0;
        for effect in effects {
            match effect {
                Effect::Sync { held: following } => held = following,
                effect if held > 0 => {
                    held -= 1;
                    done.after_sync.push(effect);
                }
                effect => {
                    match &effect {
                        Effect::Write(record) => self.journal.push(record.clone()),
                        Effect::Compact(records) => self.journal = records.clone(),
                        _ => {}
                    }
                    done.at_once.push(effect);
                }
            }
        }
        done
    }

    /// Delivers a message from the node of this index. Index 0 is the node itself.
    pub(crate) fn hears(&mut self, from: usize, msg: N::Msg) -> Done<N> {
        self.run(|node, ctx| node.on_message(NodeId::at(from), msg, ctx))
    }

    pub(crate) fn timer(&mut self, timer: N::Timer) -> Done<N> {
        self.run(|node, ctx| node.on_timer(timer, ctx))
    }

    pub(crate) fn command(&mut self, command: &Command) -> Done<N> {
        self.run(|node, ctx| node.on_command(command, ctx))
    }

    /// Client 1 requests an operation, with this sequence number.
    pub(crate) fn asked_for(&mut self, seq: u32, op: Op) -> Done<N> {
        self.run(|node, ctx| node.on_request(request(seq), op, ctx))
    }

    pub(crate) fn observe(&self) -> Observation {
        self.node.observe()
    }
}

impl<N: Node<Service = Counter>> Done<N> {
    /// Returns the messages to the node of this index, sent at once or after a sync.
    pub(crate) fn to(&self, node: usize) -> Vec<N::Msg> {
        self.sent().into_iter().filter(|(to, _)| *to == node).map(|(_, msg)| msg).collect()
    }

    /// Returns all messages, sent at once or after a sync, each with the index of its receiver.
    pub(crate) fn sent(&self) -> Vec<(usize, N::Msg)> {
        [Self::messages(&self.at_once), Self::messages(&self.after_sync)].concat()
    }

    /// Returns the messages that these effects send, each with the index of its receiver.
    pub(crate) fn messages(effects: &[EffectOf<N>]) -> Vec<(usize, N::Msg)> {
        let sent = |effect: &EffectOf<N>| match effect {
            Effect::Send { to, msg } => Some((to.index(), msg.clone())),
            _ => None,
        };
        effects.iter().filter_map(sent).collect()
    }

    /// Returns the answers to clients: a sum, or none for a rejection.
    pub(crate) fn answers(&self) -> Vec<Option<u64>> {
        let answer = |effect: &EffectOf<N>| match effect {
            Effect::Reply { ret: Ret(sum), .. } => Some(Some(*sum)),
            Effect::Reject { .. } => Some(None),
            _ => None,
        };
        self.effects().filter_map(answer).collect()
    }

    pub(crate) fn timers_set(&self) -> Vec<(N::Timer, Span)> {
        let set = |effect: &EffectOf<N>| match effect {
            Effect::SetTimer { timer, after } => Some((*timer, *after)),
            _ => None,
        };
        self.at_once.iter().filter_map(set).collect()
    }

    fn effects(&self) -> impl Iterator<Item = &EffectOf<N>> {
        self.at_once.iter().chain(&self.after_sync)
    }
}

/// Returns the first attempt at client 1's operation with this sequence number.
pub(crate) fn request(seq: u32) -> RequestId {
    RequestId { op: OpId { client: ClientId::at(0), seq }, attempt: 1 }
}

//! The active controller: publishes metadata, expires sessions and writes transaction markers.

use shaketable_protocols::shared::coordination::Expiry;
use shaketable_protocols::shared::slice::Shared;
use shaketable_sim::base::id::{ClientId, Key, NodeId};
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::facts::Role;
use shaketable_sim::node::Node;
use shaketable_stores::host::layer::Call;

use super::log::{Body, Epoch, Record};
use super::machine::{Phase, State, Step};
use super::messages::Msg;
use super::{Cache, Ctx, Settings, Timer, milestones};

#[derive(Clone, Debug)]
pub(super) struct Controller {
    pub(super) settings: Settings,
    /// The metadata that was last published.
    published: Cache,
    /// Each session is named with the state that its expiry would change.
    brokers: Expiry<(NodeId, u64)>,
    members: Expiry<(NodeId, u32)>,
    transactions: Expiry<(ClientId, Epoch)>,
    /// Fenced brokers whose heartbeats have resumed.
    returned: Set<NodeId>,
    /// The call that applies the last expiries. There is one at a time.
    expiring: Option<Call>,
    /// For each prepared transaction, its marker and the partitions that have not committed it.
    markers: Map<ClientId, (Record, Vec<Key>)>,
}

/// Returns the replicated state if this node is the active controller.
fn active<'a>(ctx: &Ctx<'a, '_>) -> Option<&'a State> {
    let replica = &ctx.groups()[0];
    State::of(replica).filter(|_| replica.observe().role == Role::Leader)
}

impl Controller {
    pub(super) fn boot(settings: Settings, ctx: &mut Ctx<'_, '_>) -> Controller {
        let controller = Controller {
            settings,
            published: Cache::new(),
            brokers: Expiry::new(),
            members: Expiry::new(),
            transactions: Expiry::new(),
            returned: Set::default(),
            expiring: None,
            markers: Map::new(),
        };
        for timer in [Timer::Tick, Timer::ExpireMembers, Timer::ExpireTransactions, Timer::CheckImbalance] {
            controller.schedule(timer, ctx);
        }
        controller
    }

    fn schedule(&self, timer: Timer, ctx: &mut Ctx<'_, '_>) {
        let interval = match timer {
            Timer::ExpireMembers => Expiry::interval(self.settings.member_session),
            Timer::ExpireTransactions => Expiry::interval(self.settings.transaction_timeout),
            Timer::CheckImbalance => self.settings.imbalance_check,
            Timer::Tick | Timer::Flush => Expiry::interval(self.settings.broker_session),
        };
        ctx.set_timer(timer, interval);
    }

    pub(super) fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_, '_>) {
        let Some(State { metadata, .. }) = active(ctx) else { return };
        match msg {
            Msg::Heartbeat { version } => {
                match metadata.brokers.get(&from) {
                    Some(broker) if broker.fenced => _ = self.returned.insert(from),
                    Some(broker) => _ = self.brokers.renew((from, broker.since)),
                    None => _ = self.members.renew((from, metadata.group.generation)),
                }
                if version < self.published.get().version {
                    ctx.send(from, Msg::Metadata(self.published.0.clone()));
                }
            }
            Msg::Produced { partition, record, .. } => {
                if let Some((marker, missing)) = self.markers.get_mut(&record.producer)
                    && *marker == record
                    && missing.contains(&partition)
                {
                    missing.retain(|other| *other != partition);
                    if missing.is_empty() {
                        self.settings
                            .call(Step::Complete { producer: record.producer, epoch: record.transaction }, ctx);
                    }
                }
            }
            _ => {}
        }
    }

    pub(super) fn on_applied(&mut self, ctx: &mut Ctx<'_, '_>) {
        let Some(state) = active(ctx) else { return };
        if state.metadata.version > self.published.get().version {
            self.published.update(&Shared::one(state.metadata.clone()));
            for node in NodeId::all(ctx.nodes()).skip(self.settings.controllers) {
                ctx.send(node, Msg::Metadata(self.published.0.clone()));
            }
        }
        for (&producer, transaction) in state.transactions.iter() {
            let body = Body::Marker { commit: transaction.committed.is_some() };
            let marker = Record { producer, transaction: transaction.epoch, body };
            if transaction.phase != Phase::Prepared {
                self.markers.remove(&producer);
            } else if self.markers.get(&producer).is_none_or(|(known, _)| *known != marker) {
                self.markers.insert(producer, (marker, transaction.partitions.clone()));
                self.write_markers(producer, ctx);
                let is_commit = transaction.committed.is_some();
                ctx.reached(if is_commit { milestones::COMMITTED } else { milestones::ABORTED });
            }
        }
    }

    fn write_markers(&self, producer: ClientId, ctx: &mut Ctx<'_, '_>) {
        let Some((record, missing)) = self.markers.get(&producer) else { return };
        for &partition in missing {
            if let Some(leader) = self.published.get().leader(partition) {
                ctx.send(leader, Msg::Produce { partition, record: *record });
            }
        }
    }

    pub(super) fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx<'_, '_>) {
        self.schedule(timer, ctx);
        let Some(state) = active(ctx) else {
            // The next active controller gives every session its whole timeout.
            (self.brokers, self.members, self.transactions) = (Expiry::new(), Expiry::new(), Expiry::new());
            return self.returned.clear();
        };
        let (metadata, mut steps) = (&state.metadata, Vec::new());
        match timer {
            Timer::Tick | Timer::Flush => {
                let sessions = metadata.brokers.iter().filter(|(_, broker)| !broker.fenced);
                self.brokers.tick(sessions.map(|(id, broker)| (*id, broker.since)));
                for (&broker, known) in metadata.brokers.iter() {
                    if self.brokers.is_overdue((broker, known.since)) || known.fenced && self.returned.contains(&broker)
                    {
                        steps.push(Step::Fence { broker, since: known.since, fenced: !known.fenced });
                    }
                }
                self.returned.clear();
                self.markers.keys().for_each(|producer| self.write_markers(*producer, ctx));
            }
            Timer::ExpireMembers => {
                let sessions = metadata.group.members.keys().map(|member| (*member, metadata.group.generation));
                self.members.tick(sessions.clone());
                let overdue = sessions.filter(|session| self.members.is_overdue(*session));
                steps.extend(overdue.map(|(member, generation)| Step::ExpireMember { member, generation }));
            }
            Timer::ExpireTransactions => {
                let ongoing = state.transactions.iter().filter(|(_, transaction)| transaction.phase == Phase::Ongoing);
                let ongoing = ongoing.map(|(producer, transaction)| (*producer, transaction.epoch));
                self.transactions.tick(ongoing.clone());
                let overdue = ongoing.filter(|transaction| self.transactions.is_overdue(*transaction));
                steps.extend(overdue.map(|(producer, epoch)| Step::End { producer, epoch, offsets: None }));
            }
            Timer::CheckImbalance => {
                if metadata.partitions.iter().any(|partition| partition.better_leader().is_some()) {
                    steps.push(Step::ElectPreferredLeaders);
                }
            }
        }
        if !steps.is_empty() && self.expiring.is_none() {
            self.expiring = Some(self.settings.call(Step::Batch(steps), ctx));
        }
    }

    pub(super) fn on_return(&mut self, call: Call) {
        self.expiring.take_if(|pending| *pending == call);
    }
}

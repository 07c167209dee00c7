//! A follower or an observer, from discovery to broadcast. It acknowledges only what is durable.

use std::mem;

use super::{Replica, Step};
use crate::zab::history::Update;
use crate::zab::link::Link;
use crate::zab::messages::{Durable, Frame, Packet};
use crate::zab::types::{Output, Zxid};
use crate::zab::{Ctx, milestones};

#[derive(Clone)]
pub(super) struct Follower {
    pub(super) link: Link,
    update: Update,
    pub(super) serves: bool,
}

impl Follower {
    pub(super) fn begin(replica: &Replica, ctx: &mut Ctx<'_>) -> Follower {
        let first = Packet::FollowerInfo { accepted: replica.history.accepted };
        Follower { link: Link::open(replica.vote.leader, first, ctx), update: Update::default(), serves: false }
    }

    #[inline(never)]
    pub(super) fn on_frame(&mut self, frame: Frame, replica: &mut Replica, ctx: &mut Ctx<'_>) -> Step {
        match self.link.receive(frame, ctx).ok_or("the link to its leader was closed")? {
            Packet::LeaderInfo { epoch } => {
                let before = replica.history.accepted;
                if epoch < before {
                    return Err("it has accepted a later epoch than its leader's");
                }
                replica.history.accept(epoch, ctx);
                replica.sync(Durable::EpochAfter(before), ctx);
            }
            Packet::Truncate(last) => self.update.truncate = Some(last),
            Packet::Snapshot(tree) => {
                replica.history.install(&tree);
                self.update.snapshot = true;
                ctx.reached(milestones::INSTALLED);
            }
            Packet::Diff(diff) => self.update.diff.extend(diff),
            Packet::NewLeader { .. } => {
                replica.history.adopt(mem::take(&mut self.update), &replica.config, ctx);
                replica.sync(Durable::History(replica.history.last()), ctx);
            }
            Packet::UpToDate(committed) => {
                deliver(committed, replica, ctx);
                self.serves = true;
                replica.history.outputs.push(Output::Ready);
                if !replica.config.votes(replica.me) {
                    ctx.reached(milestones::OBSERVED);
                }
            }
            Packet::Propose(txn) => {
                replica.history.append(txn, ctx);
                replica.sync(Durable::Log(replica.history.last()), ctx);
            }
            Packet::Commit(committed) => deliver(committed, replica, ctx),
            // No node relies on the log of an observer, so nothing waits for a sync.
            Packet::Inform(txn) => {
                replica.history.append(txn, ctx);
                deliver(replica.history.last(), replica, ctx);
            }
            Packet::Done { origin, outcome, after } => {
                replica.front.on_outcome(origin, outcome, after, &replica.history.tree, ctx)
            }
            Packet::Ping(_) => self.link.send(Packet::Ping(replica.front.take_heard()), ctx),
            _ => {}
        }
        Ok(())
    }

    pub(super) fn on_synced(&mut self, durable: Durable, replica: &Replica, ctx: &mut Ctx<'_>) {
        let packet = match durable {
            Durable::EpochAfter(before) => Packet::AckEpoch { before, rank: replica.history.rank() },
            Durable::History(last) => Packet::AckLeader(last),
            Durable::Log(last) => Packet::Ack(last),
        };
        self.link.send(packet, ctx);
    }

    pub(super) fn tick(&mut self, replica: &Replica, ctx: &mut Ctx<'_>) -> Step {
        if self.link.tick(replica.config.timeout, ctx) { Ok(()) } else { Err("its leader timed out") }
    }
}

fn deliver(committed: Zxid, replica: &mut Replica, ctx: &mut Ctx<'_>) {
    while replica.deliver_next(committed, ctx).is_some() {}
}

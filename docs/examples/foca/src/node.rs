//! What `foca` leaves to its users: an identity, messages, timers, random numbers, and announcing.

use std::cell::RefCell;
use std::convert::Infallible;
use std::rc::Rc;
use std::time::Duration;

use foca::{Error, Foca, Identity, Message, NoCustomBroadcast, Notification, PostcardCodec, Runtime, Timer};
use rand::TryRng;
use shaketable::node::{Observation, Recovered};
use shaketable::time::Span;
use shaketable::{AsyncNode, Io, NodeId};

use crate::packet::{Id, Packet};
use crate::promises::{Promises, View};
use crate::service::{Answer, Membership};
use crate::{Mistake, config};

/// A member of the cluster.
pub(crate) struct Member;

type Swim = Foca<Id, PostcardCodec, Random, NoCustomBroadcast>;

/// What the tasks of a node share.
struct Server {
    io: Io<Member>,
    foca: RefCell<Swim>,
}

impl AsyncNode for Member {
    type Config = Mistake;
    type Msg = Packet;
    type Record = u64;
    type Service = Membership;
    type State = View;
    type Invariants = Promises;

    async fn run(mistake: Mistake, disk: Recovered<u64>, io: Io<Self>) {
        let boots = disk.intact().last().unwrap_or(0) + 1;
        io.write(boots);
        io.sync().await;
        let foca = Foca::new(Id::new(io.me(), boots), config(io.nodes()), Random(io.clone()), PostcardCodec);
        let server = Rc::new(Server { io: io.clone(), foca: foca.into() });
        io.spawn(server.clone().announce(mistake));
        io.spawn(server.clone().serve());
        loop {
            let (_, Packet(data)) = io.receive().await;
            server.call(|foca, runtime| foca.handle_data(&data, runtime));
        }
    }

    fn observe(view: &View) -> Observation {
        Observation { epoch: view.renewals, ..Observation::default() }
    }
}

impl Server {
    /// Calls `foca`. Traces show what it refuses.
    fn call(self: &Rc<Self>, function: impl FnOnce(&mut Swim, Rc<Self>) -> Result<(), Error>) {
        if let Err(error) = function(&mut self.foca.borrow_mut(), self.clone()) {
            self.io.note(error.to_string());
        }
    }

    /// Returns whether the node knows any other member.
    fn has_joined(&self) -> bool {
        self.foca.borrow().num_members() > 0
    }

    /// Announces the node to the first one again and again. The first announces itself to the
    /// second.
    async fn announce(self: Rc<Self>, mistake: Mistake) {
        let to = NodeId::at(if self.io.me().index() == 0 { 1 } else { 0 });
        while mistake != Mistake::AnnouncesOnce || !self.has_joined() {
            self.call(|foca, runtime| foca.announce(Id::new(to, 0), runtime));
            self.io.sleep(Span::secs(5)).await;
        }
    }

    /// Answers clients.
    async fn serve(self: Rc<Self>) {
        loop {
            let request = self.io.request().await;
            if self.has_joined() { request.reply(Answer::Yes) } else { request.reject(None) }
        }
    }
}

impl Runtime<Id> for Rc<Server> {
    fn notify(&mut self, notification: Notification<'_, Id>) {
        self.io.update(|view| match notification {
            Notification::MemberUp(id) => drop(view.members.insert(id.addr(), *id)),
            Notification::MemberDown(id) => drop(view.members.remove(&id.addr())),
            Notification::Rename(_, id) => drop(view.members.entry(id.addr()).and_modify(|known| *known = *id)),
            Notification::Rejoin(id) => view.renewals = id.renewals,
            Notification::Active | Notification::Idle | Notification::Defunct => {}
        });
    }

    fn send_to(&mut self, to: Id, data: &[u8]) {
        let packet = Packet(data.to_vec());
        let second = self.io.now().as_nanos() / Span::secs(1).as_nanos();
        self.io.update(|view| {
            view.sent = (second, if view.sent.0 == second { view.sent.1 + 1 } else { 1 });
            if packet.header().message == Message::TurnUndead && view.members.get(&to.addr()) == Some(&to) {
                view.denied = Some(to.addr());
            }
        });
        self.io.send(to.addr(), packet);
    }

    /// `foca` needs its timers in the order of their deadlines. The simulator wakes tasks in that
    /// order; with another runtime, use one queue for all timers.
    fn submit_after(&mut self, timer: Timer<Id>, after: Duration) {
        let server = self.clone();
        self.io.spawn(async move {
            server.io.sleep(Span::nanos(after.as_nanos() as u64)).await;
            server.call(|foca, runtime| foca.handle_timer(timer, runtime));
        });
    }
}

/// The node's own random stream.
struct Random(Io<Member>);

impl TryRng for Random {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        Ok((self.try_next_u64()? >> 32) as u32)
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        Ok(self.0.random(|rng| rng.next()))
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        rand::rand_core::utils::fill_bytes_via_next_word(bytes, || self.try_next_u64())
    }
}

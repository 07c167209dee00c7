//! Nodes that answer every message, and nodes that hear a leader's heartbeats, as async tasks of
//! Shaketable.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::{Recovered, NoInvariants};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::spec::counter::Counter;
use shaketable_sim::adapters::tasks::{AsyncNode, Io, Tasks};
use shaketable_sim::base::time::Span;
use shaketable_sim::world;

use crate::calm::{Ball, NODES, no_workload, plan};

struct PingPong;

impl AsyncNode for PingPong {
    type Config = ();
    type Msg = Ball;
    type Record = ();
    type Service = Counter;
    type State = ();
    type Invariants = NoInvariants;

    async fn run(_: (), _: Recovered<()>, io: Io<Self>) {
        io.peers().for_each(|peer| io.send(peer, Ball(0)));
        loop {
            let (from, ball) = io.receive().await;
            io.send(from, Ball(ball.0 + 1));
        }
    }
}

struct Heartbeats;

impl AsyncNode for Heartbeats {
    type Config = ();
    type Msg = Ball;
    type Record = ();
    type Service = Counter;
    type State = ();
    type Invariants = NoInvariants;

    async fn run(_: (), _: Recovered<()>, io: Io<Self>) {
        let leads = io.me() == NodeId::at(0);
        if leads {
            let io = io.clone();
            io.clone().spawn(async move {
                loop {
                    io.sleep(Span::millis(50)).await;
                    io.peers().for_each(|peer| io.send(peer, Ball(0)));
                }
            });
        }
        loop {
            let (from, ball) = io.receive().await;
            if !leads {
                io.send(from, ball);
            }
        }
    }
}

fn delivered<A: AsyncNode<Config = (), Service = Counter>>(seconds: u64) -> u64 {
    let plan = plan(NODES, Span::secs(seconds));
    world::run::<Tasks<A>>(&plan, &(), &no_workload, Seed(1), None).coverage.delivered
}

/// Runs nodes that answer every message for so many simulated seconds, and returns how many
/// messages were delivered.
pub(crate) fn ping_pong(seconds: u64) -> u64 {
    delivered::<PingPong>(seconds)
}

/// The same for a leader's heartbeats, every 50 ms, and their answers.
pub(crate) fn heartbeats(seconds: u64) -> u64 {
    delivered::<Heartbeats>(seconds)
}

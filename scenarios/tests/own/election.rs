//! A protocol in which two nodes win one election, because each node votes for every candidate.

use serde::Serialize;
use shaketable::spec::register::{Op, Register};
use shaketable::time::Span;
use shaketable::{Ctx, Message, NoInvariants, Node, NodeId, Observation, Protocol, Recovered, RequestId, Role};

#[derive(Clone, Debug, Hash, Serialize)]
pub(crate) enum Msg {
    Ask,
    Vote,
}

impl Message for Msg {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Ask => "Ask",
            Msg::Vote => "Vote",
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Voter {
    votes: Vec<NodeId>,
    won: bool,
}

impl Node for Voter {
    type Config = ();
    type Msg = Msg;
    type Timer = ();
    type Record = ();
    type Service = Register;
    type Invariants = NoInvariants;

    fn boot((): &(), _: Recovered<()>, ctx: &mut Ctx<'_, Self>) -> Self {
        ctx.set_timer((), Span::millis(10));
        Voter::default()
    }

    fn on_request(&mut self, _: RequestId, _: Op, _: &mut Ctx<'_, Self>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Ctx<'_, Self>) {
        NodeId::all(ctx.nodes()).for_each(|to| ctx.send(to, Msg::Ask));
    }

    fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_, Self>) {
        match msg {
            Msg::Ask => ctx.send(from, Msg::Vote),
            Msg::Vote => {
                self.votes.push(from);
                self.won = self.votes.len() >= 2;
            }
        }
    }

    fn observe(&self) -> Observation {
        let mut observation = Observation::default();
        (observation.role, observation.epoch) = (if self.won { Role::Leader } else { Role::Candidate }, 1);
        observation
    }
}

pub(crate) fn protocol() -> Protocol<Voter> {
    Protocol::new("election", "an election without exclusive votes", |_| ()).debug_fields()
}

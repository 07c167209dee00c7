//! Transactions over several Raft groups.
//!
//! Sources: Corbett et al., "Spanner: Google's Globally-Distributed Database", OSDI 2012, §4.2.1
//! (without its clocks); Peng & Dabek, "Large-scale Incremental Processing Using Distributed
//! Transactions and Notifications", OSDI 2010, §2.2.
//!
//! In two-phase commit, everybody waits for a coordinator that is down. Here the participants are
//! groups, which do not die, and the decision is an entry in the log of one of them. So any node
//! can end what another has begun:
//!
//! 1. A client asks any node, the *agent* of its transaction. Its *home* is the group of its lowest
//!    list.
//! 2. The agent lets each group *prepare*: lock its lists, and read them. Locks are in the log.
//! 3. If another transaction is in the way, the younger of the two waits in line for the older. The
//!    older waits for a moment, and then ends the younger. The older is the one whose client has
//!    gone longer without a commit, so that no client starves.
//! 4. When all groups have locked their lists, the agent lets the home *decide* to commit. The
//!    first decision in the log stands: this is when the transaction happens. The home appends, and
//!    frees its lists.
//! 5. The agent answers the client, and lets the other groups *finish*: do the same.
//! 6. When all have, it lets the home *close* the operation.
//! 7. A leader that finds a transaction open for long lets its home decide to abort it, and does
//!    what stands. If the home has decided to commit, the leader lets all groups finish.
//! 8. A client that hears nothing asks another node. That is another attempt, and the home lets
//!    only one of them commit.
//!
//! A transaction that only reads, and in one group, takes no locks: it is a read of that group, and
//! waits while one of its lists is locked.

use shaketable_sim::base::id::RequestId;
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::base::time::Instant;
use shaketable_sim::facts::Milestone;
use shaketable_sim::node::NoMessage;
use shaketable_sim::spec::any::{self, Any};

pub mod agent;
pub mod bugs;
mod catalogue;
mod hunt;
pub mod invariants;
mod milestones;
pub mod rules;
pub mod store;

pub use catalogue::{PARAMS, config, descriptor};

use crate::host::layer::{Call, Layer, LayerCtx};
use crate::host::{self, Host};
use agent::{Purpose, Work};
use store::{Group, Ret, Store};

/// A node.
pub type Transactions = Host<Agents>;

/// The configuration of a node.
pub type Config = host::Config<agent::Config>;

/// The layer: the agent of the clients that ask this node.
#[derive(Clone, Debug)]
pub struct Agents {
    config: agent::Config,
    /// The transactions that are not decided.
    work: Map<RequestId, Work>,
    /// What calls are for.
    purposes: Map<Call, Purpose>,
    /// The other groups that have not carried out a commit yet.
    finishing: Map<RequestId, Set<Group>>,
    /// Since when this node has known what is open in the groups that it leads.
    seen: Map<(Group, RequestId), Instant>,
}

/// The timers of the layer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// A transaction looks whether lists of a group are free that were locked.
    Retry(RequestId, Group),
    /// A transaction has tried for long.
    Patience(RequestId),
    /// The node looks for what others have left.
    Patrol,
}

impl Layer for Agents {
    type Config = agent::Config;
    type Store = Store;
    type Service = Any;
    type Msg = NoMessage;
    type Timer = Timer;
    type Record = ();
    type Invariants = invariants::Atomicity;

    const MILESTONES: &'static [Milestone] = milestones::OF_NODES;

    fn boot(config: &agent::Config, _: Option<Vec<()>>, ctx: &mut LayerCtx<'_, '_, Self>) -> Self {
        ctx.set_timer(Timer::Patrol, config.abandoned);
        Agents { config: *config, work: Map::new(), purposes: Map::new(), finishing: Map::new(), seen: Map::new() }
    }

    fn direct(_: &any::Op, _: usize) -> Option<(usize, store::Op)> {
        None
    }

    fn answer(_: Ret) -> any::Ret {
        unreachable!("no client asks a group")
    }

    fn on_request(&mut self, id: RequestId, op: any::Op, ctx: &mut LayerCtx<'_, '_, Self>) {
        match op {
            any::Op::Lists(op) if !self.work.contains_key(&id) => self.begin(id, op, ctx),
            any::Op::Lists(_) => {} // A copy.
            _ => ctx.reject(id, None),
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut LayerCtx<'_, '_, Self>) {
        match timer {
            Timer::Retry(id, group) => self.look(id, group, ctx),
            Timer::Patience(id) => self.give_up(id, ctx),
            Timer::Patrol => {
                ctx.set_timer(Timer::Patrol, self.config.abandoned);
                self.patrol(ctx);
            }
        }
    }

    fn on_return(&mut self, call: Call, ret: Ret, ctx: &mut LayerCtx<'_, '_, Self>) {
        self.returned(call, ret, ctx);
    }
}

//! A key-value store over several Raft groups.
//!
//! Each key belongs to one group, which carries out its operations as plain Raft does. The groups
//! have leaders of their own, so a node that is down stops only those that it led.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::check::invariant::{InvariantViolation, Property};
use shaketable_sim::facts::Milestone;
use shaketable_sim::node::{Invariants, NoMessage, Node};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::{Any, Op, Ret};

mod bugs;
mod catalogue;

pub use bugs::{BUGS, Planted, planted};
pub(crate) use catalogue::config;
pub(crate) use catalogue::swarm;
pub use catalogue::{PARAMS, descriptor};

use shaketable_protocols::raft::Raft;
use shaketable_protocols::raft::invariants::PROPERTIES as RAFT;
use shaketable_protocols::shared::tables::joined;

use crate::host::invariants::PROPERTY;
use crate::host::layer::{Layer, LayerCtx};
use crate::host::{self, Host};

/// A node.
pub type Shards = Host<Keys>;

/// The configuration of a node.
pub type Config = host::Config<()>;

/// The layer: it does nothing but find the group of a key.
#[derive(Clone, Copy, Debug)]
pub struct Keys;

impl Layer for Keys {
    type Config = ();
    type Store = Any;
    type Service = Any;
    type Msg = NoMessage;
    type Timer = ();
    type Record = ();
    type Invariants = NothingElse;

    const MILESTONES: &'static [Milestone] = Raft::<Any>::MILESTONES;

    fn boot((): &(), _: Option<Vec<()>>, _: &mut LayerCtx<'_, '_, Self>) -> Self {
        Keys
    }

    fn direct(op: &Op, groups: usize) -> Option<(usize, Op)> {
        Some((Any::key(op).index() % groups, op.clone()))
    }

    fn answer(ret: Ret) -> Ret {
        ret
    }
}

/// The properties of the store: those of its groups.
pub static PROPERTIES: &[Property] = joined!(Property: RAFT, &[PROPERTY]);

/// The layer has no properties of its own.
#[derive(Clone, Debug)]
pub struct NothingElse;

impl Invariants<Shards> for NothingElse {
    const PROPERTIES: &'static [Property] = PROPERTIES;
    const AFTER_HEAL: &'static [&'static str] = &[PROPERTY.name];

    fn new(_: usize) -> Self {
        NothingElse
    }

    fn after_event(&mut self, _: NodeId, _: &Shards) -> Result<(), Box<InvariantViolation>> {
        Ok(())
    }
}

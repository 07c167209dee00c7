//! The state of one node that has the protocol's own types.

use std::collections::VecDeque;

use crate::base::id::NodeId;
use crate::machine::Stored;
use crate::machine::disk::RecordId;
use crate::machine::timers::TimerNames;
use crate::node::{Ctx, EffectOf, Node, Recovered};
use crate::world::Core;

#[derive(Clone)]
pub(super) struct Process<N: Node> {
    /// The node. While it is down, this is its last state, unless its disk was wiped.
    pub(super) state: Option<Box<N>>,
    pub(super) timers: TimerNames<N::Timer>,
    /// The records that the disk may refer to, with consecutive ids from `first_record`.
    pub(super) records: Vec<N::Record>,
    pub(super) first_record: RecordId,
    /// Effects that wait for a sync, oldest first.
    pub(super) awaiting_sync: VecDeque<EffectOf<N>>,
    /// Effects that wait for the end of a pause.
    pub(super) interrupted: Vec<EffectOf<N>>,
    /// Whether this run passes the node's values through its encoding.
    pub(super) encodes: bool,
}

impl<N: Node> Process<N> {
    pub(super) fn new() -> Self {
        Process {
            state: None,
            timers: TimerNames::new(),
            records: Vec::new(),
            first_record: 0,
            awaiting_sync: VecDeque::new(),
            interrupted: Vec::new(),
            encodes: false,
        }
    }

    pub(super) fn record(&self, id: RecordId) -> &N::Record {
        &self.records[(id - self.first_record) as usize]
    }

    #[inline(always)]
    pub(super) fn running(&mut self) -> &mut N {
        self.state.as_mut().expect("only a node that is up handles events")
    }

    #[inline(never)]
    pub(super) fn start(&mut self, config: &N::Config, disk: &Recovered<RecordId>, ctx: &mut Ctx<'_, N>) {
        self.state = Some(Box::new(N::boot(config, self.read(disk.first_boot, &disk.records), ctx)));
    }

    pub(super) fn read(&self, first_boot: bool, records: &[Stored<RecordId>]) -> Recovered<N::Record> {
        let read = |stored: &Stored<RecordId>| match *stored {
            Stored::Intact(id) => self.read_back(self.record(id)).map_or(Stored::Damaged, Stored::Intact),
            Stored::Damaged => Stored::Damaged,
        };
        Recovered { first_boot, records: records.iter().map(read).collect() }
    }
}

/// Returns the configuration with which a node boots.
pub(super) fn version<'c, C>(core: &Core<'_>, node: NodeId, first: &'c C, next: &'c Option<C>) -> &'c C {
    next.as_ref().filter(|_| !core.machines[node.index()].upgraded.is_empty()).unwrap_or(first)
}

//! An agent's copy of all entries, which a watch at any one server keeps up to date.

use shaketable_sim::base::id::{Key, NodeId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::{self, Any};

use crate::registry::types::{Msg, Notice, Revision};
use crate::registry::{Ctx, Settings, milestones, partial};

/// After so many ticks without news a watch moves to the next server: its own may be cut off.
const PATIENCE: u32 = 3;

#[derive(Clone, Debug)]
pub(crate) struct Cache {
    config: Settings,
    server: NodeId,
    entries: Map<Key, any::State>,
    /// The last notice that it has taken, and its sender.
    pub(crate) last: Option<(NodeId, Notice)>,
    /// Number of ticks since then, or since the watch has moved.
    silent: u32,
}

impl Cache {
    pub(super) fn boot(config: Settings, ctx: &mut Ctx<'_, '_>) -> Cache {
        let server = NodeId::at(ctx.me().index() % config.servers);
        ctx.send(server, Msg::Watch(0));
        Cache { config, server, entries: Map::new(), last: None, silent: 0 }
    }

    /// Returns the revision of which this is a copy.
    pub(crate) fn revision(&self) -> Revision {
        self.last.as_ref().map_or(0, |(_, notice)| notice.upto)
    }

    pub(super) fn answer(&self, id: RequestId, read: &any::Op, ctx: &mut Ctx<'_, '_>) {
        let value = self.entries.get(&Any::key(read)).unwrap_or(&any::State::Fresh);
        ctx.reply(id, Any::apply_read(value, read));
        ctx.reached(milestones::CACHED_READ);
    }

    pub(super) fn ask_progress(&self, ctx: &mut Ctx<'_, '_>) {
        ctx.send(self.server, Msg::AskProgress(self.revision()));
    }

    /// Takes a notice, unless it answers an earlier request. Returns whether it did.
    pub(super) fn on_notice(&mut self, from: NodeId, notice: Notice, ctx: &mut Ctx<'_, '_>) -> bool {
        if notice.after != self.revision() {
            return false;
        }
        if notice.whole {
            self.entries.clear();
            ctx.reached(milestones::RELOADED);
        }
        if ctx.is_long_run() {
            notice.events.iter().for_each(|event| partial::merge(self.entries.get_or_default(event.key), &event.value));
        } else {
            self.entries.extend(notice.events.iter().map(|event| (event.key, event.value.clone())));
        }
        ctx.send(self.server, Msg::Watch(notice.upto));
        (self.last, self.silent) = (Some((from, notice)), 0);
        true
    }

    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_, '_>) {
        self.silent += 1;
        if self.silent >= PATIENCE {
            (self.server, self.silent) = (self.config.next_server(self.server), 0);
        }
        ctx.send(self.server, Msg::Watch(self.revision()));
    }
}

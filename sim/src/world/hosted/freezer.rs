//! Pauses the processes of a hosted node while its kernel runs, as `SIGSTOP` does.
//!
//! Packets and timers still reach such a node, and it runs only its network stack for them.
//! Instructions for its processes wait, as in a pause of the whole machine.

use crate::base::id::NodeId;
use crate::param::Value;
use crate::world::Core;

impl Core<'_> {
    pub(in crate::world) fn pauses_only_processes(&self, fault: usize) -> bool {
        self.hosted.is_some() && self.injector.injected()[fault].args.get("only") == Some(&Value::Choice("processes"))
    }

    pub(in crate::world) fn freeze(&mut self, node: NodeId, fault: usize) {
        self.machines[node.index()].frozen.push(fault);
        self.set_frozen(node, true);
    }

    /// Ends a fault. Returns whether it was the last one that kept the node's processes paused.
    pub(in crate::world) fn thaw(&mut self, node: NodeId, fault: usize) -> bool {
        let frozen = &mut self.machines[node.index()].frozen;
        let was_last = *frozen == [fault];
        frozen.retain(|other| *other != fault);
        if was_last {
            self.set_frozen(node, false);
            self.wake_processes(node);
        }
        was_last
    }

    fn set_frozen(&self, node: NodeId, is_frozen: bool) {
        self.nodes().storage(node).into_iter().for_each(|storage| storage.set_frozen(is_frozen));
    }
}

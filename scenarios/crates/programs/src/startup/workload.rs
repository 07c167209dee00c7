//! Tells the services that hold the workload from those that it tests.
//!
//! A workload keeps its expectations in memory or in unsynced files, so stopping it causes false
//! alarms. A server may ship templates and assertions too, but it waits for requests.

use std::collections::BTreeSet;

use shaketable_guest::Error;
use shaketable_guest::container::{Mount, Source};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;

use super::Startup;
use crate::spec::discovery::Discovery;
use crate::spec::test_commands::Kind;

/// A server may open its port after the start-up. It gets this much time, and this many steps.
const PATIENCE: Span = Span::secs(30);
const MAX_STEPS: usize = 1000;

impl Startup<'_> {
    /// Returns the nodes of the workload. `late_jobs` are those that complete after time 0.
    pub(super) fn workload(&mut self, found: &Discovery, late_jobs: &[NodeId]) -> Result<BTreeSet<NodeId>, Error> {
        let mut nodes = self.template_holders(found, |_| true);
        if self.template_holders(found, Kind::is_workload).is_empty() {
            nodes.extend(found.setup.iter().chain(late_jobs));
        }
        if nodes.is_empty() || self.config.nodes == 1 {
            return Ok(BTreeSet::new());
        }
        let end = self.ready_at.map_or(self.now, |ready| ready + PATIENCE);
        for _ in 0..MAX_STEPS {
            if self.has_failed || !self.step(end, &mut |_, _, _| ())? {
                break;
            }
        }
        let guest = |node: NodeId| &self.members[node.index()].guest;
        let is_server = |node: NodeId| guest(node).host.machine.borrow().is_server();
        let has_servers = NodeId::all(self.config.nodes).any(is_server);
        nodes.retain(|&node| {
            let software = self.config.software(node);
            // Without any server, the system can only be a program with its files.
            let is_store = !has_servers && software.container.mounts.iter().any(is_writable_volume);
            let meets_faults = !guest(node).has_completed() || late_jobs.contains(&node);
            software.service.rules.is_service && meets_faults && !is_server(node) && !is_store
        });
        let is_tested = |node: NodeId| !nodes.contains(&node) && !guest(node).has_completed();
        Ok(if NodeId::all(self.config.nodes).any(is_tested) { nodes } else { BTreeSet::new() })
    }

    /// Returns the nodes that have commands of some kinds, in their images or installed.
    fn template_holders(&self, found: &Discovery, is_wanted: fn(Kind) -> bool) -> BTreeSet<NodeId> {
        let known = self.config.program.tests.iter().flat_map(|tests| &tests.commands);
        let known = known.flat_map(|command| command.places.iter().map(|(node, _)| (*node, &command.id)));
        let all = known.chain(found.commands.iter().map(|(node, id)| (*node, id)));
        let kind = |id: &str| Kind::of_file(id.split_once('/')?.1);
        let wanted = all.filter(|(node, id)| !self.config.is_client(*node) && kind(id).is_some_and(is_wanted));
        wanted.map(|(node, _)| node).collect()
    }
}

fn is_writable_volume(mount: &Mount) -> bool {
    matches!(&mount.source, Source::Volume(volume) if !volume.is_read_only)
        && !mount.target.starts_with("/opt/antithesis")
}

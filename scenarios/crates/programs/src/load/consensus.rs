//! Reads `consensus` and `[program.membership]`.

use shaketable_sim::node::groups::Duty;
use shaketable_sim::param::{Args, Raw, Value};

use super::{Reader, setting};
use crate::keys::consensus::{CONSENSUS, MEMBERSHIP};
use crate::spec::consensus::{APPLIED, MEMBER, has_capture};
use crate::spec::program::{MembershipCommands, READY};

impl Reader {
    /// The groups and their log patterns must have been read.
    pub(super) fn consensus(&mut self, args: &Args, raw: &Raw) {
        if let (Some(place), Some(&Value::Flag(is_stated))) = (setting(raw, CONSENSUS.name), args.get(CONSENSUS.name)) {
            self.program.is_consensus = Some(is_stated);
            if let Some((message, help)) = self.missing_pattern().filter(|_| is_stated) {
                self.errors.push(place.error(message).help(help));
            }
        }
        if let Some(table) = setting(raw, MEMBERSHIP.name) {
            self.program.membership = self.membership(table);
        }
    }

    /// Returns an error and its help, if the log patterns would make a check wrong or empty.
    fn missing_pattern(&self) -> Option<(&'static str, &'static str)> {
        let program = &self.program;
        let mut groups = program.groups.iter().filter(|group| group.nodes > 0).map(|group| &group.software);
        let replicas = || program.groups.iter().filter(|group| group.nodes > 0 && group.duty == Duty::CatchUp);
        let with_index = replicas().filter(|group| group.software.has_pattern(APPLIED.0)).count();
        if ["leader", APPLIED.0].iter().all(|name| program.patterns_named(name).next().is_none())
            && !program.logs_states()
        {
            let help = r"write `leader = '… (?<epoch>\d+)'` or `applied = '… (?<index>\d+)'` in [program.log]";
            Some(("`consensus` needs the log pattern `leader` or `applied`", help))
        } else if groups.any(|software| software.has_pattern("candidate") && !software.has_pattern("follower")) {
            Some(("without the log pattern `follower`, a candidate never seems to rejoin", "add it to [program.log]"))
        } else if program.patterns_named(APPLIED.0).any(|pattern| !has_capture(pattern, APPLIED.1)) {
            Some(("the log pattern `applied` captures no index", r"write `applied = '… (?<index>\d+)'`"))
        } else if (1..replicas().count()).contains(&with_index) {
            let help = "add it to every group of replicas, or give the others `role = \"auxiliary\"`";
            Some(("without the log pattern `applied`, some replicas never seem to catch up", help))
        } else {
            None
        }
    }

    fn membership(&mut self, table: &Raw) -> Option<MembershipCommands> {
        let replicas = self.program.groups.iter().filter(|group| group.nodes > 0 && group.duty == Duty::CatchUp);
        let replicas = Vec::from_iter(replicas.map(|group| group.software.clone()));
        let Some(software) = replicas.first().filter(|_| self.program.maelstrom.is_none()) else {
            let error = table.error("membership changes need replicas that use the network");
            self.errors.push(error.help("give the members of a Compose cluster `role = \"replica\"`"));
            return None;
        };
        if let Some(place) = table.get("join").filter(|_| !replicas.iter().all(|it| it.has_pattern(READY.name))) {
            let error = place.error("`join` needs the log pattern `ready`, which shows that a node has joined");
            self.errors.push(error.help("add it to [program.log]"));
        }
        let join = table.get("join").map(|join| self.command_in(software, join));
        self.local_placeholder = Some(MEMBER);
        let [add, remove] = ["add", "remove"].map(|key| Some(self.command_in(software, table.get(key)?)));
        self.local_placeholder = None;
        Some(MembershipCommands { add: add?, remove: remove?, join })
    }
}

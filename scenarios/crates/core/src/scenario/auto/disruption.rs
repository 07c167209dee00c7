//! The faults that generated runs apply to a node, within the protocol's fault model.

use shaketable_sim::base::rng::{Delay, Stream};
use shaketable_sim::base::time::Span;
use shaketable_sim::faults::protocols::PROTOCOL_FAULTS;
use shaketable_sim::faults::{FAULTS, PlannedFault};
use shaketable_sim::param::Value;
use shaketable_sim::param::target::CustomTarget;
use shaketable_sim::plan::swarm::FaultModel;

use super::sample::{log_uniform, multiple, percent, scale, weighted};

/// The fault types that triggers apply to the node that reached a milestone.
pub const PAIRED_FAULTS: [&str; 4] = ["crash", "isolate", "hold", "pause"];

/// The weight of a fault type that a mode prefers. The others add up to about 100.
const PREFERRED: u32 = 50;

/// Samples one type of disruption for a target.
type Sampler<T> = fn(&mut T, &str) -> Vec<PlannedFault>;

/// Samples faults without a schedule.
pub struct Disruptions<'a> {
    pub model: &'a FaultModel,
    pub rng: &'a mut Stream,
    /// The protocol's own targets, such as its node kinds.
    pub names: Vec<&'a str>,
    /// The number of clients.
    pub clients: usize,
    /// The number of disks that may still be lost.
    pub disks: usize,
    /// The fault types that the run's mode prefers.
    pub preferred: &'static [&'static str],
    /// Whether nodes have a next version.
    pub upgrades: bool,
    pub client_restarts: bool,
}

/// Creates a fault from parameters in scenario syntax. A target may be a name that only the
/// protocol knows.
pub fn fault(kind: &str, params: &[(&'static str, &str)]) -> PlannedFault {
    let custom = |(name, text): &(&'static str, &str)| {
        let is_target = ["node", "from", "to"].contains(name) && !text.starts_with('[');
        Some((*name, is_target.then(|| CustomTarget::of_unknown_words(text))??))
    };
    let kind = FAULTS.iter().chain(&PROTOCOL_FAULTS).find(|known| known.name == kind).expect("a fault type");
    let plain: Vec<(&str, &str)> =
        params.iter().map(|param| if custom(param).is_some() { (param.0, "random") } else { *param }).collect();
    let mut fault = PlannedFault::generated(kind, &plain);
    for (name, target) in params.iter().filter_map(custom) {
        fault.args.set(name, Value::CustomTarget(Box::new(target)));
    }
    fault
}

impl Disruptions<'_> {
    /// Samples one disruption of the target `node` that lasts at most `longest`. It consists of
    /// faults that are injected together, and is empty if it would exceed the fault model.
    pub fn sample(&mut self, node: &str, longest: Span) -> Vec<PlannedFault> {
        let commands = self.model.commands.len() as u32;
        // Late duplicates and limited capacity can exceed a bound on message delays.
        let may_delay = u32::from(self.model.under_way.is_none());
        let kinds: [(u32, &[&str], Sampler<Self>); 17] = [
            (20, &["crash"], Self::crash),
            (20, &["isolate"], Self::isolate),
            (6, &["partition"], |_, _| vec![fault("partition", &[])]),
            (12, &["cut"], |this, node| vec![this.links("cut", node)]),
            (14, &["hold"], |this, node| vec![this.links("hold", node)]),
            (4, &["pause"], Self::pause),
            (8, &["slow-disk", "fail-sync", "full-disk"], Self::disk),
            (3, &["loss"], Self::lossy_links),
            (4 * may_delay, &["duplicate"], Self::late_duplicates),
            (2, &["slow-link"], Self::slow_links),
            (may_delay, &["narrow-link"], Self::narrow_links),
            (may_delay, &["slow-processor"], Self::slow_processor),
            (4, &["clock-jump", "clock-drift"], Self::clock),
            (7 * commands, self.model.commands, Self::command),
            (if self.upgrades { 7 } else { 0 }, &["upgrade"], |_, node| vec![fault("upgrade", &[("node", node)])]),
            (if self.disks > 0 { 3 } else { 0 }, &["wipe", "rot"], Self::lose_disk),
            (if self.client_restarts { 6 } else { 0 }, &["client-restart"], |_, node| {
                vec![fault("client-restart", &[("node", node)])]
            }),
        ];
        let is_preferred = |names: &[&str]| names.iter().any(|name| self.preferred.contains(name));
        let kinds = kinds.map(|(weight, names, sampler)| {
            (if weight > 0 && is_preferred(names) { PREFERRED } else { weight }, sampler)
        });
        let mut faults = weighted(self.rng, &kinds)(self, node);
        for fault in faults.iter_mut().filter(|fault| !fault.kind.instantaneous && fault.lasting.is_none()) {
            let longest = if ["hold", "pause"].contains(&fault.kind.name) { self.delay(longest) } else { longest };
            fault.lasting = Some(Delay::between(scale(longest, 40), longest));
        }
        faults
    }

    /// Limits a message delay to the fault model, with a margin for the network's own latency.
    pub(super) fn delay(&self, longest: Span) -> Span {
        self.model.under_way.map_or(longest, |limit| longest.min(scale(limit, 75)))
    }

    /// A power failure that ends almost immediately, so that the node's recovery runs while its
    /// peers still rely on what it has told them.
    fn restart(&mut self, node: &str) -> PlannedFault {
        let disk = weighted(self.rng, &[(5, "lose-unsynced"), (2, "torn"), (1, "keep-unsynced"), (1, "files")]);
        let mut crash = fault("crash", &[("node", node), ("disk", disk), ("max-down", "any")]);
        let mut longest = multiple(self.rng, self.model.patience, 1, 10);
        if percent(self.rng, 40) {
            crash.args.set("after-effects", Value::Counts(0, log_uniform(self.rng, 1, 15)));
            longest = scale(longest, 300);
        }
        crash.lasting(scale(longest, 20), longest)
    }

    fn crash(&mut self, node: &str) -> Vec<PlannedFault> {
        let others = others(node);
        let node = weighted(self.rng, &[(12, node), (2, others.as_str()), (1, "all")]);
        if percent(self.rng, 40) {
            return vec![self.restart(node)];
        }
        vec![fault("crash", &[("node", node), ("max-down", "any")])]
    }

    fn isolate(&mut self, node: &str) -> Vec<PlannedFault> {
        let direction = weighted(self.rng, &[(6, "both"), (2, "in"), (2, "out")]);
        // Cut off from one kind of node only, it still serves the others.
        if let Some(&kind) = self.rng.pick(&self.names).filter(|_| percent(self.rng, 35)) {
            let both = if direction == "both" { "true" } else { "false" };
            let type_name = if self.model.under_way.is_none() && percent(self.rng, 30) { "hold" } else { "cut" };
            return vec![fault(type_name, &[("from", node), ("to", kind), ("both", both)])];
        }
        let mut faults = vec![fault("isolate", &[("node", node), ("direction", direction)])];
        // Clients on both sides of the partition can observe a disagreement.
        if percent(self.rng, 40) && self.clients > 0 {
            let half: Vec<String> = (1..=self.clients.div_ceil(2)).map(|number| format!("\"c{number}\"")).collect();
            faults.push(fault("cut", &[("from", &format!("[{}]", half.join(", "))), ("to", node)]));
        }
        faults
    }

    /// A fault on some of the node's links, for one message type or for all.
    pub(super) fn links(&mut self, kind: &str, node: &str) -> PlannedFault {
        let peers = weighted(self.rng, &[(3, "all"), (3, "random"), (3, "some")]);
        let (from, to) = if percent(self.rng, 50) { (node, peers) } else { (peers, node) };
        let mut params = vec![("from", from), ("to", to)];
        match self.rng.pick(self.model.messages) {
            Some(message) if percent(self.rng, 45) => params.push(("message", message)),
            _ if percent(self.rng, 30) => params.push(("both", "true")),
            _ => {}
        }
        fault(kind, &params)
    }

    fn pause(&mut self, node: &str) -> Vec<PlannedFault> {
        let mut pause = fault("pause", &[("node", node), ("max-down", "any")]);
        if percent(self.rng, 40) {
            pause.args.set("after-effects", Value::Counts(0, log_uniform(self.rng, 1, 7)));
        }
        vec![pause]
    }

    fn disk(&mut self, node: &str) -> Vec<PlannedFault> {
        let kind = weighted(self.rng, &[(3, "slow-disk"), (1, "fail-sync"), (1, "full-disk")]);
        if kind != "slow-disk" {
            let longest = multiple(self.rng, self.model.patience, 3, 100);
            return vec![fault(kind, &[("node", node)]).lasting(scale(longest, 20), longest)];
        }
        let mut slow = fault(kind, &[("node", node), ("by", "0s")]);
        let longest = multiple(self.rng, self.model.patience, 10, 200);
        slow.args.set("by", Value::Delay(Delay::Uniform(scale(longest, 20), longest)));
        vec![slow]
    }

    fn lossy_links(&mut self, node: &str) -> Vec<PlannedFault> {
        let (from, to) = weighted(self.rng, &[(1, ("all", "clients")), (1, (node, "all")), (1, ("all", "all"))]);
        vec![fault("loss", &[("from", from), ("to", to), ("odds", &format!("{}%", self.rng.between(10, 70)))])]
    }

    /// Duplicates that arrive several timeouts late, when their receiver may have restarted,
    /// changed its role or compacted its log.
    fn late_duplicates(&mut self, node: &str) -> Vec<PlannedFault> {
        let (from, to) = weighted(self.rng, &[(3, (node, "all")), (3, ("all", node)), (1, ("clients", "all"))]);
        let odds = format!("{}%", log_uniform(self.rng, 10, 100));
        let mut duplicate = fault("duplicate", &[("from", from), ("to", to), ("odds", &odds)]);
        let longest = multiple(self.rng, self.model.patience, 30, 1_000);
        duplicate.args.set("later", Value::Delay(Delay::Uniform(scale(longest, 10), longest)));
        vec![duplicate]
    }

    fn slow_links(&mut self, node: &str) -> Vec<PlannedFault> {
        let (from, to) = weighted(self.rng, &[(1, (node, "all")), (1, ("all", node))]);
        let mut slow = fault("slow-link", &[("from", from), ("to", to), ("by", "0s")]);
        let longest = multiple(self.rng, self.model.patience, 10, 200);
        slow.args.set("by", Value::Delay(Delay::Fixed(self.delay(longest))));
        vec![slow]
    }

    /// Links that carry a few to a few hundred small messages per timeout.
    fn narrow_links(&mut self, node: &str) -> Vec<PlannedFault> {
        let bytes = log_uniform(self.rng, 500, 20_000);
        let rate = (bytes * 1_000_000_000 / self.model.patience.as_nanos()).max(1);
        vec![fault("narrow-link", &[("from", node), ("to", "all"), ("rate", &rate.to_string())])]
    }

    fn slow_processor(&mut self, node: &str) -> Vec<PlannedFault> {
        let mut slow = fault("slow-processor", &[("node", node)]);
        slow.args.set("event", Value::Span(multiple(self.rng, self.model.patience, 1, 10)));
        vec![slow]
    }

    fn clock(&mut self, node: &str) -> Vec<PlannedFault> {
        if self.model.jumps && percent(self.rng, 50) {
            let mut jump = fault("clock-jump", &[("node", node), ("by", "0s")]);
            let most = multiple(self.rng, self.model.patience, 30, 1_000).as_nanos() as i64;
            jump.args.set("by", Value::Shifts(-most, most));
            return vec![jump];
        }
        self.drift(node).into_iter().collect()
    }

    /// The largest clock drift that the protocol tolerates.
    pub(super) fn drift(&mut self, node: &str) -> Option<PlannedFault> {
        let mut drift = fault("clock-drift", &[("node", node), ("by", "1%")]);
        drift.args.set("by", Value::Odds(self.model.drift));
        (self.model.drift.parts() > 0).then_some(drift)
    }

    pub(super) fn command(&mut self, node: &str) -> Vec<PlannedFault> {
        let leader = if self.model.leaders { "leader" } else { "random" };
        let others = others(node);
        let mut commands = self.model.commands.to_vec();
        if commands.iter().any(|command| self.preferred.contains(command)) {
            commands.retain(|command| self.preferred.contains(command));
        }
        vec![match self.rng.pick(&commands).copied() {
            Some("transfer") => fault("transfer", &[("node", leader), ("to", "random")]),
            Some("reconfigure") => {
                let members = weighted(self.rng, &[(3, "some"), (4, "majority"), (1, "all")]);
                fault("reconfigure", &[("node", leader), ("members", members)])
            }
            Some("campaign") => {
                let node = weighted(self.rng, &[(2, node), (2, others.as_str()), (2, "random"), (1, "some")]);
                fault("campaign", &[("node", node)])
            }
            _ => return Vec::new(),
        }]
    }

    /// Wipes a disk, or corrupts it and restarts its node. The caller must inject this only once.
    pub(super) fn lose_disk(&mut self, node: &str) -> Vec<PlannedFault> {
        self.disks -= 1;
        let node = if ["it", "sender"].contains(&node) || node.starts_with('n') && !node.starts_with("not") {
            node
        } else {
            "random"
        };
        let longest = multiple(self.rng, self.model.patience, 3, 100);
        if percent(self.rng, 50) {
            return vec![fault("wipe", &[("node", node)]).lasting(Span::nanos(1), longest)];
        }
        let restart = fault("crash", &[("node", if node == "random" { "all" } else { node }), ("max-down", "any")]);
        vec![fault("rot", &[("node", node)]), restart.lasting(Span::nanos(1), longest)]
    }
}

/// Returns the target for all other nodes, or for random ones if the target cannot be negated.
fn others(node: &str) -> String {
    let negated = format!("not({node})");
    let is_valid = negated.parse::<shaketable_sim::param::target::Target>().is_ok();
    if is_valid { negated } else { "some".to_owned() }
}

/// Returns whether a fault uses up one of the disks that may be lost.
pub fn loses_disk(fault: &PlannedFault) -> bool {
    matches!(fault.kind.name, "wipe" | "rot")
}

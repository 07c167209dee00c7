//! Replaces a random network by a reliable one, with each lost, delayed or duplicated message as an
//! explicit fault.
//!
//! A failure that depends on which messages were delayed, lost or duplicated does not occur in a
//! more reliable network. So every effect of the network on messages between nodes in the failing
//! run becomes a fault that affects one message. These faults are then removed like all others, and
//! those that remain show which messages matter.

use serde_json::Value as Json;
use shaketable_core::execution::run_once::Subject;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::faults::{FAULTS, PlannedFault, Start};
use shaketable_sim::param::target::Target;
use shaketable_sim::param::{Args, Value};
use shaketable_text::Side;

use super::edit::changed;
use super::effort::FEW;
use super::lists::faults;
use super::{Failing, Shrinker};

/// Maximum number of messages. Each becomes a fault.
const MESSAGES: usize = 600;

/// Makes the network reliable, if that leaves at most one fault more than before.
pub(super) fn network(shrinker: &mut Shrinker<'_>) {
    let plan = &shrinker.scenario().plan.network;
    let unreliable = [plan.loss, plan.duplicate, plan.reorder].iter().any(|odds| *odds != Ppm::ZERO);
    if shrinker.coarse || (!unreliable && matches!(plan.delay, Delay::Fixed(_))) {
        return;
    }
    let sent = messages(&shrinker.smallest);
    let Some(base) = sent.iter().filter_map(|message| message.arrivals.first()).copied().min() else { return };
    if sent.len() > MESSAGES {
        return;
    }
    let most = shrinker.scenario().plan.faults.len() + 1;
    let reliable = changed(shrinker.scenario(), |scenario| {
        let network = &mut scenario.plan.network;
        (network.loss, network.duplicate, network.reorder) = (Ppm::ZERO, Ppm::ZERO, Ppm::ZERO);
        network.delay = Delay::Fixed(base);
        scenario.plan.faults.splice(0..0, sent.iter().flat_map(|message| message.faults(base)));
    });
    shrinker.on_trial(
        |shrinker| {
            if shrinker.try_one(reliable, FEW) {
                faults(shrinker);
            }
        },
        |left| left.scenario.plan.faults.len() <= most,
    );
}

/// A message between two nodes, with its fate.
struct Message {
    from: NodeId,
    to: NodeId,
    kind: String,
    /// Sequence number among messages of its kind on this link, from 1.
    nth: u64,
    /// The time that each copy took to arrive; empty if the message was lost.
    arrivals: Vec<Span>,
}

impl Message {
    /// Returns the faults with the same effect in a network where every message takes `base`.
    fn faults(&self, base: Span) -> Vec<PlannedFault> {
        let fixed = |span: Span| Value::Delay(Delay::Fixed(span));
        let always = ("odds", Value::Odds(Ppm::ONE));
        match self.arrivals[..] {
            [] => vec![self.fault("loss", vec![always])],
            [first, ref more @ ..] => {
                let late = (first > base).then(|| self.fault("slow-link", vec![("by", fixed(first - base))]));
                // The copy of a delayed message is delayed as well.
                let later =
                    |second: &Span| self.fault("duplicate", vec![always.clone(), ("later", fixed(*second - first))]);
                late.into_iter().chain(more.first().map(later)).collect()
            }
        }
    }

    fn fault(&self, kind: &str, values: Vec<(&'static str, Value)>) -> PlannedFault {
        let kind = FAULTS.iter().find(|known| known.name == kind).expect("a kind of fault");
        let mut args = Args::defaults(kind.params);
        values.into_iter().for_each(|(name, value)| args.set(name, value));
        args.set("from", Value::Target(Target::Node(self.from)));
        args.set("to", Value::Target(Target::Node(self.to)));
        args.set("message", Value::Text(self.kind.clone()));
        args.set("nth", Value::Count(self.nth));
        PlannedFault {
            kind,
            args,
            start: Start::At(Instant::ZERO),
            from: Instant::ZERO,
            until: Instant::MAX,
            times: 1,
            lasting: None,
            permanent: false,
            is_generated: false,
        }
    }
}

/// Returns all messages between nodes of a failing run, in the order in which they were sent, from
/// its trace.
fn messages(failing: &Failing) -> Vec<Message> {
    let mut messages = SentMessages::default();
    let subject = Subject { scenario: &failing.scenario, side: Side::Own };
    subject.run(
        failing.run.seed,
        Some(&mut |line: Json| {
            messages.read(&line);
        }),
    );
    messages.sent
}

/// The messages read from a trace so far.
#[derive(Default)]
struct SentMessages {
    sent: Vec<Message>,
    /// The messages that each event sent, by index, and the time.
    by_event: Map<u64, (u64, Vec<usize>)>,
    /// Number of messages of each kind sent on each link.
    counts: Map<(NodeId, NodeId, String), u64>,
}

impl SentMessages {
    /// Reads a line of the trace. Ignores lines that are not about messages between nodes.
    fn read(&mut self, line: &Json) -> Option<()> {
        self.arrive(line);
        let (id, now) = (line.get("id")?.as_u64()?, line.get("t")?.as_u64()?);
        let from = node(line, "node")?;
        let mut lost = None;
        for effect in line.get("effects")?.as_array()? {
            if effect.get("send").is_some() {
                lost = self.send(id, now, from, effect);
            } else if let (Some("…lost"), Some(place)) = (effect.as_str(), lost.take())
                && let Some((_, sent)) = self.by_event.get_mut(&id)
            {
                sent.retain(|other| *other != place);
            }
        }
        Some(())
    }

    /// Records a message that was sent. Returns its index.
    fn send(&mut self, id: u64, now: u64, from: NodeId, effect: &Json) -> Option<usize> {
        let (to, kind) = (node(effect, "send")?, effect.get("msg")?.as_str()?.to_owned());
        if from == to {
            return None;
        }
        let count = self.counts.get_or_default((from, to, kind.clone()));
        *count += 1;
        let place = self.sent.len();
        self.sent.push(Message { from, to, kind, nth: *count, arrivals: Vec::new() });
        self.by_event.get_or_insert_with(id, || (now, Vec::new())).1.push(place);
        Some(place)
    }

    /// Records that a copy of a message has arrived at its receiver, which may be down, or at a
    /// link that is cut or held.
    fn arrive(&mut self, line: &Json) -> Option<()> {
        let kind = line.get("kind")?.as_str()?;
        let to = match kind {
            "message" => node(line, "node")?,
            "dropped" | "held" => node(line, "to")?,
            _ => return None,
        };
        let (at, sent) = self.by_event.get(&line.get("cause")?.as_u64()?)?;
        let fits = |place: &&usize| {
            let message = &self.sent[**place];
            let named = line.get("msg").and_then(Json::as_str);
            message.to == to && named.is_none_or(|named| named == message.kind)
        };
        // If several messages match, prefer one that has not arrived yet.
        let place = *sent.iter().filter(fits).min_by_key(|place| self.sent[**place].arrivals.len())?;
        let took = line.get("t")?.as_u64()?.checked_sub(*at)?;
        self.sent[place].arrivals.push(Span::nanos(took));
        Some(())
    }
}

fn node(value: &Json, key: &str) -> Option<NodeId> {
    value.get(key)?.as_str()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use shaketable_core::scenario::Scenario;
    use shaketable_sim::base::rng::Seed;
    use shaketable_sim::protocol::AnyService;
    use shaketable_sim::result::Run;

    use super::*;
    use crate::testing::stand_ins::read;

    const UNRELIABLE: &str = r#"protocol = "raft"
nodes = 3
duration = "2s"
[network]
delay = { uniform = ["1ms", "30ms"] }
loss = "5%"
duplicate = "3%"
reorder = "3%"
[clients]
script = []
[[fault]]
crash = { node = "n1", at = "700ms", for = "300ms" }
[[fault]]
cut = { from = "n2", to = "n3", at = "1200ms", for = "200ms" }
"#;

    fn run(scenario: &Scenario, seed: u64) -> Run<AnyService> {
        Subject { scenario, side: Side::Own }.run(Seed(seed), None)
    }

    #[test]
    fn a_calm_network_with_all_that_was_written_down_does_the_same() {
        let scenario = read(UNRELIABLE, &crate::testing::shipped());
        for seed in 0..5 {
            let before = run(&scenario, seed);
            let (lost, doubled) = (before.coverage.lost, before.coverage.duplicated);
            assert!(lost > 0 && doubled > 0 && before.coverage.reordered > 0, "seed {seed} is calm by itself");
            let failing = Failing { scenario: scenario.clone(), run: before.clone() };
            let sent = messages(&failing);
            let base = Span::millis(1);
            let reliable = changed(&scenario, |scenario| {
                let network = &mut scenario.plan.network;
                (network.loss, network.duplicate, network.reorder) = (Ppm::ZERO, Ppm::ZERO, Ppm::ZERO);
                network.delay = Delay::Fixed(base);
                scenario.plan.faults.splice(0..0, sent.iter().flat_map(|message| message.faults(base)));
            });
            let after = run(&reliable, seed);
            let did = |run: &Run<AnyService>| {
                let Run { coverage, .. } = run;
                (coverage.delivered, coverage.timers, coverage.elections, coverage.leader_changes, coverage.commits)
            };
            assert_eq!(did(&after), did(&before), "seed {seed}");
            let quiet = changed(&reliable, |scenario| {
                scenario.plan.faults.clear();
            });
            assert_ne!(did(&run(&quiet, seed)), did(&before), "it takes what was written down");
        }
    }
}

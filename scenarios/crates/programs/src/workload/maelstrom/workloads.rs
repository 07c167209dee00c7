//! The workloads: which operations clients invoke, and which reads end a run.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_sim::base::id::{Key, NodeId, OpId};
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::check::invariant::Property;
use shaketable_sim::param::{Args, Param};
use shaketable_sim::plan::workload::Workload;
use shaketable_sim::plan::workload::hosted::{FinalRead, HostedWorkload};
use shaketable_sim::protocol::Setting;
use shaketable_sim::spec::history::{History, Operation};
use shaketable_sim::spec::register;

use super::checks::{self, Rules, result};
use super::operations::{Maelstrom, Offsets, Op, Ret};
use super::small_values::SmallValues;
use super::{availability, codec};
use crate::spec::maelstrom::Options;
use crate::workload::node::Codec;
use Kind::{Broadcast, Echo, GCounter, GSet, Kafka, PnCounter, Registers, UniqueIds};

const READS: Param =
    Param::count("reads", 0..=100, 40, "the percentage of operations that are reads; the rest are writes");
const KEYS: Param = Param::count("keys", 1..=10_000, 3, "the number of logs or registers");
const STEPS: Param = Param::count("steps", 1..=20, 4, "the maximum number of reads and writes in a transaction");

/// The number of logs in a final poll if keys are replaced, which leaves hundreds of short logs.
const LOGS_PER_FINAL_POLL: usize = 16;

/// A workload that only Maelstrom has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Echo,
    UniqueIds,
    Broadcast,
    GSet,
    GCounter,
    PnCounter,
    Kafka,
    Registers,
}

impl Kind {
    pub(super) const ALL: [Kind; 8] = [Echo, UniqueIds, Broadcast, GSet, GCounter, PnCounter, Kafka, Registers];

    pub(super) fn named(name: &str) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| kind.name() == name)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Echo => "echo",
            UniqueIds => "unique-ids",
            Broadcast => "broadcast",
            GSet => "g-set",
            GCounter => "g-counter",
            PnCounter => "pn-counter",
            Kafka => "kafka",
            Registers => "txn-rw-register",
        }
    }

    pub(super) fn doc(self) -> &'static str {
        match self {
            Echo => "payloads that a node must send back",
            UniqueIds => "requests for identifiers",
            Broadcast => "broadcasts of messages, and reads of those that a node has received",
            GSet => "additions to an eventually consistent set, and reads of it",
            GCounter => "increments of an eventually consistent counter, and reads of it",
            PnCounter => "increments and decrements of an eventually consistent counter, and reads of it",
            Kafka => "sends to logs, polls of them, and commits of the consumers' offsets",
            Registers => "transactions of reads and writes on several registers",
        }
    }

    pub(super) fn params(self) -> &'static [Param] {
        match self {
            Echo | UniqueIds => &[],
            Broadcast | GSet | GCounter | PnCounter => &[READS],
            Kafka => &[KEYS, READS],
            Registers => &[KEYS, READS, STEPS],
        }
    }

    pub(super) fn properties(self) -> &'static [Property] {
        match self {
            Echo => &[checks::ECHO],
            UniqueIds => &[checks::UNIQUE_IDS],
            Broadcast | GSet => &[checks::NO_PHANTOMS, checks::CONVERGENCE],
            GCounter | PnCounter => &[checks::CONVERGENCE],
            Kafka => &[checks::LOG_CONSISTENCY, checks::SEND_ORDER, checks::COMMITTED_OFFSETS],
            Registers => &[],
        }
    }

    pub(super) fn codec(self, options: Options) -> Codec<Maelstrom> {
        match self {
            Broadcast => codec::BROADCAST,
            GSet => codec::SET,
            Kafka if !options.is_first_revision => codec::LOGS,
            _ => codec::GENERAL,
        }
    }

    fn is_eventual(self) -> bool {
        matches!(self, Broadcast | GSet | GCounter | PnCounter)
    }

    /// Returns whether the workload has final reads even if liveness is not checked.
    pub(super) fn needs_final_reads(self) -> bool {
        self.is_eventual() || self == Kafka
    }

    /// Returns whether the operation belongs to this workload. A script can have any.
    fn has(self, op: &Op) -> bool {
        match op {
            Op::Echo(_) => self == Echo,
            Op::Generate => self == UniqueIds,
            Op::Broadcast(_) => self == Broadcast,
            Op::Add(number) => matches!(self, GSet | PnCounter) || (self == GCounter && *number >= 0),
            Op::Read => self.is_eventual(),
            Op::Send(..) | Op::Poll(_) | Op::Commit(_) | Op::ListCommitted(_) => self == Kafka,
            Op::Transaction(_) => self == Registers,
        }
    }

    pub(super) fn generator(self, args: &Args) -> Box<dyn Workload<Maelstrom>> {
        let args = args.clone();
        Box::new(move |id: OpId, _: Option<&(Op, Ret)>, rng: &mut Stream| self.draw(&args, id, rng))
    }

    /// Draws an operation. [`Hosted::adapt`] fills in the offsets of polls and commits.
    fn draw(self, args: &Args, id: OpId, rng: &mut Stream) -> Op {
        let unique = (id.client.index() as u64 + 1) * 1_000_000 + u64::from(id.seq);
        let reads = |rng: &mut Stream| rng.below(100) < args.count("reads");
        let key = |rng: &mut Stream| Key::at(rng.below(args.count("keys")) as usize);
        match self {
            Echo => Op::Echo(unique),
            UniqueIds => Op::Generate,
            Broadcast | GSet | GCounter | PnCounter if reads(rng) => Op::Read,
            Broadcast => Op::Broadcast(unique as i64),
            GSet => Op::Add(unique as i64),
            GCounter => Op::Add(rng.between(1, 5) as i64),
            PnCounter => Op::Add(rng.between(1, 5) as i64 * if rng.below(2) == 0 { 1 } else { -1 }),
            Kafka if reads(rng) => {
                let logs = Offsets::from([(key(rng), 0), (key(rng), 0)]);
                match rng.weighted(&[70, 20, 10]) {
                    0 => Op::Poll(logs),
                    1 => Op::Commit(logs),
                    _ => Op::ListCommitted(logs.into_keys().collect()),
                }
            }
            Kafka => Op::Send(key(rng), unique),
            Registers => {
                let steps = (1..=rng.between(1, args.count("steps"))).map(|step| register::Op {
                    key: key(rng),
                    action: if reads(rng) {
                        register::Action::Read
                    } else {
                        register::Action::Write(unique * 100 + step)
                    },
                });
                Op::Transaction(steps.collect())
            }
        }
    }
}

/// Returns the hosted part of the run's workload, which must be a [`Kind`].
pub(super) fn hosted(setting: &Setting<'_>) -> Box<dyn HostedWorkload<Maelstrom>> {
    let kind = Kind::named(setting.workload.name).expect("the descriptor serves only its own workload");
    Box::new(Hosted {
        kind,
        nodes: setting.plan.nodes,
        scripted: setting.script.is_some(),
        rules: Rules::of(setting.plan),
        options: availability::options_of(setting),
        // Additions to counters are always small.
        small: SmallValues::of(setting).filter(|_| !matches!(kind, GCounter | PnCounter)),
    })
}

struct Hosted {
    kind: Kind,
    nodes: usize,
    scripted: bool,
    rules: Rules,
    options: Options,
    small: Option<SmallValues>,
}

impl HostedWorkload<Maelstrom> for Hosted {
    fn adapt(&self, op: Op, now: Instant, history: &History<Maelstrom>) -> Op {
        let op = if let Some(small) = self.small { small.rewrite(op, history) } else { op };
        let of = |log| self.small.map_or(&history[..], |small| small.lifetime(log, history));
        match op {
            _ if self.scripted => op,
            Op::Broadcast(_) | Op::Add(_) if self.rules.quiet.is_some_and(|quiet| now >= quiet.from) => Op::Read,
            Op::Poll(logs) => Op::Poll(logs.into_keys().map(|key| (key, position(of(key), key))).collect()),
            Op::Commit(logs) => {
                let polled: Offsets = logs.keys().filter_map(|&key| Some((key, last_polled(of(key), key)?))).collect();
                if polled.is_empty() { Op::Poll(logs) } else { Op::Commit(polled) }
            }
            op => op,
        }
    }

    fn missing_reads(&self, history: &History<Maelstrom>, since: Instant) -> Option<Vec<FinalRead<Maelstrom>>> {
        let since = self.rules.quiet.filter(|_| self.kind.is_eventual()).map_or(since, |quiet| quiet.converged);
        let wanted: Vec<FinalRead<Maelstrom>> = match self.kind {
            _ if self.scripted => return None,
            Echo | UniqueIds => return None,
            Broadcast | GSet | GCounter | PnCounter => {
                NodeId::all(self.nodes).map(|node| (Op::Read, Some(node))).collect()
            }
            Kafka => {
                let logs: Vec<_> = first_unpolled(history).into_iter().collect();
                let polls = logs.chunks(if self.small.is_some() { LOGS_PER_FINAL_POLL } else { 1 });
                polls.map(|logs| (Op::Poll(logs.iter().copied().collect()), None)).collect()
            }
            Registers if !self.options.checks_liveness => return None,
            Registers => {
                let read = |key| (Op::Transaction(vec![register::Op { key, action: register::Action::Read }]), None);
                registers(history).into_iter().map(read).collect()
            }
        };
        let late = &history[history.partition_point(|operation| operation.invoked.at < since)..];
        let is_done = |(op, node): &FinalRead<Maelstrom>| {
            late.iter()
                .any(|done| done.op == *op && node.is_none_or(|node| node == done.node) && result(done).is_some())
        };
        Some(wanted.into_iter().filter(|read| !is_done(read)).collect())
    }

    fn judge(&self, history: &History<Maelstrom>) -> Option<Verdict> {
        if let Some(Operation { op, .. }) = history.iter().find(|operation| !self.kind.has(&operation.op)) {
            return Some(Verdict::inconclusive(format!("`{op}` is no operation of `{}`", self.kind.name())));
        }
        let check = match self.kind {
            Echo => checks::echo,
            UniqueIds => checks::unique_ids,
            Broadcast | GSet => checks::set,
            GCounter | PnCounter => checks::counter,
            Kafka => checks::kafka,
            Registers => checks::registers,
        };
        Some(check(history, &self.rules).err().map_or(Verdict::Pass, |verdict| *verdict))
    }

    fn review(&self, completed: &[&Operation<Maelstrom>]) -> Option<Verdict> {
        availability::review(completed, self.options, codec::GENERAL.encode).err().map(|verdict| *verdict)
    }
}

/// Returns the offset of the last record that the latest successful poll of a log has returned.
fn last_polled(history: &[Operation<Maelstrom>], key: Key) -> Option<u64> {
    history.iter().rev().find_map(|operation| match result(operation)? {
        Ret::Records(logs) => logs.get(&key)?.last().map(|&(offset, _)| offset),
        _ => None,
    })
}

/// Returns where the next poll of a log starts. The clients are one group of consumers, which
/// continues after its last record, or from the committed offset if it has just asked for that.
fn position(history: &[Operation<Maelstrom>], key: Key) -> u64 {
    let after = |operation: &Operation<Maelstrom>| match (&operation.op, result(operation)?) {
        (_, Ret::Records(logs)) => logs.get(&key)?.last().map(|&(offset, _)| offset.saturating_add(1)),
        (Op::ListCommitted(keys), Ret::Offsets(offsets)) if keys.contains(&key) => {
            Some(offsets.get(&key).map_or(0, |&offset| offset))
        }
        _ => None,
    };
    history.iter().rev().find_map(after).unwrap_or(0)
}

/// Returns the lowest acknowledged offset of each log that no poll has returned.
fn first_unpolled(history: &History<Maelstrom>) -> Offsets {
    let (mut sent, mut polled) = (BTreeSet::new(), BTreeSet::new());
    for operation in history {
        match (&operation.op, result(operation)) {
            (&Op::Send(key, _), Some(&Ret::Offset(offset))) => sent.extend([(key, offset)]),
            (_, Some(Ret::Records(logs))) => {
                polled
                    .extend(logs.iter().flat_map(|(&key, records)| records.iter().map(move |record| (key, record.0))));
            }
            _ => {}
        }
    }
    let mut first = BTreeMap::new();
    for &(key, offset) in sent.difference(&polled) {
        first.entry(key).or_insert(offset);
    }
    first
}

/// Returns the registers that transactions have used.
fn registers(history: &History<Maelstrom>) -> BTreeSet<Key> {
    let steps = history.iter().flat_map(|operation| match &operation.op {
        Op::Transaction(steps) => steps.as_slice(),
        _ => &[],
    });
    steps.map(|step| step.key).collect()
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::id::ClientId;
    use shaketable_sim::base::rng::Seed;
    use shaketable_sim::param::Value;

    use super::super::checks::testing::{at, history, rules};
    use super::*;
    use crate::keys::{MAELSTROM, MAELSTROM_KEYS};

    fn hosted(kind: Kind, scripted: bool) -> Hosted {
        let program = Args::new(vec![(MAELSTROM, Value::Table(Args::defaults(MAELSTROM_KEYS)))]);
        Hosted { kind, nodes: 2, scripted, rules: rules(), options: Options::of(&program).unwrap(), small: None }
    }

    fn missing(kind: Kind, lines: &[&str]) -> Vec<String> {
        let reads = hosted(kind, false).missing_reads(&history(lines), at(8_000)).unwrap();
        reads.iter().map(|(op, node)| node.map_or(op.to_string(), |node| format!("{op} at {node}"))).collect()
    }

    #[test]
    fn each_workload_draws_its_own_operations() {
        for kind in Kind::ALL {
            let (args, rng) = (Args::defaults(kind.params()), &mut Seed(1).stream("test"));
            for seq in 1..100 {
                let op = kind.draw(&args, OpId { client: ClientId::at(0), seq }, rng);
                assert!(kind.has(&op) && op.to_string().parse() == Ok(op.clone()), "{op}");
            }
        }
        let verdict = hosted(Echo, true).judge(&history(&["1 generate → value 1"]));
        assert_eq!(verdict, Some(Verdict::inconclusive("`generate` is no operation of `echo`")));
    }

    #[test]
    fn writes_end_at_the_heal_except_in_scripts() {
        let adapted = |scripted, millis| hosted(GSet, scripted).adapt(Op::Add(1), at(millis), &Vec::new());
        assert_eq!(
            [adapted(false, 5_999), adapted(false, 6_000), adapted(true, 6_000)],
            [Op::Add(1), Op::Read, Op::Add(1)]
        );
        assert_eq!(hosted(GSet, true).missing_reads(&Vec::new(), at(8_000)), None);
    }

    #[test]
    fn final_reads_cover_every_node_register_and_unpolled_record() {
        assert_eq!(missing(GSet, &["7000 read → elements []", "8000 read → unknown"]), ["read at n1", "read at n2"]);
        assert_eq!(missing(GSet, &["8000 read → elements []"]), ["read at n2"]);
        assert_eq!(missing(Registers, &["1 write k1 1, write k2 2 → read []", "8000 read k1 → read [1]"]), ["read k2"]);
        let sent = ["1 send k1 7 → offset 1", "2 send k1 8 → offset 3", r#"3 poll k1 0 → records {"k1":[[1,7]]}"#];
        assert_eq!(missing(Kafka, &sent), ["poll k1 3"]);
        assert!(missing(Kafka, &[&sent[..], &["8000 poll k1 3 → records {}"]].concat()).is_empty());
    }

    #[test]
    fn consumers_continue_after_their_last_record() {
        let adapted = |op: &str, lines: &[&str]| {
            hosted(Kafka, false).adapt(op.parse().unwrap(), at(9), &history(lines)).to_string()
        };
        let lines = [r#"1 poll k1 0 → records {"k1":[[1,7],[4,8]]}"#, r#"2 list-committed k1 → offsets {"k1":1}"#];
        assert_eq!(adapted("poll k1 0 k2 0", &lines[..1]), "poll k1 5 k2 0");
        assert_eq!(adapted("commit k1 0 k2 0", &lines[..1]), "commit k1 4");
        assert_eq!(adapted("commit k2 0", &lines[..1]), "poll k2 0");
        assert_eq!(adapted("poll k1 0", &lines), "poll k1 1");
    }
}

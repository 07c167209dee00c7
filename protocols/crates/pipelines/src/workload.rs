//! The workload on a topic, and a fast path for the check of its histories.

use shaketable_protocols::shared::params::{error, optional_count, written_count};
use shaketable_sim::base::id::{Key, OpId};
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::Ppm;
use shaketable_sim::check::Verdict;
use shaketable_sim::check::call::Call;
use shaketable_sim::check::log::{self, Action, Seek};
use shaketable_sim::node::Node;
use shaketable_sim::param::{Args, Param, ParamError, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::workload::Workload;
use shaketable_sim::protocol::Protocol;
use shaketable_sim::spec::history::{History, Operation, Outcome};

use super::records::{Batch, MAX_POLL_RECORDS, Offset, Op, Ret, Topic};

/// A parameter of each protocol.
pub(super) const NUM_PARTITIONS: Param = Param::count("num-partitions", 1..=8, 2, "number of partitions of the topic");

/// The number of partitions that clients use by default, if the topic has that many.
const USED_PARTITIONS: u64 = 2;

static PARAMS: &[Param] = &[
    optional_count(
        "partitions",
        8,
        "the number of partitions that clients use, counted from k1. It must not exceed `num-partitions`. The \
         default is 2, or 1 if the topic has only one partition",
    ),
    Param::odds("transactions", "30%", "the share of writes that are transactions on several partitions"),
    Param::odds("polls", "30%", "the probability that a client polls a partition after it has written to it"),
];

/// Adds the workload to a protocol.
pub(super) fn with_workload<N: Node<Service = Topic>>(protocol: Protocol<N>) -> Protocol<N> {
    protocol
        .workload_by("topic", "send, txn, assign and poll on the partitions of a topic", PARAMS, |args| {
            Clients(args.clone())
        })
        .workload_default("partitions", |args| Value::Count(args.count(NUM_PARTITIONS.name).min(USED_PARTITIONS)))
}

/// Returns an error if the workload uses more partitions than the topic has.
pub(super) fn partition_error(args: &Args, plan: &Plan) -> Option<(&'static str, ParamError)> {
    let (Some(&Value::Count(used)), partitions) = (plan.clients.mix.get("partitions"), args.count(NUM_PARTITIONS.name))
    else {
        return None;
    };
    let message = format!("clients use {used} partitions, but the topic has {partitions}");
    (used > partitions).then(|| (NUM_PARTITIONS.name, error(message, format!("set `num-partitions = {used}`"))))
}

/// After a write, a client may seek to a slightly earlier offset and poll from there.
fn next(args: &Args, id: OpId, last: Option<&(Op, Ret)>, rng: &mut Stream) -> Op {
    match last {
        Some((Op::Assign(partition, offset), _)) => return Op::Poll(*partition, *offset),
        Some((_, Ret::Polled(partition, Batch { next: Some(next), .. }))) if rng.below(2) == 0 => {
            return Op::Poll(*partition, *next);
        }
        Some((_, Ret::Sent(records))) if rng.chance(args.odds("polls")) => {
            if let Some(&(partition, offset, _)) = rng.pick(records) {
                return seek_before(partition, offset, rng);
            }
        }
        Some(&(_, Ret::Dispatched { partition, group_offset })) if rng.chance(args.odds("polls")) => {
            return seek_before(partition, group_offset, rng);
        }
        _ => {}
    }
    let (partitions, value) = (
        written_count(args, "partitions").unwrap_or(USED_PARTITIONS),
        (id.client.index() as u64 + 1) * 1_000_000 + u64::from(id.seq),
    );
    let first = rng.below(partitions);
    let partition = |step: u64| Key::at(((first + step) % partitions) as usize);
    if rng.chance(args.odds("transactions")) {
        Op::Txn((0..partitions.min(rng.between(2, 3))).map(|step| (partition(step), value)).collect())
    } else {
        Op::Send(partition(0), value)
    }
}

fn seek_before(partition: Key, offset: Offset, rng: &mut Stream) -> Op {
    Op::Assign(partition, offset.saturating_sub(rng.below(2 * MAX_POLL_RECORDS as u64)))
}

struct Clients(Args);

impl Workload<Topic> for Clients {
    fn next(&self, id: OpId, last: Option<&(Op, Ret)>, rng: &mut Stream) -> Op {
        next(&self.0, id, last, rng)
    }

    /// Runs the checker of the `log` model directly. Any other result than a pass is left to the
    /// general path, which exports the history as text and explains the violation.
    fn check_level(&self, history: &History<Topic>, plan: &Plan) -> Option<Verdict> {
        if plan.model() != Some("log") {
            return None;
        }
        // A workload with transactions lacks them only by chance, in a very short run.
        if self.0.odds("transactions") == Ppm::ZERO && has_only_unobserved_sends(history) {
            let why =
                "nothing was tested: with `acks = 0` and no transactions, only polls observe records, and none did";
            return Some(Verdict::inconclusive(why));
        }
        is_consistent(history).then_some(Verdict::Pass)
    }
}

/// Returns whether sends have completed without an acknowledgement, and no result has a record.
/// Such a history would satisfy the model even if no broker worked.
///
/// An unanswered poll shows an outage. That is for the liveness check to judge, as
/// with any other `acks`.
fn has_only_unobserved_sends(history: &History<Topic>) -> bool {
    let is_evidence = |operation: &Operation<Topic>| match (&operation.op, &operation.outcome) {
        (_, Outcome::Ok { ret: Ret::Polled(_, batch), .. }) => !batch.records.is_empty(),
        (Op::Poll(..), _) => true,
        _ => false,
    };
    let is_dispatched =
        |operation: &Operation<Topic>| matches!(operation.outcome, Outcome::Ok { ret: Ret::Dispatched { .. }, .. });
    !history.iter().any(is_evidence) && history.iter().any(is_dispatched)
}

/// Returns whether a history has observed some record, and satisfies the `log` model.
fn is_consistent(history: &History<Topic>) -> bool {
    let calls: Vec<Call<Action>> = history.iter().map(|operation| Call::of(operation, action(operation))).collect();
    let mut batches = calls.iter().flat_map(|call| &call.action.batches);
    batches.any(|(_, records)| !records.is_empty()) && log::check(&calls).is_ok()
}

fn action(operation: &Operation<Topic>) -> Action {
    let (log, mut action) = (|partition: &Key| partition.index() as u32, Action::default());
    action.client = operation.id.client.index() as u32;
    action.sends = operation.op.records().iter().map(|(partition, value)| (log(partition), *value)).collect();
    action.seek = match operation.op {
        Op::Send(..) => Seek::Stay,
        Op::Txn(_) | Op::Poll(..) => Seek::Poll,
        Op::Assign(..) => Seek::Assign,
    };
    match &operation.outcome {
        Outcome::Ok { ret: Ret::Sent(records), .. } => {
            action
                .batches
                .extend(records.iter().map(|(partition, offset, value)| (log(partition), vec![(*offset, *value)])));
        }
        Outcome::Ok { ret: Ret::Polled(partition, batch), .. } => {
            (action.batches, action.polled) = (vec![(log(partition), batch.records.clone())], vec![0]);
        }
        _ => {}
    }
    action
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::id::{ClientId, NodeId};
    use shaketable_sim::base::time::Instant;
    use shaketable_sim::spec::history::Moment;

    use super::*;

    /// Checks sequential operations of one client, each written as `operation → result`.
    fn passes(lines: &[&str]) -> bool {
        let moment = |order| Moment { order, at: Instant::ZERO };
        let operation = |(seq, line): (u32, &&str)| {
            let (op, ret) = line.split_once(" → ").expect("a result");
            let outcome = Outcome::Ok { ret: ret.parse().expect("a result"), returned: moment(2 * seq + 1) };
            let (id, op) = (OpId { client: ClientId::at(0), seq }, op.parse().expect("an operation"));
            Operation { id, op, invoked: moment(2 * seq), node: NodeId::at(0), outcome }
        };
        is_consistent(&(1..).zip(lines).map(operation).collect())
    }

    #[test]
    fn the_fast_path_passes_no_lost_duplicated_or_skipped_record() {
        let start = ["send k1 7 → sent k1 0:7", "txn k1 8 k2 8 → sent k1 1:8 k2 0:8", "send k1 9 → sent k1 2:9"];
        let then = |rest: &[&str]| passes(&[&start, &["assign k1 0 → ok"][..], rest].concat());
        assert!(then(&["poll k1 0 → polled k1 0:7 next 1", "poll k1 1 → polled k1 1:8 2:9 next 3"]));
        assert!(!then(&["send k1 5 → sent k1 2:5"]));
        assert!(!then(&["poll k1 2 → polled k1 2:9 3:9 next 4"]));
        assert!(!then(&["poll k1 0 → polled k1 0:7 2:9 next 3"]));
        assert!(!then(&["poll k1 0 → polled k1 0:7 next 2", "poll k1 2 → polled k1 2:9 next 3"]));
        assert!(!passes(&["poll k1 0 → polled k1 next 0"]));
    }

    #[test]
    fn an_unacknowledged_send_may_be_lost_but_not_duplicated() {
        let sends = ["send k1 7 → dispatched k1 group 0", "send k1 8 → dispatched k1 group 0"];
        let then = |poll: &str| passes(&[&sends[..], &[poll]].concat());
        assert!(then("poll k1 0 → polled k1 0:7 1:8 next 2") && then("poll k1 0 → polled k1 0:8 next 1"));
        assert!(!then("poll k1 0 → polled k1 0:8 1:8 next 2") && !then("poll k1 0 → polled k1 0:9 next 1"));
    }
}

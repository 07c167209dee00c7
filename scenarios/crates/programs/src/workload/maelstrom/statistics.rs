//! Measures what Maelstrom reports of a run: messages per operation, and stable latencies.

use std::collections::BTreeMap;

use shaketable_sim::base::id::Endpoint;
use shaketable_sim::base::time::Instant;
use shaketable_sim::protocol::{AnyService, Setting};
use shaketable_sim::result::Run;
use shaketable_sim::spec::history::{Operation, Outcome};
use shaketable_text::Statistics;

use super::operations::{Maelstrom, Op, Ret};
use crate::spec::maelstrom::Options;

/// Returns the statistics of a run, if its nodes use the Maelstrom interface.
pub(crate) fn statistics(setting: &Setting<'_>, run: &Run<AnyService>) -> Option<Statistics> {
    Options::of(setting.args)?;
    let (mut between_nodes, mut from_clients) = (0, 0);
    for sent in &run.messages {
        match (sent.from, sent.to) {
            (Endpoint::Node(_), Endpoint::Node(_)) => between_nodes += sent.count,
            (Endpoint::Client(_), _) => from_clients += sent.count,
            _ => {}
        }
    }
    let operations = run.history.len() as u64;
    // A client sends one message per operation. The rest are the replies of the services.
    let service_calls = u64::saturating_sub(from_clients, operations);
    let (mut added, mut reads, mut last) = (Vec::new(), Vec::new(), BTreeMap::new());
    for operation in &run.history {
        last.insert(operation.id.client, operation.id);
        let Outcome::Ok { ret, returned } = &operation.outcome else { continue };
        match (operation.op.typed::<Maelstrom>(), ret.typed::<Maelstrom>()) {
            (Some(&(Op::Broadcast(element) | Op::Add(element))), _) => added.push((element, returned.at)),
            (_, Some(Ret::Elements(elements))) => {
                reads.push(Read { invoked: operation.invoked.at, returned: returned.at, elements });
            }
            _ => {}
        }
    }
    let has_failed = |operation: &&Operation<AnyService>| match operation.outcome {
        Outcome::Ok { .. } => false,
        Outcome::Failed => true,
        // A client's last operation may be pending.
        Outcome::Unknown => {
            last[&operation.id.client] != operation.id || operation.invoked.at + setting.plan.clients.timeout <= run.end
        }
    };
    Some(Statistics {
        operations,
        succeeded: run.coverage.completed_ops,
        failed: run.history.iter().filter(has_failed).count() as u64,
        server_messages: between_nodes + 2 * service_calls,
        stable_latencies: stable_latencies(added, &reads),
    })
}

struct Read<'h> {
    invoked: Instant,
    returned: Instant,
    /// In ascending order.
    elements: &'h [i64],
}

/// Returns how many elements have each stable latency, in whole milliseconds.
///
/// As in Jepsen's `set-full` checker, the latency runs from the first response that shows that the
/// element exists to the invocation of the last read without it. An element that the last read
/// lacks has none. `added` has the acknowledged elements, and `reads` is in order of invocation.
fn stable_latencies(added: Vec<(i64, Instant)>, reads: &[Read<'_>]) -> BTreeMap<u64, u64> {
    let mut latencies = BTreeMap::new();
    for (element, mut known) in added {
        let has = |read: &&Read<'_>| read.elements.binary_search(&element).is_ok();
        if !reads.last().is_some_and(|read| has(&read)) {
            continue;
        }
        let earlier = &reads[..reads.partition_point(|read| read.invoked < known)];
        known = earlier.iter().filter(has).map(|read| read.returned).fold(known, Instant::min);
        let absent = reads.iter().rev().take_while(|read| read.invoked > known).find(|read| !has(read));
        *latencies.entry(absent.map_or(0, |read| read.invoked.since(known).as_nanos() / 1_000_000)).or_default() += 1;
    }
    latencies
}

#[cfg(test)]
mod tests {
    use super::super::checks::testing::at;
    use super::*;

    #[test]
    fn an_element_is_stable_after_the_last_read_without_it() {
        let read = |invoked, elements| Read { invoked: at(invoked), returned: at(invoked + 5), elements };
        let reads = [read(20, &[1, 2, 4]), read(70, &[1]), read(90, &[1, 2, 3]), read(200, &[1, 2, 4])];
        let latencies = |element, acknowledged| stable_latencies(vec![(element, at(acknowledged))], &reads);
        assert_eq!(latencies(1, 10), [(0, 1)].into());
        assert_eq!(latencies(2, 10), [(60, 1)].into());
        assert_eq!(latencies(3, 10), [].into());
        // The first read has shown it before its acknowledgment.
        assert_eq!(latencies(4, 80), [(65, 1)].into());
    }
}

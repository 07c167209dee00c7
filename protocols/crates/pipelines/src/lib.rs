//! Data pipelines: a partitioned log, two stream processors and MapReduce.
//!
//! They are registered with the public builder, as a custom protocol would be.
//!
//! | module | content |
//! |---|---|
//! | `partitioned_log` | ISR replication, consumer groups and transactions, after Kafka |
//! | `stream_checkpoints` | exactly-once processing with aligned checkpoints, after Flink |
//! | `stream_acks` | at-least-once processing with tuple trees, after Storm |
//! | `mapreduce` | MapReduce on the `files` protocol |
//! | `records`, `workload` | the service and workload of the first three |
//! | `log_server` | the node with the input and output of the stream processors |
//! | `backlog` | detects a consumer that has stalled |

use shaketable_protocols::shared::params::error;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;
use shaketable_sim::check::invariant::InvariantViolation;
use shaketable_sim::facts::VoterSet;
use shaketable_sim::node::Node;
use shaketable_sim::param::{Args, Param, ParamError, Shape};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::{Protocol, ProtocolType, Service};

mod backlog;
mod log_server;
pub mod mapreduce;
pub mod partitioned_log;
mod records;
pub mod stream_acks;
pub mod stream_checkpoints;
mod workload;

/// The timer of a node that has only a periodic one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Tick;

type Checked = Result<(), Box<InvariantViolation>>;

/// Errors in a scenario, each with the name of its parameter.
type Errors = Vec<(&'static str, ParamError)>;

/// A planted bug that replaces some of the rules `R`.
struct PlantedBug<R: ?Sized + 'static> {
    name: &'static str,
    doc: &'static str,
    source: &'static str,
    caught_by: &'static str,
    rules: &'static R,
}

/// Declares `BUGS`, the planted bugs of a protocol. Each overrides a method of its `Rules`.
macro_rules! planted_bugs {
    ($($name:literal, doc: $doc:literal, source: $source:literal, caught_by: $caught_by:literal, $rule:item)*) => {
        pub(super) static BUGS: &[$crate::PlantedBug<dyn Rules>] = &[$({
            #[derive(Debug)]
            struct Bug;
            impl Rules for Bug {
                $rule
            }
            $crate::PlantedBug { name: $name, doc: $doc, source: $source, caught_by: $caught_by, rules: &Bug }
        }),*];
    };
}
use planted_bugs;

/// Completes the descriptor of a protocol. `plant` replaces the rules in a configuration.
fn register<N: Node<Service: Service>, R: ?Sized + Sync>(
    mut protocol: Protocol<N>,
    bugs: &'static [PlantedBug<R>],
    plant: fn(&mut N::Config, &'static R),
) -> ProtocolType {
    for bug in bugs {
        protocol = protocol
            .bug(bug.name, bug.doc, bug.caught_by, move |config| plant(config, bug.rules))
            .bug_source(bug.source);
    }
    let mut protocol = ProtocolType::from(protocol);
    protocol.lists_all_messages = true;
    protocol
}

/// Returns the errors of intervals and timeouts below a millisecond, and of a heal that leaves
/// less than `recovery`.
fn timing_errors(params: &[Param], args: &Args, plan: &Plan, recovery: Span) -> Errors {
    let too_short = |param: &&Param| matches!(param.shape, Shape::Span) && args.span(param.name) < Span::millis(1);
    let refuse = |param: &Param| {
        (param.name, error(format!("`{}` is too short for any work to complete", param.name), "use at least 1ms"))
    };
    let mut errors: Errors = params.iter().filter(too_short).map(refuse).collect();
    if let Some(heal) = plan.heal.filter(|heal| heal.within < recovery) {
        let message = format!("a recovery bound of {} is too short: the pipeline can take {recovery}", heal.within);
        errors.push(("heal", error(message, format!("set at least `within = \"{recovery}\"` in [heal]"))));
    }
    errors
}

/// Returns the requirement that all of these nodes work.
fn all_of(nodes: impl Iterator<Item = NodeId>) -> VoterSet {
    let members: std::collections::BTreeSet<NodeId> = nodes.collect();
    VoterSet { quorum: members.len(), members }
}

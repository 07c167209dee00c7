//! The descriptor of programs without clients.

use std::sync::Arc;

use serde::Deserialize;
use serde_json::{Value, json};
use shaketable_sim::base::id::OpId;
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::plan::workload::hosted::{CommandSchedule, FinalRead, HostedWorkload};
use shaketable_sim::plan::workload::{NextRequest, Workload};
use shaketable_sim::protocol::{ProtocolType, Setting, WorkloadType};
use shaketable_sim::spec::history::History;

use super::schedule::Schedule;
use super::suite::SuiteSchedule;
use crate::spec::program::Program;
use crate::spec::test_commands::operation::{Commands, Ending, Start};
use crate::workload::node::{Codec, Response};
use crate::workload::{descriptor, network};

/// The workload of programs that drive themselves.
pub(super) const NO_WORKLOAD: &str = "none";

/// Returns the name of the workload.
pub(crate) fn workload(program: &Program) -> &'static str {
    if program.tests.is_some() { "test-commands" } else { NO_WORKLOAD }
}

pub(crate) fn protocol(program: &Arc<Program>) -> ProtocolType {
    let shared = Arc::clone(program);
    let hosted = move |setting: &Setting<'_>| {
        let schedule: Option<Box<dyn CommandSchedule<Commands>>> = match SuiteSchedule::new(&shared, setting) {
            Some(suite) => Some(Box::new(suite)),
            None => Schedule::new(&shared, setting).map(|schedule| Box::new(schedule) as _),
        };
        Box::new(Scheduled(schedule)) as Box<dyn HostedWorkload<Commands>>
    };
    let codec = Codec::<Commands> { encode: |start| json!(start), decode };
    let mut protocol = descriptor::build(program, network::agent, codec, hosted, &[]);
    let read = |text: &str| Ok(text.parse::<Start>()?);
    let about = (workload(program), "the commands of `[program.test]`, if any");
    protocol.workloads.push(WorkloadType::own::<Commands>(about, &[], |_| Box::new(Idle), read, |_| None));
    protocol
}

fn decode(_: &Start, response: &Value) -> Result<Response<Ending>, String> {
    let ending = Option::deserialize(response).map_err(|error| error.to_string())?;
    Ok(ending.map_or(Response::Unknown, Response::Ok))
}

/// The workload of clients that invoke nothing by themselves.
struct Idle;

impl Workload<Commands> for Idle {
    /// The schedule replaces this operation.
    fn next(&self, _: OpId, _: Option<&(Start, Ending)>, _: &mut Stream) -> Start {
        Start::default()
    }

    fn turn(&self, _: OpId) -> NextRequest {
        NextRequest::Over
    }
}

struct Scheduled(Option<Box<dyn CommandSchedule<Commands>>>);

impl HostedWorkload<Commands> for Scheduled {
    fn adapt(&self, start: Start, _: Instant, _: &History<Commands>) -> Start {
        start
    }

    fn missing_reads(&self, _: &History<Commands>, _: Instant) -> Option<Vec<FinalRead<Commands>>> {
        None
    }

    fn commands(&self) -> Option<&dyn CommandSchedule<Commands>> {
        self.0.as_deref()
    }

    /// Each command was judged when it ended.
    fn judge(&self, _: &History<Commands>) -> Option<Verdict> {
        Some(Verdict::Pass)
    }
}

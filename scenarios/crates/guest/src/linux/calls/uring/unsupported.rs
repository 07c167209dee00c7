//! The parts of `io_uring` that Linux has and the machine refuses.

use super::SQPOLL;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::Call;
use crate::linux::state::refusals::Attempt;
use crate::linux::tracing::status::Status;
use crate::{FailedCall, FailureCause, Output};

pub(super) const FILES: &str = "registered files";
pub(super) const PROVIDED_BUFFERS: &str = "provided buffers";

/// Names what some flags of `io_uring_setup` ask for.
pub(super) fn of_setup(flags: u32) -> String {
    if flags & SQPOLL != 0 { "the polling thread".to_owned() } else { format!("the setup flags {flags:#x}") }
}

/// Names what a command of `io_uring_register` asks for.
pub(super) fn of_registration(command: u32) -> String {
    match command {
        2 | 3 | 6 | 13 | 14 | 25 => FILES.to_owned(),
        22 | 23 => PROVIDED_BUFFERS.to_owned(),
        20 | 21 => "registered rings".to_owned(),
        _ => format!("the registration {command}"),
    }
}

impl Kernel {
    /// Notes that a call is refused a feature.
    pub(super) fn refuse_feature(&mut self, call: &Call, feature: &str, attempt: Attempt) {
        let process = Status::of(self.processes[&call.process].host).unwrap_or_default().field("Name").to_owned();
        let need = format!(
            "{feature} of io_uring, which the simulator lacks; disable that in the program, or add \
             `enosys = [\"io_uring_setup\"]` to [program] so that it falls back"
        );
        if self.refusals.add(call.process, &need, attempt, self.time.now) {
            self.report_unsupported(&process, &need);
        }
        if self.config.observe.failures {
            let subject = format!("io_uring: {feature}");
            self.outputs.push(Output::Failed(FailedCall { process, cause: FailureCause::Refused, subject }));
        }
    }
}

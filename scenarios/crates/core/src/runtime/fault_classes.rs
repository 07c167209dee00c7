//! The classes of the faults in a run of programs.

use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::node::groups::FAULT_CLASSES;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_verdicts::classes::Classes;

/// Returns the classes of a fault type. An operator command has none.
pub fn class_of(kind: &str) -> Classes {
    let of_exemption = |name| match name {
        "network" => Classes::NETWORK,
        "crash" => Classes::POWER_LOSS,
        "kill" | "terminate" => Classes::RESTART,
        "pause" => Classes::PAUSE,
        "clock" => Classes::CLOCK,
        "disk" => Classes::DISK,
        _ => unreachable!("each exemption has a class"),
    };
    FAULT_CLASSES.iter().filter(|(_, kinds)| kinds.contains(&kind)).map(|(name, _)| of_exemption(*name)).collect()
}

/// Returns the classes of the effective faults of a run, up to its violation.
pub fn classes_in(run: &Run<AnyService>) -> Classes {
    let end = if let Verdict::Violation(violation) = &run.verdict { violation.at } else { Instant::MAX };
    run.applied.iter().filter(|fault| fault.acted > 0 && fault.at <= end).map(|fault| class_of(fault.kind)).collect()
}

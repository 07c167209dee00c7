//! `Program`: the protocols of a user, and the tests of their scenarios.

use std::env;
use std::process::ExitCode;

use shaketable_sim::faults::{FAULTS, FaultType, SCHEDULE};
use shaketable_sim::param::refuse_common;
use shaketable_sim::protocol::ProtocolType;

use crate::debug::logs;
use crate::harness;
use crate::registry::Registry;
use crate::scenario::tables::{Embedded, is_a_table};

/// The protocols and fault types that scenarios can name.
///
/// [`test`](Program::test) runs the scenarios. For the commands, convert this into the `Program` of
/// the crate `shaketable`, with `From`.
#[derive(Default)]
pub struct Program {
    registry: Registry,
}

impl Program {
    /// Creates a program without protocols.
    pub fn new() -> Program {
        Program::default()
    }

    /// Adds a protocol. It replaces shipped ones with its name or with the name of one of its
    /// workloads, so that a release with more protocols breaks no program.
    ///
    /// # Panics
    /// If one with this name was added, if the name has another meaning in scenario files, or if
    /// another protocol has a workload with the same name for another service.
    #[must_use]
    pub fn protocol(mut self, protocol: impl Into<ProtocolType>) -> Program {
        let protocol = protocol.into();
        // A shipped protocol gives way, so that a new one never breaks a program.
        let clashes =
            |known: &ProtocolType| known.name == protocol.name || protocol.conflicting_workload(known).is_some();
        while let Some(place) = self.registry.protocols[..self.registry.shipped].iter().position(clashes) {
            self.registry.protocols.remove(place);
            self.registry.shipped -= 1;
        }
        assert!(
            self.registry.protocols.iter().all(|known| known.name != protocol.name),
            "protocol `{}` is registered twice",
            protocol.name
        );
        assert!(!is_a_table(protocol.name), "`{}` is a reserved name in scenario files", protocol.name);
        let conflicting = self.registry.protocols.iter().find_map(|known| protocol.conflicting_workload(known));
        assert!(conflicting.is_none(), "two services define a workload named `{}`", conflicting.unwrap_or_default());
        self.registry.protocols.push(protocol);
        self
    }

    /// Adds a kind of fault to the shipped ones.
    ///
    /// # Panics
    /// If there is one with this name, or if a parameter has the name of a key that every fault
    /// has.
    #[must_use]
    pub fn fault(mut self, kind: FaultType) -> Program {
        let mut known = FAULTS.iter().chain(&self.registry.faults);
        assert!(known.all(|known| known.name != kind.name), "fault type `{}` is registered twice", kind.name);
        refuse_common(kind.params, SCHEDULE, &format!("every fault, and of the fault type `{}`", kind.name));
        self.registry.faults.push(kind);
        self
    }

    /// Includes scenarios in the program itself, each with its path and its text. They are used if
    /// there is no such file or folder.
    #[must_use]
    pub fn carrying(mut self, scenarios: &'static [(&'static str, &'static str)]) -> Program {
        self.registry.carried = Embedded::Listed(scenarios);
        self
    }

    /// Sets the command that starts this program, such as `shaketable`. The commands that it prints
    /// begin with it. By default, it follows from where the program is.
    #[must_use]
    pub fn called(mut self, command: &str) -> Program {
        self.registry.called = Some(command.to_owned());
        self
    }

    /// Sets the logger for the records of the `log` crate, up to `level`. Traced runs put their
    /// records into the trace instead. A logger that is installed with `log::set_logger` also
    /// works, but traces then have no `log` records, because a process has only one logger.
    ///
    /// # Panics
    /// If the process already has a logger.
    #[must_use]
    pub fn logger(self, logger: impl log::Log + 'static, level: log::LevelFilter) -> Program {
        assert!(logs::set_fallback(Box::new(logger), level), "the process already has a logger");
        self
    }

    /// Runs every scenario below the folder `scenarios` as a test. Returns the exit code for `main`
    /// of a test target with `harness = false`. Cargo and nextest can list, filter and run these
    /// tests.
    ///
    /// A failure names the commands that show its run. They begin with `cargo run --`, unless
    /// [`called`](Program::called) sets another command.
    ///
    /// Outside the main thread, as in a `#[test]`, the arguments belong to another harness. All
    /// scenarios then run in the present process, where nothing ends a handler that never returns.
    ///
    /// # Panics
    /// Outside the main thread, if a scenario fails or if there is none.
    #[track_caller]
    pub fn test(self) -> ExitCode {
        let called = self.registry.called.clone().unwrap_or_else(|| "cargo run --".to_owned());
        harness::test(self.registry.tables(), called, &Vec::from_iter(env::args_os()))
    }
}

impl From<Program> for Registry {
    fn from(program: Program) -> Registry {
        program.registry
    }
}

impl From<Registry> for Program {
    fn from(registry: Registry) -> Program {
        Program { registry }
    }
}

#[cfg(test)]
mod tests {
    use shaketable_protocols::raft;
    use shaketable_sim::spec::counter::Counter;

    use super::*;

    fn shipped() -> Program {
        Registry::with_shipped(shaketable_all_protocols::all()).into()
    }

    #[test]
    fn an_own_workload_named_queue_hides_the_shipped_one() {
        let custom =
            raft::descriptor().workload::<Counter>("queue", "mine", &[], |_| unreachable!("it is only registered"));
        let tables = Registry::from(Program::new().protocol(custom)).tables();
        let named = tables.workloads.iter().filter(|workload| workload.name == "queue");
        assert_eq!(named.map(|workload| workload.reads_answers()).collect::<Vec<_>>(), [true]);
    }

    #[test]
    fn a_protocol_of_ones_own_replaces_a_shipped_one_of_its_name() {
        let mut mine = raft::descriptor();
        (mine.name, mine.doc) = ("queue", "mine");
        let tables = Registry::from(shipped().protocol(mine)).tables();
        let named: Vec<&str> = tables.protocols.iter().filter(|one| one.name == "queue").map(|one| one.doc).collect();
        assert_eq!((named, tables.protocols.len()), (vec!["mine"], shaketable_all_protocols::all().len()));
    }

    #[test]
    fn an_own_workload_replaces_the_shipped_protocols_that_use_its_name() {
        let custom = raft::descriptor()
            .workload::<Counter>("word-count", "mine", &[], |_| unreachable!("it is only registered"));
        let tables = Registry::from(shipped().protocol(custom)).tables();
        assert!(tables.protocols.iter().all(|protocol| protocol.name != "mapreduce"));
        assert_eq!(tables.protocols.len(), shaketable_all_protocols::all().len() - 1);
    }
}

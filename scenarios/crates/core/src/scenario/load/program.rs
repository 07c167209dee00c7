//! Reads scenarios with `protocol = "program"`. Each has a protocol descriptor of its own.

use std::path::Path;

use shaketable_sim::faults::FaultType;
use shaketable_sim::param::{Entry, Param, Raw, RawKind};
use shaketable_sim::protocol::ProtocolType;

use super::Parser;
use crate::runtime::keys::{PROGRAM, PROGRAM_CLIENTS};
use crate::scenario::backend::Prepared;
use crate::scenario::tables::Tables;

/// Returns whether a scenario runs programs. A custom protocol may have the same name.
pub(super) fn runs_programs(root: &Raw, tables: &Tables) -> bool {
    matches!(root.get("protocol"), Some(Raw { kind: RawKind::Text(name), .. }) if name == PROGRAM)
        && tables.protocol(PROGRAM).is_none()
}

impl Parser<'_> {
    pub(super) fn runs_programs(&self) -> bool {
        runs_programs(self.root, self.tables)
    }

    pub(super) fn program(&mut self, path: &Path, text: &str) -> Option<&'static ProtocolType> {
        let Some(backend) = self.tables.backend else {
            let error = self.root.get("protocol")?.error("this build cannot run programs");
            self.error(error.help(self.tables.backend_help()));
            return None;
        };
        let prepared = backend.prepare(self.root, path, text, self.tables);
        let Prepared { protocol, args, workload, runtime, generator } =
            prepared.map_err(|errors| self.errors.extend(errors)).ok()?;
        self.runtime = runtime;
        self.generator = Some(generator);
        self.program = Some((args, workload));
        Some(protocol)
    }

    /// Checks that a pause of only the processes has a kernel that could keep running.
    pub(super) fn validate_pause(&mut self, fault: &Entry, kind: &FaultType) {
        let Some(only) = fault.value.get("only").filter(|_| kind.name == "pause") else { return };
        if !self.runs_programs() {
            self.error(only.error("only programs have processes and a kernel").help("remove `only`"));
        } else if let Some(effects) = fault.value.get("after-effects") {
            self.error(effects.error("`after-effects` pauses the whole machine").help("remove it, or `only`"));
        }
    }

    /// Returns the further keys of `[clients]`.
    pub(super) fn client_params(&self) -> &'static [Param] {
        if self.runs_programs() { PROGRAM_CLIENTS } else { &[] }
    }

    /// Returns whether the scenario has an empty `[heal]` by default. A saved case states its own.
    pub(super) fn implies_heal(&self) -> bool {
        self.program.as_ref().is_some_and(|(args, _)| args.flag("heal") && self.root.get("recorded").is_none())
    }
}

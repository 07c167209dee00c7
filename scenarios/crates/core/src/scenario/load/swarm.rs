//! Reads `[swarm]`: what each seed draws.

use shaketable_sim::plan::swarm::{Swarm, Which};
use shaketable_sim::protocol::ProtocolType;

use crate::scenario::auto::{OF_BACKEND, UNUSED, mechanisms};
use crate::scenario::generator::OPERATOR_COMMAND;

use super::Parser;

impl Parser<'_> {
    /// Reads `[swarm]`, if the file has it, and the mechanisms that it disables.
    pub(super) fn swarm(&mut self, protocol: Option<&'static ProtocolType>) -> Option<(Swarm, Which)> {
        let raw = self.root.get("swarm")?.clone();
        let before = self.errors.len();
        let args = self.section("swarm");
        if let Some(names) = raw.get("faults") {
            let mut known: Vec<&str> = self.tables.faults.iter().map(|kind| kind.name).collect();
            if self.runs_programs() {
                // Only a scenario knows when an operator command is safe.
                let names = self.tables.backend_faults().iter().map(|kind| kind.name);
                known.extend(names.filter(|name| *name != OPERATOR_COMMAND));
            }
            self.validate_names(names, &known, |given| format!("unknown fault type `{given}`"));
        }
        if let (Some(names), Some(protocol)) = (raw.get("config"), protocol) {
            let known: Vec<&str> = protocol.dials.iter().map(|dial| dial.param).collect();
            let says = |given: &str| format!("swarm testing of `{}` does not vary `{given}`", protocol.name);
            self.validate_names(names, &known, says);
        }
        if let Some(names) = raw.get("without") {
            self.validate_names(names, &[&mechanisms()[..], &OF_BACKEND, &UNUSED].concat(), |given| {
                format!("unknown mechanism `{given}`")
            });
        }
        (self.errors.len() == before).then(|| (Swarm::from_args(&args), Which::from_names(args.names("without"))))
    }
}

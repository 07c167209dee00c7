//! Reads scenarios with `protocol = "program"`. Each has a protocol descriptor of its own.

use std::path::Path;

use shaketable_sim::param::{Args, Param, Raw, RawKind, Value};
use shaketable_sim::time::Span;

use super::{Parser, span};
use crate::registry::ProtocolType;
use crate::runtime::program::{PROGRAM, PROGRAM_CLIENTS};
use crate::runtime::{InProcess, Runtime};

impl Parser<'_> {
    /// Returns whether the scenario runs programs. A custom protocol may have the same name.
    pub(super) fn runs_programs(&self) -> bool {
        matches!(self.root.get("protocol"), Some(Raw { kind: RawKind::Text(name), .. }) if name == PROGRAM)
            && self.tables.protocol(PROGRAM).is_none()
    }

    #[cfg(feature = "programs")]
    pub(super) fn program(&mut self, path: &Path) -> Option<&'static ProtocolType> {
        let loaded = crate::programs::load(self.root, path).map_err(|errors| self.errors.extend(errors)).ok()?;
        let crate::programs::Loaded { protocol, args, workload } = loaded;
        self.program = Some((args, workload));
        Some(protocol)
    }

    #[cfg(not(feature = "programs"))]
    pub(super) fn program(&mut self, _: &Path) -> Option<&'static ProtocolType> {
        let error = self.root.get("protocol")?.error("this build cannot run programs");
        self.error(error.help("enable the feature `programs` of the crate `shaketable`"));
        None
    }

    pub(super) fn runtime(&self) -> &'static dyn Runtime {
        #[cfg(feature = "programs")]
        if self.program.is_some() {
            return &crate::programs::Supervised;
        }
        &InProcess
    }

    /// Returns the further keys of `[clients]`.
    pub(super) fn client_params(&self) -> &'static [Param] {
        if self.runs_programs() { PROGRAM_CLIENTS } else { &[] }
    }

    /// Returns the heal of a program whose scenario has none. A saved case states its own.
    pub(super) fn default_heal(&self, top: &Args) -> Option<Args> {
        self.program.as_ref().filter(|(args, _)| args.flag("heal") && self.root.get("recorded").is_none())?;
        let duration = span(top, "duration")?;
        let at = Span::nanos(duration.as_nanos() / 5 * 3);
        Some(Args::new(vec![("at", Value::Span(at)), ("within", Value::Span(duration - at))]))
    }
}

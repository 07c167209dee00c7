//! The runtime of programs.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use shaketable_reports::Statistics;
use shaketable_reports::triage::Binary;
use shaketable_sim::id::NodeId;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::protocol::internal::PropertyState;
use shaketable_sim::rng::Seed;
use shaketable_sim::run::{Run, Verdict, Violation};
use shaketable_sim::time::Span;
use shaketable_sim::trace::TextSink;
use shaketable_sim::world::Watch;

use super::config::Program;
use super::redaction::Redaction;
use super::requests::rehearsal;
use super::{controls, diagnosis, maelstrom, provenance, snapshots, test_commands, trace_names, versions};
use crate::registry::{AnyService, Outcome, ProtocolType, Setting};
use crate::runtime::identity::SystemIdentity;
use crate::runtime::program::SYNC_STARTUP;
use crate::runtime::provenance::{FileHash, Provenance};
use crate::runtime::{Completion, Driver, InProcess, Rerun, Runtime};

/// Servers have timeouts of a minute, and a recovery may meet two of them.
const SERVER_RECOVERY: Span = Span::secs(180);

/// One in this many generated runs can lose the writes of its start-up.
const UNSYNCED_INTERVAL: u64 = 4;

static EXECUTIONS: AtomicU64 = AtomicU64::new(0);

/// Nodes that are processes under the supervisor.
pub(crate) struct Supervised(pub(super) Arc<Program>);

impl Supervised {
    /// Declares the log properties that matched no line, and counts the run's final verdict.
    fn conclude_properties(&self, setting: &Setting<'_>, run: &mut Run<AnyService>) {
        for property in self.0.log_properties() {
            run.coverage.declare_property(&property.event(PropertyState::Declared));
        }
        self.0.catalog.declare(&mut run.coverage);
        test_commands::add_remarks(&self.0, setting, run);
        let has_verdict = matches!(run.verdict, Verdict::Pass | Verdict::Violation(_));
        let disabled = setting.plan.disabled_properties();
        run.coverage.conclude_properties(run.verdict == Verdict::Pass, has_verdict, disabled);
    }
}

impl Runtime for Supervised {
    fn execute(
        &self,
        protocol: &ProtocolType,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        trace: Option<TextSink<'_>>,
    ) -> Outcome<AnyService> {
        #[cfg(unix)]
        super::host_causes::note_start();
        EXECUTIONS.fetch_add(1, Ordering::Relaxed);
        rehearsal::prepare(&self.0, setting);
        let usage = snapshots::Usage::begin();
        let run = || match trace {
            Some(sink) => {
                let mut named = |line: &str| {
                    let line = &*super::payloads::complete(line, self.0.redaction.get());
                    let line = self.0.redaction.get().map_or(line.into(), |redaction| redaction.mask_event(line));
                    sink(&trace_names::apply(protocol.node_names, &line));
                };
                let mut sink = |line: &str| shaketable_guest::unrestricted(&mut || named(line));
                super::payloads::capture(|| protocol.execute(setting, watch, Some(&mut sink)))
            }
            None => protocol.execute(setting, watch, None),
        };
        let mut outcome = super::refusals::explain(run, |outcome| &mut outcome.run.verdict);
        controls::apply(&self.0, protocol, *setting, &mut outcome);
        outcome.diagnosis.is_restored = usage.end();
        maelstrom::name_n0(setting, &mut outcome.run.verdict);
        self.conclude_properties(setting, &mut outcome.run);
        if let Some(redaction) = self.0.redaction.get() {
            redaction.mask_verdict(&mut outcome.run.verdict);
        }
        outcome
    }

    fn has_snapshots(&self) -> bool {
        snapshots::are_enabled()
    }

    fn disable_snapshots(&self) {
        snapshots::disable();
    }

    fn seeds_per_startup(&self, args: &Args) -> u64 {
        self.0.seeds_per_startup(args)
    }

    fn executions(&self) -> Option<u64> {
        Some(EXECUTIONS.load(Ordering::Relaxed))
    }

    fn driver(&self) -> Driver {
        test_commands::driver(&self.0)
    }

    fn completion(&self, run: &Run<AnyService>) -> Completion {
        self.0.tests.as_ref().map(|tests| tests.completion(run)).unwrap_or_default()
    }

    fn can_continue_past(&self, signature: &str) -> bool {
        self.0.supports_harness()
            && match shaketable_sim::protocol::internal::split_property(signature) {
                Some(("assertion" | "log", _)) => true,
                // A failed set-up makes the rest meaningless, and little follows a final check.
                Some(("command", name)) => self.0.tests.as_ref().is_some_and(|tests| tests.is_workload(name)),
                _ => false,
            }
    }

    fn pin_choices(&self, args: &mut Args, seed: Seed) {
        test_commands::pin_template(&self.0, args, seed);
    }

    /// Many servers do not sync their first start. That shallow defect would hide all others.
    fn vary_config(&self, args: &Args, seed: Seed) -> Option<Args> {
        self.with_synced_startup(args).filter(|_| !seed.0.is_multiple_of(UNSYNCED_INTERVAL))
    }

    fn with_synced_startup(&self, args: &Args) -> Option<Args> {
        let is_open =
            self.0.model >= 3 && self.0.starts_ready && !self.0.has_services() && args.get(SYNC_STARTUP).is_none();
        is_open.then(|| {
            let mut varied = args.clone();
            varied.set(SYNC_STARTUP, Value::Flag(true));
            varied
        })
    }

    fn dependencies(&self, nodes: usize) -> Vec<NodeId> {
        let program = &self.0;
        let declared = || program.services().flat_map(|service| &service.depends_on);
        let is_dependency = |node: &NodeId| {
            let group = program.group_of(node.index(), nodes);
            let is_declared = declared().any(|(index, _)| program.groups[*index].name == group.name);
            let is_polled = program.discovery.polls.iter().any(|(_, server)| server == node);
            (is_declared || is_polled) && !group.software.service.rules.is_setup_job
        };
        NodeId::all(nodes).filter(is_dependency).collect()
    }

    fn recovery_bound(&self) -> Span {
        if self.0.model < 3 || self.0.maelstrom.is_some() {
            return InProcess.recovery_bound();
        }
        // A service may need as long for a restart as for its first start.
        let start_periods = self.0.services().filter_map(|service| Some(service.health_check.as_ref()?.start_period));
        SERVER_RECOVERY + start_periods.max().unwrap_or(Span::ZERO)
    }

    fn images(&self) -> Vec<FileHash> {
        super::inputs::images(&self.0)
    }

    fn provenance(&self, digest: u64, rerun: Rerun<'_>) -> Option<Provenance> {
        Some(provenance::provenance(&self.0, digest, rerun))
    }

    #[cfg(unix)]
    fn nondeterminism_causes(&self, rerun: Rerun<'_>) -> Option<Vec<String>> {
        Some(super::host_causes::find(rerun))
    }

    fn execution_model(&self) -> Option<u64> {
        Some(self.0.model)
    }

    fn conceal(&self, secrets: Vec<String>) {
        self.0.redaction.get_or_init(|| Redaction::new(&secrets));
    }

    fn track_inputs(&self) {
        self.0.track_inputs();
    }

    fn identity(&self) -> SystemIdentity {
        self.0.identity()
    }

    fn changes_since(&self, earlier: &SystemIdentity) -> Option<String> {
        earlier.difference(&self.0.present_identity(earlier))
    }

    fn binaries(&self, system: &SystemIdentity) -> Vec<Binary> {
        versions::binaries(&self.0, system)
    }

    fn recorded_history(&self, rerun: Rerun<'_>) -> Option<(&'static str, String)> {
        Some((self.0.history?.model.name, super::observer::history(rerun)?.into_text()))
    }

    fn cause(&self, violation: &Violation) -> Option<String> {
        diagnosis::cause::of(violation)
    }

    fn statistics(&self, setting: &Setting<'_>, run: &Run<AnyService>) -> Option<Statistics> {
        maelstrom::statistics(setting, run)
    }
}

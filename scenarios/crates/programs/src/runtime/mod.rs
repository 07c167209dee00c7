//! The runtime of programs.

mod cache_key;
mod recordings;
mod trace;
mod value_sizes;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use shaketable_core::runtime::cause::{Cause, NeededFault};
use shaketable_core::runtime::executions::Purpose;
use shaketable_core::runtime::identity::SystemIdentity;
use shaketable_core::runtime::provenance::{FileHash, Provenance};
use shaketable_core::runtime::{Cancelled, Completion, Driver, InProcess, Rerun, RunControl, RunCost, Runtime};
use shaketable_guest::cancellation;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::{Delay, Seed};
use shaketable_sim::base::time::Span;
use shaketable_sim::check::{CheckKind, Verdict};
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::{AnyService, ProtocolType, Setting};
use shaketable_sim::result::properties::PropertyState;
use shaketable_sim::result::remark::Remark;
use shaketable_sim::result::{Checkpoint, Run};
use shaketable_sim::trace::LineSink;
use shaketable_sim::world::Watch;
use shaketable_text::Statistics;
use shaketable_text::triage::Binary;
use shaketable_verdicts::suite::Test;

use self::value_sizes::ValueSizes;
use crate::explain::{cause, controls, evidence, provenance, remarks, requests, versions};
use crate::keys::SYNC_STARTUP;
use crate::machine::directions::{Directions, Probe};
use crate::machine::inputs::{self, Tracker};
use crate::machine::{observer, refusals, snapshots};
use crate::spec::program::Program;
use crate::spec::redaction::Redaction;
use crate::spec::test_commands::selection;
use crate::startup::boot::{Booted, boot};
use crate::startup::rehearsal::{Problem, rehearse};
use crate::workload::{maelstrom, test_commands};

/// Servers have timeouts of a minute, and a recovery may meet two of them.
const SERVER_RECOVERY: Span = Span::secs(180);

/// One in this many generated runs can lose the writes of its start-up.
const UNSYNCED_INTERVAL: u64 = 4;

/// Nodes that are processes under the supervisor.
pub(crate) struct Supervised {
    program: Arc<Program>,
    /// The plan of its discovery, if runs can share that start-up.
    discovery: Option<Plan>,
    inputs: Arc<Tracker>,
    /// The result of the rehearsal of the operation templates, once it has one.
    template_error: Mutex<Option<Option<String>>>,
    value_sizes: OnceLock<ValueSizes>,
}

impl Supervised {
    pub(super) fn new(program: Arc<Program>, discovery: Option<Plan>) -> Supervised {
        let inputs = Tracker::new(Arc::clone(&program));
        let (template_error, value_sizes) = Default::default();
        Supervised { program, discovery, inputs, template_error, value_sizes }
    }

    pub(crate) fn redaction(&self) -> &Redaction {
        &self.program.redaction
    }

    /// Runs the start-up alone. See [`boot`].
    pub(crate) fn boot(
        &self,
        setting: &Setting<'_>,
        export: Option<&Path>,
        log: &mut dyn FnMut(Span, &str, &str),
    ) -> Result<Booted, Box<dyn std::error::Error>> {
        boot(&self.program, setting, export, log)
    }

    /// Returns the transcript of a rehearsal, and its result; `None` without templates.
    pub(crate) fn rehearse(&self, setting: &Setting<'_>) -> Option<(String, Result<(), Problem>)> {
        self.program.operations.as_ref()?;
        let mut transcript = String::new();
        let mut result =
            rehearse(&self.program, setting, self.discovery.as_ref(), &mut |line| transcript.extend([line, "\n"]));
        self.mask(&mut transcript);
        if let Err(Problem::Template(why) | Problem::Cluster(why)) = &mut result {
            self.mask(why);
        }
        Some((transcript, result))
    }

    /// Returns why a template does not work. The first call rehearses them. A cluster that does not
    /// start is left to the runs, which report it.
    fn template_error(&self, setting: &Setting<'_>) -> Option<String> {
        self.program.operations.as_ref().filter(|templates| !templates.are_rehearsed)?;
        let mut known = self.template_error.lock().unwrap_or_else(PoisonError::into_inner);
        if known.is_none() {
            Purpose::Setup.count(1);
            let error = match rehearse(&self.program, setting, self.discovery.as_ref(), &mut |_| {}) {
                Err(Problem::Template(why)) => Some(format!(
                    "a template fails without faults, in {why}\n`inspect --operations` shows the requests and responses"
                )),
                Ok(()) | Err(Problem::Cluster(_)) => None,
            };
            *known = (!cancellation::is_requested()).then_some(error);
        }
        known.clone().flatten()
    }

    /// The first call rehearses the sizes.
    fn value_sizes(&self, setting: &Setting<'_>) -> &ValueSizes {
        self.value_sizes.get_or_init(|| value_sizes::try_sizes(&self.program, setting))
    }

    /// Masks the secrets in a result, and derives the cause of its violation.
    fn conclude_cause(&self, run: &mut Run<AnyService>, needed_fault: Option<NeededFault>) {
        self.redaction().mask_results(run);
        let diagnosis = &mut run.diagnosis;
        let symptom = diagnosis.symptom.as_ref().filter(|_| matches!(run.verdict, Verdict::Violation(_)));
        // The control of a suite has named the cause already.
        let cause = Cause::of(diagnosis).cloned().or_else(|| symptom.map(cause::from_symptom)).unwrap_or_default();
        if needed_fault.is_some() || cause.detail.is_some() {
            Cause { needed_fault, ..cause }.report(diagnosis);
        }
    }

    /// Declares the log properties that matched no line, and counts the run's final verdict.
    fn conclude_properties(&self, setting: &Setting<'_>, run: &mut Run<AnyService>) {
        for property in self.program.log_properties() {
            run.coverage.declare_property(&property.event(PropertyState::Declared));
        }
        self.program.catalog.declare(&mut run.coverage);
        test_commands::add_remarks(&self.program, setting, run);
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
        trace: Option<LineSink<'_>>,
    ) -> Run<AnyService> {
        #[cfg(unix)]
        crate::explain::host_causes::note_start();
        let template_error = self.inputs.track(|| self.template_error(setting));
        let race = self.race_script(protocol, setting, trace.is_some() || watch.is_some());
        let plan = &Directions { probe: Probe::of(setting.plan), template_error, race }.add_to(setting.plan.clone());
        let setting = &Setting { plan, ..*setting };
        let usage = snapshots::Usage::begin();
        let run = || match trace {
            Some(sink) => trace::relay(protocol.node_names, self.redaction(), sink, |sink| {
                protocol.execute(setting, watch, Some(sink))
            }),
            None => protocol.execute(setting, watch, None),
        };
        refusals::reset();
        let mut outcome = self.inputs.track(run);
        refusals::apply(&mut outcome.verdict, &mut outcome.diagnosis);
        outcome.diagnosis.is_restored = usage.end();
        self.keep_recording(setting, &outcome.diagnosis);
        outcome
    }

    /// Its machines must be tracked like those of other runs, or they share no snapshot with them.
    fn checkpoint(&self, protocol: &ProtocolType, setting: &Setting<'_>, events: u64) -> Checkpoint {
        let race = self.race_script(protocol, setting, false);
        let plan = &Directions { race, ..Directions::of(setting.plan) }.add_to(setting.plan.clone());
        self.inputs.track(|| InProcess.checkpoint(protocol, &Setting { plan, ..*setting }, events))
    }

    fn consensus_liveness(&self) -> Vec<&'static str> {
        self.program.consensus_liveness()
    }

    fn conclude(
        &self,
        setting: &Setting<'_>,
        run: &mut Run<AnyService>,
        run_control: RunControl<'_>,
    ) -> Result<(), Cancelled> {
        let needed_fault = controls::apply(&self.program, *setting, run, run_control)?;
        requests::report(&mut run.diagnosis);
        if run.verdict == Verdict::Pass {
            evidence::add(&self.program, self.driver(), setting, run);
        }
        if run.verdict == Verdict::Pass {
            remarks::add(&self.program, setting, run);
            if test_commands::is_self_driven(&self.program, setting) {
                run.coverage.runs_without_workload = Some(1);
            }
        }
        maelstrom::name_n0(setting, &mut run.verdict);
        self.conclude_properties(setting, run);
        self.conclude_cause(run, needed_fault);
        Ok(())
    }

    fn cancellable(&self, flag: Arc<AtomicBool>, action: &mut dyn FnMut()) {
        let _scope = cancellation::Scope::enter(flag);
        action();
    }

    fn cost(&self) -> RunCost {
        RunCost::Seconds
    }

    /// The supervisor enforces `[program.limits]` instead.
    fn is_guarded(&self) -> bool {
        false
    }

    fn cache_key(&self, setting: &Setting<'_>) -> Option<String> {
        Some(cache_key::of(&self.program, setting))
    }

    fn has_changed_inputs(&self) -> bool {
        self.inputs.has_changes()
    }

    fn has_snapshots(&self) -> bool {
        snapshots::are_enabled()
    }

    fn disable_snapshots(&self) {
        snapshots::disable();
    }

    fn with_only_test(&self, args: &Args, test: &Test) -> Option<Args> {
        selection::with_only_test(args, test)
    }

    fn seeds_per_startup(&self, args: &Args) -> u64 {
        self.program.seeds_per_startup(args)
    }

    fn booted_seed(&self, args: &Args, seed: Seed) -> Option<Seed> {
        self.discovery.as_ref().and(self.program.discovered_group(seed, self.seeds_per_startup(args)))
    }

    fn driver(&self) -> Driver {
        test_commands::driver(&self.program)
    }

    fn completion(&self, run: &Run<AnyService>) -> Completion {
        self.program.tests.as_ref().map(|tests| tests.completion(run)).unwrap_or_default()
    }

    fn can_continue_past(&self, signature: &str) -> bool {
        self.program.supports_harness()
            && match shaketable_sim::result::properties::split_property(signature) {
                Some((CheckKind::Assertion | CheckKind::Log, _)) => true,
                // A failed set-up makes the rest meaningless, and little follows a final check.
                Some((CheckKind::Command, name)) => {
                    self.program.tests.as_ref().is_some_and(|tests| tests.is_workload(name))
                }
                _ => false,
            }
    }

    fn pin_choices(&self, args: &mut Args, seed: Seed) {
        test_commands::pin_template(&self.program, args, seed);
    }

    /// Many servers do not sync their first start. That shallow defect would hide all others.
    fn vary_config(&self, args: &Args, seed: Seed) -> Option<Args> {
        self.with_synced_startup(args).filter(|_| !seed.0.is_multiple_of(UNSYNCED_INTERVAL))
    }

    fn with_synced_startup(&self, args: &Args) -> Option<Args> {
        let is_open = self.program.starts_ready && !self.program.has_services() && args.get(SYNC_STARTUP).is_none();
        is_open.then(|| {
            let mut varied = args.clone();
            varied.set(SYNC_STARTUP, Value::Flag(true));
            varied
        })
    }

    fn ends_at_wrong_response(&self) -> bool {
        self.program.maelstrom.is_none()
    }

    fn largest_value(&self, setting: &Setting<'_>) -> Option<u64> {
        self.value_sizes(setting).largest
    }

    fn untested_values(&self, setting: &Setting<'_>) -> Option<Remark> {
        self.value_sizes(setting).gap(&|text| self.mask(text))
    }

    fn dependencies(&self, nodes: usize) -> Vec<NodeId> {
        let program = &self.program;
        let declared = || program.services().flat_map(|service| &service.depends_on);
        let is_dependency = |node: &NodeId| {
            let group = program.group_of(node.index(), nodes);
            let is_declared = declared().any(|(index, _)| program.groups[*index].name == group.name);
            let is_polled = program.discovery.polls.iter().any(|(_, server)| server == node);
            (is_declared || is_polled) && !group.software.service.rules.is_setup_job
        };
        NodeId::all(nodes).filter(is_dependency).collect()
    }

    fn lan_delay(&self) -> Option<Delay> {
        self.program.lan_delay()
    }

    fn recovery_bound(&self) -> Span {
        if self.program.maelstrom.is_some() {
            return InProcess.recovery_bound();
        }
        // A service may need as long for a restart as for its first start.
        let start_periods =
            self.program.services().filter_map(|service| Some(service.health_check.as_ref()?.start_period));
        SERVER_RECOVERY + start_periods.max().unwrap_or(Span::ZERO)
    }

    fn images(&self) -> Vec<FileHash> {
        inputs::images(&self.program)
    }

    fn provenance(&self, rerun: Rerun<'_>) -> Option<Provenance> {
        Some(provenance::find(&self.program, rerun))
    }

    #[cfg(unix)]
    fn nondeterminism_causes(&self, rerun: Rerun<'_>) -> Option<Vec<String>> {
        Some(crate::explain::host_causes::find(rerun))
    }

    fn checks_setup(&self) -> bool {
        self.program.maelstrom.is_none()
    }

    fn variables_in(&self, text: &str) -> BTreeSet<String> {
        shaketable_containers::compose::referred_variables(text)
    }

    fn mask(&self, text: &mut String) {
        self.redaction().mask(text);
    }

    fn track_inputs(&self) {
        self.inputs.start_identity();
    }

    fn identity(&self) -> SystemIdentity {
        self.inputs.identity()
    }

    fn changes_since(&self, earlier: &SystemIdentity) -> Option<String> {
        earlier.difference(&self.program.present_identity(earlier))
    }

    fn binaries(&self, system: &SystemIdentity) -> Vec<Binary> {
        versions::binaries(&self.program, system)
    }

    fn recorded_history(&self, rerun: Rerun<'_>) -> Option<(&'static str, String)> {
        Some((self.program.history?.model.name, self.redaction().masked(&observer::history(rerun)?.into_text())))
    }

    fn statistics(&self, setting: &Setting<'_>, run: &Run<AnyService>) -> Option<Statistics> {
        maelstrom::statistics(setting, run)
    }
}

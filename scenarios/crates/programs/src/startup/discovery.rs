//! Continues one start-up without faults, to see what the services do by themselves.
//!
//! Nothing in a Compose file distinguishes a workload from a server. Waiting for every service in
//! every run would multiply the cost, so only this run waits, and the others use its result.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use shaketable_core::runtime::executions::Purpose;
use shaketable_guest::{Error, Observe};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::check::CheckKind;
use shaketable_sim::result::properties::{PropertyEvent, split_property};

use super::Startup;
use super::common::Probing;
use crate::machine::config::Config;
use crate::machine::io::Action;
use crate::machine::observer;
use crate::spec::discovery::{Discovery, POLLING_INTERVAL, Scope};
use crate::spec::probe_target::Target;
use crate::spec::service::Restart;
use crate::spec::test_commands::IMAGE_TEMPLATES;

/// How long the services are observed after the start-up.
#[derive(Clone, Copy)]
struct Window {
    /// Beyond this time, each step counts towards [`EXTRA_STEPS`].
    shortest: Span,
    longest: Span,
}

/// The window for services that use no SDK. They are probably servers.
const APPLICATION: Window = Window { shortest: Span::secs(30), longest: Span::secs(600) };

/// The window once a program has written a record.
const HARNESS: Window = Window { shortest: Span::secs(150), longest: Span::secs(600) };

/// The window until such a program has evaluated an assertion.
const UNCHECKED_HARNESS: Window = Window { shortest: Span::secs(300), longest: Span::secs(3600) };

/// The range of the number of packets and wakeups after the shortest window. Within it, they are
/// limited to twice those of that window, because the cost of a step depends on the programs.
const EXTRA_STEPS: (u64, u64) = (1_000, 5_000);

/// The time that a job gets for recovery, in addition to twice its normal duration.
const JOB_MARGIN: Span = Span::secs(60);

/// The time that other seeds get for a late check, in addition to 1.25 times the observed one.
const CHECK_MARGIN: Span = Span::secs(2);

/// The start-up waits for jobs and restarts that end within this time.
const SETTLING: Span = Span::secs(30);

/// A service that fails within this time has not started.
const FALSE_START: Span = Span::millis(500);

/// The time that other seeds get for an early failure or restart.
const RESTART_MARGIN: Span = Span::secs(2);

/// The times are those since the boot.
#[derive(Default)]
struct Observations {
    /// The end of the start-up, which is time 0 of later runs.
    origin: Span,
    /// The properties that were checked, each with its result.
    checked: BTreeSet<(String, bool)>,
    /// When a check or a failure last occurred for the first time.
    last_novelty: Span,
    completions: BTreeMap<NodeId, Span>,
    /// When each service last waited for its restart after a failure.
    failures: BTreeMap<NodeId, Span>,
    /// The nodes that have written assertions.
    asserting: BTreeSet<NodeId>,
}

impl Observations {
    fn note(&mut self, now: Span, node: NodeId, action: &Action) {
        let is_new = match action {
            Action::Property(event) => self.note_property(node, event),
            other => matches!(other, Action::Exited(_)),
        };
        if is_new {
            self.last_novelty = now;
        }
    }

    fn note_property(&mut self, node: NodeId, event: &PropertyEvent) -> bool {
        if let Some((CheckKind::Assertion, _)) = split_property(event.name()) {
            self.asserting.insert(node);
        }
        event.is_check() && self.checked.insert((event.name().to_owned(), event.violation().is_some()))
    }

    fn window(&self, has_setup: bool) -> Window {
        match has_setup || !self.asserting.is_empty() {
            false => APPLICATION,
            true if self.checked.is_empty() => UNCHECKED_HARNESS,
            true => HARNESS,
        }
    }

    /// Returns the seconds from time 0 to a later event, rounded up.
    fn seconds_until(&self, at: Span) -> Option<u64> {
        (at > self.origin).then(|| (at - self.origin).as_nanos().div_ceil(Span::secs(1).as_nanos()))
    }
}

/// Runs the services. The commands of the result are all executables in the templates' directories.
pub(crate) fn discover(config: &Config, scope: Scope) -> Result<Discovery, Error> {
    // A request may change the state that a workload checks.
    let tries_http = scope.is_driven || config.program.tests.is_none();
    let has_ports = config.program.services().any(|service| !service.published.is_empty());
    let (found, exits) = explore(config, scope, tries_http)?;
    if !tries_http || !has_ports || !exits.follow_requests() {
        return Ok(found);
    }
    // A server with another protocol may not survive the request.
    let (undisturbed, own_exits) = explore(config, scope, false)?;
    Ok(if own_exits.severity() < exits.severity() { undisturbed } else { found })
}

struct Exits {
    has_failed: bool,
    /// The number of services with published ports that have exited.
    servers: usize,
    has_sent_requests: bool,
}

impl Exits {
    fn severity(&self) -> (bool, usize) {
        (self.has_failed, self.servers)
    }

    fn follow_requests(&self) -> bool {
        self.has_sent_requests && (self.has_failed || self.servers > 0)
    }
}

fn explore(config: &Config, scope: Scope, tries_http: bool) -> Result<(Discovery, Exits), Error> {
    Purpose::Setup.count(1);
    let cluster = Rc::default();
    // The machines of runs report the files that they read, and only equal ones share a snapshot.
    let outputs = Observe { files: true, ..Observe::default() };
    let startup = observer::with_outputs(outputs, || Startup::new(config, &cluster, Seed(0)))?;
    // This run does not know when a set-up can begin.
    let mut startup = Startup { is_discovery: true, setup: None, ..startup };
    startup.first = startup.first.filter(|_| !scope.is_driven);
    startup.explore_ports(tries_http);
    let mut seen = Observations::default();
    seen.origin = startup.run(&mut |now, node, action| seen.note(now, node, &action))?;
    // Drivers are not scheduled here, and a harness may behave differently without them.
    let has_drivers =
        config.program.tests.as_ref().is_some_and(|tests| tests.has_image_templates() && tests.has_workload());
    if startup.ready_at.is_some() && !has_drivers {
        startup.observe(
            &mut seen,
            if scope.is_driven { Some(SETTLING) } else { scope.limit.map(|limit| limit.max(SETTLING)) },
        )?;
        startup.await_ports(seen.origin)?;
    }
    let mut found = Discovery { setup: cluster.setup_writer.get(), ..Discovery::default() };
    let has_sent_requests = matches!(startup.probing, Probing::Requesting { .. });
    let mut exits = Exits { has_failed: startup.has_failed, servers: 0, has_sent_requests };
    let is_observed = startup.now >= seen.origin + SETTLING;
    for (node, member) in NodeId::all(config.nodes).zip(&startup.members) {
        let files = member.guest.host.machine.borrow().executables(IMAGE_TEMPLATES);
        found.commands.extend(files.into_iter().filter(|_| !scope.is_driven).map(|file| (node, file)));
        let service = &config.software(node).service;
        let has_exited = member.guest.restarts() > 0 || member.guest.has_completed();
        exits.servers += usize::from(has_exited && !service.published.is_empty());
        found.steady.extend((is_observed && !has_exited && service.restart == Restart::Always).then_some(node));
    }
    found.jobs.extend(seen.completions.keys());
    found.unhealthy = config.program.discovery.unhealthy.clone();
    if startup.ready_at.is_none() {
        found.unhealthy.extend(startup.unhealthy_leaves());
        return Ok((found, exits));
    }
    let has_workload =
        scope.is_driven || config.program.tests.is_some() || found.setup.is_some() || !seen.asserting.is_empty();
    // Services that check themselves never end their workload.
    let is_deferred = scope.is_driven && found.setup.is_none() && seen.asserting.is_empty();
    let ports = startup.working_ports(seen.origin, !has_workload || is_deferred);
    if found.setup.is_none() {
        // A run that sends the requests itself waits for their responses, and for no closed port.
        let skips_requests = startup.probing == Probing::Requesting { is_late: true } && !is_deferred;
        let awaited = if skips_requests { startup.working_ports(seen.origin, false) } else { ports.clone() };
        startup.settle(&mut seen, scope, awaited.iter().map(|(.., at)| *at).max(), &mut found);
    }
    let defer = |target: Target| Target { is_deferred: is_deferred && target.path.is_some(), ..target };
    found.probes = ports.into_iter().map(|(node, target, _)| (node, defer(target))).collect();
    if scope.checks_polls && !has_workload {
        found.polls = startup.polls(seen.origin, &found.probes);
        found.requests = startup.regular_requests(seen.origin, &found.polls);
        found.contended = startup.contended_requests(&found.requests);
    }
    if scope.limit.is_none() {
        let slowest = seen.completions.values().max().and_then(|at| seen.seconds_until(*at));
        found.jobs_within = slowest.map(|seconds| Span::secs(2 * seconds) + JOB_MARGIN);
        let latest = seen.seconds_until(seen.last_novelty);
        found.observe = latest.map(|seconds| Span::secs(seconds + seconds / 4) + CHECK_MARGIN);
    }
    // Outside a harness, a job may be a part of the application.
    let is_harness = found.setup.is_some() || !seen.asserting.is_empty();
    let late_jobs = seen.completions.iter().filter(|(_, at)| is_harness && **at > seen.origin);
    if !scope.is_driven || has_drivers {
        found.workload = startup.workload(&found, &late_jobs.map(|(node, _)| *node).collect::<Vec<_>>())?;
    }
    Ok((found, exits))
}

impl Startup<'_> {
    /// Adds what the start-up of later runs waits for, and moves the origin to its end.
    fn settle(&self, seen: &mut Observations, scope: Scope, last_port: Option<Span>, found: &mut Discovery) {
        let mut events: Vec<Span> = last_port.into_iter().collect();
        let is_early = |at: Span| at <= seen.origin + SETTLING;
        // If all services are jobs, nothing would remain for the faults.
        if scope.awaits_jobs && seen.completions.len() < self.config.nodes {
            for (&node, &at) in seen.completions.iter().filter(|(_, at)| is_early(**at)) {
                let is_declared = self.config.software(node).service.rules.is_setup_job;
                if !is_declared && !seen.asserting.contains(&node) && self.is_brief_client(node) {
                    found.setup_jobs.insert(node);
                    events.push(at);
                }
            }
        }
        let has_recovered = |at: &Span| is_early(*at) && *at + POLLING_INTERVAL < self.now;
        events.extend(seen.failures.values().copied().filter(has_recovered).map(|at| at + RESTART_MARGIN));
        let has_false_start = scope.awaits_jobs && self.has_failed && self.now < seen.origin + FALSE_START;
        events.extend(has_false_start.then_some(self.now + RESTART_MARGIN));
        // Rounding keeps the times of runs the same after small changes to the programs.
        let step = Span::millis(100);
        let last = events.into_iter().max().filter(|last| *last > seen.origin);
        found.ready_after = last.map(|last| step.times(last.as_nanos().div_ceil(step.as_nanos())));
        seen.origin = found.ready_after.unwrap_or(seen.origin);
    }

    fn observe(&mut self, seen: &mut Observations, limit: Option<Span>) -> Result<(), Error> {
        let mut extra_steps = 0;
        let mut early_steps: u64 = 0;
        while !self.has_failed && extra_steps < (2 * early_steps).clamp(EXTRA_STEPS.0, EXTRA_STEPS.1) {
            let had_setup = self.cluster.setup_writer.get().is_some();
            let window = seen.window(had_setup);
            let end = seen.origin + limit.unwrap_or(window.longest);
            if !self.step(end, &mut |now, node, action| seen.note(now, node, &action))? {
                self.now = end;
                break;
            }
            self.advance_probing();
            if self.now > seen.origin + window.shortest {
                extra_steps += 1;
            } else {
                early_steps += 1;
            }
            if !had_setup && self.cluster.setup_writer.get().is_some() {
                seen.origin = self.now;
                self.leave_snapshot();
            }
            for (node, member) in NodeId::all(self.config.nodes).zip(&self.members) {
                if member.guest.has_completed() {
                    if let Entry::Vacant(completion) = seen.completions.entry(node) {
                        completion.insert(self.now);
                        if !had_setup && self.now <= seen.origin + SETTLING {
                            self.leave_snapshot();
                        }
                    }
                } else if member.guest.is_restarting() && seen.failures.insert(node, self.now).is_none() {
                    seen.last_novelty = self.now;
                }
            }
        }
        Ok(())
    }
}

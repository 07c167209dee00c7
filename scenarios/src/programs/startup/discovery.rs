//! Continues one start-up without faults, to see what the services do by themselves.
//!
//! Nothing in a Compose file distinguishes a workload from a server. Waiting for every service in
//! every run would multiply the cost, so only this run waits, and the others use its result.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use shaketable_guest::Error;
use shaketable_sim::id::NodeId;
use shaketable_sim::protocol::internal::{PropertyEvent, split_property};
use shaketable_sim::rng::Seed;
use shaketable_sim::time::Span;

use super::Startup;
use crate::programs::config::Config;
use crate::programs::discovery::Discovery;
use crate::programs::io::Action;
use crate::programs::test_commands::{IMAGE_TEMPLATES, Tests};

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

/// The times are those since the boot.
#[derive(Default)]
struct Observations {
    /// The end of the start-up, which is time 0 of later runs.
    origin: Span,
    has_assertions: bool,
    /// The properties that were checked, each with its result.
    checked: BTreeSet<(String, bool)>,
    /// The services that have failed and were restarted.
    restarted: BTreeSet<NodeId>,
    /// When a check or a failure last occurred for the first time.
    last_novelty: Span,
    completions: BTreeMap<NodeId, Span>,
}

impl Observations {
    fn note(&mut self, now: Span, action: &Action) {
        let is_new = match action {
            Action::Property(event) => self.note_property(event),
            other => matches!(other, Action::Exited(_)),
        };
        if is_new {
            self.last_novelty = now;
        }
    }

    fn note_property(&mut self, event: &PropertyEvent) -> bool {
        self.has_assertions |= matches!(split_property(event.name()), Some(("assertion", _)));
        event.is_check() && self.checked.insert((event.name().to_owned(), event.violation().is_some()))
    }

    fn window(&self, has_setup: bool) -> Window {
        match has_setup || self.has_assertions {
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

/// Runs the services. `limit` is the duration, unless runs may wait for their workload. The
/// commands of the result are all executables in the templates' directories.
pub(in crate::programs) fn discover(config: &Config, limit: Option<Span>) -> Result<Discovery, Error> {
    let cluster = Rc::default();
    // This run does not know which properties the scenario disables.
    let mut startup = Startup { checks_properties: false, ..Startup::new(config, &cluster, Seed(0))? };
    let mut seen = Observations::default();
    seen.origin = startup.run(&mut |now, _, action| seen.note(now, &action))?;
    // Drivers are not scheduled here, and services may behave differently without them.
    if startup.ready_at.is_some() && !config.program.tests.as_ref().is_some_and(Tests::has_workload) {
        startup.observe(&mut seen, limit)?;
    }
    let mut found = Discovery { setup: cluster.setup_writer.get(), ..Discovery::default() };
    for (node, member) in NodeId::all(config.nodes).zip(&startup.members) {
        let files = member.guest.host.machine.borrow().executables(IMAGE_TEMPLATES);
        found.commands.extend(files.into_iter().map(|file| (node, file)));
    }
    found.jobs.extend(seen.completions.keys());
    if limit.is_none() {
        let slowest = seen.completions.values().max().and_then(|at| seen.seconds_until(*at));
        found.jobs_within = slowest.map(|seconds| Span::secs(2 * seconds) + JOB_MARGIN);
        let latest = seen.seconds_until(seen.last_novelty);
        found.observe = latest.map(|seconds| Span::secs(seconds + seconds / 4) + CHECK_MARGIN);
    }
    Ok(found)
}

impl Startup<'_> {
    fn observe(&mut self, seen: &mut Observations, limit: Option<Span>) -> Result<(), Error> {
        let mut extra_steps = 0;
        let mut early_steps: u64 = 0;
        while !self.has_failed && extra_steps < (2 * early_steps).clamp(EXTRA_STEPS.0, EXTRA_STEPS.1) {
            let had_setup = self.cluster.setup_writer.get().is_some();
            let window = seen.window(had_setup);
            let end = seen.origin + limit.unwrap_or(window.longest);
            if !self.step(end, &mut |now, _, action| seen.note(now, &action))? {
                break;
            }
            if self.now > seen.origin + window.shortest {
                extra_steps += 1;
            } else {
                early_steps += 1;
            }
            if !had_setup && self.cluster.setup_writer.get().is_some() {
                seen.origin = self.now;
            }
            for (node, member) in NodeId::all(self.config.nodes).zip(&self.members) {
                if member.guest.has_completed() {
                    seen.completions.entry(node).or_insert(self.now);
                } else if member.guest.is_restarting() && seen.restarted.insert(node) {
                    seen.last_novelty = self.now;
                }
            }
        }
        Ok(())
    }
}

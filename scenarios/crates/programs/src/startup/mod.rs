//! Boots a cluster until it is ready, without operations and faults.
//!
//! This phase precedes time 0, so that the times in plans, saved cases and reports do not depend on
//! its duration. Afterwards, the clocks of all machines stay ahead by that duration.

mod baseline;
pub(crate) mod boot;
mod common;
mod crash_loop;
mod discovery;
pub(super) mod launcher;
mod operations;
mod readiness;
pub(super) mod rehearsal;
mod setup;
mod sharing;
mod workload;

use std::collections::BTreeMap;
use std::rc::Rc;

use shaketable_guest::{Error, Packet};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::{Seed, Stream};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::facts::CrashPoint;
use shaketable_sim::node::hosted::HostedEvent;

use crate::machine::config::Config;
use crate::machine::guest::{Checking, Cluster, Guest};
use crate::machine::io::{Action, Io, Wire};
use crate::spec::program::READY;
use crate::spec::service::Service;
use crate::spec::template::CommandLine;
use crate::spec::test_commands::{self, Launch};
use common::Probing;
use readiness::creation_order;

pub(super) use discovery::discover;

/// How long a cluster runs if neither a pattern nor an `init` command shows when it is ready.
const UNOBSERVED: Span = Span::secs(10);

const INIT: &str = "init";
const LIMIT: &str = "the limit is `start-timeout` in [program]";

/// Receives log lines, milestones and failures, each with its time and node.
pub(super) type Report<'a> = &'a mut dyn FnMut(Span, NodeId, Action);

struct Member {
    guest: Guest,
    /// The reading of its clock at the boot.
    clock: Instant,
    wakeup: Option<Span>,
    /// Whether its program has exited, so that it reboots at its wakeup.
    is_down: bool,
    /// Whether its program waits for the groups that it depends on.
    is_held: bool,
    /// When the last packet for it arrives. Packets keep their order.
    last_arrival: Span,
    exits: crash_loop::Exits,
}

pub(super) struct Startup<'a> {
    config: &'a Config,
    cluster: &'a Rc<Cluster>,
    /// The seed of the run. It has no effect until the cluster is ready.
    seed: Seed,
    rng: Stream,
    now: Span,
    members: Vec<Member>,
    /// The packets in flight, by arrival and sequence number.
    packets: BTreeMap<(Span, u64), (NodeId, Packet)>,
    sent: u64,
    /// The number of `init` commands that have succeeded.
    initialized: usize,
    /// The `first_` command of the test template.
    first: Option<Launch<'a>>,
    /// The set-up command of the tests.
    setup: Option<&'a CommandLine>,
    has_failed: bool,
    /// When the cluster first became ready.
    ready_at: Option<Span>,
    loads_clients: bool,
    /// The discovery does not know which properties the scenario disables, so none ends it.
    is_discovery: bool,
    probing: Probing,
}

fn io(clock: Instant, rng: &mut Stream) -> Io<'_> {
    Io { monotonic: clock, clock_step: 0, rng, actions: Vec::new() }
}

impl<'a> Startup<'a> {
    /// Returns the number of machines in a start-up: the nodes, and the test machine if any.
    fn machines(config: &Config) -> usize {
        config.nodes + usize::from(config.program.tests.is_some() && config.program.client.is_some())
    }

    pub(super) fn new(config: &'a Config, cluster: &'a Rc<Cluster>, seed: Seed) -> Result<Self, Error> {
        let (rng, now) = (sharing::shared_seed(config, seed).stream("start-up"), Span::ZERO);
        let (members, packets, sent, initialized, has_failed, ready_at, loads_clients) = Default::default();
        let first = test_commands::first(&config.program, config.test_template, seed);
        let mut startup = Startup {
            config,
            cluster,
            seed,
            rng,
            now,
            members,
            packets,
            sent,
            initialized,
            first,
            setup: config.program.tests.as_ref().and_then(|tests| tests.setup.as_ref()),
            has_failed,
            ready_at,
            loads_clients,
            is_discovery: false,
            probing: Probing::new(config),
        };
        startup.power_on(Startup::machines(config))?;
        Ok(startup)
    }

    /// Adds machines until there are `count`.
    fn power_on(&mut self, count: usize) -> Result<(), Error> {
        let mut members = BTreeMap::new();
        for node in creation_order(self.config, NodeId::all(count).skip(self.members.len()).collect()) {
            let clock = self.shared_clock(node);
            let mut guest =
                Guest::power_on(self.config, self.cluster, node, true, &mut io(clock + self.now, &mut self.rng))?;
            guest.checking = Checking::UntilHealthy;
            if self.config.program.has_services() {
                guest.probes.postpone_requests();
            }
            let member = Member {
                guest,
                clock,
                wakeup: None,
                is_down: false,
                is_held: true,
                last_arrival: self.now,
                exits: Default::default(),
            };
            members.insert(node, member);
        }
        self.members.extend(members.into_values());
        Ok(())
    }

    /// Returns whether the scenario defines when its cluster is ready.
    pub(super) fn can_tell_readiness(&self) -> bool {
        let has_pattern = |node| self.config.software(node).has_pattern(READY.name);
        !self.config.program.inits.is_empty()
            || NodeId::all(self.config.nodes).any(has_pattern)
            || self.config.program.services().any(Service::needs_startup)
            || self.config.program.tests.is_some()
    }

    /// Runs until the cluster is ready, or until it reports an action that ends a program. Returns
    /// the time that has passed.
    pub(super) fn run(&mut self, report: Report<'_>) -> Result<Span, Error> {
        let (is_observed, timeout) = (self.can_tell_readiness(), self.config.program.start_timeout);
        let ready_after = self.config.program.discovery.ready_after.unwrap_or(Span::ZERO);
        let end = if is_observed { timeout + ready_after } else { timeout.min(UNOBSERVED) };
        while !self.has_failed {
            self.release()?;
            self.start_init()?;
            self.advance_probing();
            if let Some((node, why)) = self.failed_dependency().or_else(|| self.crash_loop()) {
                report(self.now, node, Action::Abort(why));
                break;
            } else if is_observed && self.ready_at.is_none() && self.awaited().is_none() {
                let line = format!("(the cluster is ready after {})", self.now);
                NodeId::all(self.config.nodes).for_each(|node| report(self.now, node, Action::Log(line.clone())));
                self.ready_at = Some(self.now);
                self.add_clients()?;
            } else if self.are_clients_loaded(end) && self.awaited().is_none() {
                self.complete(end, report)?;
                break;
            } else if self.now < ready_after {
                if !self.step(ready_after, report)? {
                    self.now = ready_after;
                }
            } else if !self.step(end, report)? {
                self.now = end;
                if let Some((node, what)) = self.awaited() {
                    let guest = &self.members[node.index()].guest;
                    let why = format!("{what} within {end}; {LIMIT}");
                    let story = guest.oldest_job().map_or_else(|| guest.explain(&why), |(_, log)| log.after(&why));
                    report(end, node, Action::Abort(story));
                }
                break;
            }
        }
        Ok(self.now)
    }

    /// Takes a ready cluster to time 0.
    fn complete(&mut self, end: Span, report: Report<'_>) -> Result<(), Error> {
        if self.is_discovery && self.config.program.has_services() {
            // The runs may wait for longer, so a reseed or a sync here would set them apart.
            self.leave_snapshot();
            return self.run_first_command(end, report);
        }
        // A harness may be ready before its ports are open.
        self.begin_requests(false);
        let taken = self.run_setup(report)?;
        self.branch();
        self.run_first_command(end + taken, report)?;
        self.sync_writes()
    }

    /// Images do not sync their first start, because it takes a power loss within seconds to
    /// matter. A harness also relies on a setup that it has declared complete.
    fn sync_writes(&self) -> Result<(), Error> {
        let mut members = self.members.iter().filter(|_| self.config.syncs_startup && !self.has_failed);
        members.try_for_each(|member| member.guest.host.machine.borrow_mut().sync())
    }

    fn run_first_command(&mut self, end: Span, report: Report<'_>) -> Result<(), Error> {
        let Some(first) = self.first else { return Ok(()) };
        let Member { guest, clock, .. } = &mut self.members[first.machine.index()];
        let mut io = io(*clock + self.now, &mut self.rng);
        guest.set_time(&io);
        guest.tests.start(&guest.host, self.config, &first, None, &mut io);
        let actions = io.actions;
        self.apply_all(first.machine, actions, report);
        while !self.has_failed
            && let Some(story) = self.members[first.machine.index()].guest.tests.describe_running()
        {
            if !self.step(end, report)? {
                (self.now, self.has_failed) = (end, true);
                report(
                    end,
                    first.machine,
                    Action::Abort(format!(
                        "{story}
the start-up took {end}; {LIMIT}"
                    )),
                );
            }
        }
        Ok(())
    }

    /// Delivers the packets in flight, and returns the guests with their clocks set for time 0.
    pub(super) fn finish(mut self) -> Vec<Guest> {
        for (to, packet) in std::mem::take(&mut self.packets).into_values() {
            let member = &mut self.members[to.index()];
            member.guest.receive(packet, &io(member.clock + self.now, &mut self.rng));
        }
        self.set_head_starts();
        self.cluster.peers.borrow_mut().disruptions = 0;
        self.cluster.faults.borrow_mut().forget_startup();
        for Member { guest, .. } in &mut self.members {
            guest.checking = Checking::Never;
        }
        self.members.into_iter().map(|member| member.guest).collect()
    }

    /// Starts the next `init` command, if its node has started and all running nodes are up.
    fn start_init(&mut self) -> Result<(), Error> {
        let (program, nodes) = (&self.config.program, self.config.nodes);
        let Some((group, command)) = program.inits.get(self.initialized).filter(|_| self.unready().is_none()) else {
            return Ok(());
        };
        let first = (0..nodes).find(|&node| *group == Some(program.group_of(node, nodes).name));
        let member = &mut self.members[first.unwrap_or(0)];
        if member.is_held {
            return Ok(());
        }
        member.wakeup = Some(self.now);
        member.guest.start_job(INIT, command, &io(member.clock + self.now, &mut self.rng))
    }

    /// Handles the next packet or wakeup. Returns `false` if there is none until `end`.
    fn step(&mut self, end: Span, report: Report<'_>) -> Result<bool, Error> {
        let wakeups =
            NodeId::all(self.members.len()).filter_map(|node| Some((self.members[node.index()].wakeup?, node)));
        let arrival = self.packets.first_key_value().map(|(&(at, _), &(to, _))| (at, to));
        let Some((now, node)) = wakeups.chain(arrival).min().filter(|&(at, _)| at <= end) else { return Ok(false) };
        self.now = now;
        let member = &mut self.members[node.index()];
        let mut io = io(member.clock + now, &mut self.rng);
        match (arrival == Some((now, node))).then(|| self.packets.pop_first()).flatten() {
            Some(_) if member.is_down => return Ok(true),
            Some((_, (_, packet))) => member.guest.receive(packet, &io),
            None if member.is_down => {
                member.guest = Guest::boot(self.config, self.cluster, node, false, &mut io)?;
                member.guest.checking = Checking::UntilHealthy;
            }
            None => {}
        }
        (member.is_down, member.wakeup) = (false, None);
        if let Some(line) = member.guest.run(&mut io).iter().find(|line| !line.is_empty()) {
            member.guest.reject_output(line, &mut io);
        }
        let actions = io.actions;
        self.apply_all(node, actions, report);
        Ok(true)
    }

    fn apply_all(&mut self, node: NodeId, actions: Vec<Action>, report: Report<'_>) {
        for action in actions {
            if let Some(action) = self.apply(node, action) {
                self.has_failed |=
                    action.ends_program() || (!self.is_discovery && self.config.violation(&action).is_some());
                report(self.now, node, action);
            }
        }
    }

    /// Carries out an action. Returns the action to report, if any.
    fn apply(&mut self, node: NodeId, action: Action) -> Option<Action> {
        let member = &mut self.members[node.index()];
        // A client that exits ends the start-up, and the simulator restarts it.
        let restart = self.config.restart.filter(|_| !(self.loads_clients && self.config.is_client(node)));
        match (action, restart) {
            _ if member.is_down => {}
            (Action::WakeAfter(span), _) => member.wakeup = Some(self.now + span),
            (Action::Send(to, Wire::Packet { packet, .. }), _) => {
                member.exits.has_sent = true;
                // The machines of clients may not exist yet.
                let arrival = &mut self.members.get_mut(to.index())?.last_arrival;
                *arrival = (self.now + self.config.network_delay.sample(&mut self.rng)).max(*arrival);
                self.packets.insert((*arrival, self.sent), (to, packet));
                self.sent += 1;
            }
            (Action::Program(HostedEvent::Wake(other)), _) => {
                self.members.get_mut(other.index()).filter(|other| !other.is_down)?.wakeup = Some(self.now);
            }
            (Action::Exited(_), Some(delay)) => {
                (member.is_down, member.wakeup) = (true, Some(self.now + self.rng.span(delay)));
                return Some(Action::Log("(the program exited, and is restarted)".to_owned()));
            }
            (Action::JobEnded { name, failure: None }, _) => self.initialized += usize::from(name == INIT),
            (Action::JobEnded { failure: Some(why), .. }, _) => return Some(Action::Abort(why)),
            (Action::Reached(point), _) if CrashPoint::MILESTONES.iter().any(|known| known.name == point.name) => {}
            (other, _) => return Some(other),
        }
        None
    }
}

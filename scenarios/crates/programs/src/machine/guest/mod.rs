//! A program on its machine, from one boot to the next crash.

mod consensus;
mod dependencies;
mod endpoint;
mod evidence;
mod faults;
mod health;
mod life_cycle;
mod neighbors;
mod operations;
mod outputs;
mod overtime_notice;
mod packets;
mod races;
mod records;
mod stopping;
mod suite;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::{Rc, Weak};
use std::sync::Arc;

use shaketable_guest::container::SharedVolumes;
use shaketable_guest::{Error, ExitStatus, Job, Output};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::hosted::Control;
use shaketable_sim::node::hosted::Standing;

use super::config::Config;
use super::diagnosis::Evidence;
use super::faults::Faults;
use super::host::{HeadStart, Host, Hosts};
use super::io::{Action, Io};
use super::log::Log;
use super::peers::Peers;
use super::probes::Probes;
use super::requests::commands::Commands;
use super::requests::{Client, Ledger};
use super::suite::SuiteLog;
use super::test_jobs::Jobs;
use super::{observer, snapshots};
use crate::spec::template::CommandLine;
use crate::spec::text::printable;
use dependencies::Activity;
use endpoint::Endpoint;
use health::Health;
use life_cycle::{POST_START, Starts};

pub(crate) use health::Checking;

/// The simulator's clocks start at this time.
const CLOCK_START_SECONDS: u64 = 3600;

/// What the machines of a run share.
#[derive(Default)]
pub(crate) struct Cluster {
    /// The last state of a node keeps its machine, and so its data, until the node is wiped.
    machines: RefCell<BTreeMap<NodeId, Weak<Host>>>,
    hosts: Hosts,
    elections: Cell<u64>,
    /// A node that is missing is a member.
    standings: RefCell<BTreeMap<NodeId, Standing>>,
    /// The nodes that have been added again, on an empty disk.
    joined: RefCell<BTreeSet<NodeId>>,
    overtime: overtime_notice::Notice,
    pub(crate) peers: Rc<RefCell<Peers>>,
    pub(crate) ledger: RefCell<Ledger>,
    pub(crate) faults: Rc<RefCell<Faults>>,
    evidence: RefCell<Evidence>,
    suite: RefCell<SuiteLog>,
    /// Each guest keeps the volumes of its run alive.
    volumes: RefCell<Weak<SharedVolumes>>,
    /// Empty unless a start-up precedes time 0.
    pub(crate) head_starts: RefCell<BTreeMap<NodeId, HeadStart>>,
    /// The first machine that has written the record `antithesis_setup`.
    pub(crate) setup_writer: Cell<Option<NodeId>>,
}

impl Cluster {
    /// Forgets an earlier run.
    pub(crate) fn reset(&self) {
        self.elections.set(0);
        self.standings.take();
        self.joined.take();
        self.overtime.reset();
        self.peers.take();
        self.ledger.take();
        self.faults.take();
        self.evidence.take();
        self.suite.take();
        self.hosts.take();
        self.volumes.take();
        self.setup_writer.take();
        self.head_starts.take();
    }
}

pub(crate) struct Guest {
    pub(crate) host: Rc<Host>,
    _volumes: Rc<SharedVolumes>,
    me: NodeId,
    config: Config,
    cluster: Rc<Cluster>,
    /// The machine's monotonic time.
    now: Instant,
    /// While the setup command runs: the input that waits for the program.
    setup_input: Option<Vec<u8>>,
    pub(crate) log: Log,
    /// Whether a fault has stopped the program, so that its exit is expected.
    is_stopped: bool,
    /// Whether a fault has killed a child of the running program.
    has_lost_child: bool,
    /// When the grace period after the stop signal ends.
    kill_at: Option<Instant>,
    /// The running jobs, with their names and logs.
    jobs: Vec<(Job, &'static str, Log)>,
    /// The last job that has added or removed a member.
    member_command: Option<Job>,
    pub(crate) tests: Jobs,
    /// The built-in client, if this is its machine.
    client: Option<Client>,
    commands: Commands,
    starts: Starts,
    activity: Activity,
    /// Whether its next start does not wait for its dependencies.
    skips_dependencies: bool,
    /// A dependency that was not ready at such a start of the present program.
    skipped_dependency: Option<NodeId>,
    endpoint: Endpoint,
    pub(crate) probes: Probes,
    /// When this boot learned of the heal.
    healed_at: Option<Instant>,
    /// The last start of the program after time 0.
    restarted_at: Option<Instant>,
    /// `None` without a health check, and while the program does not run.
    health: Option<Health>,
    pub(crate) checking: Checking,
}

impl Guest {
    /// Boots a machine and starts its program. `first_boot` says that its disk is new.
    pub(crate) fn boot(
        config: &Config,
        cluster: &Rc<Cluster>,
        me: NodeId,
        first_boot: bool,
        io: &mut Io<'_>,
    ) -> Result<Guest, Error> {
        let mut guest = Guest::power_on(config, cluster, me, first_boot, io)?;
        guest.launch(io).map(|()| guest)
    }

    /// Boots a machine without starting its program.
    pub(crate) fn power_on(
        config: &Config,
        cluster: &Rc<Cluster>,
        me: NodeId,
        first_boot: bool,
        io: &mut Io<'_>,
    ) -> Result<Guest, Error> {
        let (software, rng) = (config.software(me), Seed(io.rng.next()).stream("machine"));
        let old = cluster.machines.borrow().get(&me).and_then(Weak::upgrade).filter(|_| !first_boot);
        let is_new = old.is_none();
        let volumes = cluster.volumes.borrow().upgrade().unwrap_or_default();
        cluster.volumes.replace(Rc::downgrade(&volumes));
        let host = match old {
            Some(host) => host,
            None => {
                let machine = snapshots::create_machine(|| volumes.create(config.hardware(me), rng.clone()))?;
                let head_start = cluster.head_starts.borrow().get(&me).copied().unwrap_or_default();
                Rc::new(Host::new(
                    machine,
                    (me, config),
                    head_start,
                    (Rc::clone(&cluster.peers), Rc::clone(&cluster.faults)),
                ))
            }
        };
        cluster.machines.borrow_mut().remove(&me);
        host.register(&cluster.hosts);
        host.is_frozen.set(false);
        cluster.faults.borrow_mut().on_boot(me);
        observer::note_host(config.name(me), &host);
        let now = host.head_start.get().apply(io.monotonic);
        let address = config.program.address(me.index(), config.nodes);
        let mut guest = Guest {
            host: Rc::clone(&host),
            _volumes: volumes,
            me,
            config: config.clone(),
            cluster: Rc::clone(cluster),
            now,
            setup_input: Some(Vec::new()),
            log: Log::new(&software.patterns),
            is_stopped: false,
            has_lost_child: false,
            kill_at: None,
            jobs: Vec::new(),
            member_command: None,
            tests: Jobs::default(),
            client: config
                .program
                .operations
                .as_ref()
                .filter(|_| config.is_client(me))
                .map(|_| Client::new(me, config, cluster)),
            commands: Commands::default(),
            starts: Starts::default(),
            activity: Activity::Stopped,
            skips_dependencies: false,
            skipped_dependency: None,
            endpoint: Endpoint::default(),
            probes: Probes::new(address, config.program.discovery.probes_of(me), false, now),
            healed_at: None,
            restarted_at: None,
            health: None,
            checking: Checking::Never,
        };
        guest.set_time(io);
        guest.detach_endpoint(Instant::ZERO);
        let mut machine = host.machine.borrow_mut();
        machine.reboot(rng)?;
        for (path, template) in software.files.iter().filter(|_| is_new) {
            machine.write_file(path, config.expand(template, me).as_bytes())?;
        }
        drop(machine);
        let damage = host.reveal_damage()?;
        for line in damage.iter().map(|damage| printable(&format!("(the disk has {damage})"))) {
            observer::note_outputs(|| config.name(me), &[Output::Stderr(line.clone())]);
            io.actions.push(Action::Log(line));
        }
        Ok(guest)
    }

    /// Starts the program, or first the setup command if the disk is new.
    pub(crate) fn launch(&mut self, io: &Io<'_>) -> Result<(), Error> {
        self.set_time(io);
        self.attach_endpoint();
        match self.config.software(self.me).setup.as_ref().filter(|_| !self.host.is_set_up.get()) {
            Some(setup) => self.host.machine.borrow_mut().spawn(&self.config.command(setup, self.me)),
            None => self.start(),
        }
    }

    pub(crate) fn set_time(&mut self, io: &Io<'_>) {
        let head_start = self.host.head_start.get();
        self.now = head_start.apply(io.monotonic);
        let offset = Span::secs(self.config.program.start_date.unix_seconds() - CLOCK_START_SECONDS);
        let wall = (self.now + offset).as_nanos().saturating_add_signed(io.clock_step);
        self.host.wall_offset.set(wall.wrapping_sub(self.now.as_nanos()));
        self.host.machine.borrow_mut().set_time(self.now, Span::nanos(wall));
        self.cluster.peers.borrow_mut().set_clock_step(self.me, io.clock_step);
    }

    /// Appends a line to the program's standard input.
    pub(crate) fn write_line(&mut self, line: &str) {
        let bytes = [line.as_bytes(), b"\n"].concat();
        match &mut self.setup_input {
            Some(waiting) => waiting.extend(bytes),
            None => self.host.machine.borrow_mut().write_stdin(&bytes),
        }
    }

    /// Kills the program and starts it again. The machine keeps running.
    pub(crate) fn restart(&mut self, io: &mut Io<'_>) {
        let killed = self.host.machine.borrow_mut().kill_all();
        if let Err(error) = killed.and_then(|()| self.start()) {
            self.abort(&error.to_string(), io);
        }
    }

    /// Returns whether the program has started, after any setup command.
    pub(crate) fn is_set_up(&self) -> bool {
        self.setup_input.is_none()
    }

    /// Applies a fault that acts on processes. A setup command is not interrupted.
    pub(crate) fn control(&mut self, control: &Control, io: &mut Io<'_>) -> Result<(), Error> {
        self.set_time(io);
        io.actions.push(Action::WakeAfter(Span::ZERO));
        self.perform_fault_tasks(io)?;
        if let Control::Exec(wanted) = control {
            let program = Arc::clone(&self.config.program);
            let found = program.commands.iter().find(|(name, _)| name == wanted);
            let (name, command) = found.expect("the loader has checked the name");
            return self.start_job(name, command, io);
        }
        match *control {
            Control::AddMember(member) => return self.start_member_command(member, true, io),
            Control::RemoveMember(member) => return self.start_member_command(member, false, io),
            Control::SkipDependencies => {
                self.skips_dependencies = true;
                return Ok(());
            }
            Control::RunAfter => {
                self.start_after(io);
                return Ok(());
            }
            _ => {}
        }
        if *control == Control::Healed {
            // A suite's faults outlast the heal.
            self.cluster.faults.borrow_mut().requests.is_closed = self.config.program.suite().is_none();
            self.checking = Checking::Periodically;
            self.healed_at = Some(self.now);
            self.probes.reset(self.now);
            if self.activity == Activity::AwaitsHeal {
                self.starts.restart_at = Some(self.now);
            }
            self.health.iter_mut().for_each(|health| health.reset(self.now));
            return Ok(());
        }
        self.tests.excuse();
        self.is_stopped = *control != Control::Restart;
        match control {
            _ if !self.is_set_up() => Ok(()),
            Control::Terminate => self.terminate(),
            _ => self.kill().and_then(|()| self.start()),
        }
    }

    /// Starts a command beside the program. Its end is an [`Action::JobEnded`].
    pub(crate) fn start_job(&mut self, name: &'static str, command: &CommandLine, io: &Io<'_>) -> Result<(), Error> {
        self.set_time(io);
        let job = self.host.machine.borrow_mut().spawn_job(&self.config.command(command, self.me))?;
        self.jobs.push((job, name, Log::new(&[])));
        Ok(())
    }

    /// Returns the name and the log of the oldest running job.
    pub(crate) fn oldest_job(&self) -> Option<(&'static str, &Log)> {
        self.jobs.first().map(|(_, name, log)| (*name, log))
    }

    fn on_job_line(&mut self, job: Job, line: &str, io: &mut Io<'_>) {
        if let Some((_, name, log)) = self.jobs.iter_mut().find(|(known, ..)| *known == job) {
            log.add(line, &[], &|| 0);
            io.actions.push(Action::Log(printable(&format!("[{name}] {line}"))));
        } else if let Some(log) = self.health.as_mut().and_then(|health| health.log_of(job)) {
            log.add(line, &[], &|| 0);
        }
    }

    fn on_job_exit(&mut self, job: Job, status: ExitStatus, io: &mut Io<'_>) {
        self.health.iter_mut().for_each(|health| health.on_job_exit(job, status, self.now, io));
        for (_, name, log) in Vec::from_iter(self.jobs.extract_if(.., |(known, ..)| *known == job)) {
            let ending = format!("the command `{name}` {status}");
            let failure = (status != ExitStatus::Code(0)).then(|| log.after(&ending));
            io.actions.push(Action::Log(format!("({ending})")));
            if let Some(end) = self.member_command_end(job, failure.as_ref()) {
                return io.actions.push(end);
            }
            let is_hook = name == POST_START && self.config.program.commands.iter().all(|(known, _)| *known != name);
            io.actions.extend((failure.is_some() || !is_hook).then_some(Action::JobEnded { name, failure }));
        }
    }

    /// Ends the run without a verdict.
    pub(crate) fn abort(&self, why: &str, io: &mut Io<'_>) {
        io.actions.push(Action::Abort(why.to_owned()));
    }

    /// Ends the run because a client program has written a line that is no response.
    pub(crate) fn reject_output(&self, line: &str, io: &mut Io<'_>) {
        let line = printable(line);
        self.abort(&format!("the client wrote `{line}`, which is no response to an operation; log to stderr"), io);
    }
}

//! A machine and its disk, which outlive the crashes of its node.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};
use std::sync::{Mutex, PoisonError};

use shaketable_core::output::terminal::tell;
use shaketable_guest::{Error, Machine};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::{Instant, Ppm};
use shaketable_sim::faults::hosted::Preemption;
use shaketable_sim::faults::{DiskAfterCrash, DiskTrouble};
use shaketable_sim::node::hosted::{DiskCounts, Outages, PowerLoss, RunEnd, Storage, Unfinished};
use shaketable_sim::result::remark::Remark;

use super::config::Config;
use super::faults::Faults;
use super::overtime::Overtime;
use super::peers::Peers;
use super::resumption::Resumption;
use crate::spec::text::printable;

/// The most files that a command warns about. Their names may differ in each run.
const MAX_UNREACHED: usize = 3;

/// Says once that the durability of a file is not tested.
fn warn_unreached(file: &str) {
    static TOLD: Mutex<Vec<String>> = Mutex::new(Vec::new());
    let mut told = TOLD.lock().unwrap_or_else(PoisonError::into_inner);
    if told.len() < MAX_UNREACHED && told.iter().all(|known| known != file) {
        told.push(file.to_owned());
        let warning = format!("warning: a power loss cannot undo changes to {}\n", printable(file));
        shaketable_guest::unrestricted(&mut || tell(&warning));
    }
}

/// How far a machine's clocks are ahead of its node's, in nanoseconds.
#[derive(Clone, Copy, Default)]
pub(crate) struct HeadStart(i64);

impl HeadStart {
    pub(crate) fn between(node: Instant, machine: Instant) -> HeadStart {
        HeadStart(machine.as_nanos().wrapping_sub(node.as_nanos()) as i64)
    }

    pub(crate) fn apply(self, node: Instant) -> Instant {
        Instant::nanos(node.as_nanos().saturating_add_signed(self.0))
    }
}

/// The machines of a run.
pub(super) type Hosts = Rc<RefCell<BTreeMap<NodeId, Weak<Host>>>>;

pub(crate) struct Host {
    pub(crate) node: NodeId,
    pub(crate) config: Config,
    /// How far its wall clock is ahead of its monotonic clock, in wrapping nanoseconds.
    pub(super) wall_offset: Cell<u64>,
    others: RefCell<Hosts>,
    pub(crate) machine: RefCell<Box<dyn Machine>>,
    faults: RefCell<Vec<DiskTrouble>>,
    /// Whether the data directory is set up. Until then, the disk has no faults.
    pub(crate) is_set_up: Cell<bool>,
    /// Whether the program is a service that has exited with code 0. It never runs again.
    pub(crate) has_completed: Cell<bool>,
    pub(crate) overtime: RefCell<Overtime>,
    peers: Rc<RefCell<Peers>>,
    traffic: Rc<RefCell<Faults>>,
    /// The observations at the last check of whether the run can end.
    pub(super) remarks: RefCell<Vec<Remark>>,
    /// The damage that shows at the next boot.
    latent: RefCell<Vec<(Ppm, bool)>>,
    pub(super) is_corrupted: Cell<bool>,
    /// Whether a fault pauses its processes, but not its kernel.
    pub(super) is_frozen: Cell<bool>,
    /// Makes the clocks continue from the end of the start-up.
    pub(crate) head_start: Cell<HeadStart>,
    /// The largest factor by which its system calls were slowed.
    pub(super) slowdown: Cell<u32>,
    preemption: RefCell<Option<Preemption>>,
    /// The preemptions that the simulator has not counted yet.
    pub(super) stalls: Cell<u64>,
}

impl Host {
    pub(crate) fn new(
        machine: Box<dyn Machine>,
        (node, config): (NodeId, &Config),
        head_start: HeadStart,
        (peers, traffic): (Rc<RefCell<Peers>>, Rc<RefCell<Faults>>),
    ) -> Host {
        let (faults, is_set_up, latent, is_corrupted) = Default::default();
        Host {
            node,
            config: config.clone(),
            wall_offset: Cell::new(0),
            others: RefCell::default(),
            machine: RefCell::new(machine),
            peers,
            traffic,
            remarks: RefCell::default(),
            faults,
            is_set_up,
            latent,
            is_corrupted,
            is_frozen: Cell::new(false),
            head_start: Cell::new(head_start),
            slowdown: Cell::new(1),
            preemption: RefCell::default(),
            stalls: Cell::new(0),
            has_completed: Cell::new(false),
            overtime: RefCell::new(Overtime::new(config, node)),
        }
    }

    pub(crate) fn register(self: &Rc<Host>, hosts: &Hosts) {
        hosts.borrow_mut().insert(self.node, Rc::downgrade(self));
        self.others.replace(Rc::clone(hosts));
    }

    /// Returns the nodes that must run because of the sockets that this one shares with them.
    pub(super) fn neighbors_to_wake(&self) -> Result<Vec<NodeId>, Error> {
        let mut nodes = Vec::new();
        if !self.machine.borrow().has_neighbors() {
            return Ok(nodes);
        }
        for (node, other) in self.others.borrow().borrow().iter() {
            let Some(other) = other.upgrade().filter(|other| !std::ptr::eq(&**other, self)) else { continue };
            let mut machine = other.machine.borrow_mut();
            if machine.has_neighbors() && machine.poll_neighbors()? {
                nodes.push(*node);
            }
        }
        Ok(nodes)
    }

    /// Ends the setup, if this is the first call: its files become durable.
    pub(super) fn finish_setup(&self) -> Result<(), Error> {
        let mut machine = self.machine.borrow_mut();
        machine.set_disk_faults(&self.faults.borrow());
        if self.is_set_up.replace(true) { Ok(()) } else { machine.kill_all().and_then(|()| machine.persist()) }
    }

    /// Applies the latent damage. Returns a description of each.
    pub(super) fn reveal_damage(&self) -> Result<Vec<String>, Error> {
        let apply = |(place, misdirected)| self.machine.borrow_mut().corrupt(place, misdirected).transpose();
        let damage = self.latent.take().into_iter().filter_map(apply).collect::<Result<Vec<_>, _>>()?;
        self.is_corrupted.set(self.is_corrupted.get() || !damage.is_empty());
        Ok(damage)
    }
}

impl Storage for Host {
    fn set_faults(&self, faults: &[DiskTrouble]) {
        self.faults.replace(faults.to_vec());
        if self.is_set_up.get() {
            self.machine.borrow_mut().set_disk_faults(faults);
        }
    }

    fn set_frozen(&self, is_frozen: bool) {
        self.is_frozen.set(is_frozen);
    }

    fn set_preemption(&self, how: Option<&Preemption>) -> u64 {
        if self.preemption.replace(how.cloned()).as_ref() != how {
            self.machine.borrow_mut().set_preemption(how);
        }
        self.stalls.take()
    }

    fn take_counts(&self) -> DiskCounts {
        self.machine.borrow_mut().take_disk_counts()
    }

    fn lose_power(&self, keep: DiskAfterCrash, now: Instant) -> Result<PowerLoss, String> {
        if !self.is_set_up.get() {
            return Ok(PowerLoss::default());
        }
        let loss = self
            .machine
            .borrow_mut()
            .lose_power(keep, self.head_start.get().apply(now))
            .map_err(|error| error.to_string())?;
        loss.unreached.as_deref().into_iter().for_each(warn_unreached);
        Ok(PowerLoss { operations: loss.operations.iter().map(|line| printable(line)).collect(), ..loss })
    }

    fn set_outages(&self, outages: Outages) {
        self.peers.borrow_mut().set_outages(outages);
    }

    fn disconnect(&self) -> Result<Vec<NodeId>, String> {
        self.peers.borrow_mut().set_attached(self.node, false);
        let left = self.machine.borrow_mut().leave_neighbors();
        left.and_then(|()| self.neighbors_to_wake()).map_err(|error| error.to_string())
    }

    fn has_completed(&self) -> bool {
        self.has_completed.get()
    }

    fn unfinished(&self, end: RunEnd) -> Option<Unfinished> {
        let (peers, responses) = (&*self.peers.borrow(), &self.traffic.borrow().responses);
        let resumption = Resumption { server: self.node, config: &self.config, peers, responses, end };
        let end = RunEnd { now: self.head_start.get().apply(end.now), ..end };
        let mut overtime = self.overtime.borrow_mut();
        if self.has_completed.get() {
            return None;
        }
        // A server need not recover from corrupted data.
        if self.is_corrupted.get() {
            return overtime.check(end);
        }
        self.remarks.replace(resumption.remarks());
        overtime.check(end).or_else(|| overtime.check_ports(end)).or_else(|| resumption.check())
    }

    fn reseed(&self, rng: Stream) {
        self.machine.borrow_mut().branch(rng);
    }

    fn slowdown(&self) -> u32 {
        self.slowdown.get()
    }

    fn corrupt(&self, place: Ppm, misdirected: bool) {
        self.latent.borrow_mut().push((place, misdirected));
    }
}

//! The fault `preempt`: stalls threads at the sites that `breakpoints` has armed.

use nix::unistd::Pid;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::faults::hosted::Preemption;

use super::breakpoints::Hit;
use crate::linux::breakpoints::Code;
use crate::linux::breakpoints::module::Module;
use crate::linux::breakpoints::sites::{Fault, Sites};
use crate::linux::kernel::Kernel;
use crate::linux::x86_64::voidstar::COUNTDOWN_ADDRESS;
use crate::model::abi::{MILLISECOND, Nanos};
use crate::model::scheduler::{Tid, Until};
use crate::{Error, Output};

/// Half of the rearmed sites are among this many that were hit last.
const RECENT: usize = 32;

/// A stalled thread checks this often whether the fault has ended.
const STALL_STEP: Nanos = 10 * MILLISECOND;

/// The greatest distance between two traps of `libvoidstar.so` grows by this many edges each time.
const EDGE_STEP: u64 = 64;

/// The most such traps between two system calls. A spin loop cannot be detected until they end.
const MAX_EDGE_TRAPS: u64 = 256;

impl Kernel {
    pub(in crate::linux) fn change_preemption(&mut self, how: Option<&Preemption>) {
        let stream = |how: &Preemption| Seed(how.seed).stream(self.config.address);
        self.breakpoints.fault = how.map(|how| Fault { rng: stream(how), how: how.clone(), edge_traps: 0 });
        for process in self.processes.values_mut() {
            (process.code.sites, process.code.stalls) = Default::default();
        }
    }

    /// A single thread has nothing to race with.
    pub(in crate::linux) fn is_preempting(&self) -> bool {
        self.breakpoints.fault.is_some() && self.threads.len() > 1
    }

    /// Returns the fault, the code of a thread, and the thread's id on the host.
    fn under_fault(&mut self, tid: Tid) -> Option<(&mut Fault, &mut Code, Pid)> {
        let (fault, thread) = (self.breakpoints.fault.as_mut()?, self.threads.get(&tid)?);
        Some((fault, &mut self.processes.get_mut(&thread.process)?.code, thread.tracee.tid))
    }

    pub(in crate::linux) fn watch_functions(&mut self, tid: Tid) -> Result<(), Error> {
        let is_active = self.is_preempting();
        let Some((_, code, host)) = self.under_fault(tid).filter(|_| is_active) else { return Ok(()) };
        let is_new = |module: &Module, sites: &Sites| {
            !sites.watched.contains(&module.range.start) && !module.file_name().starts_with("ld-linux")
        };
        if code.modules.values().any(|module| is_new(module, &code.sites)) {
            // A library may have been unloaded since the last scan.
            code.is_scanned = false;
            code.scan(host)?;
            for module in code.modules.values() {
                if is_new(module, &code.sites) {
                    module.plant_entries(host, |_| true)?;
                    code.sites.watched.insert(module.range.start);
                }
            }
        }
        Ok(())
    }

    /// Arms the sites for a thread's turn.
    pub(in crate::linux) fn arm_sites(&mut self, tid: Tid) -> Result<(), Error> {
        if !self.is_preempting() {
            return Ok(());
        }
        self.plant_breakpoints(tid)?;
        self.start_countdown(tid);
        let next = self.threads[&tid].tracee.position();
        let Some((Fault { rng, .. }, code, host)) = self.under_fault(tid) else { return Ok(()) };
        let count = code.sites.spent.len();
        if count == 0 {
            return Ok(());
        }
        let among = if rng.below(2) == 0 { count.min(RECENT) } else { count };
        let index = count - 1 - rng.below(among as u64) as usize;
        let site = code.sites.spent[index];
        if site != next {
            code.sites.spent.remove(index);
            code.arm(host, site)?;
        }
        code.explore(host, site, rng)
    }

    /// Sets the number of edges after which `libvoidstar.so` traps.
    fn start_countdown(&mut self, tid: Tid) {
        let Some(fault) = self.breakpoints.fault.as_mut() else { return };
        if self.config.container.has_voidstar && fault.how.only.is_none() && fault.edge_traps < MAX_EDGE_TRAPS {
            let edges = 1 + fault.rng.below(EDGE_STEP * (fault.edge_traps + 1));
            // This fails only if the program has unmapped the clock.
            let _ = self.threads[&tid].tracee.memory().write(COUNTDOWN_ADDRESS, &edges.to_le_bytes());
        }
    }

    /// Handles a breakpoint that has just been removed.
    pub(in crate::linux) fn preempt_at(&mut self, tid: Tid, address: u64) -> Result<Hit, Error> {
        let Some((fault, code, host)) = self.under_fault(tid) else { return Ok(Hit::Continue) };
        if code.sites.armed.remove(&address) {
            code.sites.spent.push(address);
            return Ok(self.draw_stall(tid, address));
        }
        let is_entry = code.watched_function(address).is_some_and(|(module, index)| module.entry(index) == address);
        if is_entry && code.enter(host, address, fault)? {
            // The caller may be a loop that began before the fault.
            let caller = self.threads[&tid].tracee.call_site();
            if let Some((fault, code, host)) = self.under_fault(tid) {
                code.enter(host, caller, fault)?;
            }
        }
        Ok(Hit::Continue)
    }

    /// Handles a trap of `libvoidstar.so`.
    pub(in crate::linux) fn preempt_at_edge(&mut self, tid: Tid) -> Hit {
        let Some(fault) = self.breakpoints.fault.as_mut().filter(|fault| fault.how.only.is_none()) else {
            return Hit::Continue;
        };
        fault.edge_traps += 1;
        self.start_countdown(tid);
        self.draw_stall(tid, self.threads[&tid].tracee.call_site())
    }

    fn draw_stall(&mut self, tid: Tid, address: u64) -> Hit {
        let (now, is_active) = (self.time.now, self.is_preempting());
        let Some((Fault { how, rng, .. }, code, _)) = self.under_fault(tid) else {
            return Hit::Continue;
        };
        if !is_active || !rng.chance(how.rate) {
            return Hit::Continue;
        }
        let micros = how.by.sample(rng).as_nanos().div_ceil(1000).max(1);
        let place = code.module(address).map_or_else(|| "in generated code".to_owned(), |one| one.describe(address));
        let end = now.saturating_add(micros.saturating_mul(1000));
        let process = self.describe_process(self.threads[&tid].process);
        self.outputs.push(Output::Preempted(format!("thread {tid} of {process} for {micros}us {place}")));
        self.stall(tid, end);
        Hit::Stalled
    }

    fn stall(&mut self, tid: Tid, end: Nanos) {
        self.process(self.threads[&tid].process).code.stalls.insert(tid, end);
        self.scheduler.block(tid, Until::Woken, Some(self.time.after((end - self.time.now).min(STALL_STEP))));
    }

    /// Blocks a thread again if its stall has not ended, and returns whether. A signal ends it.
    pub(in crate::linux) fn continue_stall(&mut self, tid: Tid) -> Result<bool, Error> {
        let Some(end) = self.under_fault(tid).and_then(|(_, code, _)| code.stalls.remove(&tid)) else {
            return Ok(false);
        };
        let continues = end > self.time.now && !self.has_signal(tid, None)?;
        if continues {
            self.stall(tid, end);
        }
        Ok(continues)
    }
}

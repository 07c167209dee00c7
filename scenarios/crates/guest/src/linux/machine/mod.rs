//! A [`Kernel`] as a [`Machine`].

mod attach;
mod container;
mod launch;

use std::path::{Path, PathBuf};
use std::rc::Weak;

use shaketable_sim::base::rng::{Seed, Stream};
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::faults::hosted::Preemption;
use shaketable_sim::faults::{DiskAfterCrash, DiskTrouble};
use shaketable_sim::node::hosted::{DiskCounts, PowerLoss};

use crate::linux::kernel::{Kernel, NO_PROCESS, new_network};
use crate::linux::tracing::identity;
use crate::linux::tracing::signals::LAST_SIGNAL;
use crate::model::file::{File, Kind};
use crate::model::scheduler::Scheduler;
use crate::network::Addressing;
use crate::{Attached, Command, DATA, Error, Job, Machine, Output, Packet, Tracking, Waits, WindowSize};

impl Machine for Kernel {
    fn write_file(&mut self, path: &str, content: &[u8]) -> Result<(), Error> {
        let written = self.sandbox.write(&format!("{DATA}/{path}"), content);
        written.map_err(|error| Error(format!("cannot write {DATA}/{path}: {error}")))
    }

    fn persist(&mut self) -> Result<(), Error> {
        Ok(self.data.persist()?)
    }

    fn sync(&mut self) -> Result<(), Error> {
        self.data.scan_mapped(None)?;
        let until = self.data.disk.sequence();
        self.data.disk.sync(&crate::model::disk::Target::ALL, until);
        Ok(())
    }

    fn set_disk_faults(&mut self, faults: &[DiskTrouble]) {
        self.data.faults = faults.to_vec();
        self.data.is_exhausted &= faults.contains(&DiskTrouble::Full);
    }

    fn set_preemption(&mut self, how: Option<&Preemption>) {
        self.change_preemption(how);
    }

    fn force_handoffs(&mut self, count: u32, stall: Span) {
        self.scheduler.force_handoffs(count, stall.as_nanos());
    }

    fn take_disk_counts(&mut self) -> DiskCounts {
        std::mem::take(&mut self.data.counts)
    }

    fn has_disk_error(&self) -> bool {
        self.data.has_failed
    }

    fn lose_power(&mut self, keep: DiskAfterCrash, now: Instant) -> Result<PowerLoss, Error> {
        self.kill_all()?;
        self.data.scan_mapped(None)?;
        self.data.advance(self.time.now.max(now.as_nanos()))?;
        // Nothing but the fault decides, so that a saved case loses the same operations.
        let mut rng = Seed(self.config.address.to_bits().into()).stream(format_args!("{keep:?}"));
        let (loss, replaced) = self.data.drop_unsynced(&self.root, keep, &mut rng)?;
        replaced.iter().for_each(|files| self.copy_metadata(files));
        if loss.count > 0 {
            self.restore_data()?;
        }
        Ok(loss)
    }

    fn corrupt(&mut self, place: Ppm, misdirected: bool) -> Result<Option<String>, Error> {
        self.data.persist()?;
        let damage = self.data.damage_sector(&self.root, place, self.config.corrupts_by_file, misdirected)?;
        self.restore_data().map(|()| damage)
    }

    fn export(&self, to: &Path) -> Result<(), Error> {
        self.data.export(to).map_err(|error| Error(format!("cannot write {}: {error}", to.display())))
    }

    fn host_path(&self, path: &Path) -> PathBuf {
        self.sandbox.host_path(path)
    }

    fn executables(&self, directory: &str) -> Vec<String> {
        self.sandbox.executables(Path::new(directory))
    }

    fn is_server(&self) -> bool {
        self.network.is_server()
    }

    fn listeners(&self) -> Result<Vec<std::net::SocketAddr>, Error> {
        Ok(self.network.listeners())
    }

    fn has_unflushed_records(&self) -> bool {
        self.records.borrow().is_unflushed()
    }

    fn detach(&mut self) -> Result<Vec<crate::Process>, Error> {
        self.detach_all()
    }

    fn waits(&self) -> Result<Waits, Error> {
        Ok(self.list_waits())
    }

    fn attach(&mut self, command: &Command, terminal: Option<WindowSize>) -> Result<Attached, Error> {
        self.attach_job(command, terminal)
    }

    fn attend(&mut self, attached: &Attached) -> Result<bool, Error> {
        self.signal_foreground(attached)?;
        Ok(self.awaits_input(attached))
    }

    fn kill_all(&mut self) -> Result<(), Error> {
        self.main = NO_PROCESS;
        while let Some((&pid, _)) = self.processes.last_key_value() {
            self.kill_process(pid)?;
        }
        Ok(())
    }

    fn reboot(&mut self, rng: Stream) -> Result<(), Error> {
        self.kill_all()?;
        self.close_shared_sockets()?;
        let shared = self.sockets.shared.take();
        self.rng = rng;
        self.network = new_network(&self.config, &mut self.rng);
        self.time.reboot();
        (self.output_bytes, self.data.has_failed) = (0, false);
        self.hide_host_process()?;
        (self.sockets, self.procfs, self.ipc) = Default::default();
        shared.iter().for_each(|shared| self.share_sockets(shared));
        self.outputs.clear();
        self.sandbox.reboot();
        self.root.empty_temporary_directories()
    }

    fn reseed(&mut self, rng: Stream) {
        self.data.disk.end_startup();
        self.branch(rng);
    }

    fn branch(&mut self, rng: Stream) {
        self.rng = rng;
        // Test commands have entropy of their own.
        for entropy in self.processes.values_mut().filter_map(|process| process.entropy.as_mut()) {
            *entropy = Seed(self.rng.next()).stream("command");
        }
    }

    fn set_tracking(&mut self, tracking: Tracking) {
        self.tracking = tracking;
    }

    fn spawn(&mut self, command: &Command) -> Result<(), Error> {
        self.renew_container()?;
        (self.main, self.console) = self.start_program(command)?;
        Ok(())
    }

    fn spawn_job(&mut self, command: &Command) -> Result<Job, Error> {
        self.start_job(command, None)
    }

    fn spawn_seeded_job(&mut self, command: &Command, entropy: Stream) -> Result<Job, Error> {
        self.start_job(command, Some(entropy))
    }

    fn kill_job(&mut self, job: Job) -> Result<(), Error> {
        self.disown(job);
        self.processes_of(job).into_iter().rev().try_for_each(|pid| self.kill_process(pid))
    }

    fn kill_child(&mut self, seed: u64) -> Result<Option<String>, Error> {
        let children = self.processes.iter().filter(|(pid, process)| **pid != self.main && process.job.is_none());
        let children: Vec<_> = children.map(|(&pid, _)| pid).collect();
        let Some(index) = seed.checked_rem(children.len() as u64) else { return Ok(None) };
        let victim = children[index as usize];
        let description = self.describe_process(victim);
        self.kill_process(victim)?;
        Ok(Some(description))
    }

    fn set_addressing(&mut self, addressing: &Addressing) {
        let old = self.config.clone();
        self.config.address = addressing.address;
        self.config.hosts.clone_from(&addressing.hosts);
        self.config.network.hosts_file = Some(addressing.hosts_file.clone());
        self.network.set_addressing(addressing);
        self.proc_entries.take();
        // A program may have removed the file, or made it read-only.
        let _ = self.sandbox.update_hosts_file(&old, &self.config);
    }

    fn signal(&mut self, signal: i32) -> Result<(), Error> {
        match signal {
            nix::libc::SIGKILL => self.kill_process(self.main),
            1..=LAST_SIGNAL => self.raise(self.main, None, signal),
            _ => Err(Error(format!("there is no signal {signal}"))),
        }
    }

    fn set_time(&mut self, monotonic: Instant, since_unix_epoch: Span) {
        self.outside = monotonic.as_nanos();
        self.time.now = self.time.now.max(self.outside);
        self.set_wall_offset(since_unix_epoch.as_nanos().wrapping_sub(self.outside));
    }

    fn receive(&mut self, packet: Packet) {
        self.network.receive(packet, self.time.now);
    }

    fn has_neighbors(&self) -> bool {
        self.uses_shared_sockets()
    }

    fn local_servers(&self) -> Vec<usize> {
        self.servers_of_shared_sockets()
    }

    fn poll_neighbors(&mut self) -> Result<bool, Error> {
        self.poll_shared_sockets()
    }

    fn leave_neighbors(&mut self) -> Result<(), Error> {
        self.close_shared_sockets()
    }

    fn write_stdin(&mut self, bytes: &[u8]) {
        let _ = self.console.stdin.write(bytes); // The program may have closed it.
    }

    fn run(&mut self) -> Result<Vec<Output>, Error> {
        crate::cancellation::check()?;
        self.run_slice()?;
        self.outputs.extend(self.breakpoints.entries.take_new().map(Output::Entered));
        // These come first, because they may explain an exit.
        self.outputs.splice(..0, self.network.take_failed_lookups().into_iter().map(Output::LookupFailed));
        self.data.publish_processes(self.threads.values().map(|one| (one.process, one.tracee.tid)));
        Ok(std::mem::take(&mut self.outputs))
    }

    fn run_network(&mut self) -> Result<(Vec<Packet>, Option<Instant>), Error> {
        crate::cancellation::check()?;
        let mut packets = Vec::new();
        self.network.transmit(self.time.now, &mut |packet| packets.push(packet));
        Ok((packets, self.network.deadline().map(|at| Instant::nanos(at.max(self.time.now)))))
    }

    fn next_wakeup(&self) -> Option<Instant> {
        let of_file = |file: &Weak<File>| match &file.upgrade()?.kind {
            Kind::Timer(timer) => timer.borrow().next,
            _ => None,
        };
        let left = self.timers.iter().filter_map(of_file).map(|deadline| self.time.until(deadline));
        let left = left.chain(self.signal_timers.next_expiry(self.time));
        let timers = left.map(|left| self.time.now.saturating_add(left)).chain(self.data.next_completion());
        let earliest = timers
            .chain(self.rings.next_wakeup())
            .chain(self.network.deadline())
            .chain(self.scheduler.next_wakeup(self.time))
            .min()?;
        Some(Instant::nanos(earliest.max(self.time.now)))
    }
}

impl Kernel {
    /// Has the effect that dropping it has on other machines. Only a restore can follow.
    pub(in crate::linux) fn shut_down(&mut self) {
        self.discard_processes();
        self.scheduler = Scheduler::new(self.config.timer_slack.as_nanos());
        self.network = new_network(&self.config, &mut self.rng);
        (self.sockets, self.data.contexts) = Default::default();
    }
}

impl Drop for Kernel {
    /// `init` cannot exit until the supervisor has reaped every other thread.
    fn drop(&mut self) {
        self.discard_processes();
        identity::forget(&self.root.devices);
    }
}

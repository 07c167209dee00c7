//! Syncs. Each covers the changes before its start, and takes effect at its end.

use std::fs::Metadata;
use std::io;

use nix::libc;
use shaketable_sim::faults::DiskTrouble;
use shaketable_sim::result::CrashSite;
use syscalls::Sysno;

use crate::Point;
use crate::linux::calls::sites::Step;
use crate::linux::data_directory::PendingSync;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Fd, OK, OnSignal, Outcome, Reply};
use crate::model::abi::{EIO, Errno, Nanos};
use crate::model::disk::{Target, WHOLE_FILE};
use crate::model::scheduler::Until;

const WAIT: Reply = Ok(Outcome::Block(Until::Woken, OnSignal::Wait));

impl Kernel {
    pub(in crate::linux::calls) fn fsync(&mut self, call: &mut Call, fd: Fd, data_only: bool) -> Reply {
        if call.sync.is_some() {
            return self.finish_sync(call);
        }
        match self.data_file(call, fd).filter(|file| file.is_file() || file.is_dir()) {
            Some(file) => {
                let target = self.sync_target(call, fd, &file, data_only)?;
                self.wait_for_sync(call, vec![target], 0)
            }
            None => self.forward(call).and(OK),
        }
    }

    pub(super) fn sync_target(&mut self, call: &Call, fd: Fd, file: &Metadata, data_only: bool) -> io::Result<Target> {
        // On ext4, a sync of any directory commits the journal, so the model must know its type.
        if file.is_dir() {
            self.file_to_change(call, fd)?;
        }
        Ok(Target::file(self.data.id(file), data_only, WHOLE_FILE))
    }

    /// Syncs the file system of a descriptor, or all of them.
    pub(in crate::linux::calls) fn syncfs(&mut self, call: &mut Call, fd: Option<Fd>) -> Reply {
        if call.sync.is_some() {
            return self.finish_sync(call);
        } else if let Some(fd) = fd.filter(|&fd| self.data_file(call, fd).is_none()) {
            return self.check_open(call, fd).and(OK);
        }
        self.data.claim_all();
        let reply = self.wait_for_sync(call, vec![Target::ALL], 0);
        call.sync.iter_mut().for_each(|sync| sync.can_fail = fd.is_some());
        reply
    }

    pub(in crate::linux::calls) fn sync_file_range(
        &mut self,
        call: &Call,
        fd: Fd,
        offset: u64,
        len: u64,
        flags: u32,
    ) -> Reply {
        let known = libc::SYNC_FILE_RANGE_WAIT_BEFORE | libc::SYNC_FILE_RANGE_WRITE | libc::SYNC_FILE_RANGE_WAIT_AFTER;
        // Without these flags, the host's kernel only checks the arguments.
        self.execute(call, Sysno::sync_file_range, &[fd as u64, offset, len, (flags & !known).into()])?;
        if let Some(file) = self.data_file(call, fd).filter(|_| flags & libc::SYNC_FILE_RANGE_WRITE != 0) {
            let id = self.data.id(&file);
            self.data.scan_mapped(Some(id))?;
            self.data.disk.start_writeback(id, offset..if len == 0 { u64::MAX } else { offset + len });
        }
        OK
    }

    /// Blocks a call for a sync. Its handler must call [`Kernel::finish_sync`] when it is retried.
    pub(in crate::linux::calls) fn wait_for_sync(
        &mut self,
        call: &mut Call,
        targets: Vec<Target>,
        result: i64,
    ) -> Reply {
        let (sync, latency) = self.begin_sync(targets, result)?;
        (call.sync, call.deadline) = (Some(sync), Some(self.time.after(latency)));
        WAIT
    }

    pub(in crate::linux::calls) fn finish_sync(&mut self, call: &Call) -> Reply {
        match &call.sync {
            Some(sync) if self.has_expired(call) => Ok(Outcome::Return(self.end_sync(sync)?)),
            _ => WAIT,
        }
    }

    /// Starts a sync, and returns it with its latency.
    pub(super) fn begin_sync(&mut self, targets: Vec<Target>, result: i64) -> io::Result<(PendingSync, Nanos)> {
        targets.iter().try_for_each(|target| self.data.scan_mapped(target.id()))?;
        let mut latency = self.config.sync_latency.sample(&mut self.rng);
        for fault in &self.data.faults {
            if let DiskTrouble::Slow(delay) = fault {
                latency = latency + delay.sample(&mut self.rng);
                self.data.counts.slowed += 1;
            }
        }
        self.reach(Point::BeforeSync);
        targets.iter().for_each(|target| self.reach_file_site(Step::CHANGE, CrashSite::SYNC_START, target.id()));
        Ok((PendingSync { targets, until: self.data.disk.sequence(), can_fail: true, result }, latency.as_nanos()))
    }

    pub(super) fn end_sync(&mut self, sync: &PendingSync) -> Result<i64, Errno> {
        self.reach(Point::AfterSync);
        let (data, targets) = (&mut self.data, sync.targets.iter());
        if sync.can_fail && data.faults.contains(&DiskTrouble::FailSync) {
            targets.for_each(|target| data.disk.fail_sync(target, sync.until));
            (data.counts.failed, data.has_failed) = (data.counts.failed + 1, true);
            return Err(EIO);
        } else if data.faults.contains(&DiskTrouble::IgnoreSync) {
            targets.for_each(|target| data.disk.ignore_sync(target.id(), sync.until));
            data.counts.ignored += 1;
        } else {
            targets.for_each(|target| data.disk.sync(target, sync.until));
        }
        data.counts.syncs += 1;
        sync.targets.iter().for_each(|target| self.reach_file_site(Step::SYNC, CrashSite::SYNC, target.id()));
        Ok(sync.result)
    }
}

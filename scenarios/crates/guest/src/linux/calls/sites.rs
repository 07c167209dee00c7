//! Reports crash sites, if the machine tracks them.

use shaketable_sim::faults::DiskTrouble;
use shaketable_sim::result::{CrashSite, SiteKind};

use crate::Output;
use crate::linux::kernel::Kernel;
use crate::model::disk::{Id, name_pattern};

/// The facts about a file operation that select its faults. See [`CrashSite`].
#[derive(Clone, Copy)]
pub(super) struct Step {
    kind: SiteKind,
    error: Option<DiskTrouble>,
    can_tear: bool,
    can_be_short: bool,
}

impl Step {
    /// A change that needs no disk space.
    pub(super) const CHANGE: Step = Step::of(SiteKind::Change);
    pub(super) const GROWTH: Step = Step { error: Some(DiskTrouble::Full), ..Step::CHANGE };
    pub(super) const OVERWRITE: Step = Step { can_tear: true, ..Step::CHANGE };
    pub(super) const APPEND: Step = Step { can_tear: true, ..Step::GROWTH };
    pub(super) const LONG_APPEND: Step = Step { can_be_short: true, ..Step::APPEND };
    pub(super) const RENAME: Step = Step::of(SiteKind::Commit);
    pub(super) const SYNC: Step = Step { error: Some(DiskTrouble::FailSync), ..Step::RENAME };

    const fn of(kind: SiteKind) -> Step {
        Step { kind, error: None, can_tear: false, can_be_short: false }
    }
}

impl Kernel {
    /// Ends the slice, so that a fault can take effect before the next system call.
    fn reach_site(&mut self, Step { kind, error, can_tear, can_be_short }: Step, name: String) {
        let unsynced = self.data.disk.unsynced_operations();
        self.outputs.push(Output::Site(CrashSite { kind, name, can_tear, can_be_short, unsynced, error }));
        self.ends_slice = true;
    }

    /// Reports a completed operation on directory entries.
    pub(super) fn reach_path_site(&mut self, step: Step, operation: &str, paths: &[&str]) {
        if self.tracking.sites && !paths.is_empty() {
            let patterns: Vec<String> = paths.iter().copied().map(name_pattern).collect();
            self.reach_site(step, format!("{operation} {}", patterns.join(" to ")));
        }
    }

    /// Reports a completed operation on a file, or on the whole disk.
    pub(super) fn reach_file_site(&mut self, step: Step, operation: &str, file: Option<Id>) {
        if !self.tracking.sites {
            return;
        }
        // A file without a name does not survive a crash.
        let subject = file.map_or(Some("the disk".to_owned()), |id| self.data.disk.pattern_of(id));
        if let Some(subject) = subject {
            self.reach_site(step, format!("{operation} {subject}"));
        }
    }

    /// Reports a send to another machine, once for each pattern of unsynced files.
    pub(super) fn reach_send_sites(&mut self, is_response: bool) {
        if !self.tracking.sites {
            return;
        }
        let (kind, operation) =
            if is_response { (SiteKind::UnsyncedResponse, "respond") } else { (SiteKind::UnsyncedMessage, "send") };
        let patterns = self.data.disk.unsynced_patterns();
        if patterns.is_empty() && is_response {
            self.reach_site(Step::of(SiteKind::Response), operation.to_owned());
        }
        for pattern in patterns {
            self.reach_site(Step::of(kind), format!("{operation} with unsynced {pattern}"));
        }
    }
}

//! Reports which of the host's files a machine depends on. This needs no further ptrace stop, so
//! every run of a search can afford it.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use syscalls::Sysno;

use super::lookup::{Handle, as_path, host_link};
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Fd};
use crate::{Access, AccessKind, HOST_COMMANDS, Output, SCENARIO};

impl Kernel {
    /// Returns whether a path is in the scenario's directory or in a read-only bind mount.
    pub(super) fn is_in_project(&self, path: &Path) -> bool {
        path.starts_with(SCENARIO)
            || self.config.project_in_place().is_some_and(|project| path.starts_with(project))
            || self.root.binds.iter().any(|bind| path.starts_with(bind))
    }

    fn is_of_host(&self, file: &Handle) -> bool {
        !self.root.devices.contains(&file.metadata.dev()) || self.is_unchanged_in_project(file.key())
    }

    /// Reports an access, unless the machine has made it before.
    pub(in crate::linux) fn report_access(&mut self, kind: AccessKind, path: PathBuf) {
        let access = Access { kind, path };
        if self.files.accesses.insert(access.clone()) {
            self.outputs.push(Output::HostFile(access));
        }
    }

    /// Reports the lookup of a path, and the file that the call is about to open.
    pub(super) fn report_lookup(&mut self, call: &Call, directory: Fd, path: &[u8], opened: Option<&Handle>) {
        if !self.config.observe.files {
            return;
        }
        let opened = opened.filter(|file| file.metadata.is_file() && self.is_of_host(file));
        if let Some(resolved) = opened.and_then(Handle::guest_path) {
            self.report_access(AccessKind::Content, resolved);
        }
        let mut path = as_path(path).to_owned();
        if path.is_relative() {
            path = fs::read_link(host_link(call, directory)).unwrap_or_default().join(path);
        }
        // Outside the project, only the way to a file that is used matters: it may pass a link.
        let is_used = opened.is_some() || call.number == Sysno::execve;
        if is_used || self.is_in_project(&path) || path.starts_with(HOST_COMMANDS) {
            self.report_access(AccessKind::Status, path);
        }
    }

    pub(super) fn report_listing(&mut self, directory: &Handle) {
        if self.config.observe.files
            && let Some(path) = directory.guest_path()
            && (self.is_of_host(directory) || self.is_in_project(&path))
        {
            self.report_access(AccessKind::Listing, path);
        }
    }
}

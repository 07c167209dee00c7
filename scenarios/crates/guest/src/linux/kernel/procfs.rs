//! `/proc` and `/sys`. Their entries are ordinary files, written just before a guest accesses them,
//! and hold nothing that varies between runs.
//!
//! - `tree` defines which entries exist, and `mirror` writes them.
//! - `system`, `network` and `process` generate their content.

mod mirror;
mod network;
mod process;
mod system;
pub(super) mod tree;

use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use self::process::Task;
use self::tree::Node;
use super::Kernel;
use crate::Error;
use crate::linux::sandbox::root::{HOST, HOST_PROCESS, PROC_LINKS};
use crate::linux::sandbox::{self, Arg};
use crate::linux::state::call::{Call, Failure, Fd, Outcome};
use crate::linux::state::credentials::Capability;
use crate::linux::state::tunables::{OpenSetting, Setting};
use crate::linux::tracing::status::position_and_flags;
use crate::model::abi::{EACCES, Errno};
use crate::model::file::{File, Kind};

/// The writable file in [`HOST`] that stands for the setting being opened.
const PLACEHOLDER: &str = "setting";

/// Returns the descriptor that a path such as `/dev/stdout` stands for.
pub(in crate::linux) fn descriptor_of(path: &[u8]) -> Option<i32> {
    match str::from_utf8(path).ok()? {
        "/dev/stdin" => Some(0),
        "/dev/stdout" => Some(1),
        "/dev/stderr" => Some(2),
        path => path.strip_prefix("/dev/fd/").or(path.strip_prefix("/proc/self/fd/"))?.parse().ok(),
    }
}

/// An entry that a path has led to.
struct Found {
    node: Node,
    /// Where the supervisor writes it.
    file: PathBuf,
}

/// Returns the path of a descriptor or of the working directory.
fn path_of(call: &Call, fd: Fd) -> Option<String> {
    let link = if fd == libc::AT_FDCWD { "cwd".to_owned() } else { format!("fd/{fd}") };
    fs::read_link(format!("/proc/{}/{link}", call.memory.0)).ok()?.into_os_string().into_string().ok()
}

impl Kernel {
    /// Writes the entry that a call is about to access, if the path leads to one. `follows` says
    /// whether the call follows a final symbolic link.
    pub(in crate::linux) fn prepare_proc(
        &mut self,
        call: &Call,
        directory: Fd,
        path: &[u8],
        follows: bool,
    ) -> Result<(), Failure> {
        self.claim_path(call, directory, path);
        self.find_entry(call, directory, path, follows).map(drop)
    }

    /// Prepares a path for `open`, and completes the call if the file is in `/proc` or `/sys`.
    pub(in crate::linux) fn open_proc(
        &mut self,
        call: &Call,
        directory: Fd,
        path: &[u8],
        flags: i32,
    ) -> Result<Option<Outcome>, Failure> {
        self.claim_path(call, directory, path);
        let Some(found) = self.find_entry(call, directory, path, flags & libc::O_NOFOLLOW == 0)? else {
            return Ok(None);
        };
        let (writes, mut simulated) = (flags & (libc::O_ACCMODE | libc::O_TRUNC) != 0, None);
        match found.node {
            _ if flags & libc::O_PATH != 0 => {}
            Node::Descriptor(task, fd) => {
                simulated = self.processes.get(&task.pid).and_then(|process| process.files.get(&fd)).cloned();
                if simulated.is_some() && descriptor_of(path).is_some() {
                    return Ok(None);
                } else if simulated.is_some() && self.descriptor_label(task, fd)?.is_absolute() {
                    // The host could block in opening a deleted FIFO.
                    return Err(Errno(libc::ENOENT).into());
                }
            }
            Node::Setting(..) if writes => {
                mirror::create(&self.root.hidden.path().join(PLACEHOLDER), b"", 0o644)?;
                mirror::link(&found.file, &Path::new(HOST).join(PLACEHOLDER))?;
            }
            Node::Name(task) if writes => mirror::link(&found.file, &self.real_entry(task, "comm")?)?,
            _ if writes && !found.node.is_directory() => return Err(EACCES.into()),
            _ => self.fill_entry(call, &found)?,
        }
        let mut args = call.args;
        if matches!(found.node, Node::Setting(..) | Node::Name(_)) {
            // To guests, these links are regular files.
            args[if call.number == Sysno::openat { 2 } else { 1 }] &= !libc::O_NOFOLLOW as u64;
        }
        let fd = self.execute(call, call.number, &args)?;
        if let Node::Setting(task, setting) = found.node
            && writes
        {
            simulated = Some(self.open_setting(call, task, setting)?);
        }
        if let Some(file) = simulated {
            return self.install(call, fd, file).map(Some);
        }
        self.procfs.open.retain(|(pid, _)| self.processes.contains_key(pid));
        if !matches!(found.node, Node::Text(_)) {
            self.procfs.open.insert((call.process, fd as Fd));
        }
        Ok(Some(Outcome::Return(fd)))
    }

    /// Updates an open entry that a call is about to read from its start.
    pub(in crate::linux) fn refresh_proc(&mut self, call: &Call, fd: Fd) -> Result<(), Failure> {
        if !self.procfs.open.contains(&(call.process, fd)) {
            return Ok(());
        }
        let Some(path) = path_of(call, fd).filter(|path| path.starts_with("/proc")) else {
            self.procfs.open.remove(&(call.process, fd));
            return Ok(());
        };
        let offset = match (call.number, call.args[3]) {
            (Sysno::pread64 | Sysno::preadv | Sysno::preadv2, offset) if offset != u64::MAX => offset,
            _ => position_and_flags(call.memory.0, fd)?.0,
        };
        let found = if offset == 0 { self.walk_entries(call, &path, false)? } else { None };
        found.map_or(Ok(()), |found| self.fill_entry(call, &found))
    }

    fn find_entry(&mut self, call: &Call, directory: Fd, path: &[u8], follows: bool) -> Result<Option<Found>, Failure> {
        let path = String::from_utf8_lossy(path);
        let may_enter = path.split('/').any(|name| matches!(name, "proc" | "sys" | "dev" | "mtab"));
        if path.starts_with('/') {
            return if may_enter { self.walk_entries(call, &path, follows) } else { Ok(None) };
        }
        let start = (!path.is_empty() && (may_enter || self.procfs.entered)).then(|| path_of(call, directory));
        start.flatten().map_or(Ok(None), |start| self.walk_entries(call, &format!("{start}/{path}"), follows))
    }

    /// Resolves an absolute path, and writes each entry on the way, but not its content.
    fn walk_entries(&mut self, call: &Call, path: &str, follows: bool) -> Result<Option<Found>, Failure> {
        let mut pending: Vec<String> = path.rsplit('/').map(str::to_owned).collect();
        // One element for each component of `at`, which is `None` outside `/proc` and `/sys`.
        let (mut at, mut stack, mut links) = (PathBuf::from("/"), Vec::<Option<Found>>::new(), 0);
        while let Some(name) = pending.pop() {
            if name == ".." {
                at.pop();
                stack.pop();
            }
            if matches!(&*name, "" | "." | "..") {
                continue;
            }
            let follows = follows || !pending.is_empty();
            let top = |file| Some(Found { node: Node::Directory(format!("/{name}/")), file });
            let found = match (stack.last(), &*name) {
                (None, "proc") => top(self.root.proc.path()),
                (None, "sys") => top(self.root.sys.path()),
                (Some(Some(parent)), _) => match self.enter_entry(call, parent, &name, follows)? {
                    None => return Ok(None),
                    found => found,
                },
                _ => None,
            };
            at.push(&name);
            let target = match &found {
                Some(Found { node: Node::Link(target), .. }) => target.to_str(),
                _ => PROC_LINKS.iter().find(|(link, _)| at.as_os_str() == *link).map(|(_, target)| *target),
            };
            let Some(target) = target.filter(|_| follows) else {
                stack.push(found);
                continue;
            };
            links += 1;
            if links > 40 {
                return Err(Errno(libc::ELOOP).into());
            }
            at.pop();
            if target.starts_with('/') {
                (at, stack) = ("/".into(), Vec::new());
            }
            pending.extend(target.rsplit('/').map(str::to_owned));
        }
        let found = stack.pop().flatten();
        self.procfs.entered |= found.as_ref().is_some_and(|found| found.node.is_directory());
        Ok(found)
    }

    /// Writes an entry of a directory, or removes it if it no longer exists.
    fn enter_entry(
        &mut self,
        call: &Call,
        parent: &Found,
        name: &str,
        follows: bool,
    ) -> Result<Option<Found>, Failure> {
        // The supervisor must not follow a link, which it would resolve on the host.
        if !parent.node.is_directory() {
            return Ok(None);
        }
        let file = parent.file.join(name);
        let Some(node) = self.child_node(call, &parent.node, name) else {
            mirror::remove(&file);
            return Ok(None);
        };
        if matches!(node, Node::Task(_)) && !file.exists() {
            // The directories of processes that have ended would accumulate.
            mirror::retain(&parent.file, &self.child_names(&parent.node))?;
        }
        let found = Found { node, file };
        self.write_entry(&found, follows)?;
        Ok(Some(found))
    }

    fn write_entry(&mut self, Found { node, file }: &Found, follows: bool) -> Result<(), Failure> {
        match *node {
            Node::Link(ref target) => mirror::link(file, target)?,
            Node::Descriptor(task, fd) if follows => mirror::link(file, &self.real_entry(task, &format!("fd/{fd}"))?)?,
            Node::Descriptor(task, fd) => mirror::link(file, &self.descriptor_label(task, fd)?)?,
            _ if node.is_directory() => mirror::directory(file)?,
            _ => mirror::file(file)?,
        }
        Ok(())
    }

    /// Writes the content of a file, or the entries of a directory.
    fn fill_entry(&mut self, call: &Call, found: &Found) -> Result<(), Failure> {
        if let Some(content) = self.node_content(&found.node) {
            mirror::fill(&found.file, &content)?;
        } else if found.node.is_directory() {
            let names = self.child_names(&found.node);
            mirror::retain(&found.file, &names)?;
            for name in names {
                if let Some(node) = self.child_node(call, &found.node, &name) {
                    self.write_entry(&Found { node, file: found.file.join(name) }, false)?;
                }
            }
        }
        Ok(())
    }

    /// Returns a path by which guests reach an entry of the host's `/proc`. Nothing else can reopen
    /// a file without a name, or rename another thread.
    fn real_entry(&mut self, task: Task, name: &str) -> Result<PathBuf, Failure> {
        let (process, thread) = (self.processes.get(&task.pid).ok_or(EACCES)?.host, task.host.ok_or(EACCES)?);
        if self.procfs.mounted != Some((task.pid, process)) {
            self.sandbox.mount_process(process)?;
            self.procfs.mounted = Some((task.pid, process));
        }
        Ok(format!("{HOST_PROCESS}/task/{thread}/{name}").into())
    }

    /// Removes the mount that the previous call needed, because it shows the host's values.
    pub(in crate::linux) fn hide_host_process(&mut self) -> Result<(), Error> {
        if self.procfs.mounted.take().is_some() {
            self.sandbox.call(Sysno::umount2, &[sandbox::path(HOST_PROCESS), Arg::Number(libc::MNT_DETACH as u64)])?;
        }
        Ok(())
    }

    fn open_setting(&self, call: &Call, task: Task, setting: Setting) -> Result<Rc<File>, Failure> {
        let open = OpenSetting {
            setting,
            values: self.processes.get(&task.pid).map(|one| Rc::downgrade(&one.tunables)).unwrap_or_default(),
            is_privileged: self.credentials(call.tid).has(Capability::SysResource),
            placeholder: fs::File::options().write(true).open(self.root.hidden.path().join(PLACEHOLDER))?,
        };
        open.show(process::tunables(self, task))?;
        Ok(File::new(Kind::Device(Box::new(open)), false))
    }
}

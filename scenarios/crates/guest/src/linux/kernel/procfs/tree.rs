//! Defines which entries exist.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

use super::process::{self, Task};
use super::{network, system};
use crate::linux::kernel::{INIT, Kernel};
use crate::linux::state::call::{Call, Fd};
use crate::linux::state::tunables::Setting;

#[derive(Clone)]
pub(in crate::linux) enum Node {
    /// The [`Entries`] with this prefix, which ends with a slash.
    Directory(String),
    Link(PathBuf),
    Text(String),
    Generated(fn(&mut Kernel) -> String),
    /// `/proc/PID` or `/proc/PID/task/TID`.
    Task(Task),
    /// The directory `task`.
    Threads(Task),
    /// The directory `fd`.
    Descriptors(Task),
    /// The directory `fdinfo`.
    DescriptorInfos(Task),
    /// The link to an open file without a name.
    Descriptor(Task, Fd),
    DescriptorInfo(Task, Fd),
    OfTask(Task, fn(&Kernel, Task) -> Vec<u8>),
    /// The file `comm`.
    Name(Task),
    Setting(Task, Setting),
}

/// The files and links that belong to no process, by path.
pub(in crate::linux) type Entries = BTreeMap<String, Node>;

impl Node {
    pub(super) fn line(text: impl std::fmt::Display) -> Node {
        Node::Text(format!("{text}\n"))
    }

    pub(super) fn is_directory(&self) -> bool {
        use Node::{DescriptorInfos, Descriptors, Directory, Task, Threads};
        matches!(self, Directory(_) | Task(_) | Threads(_) | Descriptors(_) | DescriptorInfos(_))
    }
}

impl Kernel {
    fn global_entries(&self) -> &Entries {
        let all = || system::entries(&self.config).into_iter().chain(network::entries(&self.config)).collect();
        self.proc_entries.get_or_init(all)
    }

    /// Returns the next component of each path with this prefix.
    fn names_below<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = &'a str> {
        let following = self.global_entries().range(prefix.to_owned()..);
        following.map_while(move |(path, _)| path.strip_prefix(prefix)?.split('/').next())
    }

    pub(super) fn child_node(&self, call: &Call, parent: &Node, name: &str) -> Option<Node> {
        let number = name.parse::<i32>().ok().filter(|number| number.to_string() == name);
        match *parent {
            Node::Directory(ref prefix) => match (&**prefix, name, number) {
                ("/proc/", "self", _) => Some(Node::Link(call.process.to_string().into())),
                ("/proc/", "thread-self", _) => Some(Node::Link(format!("{}/task/{}", call.process, call.tid).into())),
                ("/proc/", _, Some(id)) => self.find_task(id).map(Node::Task),
                _ => self.global_entries().get(&format!("{prefix}{name}")).cloned().or_else(|| {
                    let prefix = format!("{prefix}{name}/");
                    self.names_below(&prefix).next()?;
                    Some(Node::Directory(prefix))
                }),
            },
            Node::Task(task) => process::ENTRIES.iter().find(|entry| entry.0 == name)?.1(task),
            Node::Threads(process) => {
                let task = self.find_task(number?).filter(|task| task.pid == process.pid)?;
                Some(Node::Task(Task { is_thread: true, ..task }))
            }
            // Containers write to `/proc/1/fd/1` to reach the output of their program.
            Node::Descriptors(task) if task.pid == INIT && !self.has_guest_init() => number
                .filter(|fd| (0..=2).contains(fd))
                .map(|fd| Node::Link(format!("/proc/{}/fd/{fd}", self.main.max(INIT)).into())),
            Node::Descriptors(task) => {
                let target = task.link(&format!("fd/{}", number?))?;
                let has_name = target.is_absolute() && !target.as_os_str().as_bytes().ends_with(b" (deleted)");
                Some(if has_name { Node::Link(target) } else { Node::Descriptor(task, number?) })
            }
            Node::DescriptorInfos(task) => {
                task.link(&format!("fd/{}", number?)).and(Some(Node::DescriptorInfo(task, number?)))
            }
            _ => None,
        }
    }

    /// Returns the names that a directory may have. [`child_node`](Self::child_node) decides.
    pub(super) fn child_names(&self, directory: &Node) -> BTreeSet<String> {
        match directory {
            Node::Directory(prefix) => {
                let mut names: BTreeSet<String> = self.names_below(prefix).map(str::to_owned).collect();
                if prefix == "/proc/" {
                    let ids = self.processes.keys().copied().chain(self.zombie_tasks().map(|task| task.pid));
                    names.extend(ids.chain([INIT]).map(|pid| pid.to_string()));
                    names.extend(["self", "thread-self"].map(str::to_owned));
                }
                names
            }
            Node::Task(_) => process::ENTRIES.iter().map(|entry| entry.0.to_owned()).collect(),
            Node::Threads(task) => self.threads_of(task.pid).iter().map(i32::to_string).collect(),
            Node::Descriptors(task) if task.pid == INIT && !self.has_guest_init() => {
                ["0", "1", "2"].map(str::to_owned).into()
            }
            Node::Descriptors(task) | Node::DescriptorInfos(task) => {
                let entries = task.real("fd").and_then(|real| fs::read_dir(real).ok()).into_iter().flatten();
                entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok()).collect()
            }
            _ => BTreeSet::new(),
        }
    }

    pub(super) fn node_content(&mut self, node: &Node) -> Option<Vec<u8>> {
        Some(match *node {
            Node::Text(ref text) => text.clone().into(),
            Node::Generated(generate) => generate(self).into(),
            Node::OfTask(task, generate) => generate(self, task),
            Node::Setting(task, setting) => process::tunables(self, task).text(setting).into(),
            Node::Name(task) => format!("{}\n", task.name()).into(),
            Node::DescriptorInfo(task, fd) => self.descriptor_info(task, fd)?.into(),
            _ => return None,
        })
    }
}

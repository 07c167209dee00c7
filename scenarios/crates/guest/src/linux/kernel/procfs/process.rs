//! The entries of processes and threads.

use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::PathBuf;
use std::{fs, io};

use nix::libc;
use nix::unistd::Pid;

use super::system::{self, TICK};
use super::tree::Node;
use crate::linux::kernel::{INIT, Kernel};
use crate::linux::sandbox::limits::{UNLIMITED, initial};
use crate::linux::state::call::Fd;
use crate::linux::state::family::Membership;
use crate::linux::state::settings::{Scheduling, Settings};
use crate::linux::state::tunables::{Setting, Tunables};
use crate::linux::tracing::identity::Identity;
use crate::linux::tracing::status::{Mapping, Status, mappings, position_and_flags};
use crate::model::scheduler::Tid;

/// The virtual and the resident size of every process, in KiB. The real ones vary between runs.
const SIZE: u64 = 102_400;
const RESIDENT: u64 = 10_240;

const IO: &str = "rchar: 0\nwchar: 0\nsyscr: 0\nsyscw: 0\nread_bytes: 0\nwrite_bytes: 0\ncancelled_write_bytes: 0";

#[rustfmt::skip]
const LIMITS: [(&str, &str); 16] = [
    ("cpu time", "seconds"), ("file size", "bytes"), ("data size", "bytes"), ("stack size", "bytes"),
    ("core file size", "bytes"), ("resident set", "bytes"), ("processes", "processes"), ("open files", "files"),
    ("locked memory", "bytes"), ("address space", "bytes"), ("file locks", "locks"), ("pending signals", "signals"),
    ("msgqueue size", "bytes"), ("nice priority", ""), ("realtime priority", ""), ("realtime timeout", "us"),
];

/// A process or a thread.
#[derive(Clone, Copy)]
pub(in crate::linux) struct Task {
    pub(super) pid: Tid,
    pub(super) tid: Tid,
    pub(super) parent: Tid,
    /// `None` for zombies and for `init`, whose real entries describe the supervisor.
    pub(super) host: Option<Pid>,
    /// The `comm` of a zombie, padded with null bytes.
    pub(super) last_name: Option<[u8; 16]>,
    /// Whether it was reached through `task`.
    pub(super) is_thread: bool,
}

type Lookup = fn(Task) -> Option<Node>;

pub(super) const ENTRIES: &[(&str, Lookup)] = &[
    ("auxv", |task| Some(Node::OfTask(task, auxv))),
    ("cgroup", |_| Some(Node::line("0::/"))),
    ("cmdline", |task| Some(Node::OfTask(task, |_, task| task.read("cmdline").unwrap_or(b"init\0".into())))),
    ("comm", |task| Some(Node::Name(task))),
    ("coredump_filter", |task| Some(Node::Setting(task, Setting::CoredumpFilter))),
    ("cpuset", |_| Some(Node::line("/"))),
    ("cwd", |task| task.link("cwd").map(Node::Link)),
    ("environ", |task| Some(Node::OfTask(task, |_, task| task.read("environ").unwrap_or_default()))),
    ("exe", |task| task.link("exe").map(Node::Link)),
    ("fd", |task| Some(Node::Descriptors(task))),
    ("fdinfo", |task| Some(Node::DescriptorInfos(task))),
    ("io", |_| Some(Node::line(IO))),
    ("limits", |task| Some(Node::OfTask(task, limits))),
    ("maps", |task| Some(Node::OfTask(task, maps))),
    ("mountinfo", |_| Some(Node::Generated(|kernel| system::mountinfo(&kernel.root.mounts)))),
    ("mounts", |_| Some(Node::Generated(|kernel| system::mounts(&kernel.root.mounts)))),
    ("net", |_| Some(Node::Directory("/proc/net/".to_owned()))),
    ("oom_score", |task| Some(Node::OfTask(task, oom_score))),
    ("oom_score_adj", |task| Some(Node::Setting(task, Setting::OomScoreAdjustment))),
    ("root", |_| Some(Node::Link("/".into()))),
    ("stat", |task| Some(Node::OfTask(task, stat))),
    ("statm", |_| Some(Node::line(format_args!("{} {} 0 0 0 0 0", SIZE / 4, RESIDENT / 4)))),
    ("status", |task| Some(Node::OfTask(task, status))),
    ("task", |task| (!task.is_thread).then_some(Node::Threads(task))),
    ("wchan", |_| Some(Node::Text("0".to_owned()))),
];

impl Task {
    /// Returns the path of an entry in the host's `/proc`.
    pub(super) fn real(self, name: &str) -> Option<String> {
        self.host.map(|host| format!("/proc/{host}/task/{host}/{name}"))
    }

    pub(super) fn link(self, name: &str) -> Option<PathBuf> {
        fs::read_link(self.real(name)?).ok()
    }

    fn read(self, name: &str) -> Option<Vec<u8>> {
        match self.last_name {
            Some(last) if name == "comm" => Some(last.into_iter().take_while(|&byte| byte != 0).collect()),
            Some(_) => Some(Vec::new()),
            None => fs::read(self.real(name)?).ok(),
        }
    }

    pub(super) fn name(self) -> String {
        let name = self.read("comm").unwrap_or(b"init".into());
        String::from_utf8_lossy(name.strip_suffix(b"\n").unwrap_or(&name)).into_owned()
    }

    fn status(self) -> Status {
        self.host.and_then(|host| Status::of(host).ok()).unwrap_or_default()
    }

    fn descriptor(self, fd: Fd) -> Option<fs::Metadata> {
        fs::metadata(self.real(&format!("fd/{fd}"))?).ok()
    }
}

impl Kernel {
    pub(super) fn find_task(&self, tid: Tid) -> Option<Task> {
        match self.threads.get(&tid) {
            Some(thread) => {
                let parent = self.processes.get(&thread.process)?.parent;
                Some(Task {
                    pid: thread.process,
                    tid,
                    parent,
                    host: Some(thread.tracee.tid),
                    last_name: None,
                    is_thread: false,
                })
            }
            None if tid == INIT => {
                Some(Task { pid: INIT, tid, parent: 0, host: None, last_name: None, is_thread: false })
            }
            None => self.zombie_tasks().find(|task| task.pid == tid),
        }
    }

    /// Returns the processes that have ended, and whose parents have not waited for them.
    pub(super) fn zombie_tasks(&self) -> impl Iterator<Item = Task> {
        self.processes.iter().flat_map(|(&parent, process)| {
            process.zombies.iter().map(move |(&pid, zombie)| Task {
                pid,
                tid: pid,
                parent,
                host: None,
                last_name: Some(zombie.name),
                is_thread: false,
            })
        })
    }

    /// Returns the `st_ino` that guests see for a descriptor.
    pub(super) fn descriptor_inode(&mut self, task: Task, fd: Fd) -> u64 {
        task.descriptor(fd).map_or(0, |file| self.files.inode_number((file.dev(), file.id())))
    }

    /// Returns the text of the link to a file without a name. The host's may hold an inode number.
    pub(super) fn descriptor_label(&mut self, task: Task, fd: Fd) -> io::Result<PathBuf> {
        let (real, file) = task.link(&format!("fd/{fd}")).zip(task.descriptor(fd)).ok_or(io::ErrorKind::NotFound)?;
        let inode = self.files.inode_number((file.dev(), file.id()));
        Ok(match file.file_type() {
            kind if kind.is_socket() && real.is_relative() => format!("socket:[{inode}]").into(),
            kind if kind.is_fifo() && real.is_relative() => format!("pipe:[{inode}]").into(),
            _ if real.ends_with(format!("#{} (deleted)", file.id())) => {
                real.with_file_name(format!("#{inode} (deleted)"))
            }
            _ => real,
        })
    }

    pub(super) fn descriptor_info(&mut self, task: Task, fd: Fd) -> Option<String> {
        let (position, mut flags) = position_and_flags(task.host?, fd).ok()?;
        if let Some(file) = self.processes.get(&task.pid)?.files.get(&fd) {
            flags = flags & !libc::O_NONBLOCK | if file.nonblocking.get() { libc::O_NONBLOCK } else { 0 };
        }
        // The host's `O_NOATIME` stands for the guest's `O_DIRECT`.
        if flags & libc::O_NOATIME != 0 {
            flags ^= libc::O_NOATIME | libc::O_DIRECT;
        }
        let mount = system::mount_id(&self.root.mounts, &task.link(&format!("fd/{fd}"))?);
        let inode = self.descriptor_inode(task, fd);
        Some(format!("pos:\t{position}\nflags:\t0{flags:o}\nmnt_id:\t{mount}\nino:\t{inode}\n"))
    }
}

pub(super) fn tunables(kernel: &Kernel, task: Task) -> Tunables {
    kernel.processes.get(&task.pid).map(|process| process.tunables.get()).unwrap_or_default()
}

fn oom_score(kernel: &Kernel, task: Task) -> Vec<u8> {
    format!("{}\n", tunables(kernel, task).oom_score()).into()
}

fn auxv(kernel: &Kernel, task: Task) -> Vec<u8> {
    kernel.processes.get(&task.pid).map(|process| process.auxv.clone()).unwrap_or_default()
}

fn settings(kernel: &Kernel, task: Task) -> Settings {
    kernel.threads.get(&task.tid).map_or_else(|| Settings::new(kernel.config.user), |thread| thread.settings.clone())
}

fn limits(kernel: &Kernel, task: Task) -> Vec<u8> {
    let values = kernel.processes.get(&task.pid).map_or_else(|| initial(&kernel.config), |one| one.limits);
    let line = |((name, unit), values): ((&str, &str), [u64; 2])| {
        let [soft, hard] = values.map(|value| if value == UNLIMITED { "unlimited".into() } else { value.to_string() });
        format!("Max {name:21} {soft:20} {hard:20} {unit:10}\n")
    };
    let lines: String = LIMITS.into_iter().zip(values).map(line).collect();
    format!("Limit                     Soft Limit           Hard Limit           Units     \n{lines}").into()
}

fn maps(_: &Kernel, task: Task) -> Vec<u8> {
    let line = |Mapping { range, permissions, offset, inode, name, .. }| {
        // The name of an `O_TMPFILE` file holds the host's inode number.
        let name = name.replace(&format!("/#{inode} (deleted)"), "/#0 (deleted)");
        format!("{:08x}-{:08x} {permissions} {offset:08x} 00:00 0 {name}\n", range.start, range.end)
    };
    let mut all = task.host.and_then(|host| mappings(host).ok()).unwrap_or_default();
    // A snapshot can keep adjacent anonymous mappings apart.
    all.dedup_by(|next, last| last.join(next));
    all.into_iter().map(line).collect::<String>().into()
}

fn state(kernel: &Kernel, task: Task) -> (char, &'static str) {
    match kernel.processes.get(&task.pid) {
        None if task.pid != INIT => ('Z', "zombie"),
        Some(process) if process.leader_exited && task.tid == task.pid => ('Z', "zombie"),
        Some(process) if process.is_stopped => ('T', "stopped"),
        _ if kernel.scheduler.is_runnable(task.tid) => ('R', "running"),
        _ => ('S', "sleeping"),
    }
}

fn stat(kernel: &Kernel, task: Task) -> Vec<u8> {
    let (Task { tid, parent, .. }, name, state) = (task, task.name(), state(kernel, task).0);
    let threads = kernel.threads_of(task.pid).len();
    let Membership { group, session } = kernel.membership(tid).unwrap_or(Membership::led_by(INIT));
    let Scheduling { nice, policy, priority: real_time, .. } = settings(kernel, task).scheduling;
    let times = kernel.threads.get(&tid).zip(kernel.processes.get(&task.pid)).map(|(thread, process)| {
        [thread.started, if task.is_thread { thread.cpu_time } else { process.cpu_time }, process.children_cpu_time]
    });
    let [started, cpu, children] = times.unwrap_or_default().map(|time| time / TICK);
    // Addresses and signal sets are reproducible. The fields are numbered as in proc(5).
    let real = String::from_utf8_lossy(&task.read("stat").unwrap_or_default()).into_owned();
    let real: Vec<&str> = real.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
    let [code, signals, data] = [26..=28, 31..=34, 45..=51]
        .map(|fields| fields.map(|field| *real.get(field - 3).unwrap_or(&"0")).collect::<Vec<_>>().join(" "));
    let priority = if real_time > 0 { -1 - real_time } else { 20 + nice };
    let (size, pages, unlimited) = (SIZE << 10, RESIDENT / 4, u64::MAX);
    format!(
        "{tid} ({name}) {state} {parent} {group} {session} 0 -1 0 0 0 0 0 {cpu} 0 {children} 0 {priority} {nice} \
         {threads} 0 {started} {size} {pages} {unlimited} {code} 0 0 {signals} 0 0 0 17 0 {real_time} {policy} \
         0 0 0 {data} 0\n"
    )
    .into()
}

fn status(kernel: &Kernel, task: Task) -> Vec<u8> {
    let (Task { pid, tid, parent, .. }, real, (letter, state)) = (task, task.status(), state(kernel, task));
    let real = kernel.processes.get(&pid).map(|process| process.forced_actions).unwrap_or_default().correct(real);
    let last_name = task.name();
    let [name, umask] = [("Name", &*last_name), ("Umask", "0022")]
        .map(|(field, default)| Some(real.field(field)).filter(|text| !text.is_empty()).unwrap_or(default));
    let Membership { group, session } = kernel.membership(tid).unwrap_or(Membership::led_by(INIT));
    let (own, threads) = (settings(kernel, task).credentials, kernel.threads_of(pid).len());
    let [uid, gid] = [own.user, own.group]
        .map(|ids| format!("\t{}\t{}\t{}\t{}", ids.real, ids.effective, ids.saved, ids.file_system));
    let groups = own.groups.iter().map(u32::to_string).collect::<Vec<_>>().join(" ");
    #[rustfmt::skip]
    let memory = [
        ("VmPeak", SIZE), ("VmSize", SIZE), ("VmLck", 0), ("VmPin", 0), ("VmHWM", RESIDENT), ("VmRSS", RESIDENT),
        ("RssAnon", RESIDENT), ("RssFile", 0), ("RssShmem", 0), ("VmData", RESIDENT), ("VmStk", 132), ("VmExe", 0),
        ("VmLib", 0), ("VmPTE", 0), ("VmSwap", 0),
    ];
    let memory = memory.map(|(name, size)| format!("{name}:\t{size:8} kB\n")).concat();
    let sets = ["SigPnd", "ShdPnd", "SigBlk", "SigIgn", "SigCgt"].map(|name| (name, real.signals(name)));
    let capabilities = ["CapInh", "CapPrm", "CapEff", "CapBnd", "CapAmb"].into_iter().zip([
        own.inheritable,
        own.permitted,
        own.effective,
        own.bounding,
        own.ambient,
    ]);
    let sets = sets
        .into_iter()
        .chain(capabilities)
        .map(|(name, set)| format!("{name}:\t{set:016x}\n"))
        .collect::<Vec<_>>()
        .concat();
    let (mask, list) = (system::cpu_mask(0..kernel.config.cpus), system::cpu_list(kernel.config.cpus));
    format!(
        "Name:\t{name}\nUmask:\t{umask}\nState:\t{letter} ({state})\nTgid:\t{pid}\nNgid:\t0\nPid:\t{tid}\n\
         PPid:\t{parent}\nTracerPid:\t0\nUid:{uid}\nGid:{gid}\nFDSize:\t{}\nGroups:\t{groups} \nNStgid:\t{pid}\n\
         NSpid:\t{tid}\nNSpgid:\t{group}\nNSsid:\t{session}\n{memory}Threads:\t{threads}\n{sets}NoNewPrivs:\t{}\n\
         Cpus_allowed:\t{mask}\nCpus_allowed_list:\t{list}\nMems_allowed:\t1\nMems_allowed_list:\t0\n\
         voluntary_ctxt_switches:\t0\nnonvoluntary_ctxt_switches:\t0\n",
        kernel.config.limits.files,
        u8::from(own.no_new_privileges)
    )
    .into()
}

//! The entries that describe the machine.

use std::ops::Range;
use std::path::Path;

use shaketable_sim::base::rng::Stream;

use super::tree::{Entries, Node};
use crate::Config;
use crate::linux::kernel::{INIT, Kernel};
use crate::linux::sandbox::root::{KERNEL_RELEASE, Mount};
use crate::model::abi::{MILLISECOND, Nanos, SECOND};
use crate::model::clock::Clock;

/// The unit of times in `/proc`.
pub(super) const TICK: Nanos = 10 * MILLISECOND;

/// x86-64-v3 with AES.
const CPU_FLAGS: &str = "fpu tsc cx8 cmov clflush mmx fxsr sse sse2 syscall nx lm constant_tsc nonstop_tsc pni \
    pclmulqdq ssse3 fma cx16 sse4_1 sse4_2 movbe popcnt aes xsave avx f16c lahf_lm abm bmi1 avx2 bmi2";

/// Where servers warn about a default of Linux, the value is the one that they recommend.
const CONSTANTS: &[(&str, &str)] = &[
    ("/proc/cmdline", "root=/dev/vda"),
    ("/proc/devices", "Character devices:\n  1 mem\n\nBlock devices:"),
    ("/proc/diskstats", "   0       3 vdb 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0"),
    ("/proc/filesystems", "nodev\tsysfs\nnodev\ttmpfs\nnodev\tproc\n\text4"),
    ("/proc/swaps", "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority"),
    ("/proc/sys/fs/aio-max-nr", "1048576"),
    ("/proc/sys/fs/aio-nr", "0"),
    ("/proc/sys/fs/dir-notify-enable", "0"),
    ("/proc/sys/fs/file-max", "9223372036854775807"),
    ("/proc/sys/fs/file-nr", "0\t0\t9223372036854775807"),
    ("/proc/sys/fs/inotify/max_queued_events", "16384"),
    ("/proc/sys/fs/inotify/max_user_instances", "128"),
    ("/proc/sys/fs/inotify/max_user_watches", "65536"),
    ("/proc/sys/fs/leases-enable", "0"),
    ("/proc/sys/fs/nr_open", "1048576"),
    ("/proc/sys/fs/pipe-max-size", "1048576"),
    ("/proc/sys/kernel/cap_last_cap", "40"),
    ("/proc/sys/kernel/core_pattern", "core"),
    ("/proc/sys/kernel/ngroups_max", "65536"),
    ("/proc/sys/kernel/osrelease", KERNEL_RELEASE),
    ("/proc/sys/kernel/ostype", "Linux"),
    ("/proc/sys/kernel/overflowgid", "65534"),
    ("/proc/sys/kernel/overflowuid", "65534"),
    ("/proc/sys/kernel/pid_max", "4194304"),
    ("/proc/sys/kernel/random/entropy_avail", "256"),
    ("/proc/sys/kernel/random/poolsize", "256"),
    ("/proc/sys/kernel/randomize_va_space", "0"),
    ("/proc/sys/kernel/sem", "32000\t1024000000\t500\t32000"),
    ("/proc/sys/kernel/shmall", "18446744073692774399"),
    ("/proc/sys/kernel/shmmax", "18446744073692774399"),
    ("/proc/sys/kernel/shmmni", "4096"),
    ("/proc/sys/kernel/version", "#1"),
    ("/proc/sys/vm/max_map_count", "1048576"),
    ("/proc/sys/vm/min_free_kbytes", "67584"),
    ("/proc/sys/vm/mmap_min_addr", "65536"),
    ("/proc/sys/vm/nr_hugepages", "0"),
    ("/proc/sys/vm/overcommit_memory", "1"),
    ("/proc/sys/vm/overcommit_ratio", "50"),
    ("/proc/sys/vm/swappiness", "1"),
    ("/proc/sys/vm/zone_reclaim_mode", "0"),
    ("/proc/vmstat", "pgpgin 0\npgpgout 0\npswpin 0\npswpout 0\npgfault 0\npgmajfault 0\noom_kill 0"),
    ("/sys/block/vdb/dev", "0:3"),
    ("/sys/block/vdb/queue/logical_block_size", "512"),
    ("/sys/block/vdb/queue/rotational", "0"),
    ("/sys/block/vdb/stat", "0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0"),
    ("/sys/devices/system/cpu/kernel_max", "63"),
    ("/sys/devices/system/cpu/offline", ""),
];

pub(super) fn entries(config: &Config) -> Entries {
    let variable = [
        ("/proc/cpuinfo", Node::Generated(|kernel| cpuinfo(kernel.config.cpus))),
        ("/proc/loadavg", Node::Generated(loadavg)),
        ("/proc/meminfo", Node::Text(meminfo(config.limits.memory))),
        ("/proc/mounts", Node::Link("self/mounts".into())),
        ("/proc/stat", Node::Generated(stat)),
        ("/proc/sys/kernel/domainname", Node::line(config.network.domain_name())),
        ("/proc/sys/kernel/hostname", Node::line(&config.name)),
        ("/proc/sys/kernel/random/boot_id", Node::Generated(boot_id)),
        ("/proc/sys/kernel/random/uuid", Node::Generated(uuid)),
        ("/proc/sys/kernel/threads-max", Node::line(config.limits.threads)),
        ("/proc/uptime", Node::Generated(uptime)),
        ("/proc/version", Node::line(format_args!("Linux version {KERNEL_RELEASE} (shaketable@localhost) (gcc) #1"))),
        ("/sys/dev/block/0:3", Node::Link("../../block/vdb".into())),
    ];
    let constant = CONSTANTS.iter().map(|&(path, text)| (path, Node::line(text)));
    let mut entries: Entries = constant.chain(variable).map(|(path, node)| (path.to_owned(), node)).collect();
    for name in ["online", "possible", "present"] {
        entries.insert(format!("/sys/devices/system/cpu/{name}"), Node::line(cpu_list(config.cpus)));
    }
    for cpu in 0..config.cpus {
        for (name, text) in [
            ("core_id", cpu.to_string()),
            ("physical_package_id", "0".to_owned()),
            ("core_siblings", cpu_mask(0..config.cpus)),
            ("core_siblings_list", cpu_list(config.cpus)),
            ("thread_siblings", cpu_mask(cpu..cpu + 1)),
            ("thread_siblings_list", cpu.to_string()),
        ] {
            entries.insert(format!("/sys/devices/system/cpu/cpu{cpu}/topology/{name}"), Node::line(text));
        }
    }
    entries
}

pub(super) fn cpu_list(cpus: u32) -> String {
    if cpus == 1 { "0".to_owned() } else { format!("0-{}", cpus - 1) }
}

pub(super) fn cpu_mask(cpus: Range<u32>) -> String {
    let mask: u64 = cpus.map(|cpu| 1 << cpu).sum();
    if mask >> 32 == 0 { format!("{mask:x}") } else { format!("{:x},{:08x}", mask >> 32, mask as u32) }
}

fn cpuinfo(cpus: u32) -> String {
    let describe = |cpu| {
        format!(
            "processor\t: {cpu}\nvendor_id\t: AuthenticAMD\ncpu family\t: 23\nmodel\t\t: 1\nmodel name\t: simulated\n\
             stepping\t: 2\ncpu MHz\t\t: 2000.000\ncache size\t: 512 KB\nphysical id\t: 0\nsiblings\t: {cpus}\n\
             core id\t\t: {cpu}\ncpu cores\t: {cpus}\nflags\t\t: {CPU_FLAGS}\nbogomips\t: 4000.00\n\n"
        )
    };
    (0..cpus).map(describe).collect()
}

fn meminfo(memory: u64) -> String {
    let names = "MemTotal MemFree MemAvailable Buffers Cached SwapCached Active Inactive SwapTotal SwapFree Dirty \
        Writeback AnonPages Mapped Shmem Slab SReclaimable SUnreclaim PageTables CommitLimit Committed_AS";
    let line = |name: &str| {
        let size = if name.starts_with("Mem") || name == "CommitLimit" { memory >> 10 } else { 0 };
        format!("{:16}{size:8} kB\n", format!("{name}:"))
    };
    names.split(' ').map(line).collect()
}

fn loadavg(kernel: &mut Kernel) -> String {
    format!("0.00 0.00 0.00 1/{} {}\n", kernel.threads.len() + 1, kernel.threads.keys().next_back().unwrap_or(&INIT))
}

fn stat(kernel: &mut Kernel) -> String {
    let (ticks, cpus) = (kernel.uptime() / TICK, u64::from(kernel.config.cpus));
    let line = |name: &str, idle| format!("cpu{name} 0 0 0 {idle} 0 0 0 0 0 0\n");
    let each: String = (0..cpus).map(|cpu| line(&cpu.to_string(), ticks)).collect();
    let (total, boot) =
        (line(" ", ticks * cpus), kernel.time.read(Clock::Wall).saturating_sub(kernel.uptime()) / SECOND);
    format!("{total}{each}intr 0\nctxt 0\nbtime {boot}\nprocesses 0\nprocs_running 1\nprocs_blocked 0\n")
}

fn uptime(kernel: &mut Kernel) -> String {
    let ticks = kernel.uptime() / TICK;
    let idle = ticks * u64::from(kernel.config.cpus);
    format!("{}.{:02} {}.{:02}\n", ticks / 100, ticks % 100, idle / 100, idle % 100)
}

fn uuid(kernel: &mut Kernel) -> String {
    let reader = kernel.turn.and_then(|(tid, _)| kernel.threads.get(&tid)).map_or(INIT, |thread| thread.process);
    draw_uuid(kernel.entropy_source(reader))
}

fn draw_uuid(rng: &mut Stream) -> String {
    // Version 4, variant 1.
    let hex = format!("{:016x}{:016x}", rng.next() & !0xf000 | 0x4000, rng.next() >> 2 | 1 << 63);
    [0..8, 8..12, 12..16, 16..20, 20..32].map(|group| &hex[group]).join("-") + "\n"
}

fn boot_id(kernel: &mut Kernel) -> String {
    let id = kernel.procfs.boot_id.take().unwrap_or_else(|| draw_uuid(&mut kernel.rng));
    kernel.procfs.boot_id.insert(id).clone()
}

/// Returns the source, the escaped mount point and the access mode.
fn describe(mount: &Mount) -> (String, String, &'static str) {
    let source = match (mount.device, mount.file_system) {
        (None, _) => "host".to_owned(),
        (Some(index), "ext4") => format!("/dev/vd{}", char::from(b'a' + index as u8)),
        (_, file_system) => file_system.to_owned(),
    };
    let escape = |c: char| if " \t\n\\".contains(c) { format!("\\{:03o}", c as u32) } else { c.to_string() };
    (source, mount.path.to_string_lossy().chars().map(escape).collect(), if mount.is_read_only { "ro" } else { "rw" })
}

/// Returns the id of the mount that holds a path, or 0.
pub(super) fn mount_id(mounts: &[Mount], path: &Path) -> usize {
    mounts.iter().rposition(|mount| path.starts_with(&mount.path)).map_or(0, |index| index + 1)
}

pub(super) fn mounts(mounts: &[Mount]) -> String {
    let line = |mount: &Mount| {
        let (source, path, mode) = describe(mount);
        format!("{source} {path} {} {mode},relatime 0 0\n", mount.file_system)
    };
    mounts.iter().map(line).collect()
}

pub(super) fn mountinfo(mounts: &[Mount]) -> String {
    let line = |(index, mount): (usize, &Mount)| {
        let ((source, path, mode), device) = (describe(mount), mount.device.map_or(1, |index| index + 2));
        let (id, parent) = (index + 1, mount_id(&mounts[..index], &mount.path));
        format!("{id} {parent} 0:{device} / {path} {mode},relatime - {} {source} {mode}\n", mount.file_system)
    };
    mounts.iter().enumerate().map(line).collect()
}

//! `shaketable inspect`: replays a run of programs up to an event, and shows what is inside.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use clap::{ArgGroup, Args};
use shaketable_guest::{Observe, Output, Process};
use shaketable_reports::{Exit, Side, Style};
use shaketable_sim::id::{ClientId, NodeId};
use shaketable_sim::rng::Seed;
use shaketable_sim::run::{Run, Verdict};
use shaketable_sim::time::Span;

use crate::cli::number::number;
use crate::cli::{Look, Which};
use crate::execution::run_once::Subject;
use crate::input::selection::ComposeOptions;
use crate::output::destination;
use crate::output::own_files;
use crate::output::streams::stdout;
use crate::output::terminal::{stderr_style, tell, unless_closed};
use crate::programs::boot::Ending;
use crate::programs::observer::{Event, observe};
use crate::programs::{Problem, StartDate, Supervised, printable};
use crate::scenario::Scenario;
use crate::scenario::files::read;
use crate::scenario::tables::Tables;

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("what").required(true).multiple(true).args(["boot", "operations", "export", "syscalls", "pcap", "gdb"]))]
pub(crate) struct Inspect {
    /// Saved case or scenario
    #[arg(value_name = "FILE")]
    #[arg(default_value_if("compose_files", clap::builder::ArgPredicate::IsPresent, "."))]
    #[arg(required = false, required_unless_present = "compose_files")]
    pub(crate) path: PathBuf,

    #[command(flatten)]
    pub(crate) which: Which,

    /// Boot the cluster once without clients, stream its logs, and list the failed calls
    #[arg(long, conflicts_with_all = ["event", "at", "syscalls", "pcap", "gdb"])]
    pub(crate) boot: bool,

    /// Try each operation template without faults, and show the requests and responses
    #[arg(long, conflicts_with_all = ["boot", "event", "at", "export", "syscalls", "pcap", "gdb", "seed"])]
    pub(crate) operations: bool,

    /// Stop after this event, numbered as in `trace` and the HTML page [default: the last]
    #[arg(long, value_parser = number::<u64>, value_name = "N")]
    pub(crate) event: Option<u64>,

    /// Stop after the last event at or before this time, such as `4.2s`
    #[arg(long, conflicts_with = "event", value_name = "TIME")]
    pub(crate) at: Option<Span>,

    /// Write each machine's log and each node's data directory into this new directory
    #[arg(long, value_name = "DIR")]
    pub(crate) export: Option<PathBuf>,

    /// Write the system calls to this file; `-` is stdout
    #[arg(long, value_name = "FILE")]
    pub(crate) syscalls: Option<PathBuf>,

    /// Write the packets to this file, for Wireshark
    #[arg(long, value_name = "FILE")]
    pub(crate) pcap: Option<PathBuf>,

    /// Attach gdb to the stopped program of this node or client, such as `n2`
    #[arg(long, value_name = "NAME")]
    pub(crate) gdb: Option<String>,

    /// Process for gdb, by its ID inside the simulation [default: the first]
    #[arg(long, requires = "gdb", value_parser = number::<i32>, value_name = "ID")]
    pub(crate) pid: Option<i32>,

    /// Additional arguments for gdb
    #[arg(last = true, requires = "gdb", value_name = "GDB ARGUMENTS")]
    pub(crate) gdb_args: Vec<String>,

    #[command(flatten)]
    pub(crate) compose: ComposeOptions,
}

/// The header of a capture file with nanosecond timestamps, whose packets start with an IP header.
const PCAP_HEADER: [u32; 6] = [0xa1b2_3c4d, 0x0004_0002, 0, 0, 0x1_0000, 101];

pub(super) fn inspect(args: &Inspect, look: &Look, tables: &Tables) -> io::Result<Exit> {
    let color = stderr_style(look.color) == Style::Color;
    let scenario = read(&args.path, &Tables { needs_client: !args.boot, ..*tables }, color)
        .and_then(|scenario| scenario.by(args.which.strategy));
    let done = scenario.and_then(|scenario| replay(args, &scenario, look).map_err(|why| format!("error: {why}\n")));
    Ok(done.unwrap_or_else(|why| {
        tell(&why);
        Exit::Usage
    }))
}

fn replay(args: &Inspect, scenario: &Scenario, look: &Look) -> Result<Exit, String> {
    if args.operations {
        return rehearse(scenario);
    }
    let (path, plan, recorded) = (scenario.path.display(), &scenario.plan, scenario.recorded.as_ref());
    let seed = args.which.seed.or(recorded.map(|recorded| recorded.seed)).or(args.boot.then_some(0));
    let seed = Seed(seed.ok_or_else(|| format!("{path} is not a saved case: choose a seed with `--seed N`"))?);
    let names = (0..plan.nodes)
        .map(NodeId::at)
        .map(|node| scenario.protocol.node_names.apply(&node.to_string()))
        .chain((1..=plan.clients.count).map(|c| format!("c{c}")));
    if !scenario.protocol.hosted {
        return Err(format!("{path} does not run programs; use `trace` to see its events"));
    } else if let Some(name) = args.gdb.as_ref().filter(|name| names.clone().all(|known| known != **name)) {
        return Err(format!("`{name}` is neither a node nor a client of {path}"));
    } else if let Some(used) =
        args.export.as_ref().filter(|to| fs::read_dir(to).map_or(to.exists(), |mut all| all.next().is_some()))
    {
        return Err(format!("{} exists, and is not an empty directory", used.display()));
    } else if args.boot {
        return boot(args, scenario, seed, look.quiet);
    }

    // The first run finds the last event, and whether this is still the recorded run.
    let subject = Subject { scenario, side: Side::Own };
    let (mut last, mut end, mut last_in_time) = (0, 0, 0);
    let mut note = |line: serde_json::Value| {
        (last, end) = line["id"].as_u64().zip(line["t"].as_u64()).unwrap_or((last, end));
        if args.at.is_none_or(|at| end <= at.as_nanos()) {
            last_in_time = last;
        }
    };
    let Run { digest, verdict, .. } = subject.run(seed, Some(&mut note));
    if let Verdict::Inconclusive(why) = verdict {
        tell(&format!("warning: the run is inconclusive: {why}\n"));
    }
    if args.event.is_some_and(|event| event > last)
        || args.at.is_some_and(|at| at.as_nanos() > end && at > plan.duration)
    {
        return Err(format!("the run ends with event {last}, at {}", Span::nanos(end)));
    }
    let differs = recorded.is_some_and(|recorded| Seed(recorded.seed) == seed && recorded.digest != digest);
    if differs {
        tell("warning: this is not the recorded run; `replay` says what differs\n");
    }
    let mut inspector = Inspector::new(args, look.quiet, StartDate::of(&scenario.config).unwrap_or_default())?;
    let (mut result, wanted) = (None, Observe { calls: args.syscalls.is_some(), ..Observe::default() });
    let mut watch = |event: Event| {
        let (Some(id), Some(time), None) = (event.line["id"].as_u64(), event.line["t"].as_u64(), &result) else {
            return;
        };
        let is_due = id >= args.event.unwrap_or(last_in_time);
        result = match inspector.record(&event, id, time) {
            Ok(()) => is_due.then(|| inspector.finish(&event, id, Span::nanos(time))),
            Err(error) => Some(unless_closed(Err(error)).map_err(|error| format!("cannot write: {error}"))),
        };
    };
    let repeated = observe(wanted, &mut watch, |sink| subject.run(seed, Some(sink))).digest;
    result.unwrap_or_else(|| Err("the run ended earlier when it was repeated".to_owned()))?;
    // Handing a program to gdb ends the run.
    let wavers = args.gdb.is_none() && repeated != digest;
    if wavers {
        tell("warning: the run was different when it was repeated; `replay` shows where\n");
    }
    Ok(if differs || wavers { Exit::Nondeterministic } else { Exit::Pass })
}

fn rehearse(scenario: &Scenario) -> Result<Exit, String> {
    let programs = (scenario.runtime as &dyn Any).downcast_ref::<Supervised>();
    let rehearsal = programs.and_then(|programs| programs.rehearse(&scenario.setting(None, Seed(0))));
    let path = scenario.path.display();
    let (transcript, result) = rehearsal.ok_or_else(|| format!("{path} has no table [program.operations]"))?;
    let (exit, verdict) = match result {
        Ok(()) => (Exit::Pass, "ready: every template works".to_owned()),
        Err(Problem::Template(why)) => (Exit::Inconclusive, format!("\nfailed: {path}, {why}")),
        Err(Problem::Cluster(why)) => (Exit::Inconclusive, format!("not ready: {why}")),
    };
    let written = writeln!(stdout(), "{transcript}{verdict}");
    unless_closed(written).map(|()| exit).map_err(|error| format!("cannot write: {error}"))
}

fn boot(args: &Inspect, scenario: &Scenario, seed: Seed, quiet: bool) -> Result<Exit, String> {
    let programs: &Supervised =
        (scenario.runtime as &dyn Any).downcast_ref().ok_or("the scenario does not run programs")?;
    let (mut written, mut logs) = (Ok(()), BTreeMap::<String, String>::new());
    let mut log = |time: Span, node: &str, line: &str| {
        let stamp = format!("{:3}.{:03}", time.as_nanos() / 1_000_000_000, time.as_nanos() / 1_000_000 % 1000);
        let _ = writeln!(logs.entry(node.to_owned()).or_default(), "{stamp} {line}");
        if !quiet && written.is_ok() {
            written = writeln!(stdout(), "{stamp} {node} | {line}");
        }
    };
    let booted = programs.boot(&scenario.drawn(seed).setting(None, seed), args.export.as_deref(), &mut log);
    let (ending, failures) = booted.map_err(|error| error.to_string())?;
    if let Some(to) = &args.export {
        own_files::mark_export(to).map_err(|error| cannot_write(to, &error))?;
    }
    for (to, (node, log)) in args.export.iter().cycle().zip(logs) {
        fs::write(to.join(format!("{node}.log")), log).map_err(|error| cannot_write(to, &error))?;
    }
    let (exit, verdict) = match ending {
        Ending::Ready(time) => (Exit::Pass, format!("ready: the cluster started in {time}")),
        Ending::Exited(story) => (Exit::Violation, format!("failed: {story}")),
        Ending::Inconclusive(why) => (Exit::Inconclusive, format!("not ready: {why}")),
        Ending::Running(time) => (
            Exit::Inconclusive,
            format!(
                "running: no program exited in {time}; write a pattern `ready` in [program.log] to check readiness"
            ),
        ),
    };
    let written = written.and_then(|()| writeln!(stdout(), "\n{failures}\n{verdict}"));
    unless_closed(written).map(|()| exit).map_err(|error| format!("cannot write: {error}"))
}

struct Inspector<'a> {
    args: &'a Inspect,
    quiet: bool,
    start: StartDate,
    syscalls: Box<dyn Write>,
    pcap: Box<dyn Write>,
    logs: BTreeMap<String, String>,
    /// Whether the machine for gdb is down. Its processes may linger until it boots.
    is_down: bool,
}

fn create(path: Option<&Path>) -> Result<Box<dyn Write>, String> {
    Ok(match path {
        None => Box::new(io::sink()),
        Some(path) => Box::new(BufWriter::new(destination::create(path).map_err(|error| cannot_write(path, &error))?)),
    })
}

fn cannot_write(path: &Path, error: &io::Error) -> String {
    format!("cannot write {}: {error}", path.display())
}

impl Inspector<'_> {
    fn new(args: &Inspect, quiet: bool, start: StartDate) -> Result<Inspector<'_>, String> {
        let (syscalls, mut pcap) = (create(args.syscalls.as_deref())?, create(args.pcap.as_deref())?);
        pcap.write_all(&PCAP_HEADER.map(u32::to_le_bytes).concat()).map_err(|error| error.to_string())?;
        Ok(Inspector { args, quiet, start, syscalls, pcap, logs: BTreeMap::new(), is_down: false })
    }

    fn record(&mut self, event: &Event, id: u64, time: u64) -> io::Result<()> {
        let (seconds, nanos) = (time / 1_000_000_000, time % 1_000_000_000);
        if let (Some(name), line) = (self.args.gdb.as_deref(), &event.line) {
            self.is_down &= line["kind"] != "boot" || (line["node"] != name && line["client"] != name);
            self.is_down |= line["down"].as_array().is_some_and(|down| down.iter().any(|one| one == name));
        }
        for (name, output) in &event.outputs {
            let stamp = format_args!("{seconds}.{:06} #{id}", nanos / 1000);
            match output {
                Output::Call(call) => writeln!(self.syscalls, "{stamp} {name} {call}")?,
                Output::Stdout(line) | Output::Stderr(line) | Output::JobLine(_, line) => {
                    let _ = writeln!(self.logs.entry(name.clone()).or_default(), "{stamp} {line}");
                }
                Output::Packet(packet) if self.args.pcap.is_some() => {
                    let bytes = packet.to_ipv4();
                    let header = [self.start.unix_seconds() + seconds, nanos, bytes.len() as u64, bytes.len() as u64];
                    self.pcap.write_all(&[header.map(|word| (word as u32).to_le_bytes()).concat(), bytes].concat())?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn finish(&mut self, event: &Event, id: u64, time: Span) -> Result<(), String> {
        unless_closed(self.syscalls.flush().and(self.pcap.flush()))
            .map_err(|error| format!("cannot write: {error}"))?;
        if !self.quiet {
            tell(&format!("stopped after event {id}, at {time}\n"));
        }
        if let Some(to) = &self.args.export {
            destination::create_folder(to).map_err(|error| cannot_write(to, &error))?;
            own_files::mark_export(to).map_err(|error| cannot_write(to, &error))?;
            for (name, log) in &self.logs {
                fs::write(to.join(format!("{name}.log")), log).map_err(|error| cannot_write(to, &error))?;
            }
            for name in event.machines().filter(|name| name.parse::<ClientId>().is_err()) {
                fs::create_dir(to.join(name)).map_err(|error| cannot_write(to, &error))?;
                event.export(name, &to.join(name))?;
            }
        }
        let Some(name) = &self.args.gdb else { return Ok(()) };
        self.debug(name, &if self.is_down { Vec::new() } else { event.detach(name)? })
    }

    fn debug(&self, name: &str, processes: &[Process]) -> Result<(), String> {
        let list: String = processes.iter().map(|one| format!("\n  {}  {}", one.id, printable(&one.command))).collect();
        let Some(Process { host_id, .. }) = processes.iter().find(|one| self.args.pid.is_none_or(|id| id == one.id))
        else {
            return Err(if list.is_empty() {
                format!("{name} is down at this event")
            } else {
                format!("the processes of {name} are:{list}")
            });
        };
        if processes.len() > 1 && !self.quiet {
            tell(&format!("the processes of {name}, for `--pid`:{list}\n"));
        }
        // An interrupt is meant for gdb.
        let _ = signal_hook::flag::register(signal_hook::consts::SIGINT, Arc::new(AtomicBool::new(false)));
        let mut gdb = process::Command::new("gdb");
        gdb.args(["-q", "-iex", &format!("set sysroot /proc/{host_id}/root"), &format!("/proc/{host_id}/exe")]);
        let status = gdb.args(["-p", &host_id.to_string()]).args(&self.args.gdb_args).status();
        let status = status.map_err(|error| format!("cannot start gdb: {error}"))?;
        if status.success() { Ok(()) } else { Err(format!("gdb has failed with {status}")) }
    }
}

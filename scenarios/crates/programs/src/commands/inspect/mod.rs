//! `shaketable inspect`: replays a run of programs up to an event, and shows its state.

mod exec;
mod files;
mod gdb;
mod replay;
mod startup;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use clap::{ArgGroup, Args};
use serde_json::Value;
use shaketable_commands::options::number::number;
use shaketable_commands::options::{Format, Look, Which};
use shaketable_core::input::selection::ComposeOptions;
use shaketable_core::output::destination::is_stdout;
use shaketable_core::output::terminal::{print, stderr_style, tell};
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::files::read;
use shaketable_core::scenario::tables::Tables;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_text::{Exit, Style};

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("what").required(true).multiple(true).args(["boot", "operations", "export", "syscalls", "pcap", "gdb", "exec"]))]
#[command(group = ArgGroup::new("tool").args(["gdb", "exec"]))]
pub(crate) struct Inspect {
    /// Take the run from this saved case or scenario
    #[arg(value_name = "FILE")]
    #[arg(default_value_if("compose_files", clap::builder::ArgPredicate::IsPresent, "."))]
    #[arg(required = false, required_unless_present = "compose_files")]
    pub(crate) path: PathBuf,

    #[command(flatten)]
    pub(crate) which: Which,

    /// Boot the cluster once without clients, stream its logs, and list the failed calls
    #[arg(long, conflicts_with_all = ["event", "at", "syscalls", "pcap", "gdb", "exec"])]
    pub(crate) boot: bool,

    /// Try each operation template without faults, and show the requests and responses
    #[arg(long, conflicts_with_all = ["boot", "event", "at", "export", "syscalls", "pcap", "gdb", "exec", "seed"])]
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

    /// Write the system calls to this file, or to stdout for `-`
    #[arg(long, value_name = "FILE")]
    pub(crate) syscalls: Option<PathBuf>,

    /// Write the packets to this file, for Wireshark
    #[arg(long, value_name = "FILE")]
    pub(crate) pcap: Option<PathBuf>,

    /// Run the command after `--` on this service, node or client, and exit with its status
    ///
    /// While the command runs, the cluster continues without further faults, in a copy of the run
    /// that is discarded afterwards. On a terminal, the command is interactive.
    #[arg(long, requires = "arguments", value_name = "NAME")]
    pub(crate) exec: Option<String>,

    /// Attach gdb to the stopped program of this service, node or client
    ///
    /// If one of its processes crashes in the selected event, gdb attaches at the fatal signal.
    #[arg(long, value_name = "NAME")]
    pub(crate) gdb: Option<String>,

    /// Attach gdb to the process with this ID in the simulation [default: the process that has
    /// crashed, or else the first]
    #[arg(long, requires = "gdb", value_parser = number::<i32>, value_name = "ID")]
    pub(crate) pid: Option<i32>,

    /// Run this command with `--exec`, or pass these further arguments to gdb
    #[arg(last = true, requires = "tool", value_name = "ARGUMENTS")]
    pub(crate) arguments: Vec<String>,

    /// Choose the output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    #[command(flatten)]
    pub(crate) compose: ComposeOptions,
}

impl Inspect {
    pub(super) fn writes_payloads(&self) -> bool {
        self.pcap.is_some() || self.syscalls.is_some()
    }

    /// Returns the machine that gdb or a command is for.
    fn machine(&self) -> Option<&str> {
        self.gdb.as_deref().or(self.exec.as_deref())
    }
}

pub(super) fn inspect(args: &Inspect, look: &Look, tables: &Tables) -> io::Result<Exit> {
    let color = stderr_style(look.color) == Style::Color;
    let scenario = read(&args.path, &Tables { needs_client: !args.boot, ..*tables }, color)
        .and_then(|scenario| scenario.by(args.which.strategy));
    let done = scenario.and_then(|scenario| dispatch(args, &scenario, look).map_err(|why| format!("error: {why}\n")));
    Ok(done.unwrap_or_else(|why| {
        tell(&why);
        Exit::Usage
    }))
}

fn dispatch(args: &Inspect, scenario: &Scenario, look: &Look) -> Result<Exit, String> {
    if args.operations {
        return startup::rehearse(args, scenario);
    }
    if crate::machine::payloads::are_omitted() && args.writes_payloads() {
        return Err("`--pcap` and `--syscalls` write payloads, so they conflict with `--no-payloads`".to_owned());
    }
    let path = scenario.path.display();
    let recorded = scenario.recorded.as_ref().map(|recorded| recorded.seed);
    let seed = args.which.seed.or(recorded).or(args.boot.then_some(0));
    let seed = Seed(seed.ok_or_else(|| format!("{path} is not a saved case: choose a seed with `--seed N`"))?);
    validate(args, scenario)?;
    if args.boot {
        startup::boot(args, scenario, seed, look.quiet)
    } else {
        replay::replay(args, scenario, seed, look.quiet)
    }
}

fn validate(args: &Inspect, scenario: &Scenario) -> Result<(), String> {
    let (path, plan) = (scenario.path.display(), &scenario.plan);
    if !scenario.protocol.hosted {
        return Err(format!("{path} does not run programs; use `trace` to see its events"));
    }
    let nodes = NodeId::all(plan.nodes).map(|node| scenario.protocol.node_names.apply(&node.to_string()));
    let names: Vec<String> = nodes.chain((1..=plan.clients.count).map(|client| format!("c{client}"))).collect();
    if let Some(name) = args.machine().filter(|name| names.iter().all(|known| known != name)) {
        return Err(format!("`{name}` is neither a node nor a client of {path}; it has {}", names.join(", ")));
    }
    let is_used = |to: &&PathBuf| fs::read_dir(to).map_or(to.exists(), |mut all| all.next().is_some());
    if let Some(used) = args.export.as_ref().filter(is_used) {
        return Err(format!("{} exists, and is not an empty directory", used.display()));
    }
    let uses_stdout = args.gdb.is_some() || [&args.syscalls, &args.pcap].into_iter().flatten().any(|to| is_stdout(to));
    if uses_stdout && args.format.is_json() {
        return Err("`--format json` needs stdout, so it excludes `--gdb` and the file `-`".to_owned());
    }
    Ok(())
}

/// Prints a result in the chosen format.
fn report(args: &Inspect, text: &str, json: Value) -> Result<(), String> {
    print(&args.format.select(text, json)).map_err(|error| format!("cannot write: {error}"))
}

fn cannot_write(path: &Path, error: &io::Error) -> String {
    format!("cannot write {}: {error}", path.display())
}

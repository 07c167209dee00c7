//! Attaches gdb to a stopped process.

use std::process;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use shaketable_core::output::streams::child_stdout;
use shaketable_core::output::terminal::tell;
use shaketable_guest::Process;

use crate::spec::text::printable;

pub(super) struct Debugger {
    pub(super) machine: String,
    /// The id of the process inside the machine; `None` for the first.
    pub(super) process: Option<i32>,
    pub(super) arguments: Vec<String>,
    pub(super) is_quiet: bool,
}

impl Debugger {
    pub(super) fn attach(&self, processes: &[Process]) -> Result<(), String> {
        let name = &self.machine;
        let list: String = processes.iter().map(|one| format!("\n  {}  {}", one.id, printable(&one.command))).collect();
        let Some(Process { host_id, .. }) = processes.iter().find(|one| self.process.is_none_or(|id| id == one.id))
        else {
            return Err(if list.is_empty() {
                format!("{name} is down at this event")
            } else {
                format!("the processes of {name} are:{list}")
            });
        };
        if processes.len() > 1 && !self.is_quiet {
            tell(&format!("the processes of {name}, for `--pid`:{list}\n"));
        }
        // An interrupt is meant for gdb.
        let _ = signal_hook::flag::register(signal_hook::consts::SIGINT, Arc::new(AtomicBool::new(false)));
        let mut gdb = process::Command::new("gdb");
        gdb.args(["-q", "-iex", &format!("set sysroot /proc/{host_id}/root"), &format!("/proc/{host_id}/exe")]);
        gdb.args(["-p", &host_id.to_string()]).args(&self.arguments);
        let status = child_stdout().and_then(|stdout| gdb.stdout(stdout).status());
        let status = status.map_err(|error| format!("cannot start gdb: {error}"))?;
        if status.success() { Ok(()) } else { Err(format!("gdb has failed with {status}")) }
    }
}

//! Writes the system calls, packets, logs and data directories of a run.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use shaketable_core::output::terminal::unless_closed;
use shaketable_core::output::{destination, own_files};
use shaketable_guest::Output;
use shaketable_sim::base::id::ClientId;
use shaketable_sim::param::{Args, Value};

use super::{Inspect, cannot_write};
use crate::keys::MOUNTED_FILES;
use crate::machine::observer::Event;
use crate::spec::redaction::Redaction;
use crate::spec::start_date::StartDate;

/// The header of a capture file with nanosecond timestamps, whose packets start with an IP header.
const PCAP_HEADER: [u32; 6] = [0xa1b2_3c4d, 0x0004_0002, 0, 0, 0x1_0000, 101];

pub(super) struct Files<'a> {
    args: &'a Inspect,
    start: StartDate,
    redaction: &'a Redaction,
    syscalls: Box<dyn Write>,
    pcap: Box<dyn Write>,
    logs: BTreeMap<String, String>,
}

fn create(path: Option<&Path>) -> Result<Box<dyn Write>, String> {
    Ok(match path {
        None => Box::new(io::sink()),
        Some(path) => Box::new(BufWriter::new(destination::create(path).map_err(|error| cannot_write(path, &error))?)),
    })
}

/// Removes the secrets and configs that `[program]` defines from an export. They may contain the
/// values of variables.
pub(super) fn remove_mounted_files(export: &Path, program: &Args) -> io::Result<()> {
    fn entries(table: Option<&Value>) -> Vec<(&'static str, &Value)> {
        if let Some(Value::Table(table)) = table { table.iter().collect() } else { Vec::new() }
    }
    let settings = entries(program.get("groups")).into_iter().flat_map(|(_, group)| entries(Some(group)));
    let files = settings.filter(|(key, _)| *key == MOUNTED_FILES).flat_map(|(_, files)| entries(Some(files)));
    let export = export.canonicalize()?;
    for (target, _) in files {
        for machine in fs::read_dir(&export)? {
            let file = machine?.path().join(".writable").join(target.trim_start_matches('/')).canonicalize();
            // A program's link may lead out of the export.
            file.into_iter()
                .filter(|file| file.starts_with(&export) && file.is_file())
                .try_for_each(fs::remove_file)?;
        }
    }
    Ok(())
}

impl<'a> Files<'a> {
    pub(super) fn new(args: &'a Inspect, start: StartDate, redaction: &'a Redaction) -> Result<Files<'a>, String> {
        let (syscalls, mut pcap) = (create(args.syscalls.as_deref())?, create(args.pcap.as_deref())?);
        pcap.write_all(&PCAP_HEADER.map(u32::to_le_bytes).concat()).map_err(|error| error.to_string())?;
        Ok(Files { args, start, redaction, syscalls, pcap, logs: BTreeMap::new() })
    }

    pub(super) fn record(&mut self, event: &Event, id: u64, time: u64) -> io::Result<()> {
        let (seconds, nanos) = (time / 1_000_000_000, time % 1_000_000_000);
        for (name, output) in &event.outputs {
            let stamp = format_args!("{seconds}.{:06} #{id}", nanos / 1000);
            match output {
                Output::Call(call) => {
                    let line = call.line(|bytes| self.redaction.mask_payload(bytes));
                    writeln!(self.syscalls, "{stamp} {name} {line}")?;
                }
                Output::Stdout(line) | Output::Stderr(line) | Output::JobLine(_, line) => {
                    let line = self.redaction.masked(line);
                    let _ = writeln!(self.logs.entry(name.clone()).or_default(), "{stamp} {line}");
                }
                Output::Packet(packet) if self.args.pcap.is_some() => {
                    let mut packet = packet.clone();
                    self.redaction.mask_payload(packet.payload_mut());
                    let bytes = packet.to_ipv4();
                    let header = [self.start.unix_seconds() + seconds, nanos, bytes.len() as u64, bytes.len() as u64];
                    self.pcap.write_all(&[header.map(|word| (word as u32).to_le_bytes()).concat(), bytes].concat())?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Completes the files with the state after this event.
    pub(super) fn finish(&mut self, event: &Event, program: &Args) -> Result<(), String> {
        unless_closed(self.syscalls.flush().and(self.pcap.flush()))
            .map_err(|error| format!("cannot write: {error}"))?;
        let Some(to) = &self.args.export else { return Ok(()) };
        destination::create_folder(to).map_err(|error| cannot_write(to, &error))?;
        own_files::mark_export(to).map_err(|error| cannot_write(to, &error))?;
        for (name, log) in &self.logs {
            fs::write(to.join(format!("{name}.log")), log).map_err(|error| cannot_write(to, &error))?;
        }
        for name in event.machines().filter(|name| name.parse::<ClientId>().is_err()) {
            fs::create_dir(to.join(name)).map_err(|error| cannot_write(to, &error))?;
            event.export(name, &to.join(name))?;
        }
        remove_mounted_files(to, program).map_err(|error| cannot_write(to, &error))
    }
}

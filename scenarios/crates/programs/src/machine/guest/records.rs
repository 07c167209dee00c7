//! Handles the lines that programs write to files in the output directory.

use serde::de::IgnoredAny;
use shaketable_guest::{Job, STOP_FAULTS_FILE};
use shaketable_sim::base::time::Span;
use shaketable_sim::node::hosted::HostedEvent;

use super::Guest;
use crate::machine::io::{Action, Io};
use crate::machine::properties::read_record;
use crate::spec::text::printable;

/// Splits a line between adjacent objects. Without `libvoidstar`, the Rust SDK 0.2 writes a record
/// and its newline separately, so the records of two threads can share a line.
fn split_records(mut line: &str) -> Vec<&str> {
    let mut records = Vec::new();
    while line.contains("}{") {
        let mut values = serde_json::Deserializer::from_str(line).into_iter::<IgnoredAny>();
        let Some(Ok(_)) = values.next() else { break };
        let (record, rest) = line.split_at(values.byte_offset());
        records.push(record);
        line = rest;
    }
    records.push(line);
    records
}

fn stop_faults(argument: &str) -> Vec<Action> {
    let is_number = argument.chars().all(|letter| letter.is_ascii_digit() || letter == '.');
    match format!("{argument}s").parse::<Span>() {
        Ok(span) if is_number => {
            vec![Action::Log(format!("(the faults stop for {span})")), Action::Program(HostedEvent::StopFaults(span))]
        }
        _ => vec![Action::Abort(printable(&format!(
            "$ANTITHESIS_STOP_FAULTS needs a number of seconds, and got `{argument}`"
        )))],
    }
}

impl Guest {
    pub(super) fn on_record(&self, file: &str, line: &str, job: Option<Job>, io: &mut Io<'_>) {
        let supports_harness = self.config.program.supports_harness();
        if supports_harness && file == STOP_FAULTS_FILE {
            self.cluster.peers.borrow_mut().has_quiet_periods = true;
            return io.actions.extend(stop_faults(line));
        }
        io.actions.extend(self.config.history.borrow_mut().record(self.me, job, file, line));
        let records = if supports_harness && file.ends_with(".jsonl") { split_records(line) } else { vec![line] };
        for record in records {
            if read_record(&self.config.name(self.me), file, record, &mut io.actions) {
                let writer = &self.cluster.setup_writer;
                writer.set(writer.get().or(Some(self.me)));
            }
        }
    }
}

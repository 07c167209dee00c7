//! Writes the trace of a run: one JSON object per line, a header first and a footer last.
//!
//! The lines between are those of the simulator. `scenario/texts/trace.txt` describes
//! every field.

use std::io::{self, Write};
use std::mem;
use std::path::Path;

use serde_json::{Value, json};
use shaketable_histories::drawn::involved;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkKind};
use shaketable_sim::trace::json::Writer;
use shaketable_sim::trace::{Field, Line, LineSink};
use shaketable_text::{Check, add_properties_json};

use crate::debug::logs::with_logs;
use crate::execution::run_once::Subject;
use crate::output::destination;
use crate::output::terminal::unless_closed;
use crate::scenario::Strategy;

/// Runs a seed, and passes on its trace line by line.
pub fn trace(subject: Subject<'_>, seed: Seed, line: LineSink<'_>) -> Run<AnyService> {
    line(&header(subject, seed));
    let run = with_logs(|| subject.run_with_lines(seed, line));
    line(&footer(subject, &run));
    run
}

pub(super) fn header(subject: Subject<'_>, seed: Seed) -> Line {
    let scenario = subject.scenario;
    let checks = scenario.checks();
    let unchecked = checks.iter().filter(|check| check.skipped.is_some()).map(Check::short_name);
    let mut header = json!({
        "trace": 1,
        "tool": env!("CARGO_PKG_VERSION"),
        "scenario": scenario.path.display().to_string(),
        "text": hex(digest_of(&scenario.text)),
        "protocol": subject.protocol(),
        "seed": seed,
        "unchecked": unchecked.collect::<Vec<_>>(),
        "checks": checks,
    });
    if scenario.strategy != Strategy::File {
        header["strategy"] = json!(scenario.strategy);
    }
    if scenario.workload.reads_answers() {
        header["model"] = json!(scenario.workload.name); // Shipped operations need none.
    }
    let (drawn, names) = (scenario.drawn(seed), scenario.protocol.node_names);
    for (kind, nodes) in drawn.protocol.node_kinds(drawn.setting(None, seed).args, drawn.plan.nodes) {
        header["node-kinds"][kind] = nodes.iter().map(|node| names.apply(&node.to_string())).collect();
    }
    if !names.0.is_empty() {
        header["node-names"] = json!(names.0);
    }
    line_of(&header)
}

pub(super) fn footer(subject: Subject<'_>, run: &Run<AnyService>) -> Line {
    let mut footer =
        json!({ "verdict": run.verdict, "digest": hex(run.digest), "events": run.coverage.events, "end": run.end });
    let check = &subject.scenario.plan.check;
    if let Some(history) = involved(run, Budget { states: check.states, bytes: check.bytes }) {
        footer["history"] = history;
    }
    if subject.scenario.has_minimal_faults(run) {
        footer["minimal-faults"] = true.into();
    }
    if let Some(waits) = subject.scenario.waits(run) {
        footer["availability"] = json!(waits.availability());
    }
    footer["results"] = json!(run.table.counts());
    let advice = Remark::all(RemarkClass::Advice, &run.coverage);
    if let Some(Remark { reason, remedy, .. }) = advice.iter().find(|remark| remark.kind == RemarkKind::ClockFault) {
        footer["advice"] = format!("{reason}; {remedy}").into();
    }
    let ineffective = run.applied.iter().enumerate().filter(|(_, fault)| fault.acted == 0);
    let ineffective: Vec<usize> = ineffective.map(|(number, _)| number).collect();
    if subject.scenario.protocol.hosted && !ineffective.is_empty() {
        footer["ineffective-faults"] = ineffective.into();
    }
    add_properties_json(&mut footer, &run.coverage);
    line_of(&footer)
}

fn line_of(object: &Value) -> Line {
    Line::parse(&object.to_string()).expect("an object")
}

/// The file of a trace. After the first error, nothing more is written.
pub struct TraceFile {
    out: Box<dyn Write>,
    result: io::Result<()>,
    /// The lines that are not yet written.
    text: Writer,
    /// While lines are held back: the number of each event, and the end of its line in `text`.
    held: Option<Vec<(u64, usize)>>,
    /// Whether there were too many of them.
    has_overflowed: bool,
    max_held: usize,
}

/// The amount of text that is written at once, and the most that is held back, in bytes.
const CHUNK: usize = 64 << 10;
const MAX_HELD: usize = 128 << 20;

impl TraceFile {
    /// Creates a file, or writes to stdout if the path is `-`.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn create(path: &Path) -> io::Result<TraceFile> {
        destination::create(path).map(TraceFile::new)
    }

    fn new(out: Box<dyn Write>) -> TraceFile {
        TraceFile {
            out,
            result: Ok(()),
            text: Writer::default(),
            held: None,
            has_overflowed: false,
            max_held: MAX_HELD,
        }
    }

    /// Runs a seed and writes its trace.
    ///
    /// # Errors
    /// If the trace cannot be written completely. A closed pipe is no error.
    pub fn record(mut self, subject: Subject<'_>, seed: Seed) -> io::Result<()> {
        trace(subject, seed, &mut |line| self.line(line));
        self.finish()
    }

    pub(super) fn line(&mut self, line: &Line) {
        if self.has_overflowed {
            return;
        }
        let end = line.write_json(&mut self.text).char('\n').position();
        match &mut self.held {
            Some(_) if end > self.max_held => {
                (self.text, self.held, self.has_overflowed) = (Writer::default(), None, true)
            }
            Some(held) => held.push((line.number(Field::Id).unwrap_or(0), end)),
            None if end >= CHUNK => self.write(""),
            None => {}
        }
    }

    /// Holds the lines back, because some will get the results of inspections.
    pub(super) fn hold(&mut self) {
        self.held = Some(Vec::new());
    }

    /// Writes the lines that were held back, each with its inspection. If they were too many, the
    /// run is traced again.
    pub(super) fn release(&mut self, inspections: &[Line], subject: Subject<'_>, seed: Seed) {
        let inspection = |id: u64| inspections.binary_search_by_key(&Some(id), |line| line.number(Field::Id)).ok();
        let inspected = |mut line: Line, index: usize| {
            line.add_inspection(&inspections[index]);
            line
        };
        let (text, held) = (mem::take(&mut self.text), self.held.take().unwrap_or_default());
        if mem::take(&mut self.has_overflowed) {
            trace(subject, seed, &mut |line| match line.number(Field::Id).and_then(inspection) {
                Some(index) => self.line(&inspected(line.clone(), index)),
                None => self.line(line),
            });
        }
        let (text, mut written, mut start) = (text.as_str(), 0, 0);
        for (id, end) in held {
            if let Some(index) = inspection(id) {
                self.write(&text[written..start]);
                self.line(&inspected(Line::parse(text[start..end].trim_end()).expect("an object"), index));
                written = end;
            }
            start = end;
        }
        self.write(&text[written..]);
    }

    /// Writes the pending lines, and then more.
    fn write(&mut self, more: &str) {
        if self.result.is_ok() {
            self.result = [self.text.as_str(), more].iter().try_for_each(|text| self.out.write_all(text.as_bytes()));
        }
        self.text.clear();
    }

    /// # Errors
    /// If the trace could not be written completely. A closed pipe is no error.
    pub fn finish(mut self) -> io::Result<()> {
        self.write("");
        unless_closed(self.result.and_then(|()| self.out.flush()))
    }
}

fn hex(digest: u64) -> String {
    format!("{digest:016x}")
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use shaketable_text::Side;

    use super::*;
    use crate::testing::fakes::{Folder, scenario};

    const FAILING: &str = "[fake]\nright = \"3:safety\"\n";

    #[test]
    fn a_trace_has_a_header_all_events_and_a_footer() {
        let (folder, scenario) = (Folder::new("trace"), scenario("fake", FAILING));
        let path = folder.write("trace.ndjson", "old");
        let subject = Subject { scenario: &scenario, side: Side::Own };
        TraceFile::create(&path).unwrap().record(subject, Seed(3)).unwrap();
        let text = std::fs::read_to_string(path).unwrap();
        let lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        let run = subject.run(Seed(3), None);
        assert_eq!(lines.len() as u64, run.coverage.events + 2);
        assert_eq!((&lines[0]["seed"], &lines[0]["protocol"]), (&json!(3), &json!("fake")));
        let last = &lines[lines.len() - 1];
        assert_eq!(last["digest"], json!(hex(run.digest)));
        assert_eq!(last["verdict"]["violation"]["property"], json!("safety"));
    }

    #[test]
    fn an_inspection_joins_its_event_whether_the_lines_were_held_or_are_traced_again() {
        let (folder, scenario) = (Folder::new("trace-held"), scenario("fake", FAILING));
        let (path, subject) = (folder.write("trace.ndjson", "old"), Subject::own(&scenario));
        let mut expected = String::new();
        trace(subject, Seed(3), &mut |line| expected += &(line.to_json() + "\n"));
        let expected = expected.replace(r#""t":7000,"state":0"#, r#""t":7000,"state":0,"fields":[["a","1","2"]]"#);
        assert!(expected.contains("fields"));
        for max_held in [MAX_HELD, 100] {
            let mut file = TraceFile { max_held, ..TraceFile::create(&path).unwrap() };
            file.hold();
            trace(subject, Seed(3), &mut |line| file.line(line));
            assert_eq!(file.has_overflowed, max_held == 100);
            file.release(&[Line::parse(r#"{"id":7,"fields":[["a","1","2"]]}"#).unwrap()], subject, Seed(3));
            file.finish().unwrap();
            assert_eq!(std::fs::read_to_string(&path).unwrap(), expected);
        }
    }

    /// Accepts this many bytes, then fails.
    struct Short(usize, io::ErrorKind, mpsc::Sender<usize>);

    impl Write for Short {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.2.send(bytes.len()).unwrap();
            self.0 = self.0.checked_sub(bytes.len()).ok_or(self.1)?;
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_closed_pipe_is_no_error_but_a_full_disk_is() {
        let scenario = scenario("fake", FAILING);
        let subject = Subject { scenario: &scenario, side: Side::Own };
        for (kind, succeeds) in [(io::ErrorKind::BrokenPipe, true), (io::ErrorKind::StorageFull, false)] {
            let (sender, written) = mpsc::channel();
            let result = TraceFile::new(Box::new(Short(100, kind, sender))).record(subject, Seed(3));
            assert_eq!(result.is_ok(), succeeds, "{kind:?}");
            assert!(written.iter().count() > 0);
        }
    }
}

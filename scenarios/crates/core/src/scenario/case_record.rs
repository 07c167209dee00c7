//! The `[recorded]` section: what a saved case records of its run, and how that is written and
//! read.

use std::fmt::{self, Write};

use shaketable_sim::base::id::Endpoint;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::InjectedFault;
use shaketable_sim::param::Value;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::{Checkpoint, Run, Sent};
use shaketable_verdicts::fix::{Doubt, FailureRate};

use super::origin::{OriginRecord, Standing};
use crate::runtime::cause::Cause;
use crate::runtime::provenance::Provenance;

/// The record of the run from which a case was saved.
#[derive(Clone, Default)]
pub struct CaseRecord {
    /// The seed.
    pub seed: u64,
    /// The digest of the whole run.
    pub digest: u64,
    /// The version of the tool.
    pub version: String,
    /// The violation's signature.
    pub signature: String,
    /// What distinguishes failures of programs with one signature.
    pub cause: Option<Cause>,
    /// Whether experiments have shown that the failure needs each of its faults.
    pub has_minimal_faults: bool,
    /// Whether its run sets rules of consensus aside that its `[check]` need not name.
    pub omits_disabled_rules: bool,
    /// The file of the original scenario, as given on the command line; `None` for cases older than
    /// this key.
    pub scenario: Option<String>,
    /// The directory of a regression case, from where `scenario` starts.
    pub location: Option<String>,
    pub origin: OriginRecord,
    /// The loader sets this. It is not stored.
    pub standing: Standing,
    /// The test that has sent the request of a crash or a race.
    pub test: Option<String>,
    /// The test of each similar write, when the case was measured.
    pub senders: Vec<String>,
    /// A digest of each kind of write that the suite had then.
    pub write_kinds: Vec<String>,
    /// How many unnamed tests passed then, and how many were skipped, if the case's test is one.
    pub marks: Option<(u64, u64)>,
    /// The names of the patterns that had the failure too.
    pub patterns: Vec<String>,
    /// The time before the heal that the origin had for those patterns.
    pub pattern_window: Option<Span>,
    /// The doubts despite which the user has accepted the fix.
    pub waived: Vec<Doubt>,
    /// The digest of the run from which this one was shrunk, if it was.
    pub shrunk_from: Option<u64>,
    pub original: Original,
    /// The faults and messages of the run; `None` for cases older than these keys.
    pub meaning: Option<Meaning>,
    /// The files and the processor of a run of programs.
    pub provenance: Option<Provenance>,
    /// How often variations of the run failed with the bug; empty if not measured.
    pub failure_rates: Vec<FailureRate>,
    /// The digests during the run.
    pub checkpoints: Vec<Checkpoint>,
}

/// What shrinking has taken from a scenario, and the variations of its case restore.
#[derive(Clone, Copy, Default)]
pub struct Original {
    /// The time after the heal in which the system had to recover.
    pub(crate) recovery_bound: Option<Span>,
    /// Whether the script has replaced operations that the case's `[clients]` generates.
    pub has_generated_workload: bool,
}

/// The effects of a run, in terms that survive small changes of the code, unlike its digest.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Meaning {
    /// How often each fault of the file acted.
    pub acted: Vec<Acted>,
    /// The messages that were sent.
    pub(crate) messages: Vec<Traffic>,
}

/// How often a fault acted. Written as `hold ×3`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Acted {
    /// The kind of fault.
    pub(crate) kind: String,
    /// Number of times.
    pub times: u64,
}

/// The messages of one kind on one link. Written as `n1→n2 AppendEntries e2 ×31, e3 ×4`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Traffic {
    /// The sender.
    pub(crate) from: Endpoint,
    /// The receiver.
    pub(crate) to: Endpoint,
    /// The kind.
    pub(crate) kind: String,
    /// The epochs, each with its number of messages.
    pub(crate) epochs: Vec<(u64, u64)>,
}

impl CaseRecord {
    /// Returns whether the run has violated a check. Otherwise `signature` is its verdict in words.
    pub(crate) fn has_violation(&self) -> bool {
        self.signature.split_once('/').is_some_and(|(check, _)| !check.contains(' '))
    }

    /// Creates the record of a run with these faults. `signature` is the violation that it causes,
    /// or once caused.
    pub fn of(run: &Run<AnyService>, signature: String, faults: &[InjectedFault]) -> CaseRecord {
        CaseRecord {
            seed: run.seed.0,
            digest: run.digest,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            signature,
            meaning: Some(Meaning { acted: faults.iter().map(Acted::of).collect(), messages: traffic(run) }),
            checkpoints: run.checkpoints.clone(),
            ..CaseRecord::default()
        }
    }

    /// Writes the keys of `[recorded]` that are lists, with one item per line, because there may be
    /// hundreds.
    pub(crate) fn write_lists(&self, text: &mut String) {
        if let Some(Provenance { model, cpu, aims, search_seeds, .. }) = &self.provenance {
            *text += &format!("execution-model = {model}\n");
            *text += &format!("cpu = {}\nsearch-seeds = {search_seeds}\n", Value::Text(cpu.clone()));
            list(text, "aims", aims);
        }
        if !self.failure_rates.is_empty() {
            list(text, "failure-rates", &self.failure_rates);
        }
        let waived = Vec::from_iter(self.waived.iter().filter_map(|doubt| doubt.name()).map(str::to_owned));
        let settings = self.origin.fingerprint.lines();
        for (key, lines) in [
            ("senders", &self.senders),
            ("write-kinds", &self.write_kinds),
            ("patterns", &self.patterns),
            ("waived", &waived),
            ("scenario-settings", &settings),
        ] {
            if !lines.is_empty() {
                list(text, key, lines);
            }
        }
        if let Some(provenance) = &self.provenance {
            list(text, "files", &provenance.files);
        }
        if let Some(Meaning { acted, messages }) = &self.meaning {
            list(text, "acted", acted);
            list(text, "messages", messages);
        }
        let checkpoint = |place: &Checkpoint| format!("{} {} {:016x}", place.event, place.at, place.digest);
        list(text, "checkpoints", &self.checkpoints.iter().map(checkpoint).collect::<Vec<_>>());
    }
}

fn list(text: &mut String, key: &str, lines: &[impl fmt::Display]) {
    if lines.is_empty() {
        *text += &format!("{key} = []\n");
        return;
    }
    *text += &format!("{key} = [\n");
    for line in lines {
        writeln!(text, "    {},", Value::Text(line.to_string())).expect("a string takes any text");
    }
    *text += "]\n";
}

/// Returns the messages of a run: one line per kind and link.
pub(crate) fn traffic(run: &Run<AnyService>) -> Vec<Traffic> {
    let mut lines: Vec<Traffic> = Vec::new();
    for &Sent { from, to, kind, epoch, count } in &run.messages {
        match lines.last_mut().filter(|line| line.from == from && line.to == to && line.kind == kind) {
            Some(line) => line.epochs.push((epoch, count)),
            None => lines.push(Traffic { from, to, kind: kind.to_owned(), epochs: vec![(epoch, count)] }),
        }
    }
    lines
}

impl Acted {
    fn of(applied: &InjectedFault) -> Acted {
        Acted { kind: applied.kind.to_owned(), times: applied.acted }
    }

    /// Parses a line.
    pub fn read(line: &str) -> Option<Acted> {
        let (kind, times) = line.split_once(" ×")?;
        Some(Acted { kind: kind.to_owned(), times: times.parse().ok()? })
    }
}

impl Traffic {
    /// Parses a line.
    pub fn read(line: &str) -> Option<Traffic> {
        let (ends, rest) = line.split_once(' ')?;
        let (kind, epochs) = rest.split_once(' ')?;
        let (from, to) = ends.split_once('→')?;
        let epoch = |text: &str| {
            let (epoch, count) = text.strip_prefix('e')?.split_once(" ×")?;
            Some((epoch.parse().ok()?, count.parse().ok()?))
        };
        Some(Traffic {
            from: endpoint(from)?,
            to: endpoint(to)?,
            kind: kind.to_owned(),
            epochs: epochs.split(", ").map(epoch).collect::<Option<_>>()?,
        })
    }
}

fn endpoint(name: &str) -> Option<Endpoint> {
    let node = name.parse().map(Endpoint::Node);
    node.or_else(|_| name.parse().map(Endpoint::Client)).ok()
}

/// Parses a line of `checkpoints`.
pub fn read_checkpoint(line: &str) -> Option<Checkpoint> {
    let mut words = line.split(' ');
    let (event, at, digest) = (words.next()?, words.next()?, words.next()?);
    let at = at.parse::<Span>().ok()?;
    let checkpoint = Checkpoint { event: event.parse().ok()?, at: Instant::ZERO + at, digest: read_digest(digest)? };
    words.next().is_none().then_some(checkpoint)
}

/// Parses a digest: 16 hexadecimal digits.
pub fn read_digest(text: &str) -> Option<u64> {
    let digits = text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    digits.then(|| u64::from_str_radix(text, 16).ok())?
}

impl fmt::Display for Acted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ×{}", self.kind, self.times)
    }
}

impl fmt::Display for Traffic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}→{} {}", self.from, self.to, self.kind)?;
        for (place, (epoch, count)) in self.epochs.iter().enumerate() {
            write!(f, "{} e{epoch} ×{count}", if place == 0 { "" } else { "," })?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_read_as_they_are_written() {
        for line in ["n1→n2 AppendEntries e2 ×31, e3 ×4", "c1→n3 Request e0 ×1"] {
            assert_eq!(Traffic::read(line).map(|read| read.to_string()).as_deref(), Some(line));
        }
        assert_eq!(Acted::read("clock-jump ×3").map(|read| read.to_string()).as_deref(), Some("clock-jump ×3"));
        for line in
            ["", "n1→n2", "n1→n2 Vote", "n1 Vote e1 ×1", "n1→x Vote e1 ×1", "n1→n2 Vote e1", "n1→n2 Vote e1 ×1,e2 ×1"]
        {
            assert_eq!(Traffic::read(line), None, "{line}");
        }
        for line in ["", "hold", "hold ×", "hold x3", "hold ×-1"] {
            assert_eq!(Acted::read(line), None, "{line}");
        }
    }
}

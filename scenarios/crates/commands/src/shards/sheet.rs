//! The file of a shard, with one JSON object per line:
//!
//! 1. The header: `shaketable-shard` (the version of this format, 1), `tool`, `sweep` (a digest of
//!    all scenarios with their texts and seeds), `shard`, `of`, `scenarios` (the number of lines
//!    that follow), `executable`, `probes` and, for programs, `systems`.
//! 2. One line per scenario, in the order of the sweep, with its `terms` (how it is judged) and
//!    `counts` (the results of this shard's runs, with failing runs as complete cases).
//! 3. `end`, the digest of everything before it, which reveals a damaged file.
//!
//! Nothing in the file depends on when, where or how fast it was written: the same shard of the
//! same sweep gives the same bytes.

use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::{Runner, unlimited};
use shaketable_core::runtime::executions::Purpose;
use shaketable_core::runtime::identity::SystemIdentity;
use shaketable_core::scenario::{Scenario, Strategy};
use shaketable_core::sweep::counts::Part;
use shaketable_core::sweep::shard::Shard;
use shaketable_core::sweep::{VERSION, hex};
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::sorted::Set;

use super::Executable;
use crate::stored;

/// The version of the format.
const FORMAT: u64 = 1;

/// Replaces the digest of a probe that has reached a limit of the host.
const LIMITED: u64 = 0;

/// The results of a shard.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Sheet {
    /// The shard.
    pub(crate) shard: Shard,
    /// The executable that has run it.
    pub(crate) executable: Executable,
    /// The results of seeds that every shard runs.
    pub(crate) probes: Vec<Probe>,
    /// The tested system of each scenario. Empty if none runs programs.
    pub(crate) systems: Vec<SystemIdentity>,
    /// All scenarios of the sweep, with the results of this shard's runs.
    pub(crate) parts: Vec<Part>,
}

/// A run that every shard of a sweep and every start of a hunt repeats. With one executable,
/// different digests mean that the hosts differ, or that the run is nondeterministic.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Probe {
    /// The scenario's file.
    pub(crate) scenario: String,
    /// The seed.
    pub(crate) seed: u64,
    /// The digest of the run.
    #[serde(with = "hex")]
    pub(crate) digest: u64,
    /// Whether the run is the one without faults with which a hunt of programs begins.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_calm_run: bool,
}

/// Runs the first of these seeds for each protocol, whatever its planted bug.
pub(crate) fn probes<'a>(runs: impl Iterator<Item = (&'a Scenario, u64)>) -> Vec<Probe> {
    let mut known = Set::new();
    let firsts = runs.filter(|(scenario, _)| known.insert(scenario.protocol.name));
    firsts.map(|(scenario, seed)| Probe::new(scenario, Seed(seed))).collect()
}

impl Probe {
    fn new(scenario: &Scenario, seed: Seed) -> Probe {
        let digest = if scenario.generator.is_none() || scenario.strategy != Strategy::Auto {
            digest(scenario, seed)
        } else {
            let mut calm = scenario.drawn(seed).into_owned();
            calm.plan.faults.clear();
            digest(&calm, seed).map(|calm| digest_of(&(calm, planned_faults(scenario, seed))))
        };
        let digest = digest.unwrap_or(LIMITED);
        Probe { scenario: scenario.path.display().to_string(), seed: seed.0, digest, is_calm_run: false }
    }

    /// Returns the probe of a scenario of programs, from its run without faults.
    pub(crate) fn of_calm_run(scenario: &Scenario, calm: &Scenario, seed: Seed) -> Probe {
        let digest = digest(calm, seed).map_or(LIMITED, |calm| digest_of(&(calm, planned_faults(scenario, seed))));
        Probe { scenario: scenario.path.display().to_string(), seed: seed.0, digest, is_calm_run: true }
    }

    /// Returns whether only a limit of the host makes two lists differ. Nothing then shows whether
    /// their builds are the same.
    pub(crate) fn differ_by_limit(one: &[Probe], other: &[Probe]) -> bool {
        let may_agree = |(one, other): (&Probe, &Probe)| one == other || [one.digest, other.digest].contains(&LIMITED);
        one != other && one.len() == other.len() && one.iter().zip(other).all(may_agree)
    }
}

fn digest(scenario: &Scenario, seed: Seed) -> Option<u64> {
    let run = unlimited(Runner::UNLIMITED.outcome(Subject::own(scenario), seed, Purpose::Setup));
    (!run.coverage.evidence.host_limit).then_some(run.digest)
}

/// Restarts make the generated faults of programs expensive, so their plan stands in for them.
fn planned_faults(scenario: &Scenario, seed: Seed) -> Vec<String> {
    scenario.drawn(seed).plan.faults.iter().map(|fault| fault.written().to_string()).collect()
}

/// Why a file cannot be read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Flaw {
    /// It is no shard file, or one of another version or build; holds the reason.
    Foreign(String),
    /// It is incomplete or was changed.
    Damaged,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
struct Head {
    shaketable_shard: u64,
    tool: String,
    #[serde(with = "hex")]
    sweep: u64,
    shard: u32,
    of: NonZeroU32,
    scenarios: u64,
    executable: Executable,
    probes: Vec<Probe>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    systems: Vec<SystemIdentity>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct End {
    #[serde(with = "hex")]
    end: u64,
}

impl Sheet {
    /// Returns the digest that identifies the sweep. Two sweeps are the same if they have the same
    /// scenarios, with the same names, texts and seeds, in the same order.
    pub(crate) fn sweep(&self) -> u64 {
        let terms: Vec<_> = self.parts.iter().map(|part| &part.terms).collect();
        digest_of(&line(&terms))
    }

    /// Returns the name of this shard's file, which no shard of another sweep has.
    pub(crate) fn file_name(&self) -> String {
        format!("shard-{:016x}-{:04}-of-{:04}.ndjson", self.sweep(), self.shard.number(), self.shard.count())
    }

    /// Returns whether this is the name of a shard file.
    pub(crate) fn is_file_name(name: &str) -> bool {
        name.starts_with("shard-") && name.ends_with(".ndjson")
    }

    /// Returns the text of the file.
    pub(crate) fn render(&self) -> String {
        let head = Head {
            shaketable_shard: FORMAT,
            tool: VERSION.to_owned(),
            sweep: self.sweep(),
            shard: u32::try_from(self.shard.number()).expect("no more shards than fit"),
            of: self.shard.count(),
            scenarios: self.parts.len() as u64,
            executable: self.executable,
            probes: self.probes.clone(),
            systems: self.systems.clone(),
        };
        let mut text = line(&head);
        text.extend(self.parts.iter().map(line));
        let end = line(&End { end: digest_of(&text) });
        text + &end
    }

    /// Parses the text of a file.
    ///
    /// # Errors
    /// If it differs in any byte from what a shard of this version of the tool would have written.
    pub(crate) fn parse(text: &str) -> Result<Sheet, Flaw> {
        let (first, _) = text.split_once('\n').unwrap_or((text, ""));
        let value: Value = match first.parse() {
            Ok(value) => value,
            Err(_) if is_truncated_header(first) => return Err(Flaw::Damaged),
            Err(_) => Value::Null,
        };
        if value.get("shaketable-shard").is_none() {
            return Err(Flaw::Foreign("it is not a shard file".to_owned()));
        }
        if value["shaketable-shard"] != FORMAT {
            let found = &value["shaketable-shard"];
            return Err(Flaw::Foreign(format!("its format is {found}, but this tool reads {FORMAT}")));
        }
        if value["tool"] != VERSION {
            return Err(Flaw::Foreign(format!(
                "it was written by version {} of this tool, but this is version {VERSION}",
                value["tool"]
            )));
        }
        let body = verified_body(text).ok_or(Flaw::Damaged)?;
        let sheet = match stored::shard::upgrade(body) {
            Some(upgraded) => Sheet::read(&upgraded),
            None => Sheet::read(body).filter(|sheet| sheet.render() == text),
        };
        sheet.ok_or_else(|| Flaw::Foreign("it was written by a different build of this tool".to_owned()))
    }

    fn read(body: &str) -> Option<Sheet> {
        let mut lines = body.lines();
        let head: Head = serde_json::from_str(lines.next()?).ok()?;
        let parts: Vec<Part> = lines.map(serde_json::from_str).collect::<Result<_, _>>().ok()?;
        let shard = Shard::new(head.shard, 1, head.of).ok()?;
        let sheet = Sheet { shard, executable: head.executable, probes: head.probes, systems: head.systems, parts };
        let plausible = sheet.parts.iter().all(|part| part.counts.are_plausible());
        (plausible && sheet.parts.len() as u64 == head.scenarios).then_some(sheet)
    }
}

/// Returns whether this may be the rest of a first line that a crash of the machine cut short: an
/// empty one, zeros that were never overwritten, or the beginning of a header.
fn is_truncated_header(line: &str) -> bool {
    let left = line.trim_matches(|letter: char| letter.is_whitespace() || letter == '\0');
    left.starts_with(BEGIN) || BEGIN.starts_with(left)
}

/// The beginning of every shard file.
const BEGIN: &str = "{\"shaketable-shard\":";

/// Returns the text without its last line, if that line holds the digest of the text before it.
fn verified_body(text: &str) -> Option<&str> {
    let (body, last) = text.split_at(text.strip_suffix('\n')?.rfind('\n')? + 1);
    let End { end } = serde_json::from_str(last).ok()?;
    (end == digest_of(&body)).then_some(body)
}

fn line(value: &impl Serialize) -> String {
    let mut text = serde_json::to_string(value).expect("it has no key but text");
    text.push('\n');
    text
}

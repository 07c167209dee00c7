//! Reads `[expect]`, `seeds` and `[recorded]`: the expected outcome, the seeds, and the record of a
//! saved case.

use std::ops::Range;

use shaketable_sim::check::CHECKS;
use shaketable_sim::check::leaders::ELECTION_SAFETY;
use shaketable_sim::check::lost_writes;
use shaketable_sim::param::{Args, Param, Raw, RawKind, Value, suggest};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::bound::{BOUNDS, SHARE};
use shaketable_sim::plan::disabled::disables;
use shaketable_sim::plan::guarantee::EVENTUAL;
use shaketable_sim::plan::guarantee::LEADER_STABILITY;
use shaketable_sim::plan::sequence::SEQUENCE;
use shaketable_sim::protocol::{ProtocolType, WorkloadType};
use shaketable_sim::result::properties::{PROPERTY_CHECKS, split_property};
use shaketable_verdicts::fix::{Doubt, FailureRate};

use super::disabled::disabled;
use super::sections::Sections;
use super::span;
use super::{Parser, parse_seeds};
use crate::runtime::Driver;
use crate::runtime::provenance::{Aim, FileHash, Provenance, SEARCH_SEEDS};
use crate::scenario::case_record::Original;
use crate::scenario::case_record::{Acted, CaseRecord, Meaning, Traffic, read_checkpoint, read_digest};
use crate::scenario::origin::{Fingerprint, OriginRecord, Standing};
use crate::scenario::tables::{EXPECT, REACH, milestones};
use crate::scenario::{Expect, Expected};

/// Default number of seeds, from 0. It applies if neither `seeds` nor the expected violation gives
/// one.
const SEEDS: u64 = 100;

impl Parser<'_> {
    /// Reads the expected outcome and the seeds, and adds the bounds on the service to the plan.
    pub(super) fn expect(
        &mut self,
        sections: &Sections,
        protocol: Option<&'static ProtocolType>,
        mut plan: Option<&mut Plan>,
    ) -> Option<(Expect, Range<u64>)> {
        protocol.into_iter().for_each(|protocol| self.validate_disabled(sections, protocol));
        let (args, reach) = self.expectation(protocol);
        plan.iter_mut().for_each(|plan| self.add_bounds(&args, plan));
        let raw = self.root.get("expect").and_then(|expect| expect.get("verdict"));
        let seeds = self.seeds(sections);
        let (verdict, seeds) = match (args.get("verdict")?, raw) {
            (Value::Table(violation), Some(raw)) => self.violation(sections, protocol?, raw, violation, seeds?)?,
            _ => (Expected::Pass, seeds?.unwrap_or(0..SEEDS)),
        };
        let every_fault_strikes = args.get("every-fault-strikes") != Some(&Value::Flag(false));
        // A saved case has one run, and an expected violation ends the sweep early.
        let requires_evidence = !sections.is_saved_case && matches!(verdict, Expected::Pass);
        Some((Expect { verdict, reach, every_fault_strikes, requires_evidence }, seeds))
    }

    fn add_bounds(&mut self, args: &Args, plan: &mut Plan) {
        for (key, _) in BOUNDS {
            let Some((value, raw)) = args.get(key).zip(self.key_in("expect", key)) else { continue };
            if *value == Value::Names(Vec::new()) {
                continue;
            } else if self.runtime.driver() != Driver::Clients {
                self.error(raw.error(format!("`{key}` needs the operations of clients")).help("let a test check it"));
            } else if matches!(value, Value::Table(bounds) if bounds.iter().next().is_none()) {
                self.error(raw.error("no percentile has a bound").help("write a table such as `{ p99 = \"100ms\" }`"));
            }
        }
        plan.expect.read_bounds(args);
    }

    /// Returns whether the scenario's programs may report a property with this name.
    pub(super) fn is_property(&self, name: &str) -> bool {
        self.runs_programs() && split_property(name).is_some() && !name.contains(char::is_control)
    }

    /// Reads `[expect]` and its `reach`, whose keys are the common counts and this protocol's
    /// milestones. If the protocol is unknown, the milestones of all protocols are allowed.
    fn expectation(&mut self, protocol: Option<&'static ProtocolType>) -> (Args, Vec<(&'static str, u64)>) {
        let mut written = self.table_or_empty("expect");
        let reach = match &mut written.kind {
            RawKind::Table(entries) => {
                // No shape describes a list of tables, so `observations` reads it.
                entries.retain(|entry| entry.key != SEQUENCE);
                entries.extract_if(.., |entry| entry.key == "reach").next()
            }
            _ => None,
        };
        let args = self.table("expect", &[EXPECT], &written);
        let Some(reach) = reach else { return (args, Vec::new()) };
        let mut milestones: Vec<Param> = match protocol {
            Some(protocol) => milestones(protocol),
            None if self.runs_programs() => return (args, Vec::new()),
            None => self.tables.protocols.iter().flat_map(milestones).collect(),
        };
        let properties = reach.value.entries().iter().filter(|goal| self.is_property(&goal.key));
        milestones.extend(properties.map(|goal| REACH[0].with_name(goal.key.clone().leak())));
        let reach = self.table("reach", &[REACH, &milestones], &reach.value);
        (args, reach.iter().map(|(name, _)| (name, reach.count(name))).collect())
    }

    /// Reads the record of a saved case.
    pub(super) fn recorded(&mut self, seeds: Option<&Range<u64>>) -> Option<CaseRecord> {
        let raw = self.root.get("recorded")?;
        let args = self.section("recorded");
        let digest = self.digest(args.get("digest"), raw.get("digest"));
        let Some(Value::Count(seed)) = args.get("seed") else { return None };
        if let (Some(seeds), Some(place)) = (seeds, raw.get("seed"))
            && !seeds.contains(seed)
        {
            let outside = format!("the recorded seed {seed} is outside the seed range {}..{}", seeds.start, seeds.end);
            self.error(place.error(outside));
        }
        let (Some(Value::Text(version)), Some(Value::Text(signature))) = (args.get("version"), args.get("signature"))
        else {
            return None;
        };
        let (version, signature) = (version.clone(), signature.clone());
        let [scenario, location, cause, test, text] =
            ["scenario", "location", "cause", "test", "scenario-text"].map(|key| match args.get(key) {
                Some(Value::Text(text)) => Some(text.clone()),
                _ => None,
            });
        let shrunk_from = match raw.get("shrunk-from") {
            Some(raw) => Some(self.digest(args.get("shrunk-from"), Some(raw))?),
            None => None,
        };
        let hashes = self.lines(raw.get("scenario-settings"), "line of hashes", HASHES, Fingerprint::read_line);
        let senders = self.lines(raw.get("senders"), "test", "", |line| Some(line.to_owned()));
        let write_kinds = self.lines(raw.get("write-kinds"), "digest", "", |line| Some(line.to_owned()));
        let patterns = self.lines(raw.get("patterns"), "pattern", "", |line| Some(line.to_owned()));
        let waived = self.lines(raw.get("waived"), "doubt", "`regress refresh` writes this key", Doubt::read);
        let failure_rates = self.lines(
            raw.get("failure-rates"),
            "failure rate",
            "write a line such as `shifted 6 of 58`",
            FailureRate::read,
        );
        let checkpoints = self.lines(raw.get("checkpoints"), "checkpoint", CHECKPOINT, read_checkpoint);
        let meaning = self.meaning(raw);
        let provenance = match args.get("cpu") {
            Some(Value::Text(cpu)) if self.runs_programs() => Some(Provenance {
                model: args.get("execution-model").map_or(1, |_| args.count("execution-model")),
                cpu: cpu.clone(),
                files: self.lines(raw.get("files"), "file hash", "write `SHA256  PATH`", FileHash::read),
                aims: self.lines(
                    raw.get("aims"),
                    "fault target",
                    "write a line such as `fault 1 after-sync n1`",
                    Aim::read,
                ),
                search_seeds: args.get("search-seeds").map_or(SEARCH_SEEDS, |_| args.count("search-seeds")),
            }),
            _ => None,
        };
        Some(CaseRecord {
            seed: *seed,
            digest: digest?,
            version,
            signature,
            cause: cause.as_deref().map(crate::stored::causes::read),
            has_minimal_faults: args.get("minimal-faults") == Some(&Value::Flag(true)),
            omits_disabled_rules: crate::stored::case_defaults::predates_rules(raw),
            scenario,
            location,
            shrunk_from,
            original: Original {
                recovery_bound: span(&args, "recovery-bound"),
                has_generated_workload: args.get("generated-workload") == Some(&Value::Flag(true)),
            },
            meaning,
            provenance,
            failure_rates,
            origin: OriginRecord { fingerprint: Fingerprint(hashes.concat()), text },
            standing: Standing::default(),
            test,
            senders,
            write_kinds,
            patterns,
            marks: match (args.get("passed-marks"), args.get("skipped-marks")) {
                (Some(Value::Count(passed)), Some(Value::Count(skipped))) => Some((*passed, *skipped)),
                _ => None,
            },
            pattern_window: span(&args, "pattern-window"),
            waived,
            checkpoints,
        })
    }

    /// Reads the faults and messages of the recorded run, if the file has them.
    fn meaning(&mut self, raw: &Raw) -> Option<Meaning> {
        let (written, messages) = (raw.get("acted")?, raw.get("messages")?);
        let acted = self.lines(Some(written), "fault record", ACTED, Acted::read);
        let messages = self.lines(Some(messages), "message record", MESSAGES, Traffic::read);
        let faults = match self.root.get("fault").map(|fault| &fault.kind) {
            Some(RawKind::List(faults)) => faults.len(),
            _ => 0,
        };
        if acted.len() != faults {
            let error = written.error(format!(
                "the number of `[[fault]]` tables ({faults}) differs from the number of `acted` entries ({})",
                acted.len()
            ));
            self.error(error.help("write one entry per fault, or omit `acted` and `messages`"));
        }
        Some(Meaning { acted, messages })
    }

    /// Reads `seeds`. Returns `Some(None)` if the file has none, and `None` if they are invalid.
    fn seeds(&mut self, sections: &Sections) -> Option<Option<Range<u64>>> {
        let Some(raw) = self.root.get("seeds") else { return Some(None) };
        let Some(Value::Text(text)) = sections.top.get("seeds") else { return None };
        match parse_seeds(text) {
            Ok(seeds) => Some(Some(seeds)),
            Err(why) => {
                self.error(raw.error(why));
                None
            }
        }
    }

    fn violation(
        &mut self,
        sections: &Sections,
        protocol: &'static ProtocolType,
        raw: &Raw,
        violation: &Args,
        seeds: Option<Range<u64>>,
    ) -> Option<(Expected, Range<u64>)> {
        let signature = violation.text("violation");
        self.validate_signature(sections, protocol, raw.get("violation").unwrap_or(raw), signature);
        let within = violation.get("within-seeds").map(|_| violation.count("within-seeds"));
        let seeds = seeds.unwrap_or(0..within.unwrap_or(SEEDS));
        let count = seeds.end - seeds.start;
        if let (Some(within), Some(place)) = (within.filter(|within| *within > count), raw.get("within-seeds")) {
            let error = place.error(format!("`within-seeds` is {within}, but the number of seeds is only {count}"));
            self.error(error.help("widen `seeds`, or omit it"));
            return None;
        }
        Some((Expected::Violation { signature: signature.to_owned(), within_seeds: within.unwrap_or(count) }, seeds))
    }

    /// Reports a signature that this protocol cannot violate, or whose check is turned off.
    fn validate_signature(&mut self, sections: &Sections, protocol: &ProtocolType, raw: &Raw, signature: &str) {
        let (check, property) = match signature.split_once('/') {
            Some((check, property)) => (check, Some(property)),
            None => (signature, None),
        };
        if signature == SHARE {
            return self.error(
                raw.error("no single seed violates a share").help("expect `liveness/bound`, and omit the share"),
            );
        }
        let properties = || protocol.properties.iter().map(|property| property.name);
        let known = match (check, property) {
            _ if self.is_property(signature) => true,
            (_, None) if self.runs_programs() && PROPERTY_CHECKS.iter().any(|known| known.name() == check) => true,
            ("race", None | Some("state" | "error")) => self.runs_programs(),
            ("invariant", Some(name)) => properties().any(|known| known == name),
            (check, property) => CHECKS.iter().any(|(name, _)| *name == check) && property != Some(""),
        };
        if !known {
            let full: Vec<String> = properties().map(|name| format!("invariant/{name}")).collect();
            let checks = CHECKS.iter().map(|(name, _)| *name).filter(|name| check != "invariant" || check != *name);
            let names = checks.chain(full.iter().map(String::as_str));
            self.error(
                raw.error(format!("no check reports a violation of `{signature}`")).help(suggest(signature, names)),
            );
            return;
        }
        let is_rule = protocol.rules.iter().any(|rule| Some(rule.property().name) == property);
        let consensus = sections.check.get("consensus");
        let checked = match (check, sections.check.get("invariants")) {
            _ if signature == lost_writes::SIGNATURE => sections.check.get("level") == Some(&Value::Choice(EVENTUAL)),
            ("consistency", _) => {
                let selected = match (sections.check.get("level"), sections.check.get("model")) {
                    (Some(Value::Choice("linearizable")), Some(Value::Text(model))) => Some(model.as_str()),
                    (Some(&Value::Choice(level)), _)
                        if sections.check.get("linearizable") != Some(&Value::Flag(false)) =>
                    {
                        Some(level)
                    }
                    _ => None,
                };
                selected.is_some_and(|selected| property.is_none_or(|expected| expected == selected))
            }
            ("linearizability" | "isolation", _) if sections.check.get("level").is_some() => false,
            ("linearizability" | "isolation", _) => {
                let other = sections.workload.and_then(WorkloadType::history_check).is_some_and(|own| own != check);
                !other && sections.check.get("linearizable") != Some(&Value::Flag(false))
            }
            ("invariant", _) if is_rule && consensus.is_some() => consensus == Some(&Value::Flag(true)),
            ("invariant", Some(Value::Names(names))) => {
                let checked = |property: &str| names.iter().any(|name| name == "all" || name == property);
                property.map_or_else(|| properties().any(checked), checked)
            }
            ("liveness", _) if property == Some(LEADER_STABILITY) => {
                sections.check.get("leader-changes").is_some() || protocol.properties.contains(&ELECTION_SAFETY)
            }
            // A case follows the bounds of its scenario, and is fixed if that no longer has one.
            ("liveness", _) if sections.is_saved_case => true,
            ("liveness", _) => {
                BOUNDS.iter().all(|(key, own)| *own != signature || self.key_in("expect", key).is_some())
            }
            (SEQUENCE, _) => self.key_in("expect", SEQUENCE).is_some(),
            ("lease", _) => {
                sections.check.get("leases") == Some(&Value::Flag(true)) && consensus != Some(&Value::Flag(false))
            }
            _ => true,
        };
        if !checked || disables(disabled(sections), signature) {
            let error = raw.error(format!("a violation of `{signature}` is expected, but that check is disabled"));
            self.error(error.help("see `[check]`"));
        }
    }

    fn digest(&mut self, value: Option<&Value>, raw: Option<&Raw>) -> Option<u64> {
        let Some(Value::Text(text)) = value else { return None };
        let digest = read_digest(text);
        if let (None, Some(raw)) = (digest, raw) {
            self.error(raw.error(format!("`{text}` is not a valid digest")).help("a digest has 16 hexadecimal digits"));
        }
        digest
    }

    /// Reads a list of lines that all have the same format.
    fn lines<T>(&mut self, raw: Option<&Raw>, what: &str, form: &str, read: fn(&str) -> Option<T>) -> Vec<T> {
        let items: &[Raw] = match raw {
            Some(Raw { kind: RawKind::List(items), .. }) => items,
            Some(raw) => std::slice::from_ref(raw),
            None => &[],
        };
        let mut lines = Vec::new();
        for item in items {
            let RawKind::Text(text) = &item.kind else { continue }; // Reported when its shape was read.
            match read(text) {
                Some(line) => lines.push(line),
                None => self.error(item.error(format!("`{text}` is not a valid {what}")).help(form)),
            }
        }
        lines
    }
}

const CHECKPOINT: &str = "write the event count, time and digest, such as \"4096 1.25s 00c0ffee00c0ffee\"";
const HASHES: &str = "restore the line, or remove the key to use the stored settings";
const ACTED: &str = "write the fault type and how often it took effect, such as \"hold ×3\"";
const MESSAGES: &str = "write the link, the message type and the count per epoch, such as \"n1→n2 Vote e1 ×3, e2 ×1\"";

//! Finds the events of a run at which its faults were injected.
//!
//! The trace is the only input, so it does not matter whether a trigger, a branch or mere luck has
//! placed a fault.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use shaketable_core::runtime::provenance::Aim;
use shaketable_sim::base::time::Span;
use shaketable_sim::result::CrashSite;
use shaketable_sim::result::properties::split_property;
use shaketable_sim::world::log_milestone;

use crate::machine::observer::Event;

/// A fault that follows an event by more than this is considered unrelated to it.
const MAX_DELAY: Span = Span::millis(100);

/// The sources of events, with those first that are most likely to survive a change of the code.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    Milestone,
    Property,
    LogLine,
}

/// The latest occurrence of an event.
struct Occurrence {
    source: Source,
    machine: String,
    time: u64,
    /// The position among the occurrences of all events.
    position: u64,
    /// How often the event has occurred.
    count: u64,
}

#[derive(Default)]
pub(super) struct AimFinder {
    aims: Vec<Aim>,
    latest: BTreeMap<String, Occurrence>,
    position: u64,
}

impl AimFinder {
    pub(crate) fn observe(&mut self, event: &Event) {
        let line = &event.line;
        let time = line["t"].as_u64().unwrap_or(0);
        if let Some(number) = line["number"].as_u64().filter(|_| line["kind"] == "fault") {
            self.add_aims(number as usize, time);
        }
        let Some(machine) = ["node", "to", "client"].into_iter().find_map(|key| line[key].as_str()) else { return };
        let effects = line["effects"].as_array().into_iter().flatten();
        for (source, name) in effects.filter_map(|effect| milestone_of(effect.as_str()?)) {
            self.position += 1;
            let count = self.latest.get(&name).map_or(0, |known| known.count) + 1;
            let occurrence = Occurrence { source, machine: machine.to_owned(), time, position: self.position, count };
            self.latest.insert(name, occurrence);
        }
    }

    /// A fix often removes the crash site of its bug, so a fault at one gets a second aim.
    fn add_aims(&mut self, fault: usize, time: u64) {
        let Some(first) = self.aim_of(fault, time, |_| true) else { return };
        let needs_second = is_site(&first.milestone);
        self.aims.push(first);
        if needs_second {
            self.aims.extend(self.aim_of(fault, time, |name| !is_site(name)));
        }
    }

    /// Chooses the event right before a fault, or else the rarest recent one.
    fn aim_of(&self, fault: usize, time: u64, is_eligible: fn(&str) -> bool) -> Option<Aim> {
        let recent = self.latest.iter().filter(|(name, _)| is_eligible(name)).filter_map(|(name, seen)| {
            // A trigger or a branch injects its fault a nanosecond after the event.
            let delay = Span::nanos(time.checked_sub(seen.time + 1)?);
            (delay <= MAX_DELAY).then_some((name, seen, delay))
        });
        let immediate = recent.clone().filter(|(.., delay)| *delay == Span::ZERO);
        let (name, seen, delay) = immediate
            .min_by_key(|(_, seen, _)| (seen.source, seen.count, Reverse(seen.position)))
            .or_else(|| recent.min_by_key(|(_, seen, _)| (seen.count, Reverse(seen.position))))?;
        Some(Aim { fault, milestone: name.clone(), machine: seen.machine.clone(), delay })
    }

    pub(crate) fn finish(self) -> Vec<Aim> {
        self.aims
    }
}

fn is_site(milestone: &str) -> bool {
    milestone.starts_with(CrashSite::PREFIX)
}

/// Returns the name by which a trigger can wait for an effect.
fn milestone_of(effect: &str) -> Option<(Source, String)> {
    match effect.strip_prefix("reached ") {
        Some(name) if split_property(name).is_some() => Some((Source::Property, name.to_owned())),
        Some(name) => Some((Source::Milestone, name.to_owned())),
        None => Some((Source::LogLine, log_milestone(effect)?)),
    }
}

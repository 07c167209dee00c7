//! Finds the events of a run at which its faults were injected.

use shaketable_sim::protocol::internal::split_property;

use super::observer::Event;
use crate::runtime::provenance::Aim;

#[derive(Default)]
pub(super) struct AimFinder {
    aims: Vec<Aim>,
    last_milestone: Option<(u64, String, String)>,
}

impl AimFinder {
    pub(super) fn observe(&mut self, event: &Event) {
        let (line, time) = (&event.line, event.line["t"].as_u64().unwrap_or(0));
        let effects = line["effects"].as_array().into_iter().flatten();
        let reached = effects.filter_map(|effect| effect.as_str()?.strip_prefix("reached "));
        // Generated faults wait for crash points and log patterns, never for properties.
        if let Some(milestone) = reached.max_by_key(|name| split_property(name).is_none()) {
            let machine = ["node", "to", "client"].into_iter().find_map(|key| line[key].as_str());
            self.last_milestone = machine.map(|machine| (time, milestone.to_owned(), machine.to_owned()));
        }
        // A trigger injects its fault a nanosecond later.
        if let (Some(number), Some((_, milestone, machine))) =
            (line["number"].as_u64(), self.last_milestone.clone().filter(|(reached, ..)| reached + 1 == time))
        {
            self.aims.push(Aim { fault: number as usize, milestone, machine });
        }
    }

    pub(super) fn finish(self) -> Vec<Aim> {
        self.aims
    }
}

//! The defaults of `[heal]`.

use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::param::{Raw, RawKind, Value};
use shaketable_sim::plan::{Heal, Plan};

use super::safeguards::set_default;
use super::sections::Sections;
use super::{Parser, span};
use crate::scenario::strategy::ELECTIONS;
use crate::stored::case_defaults;

/// The longest time that a protocol gets before its first check, unless the file states more.
const LONGEST_RECOVERY: Span = Span::secs(3_600);

/// Returns a time, or the upper end of a range. Errors are reported when the fault is read.
fn upper_end(raw: &Raw) -> Option<Span> {
    match &raw.kind {
        RawKind::Text(text) => text.parse().ok(),
        RawKind::List(ends) => upper_end(ends.last()?),
        _ => upper_end(raw.get("uniform")?),
    }
}

/// Returns whether the heal of a plan with its stated faults ends permanent ones.
pub(super) fn restores_quorum(sections: &Sections, plan: &Plan) -> bool {
    match sections.heal.as_ref().and_then(|heal| heal.get("restore-quorum")) {
        Some(stated) => *stated == Value::Flag(true),
        None => plan.heal.is_none() || !plan.has_permanent_failure(),
    }
}

/// Returns whether the heal waits for faults of a stated length.
pub(super) fn finishes_faults(sections: &Sections) -> bool {
    match &sections.heal {
        Some(heal) => heal.get("finish-faults") == Some(&Value::Flag(true)),
        None => !sections.is_saved_case,
    }
}

impl Parser<'_> {
    /// Ends the faults of a protocol after `duration`, unless the file has a heal. A saved case
    /// omits it if its failure needs none.
    pub(super) fn heal_at_end(&self, sections: &Sections, plan: &mut Plan) {
        let needs_heal = !sections.is_saved_case || case_defaults::needs_heal(self.root);
        if plan.heal.is_none() && needs_heal && !self.runs_programs() {
            // Elections need time to show.
            let within = plan.check.leader_changes.map_or(Span::ZERO, |_| plan.duration);
            plan.heal = Some(Heal::new(Instant::ZERO + plan.duration, within));
            plan.set_extend_to(Some(self.runtime.recovery_bound().max(within)));
        }
    }

    /// Fills in the omitted keys. In a plan, `within` is the time until the first check, and
    /// `extend-to` holds a bound that differs from it.
    pub(super) fn complete_heal(&self, sections: &mut Sections) {
        let (Some(heal), Some(duration)) = (&mut sections.heal, span(&sections.top, "duration")) else { return };
        let states = |key| self.key_in("heal", key).is_some();
        if heal.get("at").is_none() && !states("at") {
            heal.set("at", Value::Span(self.default_heal_time(duration)));
        }
        // A heal after the end is reported later.
        let Some(rest) = span(heal, "at").map(|at| duration - at.min(duration)) else { return };
        let is_new_program = self.runs_programs() && !sections.is_saved_case;
        let (within, bound) = match span(heal, "within").filter(|_| states("within")) {
            Some(within) if states("extend-to") && !self.runs_programs() => (within, None),
            Some(within) if within > rest => (rest, Some(within)),
            Some(within) => (within, is_new_program.then_some(within)),
            // For programs, the longer of `within` and `extend-to` is the bound.
            None if is_new_program && states("extend-to") => {
                let stated = self.root.get("heal").and_then(|heal| upper_end(heal.get("extend-to")?));
                (stated.filter(|&bound| bound > Span::ZERO).map_or(rest, |bound| bound.min(rest)), None)
            }
            None if self.runs_programs() => (rest, is_new_program.then(|| self.runtime.recovery_bound().max(duration))),
            None => (rest, Some(self.runtime.recovery_bound())),
        };
        heal.set("within", Value::Span(within));
        bound.into_iter().for_each(|bound| set_default(heal, "extend-to", Value::Span(bound)));
    }

    /// Returns 60% of the duration, or a later time that lets the stated faults run their course.
    fn default_heal_time(&self, duration: Span) -> Span {
        let usual = Span::nanos(duration.as_nanos() / 5 * 3);
        let Some(RawKind::List(faults)) = self.root.get("fault").map(|raw| &raw.kind) else { return usual };
        let end = |fault: &Raw| {
            let time = |key| upper_end(fault.get(key)?);
            let halfway = |start: Span| Span::nanos(start.as_nanos().midpoint(duration.as_nanos()));
            let stated = time("until").or_else(|| Some(time("at")? + time("for")?));
            stated.or_else(|| time("at").or(time("since")).filter(|&start| start >= usual).map(halfway))
        };
        let ends = faults.iter().flat_map(Raw::entries).filter_map(|entry| end(&entry.value));
        ends.fold(usual, Ord::max).min(duration - Span::millis(1).min(duration))
    }

    /// Lengthens the default bound for a protocol whose own timeouts are about as long.
    pub(super) fn outlast_timeouts(&self, timeout: Option<Span>, plan: &mut Plan) {
        let is_stated = ["within", "extend-to"].iter().any(|key| self.key_in("heal", key).is_some());
        if let (Some(timeout), false) = (timeout, is_stated) {
            plan.set_extend_to(plan.recovery_bound(false).map(|bound| bound.max(timeout.times(ELECTIONS))));
        }
    }

    /// Postpones the first check until it `fits` the protocol, whose invariants may need more time
    /// after the heal than the duration leaves. The default bound grows with it.
    pub(super) fn leave_time_to_recover(&self, plan: &mut Plan, fits: &dyn Fn(&Plan) -> bool) {
        let Some(bound) = plan.extend_to().filter(|_| !self.runs_programs()) else { return };
        let states = |key: &&str| self.key_in("heal", key).is_some();
        let is_fixed = ["at", "within", "extend-to"].iter().all(states);
        let limit = if ["within", "extend-to"].iter().any(states) { bound } else { LONGEST_RECOVERY };
        while let Some(mut heal) = plan.heal.filter(|heal| !is_fixed && heal.within < limit && !fits(plan)) {
            heal.within = heal.within.times(2).max(Span::secs(1)).min(limit);
            plan.heal = Some(Heal { extend_to: Some(bound.max(heal.within)), ..heal });
        }
    }
}

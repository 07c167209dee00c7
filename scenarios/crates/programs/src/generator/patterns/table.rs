//! The patterns: a table of actions, and the conditions under which some of them are repeated.
//!
//! Some defects need an aged or degraded system, so each condition is combined with the restarts
//! and the power loss. A hunt's list has each combination once and rotates its target, and random
//! runs sample the other targets.

use shaketable_sim::base::time::Span;

use super::conditions::AddFaults;
use super::targets::Targets::{self, *};
use super::{conditions, containers, faults, short};
use crate::generator::builder::Builder;
use crate::generator::consensus;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    /// It fits beside a test, and this name in `[swarm] without` disables it.
    Timed(&'static str),
    /// The same for steps of the clock. They are permanent, so they end a pack.
    Clock,
    /// It would outlast the deadlines of a test.
    Long,
    /// It begins beside a test that has deadlines, and outlasts them. If the test fails after its
    /// own period of faults, the run checks nothing.
    BesideTest,
}

/// The parts of the list. They share a hunt's work by their cost.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Family {
    /// One kind of fault, which can share its run.
    Short,
    /// One kind of fault, which needs a whole run.
    Whole,
    /// Repeated and combined faults.
    Repeated,
    Outage,
    /// The actions under the condition with this index.
    Conditional(usize),
}

#[derive(Clone, Copy)]
pub(super) struct Action {
    name: &'static str,
    pub(super) targets: Targets,
    pub(super) class: Class,
    pub(super) add: AddFaults,
}

/// Ages or degrades a system before an action.
#[derive(Clone, Copy)]
pub(super) struct Condition {
    name: &'static str,
    pub(super) targets: Targets,
    pub(super) class: Class,
    pub(super) add: fn(&mut Builder<'_>, &str, Span, AddFaults),
}

#[derive(Clone, Copy)]
pub(super) struct Pattern {
    pub(super) family: Family,
    pub(super) condition: Option<Condition>,
    pub(super) action: Action,
}

const PERIODIC: Class = Class::Timed("periodic");
const BLACKOUTS: Class = Class::Timed("blackouts");
const FAILOVERS: Class = Class::Timed("failovers");

const fn row(name: &'static str, targets: Targets, class: Class, add: AddFaults) -> Action {
    Action { name, targets, class, add }
}

const RESTART: Action = row("restart", Roles, PERIODIC, short::restart);
const POWER_LOSS: Action = row("power loss", System, PERIODIC, short::power_loss);
const ROLLING_RESTART: Action = row("rolling restart", System, PERIODIC, short::rolling_restart);
const STAGGERED_RESTART: Action = row("staggered restart", FirstDependency, BLACKOUTS, conditions::staggered_restart);
const RESTART_OF_ALL: Action = row("restart of all", System, BLACKOUTS, conditions::restart_of_all);
const RESTART_OF_OTHERS: Action =
    row("restart of the others", FirstDependency, BLACKOUTS, conditions::restart_of_others);

/// In each table, the most fruitful rows come first.
const SHORT: &[Action] = &[
    RESTART,
    row("pause", Roles, PERIODIC, short::pause),
    POWER_LOSS,
    row("new address", Dependencies, PERIODIC, faults::new_address),
    row("full disk", Writers, PERIODIC, faults::full_disk),
    row("restart with an earlier clock", Groups, Class::Clock, faults::restart_with_earlier_clock),
    row("lost response", FirstDependency, PERIODIC, short::lost_response),
    row("partition", Roles, PERIODIC, short::partition),
    row("held link", FirstDependency, PERIODIC, short::held_link),
    row("earlier clock", System, Class::Clock, short::earlier_clock),
    row("slow link", FirstDependency, PERIODIC, short::slow_link),
    row("dropped connections", FirstDependency, PERIODIC, short::dropped_connections),
    row("steps between clock readings", Groups, Class::Clock, short::steps_between_readings),
    row("slow disk", Writers, PERIODIC, short::slow_disk),
    row("failed lookup", FirstDependency, PERIODIC, short::failed_lookup),
    row("later clock", System, Class::Clock, short::later_clock),
    row("failed syncs", Writers, PERIODIC, faults::failed_syncs),
    ROLLING_RESTART,
    row("unordered restart", System, BLACKOUTS, containers::unordered_restart),
    row("new addresses of all", System, BLACKOUTS, containers::new_addresses),
    row("clock skew", Groups, Class::Clock, containers::clock_skew),
    row("killed child", Groups, PERIODIC, short::killed_child),
];

const WHOLE: &[Action] = &[
    row("restarts", Dependencies, PERIODIC, faults::restarts),
    row("permanent loss", Expendable, FAILOVERS, faults::permanent_loss),
    row("large snapshot", Cluster, FAILOVERS, consensus::large_snapshot),
    row("late member", Cluster, FAILOVERS, consensus::late_member),
    row("replaced leader", Cluster, FAILOVERS, consensus::replaced_leader),
    row("preemption", System, PERIODIC, faults::preemption),
];

const REPEATED: &[Action] = &[
    row("audits", System, BLACKOUTS, faults::audits),
    row("power losses", Groups, PERIODIC, faults::power_losses),
    row("audited disk errors", Cluster, BLACKOUTS, faults::audited_disk_errors),
    row("returning clients", Cluster, PERIODIC, faults::returning_clients),
    STAGGERED_RESTART,
    row("pauses", Dependencies, PERIODIC, faults::pauses),
    row("half-open connections", Dependencies, PERIODIC, faults::half_open_connections),
    row("slow links", Dependencies, PERIODIC, faults::slow_links),
    row("held links", Dependencies, PERIODIC, faults::held_links),
    row("lost responses", Groups, PERIODIC, faults::lost_responses),
    row("restarts during elections", Cluster, FAILOVERS, faults::restarts_during_elections),
    row("failed lookups", Dependencies, PERIODIC, faults::failed_lookups),
    row("restart with a later clock", Groups, Class::Clock, faults::restart_with_later_clock),
    RESTART_OF_ALL,
    RESTART_OF_OTHERS,
    row("forward steps between clock readings", Groups, Class::Clock, short::forward_steps_between_readings),
    row("brief full disks", Writers, PERIODIC, faults::brief_full_disks),
];

const OUTAGES: &[Action] = &[
    row("short outage", Dependencies, Class::Long, faults::short_outage),
    row("spaced restarts", Dependencies, Class::Long, faults::spaced_restarts),
    row("outage under load", Dependencies, Class::BesideTest, faults::outage_under_load),
    row("long pause", Holders, Class::Long, faults::long_pause),
    row("paused processes", Roles, Class::Long, faults::paused_processes),
    row("outage", Roles, Class::Long, faults::outage),
    row("idle period", System, Class::Long, faults::idle_period),
    row("isolation", Holders, Class::Long, |run, node, start| conditions::isolation(run, node, start, |_, _, _| {})),
    row("long outage", Dependencies, Class::Long, faults::long_outage),
];

const CONDITIONS: [Condition; 4] = [
    Condition { name: "after failovers", targets: Replicas, class: Class::Long, add: conditions::failovers },
    Condition { name: "in an isolation", targets: Nodes, class: Class::Long, add: conditions::isolation },
    Condition { name: "in a catch-up", targets: Replicas, class: FAILOVERS, add: conditions::catch_up },
    Condition { name: "after a burst of writes", targets: Replicas, class: Class::Long, add: conditions::burst },
];

/// The actions that each condition gets.
const CONDITIONAL: [Action; 6] =
    [STAGGERED_RESTART, POWER_LOSS, RESTART_OF_OTHERS, RESTART, ROLLING_RESTART, RESTART_OF_ALL];

impl Pattern {
    pub(super) fn all() -> impl Iterator<Item = Pattern> {
        let plain =
            [(Family::Short, SHORT), (Family::Whole, WHOLE), (Family::Repeated, REPEATED), (Family::Outage, OUTAGES)];
        let plain = plain.map(|(family, actions)| (family, None, actions));
        let conditional =
            (0..).zip(CONDITIONS).map(|(index, one)| (Family::Conditional(index), Some(one), &CONDITIONAL[..]));
        plain.into_iter().chain(conditional).flat_map(|(family, condition, actions)| {
            actions.iter().map(move |&action| Pattern { family, condition, action })
        })
    }

    pub(super) fn named(name: &str) -> Option<Pattern> {
        Pattern::all().find(|pattern| pattern.name() == name)
    }

    pub(super) fn name(&self) -> String {
        let action = self.action.name;
        self.condition.map_or_else(|| action.to_owned(), |condition| format!("{action} {}", condition.name))
    }

    pub(super) fn targets(&self) -> Targets {
        self.condition.map_or(self.action.targets, |condition| condition.targets)
    }
}

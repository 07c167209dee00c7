//! Coverage: what runs exercised, in numbers.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::evidence::EvidenceCounts;
use super::fault_counts::{FaultCounts, NeverStruck};
use super::properties::PropertyCounts;
use super::remark::{Remark, RemarkClass, RemarkEffect};
use super::total::{Total, is_default};
use crate::base::sort::CompactSort;
use crate::facts::Milestone;
use crate::faults::trigger::Counters;

impl Coverage {
    /// Returns the counts that the triggers of faults compare.
    pub(crate) fn counters(&self) -> Counters {
        Counters { commits: self.commits, leader_changes: self.leader_changes, completed_ops: self.completed_ops }
    }

    /// Keeps the faults that did not strike in other runs either. Coverage without events is of no
    /// run, and says nothing.
    fn add_never_struck(&mut self, other: &Coverage) {
        if self.events == 0 {
            self.never_struck.clone_from(&other.never_struck);
        } else if other.events > 0 {
            self.never_struck.retain_mut(|fault| {
                let same =
                    other.never_struck.iter().find(|same| same.number == fault.number && same.kind == fault.kind);
                same.inspect(|same| fault.reason = fault.reason.max(same.reason)).is_some()
            });
        }
    }

    /// Returns the largest of its counts.
    pub fn largest_count(&self) -> u64 {
        let kinds = self.kinds.values().flat_map(|kind| [kind.struck, kind.acted]);
        let properties = self.property_counts.values().map(Total::largest);
        let named = self.named().into_iter().map(|(_, number)| number);
        named.chain(kinds).chain(properties).fold(self.evidence.largest(), u64::max)
    }

    /// Returns the coverage of a run before its first event, for a protocol with these milestones.
    pub(crate) fn before(milestones: &[Milestone]) -> Coverage {
        let mut coverage = Coverage::default();
        coverage.milestones.extend(milestones.iter().map(|milestone| (Cow::Borrowed(milestone.name), 0)));
        coverage
    }
}

macro_rules! coverage {
    (
        always { $($(#[doc = $doc:literal])* $field:ident = $name:literal,)* }
        if_counted { $($(#[doc = $rare_doc:literal])* $rare:ident = $rare_name:literal,)* }
    ) => {
        /// Counts of everything that a run exercised. The names are those of `[expect] reach`.
        #[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
        #[serde(deny_unknown_fields)]
        pub struct Coverage {
            $($(#[doc = $doc])* #[serde(rename = $name)] pub $field: u64,)*
            $($(#[doc = $rare_doc])* #[serde(rename = $rare_name, default, skip_serializing_if = "Option::is_none")]
            pub $rare: Option<u64>,)*
            /// How often nodes have reached each [milestone](Milestone) of their protocol, by its
            /// name.
            pub milestones: BTreeMap<Cow<'static, str>, u64>,
            /// The injected faults, by the name of their kind.
            #[serde(rename = "faults-by-kind")] pub kinds: BTreeMap<Cow<'static, str>, FaultCounts>,
            /// The planned faults that were not injected in any of the runs.
            #[serde(rename = "never-struck", default, skip_serializing_if = "Vec::is_empty")]
            pub never_struck: Vec<NeverStruck>,
            /// What the runs have tested, and what they have left out.
            pub evidence: EvidenceCounts,
            /// The properties that hosted nodes have reported, by name.
            #[serde(rename = "properties", default, skip_serializing_if = "BTreeMap::is_empty")]
            pub property_counts: BTreeMap<String, PropertyCounts>,
            /// Whether these runs had more properties than a sum keeps.
            #[serde(rename = "omits-properties", default, skip_serializing_if = "is_default")]
            pub omits_properties: bool,
        }

        impl Coverage {
            /// The name and meaning of every number that exists for every protocol. The meanings
            /// are printed, and are the doc comments of the fields.
            pub const NAMES: &'static [(&'static str, &'static str)] = &[$(($name, concat!($($doc),*)),)*];

            /// Returns every number with its name: those of every run, then the others by name.
            pub fn named(&self) -> Vec<(&str, u64)> {
                let milestones = self.milestones.iter().map(|(name, &number)| (name.as_ref(), number));
                let mut all = Vec::from_iter([$(($name, self.$field),)*].into_iter().chain(milestones));
                $(all.extend(self.$rare.map(|number| ($rare_name, number)));)*
                if all.len() > Self::NAMES.len() + self.milestones.len() {
                    all[Self::NAMES.len()..].compact_sort();
                }
                all
            }

            /// Returns the counter or the milestone with this name, or 0 if there is none.
            pub(crate) fn count(&self, name: &str) -> u64 {
                match name {
                    $($name => self.$field,)*
                    _ => self.milestones.get(name).copied().unwrap_or(0),
                }
            }

            /// Adds the numbers of another run.
            pub fn add(&mut self, other: &Coverage) {
                self.add_never_struck(other);
                $(self.$field += other.$field;)*
                for (name, number) in &other.milestones {
                    *self.milestones.entry(name.clone()).or_default() += number;
                }
                $(other.$rare.into_iter().for_each(|number| *self.$rare.get_or_insert(0) += number);)*
                self.evidence.add(&other.evidence);
                self.add_properties(other);
                for (kind, &FaultCounts { struck, acted }) in &other.kinds {
                    let sum = self.kinds.entry(kind.clone()).or_default();
                    (sum.struck, sum.acted) = (sum.struck + struck, sum.acted + acted);
                }
            }
        }
    };
}

coverage! {
    always {
        /// Operations that received a response.
        completed_ops = "completed-ops",
        /// Operations that were rejected on every attempt, and so had no effect.
        failed_ops = "failed-ops",
        /// Operations with an unknown outcome.
        unknown_ops = "unknown-ops",
        /// Retries of operations.
        retries = "retries",
        /// Times a client was redirected to another node.
        redirects = "redirects",
        /// Completed operations that were invoked after the heal.
        ops_after_heal = "ops-after-heal",
        /// Times a node became leader.
        leader_changes = "leader-changes",
        /// Times a node became leader while another node still considered itself leader.
        rival_leaders = "rival-leaders",
        /// Times a node became a candidate.
        elections = "elections",
        /// The highest number of committed entries known to any node.
        commits = "commits",
        /// The highest number of committed membership changes known to any node.
        reconfigurations = "reconfigurations",
        /// The highest epoch that any node reached.
        epochs = "epochs",
        /// Processes that crashed or stopped.
        crashes = "crashes",
        /// Processes that crashed between two effects of one handler.
        crashes_between_effects = "crashes-between-effects",
        /// Process restarts.
        restarts = "restarts",
        /// Restarts after which a node knew of fewer committed entries than before.
        commits_forgotten = "commits-forgotten",
        /// Unsynced records lost in crashes.
        records_lost = "records-lost",
        /// Records torn by crashes.
        records_torn = "records-torn",
        /// Durable records that were corrupted.
        records_rotted = "records-rotted",
        /// Disks that were erased.
        disks_wiped = "disks-wiped",
        /// Syncs that completed.
        syncs = "syncs",
        /// Syncs that failed.
        syncs_failed = "syncs-failed",
        /// Syncs that took longer because of a fault.
        syncs_slowed = "syncs-slowed",
        /// Writes that failed because the disk was full.
        writes_refused = "writes-refused",
        /// Messages sent between nodes or between clients and nodes.
        sent = "messages-sent",
        /// Messages delivered.
        delivered = "messages-delivered",
        /// Messages lost at random.
        lost = "messages-lost",
        /// Messages dropped because their link was cut when they were sent.
        cut_on_sending = "messages-cut-on-sending",
        /// Messages dropped because their link was cut when they arrived.
        cut_on_arrival = "messages-cut-on-arrival",
        /// Messages dropped because the node was down when they arrived.
        dropped_down = "messages-dropped-node-down",
        /// Messages that were delivered twice.
        duplicated = "messages-duplicated",
        /// Messages that were delayed so that others could overtake them.
        reordered = "messages-reordered",
        /// Messages delayed by a slow link.
        slowed = "messages-slowed",
        /// Messages delayed by a `hold` fault.
        held = "messages-held",
        /// Events that waited because their node was paused.
        paused_events = "events-paused",
        /// Clock jumps.
        clock_jumps = "clock-jumps",
        /// Clocks whose rate was changed.
        clock_drifts = "clock-drifts",
        /// Commands sent to nodes.
        commands = "commands",
        /// Faults injected.
        faults = "faults",
        /// Effective faults: those that affected a message, sync, process, record or clock.
        faults_acted = "faults-acted",
        /// Timers that fired.
        timers = "timers",
        /// Total number of events.
        events = "events",
    }
    if_counted {
        /// Injections that `max-down` has suppressed.
        faults_suppressed = "faults-suppressed",
        /// Threads of hosted nodes that a `preempt` fault has stalled.
        preemptions = "preemptions",
        /// Times a run has continued past its end, for a recovery.
        recovery_extensions = "recovery-extensions",
        /// Passing runs of hosted nodes without clients or test commands, which need no operation.
        runs_without_workload = "runs-without-workload",
        /// Runs whose test commands ended before the first fault, and rested until the heal.
        tests_before_faults = "tests-ended-before-faults",
    }
}

impl Remark {
    /// Adds it to a coverage, unless that has it and it is not counted.
    pub fn add_to(&self, coverage: &mut Coverage) {
        let count = coverage.evidence.remarks.of(self.clone());
        *count += u64::from(*count == 0 || self.effect == RemarkEffect::Counted);
    }

    /// Returns the remarks of a class, sorted by their texts.
    pub fn all(class: RemarkClass, coverage: &Coverage) -> Vec<Remark> {
        let all = coverage.evidence.remarks.iter().map(|(remark, _)| remark);
        all.filter(|remark| remark.class == class).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::Obstacle;

    #[test]
    fn a_fault_never_struck_if_it_did_so_in_no_run() {
        let run = |faults: &[(usize, Obstacle)]| {
            let never = |&(number, reason)| NeverStruck { number, kind: "crash".into(), reason };
            Coverage { events: 1, never_struck: faults.iter().map(never).collect(), ..Coverage::default() }
        };
        let both = run(&[(1, Obstacle::NoTarget), (2, Obstacle::TooLate)]);
        let second = run(&[(2, Obstacle::MaxDown)]);
        let mut sum = Coverage::default();
        [&both, &Coverage::default(), &second, &both].into_iter().for_each(|run| sum.add(run));
        assert_eq!(sum.never_struck, second.never_struck);
    }

    #[test]
    fn what_runs_exercised_adds_up() {
        let one = |kind, struck, acted| Coverage {
            syncs: 2,
            milestones: BTreeMap::from([(Cow::Borrowed("snapshots-taken"), 3)]),
            kinds: BTreeMap::from([(Cow::Borrowed(kind), FaultCounts { struck, acted })]),
            ..Coverage::default()
        };
        let mut sum = one("crash", 5, 4);
        sum.add(&one("pause", 1, 0));
        sum.add(&one("crash", 2, 2));
        let kinds = [("crash", FaultCounts { struck: 7, acted: 6 }), ("pause", FaultCounts { struck: 1, acted: 0 })];
        assert_eq!((sum.syncs, sum.milestones["snapshots-taken"]), (6, 9));
        assert_eq!(sum.kinds, BTreeMap::from(kinds.map(|(kind, struck)| (Cow::Borrowed(kind), struck))));
    }

    #[test]
    fn a_rare_counter_is_named_among_the_milestones_once_it_is_counted() {
        let milestones = BTreeMap::from([(Cow::Borrowed("leader"), 3), (Cow::Borrowed("ready"), 1)]);
        let mut sum = Coverage { milestones, ..Coverage::default() };
        assert_eq!(sum.named()[Coverage::NAMES.len()..], [("leader", 3), ("ready", 1)]);
        sum.add(&Coverage { preemptions: Some(0), ..Coverage::default() });
        assert_eq!(sum.named()[Coverage::NAMES.len()..], [("leader", 3), ("preemptions", 0), ("ready", 1)]);
    }

    #[test]
    fn coverage_is_read_back_as_it_was_written_and_nothing_may_be_missing_or_unknown() {
        let milestones = BTreeMap::from([(Cow::Borrowed("snapshots-taken"), 3)]);
        let kinds = BTreeMap::from([(Cow::Borrowed("crash"), FaultCounts { struck: 5, acted: 4 })]);
        let coverage = Coverage { completed_ops: 7, events: u64::MAX, milestones, kinds, ..Coverage::default() };
        let written = serde_json::to_value(&coverage).unwrap();
        assert_eq!(written["faults-by-kind"]["crash"]["acted"], 4);
        assert_eq!((&written["completed-ops"], &written["milestones"]["snapshots-taken"]), (&7.into(), &3.into()));
        assert_eq!(serde_json::from_value::<Coverage>(written.clone()).unwrap(), coverage);
        let read = |text: &str| serde_json::from_str::<Coverage>(text);
        assert!(read(&written.to_string().replace("\"retries\":0,", "")).is_err(), "a missing number was read");
        assert!(read(&written.to_string().replace("retries", "retires")).is_err(), "an unknown number was read");
    }
}

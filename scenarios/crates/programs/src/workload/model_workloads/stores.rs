//! The checks of a set whose operations are templates: duplicates, stores that buffer, the
//! agreement of replicas, and backups.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::check::invariant::Property;
use shaketable_sim::node::hosted::final_reads_start;
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::guarantee::CONVERGENCE;
use shaketable_sim::plan::workload::hosted::{FinalRead, HostedWorkload};
use shaketable_sim::spec::history::{History, Operation, Outcome};

use super::operations::{self, Modeled, Op};
use super::{Checker, READS};
use crate::spec::operations::workloads::BACKUP;
use crate::spec::operations::{Guarantees, Templates};
use crate::workload::checking::{Checked, end, inconclusive, may_precede, of_final_reads, require, result, violated};
use crate::workload::node::Response;

const CONTENTS: Property = Property {
    name: "set-contents",
    doc: "no acknowledged element is lost, and no element appears twice or without having been added",
};
const AGREEMENT: Property = Property {
    name: CONVERGENCE,
    doc: "after the heal, all replicas converge to the same set, which has all acknowledged elements",
};
const BACKUPS: Property = Property {
    name: "backup-contents",
    doc: "an acknowledged backup can be read, and contains the elements that were added before it",
};

/// One in this many additions is replaced by a backup.
const BACKUP_INTERVAL: u64 = 8;

type Call = Operation<Modeled>;

pub(super) const PROPERTIES: [Property; 3] = [CONTENTS, AGREEMENT, BACKUPS];

pub(super) fn properties(templates: &Templates) -> Vec<Property> {
    let Guarantees { agree, visible_within, .. } = templates.guarantees;
    let agreement = (agree || visible_within.is_some()).then_some(AGREEMENT);
    [CONTENTS].into_iter().chain(agreement).chain(templates.get(BACKUP).map(|_| BACKUPS)).collect()
}

/// Reads a response. After the first fault, a read of a store that buffers also lists the missing
/// elements that a fault may have undone.
pub(super) fn decode(op: &Op, response: &Value) -> Result<Response<Value>, String> {
    Ok(match (operations::decode(op, response)?, response.get("excused"), response.get("unreadable")) {
        (Response::Ok(_), _, Some(why)) => Response::Ok(json!({ "unreadable": why })),
        (Response::Ok(elements), Some(excused), _) => Response::Ok(json!({ "elements": elements, "excused": excused })),
        (other, ..) => other,
    })
}

/// A successful `read` or `restore`.
struct View<'h> {
    call: &'h Call,
    key: Key,
    elements: Vec<u64>,
    excused: BTreeSet<u64>,
    follows_fault: bool,
}

impl<'h> View<'h> {
    fn of(call: &'h Call) -> Option<View<'h>> {
        let (Op::Read(key) | Op::Restore(key, _)) = call.op else { return None };
        let ret = result(call)?;
        let numbers = |list: &'h Value| list.as_array().into_iter().flatten().filter_map(Value::as_u64);
        let mut elements: Vec<u64> = numbers(ret.get("elements").unwrap_or(ret)).collect();
        elements.sort_unstable();
        let excused = ret.get("excused").into_iter().flat_map(numbers).collect();
        Some(View { call, key, elements, excused, follows_fault: ret.is_object() })
    }

    fn has(&self, element: u64) -> bool {
        self.elements.binary_search(&element).is_ok()
    }

    fn describe(&self, what: &str) -> String {
        format!("{} {} {what}", self.call.id, self.call.op)
    }
}

/// The additions of a history, by set and element.
struct Additions<'h>(BTreeMap<(Key, u64), &'h Call>);

impl<'h> Additions<'h> {
    fn of(history: &'h History<Modeled>) -> Additions<'h> {
        let entry =
            |call: &'h Call| if let Op::Add(key, element) = call.op { Some(((key, element), call)) } else { None };
        Additions(history.iter().filter_map(entry).collect())
    }

    fn get(&self, key: Key, element: u64) -> Option<&'h Call> {
        self.0.get(&(key, element)).copied()
    }

    /// Returns the additions to a set that were acknowledged more than `delay` before `until`.
    fn due(&self, key: Key, delay: Span, until: Instant) -> impl Iterator<Item = (u64, &'h Call)> {
        let own = self.0.range((key, 0)..=(key, u64::MAX)).map(|((_, element), add)| (*element, *add));
        own.filter(move |(_, add)| result(add).is_some() && end(add) + delay < until)
    }

    fn check_origins(&self, view: &View<'_>, property: Property) -> Checked {
        if let Some(pair) = view.elements.windows(2).find(|pair| pair[0] == pair[1]) {
            let about: Vec<_> = [view.call].into_iter().chain(self.get(view.key, pair[0])).collect();
            return violated(property, view.describe(&format!("returned {} twice", pair[0])), &about);
        }
        for element in &view.elements {
            let add = self.get(view.key, *element);
            if !add.is_some_and(|add| may_precede(add, view.call)) {
                let what = format!("returned {element}, which no operation can have written by then");
                return violated(
                    property,
                    view.describe(&what),
                    &[view.call].into_iter().chain(add).collect::<Vec<_>>(),
                );
            }
        }
        Ok(())
    }

    /// Returns an element that a view must have, and lacks.
    fn missing(&self, view: &View<'_>, delay: Span, until: Instant) -> Option<(u64, &'h Call)> {
        self.due(view.key, delay, until).find(|(element, _)| !view.has(*element) && !view.excused.contains(element))
    }
}

fn lacks(view: &View<'_>, (element, add): (u64, &Call), property: Property) -> Checked {
    violated(property, view.describe(&format!("lacks the acknowledged element {element}")), &[view.call, add])
}

pub(super) struct StoreChecker {
    inner: Checker,
    guarantees: Guarantees,
    has_backups: bool,
    /// The nodes that get a final read; `None` stands for any.
    replicas: Vec<Option<NodeId>>,
    give_up: Span,
    final_reads: Instant,
    /// From this time on, a run is no longer extended for replicas that lag.
    last_reads: Instant,
}

impl StoreChecker {
    pub(super) fn new(inner: Checker, templates: &Templates, plan: &Plan) -> StoreChecker {
        let guarantees = templates.guarantees;
        let all = templates.replicas().iter().copied().map(Some);
        StoreChecker {
            inner,
            guarantees,
            has_backups: templates.get(BACKUP).is_some(),
            replicas: if guarantees.agree { all.collect() } else { vec![None] },
            give_up: plan.clients.give_up,
            final_reads: final_reads_start(plan),
            last_reads: plan.heal.zip(plan.extend_to()).map_or(Instant::ZERO, |(heal, limit)| heal.at + limit),
        }
    }

    fn delay(&self) -> Span {
        self.guarantees.visible_within.unwrap_or(Span::ZERO)
    }

    /// A fault may delay replicas for any time, so only the final reads must then be complete.
    fn may_lag(&self, view: &View<'_>) -> bool {
        view.follows_fault && self.guarantees.visible_within.is_some()
    }

    /// With `reads = 0`, replicas need only converge, and the run waits for that.
    fn is_eventual(&self) -> bool {
        self.inner.is_replicated && self.inner.args.count(READS.name) == 0
    }

    fn check_reads(&self, history: &History<Modeled>, reads: &[View<'_>], additions: &Additions<'_>) -> Checked {
        reads.iter().try_for_each(|read| additions.check_origins(read, CONTENTS))?;
        if !self.guarantees.are_weak() && !self.is_eventual() {
            let is_plain = |call: &&Call| matches!(call.op, Op::Add(..) | Op::Read(_));
            return self.inner.check(&history.iter().filter(is_plain).cloned().collect(), CONTENTS);
        }
        for read in reads.iter().filter(|read| !self.may_lag(read) && !self.is_eventual()) {
            let missing = additions.missing(read, self.delay(), read.call.invoked.at);
            missing.map_or(Ok(()), |missing| lacks(read, missing, CONTENTS))?;
        }
        require(!reads.is_empty(), "no read succeeded")
    }

    /// Returns the last read of each set at each replica, if it is one of the final reads.
    fn last_views<'v, 'h>(&self, reads: &'v [View<'h>]) -> Vec<&'v View<'h>> {
        let late = reads.iter().filter(|read| read.call.invoked.at >= self.final_reads || self.inner.is_scripted);
        let last: BTreeMap<_, _> =
            late.map(|read| ((read.key, self.guarantees.agree.then_some(read.call.node)), read)).collect();
        last.into_values().collect()
    }

    /// Returns whether an addition has had the time to reach every replica before a read.
    fn has_spread(&self, add: Option<&Call>, read: &View<'_>) -> bool {
        let last_effect = |add: &Call| if result(add).is_some() { end(add) } else { add.invoked.at + self.give_up };
        add.is_none_or(|add| last_effect(add) + self.delay() < read.call.invoked.at)
    }

    /// A violation of convergence makes the simulator wait and read again, until `last_reads`.
    fn check_convergence(&self, reads: &[View<'_>], additions: &Additions<'_>) -> Checked {
        let last = self.last_views(reads);
        for view in &last {
            let is_last = view.call.invoked.at >= self.last_reads;
            let delay = if is_last { self.delay() } else { Span::ZERO };
            let others = || last.iter().filter(|other| other.key == view.key);
            if let Some(missing) = additions.missing(view, delay, view.call.invoked.at) {
                let is_lost = is_last && others().all(|other| !other.has(missing.0));
                return lacks(view, missing, if is_lost { CONTENTS } else { AGREEMENT });
            }
            let is_settled = |element: &&u64| !is_last || self.has_spread(additions.get(view.key, **element), view);
            for other in others() {
                if let Some(element) = other.elements.iter().filter(is_settled).find(|element| !view.has(**element)) {
                    let what = format!("lacks {element}, which another replica has");
                    return violated(AGREEMENT, view.describe(&what), &[view.call, other.call]);
                }
            }
        }
        let has_due =
            last.iter().any(|view| additions.due(view.key, self.delay(), view.call.invoked.at).next().is_some());
        let lags = last.iter().any(|view| additions.missing(view, Span::ZERO, view.call.invoked.at).is_some());
        require(!lags || has_due, "no element is older than `visible-within`")?;
        let has_pair = last.windows(2).any(|pair| pair[0].key == pair[1].key);
        if self.guarantees.agree && !has_pair {
            return Err(inconclusive("agreement cannot be checked: no set was read at two replicas in the end"));
        }
        Ok(())
    }

    fn check_backups(&self, history: &History<Modeled>, additions: &Additions<'_>) -> Checked {
        let mut is_checked = false;
        for view in history.iter().filter(|call| matches!(call.op, Op::Restore(..))).filter_map(View::of) {
            let Op::Restore(key, number) = view.call.op else { continue };
            let Some(backup) = history.iter().find(|call| call.op == Op::Backup(key, number)) else { continue };
            if let Some(why) = result(view.call).and_then(|ret| ret.get("unreadable")?.as_str()) {
                let what = format!("cannot read the backup: {why}");
                return violated(BACKUPS, view.describe(&what), &[backup, view.call]);
            }
            additions.check_origins(&view, BACKUPS)?;
            let missing = additions.missing(&view, self.delay(), backup.invoked.at);
            if let Some((element, add)) = missing.filter(|_| !self.may_lag(&view)) {
                let what = format!("lacks the element {element}, which was acknowledged before the backup");
                return violated(BACKUPS, view.describe(&what), &[add, backup, view.call]);
            }
            is_checked = true;
        }
        require(is_checked, "no backup was acknowledged and read")
    }

    fn check(&self, history: &History<Modeled>) -> Vec<Checked> {
        let rules = &self.inner.rules;
        let additions = Additions::of(history);
        let reads: Vec<_> = history.iter().filter(|call| matches!(call.op, Op::Read(_))).filter_map(View::of).collect();
        let mut results = vec![rules.check(CONTENTS, || self.check_reads(history, &reads, &additions))];
        if self.has_backups {
            results.push(rules.check(BACKUPS, || self.check_backups(history, &additions)));
        }
        if self.guarantees.agree || self.guarantees.visible_within.is_some() || self.is_eventual() {
            results.push(rules.check(AGREEMENT, || self.check_convergence(&reads, &additions)).map_err(of_final_reads));
        }
        results
    }
}

fn last_backup(history: &History<Modeled>) -> Option<&Call> {
    history.iter().rfind(|call| matches!(call.op, Op::Backup(..)) && result(call).is_some())
}

impl HostedWorkload<Modeled> for StoreChecker {
    fn adapt(&self, op: Op, _: Instant, history: &History<Modeled>) -> Op {
        let Op::Add(key, element) = op else { return op };
        // Until one has succeeded, backups are frequent, so that short runs have one too.
        let is_due = element % BACKUP_INTERVAL == 0 || (element % 2 == 0 && last_backup(history).is_none());
        if self.has_backups && !self.inner.is_scripted && is_due { Op::Backup(key, element) } else { op }
    }

    fn missing_reads(&self, history: &History<Modeled>, since: Instant) -> Option<Vec<FinalRead<Modeled>>> {
        if self.inner.is_scripted {
            return None;
        }
        let is_final = since >= self.final_reads;
        // A read-back must not wait for a replica that a fault has cut off.
        let replicas = if is_final { &self.replicas[..] } else { &[None] };
        let (early, late) = history.split_at(history.partition_point(|call| call.invoked.at < since));
        let has_read = |op: Op, node: Option<NodeId>| {
            let is_it = |call: &Call| call.op == op && node.is_none_or(|node| node == call.node);
            late.iter().any(|call| is_it(call) && matches!(call.outcome, Outcome::Ok { .. }))
        };
        let keys: BTreeSet<Key> =
            early.iter().filter_map(|call| if let Op::Add(key, _) = call.op { Some(key) } else { None }).collect();
        let mut reads: Vec<_> =
            keys.into_iter().flat_map(|key| replicas.iter().map(move |node| (Op::Read(key), *node))).collect();
        match last_backup(history) {
            // The client knows the node. Naming it skips the read while the node is down.
            Some(&Operation { op: Op::Backup(key, number), node, .. }) => {
                reads.insert(0, (Op::Restore(key, number), Some(node)));
            }
            // Faults have prevented all backups so far.
            _ if self.has_backups && is_final => reads.push((Op::Backup(Key::at(0), history.len() as u64), None)),
            _ => {}
        }
        reads.retain(|(op, node)| !has_read(*op, *node));
        Some(reads)
    }

    fn reads_back(&self) -> bool {
        self.inner.reads_back()
    }

    fn judge(&self, history: &History<Modeled>) -> Option<Verdict> {
        let verdicts = self.check(history).into_iter().filter_map(Result::err);
        let worst = verdicts.min_by_key(|verdict| !matches!(**verdict, Verdict::Violation(_)));
        Some(worst.map_or(Verdict::Pass, |verdict| *verdict))
    }
}

//! The consistency checker for levels below linearizability: sequential, causal in three variants,
//! and session guarantees.
//!
//! Objects are registers or entries of a map, with reads, writes and compare-and-sets. Unlike
//! linearizability, none of these levels is local, so all objects are checked together. None
//! depends on time: only the order of each process matters.
//!
//! ```
//! use shaketable_sim::check::consistency::*;
//! use shaketable_sim::check::linearizable::Budget;
//! let call = |process, key, action| Call { process: Process(process), key: Key(key), action, answered: true };
//! // Store buffering: neither sees the other's write.
//! let history = [
//!     call(1, 1, Action::Write(Some(1))),
//!     call(1, 2, Action::Read(None)),
//!     call(2, 2, Action::Write(Some(1))),
//!     call(2, 1, Action::Read(None)),
//! ];
//! let report = check(&history, Budget { states: 10_000, bytes: 1_000_000 });
//! assert!(matches!(report.verdict(Level::Sequential), Verdict::Violated(_)));
//! assert_eq!(report.strongest(), [Level::CausalConvergence, Level::CausalMemory]);
//! ```
//!
//! # What a result proves
//!
//! - *Holds*: some explanation exists.
//! - *Violated*: none exists, whatever the outcomes of operations that did not return.
//! - *Undecided*: the causal levels and the session guarantees need to know which version a read
//!   found. So each content that was read must have been written only once, and "nothing" never, if
//!   it was read. If that is not so, they are [undecided](Doubt), unless the history is sequential,
//!   which implies them all. Sequential consistency has no such precondition.
//!
//! # Cost
//!
//! For n operations by p processes, each set of session guarantees takes O(n) for each suspicious
//! object. CC and CCv take O(n·p). CM takes that for each process and round of inference, of which
//! there are few. Sequential consistency is NP-complete; a [`Budget`] bounds all of it. Each level
//! may spend it.
//!
//! # Deviations
//!
//! - Bouajjani et al. 2017 have no compare-and-set. Here one that succeeded is a read and then a
//!   write: at one moment for sequential consistency, and one after the other in the same process
//!   for all other levels, because no weaker level could forbid two of them to replace the same
//!   version. One that failed says only what it did not find: it counts for sequential consistency,
//!   and leaves the other levels [undecided](Doubt::Vague) unless something else violates them.
//! - Processes continue after operations that did not return, as the clients of our runs do. Such
//!   an operation comes after everything that had returned to its process before, and before
//!   nothing.
//! - Burckhardt 2014 has one order `ar` of the versions of all objects for monotonic writes and
//!   writes follow reads. Here each object has its own: whatever is violated here is violated
//!   there.

mod causal;
mod history;
mod minimal;
mod order;
mod prepare;
mod report;
pub(super) mod sequential;
mod sessions;

pub use super::linearizable::Budget;
pub use history::{Action, Call, Content, Key, Process};
pub use report::{Doubt, Evidence, Guarantee, Guarantees, Level, Pattern, Report, Verdict};

use super::work::Work;
use causal::{Bad, Rules};
use order::{Events, Stop, Swaps};
use prepare::{Found, Op, Prepared};
use sequential::Derived;

/// A promise that a history keeps or breaks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Promise {
    Sequential,
    CausalConvergence,
    CausalMemory,
    Causal,
    Sessions(Guarantees),
}

/// The broken pattern, and the operation with the wrong result, if it is one.
type Broken = (Pattern, Option<u32>);

/// Checks a history for all levels, the weakest first: a violation of one violates all that imply
/// it.
pub fn check(history: &[Call], budget: Budget) -> Report {
    let prepared = Prepared::new(history);
    let mut verdicts: Vec<(Level, Verdict)> = Vec::new();
    for level in WEAKEST_FIRST {
        let mut weaker = verdicts.iter().filter(|(weaker, _)| level.implies(*weaker));
        let broken = weaker.find(|(_, verdict)| matches!(verdict, Verdict::Violated(_)));
        let verdict = match broken {
            Some((_, verdict)) => verdict.clone(),
            None => judged(history, &prepared, level.into(), budget),
        };
        verdicts.push((level, verdict));
    }
    // A level that was undecided by itself follows from a stronger one that holds.
    for at in 0..verdicts.len() {
        let holds =
            |(stronger, verdict): &(Level, Verdict)| *verdict == Verdict::Holds && stronger.implies(verdicts[at].0);
        if verdicts.iter().any(holds) {
            verdicts[at].1 = Verdict::Holds;
        }
    }
    let mut report = Report { verdicts, clashes: Vec::new() };
    if matches!(report.verdict(Level::Sessions), Verdict::Violated(_)) {
        clashes(history, &prepared, budget, &mut report);
    }
    report
}

/// Checks a history for one level. The report has no other verdict. If it is undecided, [`check`]
/// may still derive one from another level.
pub fn check_level(history: &[Call], level: Level, budget: Budget) -> Report {
    let verdict = judged(history, &Prepared::new(history), level.into(), budget);
    Report { verdicts: vec![(level, verdict)], clashes: Vec::new() }
}

/// All levels, each after those that it implies, with one exception: a violation of session
/// guarantees violates causal convergence, too, which has a pattern of its own for it.
const WEAKEST_FIRST: [Level; 9] = [
    Level::Causal,
    Level::CausalConvergence,
    Level::CausalMemory,
    Level::Session(Guarantee::ReadYourWrites),
    Level::Session(Guarantee::MonotonicReads),
    Level::Session(Guarantee::MonotonicWrites),
    Level::Session(Guarantee::WritesFollowReads),
    Level::Sessions,
    Level::Sequential,
];

/// Adds the smallest sets of guarantees that cannot hold together.
fn clashes(history: &[Call], prepared: &Prepared, budget: Budget, report: &mut Report) {
    let alone = |guarantee: &Guarantee| matches!(report.verdict(Level::Session(*guarantee)), Verdict::Violated(_));
    let mut broken: Vec<Guarantees> = Guarantee::ALL.iter().filter(|one| alone(one)).map(|&one| one.into()).collect();
    for set in Guarantees::sets().filter(|set| set.members().count() > 1) {
        if !broken.iter().any(|part| part.is_part_of(set))
            && let Verdict::Violated(evidence) = judged(history, prepared, Promise::Sessions(set), budget)
        {
            broken.push(set);
            report.clashes.push((set, evidence));
        }
    }
}

/// Decides a promise, and finds the few operations that break it.
fn judged(history: &[Call], prepared: &Prepared, promise: Promise, budget: Budget) -> Verdict {
    let mut work = Work::new(budget);
    match broken(prepared, promise, &mut work) {
        Ok(None) => Verdict::Holds,
        Err(doubt) => Verdict::Undecided(doubt),
        // A single operation cannot be minimized further.
        Ok(Some((pattern @ Pattern::ThinAirRead, culprit))) => {
            Verdict::Violated(Evidence { pattern, culprit, story: culprit.into_iter().collect() })
        }
        Ok(Some(_)) => {
            let is_broken =
                |calls: &[Call], work: &mut Work| matches!(broken(&Prepared::new(calls), promise, work), Ok(Some(_)));
            let (places, calls) = minimal::minimal(history, &mut work, is_broken);
            let broken = broken(&Prepared::new(&calls), promise, &mut Work::new(budget));
            let (pattern, culprit) = broken.ok().flatten().expect("what is left is broken, and takes no more");
            Verdict::Violated(Evidence { pattern, culprit: culprit.map(|at| places[at as usize]), story: places })
        }
    }
}

/// Returns the pattern that breaks a promise, if there is one.
fn broken(prepared: &Prepared, promise: Promise, work: &mut Work) -> Result<Option<Broken>, Doubt> {
    // An operation that did not return has certainly taken effect only if no other can have written
    // what was found.
    let happened = |op: &Op| op.answered || (op.revealed && prepared.ambiguity.is_none());
    if let Some(op) = prepared.ops.iter().find(|op| happened(op) && prepared.is_from_nowhere(op)) {
        return Ok(Some((Pattern::ThinAirRead, Some(op.place))));
    }
    if promise == Promise::Sequential {
        return sequential_broken(prepared, work);
    }
    if let Some(prepare::Ambiguity { reader, first, second }) = prepared.ambiguity {
        return Err(Doubt::Ambiguous { reader, first, second });
    }
    let events = Events::new(prepared, Swaps::Split);
    let mut causal_and = |further: fn(&Events, &mut Work) -> Result<Option<Bad>, Stop>| {
        causal::causal(&events, work)?.map_or_else(|| further(&events, work), |bad| Ok(Some(bad)))
    };
    let bad = match promise {
        Promise::Sequential | Promise::Causal => causal_and(|_, _| Ok(None)),
        Promise::CausalConvergence => causal_and(causal::convergent),
        Promise::CausalMemory => causal_and(causal::memory),
        Promise::Sessions(together) => sessions::violated(&events, together, work),
    }?;
    let place = |event: u32| prepared.ops[events.all[event as usize].op as usize].place;
    match (bad, prepared.ops.iter().find(|op| matches!(op.found, Found::Not(_)))) {
        (Some(bad), _) => Ok(Some((bad.pattern, bad.reader.map(place)))),
        (None, Some(vague)) => Err(Doubt::Vague(vague.place)),
        (None, None) => Ok(None),
    }
}

fn sequential_broken(prepared: &Prepared, work: &mut Work) -> Result<Option<Broken>, Doubt> {
    let no_order = Ok(Some((Pattern::NoOrder, None)));
    let derived = match prepared.ambiguity {
        Some(_) => None,
        None => {
            let events = Events::new(prepared, Swaps::Atomic);
            match causal::saturate(&events, Rules { of: None, overwritten: true }, work) {
                Ok(clocks) => Some(Derived::new(prepared, &events, clocks)),
                Err(Stop::Cycle) => return no_order,
                Err(other) => return Err(other.into()),
            }
        }
    };
    match sequential::search(prepared, derived.as_ref(), work)? {
        Some(_) => Ok(None),
        None => no_order,
    }
}

impl From<Level> for Promise {
    fn from(level: Level) -> Promise {
        match level {
            Level::Sequential => Promise::Sequential,
            Level::CausalConvergence => Promise::CausalConvergence,
            Level::CausalMemory => Promise::CausalMemory,
            Level::Causal => Promise::Causal,
            Level::Sessions => Promise::Sessions(Guarantees::ALL),
            Level::Session(guarantee) => Promise::Sessions(guarantee.into()),
        }
    }
}

impl From<Stop> for Doubt {
    fn from(stop: Stop) -> Doubt {
        match stop {
            Stop::Bytes => Doubt::Bytes,
            // A cycle is no doubt: every caller that can get one treats it as a result.
            Stop::States | Stop::Cycle => Doubt::States,
        }
    }
}

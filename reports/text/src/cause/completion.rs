//! Completes the numbered steps: adds those that the figure mentions, and those that have created
//! what a step relies on, in a message, in memory or on disk.

use super::decisive::{Chosen, Reason, add, quorum};
use super::dispute::ChangeKind;
use super::durability::Loss;
use super::{Failure, lanes, senders};
use crate::recording::code::FieldChange;
use crate::recording::{Change, LaneKind, Place};

/// From this many steps on, only those that the figure mentions are added.
const MAX_STEPS: usize = 13;

/// The most earlier writers of the fields of one step.
const WRITERS: usize = 2;

/// The number of events after its start in which a node has learnt little.
const FRESH: usize = 4;

pub(super) fn complete(failure: &Failure<'_>, chosen: &mut Chosen) {
    add_figure(failure, chosen);
    let is_central = |(place, reasons): &(&Place, &Vec<Reason>)| {
        reasons.iter().any(|reason| reason.is_central())
            && failure.recording.lane(failure.lane(**place)).kind == LaneKind::Node
    };
    let central = Vec::from_iter(chosen.iter().rev().filter(is_central).map(|(place, _)| *place));
    let decisions = central.iter().filter(|place| chosen[*place].iter().any(|reason| reason.is_decision()));
    let decisions = Vec::from_iter(decisions.copied());
    let journals = central.iter().filter_map(|step| Some((compaction(failure, *step)?, Reason::Ranked)));
    let fields = |step: &Place| {
        let step = *step;
        writers(failure, step).into_iter().map(move |writer| (writer, Reason::Sets(step)))
    };
    // The sender of a copy has its step already, and may repeat itself many times.
    let is_copy = |step: &Place| {
        let mut changes = failure.dispute.iter().flat_map(|dispute| dispute.changes_of(*step)).peekable();
        changes.peek().is_some() && changes.all(|change| change.kind == ChangeKind::Copy)
    };
    // Following the senders of senders would lead through a protocol's routine, without an end.
    let only_sends = |step: &Place| chosen[step].iter().all(|reason| matches!(reason, Reason::Sent(_)));
    let receipts = Vec::from_iter(central.iter().copied().filter(|step| !is_copy(step) && !only_sends(step)));
    let messages = senders::of_events(failure, &receipts).map(|(message, sender)| (sender, Reason::Sent(message)));
    let elections = central.iter().filter(|step| chosen[*step].contains(&Reason::Elected)).take(1);
    let votes = Vec::from_iter(elections.flat_map(|step| quorum(failure, *step)));
    let voters = senders::of_events(failure, &votes).map(|(vote, voter)| (voter, Reason::Sent(vote)));
    let fields = Vec::from_iter(decisions.iter().flat_map(fields));
    add_while_there_is_room(chosen, journals.chain(messages).chain(voters));
    let steps = Vec::from_iter(chosen.iter().rev().filter(is_central).map(|(place, _)| *place));
    let acts = |step: &&Place| chosen[*step].iter().any(|reason| reason.is_decision() || reason.receipt().is_some());
    let acting = Vec::from_iter(steps.iter().filter(acts));
    let crashes = acting.into_iter().filter_map(|step| recent_restart(failure, *step)).flatten();
    let sent = |step: &Place| chosen[step].iter().find_map(|reason| reason.receipt()).map(|receipt| (*step, receipt));
    let preparations = steps.iter().filter_map(sent).flat_map(|(step, receipt)| preparations(failure, step, receipt));
    let preparations = Vec::from_iter(preparations.map(|place| (place, Reason::Prepares)));
    add_while_there_is_room(chosen, crashes.chain(fields).chain(preparations));
    for (place, reasons) in chosen.iter_mut().filter(|(_, reasons)| !reasons.is_empty()) {
        if failure.dispute.iter().any(|it| !it.told_of(*place).is_empty()) && !reasons.contains(&Reason::Changed) {
            reasons.push(Reason::Changed);
        }
    }
}

fn add_while_there_is_room(chosen: &mut Chosen, wanted: impl Iterator<Item = (Place, Reason)>) {
    for (place, reason) in wanted {
        let is_numbered = chosen.get(&place).is_some_and(|reasons| !reasons.is_empty());
        if !is_numbered && chosen.values().filter(|reasons| !reasons.is_empty()).count() < MAX_STEPS {
            add(chosen, place, reason);
        }
    }
}

/// Returns the crash and the restart of a node that takes a step soon after them.
fn recent_restart(failure: &Failure<'_>, step: Place) -> Option<[(Place, Reason); 2]> {
    let (lane, recording) = (failure.lane(step), failure.recording);
    let boot = failure.before(lane, step).take(FRESH).find(|place| failure.kind(*place) == "boot")?;
    let crash = recording.down.iter().rfind(|down| down.lane == lane && down.event < boot)?;
    // A crash that precedes all messages has nothing to destroy.
    let has_heard = failure.before(lane, crash.event).any(|place| recording.event(place).from.is_some());
    has_heard.then_some([(crash.event, Reason::Fault), (boot, Reason::Restart)])
}

/// Returns the events that explain a message: the one that has set the timer which sends it, and
/// the one that has made the epochs of its sender and its receiver differ.
fn preparations(failure: &Failure<'_>, sent: Place, receipt: Place) -> impl Iterator<Item = Place> {
    let recording = failure.recording;
    let setter = recording.event(sent).cause.filter(|_| failure.kind(sent) == "timer");
    let setter = setter.filter(|setter| failure.kind(*setter) == "message" && recording.changes_of(sent).is_empty());
    let epoch = |place: Place| failure.state(failure.lane(place), "epoch", place)?.parse::<u64>().ok();
    let later = [sent, receipt].into_iter().max_by_key(|place| epoch(*place));
    let change = later.filter(|_| epoch(sent) != epoch(receipt) && !failure.has_several_logs).and_then(|later| {
        let is_it = |change: &&Change| {
            change.event <= later
                && failure.lane(change.event) == failure.lane(later)
                && recording.fields.word(change.field) == "epoch"
        };
        recording.changes.iter().rfind(is_it).filter(|change| change.was.is_some()).map(|change| change.event)
    });
    change.into_iter().chain(setter)
}

/// Numbers the events of the frames, the origin of each value, and the fault of each stopped node
/// and each loss.
pub(super) fn add_figure(failure: &Failure<'_>, chosen: &mut Chosen) {
    let Some(figure) = &failure.figure else { return };
    for frame in &figure.frames {
        let stops = figure.lanes.iter().filter_map(|lane| lanes::stop(failure, *lane, Place(frame.event)));
        stops.for_each(|down| add(chosen, down.event, Reason::Fault));
    }
    let Some(dispute) = &failure.dispute else { return };
    let events = figure.frames.iter().flat_map(|frame| &frame.changes).copied();
    for event in events.chain(dispute.origins.iter().map(|origin| origin.transition.event)) {
        add(chosen, event, Reason::Changed);
    }
    for loss in dispute.changes.iter().filter(|change| change.kind == ChangeKind::Lose) {
        let (lane, event) = (loss.transition.lane, loss.transition.event);
        if chosen.get(&event).is_some_and(|reasons| !reasons.is_empty()) {
            let faults = Loss::of(failure, loss).faults(failure, lane, event);
            faults.into_iter().for_each(|fault| add(chosen, fault, Reason::Fault));
        }
    }
}

/// Returns the event that has last replaced the journal from which a node restarts.
fn compaction(failure: &Failure<'_>, restart: Place) -> Option<Place> {
    let earlier = failure.before(failure.lane(restart), restart).take_while(|_| failure.kind(restart) == "boot");
    let compacts = |place: &Place| failure.recording.event(*place).detail.contains("\"compact to ");
    // A node may format its disk when it first starts.
    earlier.filter(compacts).take(1).find(|place| failure.before(failure.lane(*place), *place).next().is_some())
}

/// Returns the latest events that have silently added to the collections which a step changes, such
/// as the votes of a quorum. No trace shows the fields that a step only reads.
fn writers(failure: &Failure<'_>, step: Place) -> Vec<Place> {
    let (recording, code) = (failure.recording, &failure.recording.code);
    let fields = |place: Place| code.fields.get(&place).filter(|_| failure.kind(place) != "boot");
    let earlier = failure.before(failure.lane(step), step).map_while(|place| Some((place, fields(place)?)));
    let earlier = Vec::from_iter(earlier);
    let is_silent = |place: &Place| {
        !recording.event(*place).routine
            && failure.data.edits_of(*place).next().is_none()
            && code.sources(*place).all(|(effect, _)| effect.contains(" timer "))
    };
    let mut writers = Vec::new();
    for (path, ..) in fields(step).into_iter().flatten().filter(|(_, old, _)| !old.is_empty()) {
        let setters = earlier.iter().filter(|(_, changes)| changes.iter().any(|it| adds_to(path, it)));
        let setters = Vec::from_iter(setters.map(|(place, _)| *place));
        // A field that most events change is a clock or a counter.
        if setters.len() <= WRITERS.max(earlier.len() / 3) + 1 {
            writers.extend(setters.first().copied().filter(|last| is_silent(last) && !writers.contains(last)));
        }
    }
    writers.truncate(WRITERS);
    writers
}

/// Returns the fields of a step because of which its writers are numbered.
pub(super) fn shared_fields(failure: &Failure<'_>, chosen: &Chosen, step: Place) -> Vec<String> {
    let fields = |place: &Place| failure.recording.code.fields.get(place).into_iter().flatten();
    let writers = chosen.iter().filter(|(_, reasons)| reasons.contains(&Reason::Sets(step)));
    let earlier = Vec::from_iter(writers.flat_map(|(writer, _)| fields(writer)));
    let paths = fields(&step).map(|(path, ..)| path);
    paths.filter(|path| earlier.iter().any(|change| adds_to(path, change))).cloned().collect()
}

/// Returns whether a change adds to the collection with this path.
fn adds_to(path: &str, (other, old, new): &FieldChange) -> bool {
    let is_within = other.strip_prefix(path).is_some_and(|it| it.is_empty() || it.starts_with(['.', '[']));
    is_within && (old.is_empty() || new.starts_with(['{', '[']) && new.len() > old.len())
}

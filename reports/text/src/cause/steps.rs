//! Numbers the decisive events, and says why each is decisive.

use shaketable_sim::base::sort::CompactSort;

use super::contents::{body, cut, record};
use super::decisive::{Chosen, Reason, unsynced};
use super::{Failure, Mark, Row, effects, faults, lanes, narration, rounded, rows, senders};
use crate::recording::{Fate, LaneAt, Operation, Part, Place, Stop};

/// Maximum length of a description that repeats a row, in characters.
const BRIEF: usize = 180;

/// The most characters of the contents of a message.
const MAX_CONTENTS: usize = 110;

pub(super) struct Steps<'a> {
    failure: &'a Failure<'a>,
    slice: &'a Chosen,
    /// The kind of each lane, by its behaviour.
    kinds: Vec<String>,
}

impl<'a> Steps<'a> {
    pub(super) fn new(failure: &'a Failure<'a>, slice: &'a Chosen) -> Steps<'a> {
        Steps { failure, slice, kinds: lanes::inferred(failure.recording) }
    }

    fn number(&self, place: Place) -> usize {
        self.slice.range(..=place).filter(|(_, reasons)| !reasons.is_empty()).count()
    }

    /// Says that a step acknowledges a write which is then lost.
    fn accusation(&self) -> Option<String> {
        let (failure, early) = (self.failure, self.failure.acknowledgement.as_ref()?);
        let (node, record) = (failure.name(failure.lane(early.event)), record(&early.record, BRIEF / 4));
        Some(format!(
            "{node} sends {} before it has synced {record}. The crash in step {} destroys this write.",
            early.response,
            self.number(early.crash)
        ))
    }

    /// The number and the explanation of a row, if it is decisive.
    pub(super) fn of(&self, row: &Row) -> Option<(usize, String)> {
        let reasons = self.slice.get(&row.event).filter(|reasons| !reasons.is_empty())?;
        // The change of the data comes first, and the meaning of the event last.
        let (changes, mut told) = (reasons.contains(&Reason::Changed), reasons.clone());
        told.compact_sort_by_key(|reason| (*reason != Reason::Changed, *reason == Reason::Conflict));
        let mut sentences: Vec<String> = told.iter().filter_map(|reason| self.why(*reason, row)).collect();
        sentences.dedup();
        // These reasons say what an event means, but not what happened in it.
        let is_abstract = |reason: &Reason| {
            matches!(reason, Reason::Violation | Reason::Conflict | Reason::Ranked | Reason::Sent(_))
                || matches!(reason, Reason::Prepares | Reason::LastProgress | Reason::Recurs(_) | Reason::Sets(_))
        };
        let violates = reasons.contains(&Reason::Violation);
        let lacks_action = sentences.is_empty() || reasons.iter().all(is_abstract);
        if lacks_action || violates && !changes && reasons.contains(&Reason::Elected) {
            sentences.insert(0, self.action(row, if violates { 2 * BRIEF } else { BRIEF }));
        }
        let kind = reasons.iter().find_map(|reason| if let Reason::Recurs(kind) = reason { Some(*kind) } else { None });
        if let Some(count) = kind.and_then(|kind| self.failure.stall.as_ref()?.count(self.failure, kind)) {
            sentences[0] = format!("{count}, last: {}", sentences[0]);
        }
        if let Some(copy) = self.redelivered(row.event) {
            sentences.insert(0, copy);
        }
        if violates {
            let violation = self.failure.violation;
            sentences.push(match violation.came < violation.at {
                true => format!("This causes the violation, which the check detects at {}", rounded(violation.at)),
                false => "The check fails here".to_owned(),
            });
        }
        let ended = |sentence: &String| format!("{sentence}{}", if sentence.ends_with(['…', '.']) { "" } else { "." });
        Some((self.number(row.event), sentences.iter().map(ended).collect::<Vec<_>>().join(" ")))
    }

    fn why(&self, reason: Reason, row: &Row) -> Option<String> {
        let failure = self.failure;
        let event = failure.recording.event(row.event);
        let node = failure.name(event.lane);
        Some(match reason {
            Reason::Violation | Reason::Ranked | Reason::Prepares | Reason::Recurs(_) => return None,
            Reason::LastProgress => format!("This is {}", narration::last_progress(failure)),
            Reason::Answered(index) => self.answered(failure.operations[index], row),
            Reason::Conflict if row.event == failure.shown => return None,
            Reason::Conflict => {
                let conflicts = self.failure.recording.conflicts.iter().filter(|(number, _)| *number == event.number);
                let what: Vec<&str> = conflicts.map(|(_, what)| what.as_str()).collect();
                let is_told =
                    self.slice[&row.event].iter().any(|it| matches!(it, Reason::Changed | Reason::Answered(_)));
                let what =
                    if what.is_empty() || is_told { String::new() } else { format!(": {node} {}", what.join(" and ")) };
                format!("The violation conflicts with this event{what}")
            }
            Reason::Returned(index) => self.returned(failure.operations[index], row),
            Reason::Served(index) => self.served(failure.operations[index], row.event),
            Reason::Changed => {
                let changes = failure.dispute.as_ref()?.told_of(row.event);
                format!("{}{}", narration::event(failure, &changes)?, self.occasion(row))
            }
            Reason::Fault => self.fault(row),
            Reason::Sent(message) => self.sent(row.event, message),
            Reason::LostWrite(crash) => self.lost_write(row.event, crash),
            Reason::EarlyAcknowledgement => self.accusation()?,
            Reason::Sets(step) => format!("Step {} changes the same field", self.number(step)),
            Reason::Restart => {
                let before_sends = row.effects.iter().take_while(|effect| !effect.starts_with("sends "));
                let state = before_sends.cloned().collect::<Vec<_>>().join("; ");
                cut(&format!("{}{}{state}", row.text, if state.is_empty() { "" } else { ": " }), 2 * BRIEF)
            }
            Reason::Resumed if row.mark == Mark::Recovery => {
                cut(&format!("The paused node resumes where it stopped: {}", row.effects.join("; ")), BRIEF)
            }
            Reason::Resumed => format!("After its pause, {}", self.action(row, BRIEF)),
            Reason::Elected if row.event == failure.shown => return None,
            Reason::Elected => {
                let epoch = failure.state(event.lane, "epoch", row.event).filter(|epoch| *epoch != "0");
                let epoch = epoch.map(|epoch| format!(" of {} {epoch}", failure.recording.epoch_name()));
                // The sentence about a change has already named the epoch and the message.
                match self.slice[&row.event].contains(&Reason::Changed) {
                    true => format!("{node} becomes leader here"),
                    false => format!("{node} becomes leader{}{}", epoch.unwrap_or_default(), self.occasion(row)),
                }
            }
        })
    }

    /// Describes the message of an event, if a fault has redelivered it.
    fn redelivered(&self, place: Place) -> Option<String> {
        let (failure, recording) = (self.failure, self.failure.recording);
        let (event, line) = (recording.event(place), failure.line(place));
        recording.faults.iter().find(|band| faults::redelivers(recording, band, place))?;
        let (message, sent) = (line["msg"].as_str()?, rounded(recording.event(event.cause?).at));
        Some(format!("The {message} ({}) of {sent} is redelivered", body(&line, BRIEF / 3)).replace(" ()", ""))
    }

    /// The message or command on which a node changes its data.
    fn occasion(&self, row: &Row) -> String {
        let trigger = senders::trigger(self.failure, row.event);
        let line = self.failure.line(trigger);
        let message = with_contents(line["msg"].as_str().unwrap_or_default(), &line);
        match (self.failure.kind(trigger), self.failure.recording.event(trigger).from) {
            ("message", Some(from)) => format!(", on {message} from {}", self.failure.name(from)),
            ("command", _) => format!(", on the command {}", line["command"].as_str().unwrap_or_default()),
            _ => String::new(),
        }
    }

    /// The event and its effects. Messages that it sends are omitted if they only pass on a write.
    fn action(&self, row: &Row, longest: usize) -> String {
        let (failure, event) = (self.failure, self.failure.recording.event(row.event));
        let node = failure.name(event.lane);
        let line = failure.line(row.event);
        let message = with_contents(line["msg"].as_str().unwrap_or(&row.label), &line);
        let is_sender = self.slice[&row.event].iter().any(|reason| matches!(reason, Reason::Sent(_)));
        let trigger = match (failure.kind(row.event), row.from) {
            ("message", Some(from)) if row.effects.is_empty() && !event.detail.contains("\"packet\":") => {
                let is_unknown = event.detail.is_empty() || event.detail.contains("\"sync, and then");
                let silent = if is_sender || is_unknown { "" } else { ", and sends nothing" };
                return format!("{node} receives {message} from {}{silent}", failure.name(from));
            }
            _ if row.effects.is_empty() || row.label == "log" => return cut(&row.text, longest),
            ("message", Some(from)) => format!("{node} receives {message} from {}", failure.name(from)),
            ("own", _) => format!("{node} handles its own {message}"),
            ("timer", _) if senders::trigger(failure, row.event) != row.event => {
                format!("{node} resumes its work{}", self.occasion(row).trim_start_matches(','))
            }
            _ => row.text.clone(),
        };
        let writes = super::writes(event);
        let central = row.event == failure.shown || failure.violation.against.contains(&row.event);

        let tells = |effect: &&String| central || !(writes || is_sender) || !effect.starts_with("sends ");
        let effects: Vec<&str> = row.effects.iter().filter(tells).map(String::as_str).collect();
        // A missing write causes many violations, and no effect shows it.
        let answers = matches!(failure.kind(row.event), "message" | "own") && event.detail.contains("{\"send\":");
        let decides = event.detail.contains("\"reached ") || failure.violation.against.contains(&row.event);
        let stores = self.kinds[event.lane.0 as usize] != lanes::FRONT_END;
        let silent = if answers && decides && stores && !writes && self.is_forgotten(row, &line) {
            ", without a disk write"
        } else {
            ""
        };
        let colon = if effects.is_empty() { "" } else { ": " };
        cut(&format!("{trigger}{silent}{colon}{}", effects.join("; ")), longest)
    }

    /// Whether a node answers only its sender, and crashes before the violation. Most other events
    /// are right to write nothing.
    fn is_forgotten(&self, row: &Row, line: &serde_json::Value) -> bool {
        let (recording, later) = (self.failure.recording, row.event..=self.failure.shown);
        let lane = recording.event(row.event).lane;
        effects(line)
            .iter()
            .filter_map(|effect| effect.get("send"))
            .all(|to| *to == line["from"] || *to == line["node"])
            && recording
                .down
                .iter()
                .any(|down| down.lane == lane && down.why == Stop::Crash && later.contains(&down.event))
    }

    /// Says who receives a message of an event. The steps that receive its type share a sentence.
    fn sent(&self, event: Place, message: Place) -> String {
        let failure = self.failure;
        let line = |receipt: Place| failure.line(senders::trigger(failure, receipt));
        let is_step = |receipt: &Place| self.slice.get(receipt).is_some_and(|reasons| !reasons.is_empty());
        let name = |receipt: Place| line(receipt)["msg"].as_str().unwrap_or("message").to_owned();
        if !is_step(&message) {
            let (receiver, at) = (failure.name(failure.lane(message)), rounded(failure.recording.event(message).at));
            return format!("Its {} reaches {receiver} at {at}", with_contents(&name(message), &line(message)));
        }
        let receipts = self.slice[&event].iter().filter_map(|reason| reason.receipt());
        let mut receipts = Vec::from_iter(receipts.filter(|other| is_step(other) && name(*other) == name(message)));
        receipts.compact_sort();
        let steps = Vec::from_iter(receipts.iter().map(|receipt| self.number(*receipt).to_string()));
        let (plural, steps) =
            (if steps.len() > 1 { "s" } else { "" }, Vec::from_iter(steps.iter().map(String::as_str)));
        format!("Its {} leads to step{plural} {}", name(message), narration::listed(&steps))
    }

    /// Returns the part of a step that explains a type of fault.
    fn aside(&self, row: &Row) -> String {
        let band = self.failure.recording.faults.iter().find(|band| band.event == row.event);
        band.and_then(|band| Some(format!(" ({}: {})", band.kind, faults::meaning(&band.kind)?))).unwrap_or_default()
    }

    fn fault(&self, row: &Row) -> String {
        let failure = self.failure;
        let band = failure.recording.faults.iter().find(|band| band.event == row.event);
        let fault = if band.is_some() { format!("{}{}", row.text, self.aside(row)) } else { self.action(row, BRIEF) };
        let mut losses = rows::losses(&failure.line(row.event));
        if losses.is_empty() && row.mark == Mark::Crash {
            losses.push("No unsynced writes are lost".to_owned());
        }
        [fault].into_iter().chain(losses).collect::<Vec<_>>().join(". ")
    }

    fn returned(&self, operation: &Operation, row: &Row) -> String {
        let subject = format!("{} {}", operation.id, cut(&operation.asked, BRIEF));
        let by = row.from.map(|node| format!(" from {}", self.failure.name(node))).unwrap_or_default();
        let expected = match &self.failure.recording.expected[..] {
            expected @ [_, ..] if operation.part == Some(Part::Culprit) => {
                format!("; expected {}", super::alternatives(expected))
            }
            _ => String::new(),
        };
        // No event of a program shows that it answers.
        let hosted = operation.part == Some(Part::Culprit) && self.failure.sender(row.event).is_none();
        let standing = row.from.filter(|_| hosted).map(|node| self.standing(node, row.event)).unwrap_or_default();
        match (operation.fate, &operation.answer) {
            (Fate::Ok, Some(answer)) => cut(&format!("{subject} returns {answer}{by}{expected}"), BRIEF) + &standing,
            (Fate::Failed, _) => format!("{subject} fails"),
            _ => format!("The client gives up on {subject}; it may have taken effect"),
        }
    }

    fn answered(&self, operation: &Operation, row: &Row) -> String {
        let (lane, answer) = (self.failure.lane(row.event), operation.answer.as_deref().unwrap_or_default());
        let answers = cut(&format!("answers {} {} with {answer}", operation.id, operation.asked), BRIEF);
        // The sentence about a change has already named the leader and the message.
        match self.slice[&row.event].contains(&Reason::Changed) {
            true => format!("{} {answers}", self.failure.name(lane)),
            false => format!("{} {answers}{}", narration::actor(self.failure, lane, row.event), self.occasion(row)),
        }
    }

    fn served(&self, operation: &Operation, place: Place) -> String {
        let (failure, recording) = (self.failure, self.failure.recording);
        let lane = recording.event(place).lane;
        let node = failure.name(lane);
        let how = match (failure.kind(place), recording.event(place).from) {
            ("request", _) if !recording.event(place).detail.contains("{\"send\":") => {
                // A lease allows a local response, so that is suspect only if the node may lag.
                match lanes::is_current(failure, lane, place) {
                    true => " at once".to_owned(),
                    false => " from its local state, without contacting another node".to_owned(),
                }
            }
            ("message", Some(from)) => {
                let line = failure.line(place);
                let message = with_contents(line["msg"].as_str().unwrap_or_default(), &line);
                format!(" when it receives {message} from {}", failure.name(from))
            }
            _ => String::new(),
        };
        let mut milestones =
            Vec::from_iter(super::notes(&failure.line(place), "reached ").map(|name| format!(" [{name}]")));
        milestones.dedup();
        let milestones = milestones.concat();
        format!("{node} responds to {}{how}{milestones}{}", operation.id, self.standing(lane, place))
    }

    /// Sentences about the state from which a replica answers, and whether it is a deposed leader.
    fn standing(&self, lane: LaneAt, place: Place) -> String {
        let failure = self.failure;
        let epoch = |lane: LaneAt| failure.state(lane, "epoch", place)?.parse::<u64>().ok();
        let node = failure.name(lane);
        if let Some(sentence) = lanes::deposition(failure, lane, place) {
            return format!(". {sentence}");
        }
        let Some(role) = failure.state(lane, "role", place).filter(|role| *role != "peer") else {
            return String::new();
        };
        // A program reports only its role and epoch.
        let shown = if failure.recording.about.is_hosted() { usize::from(epoch(lane) > Some(0)) } else { 4 };
        let field = |name: &&str| {
            Some(format!(", {} {}", failure.recording.fields.displayed(name), failure.state(lane, name, place)?))
        };
        let state: String = ["epoch", "commit", "applied", "last"].iter().take(shown).filter_map(field).collect();
        format!(". {node} is {role}{state}")
    }

    fn lost_write(&self, place: Place, crash: Place) -> String {
        let failure = self.failure;
        let lane = failure.recording.event(place).lane;
        let (node, line, crashed) = (failure.name(lane), failure.line(place), failure.line(crash));
        let is_lost = |write: &&serde_json::Value| unsynced(&crashed, node).any(|lost| lost == *write);
        let writes = || effects(&line).iter().filter_map(|effect| effect.get("write"));
        let lost = writes().rfind(is_lost).map(|write| record(write, BRIEF / 2)).unwrap_or_default();
        let kept = writes().find(|write| !is_lost(write));
        let kept = kept.map(|write| format!(", but its write of {} survives", record(write, BRIEF / 3)));
        format!(
            "{node} writes {lost}. The crash in step {} destroys this write{}",
            self.number(crash),
            kept.unwrap_or_default()
        )
    }
}

/// Names the message of a line, with its contents.
fn with_contents(name: &str, line: &serde_json::Value) -> String {
    let contents = body(line, MAX_CONTENTS);
    if contents.is_empty() { name.to_owned() } else { format!("{name} ({contents})") }
}

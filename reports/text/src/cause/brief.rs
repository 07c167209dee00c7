//! The short form of a step: who acts, how and on what. Also chooses the step to look at first.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::Flood;

use super::contents::{body, cut};
use super::decisive::{Chosen, Reason, quorum};
use super::dispute::ChangeKind;
use super::stall::Stall;
use super::{Failure, Mark, Row, Weight, code, faults, lanes, narration, rounded, rows, senders, stall};
use crate::recording::{Band, Fate, LaneKind, Operation, Part, Place};
use crate::text::event_text::COMMANDS;

/// The most characters of the contents of a message, and of an operation.
const MAX_CONTENTS: usize = 150;
const MAX_VALUE: usize = 60;

/// A row of the table of steps.
pub(crate) struct Step {
    pub(crate) node: String,
    /// What it does, the most important first. There is at least one.
    pub(crate) clauses: Vec<String>,
    /// How many of these the row must have.
    pub(crate) essential: usize,
    /// The event that the node handles: `Vote from n4`.
    pub(crate) trigger: String,
    /// The contents of that message or request.
    pub(crate) contents: String,
    /// The `file:line` of its main effect.
    pub(crate) source: Option<String>,
    pub(crate) is_of_node: bool,
    pub(crate) is_fault: bool,
    /// Whether the check fails here.
    pub(crate) is_failing: bool,
}

impl Step {
    /// Returns whether its action may use the columns of the trigger and the code.
    pub(crate) fn spans_row(&self) -> bool {
        self.trigger.is_empty() && self.source.is_none()
    }
}

/// The step that a reader should look at first.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Lead {
    pub(crate) event: Place,
    pub(crate) step: usize,
    /// Whether that step is wrong by itself. Otherwise, the check has only failed there.
    pub(crate) is_decisive: bool,
    pub(crate) text: String,
    pub(crate) source: Option<String>,
}

/// Returns the short form of a row, if it is a step or a response that the last decision has
/// counted. Programs have no code to point at, so the logs around their steps are rows too.
pub(super) fn step(failure: &Failure<'_>, slice: &Chosen, row: &Row) -> Option<Step> {
    let reasons = &slice[&row.event];
    let is_hosted = failure.recording.about.is_hosted();
    // The row of a fault says when it ends.
    let is_context = is_hosted && row.mark != Mark::Recovery;
    if reasons.is_empty() && !is_context && !quorum(failure, failure.shown).contains(&row.event) {
        return None;
    }
    let lane = failure.lane(row.event);
    let mut step = Step {
        node: failure.name(lane).to_owned(),
        clauses: Vec::new(),
        essential: 0,
        trigger: String::new(),
        contents: String::new(),
        source: None,
        is_of_node: false,
        is_fault: matches!(row.mark, Mark::Fault | Mark::Crash | Mark::Recovery | Mark::Dropped | Mark::Held),
        is_failing: reasons.contains(&Reason::Violation),
    };
    let band = failure.recording.faults.iter().find(|band| band.event == row.event);
    let returned = reasons.iter().find_map(|it| if let Reason::Returned(index) = it { Some(*index) } else { None });
    match (band, returned, failure.recording.lane(lane).kind) {
        (Some(band), ..) => describe_fault(failure, band, row, &mut step),
        (_, Some(index), _) => step.clauses.push(outcome(failure, failure.operations[index], row)),
        (.., LaneKind::Node | LaneKind::Client) if is_hosted => describe_program(row, &mut step),
        (.., LaneKind::Node) if !matches!(row.mark, Mark::Dropped | Mark::Held) => {
            describe_handler(failure, reasons, row, &mut step);
        }
        (.., LaneKind::World) => (step.node, step.clauses) = (String::new(), vec![row.text.clone()]),
        _ => step.clauses.push(row.text.clone()),
    }
    let recurs = reasons.iter().find_map(|it| if let Reason::Recurs(kind) = it { Some(*kind) } else { None });
    if let Some(count) = recurs.and_then(|kind| failure.stall.as_ref()?.count(failure, kind)) {
        step.clauses[0] = format!("{count}, last: {}", step.clauses[0]);
    }
    if reasons.contains(&Reason::LastProgress) {
        step.clauses[0] = format!("{}: {}", narration::last_progress(failure), step.clauses[0]);
    }
    step.essential = step.essential.max(1);
    Some(step)
}

fn describe_fault(failure: &Failure<'_>, band: &Band, row: &Row, step: &mut Step) {
    step.node = if COMMANDS.contains(&band.kind.as_str()) { "admin" } else { "fault" }.to_owned();
    let end = match band.to.filter(|to| *to > band.from) {
        Some(to) => format!(" until {}", rounded(to)),
        None if faults::remaining(failure).contains(&band) => ", which remains".to_owned(),
        None => String::new(),
    };
    let mut losses = losses(failure, row.event);
    losses.extend((losses.is_empty() && row.mark == Mark::Crash).then(|| "nothing is lost".to_owned()));
    let fault = format!("{}{end}", faults::label(&band.kind, &band.what));
    step.clauses = vec![Vec::from_iter([fault].into_iter().chain(losses)).join("; ")];
}

/// Says what a crash has destroyed. If later steps name the disputed part, the records are omitted.
fn losses(failure: &Failure<'_>, place: Place) -> Vec<String> {
    let is_named = failure.dispute.iter().flat_map(|it| &it.changes).any(|change| change.kind == ChangeKind::Lose);
    let brief = |loss: &String| match loss.split_once(": ") {
        Some((who, _)) if is_named => who.to_owned(),
        _ => cut(loss, MAX_CONTENTS),
    };
    rows::losses(&failure.line(place)).iter().map(brief).collect()
}

fn outcome(failure: &Failure<'_>, operation: &Operation, row: &Row) -> String {
    let asked = cut(&operation.asked, MAX_CONTENTS);
    let by = row.from.map_or_default(|node| format!(" from {}", failure.name(node)));
    let expected = match &failure.recording.expected[..] {
        expected @ [_, ..] if operation.part == Some(Part::Culprit) => {
            format!("; expected {}", super::alternatives(expected))
        }
        _ => String::new(),
    };
    match (operation.fate, &operation.answer) {
        (Fate::Ok, Some(answer)) => format!("{asked} returns {}{by}{expected}", cut(answer, MAX_CONTENTS)),
        (Fate::Failed, _) => format!("{asked} is rejected"),
        _ => format!("gives up on {asked}, which may have taken effect"),
    }
}

/// The action of a program is a line of its log, or a request that has passed its socket.
fn describe_program(row: &Row, step: &mut Step) {
    let action = row.text.strip_prefix(&step.node).and_then(|rest| rest.strip_prefix(' ')).unwrap_or(&row.text);
    let all = Vec::from_iter([action].into_iter().chain(row.effects.iter().map(String::as_str))).join("; ");
    step.clauses.push(if row.step.is_some() { all } else { cut(&all, MAX_CONTENTS) });
}

fn describe_handler(failure: &Failure<'_>, reasons: &[Reason], row: &Row, step: &mut Step) {
    step.is_of_node = true;
    (step.trigger, step.contents) = trigger(failure, row.event);
    let changes = failure.dispute.as_ref().filter(|_| reasons.contains(&Reason::Changed));
    let changes = changes.map_or_default(|dispute| dispute.told_of(row.event));
    step.clauses.extend(narration::predicates(failure, &changes).iter().map(|it| without_ids(it)));
    for reason in reasons {
        step.clauses.extend(clause(failure, *reason, row.event));
    }
    step.clauses.extend((row.mark == Mark::Crash).then(|| "crashes during this step".to_owned()));
    step.clauses.extend(losses(failure, row.event));
    step.clauses.dedup();
    step.essential = step.clauses.len();
    // The disputed data already stands for the writes and the new state.
    let is_new = |effect: &&String| changes.is_empty() || effect.starts_with("sends ");
    let effects = row
        .effects
        .iter()
        .filter(is_new)
        .filter(|it| !it.starts_with('[') && !it.contains(" loses ") && !it.ends_with(" here"));
    let mut effects = Vec::from_iter(effects.map(|effect| without_contents(effect)));
    for reason in reasons {
        match reason {
            Reason::Elected => effects.retain(|effect| !effect.starts_with("becomes leader")),
            Reason::Served(_) | Reason::Answered(_) => effects.retain(|effect| !effect.starts_with("replies ")),
            // Its messages keep a loop going.
            Reason::Recurs(_) => effects.compact_sort_by_key(|effect| !effect.starts_with("sends ")),
            _ => {}
        }
    }
    // Two clauses that begin with the same verb and object say the same.
    let is_same = |one: &str, other: &str| one.split(' ').take(2).eq(other.split(' ').take(2));
    let is_told = |effect: &&str| step.clauses.iter().any(|clause| is_same(effect, clause));
    step.clauses.extend(Vec::from_iter(effects.into_iter().filter(|effect| !is_told(effect)).map(str::to_owned)));
    if step.clauses.is_empty() {
        step.clauses.push(idle(failure, row).to_owned());
    }
    if step.clauses[0].contains(&step.contents) {
        step.contents.clear();
    }
    let is_stored = changes.iter().any(|change| matches!(change.kind, ChangeKind::Create | ChangeKind::Copy));
    let mut sources = code::sources(failure.recording, row.event);
    if is_stored && !reasons.contains(&Reason::EarlyAcknowledgement) {
        sources.compact_sort_by_key(|(_, effect)| !effect.starts_with("write"));
    }
    let main = stall::flooding_line(failure, row.event).or(sources.first().map(|(line, _)| *line));
    step.source = main.map(str::to_owned);
}

/// Describes a step without effects.
fn idle(failure: &Failure<'_>, row: &Row) -> &'static str {
    let detail = &failure.recording.event(row.event).detail;
    // The trace may have lost the effects, and a message may still wait for a sync.
    let is_unknown = detail.is_empty() || detail.contains("\"sync, and then");
    match failure.kind(row.event) {
        "boot" => "starts",
        _ if quorum(failure, failure.shown).contains(&row.event) => "counts it",
        "message" if !is_unknown => "sends nothing",
        _ => "handles it",
    }
}

/// Removes the id from each value that begins with one: `(c1#1 put k1 1)`.
fn without_ids(clause: &str) -> String {
    let is_id =
        |word: &&str| word.starts_with("(c") && word.contains('#') && word.ends_with(|it: char| it.is_ascii_digit());
    let words = clause.split_inclusive(' ').map(|word| Some(word.trim_end()).filter(is_id).map_or(word, |_| "("));
    words.collect()
}

/// The step that receives a message shows its contents.
fn without_contents(effect: &str) -> &str {
    effect.split_once(": ").filter(|_| effect.starts_with("sends ")).map_or(effect, |(send, _)| send)
}

/// Says what makes the event of a node a step, unless its effects do.
fn clause(failure: &Failure<'_>, reason: Reason, place: Place) -> Option<String> {
    match reason {
        Reason::Served(index) | Reason::Answered(index) => {
            let operation = failure.operations[index];
            let answer = operation.answer.as_ref().map_or_default(|it| format!(" with {}", cut(it, MAX_VALUE)));
            Some(format!("answers {}'s {}{answer}", failure.name(operation.lane), cut(&operation.asked, MAX_VALUE)))
        }
        Reason::Elected => {
            let epoch = failure.state(failure.lane(place), "epoch", place).filter(|epoch| *epoch != "0");
            let name = failure.recording.epoch_name();
            Some(epoch.map_or_else(|| "becomes leader".to_owned(), |epoch| format!("leads {name} {epoch}")))
        }
        Reason::EarlyAcknowledgement => {
            Some(format!("sends {} before the sync", failure.acknowledgement.as_ref()?.response))
        }
        Reason::Restart if failure.dispute.as_ref().is_none_or(|dispute| dispute.told_of(place).is_empty()) => {
            Some("restarts".to_owned())
        }
        Reason::Resumed => Some("resumes".to_owned()),
        _ => None,
    }
}

/// Returns the event that a node handles, and its contents.
fn trigger(failure: &Failure<'_>, place: Place) -> (String, String) {
    let trigger = senders::trigger(failure, place);
    let (event, line) = (failure.recording.event(trigger), failure.line(trigger));
    let text = |key: &str| line[key].as_str().unwrap_or_default();
    let from = event.from.map_or_default(|from| format!(" from {}", failure.name(from)));
    let recording = failure.recording;
    let is_old = recording.faults.iter().any(|band| faults::redelivers(recording, band, trigger));
    let remarks = [(is_old, "redelivered "), (event.again, "duplicate "), (event.held, "delayed ")];
    let remark = remarks.into_iter().find(|(applies, _)| *applies).map_or("", |(_, word)| word);
    match failure.kind(trigger) {
        "message" => (format!("{remark}{}{from}", text("msg")), body(&line, MAX_CONTENTS)),
        "own" => (format!("its own {}", text("msg")), body(&line, MAX_CONTENTS)),
        "request" => {
            let id = text("request").split('.').next().unwrap_or_default();
            let asked = recording.operations.iter().find(|operation| operation.id == id);
            (format!("{remark}request {id}"), asked.map_or_default(|it| cut(&it.asked, MAX_CONTENTS)))
        }
        "timer" => (format!("timer {}", text("timer")), String::new()),
        "command" => (format!("command {}", text("command")), String::new()),
        "connected" => (format!("connection to {}", text("peer")), String::new()),
        "disconnected" => (format!("loss of {}", text("peer")), String::new()),
        "synced" => ("end of a sync".to_owned(), String::new()),
        "boot" => (String::new(), String::new()),
        other => (other.to_owned(), String::new()),
    }
}

/// Returns the step that is wrong by itself, or else the last one of a node.
pub(super) fn lead(failure: &Failure<'_>, rows: &[Row]) -> Option<Lead> {
    let steps = || rows.iter().filter_map(|row| Some((row, row.step.as_ref()?.0, row.brief.as_ref()?)));
    let lead = |(row, step, brief): (&Row, usize, &Step), is_decisive: bool, text: String| Lead {
        event: row.event,
        step,
        is_decisive,
        text,
        source: brief.source.clone(),
    };
    if let Some(early) = &failure.acknowledgement {
        let node = failure.name(failure.lane(early.event));
        let text = format!("{node} sends {} before it has synced its write", early.response);
        return steps().find(|(row, ..)| row.event == early.event).map(|step| lead(step, true, text));
    }
    if let Some((place, Flood { message: kind, .. })) =
        failure.stall.as_ref().and_then(Stall::flooding_step).zip(failure.violation.flood.as_ref())
    {
        let step @ (.., brief) = steps().find(|(row, ..)| row.event == place)?;
        return Some(lead(
            step,
            true,
            format!("such steps send most of the `{kind}` traffic; {} handles {}", brief.node, brief.trigger),
        ));
    }
    if let Some(step) = steps().rfind(|(row, ..)| row.weight == Weight::Stale) {
        return Some(lead(step, true, lanes::deposition(failure, failure.lane(step.0.event), step.0.event)?));
    }
    // A program's answer has no step of its own, so the response stands for it.
    if let Some(step @ (row, ..)) = steps().rfind(|(.., brief)| brief.is_failing && !brief.is_of_node)
        && !failure.operations.is_empty()
        && let Some(text) = row.from.and_then(|node| lanes::deposition(failure, node, row.event))
    {
        return Some(lead(step, true, text));
    }
    let (row, number, brief) = steps().rfind(|(row, _, brief)| brief.is_of_node && row.weight >= Weight::Involved)?;
    let event = match row.mark {
        Mark::Start if row.label == "restart" => "restarts".to_owned(),
        Mark::Start => "starts".to_owned(),
        _ => format!("handles {}", brief.trigger),
    };
    Some(lead((row, number, brief), false, format!("{} {event}", brief.node)))
}

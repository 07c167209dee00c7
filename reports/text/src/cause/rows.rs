//! Describes an event of the slice: what happened, and its effects.

use serde_json::Value;
use shaketable_sim::base::text::first_items;

use super::contents::{REPLICATION, body, cut, label, log_line, record};
use super::{Failure, Mark, Row, effects, faults, notes, rounded};
use crate::recording::routine::is_log_record;
use crate::recording::{Change, LaneAt, LaneKind, Operation, Place, Stop};
use crate::text::counted;
use crate::text::event_text::{COMMANDS, event_sentence};

/// Maximum length of the contents of a received message, and of each effect, in characters.
const CONTENTS: usize = 150;
const EFFECT: usize = 110;

/// Maximum number of log lines, of records and of different messages of one event.
const EACH: usize = 3;

/// Beginnings of the textual effects that have a wording of their own, or none.
const KNOWN: [&str; 12] = [
    "set timer ",
    "cancel timer ",
    "sync",
    "release ",
    "end ",
    "…",
    "reached ",
    "reply ",
    "reject ",
    "halt: ",
    "panic: ",
    "log: ",
];

fn text<'a>(line: &'a Value, key: &str) -> &'a str {
    line[key].as_str().unwrap_or_default()
}

fn with_contents(head: String, contents: &str) -> String {
    if contents.is_empty() { head } else { format!("{head}: {contents}") }
}

pub(super) fn row(failure: &Failure<'_>, place: Place) -> Row {
    let (recording, line) = (failure.recording, failure.line(place));
    let event = recording.event(place);
    let sender = event.from.or_else(|| failure.sender(place).map(|sent| recording.event(sent).lane));
    let mut row = Row {
        event: place,
        time: rounded(event.at),
        mark: Mark::Event,
        from: sender.filter(|sender| *sender != event.lane),
        on: [event.lane].into_iter().filter(|lane| recording.lane(*lane).kind != LaneKind::World).collect(),
        label: event.label.map_or("", |label| recording.labels.word(label)).to_owned(),
        text: String::new(),
        effects: describe_effects(failure, place, &line),
        step: None,
        brief: None,
        shared_fields: Vec::new(),
        weight: super::Weight::Context,
        lifelines: Vec::new(),
    };
    row.text = match failure.kind(place) {
        "request" | "ask" | "answer" | "give-up" => of_client(failure, &line, &mut row),
        "fault" | "fault ends" | "heal" => of_world(failure, &line, &mut row),
        "dropped" | "held" => of_network(failure, &line, &mut row),
        _ => of_node(failure, &line, &mut row),
    };
    if recording.down.iter().any(|down| down.event == place && down.why == Stop::Crash) {
        row.mark = Mark::Crash;
    }
    row
}

fn of_node(failure: &Failure<'_>, line: &Value, row: &mut Row) -> String {
    let event = failure.recording.event(row.event);
    let node = failure.name(event.lane);
    let logged: Vec<&str> = notes(line, "log: ").map(log_line).collect();
    if !logged.is_empty() {
        (row.from, row.label) = (None, "log".to_owned());
        return format!("{node} logs: {}", cut(&logged[..logged.len().min(EACH)].join(" ⏎ "), 2 * CONTENTS));
    }
    let (message, peer) = (text(line, "msg"), text(line, "peer"));
    if !message.is_empty() {
        row.label = label(line);
    }
    let (label, sentence) = match failure.kind(row.event) {
        "message" => {
            let sent = failure.sender(row.event).filter(|_| event.held).map(|sent| failure.recording.event(sent).at);
            let delayed = sent.map(|at| format!(" (delayed, sent at {})", rounded(at))).unwrap_or_default();
            let duplicate = if event.again { " (duplicate)" } else { "" };
            let message = if line.get("says").is_some() { String::new() } else { format!(" {message}") };
            let head = format!("{} → {node}{message}{duplicate}{delayed}", text(line, "from"));
            return with_contents(head, &body(line, CONTENTS));
        }
        "own" => return with_contents(format!("{node} → itself {message}"), &body(line, CONTENTS)),
        "timer" => ("timer", format!("{node} timer fires: {}", text(line, "timer"))),
        "boot" => {
            row.mark = Mark::Start;
            let records = counted(line["records"].as_u64().unwrap_or(0), "record");
            let found =
                if failure.recording.about.is_hosted() { String::new() } else { format!(" with {records} on disk") };
            if line["life"] == 1 {
                ("start", format!("{node} starts"))
            } else {
                ("restart", format!("{node} restarts{found}"))
            }
        }
        "synced" => ("synced", format!("{node} completes a disk sync")),
        "sync failed" => ("sync fails", format!("{node} fails to sync its disk")),
        "connected" => ("connect", format!("{node} connects to {peer}")),
        "disconnected" => ("disconnect", format!("{node} loses its connection to {peer}")),
        "command" => ("command", format!("{node} receives the operator command {}", text(line, "command"))),
        other => (other, format!("{node}: {other}")),
    };
    row.label = label.to_owned();
    sentence
}

fn of_network(failure: &Failure<'_>, line: &Value, row: &mut Row) -> String {
    let (from, to, message) = (text(line, "from"), text(line, "to"), text(line, "msg"));
    let held = failure.kind(row.event) == "held";
    row.mark = if held { Mark::Held } else { Mark::Dropped };
    let fate = if held { "is held in the network".to_owned() } else { format!("is dropped ({})", text(line, "why")) };
    if let Some(says) = line["says"].as_str() {
        row.label = says.to_owned();
        return format!("{from} → {to} {fate}: {says}");
    }
    if message.is_empty() {
        return format!("A notification to {to} {fate}");
    }
    // The trace has the contents only where the message was sent.
    let recording = failure.recording;
    let lines = |cause: Place| (recording.line(recording.event(cause)), failure.line(cause));
    let (raw, sent) = recording.event(row.event).cause.map(lines).unwrap_or_default();
    let index = effects(&raw).iter().position(|effect| effect["send"] == to && effect["msg"] == message);
    let send = index.and_then(|index| effects(&sent).get(index));
    let message = send.map_or(message, |send| text(send, "msg"));
    row.label = send.map_or(message.to_owned(), label);
    with_contents(format!("{from} → {to} {message} {fate}"), &send.map(|send| body(send, CONTENTS)).unwrap_or_default())
}

fn of_world(failure: &Failure<'_>, line: &Value, row: &mut Row) -> String {
    let recording = failure.recording;
    let band = |place: Option<Place>| recording.faults.iter().find(|band| Some(band.event) == place);
    row.mark = Mark::Recovery;
    if let Some(band) = band(Some(row.event)) {
        (row.mark, row.on) = (Mark::Fault, faults::targets(recording, band));
        let lasts = band.to.filter(|to| *to > band.from).map(|to| format!(" until {}", rounded(to)));
        let lasts = lasts.or_else(|| faults::remaining(failure).contains(&band).then(|| ", which remains".to_owned()));
        let word = if COMMANDS.contains(&band.kind.as_str()) { "Operator" } else { "Fault" };
        return format!("{word}: {}{}", faults::label(&band.kind, &band.what), lasts.unwrap_or_default());
    }
    if failure.kind(row.event) == "heal" {
        row.label = "heal".to_owned();
        return "Heal: all faults that are not permanent end".to_owned();
    }
    row.label = format!("{} ends", row.label);
    let Some(band) = band(recording.event(row.event).cause) else {
        return format!("Fault ends: {}", text(line, "fault"));
    };
    row.on = faults::targets(recording, band);
    format!("Fault ends: {}", faults::label(&band.kind, &band.what))
}

/// The node that a hosted client exchanged its last packet with during an operation.
pub(super) fn server_of(failure: &Failure<'_>, operation: &Operation) -> Option<LaneAt> {
    let during = failure.before(operation.lane, operation.to?).take_while(|place| *place > operation.from);
    during.filter_map(|place| failure.recording.event(place).from).next()
}

fn of_client(failure: &Failure<'_>, line: &Value, row: &mut Row) -> String {
    let recording = failure.recording;
    let event = recording.event(row.event);
    let by_id = |id: &str| recording.operations.iter().find(|operation| Some(&*operation.id) == id.split('.').next());
    let ended = recording.operations.iter().find(|operation| operation.to == Some(row.event));
    let Some(operation) = ended.or_else(|| by_id(event.operation.as_deref()?)) else {
        return event_sentence(&line.to_string());
    };
    let (client, asked, id) = (failure.name(operation.lane), cut(&operation.asked, EFFECT), &operation.id);
    if failure.kind(row.event) == "request" {
        if event.lane == operation.lane {
            row.on = server_of(failure, operation).map_or(row.on.clone(), |server| vec![server]);
        }
        (row.from, row.label) = (Some(operation.lane).filter(|client| row.on != [*client]), asked.clone());
        let retry = text(line, "request").split_once('.').map(|(_, attempt)| format!(" (retry, attempt {attempt})"));
        let to = row.from.map(|_| format!(" → {}", failure.name(row.on[0]))).unwrap_or_default();
        return format!("{client}{to} request {id}{}: {asked}", retry.unwrap_or_default());
    }
    row.effects.clear();
    let Some(result) = line["ret"].as_str() else {
        let gives_up = ended.is_some();
        (row.from, row.label) = (None, if gives_up { "gives up".to_owned() } else { asked.clone() });
        let verb = if gives_up { "gives up on" } else { "invokes" };
        return format!("{client} {verb} {id}: {asked}");
    };
    row.from = row.from.or_else(|| server_of(failure, operation));
    row.label = cut(result, EFFECT);
    let from = row.from.map(|node| format!("{} → ", failure.name(node))).unwrap_or_default();
    format!("{from}{client} response to {id}: {asked} returns {}", row.label)
}

/// What an event destroyed, replied, wrote, changed and sent.
fn describe_effects(failure: &Failure<'_>, place: Place, line: &Value) -> Vec<String> {
    let mut all = losses(line);
    all.extend(notes(line, "panic: ").map(|message| format!("panics: {}", cut(message, EFFECT))));
    all.extend(notes(line, "halt: ").map(|why| format!("halts: {why}")));
    all.extend(notes(line, "reply ").map(|reply| format!("replies to {}", cut(reply, EFFECT))));
    all.extend(notes(line, "reject ").take(1).map(|_| "rejects the request".to_owned()));
    let remarks = notes(line, "").filter(|note| !KNOWN.iter().any(|known| note.starts_with(known)));
    let (logs, mut remarks): (Vec<&str>, Vec<&str>) = remarks.partition(|note| is_log_record(note));
    remarks.dedup();
    all.extend(remarks.into_iter().take(EACH).map(|remark| cut(remark, EFFECT)));
    let mut milestones: Vec<&str> = notes(line, "reached ").collect();
    milestones.dedup();
    // The milestones of a program only repeat its log.
    if !milestones.is_empty() && !failure.recording.about.is_hosted() {
        all.push(format!("[{}]", milestones.join(", ")));
    }
    let changes = changes(failure, place);
    if !changes.is_empty() {
        all.push(changes.join(", "));
    }
    let writes: Vec<String> =
        effects(line).iter().filter_map(|effect| effect.get("write")).map(|write| record(write, EFFECT)).collect();
    if !writes.is_empty() && !failure.recording.about.is_hosted() {
        let syncs = if notes(line, "sync, and then").next().is_some() { " and starts a sync" } else { "" };
        all.push(format!("writes {}{syncs}", listed(&writes, ", then ")));
    }
    all.extend(sends(line));
    all.extend(held_sends(failure, place, line));
    all.extend(notes(line, "…").filter(|note| *note != "lost").map(|fault| format!("the {fault} interrupts it here")));
    all.extend(logs.into_iter().take(EACH).map(|record| cut(record, EFFECT)));
    all
}

/// The messages that an event has requested, and that wait for a sync.
fn held_sends(failure: &Failure<'_>, place: Place, line: &Value) -> Option<String> {
    notes(line, "sync, and then").next()?;
    let requested = failure.recording.code.sources(place).filter_map(|(effect, _)| effect.strip_prefix("send "));
    let kind = |name: &str| name.split('/').next().map(str::to_owned);
    let is_sent = |name: &&str| effects(line).iter().any(|effect| kind(text(effect, "msg")) == kind(name));
    let mut held = Vec::from_iter(requested.filter(|name| !is_sent(name)));
    held.dedup();
    (!held.is_empty()).then(|| format!("sends {} after the sync", held.join(", ")))
}

fn listed(items: &[String], between: &str) -> String {
    first_items(items, EACH, between)
}

/// What a crash destroyed. Nodes that lose the same share an entry.
pub(super) fn losses(line: &Value) -> Vec<String> {
    let mut losses: Vec<(Vec<&str>, String)> = Vec::new();
    for loss in effects(line).iter().filter(|effect| effect.get("loses").is_some()) {
        let unsynced = loss["unsynced"].as_array().into_iter().flatten().map(|lost| record(lost, EFFECT));
        // For a program, each entry sums up the operations on one file; the offsets follow.
        let unsynced: Vec<String> =
            unsynced.map(|lost| lost.split(", the first at offset").next().unwrap_or_default().to_owned()).collect();
        let torn = if loss["torn"] == true { " (torn write)" } else { "" };
        let what = match loss["durable"].as_u64().unwrap_or(0) {
            0 => format!("unsynced data{torn}: {}", listed(&unsynced, "; ")),
            durable => format!("the whole disk ({})", counted(durable, "record")),
        };
        match losses.iter_mut().find(|(_, other)| *other == what) {
            Some((nodes, _)) => nodes.push(text(loss, "loses")),
            None => losses.push((vec![text(loss, "loses")], what)),
        }
    }
    let verb = |nodes: &[&str]| if nodes.len() == 1 { "loses" } else { "each lose" };
    losses.iter().map(|(nodes, what)| format!("{} {} {what}", nodes.join(", "), verb(nodes))).collect()
}

/// The changes of a node's state, without those that others imply.
pub(super) fn changes(failure: &Failure<'_>, place: Place) -> Vec<String> {
    let recording = failure.recording;
    let changes = recording.changes_of(place);
    let field = |change: &Change| recording.fields.word(change.field);
    let new = |name: &str| changes.iter().find(|change| field(change) == name).map(|change| change.value);
    let implied = |change: &Change| match field(change) {
        "applied" => new("commit") == Some(change.value),
        "leader" => new("role").is_some() || new("leaders").is_some(),
        // A program reports no state until it logs it.
        _ if recording.about.is_hosted() && failure.kind(place) == "boot" => true,
        _ => change.was.is_none() && failure.kind(place) == "boot",
    };
    let describe = |change: &Change| match (field(change), recording.before_and_after(change)) {
        ("role", (_, role)) => format!("becomes {role}"),
        // One entry for each group: only those that changed matter.
        ("leaders", (Some(was), now)) => {
            let groups = (1..).zip(was.split(", ").zip(now.split(", "))).filter(|(_, (was, now))| was != now);
            let group = |(group, (_, now)): (u32, (&str, &str))| {
                format!("leader of group {group}: {}", now.replace(" in ", " in term "))
            };
            groups.map(group).collect::<Vec<_>>().join(", ")
        }
        ("epoch", _) => recording.told(change).replacen("epoch", failure.recording.epoch_name(), 1),
        _ => cut(&recording.told(change), EFFECT),
    };
    changes.iter().filter(|change| !implied(change)).map(describe).collect()
}

/// The messages that an event sends. Equal ones share an entry. Those within a replication group
/// come last, and without their contents if the event writes them as a record.
pub(super) fn sends(line: &Value) -> Vec<String> {
    let all = effects(line);
    let mut sends: Vec<(&str, String, Vec<String>)> = Vec::new();
    let of_layer = |replication: bool| {
        let belongs = move |send: &Value| send.get("send").is_some() && send.get(REPLICATION).is_some() == replication;
        all.iter().enumerate().filter(move |(_, send)| belongs(send))
    };
    for (index, send) in of_layer(false).chain(of_layer(true)) {
        if send["body"].get("packet").is_some() {
            continue;
        }
        let lost = all.get(index + 1).is_some_and(|next| next == "…lost");
        let to = if send["send"] == line["node"] { "itself" } else { text(send, "send") };
        let to = format!("{to}{}", if lost { " (LOST)" } else { "" });
        let repeats = send.get(REPLICATION).is_some() && all.iter().any(|effect| effect.get("write").is_some());
        let (message, contents) = (text(send, "msg"), if repeats { String::new() } else { body(send, EFFECT) });
        match sends.iter_mut().find(|(other, same, _)| *other == message && *same == contents) {
            Some((_, _, receivers)) if receivers.contains(&to) => {}
            Some((_, _, receivers)) => receivers.push(to),
            None => sends.push((message, contents, vec![to])),
        }
    }
    let describe = |(message, contents, to): &(&str, String, Vec<String>)| {
        with_contents(format!("sends {message} to {}", to.join(", ")), contents)
    };
    sends.iter().take(EACH).map(describe).collect()
}

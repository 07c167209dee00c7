//! Events in words: describes a line of a trace, from its compact JSON.

use std::borrow::Cow;

use serde_json::Value;
use shaketable_sim::base::text::{and_more, first_chars};
use shaketable_sim::trace::json::{self, Object, Writer};

use crate::cause::faults::without_defaults;
use crate::recording::routine::is_log_record;
use crate::recording::{Place, Recording};
use crate::text::{counted, visible};

/// How much of an event a description contains.
#[derive(Clone, Copy, Debug)]
pub struct Length {
    /// Maximum length of the content of a message or record, in characters.
    content: usize,
    /// Maximum number of effects.
    effects: usize,
}

impl Length {
    /// A readable length.
    pub const BRIEF: Length = Length { content: 120, effects: 6 };
    /// Without a limit.
    pub const FULL: Length = Length { content: usize::MAX, effects: usize::MAX - 1 };
}

/// Commands of an operator. They are planned like faults, but break nothing.
pub(crate) const COMMANDS: [&str; 3] = ["campaign", "reconfigure", "transfer"];

/// Describes an event, one sentence each: what happened, the new state of the node if it changed,
/// and its effects.
pub fn describe_event(line: &Value, length: Length) -> Vec<String> {
    describe_line(&line.to_string(), length)
}

fn describe_line(line: &str, length: Length) -> Vec<String> {
    let line = &split(line);
    let mut words = vec![event_sentence_at(line, length)];
    if let Some(now) = line.get("now") {
        let details = line.get("details").map(|details| format!(", {}", plain(details))).unwrap_or_default();
        words.push(format!("{} now has {}{details}", text(line, "node"), plain(now)));
    }
    // Log records have a limit of their own, so that they do not hide the effects.
    let mut groups = [Vec::new(), Vec::new()];
    for effect in items(line, "effects") {
        groups[usize::from(!effect.strip_prefix('"').is_some_and(is_log_record))].push(effect);
    }
    for group in &groups {
        let mut count = 0_usize;
        for effect in group {
            // A test runner prints its whole report in one event, and its failures come last.
            let is_command_output = effect.starts_with("\"log: [");
            count += usize::from(!is_command_output);
            if is_command_output || count <= length.effects {
                words.push(effect_sentence_at(effect, length));
            }
        }
        words.extend(and_more("… ", count, length.effects));
    }
    words
}

impl Recording {
    /// Appends the lines of an event in a listing: its time and number, what happened, the changes
    /// of its node, and its effects. `cause` is the number of its cause.
    pub fn write_listing(&self, place: Place, cause: Option<u64>, length: Length, out: &mut Writer) {
        const INDENT: &str = "                          ";
        let event = self.event(place);
        let words = describe_line(&self.line_text(event), length);
        out.format(format_args!("{:>14}  #{:<7} ", event.at, event.number)).raw(&visible(&words[0]));
        if let Some(cause) = cause {
            out.raw("  (caused by #").number(cause).char(')');
        }
        for (index, change) in self.changes_of(place).iter().enumerate() {
            match index {
                0 => out.char('\n').raw(INDENT).raw(&self.lane(event.lane).name).raw(": "),
                _ => out.raw(", "),
            };
            out.raw(&visible(&self.told(change)));
        }
        for word in &words[1..] {
            out.char('\n').raw(INDENT).raw(&visible(word));
        }
        out.char('\n');
    }
}

/// Describes what happened, in one sentence.
pub fn event_sentence(line: &str) -> String {
    event_sentence_at(&split(line), Length::BRIEF)
}

fn event_sentence_at(line: &Object<'_>, length: Length) -> String {
    let content = |body| content_at(body, length);
    // The machine of a hosted client has the events of a node.
    let of = |key| text(line, if key == "node" && line.get(key).is_none() { "client" } else { key });
    let is_packet = line.get("says").is_some();
    match &*of("kind") {
        "message" if is_packet => format!("{} receives from {}: {}", of("node"), of("from"), packet(line, length)),
        "dropped" if is_packet => {
            format!("a packet from {} to {} is dropped ({}): {}", of("from"), of("to"), of("why"), of("says"))
        }
        "held" if is_packet => format!("a packet from {} to {} is held: {}", of("from"), of("to"), of("says")),
        "message" => {
            format!("{} receives {} from {}: {}", of("node"), of("msg"), of("from"), content(line.get("body")))
        }
        "own" => format!("{} receives its own {}: {}", of("node"), of("msg"), content(line.get("body"))),
        "request" => format!("{} receives request {} ({})", of("node"), of("op"), of("request")),
        "ask" if line.get("ret").is_some() => {
            let (request, ret) = (of("request"), of("ret"));
            format!("{request} returns {ret}; then {} invokes {} ({})", of("client"), of("op"), of("operation"))
        }
        "ask" => format!("{} invokes {} ({})", of("client"), of("op"), of("operation")),
        "answer" => format!("{} returns {}", of("request"), of("ret")),
        "timer" => format!("{} fires timer {}", of("node"), of("timer")),
        "boot" => format!("{} starts, incarnation {}, with {} records", of("node"), of("life"), of("records")),
        "synced" => format!("{} completes a disk sync", of("node")),
        "connected" => format!("{} connects to {}", of("node"), of("peer")),
        "disconnected" => format!("{} loses its connection to {}", of("node"), of("peer")),
        "sync failed" => format!("{} fails to sync its disk", of("node")),
        "command" => format!("{} receives command {}", of("node"), of("command")),
        "dropped" if line.get("msg").is_none() => format!("a notification to {} is dropped: {}", of("to"), of("why")),
        "dropped" => format!("{} from {} to {} is dropped: {}", of("msg"), of("from"), of("to"), of("why")),
        "held" => format!("{} from {} to {} is held", of("msg"), of("from"), of("to")),
        "give-up" => format!("{} is abandoned: {}", of("gave-up"), of("fate")),
        "heal" => "all non-permanent faults are healed".to_owned(),
        "fault" => format!("a fault is injected: {}", without_defaults(&format!("{} = {}", of("fault"), of("what")))),
        "fault ends" => format!("a fault ends: {}", of("fault")),
        other => format!("{other} {}", text(line, "node")).trim_end().to_owned(),
    }
}

/// Describes a fault in a few words: its kind, its target if that is nodes, and what a crash
/// destroyed.
pub(crate) fn fault_summary(line: &str) -> String {
    let line = &split(line);
    let (fault, what) = (text(line, "fault"), text(line, "what"));
    let whom = what.strip_prefix("{ node = ").and_then(first_value).filter(|_| !COMMANDS.contains(&&*fault));
    let Some(whom) = whom else { return format!("{fault} = {what}") };
    let (mut records, mut disks) = (0, 0);
    for effect in items(line, "effects").map(split).filter(|effect| effect.get("loses").is_some()) {
        records += items(&effect, "unsynced").count() as u64;
        disks += u64::from(effect.number("durable") > Some(0));
    }
    let lost: Vec<String> = [(disks, "disk"), (records, "unsynced record")]
        .into_iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, what)| counted(count, what))
        .collect();
    let lost = if lost.is_empty() { String::new() } else { format!(" ({} lost)", lost.join(" and ")) };
    let rest = what["{ node = ".len() + whom.len()..].trim_start_matches(',').trim_end_matches('}').trim();
    let rest = match rest {
        // For a crash, the text says what was lost instead of the arguments that decided it.
        "" => String::new(),
        _ if fault == "crash" => {
            effects_before_crash(rest).map(|effects| format!(", {effects} later")).unwrap_or_default()
        }
        rest => format!(": {rest}"),
    };
    format!("{fault} hits {}{lost}{rest}", whom.replace(['"', '[', ']'], ""))
}

/// The number of effects after which a crash happens. `None` if it happens at once.
fn effects_before_crash(args: &str) -> Option<String> {
    let (_, rest) = args.split_once("after-effects = ")?;
    let effects: u64 = rest.split([',', ' ']).next()?.parse().ok()?;
    (effects > 0).then(|| counted(effects, "effect"))
}

/// The first value in the rest of an inline table: a string, or a list of strings.
fn first_value(table: &str) -> Option<&str> {
    let end = if table.starts_with('[') { table.find(']')? + 1 } else { table.find([',', ' '])? };
    Some(&table[..end])
}

/// Describes an effect, in one sentence.
pub(crate) fn effect_sentence(asked: &str) -> String {
    effect_sentence_at(asked, Length::BRIEF)
}

fn effect_sentence_at(json: &str, length: Length) -> String {
    let content = |body| content_at(body, length);
    let Some(effect) = &Object::split(json) else { return ["→ ", &plain(json)].concat() };
    if let Some(node) = effect.get("loses") {
        return format!("→ {} loses {}", plain(node), loss_text(effect, length));
    }
    match (effect.get("send"), effect.get("write"), effect.get("request")) {
        (Some(to), _, _) if effect.get("says").is_some() => {
            format!("→ sends {}: {}", plain(to), packet(effect, length))
        }
        (Some(to), _, _) => format!("→ sends {} {}: {}", plain(to), text(effect, "msg"), content(effect.get("body"))),
        (_, Some(record), _) => format!("→ writes {}", record_at(record, length)),
        (_, _, Some(to)) => format!("→ sends {} request {} ({})", plain(to), text(effect, "op"), text(effect, "id")),
        _ => format!("→ {}", content(Some(json))),
    }
}

/// The label of a packet with its ports. The full length adds its header and payload.
fn packet(message: &Object<'_>, length: Length) -> String {
    let body = &split(message.get("body").unwrap_or_default());
    let (says, header) = (text(message, "says"), text(body, "packet"));
    match body.text("data") {
        _ if length.content < usize::MAX => {
            format!("{says}  [{}]", header.split(' ').take(2).collect::<Vec<_>>().join(" "))
        }
        Some(data) => format!("{says}  [{header}] {data}"),
        None => format!("{says}  [{header}]"),
    }
}

/// Describes what a crash removed from a disk.
fn loss_text(effect: &Object<'_>, length: Length) -> String {
    let unsynced = Vec::from_iter(items(effect, "unsynced"));
    let mut what: Vec<String> = unsynced.iter().take(length.effects).map(|record| record_at(record, length)).collect();
    if let (Some(first), Some("true")) = (what.first_mut(), effect.get("torn")) {
        first.push_str(" (torn: a damaged record remains)");
    }
    what.extend(and_more("", unsynced.len(), length.effects));
    let what = what.join("; ");
    let count = unsynced.len();
    match (effect.number("durable").unwrap_or(0), count) {
        (0, _) => format!("its unsynced writes ({count}): {what}"),
        (durable, 0) => format!("its disk, with {}", counted(durable, "record")),
        (durable, _) => {
            format!("its disk, with {}, and its unsynced writes ({count}): {what}", counted(durable, "record"))
        }
    }
}

fn split(json: &str) -> Object<'_> {
    Object::split(json).unwrap_or_default()
}

fn items<'a>(object: &Object<'a>, key: &str) -> json::Items<'a> {
    json::items(object.get(key).unwrap_or_default())
}

fn text<'a>(object: &'a Object<'_>, key: &str) -> Cow<'a, str> {
    object.text(key).map_or_else(|| object.get(key).map(plain).unwrap_or_default(), Cow::Borrowed)
}

/// The content of a message or record, without its name, in readable length.
pub fn content(body: Option<&str>) -> String {
    content_at(body, Length::BRIEF)
}

/// A record with its kind. Without it, erasing a key would look like writing it.
fn record_at(record: &str, length: Length) -> String {
    match json::members(record).next() {
        Some((kind, _)) => format!("{}: {}", plain(kind), content_at(Some(record), length)),
        None => content_at(Some(record), length),
    }
}

fn content_at(body: Option<&str>, length: Length) -> String {
    let body = body.unwrap_or_default();
    let mut members = json::members(body);
    let content = plain(if let (Some((_, only)), None) = (members.next(), members.next()) { only } else { body });
    if content.len() <= length.content { content.into_owned() } else { first_chars(&content, length.content) }
}

/// JSON without punctuation: `term 3, vote none`.
fn plain(value: &str) -> Cow<'_, str> {
    json::string(value).unwrap_or_else(|| {
        let mut out = Writer::with_capacity(value.len());
        write_plain(value, &mut out, 0);
        out.into_string().into()
    })
}

fn write_plain<'w>(value: &str, out: &'w mut Writer, depth: usize) -> &'w mut Writer {
    /// Deeper values stay JSON, so that none exhausts the stack.
    const MAX_DEPTH: usize = 128;
    let mut separator = "";
    match value.as_bytes().first() {
        Some(b'n') => out.raw("none"),
        Some(b't') => out.raw("yes"),
        Some(b'f') => out.raw("no"),
        Some(b'"') => out.raw(&json::string(value).unwrap_or_default()),
        Some(b'[') if depth < MAX_DEPTH => {
            out.char('[');
            for item in json::items(value) {
                write_plain(item, out.raw(separator), depth + 1);
                separator = ", ";
            }
            out.char(']')
        }
        Some(b'{') if depth < MAX_DEPTH => {
            for (key, field) in json::members(value) {
                write_plain(key, out.raw(separator), depth);
                match field.as_bytes()[0] {
                    b'{' => write_plain(field, out.raw(" ("), depth + 1).char(')'),
                    _ => write_plain(field, out.char(' '), depth + 1),
                };
                separator = ", ";
            }
            out
        }
        _ => out.raw(value),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn fault_summary(line: &Value) -> String {
        super::fault_summary(&line.to_string())
    }

    #[test]
    fn the_output_of_a_command_is_never_cut() {
        let lines = |effect: &str| describe_event(&json!({ "effects": vec![effect; 30] }), Length::BRIEF).len();
        assert_eq!((lines("log: [suite] ok"), lines("sync")), (31, 8));
    }

    #[test]
    fn a_message_is_told_with_what_it_made_of_its_receiver() {
        let line = json!({
            "t": 7, "id": 3, "kind": "message", "node": "n3", "from": "n2", "msg": "Vote",
            "body": { "vote": { "term": 50, "granted": true, "last": { "term": 49, "index": 90 } } },
            "now": { "role": "leader", "epoch": 50, "leader": null },
            "details": { "vote": "n3" },
            "effects": ["cancel timer Election", { "write": { "ballot": { "term": 50 } } },
                { "send": "n1", "msg": "AppendEntries", "body": { "append-entries": { "entries": [1, 2] } } }],
        });
        let expected = [
            "n3 receives Vote from n2: term 50, granted yes, last (term 49, index 90)",
            "n3 now has role leader, epoch 50, leader none, vote n3",
            "→ cancel timer Election",
            "→ writes ballot: term 50",
            "→ sends n1 AppendEntries: entries [1, 2]",
        ];
        assert_eq!(describe_event(&line, Length::BRIEF), expected);
    }

    #[test]
    fn what_a_crash_has_taken_is_told() {
        let loses = |unsynced: Value, durable: u64, torn: bool| {
            effect_sentence(
                &json!({ "loses": "n2", "unsynced": unsynced, "durable": durable, "torn": torn }).to_string(),
            )
        };
        let entry = json!({ "entry": { "term": 2, "index": 7 } });
        assert_eq!(
            loses(json!([entry, "a compaction to 3 records"]), 0, false),
            "→ n2 loses its unsynced writes (2): entry: term 2, index 7; a compaction to 3 records"
        );
        let torn = "→ n2 loses its unsynced writes (1): entry: term 2, index 7 (torn: a damaged record remains)";
        assert_eq!(loses(json!([entry]), 0, true), torn);
        let many = loses(json!([1, 2, 3, 4, 5, 6, 7, 8]), 0, false);
        assert_eq!(many, "→ n2 loses its unsynced writes (8): 1; 2; 3; 4; 5; 6; and 2 more");
        assert_eq!(loses(json!([]), 9, false), "→ n2 loses its disk, with 9 records");
        assert_eq!(loses(json!([1]), 9, false), "→ n2 loses its disk, with 9 records, and its unsynced writes (1): 1");
    }

    #[test]
    fn a_fault_is_told_by_whom_it_strikes_and_what_it_takes() {
        let line = json!({ "kind": "fault", "fault": "crash", "what": "{ node = [\"n1\", \"n3\"], keep = \"0%\" }",
            "effects": [{ "loses": "n1", "unsynced": [1, 2], "durable": 0 }, { "loses": "n3", "unsynced": [], "durable": 4 }] });
        assert_eq!(fault_summary(&line), "crash hits n1, n3 (1 disk and 2 unsynced records lost)");
        let one = json!({ "kind": "fault", "fault": "isolate", "what": "{ node = \"n2\" }", "on": ["n1", "n2", "n3"] });
        assert_eq!(fault_summary(&one), "isolate hits n2");
        let slow = json!({ "kind": "fault", "fault": "clock-drift", "what": "{ node = [\"n2\", \"n3\"], by = \"45%\", direction = \"slow\" }" });
        assert_eq!(fault_summary(&slow), "clock-drift hits n2, n3: by = \"45%\", direction = \"slow\"");
        let armed = json!({ "kind": "fault", "fault": "crash", "what": "{ node = \"n2\", keep = \"0%\", after-effects = 3, max-down = \"any\" }" });
        assert_eq!(fault_summary(&armed), "crash hits n2, 3 effects later");
        let asked = json!({ "kind": "fault", "fault": "transfer", "what": "{ node = \"n1\", to = \"n2\" }" });
        assert_eq!(fault_summary(&asked), "transfer = { node = \"n1\", to = \"n2\" }");
        let all = json!({ "kind": "fault", "fault": "partition", "what": "{ side = [\"n1\"] }", "on": ["n1", "n2"] });
        assert_eq!(fault_summary(&all), "partition = { side = [\"n1\"] }");
    }

    #[test]
    fn every_kind_of_event_has_a_sentence() {
        for (line, sentence) in [
            (
                json!({ "kind": "request", "node": "n1", "request": "c1#2", "op": "get k1" }),
                "n1 receives request get k1 (c1#2)",
            ),
            (json!({ "kind": "ask", "client": "c1", "operation": "c1#2", "op": "get k1" }), "c1 invokes get k1 (c1#2)"),
            (json!({ "kind": "answer", "request": "c1#2", "ret": "7" }), "c1#2 returns 7"),
            (json!({ "kind": "timer", "node": "n1", "timer": "Election" }), "n1 fires timer Election"),
            (
                json!({ "kind": "boot", "node": "n1", "life": 2, "records": 5 }),
                "n1 starts, incarnation 2, with 5 records",
            ),
            (json!({ "kind": "synced", "node": "n1" }), "n1 completes a disk sync"),
            (json!({ "kind": "connected", "node": "n1", "peer": "n2" }), "n1 connects to n2"),
            (json!({ "kind": "disconnected", "node": "n1", "peer": "n2" }), "n1 loses its connection to n2"),
            (json!({ "kind": "sync failed", "node": "n1" }), "n1 fails to sync its disk"),
            (json!({ "kind": "command", "node": "n1", "command": "Campaign" }), "n1 receives command Campaign"),
            (
                json!({ "kind": "dropped", "from": "n2", "to": "n1", "msg": "Vote", "why": "link cut" }),
                "Vote from n2 to n1 is dropped: link cut",
            ),
            (
                json!({ "kind": "dropped", "to": "n1", "why": "node down" }),
                "a notification to n1 is dropped: node down",
            ),
            (json!({ "kind": "held", "from": "n2", "to": "n1", "msg": "Vote" }), "Vote from n2 to n1 is held"),
            (json!({ "kind": "give-up", "gave-up": "c1#3", "fate": "unknown" }), "c1#3 is abandoned: unknown"),
            (
                json!({ "kind": "fault", "fault": "crash", "what": "{ node = \"n1\" }" }),
                "a fault is injected: crash = { node = \"n1\" }",
            ),
            (json!({ "kind": "fault ends", "fault": "crash" }), "a fault ends: crash"),
            (json!({ "kind": "heal" }), "all non-permanent faults are healed"),
            (
                json!({ "kind": "own", "node": "n1", "msg": "Durable", "body": { "durable": 3 } }),
                "n1 receives its own Durable: 3",
            ),
        ] {
            assert_eq!(describe_event(&line, Length::BRIEF), [sentence]);
        }
    }

    #[test]
    fn nobody_has_to_read_all_of_it() {
        let line = json!({ "kind": "message", "node": "n1", "from": "n2", "msg": "Big", "body": { "big": "x".repeat(500) },
            "effects": ["a", "b", "c", "d", "e", "f", "g", "h"] });
        let words = describe_event(&line, Length::BRIEF);
        assert_eq!(words.len(), 1 + Length::BRIEF.effects + 1);
        assert!(words[0].ends_with("x…") && words[0].chars().count() < 200, "{}", words[0]);
        assert_eq!(words.last().map(String::as_str), Some("… and 2 more"));
        let words = describe_event(&line, Length::FULL);
        assert!(words.len() == 1 + 8 && words[0].ends_with(&"x".repeat(500)), "{words:?}");
    }
}

//! Derives lost messages, state changes, fault spans and client operations from an event's line.

use shaketable_sim::base::time::Instant;
use shaketable_sim::facts::view::Update;
use shaketable_sim::trace::json::{self, Object};
use shaketable_sim::trace::{Effect, Field, Line};

use super::{Reader, before, kind_of};
use crate::recording::span::{Band, Stop};
use crate::recording::{Change, Fate, LaneAt, LaneKind, Lost, Name, Operation, Place, Recording};

impl Reader {
    /// Records the messages that the network lost. In the list of effects, a remark follows each of
    /// them.
    pub(super) fn lost(&mut self, line: &Line, event: Place) {
        let mut effects = Vec::new();
        line.for_each_effect(&mut |effect| effects.push(effect));
        for pair in effects.windows(2).filter(|pair| pair[1] == Effect::Note("…lost")) {
            let (sent, answer) = match pair[0] {
                Effect::Note(answer) => (Object::default(), Some(answer)),
                Effect::RoutineSend(sent) | Effect::Send(sent) | Effect::Other(sent) => {
                    (Object::split(sent).unwrap_or_default(), None)
                }
            };
            let says = sent.get("says").and_then(json::string);
            let (to, label) = match (&answer, sent.text("send"), sent.text("request")) {
                (_, Some(to), _) => (to, says.as_deref().or(sent.text("msg")).unwrap_or_default()),
                (_, _, Some(to)) => (to, sent.text("op").and_then(|op| op.split(' ').next()).unwrap_or_default()),
                (Some(answer), ..) => {
                    let request = answer.split(' ').nth(1).unwrap_or_default();
                    (request.split('#').next().unwrap_or_default(), "answer")
                }
                _ => continue,
            };
            let (to, label) = (self.lane(to, kind_of(to)), self.recording.labels.name(label));
            self.recording.lost.push(Lost { event, to, label });
        }
    }

    /// Records the changes in the state of the node.
    pub(super) fn state(&mut self, line: &Line, lane: LaneAt, event: Place) {
        if !line.has(Field::Now) {
            return;
        }
        let Recording { fields, values, changes, .. } = &mut self.recording;
        let (before, after) = (&mut self.states[lane.0 as usize], &mut self.next_state);
        after.clear();
        after.resize(fields.words().len(), None);
        before.resize(after.len(), None);
        line.for_each_state_field(&mut |field, text| {
            let field = fields.name(field).0 as usize;
            if field == after.len() {
                after.push(None);
                before.push(None);
            }
            // Most fields keep their value, and the table of values is large.
            after[field] = match before[field] {
                Some(old) if values.word(old) == text => Some(old),
                _ => Some(values.name(text)),
            };
        });
        let (nothing, mut gone) = (values.name(""), Vec::new());
        for (field, (&was, &value)) in (0..).map(Name).zip(before.iter().zip(after.iter())) {
            match value {
                _ if value == was => {}
                Some(value) => changes.push(Change { event, field, value, was }),
                None => gone.push(Change { event, field, value: nothing, was }),
            }
        }
        changes.append(&mut gone);
        std::mem::swap(before, after);
    }

    /// Records the protocol's word for an epoch, which precedes the data of the first boot.
    pub(super) fn epoch_name(&mut self, line: &Line) {
        if let Some(Update::EpochName(word)) = line.updates().first() {
            self.recording.fields.set_synonym("epoch", word.clone());
        }
    }

    /// Records the changes in the data of the node, and the origins of its effects.
    pub(super) fn data(&mut self, line: &Line, event: Place) {
        for update in line.updates() {
            let synced = if let Update::Synced(number) = update { self.place(*number) } else { None };
            self.recording.data.add(update, event, synced);
        }
        self.recording.code.read(line, event);
        if let Some(list) = line.json(Field::Senders) {
            let senders = json::items(list).filter_map(|number| self.place(number.parse().ok()?)).collect();
            self.recording.senders.insert(event, senders);
        }
    }

    pub(super) fn lasting(&mut self, line: &Line, kind: &str, lane: LaneAt, at: Instant, event: Place) {
        let list = |field: Field| json::items(line.json(field).unwrap_or_default());
        // A node that acts runs. No line says `resumed` if its pause ended while it was busy.
        if line.has(Field::Node) {
            self.spans.resumed(lane, at);
        }
        if kind == "fault" {
            let text = |field: Field| line.text(field).unwrap_or_default().to_owned();
            let on = list(Field::On).filter_map(json::string).map(|name| self.lane(&name, LaneKind::Node)).collect();
            let number = line.number(Field::Number).unwrap_or(u64::MAX);
            self.spans.struck(
                number,
                Band { kind: text(Field::Fault), what: text(Field::What), on, event, from: at, to: None },
            );
        }
        // Some faults are over at once.
        if line.has(Field::Ended) {
            list(Field::Ended).filter_map(|number| number.parse().ok()).for_each(|number| self.spans.ended(number, at));
        }
        // A node may stop again in the event in which it resumes.
        for &(field, why) in
            &[(Field::Resumed, None), (Field::Down, Some(Stop::Crash)), (Field::Paused, Some(Stop::Pause))]
        {
            let Some(nodes) = line.json(field) else { continue };
            for node in json::items(nodes).filter_map(json::string) {
                let lane = self.lane(&node, LaneKind::Node);
                match why {
                    Some(why) => self.spans.stopped(lane, why, event, at),
                    None => self.spans.resumed(lane, at),
                }
            }
        }
    }

    /// Records the operations of clients. The answer comes first, because a client may invoke its
    /// next operation in the same line.
    pub(super) fn clients(&mut self, line: &Line, event: Place) {
        let text = |field: Field| line.text(field);
        if let (Some(request), Some(ret)) = (text(Field::Request), text(Field::Ret))
            && ret != "rejected"
        {
            // `c1#7.2` is the second attempt of `c1#7`.
            let id = before(request, b'.');
            self.close(id, event, Fate::Ok, Some(ret.to_owned()));
        }
        if let (Some(id), Some(fate)) = (text(Field::GaveUp), text(Field::Fate)) {
            self.close(id, event, if fate == "failed" { Fate::Failed } else { Fate::Unknown }, None);
        }
        if let (Some(client), Some(id), Some(op)) = (text(Field::Client), text(Field::Operation), text(Field::Op)) {
            let lane = self.lane(client, LaneKind::Client);
            self.waits.insert(lane, self.recording.operations.len());
            self.recording.operations.push(Operation {
                id: id.to_owned(),
                lane,
                asked: op.to_owned(),
                answer: None,
                fate: Fate::Unknown,
                from: event,
                to: None,
                part: None,
                order: None,
            });
        }
    }

    fn close(&mut self, id: &str, event: Place, fate: Fate, answer: Option<String>) {
        let name = before(id, b'#');
        let lane = self.lane(name, LaneKind::Client);
        let Some(&waited) = self.waits.get(&lane) else { return };
        let operation = &mut self.recording.operations[waited];
        if operation.id == id {
            self.waits.remove(&lane);
            (operation.fate, operation.answer, operation.to) = (fate, answer, Some(event));
        }
    }
}

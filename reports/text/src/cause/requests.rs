//! The rows of the suspect requests of programs: where each was sent, and where it was answered.

use serde_json::{Value, json};

use super::decisive::{Chosen, Reason};
use super::{Failure, Mark, Row, explain, logs, notes};
use crate::recording::{LaneAt, Place, Recording};
use crate::traffic::suspects::Suspect;
use crate::traffic::{Endpoints, Part};

/// A suspect request in words.
pub struct Request {
    /// Its index among the exchanges of the run.
    pub(crate) index: usize,
    /// Why it is suspect, in two or three words.
    pub title: &'static str,
    /// `api → redis`.
    pub(crate) route: String,
    pub(crate) time: String,
    pub text: String,
    pub why: String,
}

impl Request {
    pub fn json(&self) -> Value {
        let Request { index, title, route, time, text, why } = self;
        json!({ "index": index, "title": title, "route": route, "time": time, "text": text, "why": why })
    }
}

/// Returns the requests that most likely explain a violation of programs, as a JSON array.
pub fn suspects_json(recording: &Recording) -> Value {
    let requests = explain(recording).map(|explanation| explanation.summary.requests);
    requests.iter().flatten().map(Request::json).collect()
}

/// A request or response as a row.
struct Arrow<'a> {
    event: Place,
    from: &'a str,
    to: &'a str,
    part: &'a Part,
    is_lost: bool,
}

/// The request at the event that sent it, and the response at the one that received it.
fn arrows<'a>(failure: &Failure<'a>, suspect: &Suspect<'a>) -> impl Iterator<Item = Arrow<'a>> {
    let Endpoints { client, server, .. } = failure.traffic.endpoints(suspect.exchange);
    let is_unanswered = suspect.exchange.outcome(failure.traffic.end).is_unanswered();
    let has_failed = is_unanswered && (suspect.exchange.ending.is_some() || suspect.title != "last request");
    let arrow = |event: Place, from: &'a str, to: &'a str, part: &'a Part| Arrow {
        event,
        from,
        to,
        part,
        is_lost: has_failed && part.delivered.is_none(),
    };
    let request = suspect.exchange.request.as_ref().map(|it| arrow(it.sent.event, &client.node, &server.node, it));
    let response = suspect.exchange.response.as_ref();
    let arrival = |part: &Part| suspect.exchange.answered().or(part.delivered).unwrap_or(part.sent);
    let response = response.map(|it| arrow(arrival(it).event, &server.node, &client.node, it));
    let shown = failure.shown;
    request.into_iter().chain(response).filter(move |arrow| arrow.event <= shown)
}

/// Adds the events of the suspects to a slice. Only a request gets a number.
pub(super) fn choose(failure: &Failure<'_>, chosen: &mut Chosen) {
    for suspect in &failure.suspects {
        for (nth, arrow) in arrows(failure, suspect).enumerate() {
            let reasons = chosen.entry(arrow.event).or_default();
            if nth == 0 && reasons.is_empty() {
                reasons.push(Reason::Ranked);
            }
        }
    }
}

/// Rewrites the row of an event that sends a suspect request, or receives its response. Returns
/// the explanation of a request.
pub(super) fn describe(failure: &Failure<'_>, row: &mut Row) -> Option<String> {
    let lane =
        |name: &str| failure.recording.lanes.iter().position(|lane| lane.name == name).map(|it| LaneAt(it as u32));
    let all =
        failure.suspects.iter().flat_map(|suspect| arrows(failure, suspect).enumerate().map(move |it| (suspect, it)));
    let mut here: Vec<_> = all.filter(|(_, (_, arrow))| arrow.event == row.event).collect();
    // One event may receive a response, and send the next request.
    let main = here.iter().position(|(_, (nth, _))| *nth == 0).unwrap_or(0);
    let (suspect, (nth, arrow)) = (!here.is_empty()).then(|| here.remove(main))?;
    let words = |arrow: &Arrow<'_>| {
        format!(
            "{} → {}: {}{}",
            arrow.from,
            arrow.to,
            arrow.part.text,
            if arrow.is_lost { " (not delivered)" } else { "" }
        )
    };
    let others = here.iter().map(|(_, (_, other))| format!("also {}", words(other)));
    if row.event == failure.shown || row.mark != Mark::Event {
        row.effects.extend([words(&arrow)].into_iter().chain(others));
        return None;
    }
    let line = failure.line(row.event);
    let logs = notes(&line, "log: ").filter(|it| !logs::is_noise(failure, it)).take(1).map(|_| row.text.clone());
    row.effects = others.chain(logs).collect();
    (row.from, row.on) = (lane(arrow.from), lane(arrow.to).into_iter().collect());
    (row.label, row.text) = (arrow.part.text.clone(), words(&arrow));
    row.mark = if arrow.is_lost { Mark::Dropped } else { Mark::Event };
    (nth == 0).then(|| {
        format!("{} → {}: {} ({}).", arrow.from, arrow.to, super::contents::cut(&row.label, 60), suspect.title)
    })
}

pub(super) fn summarize(failure: &Failure<'_>) -> Vec<Request> {
    let request = |suspect: &Suspect<'_>| {
        let Endpoints { client, server, .. } = failure.traffic.endpoints(suspect.exchange);
        Request {
            index: suspect.index,
            title: suspect.title,
            route: format!("{} → {}", client.node, server.node),
            time: super::rounded(suspect.exchange.start().at),
            text: suspect.exchange.request.as_ref().map(|request| request.text.clone()).unwrap_or_default(),
            why: suspect.why.clone(),
        }
    };
    failure.suspects.iter().map(request).collect()
}

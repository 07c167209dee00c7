//! Converts the filters of `shaketable trace`, and reports the names that a run does not have.

use shaketable_sim::base::id::Key;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::param::nearest;
use shaketable_text::recording::{Filter, LaneAt, Name, Place, Recording, Slice, Table};
use shaketable_text::traffic::{Selection, Traffic};

use super::{Trace, Wanted};

/// Converts the filters that apply to requests.
///
/// # Errors
/// If no connection has an end that they name. The message is for people.
pub(super) fn selection(traffic: &Traffic, args: &Trace) -> Result<Selection, String> {
    let Wanted { connections, lanes, from, to, unanswered, .. } = &args.filter;
    if let Some(end) = traffic.unknown_end(connections) {
        let servers = traffic.servers();
        if servers.is_empty() {
            return Err("error: this run has no connections\n   = help: only programs exchange packets\n".to_owned());
        }
        return Err(no("connection with", end, &servers.iter().map(String::as_str).collect::<Vec<_>>()));
    }
    let [from, to] = [from, to].map(|span| span.map(|span| Instant::ZERO + span));
    Ok(Selection { connections: connections.clone(), nodes: lanes.clone(), from, to, unanswered: *unanswered })
}

/// Converts the command line's filters into those of the recording.
///
/// # Errors
/// If the recording does not have something that they name. The message is for people.
pub(super) fn filter(recording: &Recording, args: &Trace) -> Result<Filter, String> {
    ordered(args)?;
    let wanted = &args.filter;
    let (filter, unknown) = by_name_and_time(recording, args);
    unknown.map_or(Ok(()), Err)?;
    let operation = wanted.operation.as_ref().map(|id| {
        let known = recording.operations.iter().any(|operation| operation.id == *id);
        let ids = || recording.operations.iter().map(|operation| operation.id.as_str()).collect::<Vec<_>>();
        if known { Ok(id.clone()) } else { Err(no("operation", id, &ids())) }
    });
    let slice = wanted.cause.as_ref().map(|event| cause(recording, event)).map(|of| {
        let of = of?;
        let around = Slice::around(of);
        Ok::<_, String>(Slice { hops: wanted.hops.unwrap_or(around.hops), ..around })
    });
    Ok(Filter { operation: operation.transpose()?, slice: slice.transpose()?, ..filter })
}

/// Checks that the time range is not empty.
pub(super) fn ordered(args: &Trace) -> Result<(), String> {
    match (args.filter.from, args.filter.to) {
        (Some(from), Some(to)) if from > to => Err(format!(
            "error: the time range from {from} to {to} is empty\n   = help: `--from` must not be later than `--to`\n"
        )),
        _ => Ok(()),
    }
}

/// Converts the filters that look at one event at a time. A name that the recording lacks matches
/// nothing; the error for the first of them is returned too.
pub(super) fn by_name_and_time(recording: &Recording, args: &Trace) -> (Filter, Option<String>) {
    let (wanted, mut unknown) = (&args.filter, None);
    let mut find = |what: &str, word: &str, known: &[&str]| {
        let index = known.iter().position(|other| *other == word);
        if index.is_none() && unknown.is_none() {
            unknown = Some(no(what, word, known));
        }
        index.map_or(u32::MAX, |index| index as u32)
    };
    let lanes: Vec<&str> = recording.lanes.iter().map(|lane| lane.name.as_str()).collect();
    let (kinds, labels) = (words(&recording.kinds), words(&recording.labels));
    let key = |word: &String| word.parse::<Key>().ok().filter(|_| recording.labels.find(word).is_none());
    let instant = |span: Option<Span>| span.map(|span| Instant::ZERO + span);
    let filter = Filter {
        lanes: wanted.lanes.iter().map(|name| LaneAt(find("node or client", name, &lanes))).collect(),
        kinds: wanted.kinds.iter().map(|kind| Name(find("event type", kind, &kinds))).collect(),
        labels: wanted
            .labels
            .iter()
            .filter(|word| key(word).is_none())
            .map(|word| Name(find("name", word, &labels)))
            .collect(),
        keys: wanted.labels.iter().filter_map(key).map(|key| key.to_string()).collect(),
        from: instant(wanted.from),
        to: instant(wanted.to),
        routine: wanted.routine,
        ..Filter::default()
    };
    (filter, unknown)
}

fn words(table: &Table) -> Vec<&str> {
    table.words().iter().map(String::as_str).collect()
}

/// Returns the event with this number, or the one that shows the violation.
fn cause(recording: &Recording, event: &str) -> Result<Place, String> {
    if event == "violation" {
        let shown = recording.violation().and_then(|violation| violation.event);
        return shown.ok_or_else(|| "error: this run has no violation: specify an event by its number\n".to_owned());
    }
    let number: Option<u64> = event.trim_start_matches('#').parse().ok();
    let place = number.and_then(|number| recording.events.iter().position(|event| event.number == number));
    place.map(|place| Place(place as u32)).ok_or_else(|| {
        let last = recording.events.last().map_or(0, |event| event.number);
        format!(
            "error: there is no event `{event}` in this run\n   = help: events are numbered up to {last}, but not \
             all are recorded\n"
        )
    })
}

/// Creates the error for an unknown name. It suggests the nearest one, or lists them.
fn no(what: &str, given: &str, allowed: &[&str]) -> String {
    let help = match nearest(given, allowed.iter().copied()) {
        Some(near) => format!("did you mean `{near}`?"),
        None => format!("available: {}", allowed.iter().take(40).copied().collect::<Vec<_>>().join(", ")),
    };
    format!("error: there is no {what} `{given}` in this run\n   = help: {help}\n")
}

//! Chooses the requests that most likely explain a violation. The rules know no application.
//!
//! - A request got no response, a late one, or an error that the run did not have before its first
//!   fault. It weighs more if a fault was active on its client or server, and most if it ended a
//!   series: the client had sent such requests repeatedly, and never sent another.
//! - It also weighs more if the server received it, and then its retry, which is named too.
//! - The last request of the node on which the violation shows is always named. So is an earlier
//!   one that it apparently repeats across a fault, or one about the same key or value that a
//!   server acknowledged before it lost its memory.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use shaketable_sim::base::id::ClientId;
use shaketable_sim::base::sort::{CompactSort, percentile};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::node::groups::ends_processes;

use super::exchange::{CONNECT, rough};
use super::{Exchange, Outcome, Part, Traffic};
use crate::cause::{faults, rounded};
use crate::recording::{self, Band, Place, Recording};
use crate::text::counted;

/// Maximum number of suspects besides the last request.
const MAX_SUSPECTS: usize = 3;

/// A response is late after this time, if it also takes this many times the median.
const LATE: (Span, u64) = (Span::millis(250), 8);

/// A request hangs after this time, if it also takes this many times the median.
const HANGS: (Span, u64) = (Span::millis(1_000), 2);

/// The number of similar requests that make a series.
const SERIES: usize = 2;

/// The last request is named only if it is at most this much older than the violation.
const RECENT: Span = Span::millis(5_000);

/// A word that more requests have does not identify a key or value.
const MAX_MENTIONS: usize = 3;

/// A message with more words shares one with some earlier request by chance.
const MAX_WORDS: usize = 8;

/// Libraries probe for features with these on each connection, and the start-up's are not traced.
const GREETINGS: [&str; 2] = ["CLIENT", "HELLO"];

/// Repeating these is harmless.
const READS: [&str; 5] = ["GET", "HEAD", "SELECT", "PING", "DNS"];

const LATE_RESPONSE: &str = "late response";

pub(crate) struct Suspect<'a> {
    /// Its index among the exchanges.
    pub(crate) index: usize,
    pub(crate) exchange: &'a Exchange,
    /// The reason, in two or three words.
    pub(crate) title: &'static str,
    /// What became of the request.
    pub(crate) why: String,
}

/// An abnormal request. Of equal scores, the longest delay is best, and then the latest request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    score: u32,
    delay: Option<Span>,
    index: usize,
    title: &'static str,
    ends_series: bool,
}

/// The client, the server and the verb.
type Kind<'a> = (&'a str, &'a str, &'a str);

/// The count and the latencies of similar requests.
#[derive(Default)]
struct Habit {
    count: usize,
    last: usize,
    /// Sorted.
    latencies: Vec<Span>,
}

impl Habit {
    /// The lower median, so that of two latencies the normal one counts.
    fn median(&self) -> Option<Span> {
        percentile(&self.latencies, 50)
    }

    fn is_exceeded(&self, span: Span, (least, factor): (Span, u64)) -> bool {
        span >= least && self.median().is_none_or(|usual| span.as_nanos() / factor > usual.as_nanos())
    }
}

struct Search<'a> {
    recording: &'a Recording,
    traffic: &'a Traffic,
    shown: Place,
    now: Instant,
    /// The requests that were sent up to the violation, with their indexes.
    requests: Vec<(usize, &'a Exchange)>,
    habits: BTreeMap<Kind<'a>, Habit>,
    /// The verbs and codes of the errors before the first fault.
    usual_errors: BTreeSet<(&'a str, &'a str)>,
}

/// The suspects of the violation that the event `shown` shows, the most likely first.
pub(crate) fn find<'a>(recording: &'a Recording, traffic: &'a Traffic, shown: Place) -> Vec<Suspect<'a>> {
    // The checker of a history has already named the operation at fault.
    if recording.operations.iter().any(|operation| operation.part == Some(recording::Part::Culprit)) {
        return Vec::new();
    }
    let is_before = |(_, it): &(usize, &Exchange)| it.request.is_some() && it.start().event <= shown;
    let requests = traffic.exchanges.iter().enumerate().filter(is_before).collect();
    let now = recording.event(shown).at;
    let mut search =
        Search { recording, traffic, shown, now, requests, habits: BTreeMap::new(), usual_errors: BTreeSet::new() };
    search.learn_habits();
    if recording.violation().is_some_and(|violation| violation.signature.starts_with("race/")) {
        return search.racing_pair();
    }
    let mut last = search.last_requests();
    let related = last.first().filter(|_| last.len() > 1).map(|first| first.exchange);
    let mut suspects = search.abnormal(related);
    let retry = suspects.first().and_then(|best| search.retry(best.index)).map(|index| {
        let exchange = &traffic.exchanges[index];
        let server = search.kind(exchange).1;
        let why = format!("{} It repeats the request above, so {server} received it twice.", search.fate(exchange));
        Suspect { index, exchange, title: "retry", why }
    });
    // After a request that ran twice, an earlier one about the same thing is the best evidence.
    let is_related_first = related.is_some() && retry.is_none();
    if let Some(retry) = retry {
        suspects.retain(|other| other.index != retry.index);
        suspects.insert(1, retry);
    }
    last.retain(|suspect| suspects.iter().all(|other| other.index != suspect.index));
    let at = if is_related_first { 0 } else { suspects.len() };
    suspects.splice(at..at, last);
    suspects
}

/// The verb of a request, and the code of its error.
fn error(exchange: &Exchange) -> (&str, &str) {
    let text = exchange.response.as_ref().map_or("", |response| &response.text);
    (exchange.verb(), text.strip_prefix("ERROR ").unwrap_or(text).split(' ').next().unwrap_or_default())
}

impl<'a> Search<'a> {
    fn kind(&self, exchange: &'a Exchange) -> Kind<'a> {
        let ends = self.traffic.endpoints(exchange);
        (&ends.client.node, &ends.server.node, exchange.verb())
    }

    /// A race ends its suite, so its requests are the last two of the test machine.
    fn racing_pair(&self) -> Vec<Suspect<'a>> {
        let machine = ClientId::at(0).to_string();
        let own = Vec::from_iter(self.requests.iter().filter(|(_, exchange)| self.kind(exchange).0 == machine));
        let suspect = |&&(index, exchange): &&(usize, &'a Exchange)| Suspect {
            index,
            exchange,
            title: "concurrent request",
            why: self.fate(exchange),
        };
        own[own.len().saturating_sub(2)..].iter().map(suspect).collect()
    }

    fn learn_habits(&mut self) {
        let first_fault = self.recording.faults.first().map(|band| band.event);
        for &(index, exchange) in &self.requests {
            let habit = self.habits.entry(self.kind(exchange)).or_default();
            (habit.count, habit.last) = (habit.count + 1, index);
            habit.latencies.extend(exchange.latency());
            let is_early = exchange.answered().zip(first_fault).is_some_and(|(answered, fault)| answered.event < fault);
            if exchange.is_error && is_early {
                self.usual_errors.insert(error(exchange));
            }
        }
        self.habits.values_mut().for_each(|habit| habit.latencies.compact_sort());
    }

    /// The outcome as it was at the violation.
    fn outcome(&self, exchange: &Exchange) -> Outcome {
        match exchange.finish() {
            Some(finish) if finish.event > self.shown => Outcome::Pending,
            _ => exchange.outcome(self.now),
        }
    }

    /// The latest fault on the client or server since their connection was opened, and whether it
    /// was active during the request.
    fn fault(&self, exchange: &Exchange) -> Option<(&'a Band, bool)> {
        let (recording, ends) = (self.recording, self.traffic.endpoints(exchange));
        let finish = exchange.finish().map_or(self.shown, |finish| finish.event.min(self.shown));
        let is_end = |lane| [&ends.client.node, &ends.server.node].contains(&&recording.lane(lane).name);
        let lasts_until = |band: &Band, at: Instant| band.to.is_none_or(|to| to >= at);
        let applies = |band: &&Band| {
            band.event <= finish
                && lasts_until(band, ends.opened)
                && (band.on.is_empty() || faults::targets(recording, band).into_iter().any(is_end))
        };
        // A fault that stops a node explains more than one that only lasts, such as clock drift.
        let stops = |band: &Band| recording.down.iter().any(|down| down.event == band.event);
        let bands = recording.faults.iter().filter(applies).map(|band| (band, lasts_until(band, exchange.start().at)));
        bands.max_by_key(|(band, is_active)| (*is_active, stops(band), band.event))
    }

    /// The weight and the title of an abnormal request.
    fn symptom(&self, exchange: &Exchange, habit: &Habit) -> Option<(u32, &'static str)> {
        let hangs = habit.is_exceeded(self.now.since(exchange.start().at), HANGS);
        let is_late = exchange.latency().is_some_and(|latency| habit.is_exceeded(latency, LATE));
        Some(match self.outcome(exchange) {
            Outcome::Pending | Outcome::RequestLost if !hangs => return None,
            _ if exchange.verb() == CONNECT => (25, "failed connection"),
            Outcome::Pending | Outcome::RequestLost => (70, "no response"),
            Outcome::ResponseLost => (70, "lost response"),
            Outcome::ClientCrashed => (40, "no response"),
            outcome if outcome.is_unanswered() => (55, "no response"),
            Outcome::Ok | Outcome::Error if is_late && self.fault(exchange)?.1 => (55, LATE_RESPONSE),
            Outcome::Error if GREETINGS.contains(&exchange.verb()) => return None,
            Outcome::Error if !self.usual_errors.contains(&error(exchange)) => (45, "error response"),
            _ => return None,
        })
    }

    /// Whether the client opens a later connection to the server. Only a failed one is a request.
    fn connects_again(&self, exchange: &Exchange) -> bool {
        let ends = self.traffic.endpoints(exchange);
        let later = &self.traffic.connections[exchange.connection + 1..];
        later.iter().any(|other| other.client.node == ends.client.node && other.server.node == ends.server.node)
    }

    /// The retry of a write without a response, if the server has received both.
    fn retry(&self, index: usize) -> Option<usize> {
        let first = &self.traffic.exchanges[index];
        let (kind, delivered) =
            (self.kind(first), |it: &'a Exchange| it.request.as_ref().filter(|it| it.delivered.is_some()));
        let is_long_poll = self.habits[&kind].median().is_some_and(|usual| usual >= LATE.0);
        if is_long_poll || READS.contains(&first.verb()) || !self.outcome(first).is_unanswered() {
            return None;
        }
        let later = &self.requests[self.requests.partition_point(|(other, _)| *other <= index)..];
        let &(next, exchange) = later.iter().find(|(_, it)| self.kind(it) == kind)?;
        (first.verb() != CONNECT && delivered(first)?.text == delivered(exchange)?.text).then_some(next)
    }

    /// Rates a request. Returns `None` if it is normal, or was over before the first fault.
    fn candidate(&self, index: usize, exchange: &'a Exchange, related: Option<&'a Exchange>) -> Option<Candidate> {
        let (habit, finish) = (&self.habits[&self.kind(exchange)], exchange.finish());
        if finish.zip(self.recording.faults.first()).is_some_and(|(finish, fault)| finish.event < fault.event) {
            return None;
        }
        let (weight, title) = self.symptom(exchange, habit)?;
        let ends_series = habit.last == index
            && habit.count >= SERIES
            && self.outcome(exchange).is_unanswered()
            && !(exchange.verb() == CONNECT && self.connects_again(exchange))
            && finish.is_some_and(|finish| habit.is_exceeded(self.now.since(finish.at), HANGS));
        let fault = self.fault(exchange).map_or(0, |(_, is_active)| if is_active { 25 } else { 15 });
        let delay = exchange.latency().filter(|_| title == LATE_RESPONSE);
        // What went wrong for a client after the related request may link that to the last one.
        let explains = |first: &'a Exchange| {
            self.kind(first).0 == self.kind(exchange).0 && first.start().event < exchange.start().event
        };
        let is_telling = ends_series || self.retry(index).is_some();
        let score = weight + fault + 35 * u32::from(is_telling) + 25 * u32::from(related.is_some_and(explains));
        Some(Candidate { score, delay, index, title, ends_series })
    }

    fn abnormal(&self, related: Option<&'a Exchange>) -> Vec<Suspect<'a>> {
        // Of similar requests with the same symptom, the best one stands for all.
        let mut groups: BTreeMap<(Kind<'_>, &str), (Candidate, usize)> = BTreeMap::new();
        for &(index, exchange) in &self.requests {
            if let Some(candidate) = self.candidate(index, exchange, related) {
                let (best, count) = groups.entry((self.kind(exchange), candidate.title)).or_insert((candidate, 0));
                (*best, *count) = (candidate.max(*best), *count + 1);
            }
        }
        let mut groups: Vec<(Candidate, usize)> = groups.into_values().collect();
        groups.compact_sort_by_key(|(best, _)| Reverse((best.score, best.index)));
        let suspect = |&(Candidate { index, title, ends_series, .. }, count): &(Candidate, usize)| {
            let exchange = &self.traffic.exchanges[index];
            let (client, server, verb) = self.kind(exchange);
            let mut why = self.fate(exchange);
            if ends_series {
                let earlier = counted(self.habits[&(client, server, verb)].count as u64 - 1, "time");
                why += &format!(" {client} had sent {verb} to {server} {earlier} before, and never did again.");
            } else if count > 1 {
                why += &format!(" One of {count} similar cases.");
            }
            Suspect { index, exchange, title, why }
        };
        groups.iter().take(MAX_SUSPECTS - usize::from(related.is_some())).map(suspect).collect()
    }

    /// The last request that the violating node sent or received, after a related earlier one.
    fn last_requests(&self) -> Vec<Suspect<'a>> {
        let node = &*self.recording.lane(self.recording.event(self.shown).lane).name;
        let seen = |exchange: &'a Exchange| {
            let (client, server, _) = self.kind(exchange);
            let arrival = exchange.request.as_ref()?.delivered.filter(|_| server == node);
            // A client that is about to fail may still send requests, to clean up.
            let waited = Some(exchange.start()).filter(|start| self.now.since(start.at) >= LATE.0);
            let known = exchange.answered().filter(|it| it.event <= self.shown).or(waited);
            arrival.or(known.filter(|_| client == node)).filter(|moment| moment.event <= self.shown)
        };
        let last = self.requests.iter().filter_map(|&(index, exchange)| Some((seen(exchange)?, index)));
        let last = last.max_by_key(|(moment, index)| (moment.event, *index));
        let Some((_, index)) = last.filter(|(moment, _)| self.now.since(moment.at) <= RECENT) else {
            return Vec::new();
        };
        let suspect = |index: usize, title: &'static str, remark: String| {
            let exchange = &self.traffic.exchanges[index];
            Suspect { index, exchange, title, why: format!("{} {remark}", self.fate(exchange)) }
        };
        let first = self.repeated(index, node).map(|first| {
            suspect(first, "first attempt", "The last request resembles it, and a fault lies between them.".to_owned())
        });
        let first = first.or_else(|| {
            let (write, word, band) = self.forgotten(index)?;
            let fault = faults::label(&band.kind, &band.what);
            let remark =
                format!("Its effect may be lost in {fault}: the last request or its response also has `{word}`.");
            Some(suspect(write, "acknowledged before a restart", remark))
        });
        let remark = format!("It is the last request that {node} saw before the violation.");
        first.into_iter().chain([suspect(index, "last request", remark)]).collect()
    }

    /// The earlier request to `server` that begins more like this one than any other does, if a
    /// fault lies between them.
    fn repeated(&self, index: usize, server: &str) -> Option<usize> {
        let last = &self.traffic.exchanges[index];
        let text = |exchange: &'a Exchange| exchange.request.as_ref().map_or("", |request| &request.text).bytes();
        let is_alike =
            |it: &&(usize, &'a Exchange)| it.0 < index && self.kind(it.1).1 == server && it.1.verb() == last.verb();
        let common = |&(other, it): &(usize, &'a Exchange)| {
            (text(it).zip(text(last)).take_while(|(a, b)| a == b).count(), other)
        };
        let alike: Vec<(usize, usize)> = self.requests.iter().filter(is_alike).map(common).collect();
        let &(longest, first) = alike.iter().max().filter(|_| self.kind(last).1 == server)?;
        let is_distinct = 2 * alike.iter().filter(|(length, _)| *length == longest).count() <= alike.len().max(2);
        let (from, to) = (self.traffic.exchanges[first].start().at, last.start().at);
        let is_between = |band: &Band| band.from <= to && band.to.is_none_or(|end| end >= from);
        (is_distinct && 3 * longest >= text(last).len() && self.recording.faults.iter().any(is_between))
            .then_some(first)
    }

    /// The latest request that a server acknowledged before a restart, and that has the rarest word
    /// of this exchange. Returns it with that word and the fault.
    fn forgotten(&self, index: usize) -> Option<(usize, &'a str, &'a Band)> {
        // A word at the very beginning is a verb or a status.
        let words = |part: &'a Option<Part>| {
            let text = part.as_ref().map_or("", |part| part.text.trim_start_matches(char::is_alphanumeric));
            text.split(|letter: char| !letter.is_alphanumeric() && !"-_".contains(letter)).filter(|it| !it.is_empty())
        };
        let last = &self.traffic.exchanges[index];
        let is_restart = |band: &&Band| ends_processes(&band.kind) && band.event < last.start().event;
        let restarts: Vec<&Band> = self.recording.faults.iter().filter(is_restart).collect();
        let mut mentions: BTreeMap<&str, Vec<(usize, &Band)>> = BTreeMap::new();
        let specific = [&last.request, &last.response].into_iter().filter(|part| words(part).count() <= MAX_WORDS);
        mentions.extend(specific.flat_map(words).map(|word| (word, Vec::new())));
        for &(other, exchange) in self.requests.iter().filter(|(_, it)| !it.is_error && it.verb() != last.verb()) {
            let hits = |band: &&&Band| {
                exchange.answered().is_some_and(|answered| answered.event < band.event)
                    && band.on.iter().any(|lane| self.recording.lane(*lane).name == self.kind(exchange).1)
            };
            let Some(band) = restarts.iter().find(hits) else { continue };
            for word in words(&exchange.request) {
                mentions.get_mut(word).into_iter().for_each(|found| found.push((other, band)));
            }
        }
        let rare = mentions.into_iter().filter(|(_, found)| found.len() <= MAX_MENTIONS);
        let latest = rare.filter_map(|(word, found)| Some((Reverse(found.len()), *found.last()?, word)));
        latest.max_by_key(|(count, (other, _), _)| (*count, *other)).map(|(_, (other, band), word)| (other, word, band))
    }

    /// Sentences about what became of a request.
    fn fate(&self, exchange: &'a Exchange) -> String {
        let (client, server, _) = self.kind(exchange);
        let response = exchange.response.as_ref().filter(|it| it.sent.event <= self.shown).map(|it| &it.text);
        let at = exchange.finish().map(|finish| format!(" at {}", rounded(finish.at))).unwrap_or_default();
        let age = rough(self.now.since(exchange.start().at));
        let (outcome, habit) = (self.outcome(exchange), &self.habits[&self.kind(exchange)]);
        let is_late =
            exchange.latency().filter(|latency| habit.is_exceeded(*latency, LATE) && !outcome.is_unanswered());
        let usual = habit.median().filter(|_| habit.latencies.len() > 1).map(|it| format!(" (usually {})", rough(it)));
        let mut text = match (outcome, response) {
            (Outcome::ResponseLost, Some(text)) => {
                format!("The response `{text}` was sent, but never reached {client}")
            }
            (Outcome::Ok | Outcome::Error | Outcome::Streaming, Some(text)) => match is_late {
                Some(latency) => format!("The response `{text}` took {}{}", rough(latency), usual.unwrap_or_default()),
                None => format!("The response is `{text}`"),
            },
            (Outcome::Refused, _) => format!("{server} refused the connection"),
            (Outcome::Reset, _) => format!("The connection was reset{at}"),
            (Outcome::Cancelled, _) => format!("The request was cancelled{at}"),
            (Outcome::ClientClosed, _) => format!("{client} closed the connection{at}"),
            (Outcome::ServerClosed, _) => format!("{server} closed the connection{at}"),
            (Outcome::ClientCrashed, _) => format!("{client} went down{at}"),
            (Outcome::ServerCrashed, _) => format!("{server} went down{at}"),
            (Outcome::Unknown, _) => "The response could not be decoded".to_owned(),
            (Outcome::RequestLost, _) => format!("It has not reached {server} in {age}"),
            _ if self.now.since(exchange.start().at) < LATE.0 => "It is in progress".to_owned(),
            _ => format!("It still waits after {age}{}", usual.unwrap_or_default()),
        };
        let is_abnormal = outcome != Outcome::Ok && text != "It is in progress" || is_late.is_some();
        if let Some((band, is_active)) = self.fault(exchange).filter(|_| is_abnormal) {
            text +=
                &format!(", {} {}", if is_active { "during" } else { "after" }, faults::label(&band.kind, &band.what));
        }
        text + "."
    }
}

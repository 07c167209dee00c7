//! Decides whether the periodic requests to a server succeed again after the heal.
//!
//! `guest::dependencies` waits until a polling client receives anything. This check compares the
//! responses with those of the run without faults, for each kind of request.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::node::hosted::{RunEnd, Unfinished};
use shaketable_sim::result::Symptom;
use shaketable_sim::result::remark::{Remark, RemarkClass};

use super::config::Config;
use super::peers::{Peers, Phase};
use super::traffic::{DATA, Responses, Results};
use crate::keys::READY_AFTER_HEAL;
use crate::spec::discovery::{POLLING_INTERVAL, RETRANSMISSIONS};
use crate::spec::text::printable;

/// How long a run waits for a kind of request that has ceased without an error.
const PATIENCE: Span = Span::secs(60);

/// The state of one kind of request that succeeds regularly without faults.
#[derive(PartialEq, Eq, Debug)]
enum State<'a> {
    Resumed,
    /// It has no success, but other traffic flows, or another client may have taken over.
    Ceased,
    /// The client has got this error for a request of this kind.
    Failing {
        at: Instant,
        kind: &'a str,
        error: &'a str,
    },
}

pub(super) struct Resumption<'a> {
    pub(super) server: NodeId,
    pub(super) config: &'a Config,
    pub(super) peers: &'a Peers,
    pub(super) responses: &'a Responses,
    /// Its `now` is on the clock of the responses.
    pub(super) end: RunEnd,
}

impl Resumption<'_> {
    /// Returns why the run cannot pass yet.
    pub(super) fn check(&self) -> Option<Unfinished> {
        let mut has_ceased = false;
        for (client, usual) in self.expected() {
            match self.state(client, usual) {
                State::Resumed => {}
                State::Ceased => has_ceased = true,
                State::Failing { .. } if self.end.past_bound == Span::ZERO => return Some(Unfinished::Waiting),
                State::Failing { at, kind, error } => {
                    let (client, server) = (self.config.name(client), self.config.name(self.server));
                    let summary = format!("{client} gets errors from {server}, and has not recovered");
                    let seconds = self.since_faults(at).as_nanos() / Span::secs(1).as_nanos();
                    let story = [
                        summary.clone(),
                        format!("without faults, `{usual}` succeeds at least every {POLLING_INTERVAL}"),
                        format!("{seconds}s after the faults, `{kind}` gets: {error}"),
                    ];
                    let story = story.map(|line| printable(&line)).join("\n");
                    return Some(Unfinished::Violated(READY_AFTER_HEAL.0, story, Symptom::Unready { summary }));
                }
            }
        }
        (has_ceased && self.end.without_faults < PATIENCE).then_some(Unfinished::Waiting)
    }

    /// Returns the remarks of a run that ends now.
    pub(super) fn remarks(&self) -> Vec<Remark> {
        let ceased = self.expected().filter(|(client, kind)| self.state(*client, kind) == State::Ceased);
        let describe = |(client, kind): (NodeId, &str)| {
            let (client, server) = (self.config.name(client), self.config.name(self.server));
            let reason = match kind {
                DATA => {
                    format!("{client} gets only keep-alives from {server} after the heal, where data flowed before")
                }
                _ => format!("{client} has no successful `{kind}` at {server} after the heal, unlike without faults"),
            };
            let remedy = "check that it resumes its work, such as a subscription";
            Remark::new(RemarkClass::Review, "ceased-requests", &printable(&reason), remedy)
        };
        ceased.map(describe).collect()
    }

    /// Returns the clients of the server, each with a kind that must succeed.
    fn expected(&self) -> impl Iterator<Item = (NodeId, &str)> {
        let discovery = &self.config.program.discovery;
        // A timer on a clock that was set back delays the next request or response.
        let is_exempt = |node| self.peers.phase(node) == Phase::Completed || self.peers.was_set_back(node);
        let applies = self.config.checks_restart_loops
            && self.config.suspect.is_none()
            && !self.end.has_permanent_fault
            && !is_exempt(self.server);
        let own = discovery.requests.iter().filter(move |(route, _)| applies && route.1 == self.server);
        let polled = own.filter(move |(route, _)| discovery.polls.contains(route) && !is_exempt(route.0));
        polled.map(|((client, _), kind)| (*client, kind.as_str()))
    }

    /// Returns the time from the end of the faults to a response, or zero for an earlier one.
    fn since_faults(&self, at: Instant) -> Span {
        self.end.without_faults - self.end.now.since(at)
    }

    fn state<'a>(&'a self, client: NodeId, usual: &str) -> State<'a> {
        let follows_heal = |at: Instant| self.since_faults(at) > RETRANSMISSIONS;
        let is_recent = |at: Instant| follows_heal(at) && self.end.now.since(at) <= POLLING_INTERVAL.times(3);
        let succeeds = |results: &Results| results.successes.is_some_and(|series| is_recent(series.last));
        let served = || self.responses.of_kind(self.server, usual).filter(|(_, results)| succeeds(results));
        if served().any(|(served, _)| served == client) {
            return State::Resumed;
        }
        let serves_another = served().next().is_some();
        // A client that is served without faults too has not taken the place of this one.
        let is_replaced = served().count() >= self.expected().filter(|(_, kind)| *kind == usual).count();
        let mut contended = self.config.program.discovery.contended.iter();
        if is_replaced && contended.any(|(server, kind)| *server == self.server && kind == usual) {
            // The standby of a lock gets errors while the holder works.
            return State::Ceased;
        }
        let kinds = || self.responses.on_route((client, self.server));
        let last_success = kinds().filter_map(|(_, results)| Some(results.successes?.last)).max();
        // The error of an earlier step, such as a login, keeps the client from sending the request.
        // A client that backs off may have had its last error long ago.
        let is_stuck_since = |at: Instant| {
            !serves_another && follows_heal(at) && last_success.is_none_or(|last| last < at && !is_recent(last))
        };
        // The client may have fallen back to a request that it does not need without faults.
        let has_fallback = kinds()
            .any(|(kind, results)| succeeds(results) && self.expected().all(|expected| expected != (client, kind)));
        let is_unresolved = |at: Instant, results: &Results| {
            !is_replaced && !has_fallback && follows_heal(at) && results.successes.is_none_or(|series| series.last < at)
        };
        let failures = kinds().filter_map(|(kind, results)| {
            let error @ (at, _) = results.last_error.as_ref()?;
            let is_own = kind == usual && (is_recent(*at) || is_unresolved(*at, results));
            (is_own || is_stuck_since(*at)).then_some((kind, error))
        });
        let latest = failures.max_by_key(|(_, (at, _))| *at);
        latest.map_or(State::Ceased, |(kind, (at, error))| State::Failing { at: *at, kind, error })
    }
}

//! Describes the blocked calls of all processes, starting with those that most likely hang.

use std::net::IpAddr;
use std::rc::Rc;

use shaketable_guest::{BlockedCall, Job, TcpConnection, TcpState, WaitingProcess, Waits};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::text::and_more;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_text::counted;

use super::End;
use crate::machine::host::Host;
use crate::spec::text::printable;

const MAX_PROCESSES: usize = 8;

/// Of each process, and of each call.
const MAX_CALLS: usize = 2;
const MAX_CONNECTIONS: usize = 3;

const MAX_COMMAND_LENGTH: usize = 60;

pub(super) struct Observed {
    machine: NodeId,
    waits: Waits,
}

/// Queries the machines. One that cannot be simulated any more is omitted.
pub(super) fn observe(hosts: &[Rc<Host>]) -> Vec<Observed> {
    let observe = |host: &Rc<Host>| Some(Observed { machine: host.node, waits: host.machine.borrow().waits().ok()? });
    hosts.iter().filter_map(observe).collect()
}

/// How likely a connection is the reason for a hang, the most likely first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Suspicion {
    /// The server no longer has it.
    HalfOpen,
    /// The client has sent data last.
    Unanswered,
    IdleClient,
    /// It is the end of a server, or there is no connection.
    None,
}

/// A suspicion, and the time of the last activity. An older one is more suspicious.
type Rank = (Suspicion, Instant);

const UNSUSPICIOUS: Rank = (Suspicion::None, Instant::MAX);

/// The view of one machine.
struct View<'a> {
    all: &'a [Observed],
    host: Rc<Host>,
    end: End<'a>,
}

/// Returns whether a process only waits for work or for a timer. The other threads of its runtime
/// then wait on futexes, which shows no deadlock.
fn is_idle(process: &WaitingProcess) -> bool {
    const AWAITING_WORK: [&str; 10] = [
        "accept",
        "accept4",
        "epoll_pwait",
        "epoll_pwait2",
        "epoll_wait",
        "io_uring_enter",
        "poll",
        "ppoll",
        "pselect6",
        "select",
    ];
    let awaits_work = |call: &BlockedCall| call.has_timeout || AWAITING_WORK.contains(&call.name);
    let is_serving = |call: &BlockedCall| !awaits_work(call) && !call.connections.is_empty();
    process.calls.iter().any(awaits_work) && !process.calls.iter().any(is_serving)
}

/// Returns the lines of a report. The processes of a command that has `timed_out` come first.
pub(super) fn describe(
    all: &[Observed],
    timed_out: Option<(NodeId, Job)>,
    lists_idle: bool,
    end: End<'_>,
) -> Vec<String> {
    let mut entries = Vec::new();
    for Observed { machine, waits } in all {
        let Some(host) = end.host(*machine) else { continue };
        let view = View { all, host, end };
        for process in &waits.processes {
            let is_late = timed_out.is_some_and(|(on, job)| on == *machine && process.job == Some(job));
            let rank = process.calls.iter().map(|call| view.rank_call(call)).min().unwrap_or(UNSUSPICIOUS);
            if lists_idle || is_late || rank != UNSUSPICIOUS || !is_idle(process) {
                entries.push(((!is_late, rank), view.describe_process(process)));
            }
        }
    }
    entries.compact_sort_by_key(|(rank, _)| *rank);
    let more = and_more("  … ", entries.len(), MAX_PROCESSES).map(|more| more + " processes");
    let heading = (!entries.is_empty()).then(|| "blocked calls:".to_owned());
    let shown = entries.into_iter().take(MAX_PROCESSES).flat_map(|(_, lines)| lines);
    heading.into_iter().chain(shown.map(|line| printable(&line))).chain(more).collect()
}

/// Returns the lines of the one call that most likely hangs, if any stands out: a request without a
/// response, or else the call of a command that has `timed_out`. `has_ended` says whether a failed
/// test has ended by itself.
pub(super) fn describe_decisive(
    all: &[Observed],
    timed_out: Option<(NodeId, Job)>,
    has_ended: bool,
    end: End<'_>,
) -> Vec<String> {
    let views = all.iter().filter_map(|one| Some((View { all, host: end.host(one.machine)?, end }, &one.waits)));
    let views: Vec<(View<'_>, &Waits)> = views.collect();
    let mut candidates = Vec::new();
    for (view, waits) in &views {
        for process in &waits.processes {
            let is_late = timed_out.is_some_and(|(on, job)| on == view.host.node && process.job == Some(job));
            let calls = process.calls.iter().map(|call| (view.rank_call(call), view, process, call));
            candidates.extend(calls.filter(|((suspicion, _), ..)| is_late || *suspicion <= Suspicion::Unanswered));
        }
    }
    // Servers keep connecting to their stopped peers, which says nothing about an error response.
    candidates.retain(|(_, view, _, call)| {
        let mut suspects = call.connections.iter().filter(|it| view.rank(it).0 <= Suspicion::Unanswered);
        !has_ended || suspects.any(|it| it.state != TcpState::Connecting)
    });
    // A client whose server waits in turn shows only the effect of that wait.
    let is_waiting = |machine: NodeId| {
        let mut own = candidates.iter().filter(|(_, view, ..)| view.host.node == machine);
        own.any(|((suspicion, _), ..)| *suspicion <= Suspicion::Unanswered)
    };
    let decisive = candidates.iter().min_by_key(|((suspicion, since), view, _, call)| {
        let mut servers = call.connections.iter().filter(|it| !it.is_server).filter_map(|it| view.peer(it));
        (*suspicion, servers.any(|(machine, _)| is_waiting(machine)), *since)
    });
    let Some((_, view, process, call)) = decisive else { return Vec::new() };
    let lines = view.describe_call(&view.name(process), call);
    let labelled = ["blocked call: ", "  "].into_iter().zip(lines);
    labelled.map(|(label, line)| printable(&format!("{label}{}", line.trim_start()))).collect()
}

/// Omits the program's directory, and cuts between words, so that no part of a secret remains.
fn shorten(command: &str) -> String {
    let mut words = command.split_whitespace();
    let program = words.next().unwrap_or_default();
    let mut text = program.rsplit('/').next().unwrap_or(program).to_owned();
    for word in words {
        if text.len() + word.len() >= MAX_COMMAND_LENGTH {
            return text + " …";
        }
        text = format!("{text} {word}");
    }
    text
}

impl View<'_> {
    /// Converts a time of the machine to that of the simulator.
    fn time(&self, at: Instant) -> String {
        let now = self.end.clock(&self.host);
        let ago = now.since(at.min(now)).as_nanos();
        match self.end.at.as_nanos().checked_sub(ago) {
            Some(nanos) => Span::millis(nanos / 1_000_000).to_string(),
            None => "the start-up".to_owned(),
        }
    }

    /// Returns the other end of a connection with its machine, unless it is gone.
    fn peer(&self, connection: &TcpConnection) -> Option<(NodeId, &TcpConnection)> {
        self.all.iter().find_map(|other| {
            let peer = other.waits.connections.iter().find(|end| end.is_peer_of(connection))?;
            (peer.state != TcpState::Closed).then_some((other.machine, peer))
        })
    }

    fn peer_name(&self, connection: &TcpConnection) -> String {
        let (config, address) = (&self.host.config, connection.peer.ip().to_canonical());
        let is_machine = |node: &NodeId| node.index() < config.nodes + config.clients;
        let plan = &config.program.address_plan;
        let by_address = match address {
            _ if address.is_loopback() => Some(self.host.node),
            IpAddr::V4(address) if !plan.is_empty() => plan.owner(address).map(NodeId::at).filter(is_machine),
            IpAddr::V4(address) if address.octets()[3] > 0 => Some(config.machine_at(address)).filter(is_machine),
            _ => None,
        };
        let machine = self.peer(connection).map(|(machine, _)| machine).or(by_address);
        machine.map_or_else(|| address.to_string(), |machine| config.name(machine))
    }

    fn rank(&self, connection: &TcpConnection) -> Rank {
        let suspicion = match connection.state {
            _ if connection.is_server => return UNSUSPICIOUS,
            TcpState::Open if self.peer(connection).is_none() => Suspicion::HalfOpen,
            TcpState::Connecting => Suspicion::Unanswered,
            _ if connection.last_sent > connection.last_received => Suspicion::Unanswered,
            _ => Suspicion::IdleClient,
        };
        (suspicion, connection.last_sent.max(connection.last_received))
    }

    fn rank_call(&self, call: &BlockedCall) -> Rank {
        call.connections.iter().map(|connection| self.rank(connection)).min().unwrap_or(UNSUSPICIOUS)
    }

    fn name(&self, process: &WaitingProcess) -> String {
        let machine = self.host.config.name(self.host.node);
        format!("{machine}: `{}` (process {})", shorten(&process.command), process.id)
    }

    fn describe_process(&self, process: &WaitingProcess) -> Vec<String> {
        let name = self.name(process);
        let mut calls: Vec<&BlockedCall> = process.calls.iter().filter(|call| !call.connections.is_empty()).collect();
        calls.compact_sort_by_key(|call| self.rank_call(call));
        calls.truncate(MAX_CALLS);
        // The other threads of a runtime wait for work, which explains nothing.
        calls.extend(process.calls.first().filter(|_| calls.is_empty()));
        if calls.is_empty() {
            return vec![format!("  {name} is not blocked")];
        }
        calls.into_iter().flat_map(|call| self.describe_call(&name, call)).collect()
    }

    fn describe_call(&self, process: &str, call: &BlockedCall) -> Vec<String> {
        let timeout = if call.has_timeout { "" } else { ", without a timeout" };
        let mut heading = format!("  {process} in {} since {}{timeout}", call.name, self.time(call.since));
        // The clients of a server show their own ends.
        let mut shown: Vec<_> =
            call.connections.iter().filter(|one| !one.is_server || call.connections.len() == 1).collect();
        shown.compact_sort_by_key(|connection| self.rank(connection));
        shown.truncate(MAX_CONNECTIONS);
        if let omitted @ 1.. = call.connections.len() - shown.len() {
            let all = counted(call.connections.len() as u64, "connection");
            heading +=
                &if shown.is_empty() { format!(", on {all}") } else { format!(", on {all} ({omitted} not shown)") };
        }
        [heading].into_iter().chain(shown.into_iter().map(|connection| self.describe_connection(connection))).collect()
    }

    fn describe_connection(&self, connection: &TcpConnection) -> String {
        let TcpConnection { local, peer, last_sent, last_received, .. } = *connection;
        let name = self.peer_name(connection);
        let ends = match connection.is_server {
            true => format!("from {name}:{}", peer.port()),
            false => format!("from port {} to {name}:{}", local.port(), peer.port()),
        };
        let activity = match connection.state {
            TcpState::Connecting => return format!("    {ends}: still connecting"),
            TcpState::Closed => return format!("    {ends}: reset or timed out"),
            TcpState::ClosedByPeer => return format!("    {ends}: closed by {name}"),
            TcpState::Open if !connection.is_server && last_sent > last_received => {
                format!("no response since it sent data at {}", self.time(last_sent))
            }
            TcpState::Open => format!("idle since {}", self.time(last_sent.max(last_received))),
        };
        let other_end = match self.peer(connection) {
            None => "no longer has the connection".to_owned(),
            Some((_, end)) if end.unread > 0 => format!("has not read {}", counted(end.unread as u64, "byte")),
            Some(_) => "still has the connection".to_owned(),
        };
        format!("    {ends}: {activity}; {name} {other_end}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_cut_between_words() {
        assert_eq!(shorten("/usr/bin/node  worker.js"), "node worker.js");
        assert_eq!(shorten(&format!("db --password {}", "x".repeat(50))), "db --password …");
    }
}

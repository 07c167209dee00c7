//! Copies of entries, by hand: what a leader may count and commit, and what must be kept.

use super::super::super::progress::Progress;
use super::*;

/// A cluster of five servers. `servers[0]` leads.
struct Cluster {
    monitor: RaftInvariants,
    /// The configuration before the log.
    base: Configuration,
    servers: Vec<State>,
    /// The leader's `matchIndex` of each server.
    matched: Vec<Progress>,
}

impl Cluster {
    /// All five have the entry of term 1; the leader of term 2 and two others have one of term 2.
    fn new() -> Cluster {
        let old = follower(2).appending(&[(1, 7)]);
        let new = old.clone().appending(&[(2, 8)]);
        let leader = new.clone().in_term(2, true);
        let servers = vec![leader, new.clone(), new, old.clone(), old];
        let (base, matched) = (Configuration::first(set(&[1, 2, 3, 4, 5])), vec![Progress::new(LogIndex::ZERO); 5]);
        let mut cluster = Cluster { monitor: monitor(5), base, servers, matched };
        (0..5).for_each(|id| assert_eq!(cluster.look(id), None));
        cluster
    }

    /// Looks at a server. Returns the violated property.
    fn look(&mut self, id: usize) -> Option<&'static str> {
        let (node, state) = (NodeId::at(id), &self.servers[id]);
        let (term, commit) = (Term::new(state.term), LogIndex::new(state.commit));
        let peers: &[Progress] = if state.leads { &self.matched } else { &[] };
        let view = View { term, leads: state.leads, commit, log: &state.log, base: &self.base, peers };
        let counted = self.monitor.count_copies(node, term, peers);
        counted.and_then(|()| self.monitor.look(node, &view)).err().map(|breach| breach.property)
    }

    /// The leader hears that a server has the entries up to an index.
    fn acknowledged(&mut self, id: usize, index: u64) -> Option<&'static str> {
        self.matched[id].on_match(LogIndex::new(index));
        self.look(0)
    }

    fn becomes(&mut self, id: usize, change: impl FnOnce(State) -> State) -> Option<&'static str> {
        self.servers[id] = change(self.servers[id].clone());
        self.look(id)
    }

    /// A server restarts with its first entries.
    fn restarts(&mut self, id: usize, entries: u64) -> Option<&'static str> {
        crash(&mut self.monitor, id);
        let kept = self.servers[id].log.slice(LogIndex::new(1), entries as usize).to_vec();
        self.servers[id] = follower(self.servers[id].term);
        self.servers[id].log.extend(&kept);
        self.look(id)
    }
}

#[test]
fn an_entry_that_a_server_lacks_must_not_be_counted_there() {
    let mut cluster = Cluster::new();
    assert_eq!(cluster.acknowledged(3, 1), None);
    assert_eq!(cluster.acknowledged(3, 2), Some(LEADER_COMPLETENESS));
}

#[test]
fn an_acknowledgement_may_come_late_when_its_sender_follows_another_leader() {
    let mut cluster = Cluster::new();
    assert_eq!(cluster.becomes(1, |state| state.truncated(1).appending(&[(3, 9)]).in_term(3, false)), None);
    assert_eq!(cluster.acknowledged(1, 2), None);
}

#[test]
fn of_a_late_acknowledgement_that_part_counts_which_was_not_replaced() {
    for (kept, expected) in [(2, None), (1, Some(LEADER_COMPLETENESS))] {
        let mut cluster = Cluster::new();
        for server in 0..2 {
            assert_eq!(cluster.becomes(server, |state| state.appending(&[(2, 9)])), None);
        }
        let replaced = |state: State| state.truncated(kept).appending(&[(3, 1)]).in_term(3, false);
        assert_eq!(cluster.becomes(1, replaced), None);
        for (server, last) in [(0, 3), (1, 3), (2, 2)] {
            assert_eq!(cluster.acknowledged(server, last), None);
        }
        assert_eq!(cluster.becomes(0, |state| state.knowing(2)), expected, "{kept} entries are left");
    }
}

#[test]
fn an_entry_that_was_counted_must_survive_a_restart() {
    for (counted, expected) in [(1, None), (2, Some(LEADER_COMPLETENESS))] {
        let mut cluster = Cluster::new();
        assert_eq!(cluster.acknowledged(1, counted), None);
        assert_eq!(cluster.restarts(1, 1), expected, "{counted} were counted, and 1 is left");
    }
}

#[test]
fn an_entry_that_was_counted_may_be_replaced_and_not_merely_deleted() {
    let mut cluster = Cluster::new();
    assert_eq!(cluster.acknowledged(1, 2), None);
    assert_eq!(cluster.acknowledged(2, 2), None);
    assert_eq!(cluster.becomes(1, |state| state.truncated(1).appending(&[(3, 9)]).in_term(3, false)), None);
    assert_eq!(cluster.becomes(2, |state| state.truncated(1)), Some(LEADER_COMPLETENESS));
}

#[test]
fn a_lost_disk_excuses_its_server_until_that_takes_part_again() {
    let lose = |cluster: &mut Cluster, entries: u64| {
        assert_eq!(cluster.acknowledged(0, 2), None);
        assert_eq!(cluster.acknowledged(1, 2), None);
        crash(&mut cluster.monitor, 1);
        cluster.monitor.disk_lost(NodeId::at(1));
        assert_eq!(cluster.restarts(1, 0), None);
        assert_eq!(cluster.acknowledged(2, 2), None);
        assert_eq!(cluster.becomes(0, |state| state.knowing(2)), None, "it had the entry when it was asked");
        let entries = cluster.servers[0].log.slice(LogIndex::new(1), entries as usize).to_vec();
        cluster.servers[1].log.extend(&entries);
        assert_eq!(cluster.look(1), None);
        cluster.monitor.takes_part_again(NodeId::at(1)).err().map(|breach| breach.property)
    };
    assert_eq!(lose(&mut Cluster::new(), 1), Some(LEADER_COMPLETENESS));
    assert_eq!(lose(&mut Cluster::new(), 2), None);
}

#[test]
fn a_leader_must_not_commit_what_no_quorum_has() {
    let mut cluster = Cluster::new();
    assert_eq!(cluster.acknowledged(0, 2), None);
    assert_eq!(cluster.acknowledged(1, 2), None);
    assert_eq!(cluster.becomes(0, |state| state.knowing(2)), Some(LEADER_COMPLETENESS));
}

#[test]
fn a_leader_may_commit_before_its_own_copy_is_durable() {
    let mut cluster = Cluster::new();
    assert_eq!(cluster.becomes(3, |state| state.appending(&[(2, 8)])), None);
    for server in 1..=3 {
        assert_eq!(cluster.acknowledged(server, 2), None);
    }
    assert_eq!(cluster.becomes(0, |state| state.knowing(2)), None);
}

#[test]
fn a_leader_must_not_commit_an_entry_of_an_earlier_term_by_counting() {
    let mut cluster = Cluster::new();
    for server in 0..5 {
        assert_eq!(cluster.acknowledged(server, 1), None);
    }
    assert_eq!(cluster.becomes(0, |state| state.knowing(1)), Some(LEADER_COMPLETENESS));
}

/// Two servers have the configuration and may commit it, if it is theirs that counts.
#[test]
fn entries_are_committed_by_the_last_configuration_of_the_log() {
    let (three, four) = (&[1, 2, 3][..], &[1, 2, 3, 4][..]);
    for (before, after, expected) in [(four, three, None), (three, four, Some(LEADER_COMPLETENESS))] {
        let mut cluster = Cluster::new();
        (cluster.monitor, cluster.base) = (monitor(5), Configuration::first(set(before)));
        for server in &mut cluster.servers[..2] {
            *server = server.clone().configuring(2, after);
        }
        // A monitor that has not seen who appended it does not ask whether that was allowed.
        for leads in [false, true] {
            cluster.servers[0].leads = leads;
            (0..5).for_each(|id| assert_eq!(cluster.look(id), None));
        }
        assert_eq!(cluster.acknowledged(0, 3), None);
        assert_eq!(cluster.acknowledged(1, 3), None);
        assert_eq!(cluster.becomes(0, |state| state.knowing(3)), expected, "{after:?}");
    }
}

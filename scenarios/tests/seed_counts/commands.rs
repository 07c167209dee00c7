//! Tests that an operator's command counts only if a node has carried it out.

use super::{assert_has, project, row, text};

#[test]
fn a_command_without_an_effect_is_reported_as_ignored() {
    let campaign = "campaign = { node = 'n1', at = '1ms' }";
    for (settings, command, remedy) in [
        ("protocol = 'raft'\nraft.read = 'lease'", campaign, "with lease reads"),
        ("protocol = 'paxos'\npaxos.read = 'lease'", campaign, "with lease reads"),
        ("protocol = 'raft'\nnodes = 4\nraft.members = 3", "campaign = { node = 'n4', at = '1s' }", "to a member"),
        ("protocol = 'synod'", campaign, "undecided key"),
        ("protocol = 'dynamo'", "reconfigure = { node = 'n1', members = ['n1'], at = '1s' }", "at least as many"),
    ] {
        let directory =
            project("ignored", &format!("duration = '2s'\nseeds = '0..2'\n{settings}\n[[fault]]\n{command}"));
        assert_eq!(row(&directory, "run s.toml")["evidence"]["with-effective-faults"], 0, "{settings}");
        assert_has(&text(&directory, "run s.toml", 4), &["ignored the command", remedy]);
        assert_has(&text(&directory, "replay s.toml --seed 0", 4), &[" ignores ", remedy]);
    }
}

#[test]
fn an_aborted_membership_change_tests_nothing() {
    let scenario = "protocol = 'raft'\nnodes = 2\nduration = '8s'\nseeds = '0..2'\nheal = {}\n\
                    raft = { members = 1, membership = 'joint', read = 'log', batch = 1, window = 1 }\n\
                    fault = [{ reconfigure = { node = 'leader', members = 'all', at = '1s' } }]";
    let directory = project("aborted", scenario);
    assert_has(&text(&directory, "run s.toml", 4), &["aborted the membership change", "raise `batch`"]);
    assert_has(&text(&directory, "replay s.toml --seed 0", 4), &["n1 aborts the membership change"]);
    let optional = "replay s.toml --seed 0 --set=expect.every-fault-strikes=false";
    assert_has(&text(&directory, optional, 0), &["n1 aborts the membership change"]);
    text(&directory, "run s.toml --set=raft.batch=64", 0);
}

#[test]
fn a_caught_violation_needs_no_completed_operation() {
    let scenario = "protocol = 'raft/votes-twice'\nduration = '2s'\nclients.script = []\n\
                    raft = { elections = 'plain', election-timeout = ['150ms', '151ms'] }\n\
                    expect.verdict = { violation = 'invariant', within-seeds = 100 }";
    assert_has(&text(&project("caught", scenario), "run s.toml", 0), &["caught 1 expected violation"]);
}

//! Each pattern creates its own situation, which a similar pattern does not.
//!
//! `situations.c` serves the patterns whose mistakes in `patterns.rs` other faults expose too.

use super::exit_codes::NOTHING_FOUND;
use super::patterns::{CLUSTER_CASES, SERVICE_CASES, System};
use super::project::Project;
use super::suites::hunt;

/// A pattern, its situation in `situations.c`, and a similar pattern.
type Case = (&'static str, &'static str, &'static str);

const CASES: [Case; 20] = [
    ("pause", "pause", "partition"),
    ("pauses", "third-pause", "pause"),
    ("partition", "packet-loss", "held link"),
    ("isolation", "long-packet-loss", "partition"),
    ("held link", "held-response", "partition"),
    ("held links", "held-request", "held link"),
    ("slow link", "steady-delay", "held links"),
    ("slow links", "long-steady-delay", "held links"),
    ("slow disk", "stalled-sync", "slow link"),
    ("dropped connections", "late-reset", "restart"),
    ("lost response", "repeat", "held link"),
    ("lost responses", "third-repeat", "lost response"),
    ("failed lookups", "lookup-timeout", "failed lookup"),
    ("power losses", "third-power-loss", "restarts"),
    ("audits", "joint-power-loss", "restart of all"),
    ("restart of all", "joint-restart", "staggered restart"),
    ("staggered restart", "late-return", "restart of all"),
    ("restart of the others", "survivor", "restart of all"),
    ("steps between clock readings", "backward-step", "forward steps between clock readings"),
    ("forward steps between clock readings", "rare-forward-step", "steps between clock readings"),
];

/// A pattern and its target, a mistake that only its situation exposes, and a similar pattern.
type Contrast = ((&'static str, &'static str), &'static str, (&'static str, &'static str));

/// The mistakes are those of `ledger.c`.
const SERVICE_CONTRASTS: [Contrast; 19] = [
    (("restart", "db"), "keeps-lock", ("pause", "db")),
    (("restarts", "db"), "few-reconnects", ("restart", "db")),
    (("spaced restarts", "db"), "leaks-sessions", ("restarts", "db")),
    (("rolling restart", "all"), "bad-shutdown", ("restart of all", "all")),
    (("killed child", "db"), "no-respawn", ("restart", "db")),
    (("power loss", "all"), "no-sync", ("restart of all", "all")),
    (("full disk", "db"), "ignores-full-disk", ("failed syncs", "db")),
    (("brief full disks", "db"), "few-spare-buffers", ("full disk", "db")),
    (("failed syncs", "db"), "ignores-failed-sync", ("power losses", "db")),
    (("failed lookup", "db"), "stops-after-lookup", ("dropped connections", "db")),
    (("new address", "db"), "resolves-once", ("restart", "db")),
    (("short outage", "db"), "gives-up-early", ("spaced restarts", "db")),
    (("outage", "db"), "gives-up", ("short outage", "db")),
    (("long outage", "db"), "gives-up-late", ("outage", "db")),
    (("long pause", "worker"), "outlives-lease", ("pause", "worker")),
    (("idle period", "all"), "never-renews", ("long outage", "db")),
    (("permanent loss", "cache"), "needs-cache", ("restart", "cache")),
    (("earlier clock", "all"), "needs-monotonic-clock", ("later clock", "all")),
    (("later clock", "all"), "expires-by-clock", ("earlier clock", "all")),
];

/// The same for `quorum.c`.
const CLUSTER_CONTRASTS: [Contrast; 7] = [
    (("audited disk errors", "all"), "ignores-failed-sync", ("audits", "all")),
    (("returning clients", "all"), "empty-after-restart", ("restart", "leader")),
    (("restarts during elections", "all"), "volatile-term", ("restart", "leader")),
    (("power loss in a catch-up", "n1"), "bulk-mode", ("power loss", "all")),
    (("restart after a burst of writes", "n1"), "no-snapshots", ("power loss in a catch-up", "n1")),
    (("restart of all after failovers", "n3"), "small-term", ("restart of all", "all")),
    (("restart in an isolation", "n2"), "needs-peer-at-start", ("restart", "leader")),
];

fn scenario(situation: &str) -> String {
    // A service that depends on the target would wait for it, and could not return first.
    let order = if ["joint-restart", "late-return"].contains(&situation) { "" } else { ", depends-on.db = 'started'" };
    format!(
        "protocol = 'program'\nduration = '8s'\n[swarm]\nwithout = 'crash-sites'\n[program]\nlog.never.bug = 'BUG'
discovery.enabled = false\nsync-startup = false\ntest.after = 'sleep 6'
groups.db = {{ role = 'service', command = './situations db {situation}' }}
groups.worker = {{ role = 'service', command = './situations worker {situation}'{order} }}\n"
    )
}

fn assert_only_in(name: &str, cases: &[Case]) {
    let system = System::new(Project::new("situations", name), scenario);
    let target = |pattern| if ["audits", "restart of all"].contains(&pattern) { "all" } else { "db" };
    let results = cases.iter().map(|&(own, situation, similar)| {
        (own, [own, similar].map(|pattern| system.result((pattern, target(pattern)), situation, 0)))
    });
    let wrong = Vec::from_iter(results.filter(|(_, results)| *results != ["failed", "tolerated"]));
    assert!(wrong.is_empty(), "{wrong:?}");
}

#[test]
#[ignore = "nightly"]
fn each_pattern_creates_its_situation() {
    assert_only_in("all", &CASES);
}

/// `patterns.rs` shows that each of these mistakes fails its own pattern.
#[test]
#[ignore = "nightly"]
fn a_similar_pattern_tolerates_each_other_mistake() {
    let systems = [System::services("contrasts"), System::cluster("contrasts")];
    for (system, contrasts) in systems.iter().zip([&SERVICE_CONTRASTS[..], &CLUSTER_CONTRASTS]) {
        for &((name, target), mistake, similar) in contrasts {
            assert!(SERVICE_CASES.iter().chain(&CLUSTER_CASES).any(|case| *case == (name, target, mistake)), "{name}");
            assert_eq!(system.result(similar, mistake, 0), "tolerated", "{mistake}");
        }
    }
}

#[test]
fn a_half_open_connection_has_an_acknowledged_request() {
    assert_only_in("half-open", &[("half-open connections", "silent-peer", "power losses")]);
}

#[test]
fn callers_meet_an_outage_after_a_step_of_the_clock() {
    let [earlier, later] = ["restart with an earlier clock", "restart with a later clock"];
    assert_only_in("clock", &[(earlier, "outage-in-the-past", later), (later, "outage-in-the-future", earlier)]);
}

/// The worker uses only the second of three replicas.
const SPARES: &str = "protocol = 'program'\nduration = '4s'\n[program]\ndiscovery.enabled = false
log.never.bug = 'BUG'
test = { during = 'sleep 2', after = 'true' }\ngroups.store = { role = 'service', nodes = 3, command = './ledger db' }
groups.worker = { role = 'service', command = './ledger worker', depends-on.store = 'started', extra-hosts = ['db=10.0.0.2'] }\n";

#[test]
fn outages_avoid_idle_spares_and_a_gap_names_expendable() {
    let project = Project::new("ledger", "spares");
    for (key, has_gap) in [("", true), ("expendable = ['store']", false)] {
        let hunted = hunt(&project, &format!("{SPARES}{key}"), "--from=0 --runs=1", NOTHING_FOUND);
        let patterns = hunted["scenarios"][0]["patterns"].as_array().expect("a list");
        let target =
            |name: &str| patterns.iter().find(|one| one["name"] == name).and_then(|one| one["target"].as_str());
        assert_eq!(["restart", "short outage", "outage under load"].map(target), [Some("store-2"); 3]);
        assert_eq!(target("permanent loss"), (!has_gap).then_some("store-2"));
        assert_eq!(hunted.to_string().contains("untested-failover"), has_gap);
    }
}

//! Tests that defaults neither hide a bug nor blame a correct program.

use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};

use super::{INCONCLUSIVE, LIBRARY, LOCAL_REGISTER, PASS, USAGE, VIOLATION, assert_ends};
use crate::common::{Output, file, folder, shaketable};
use crate::scale::scaled;

/// A folder with a node and a scenario.
struct Setup(PathBuf);

impl Setup {
    /// `rest` continues the table `[clients]`.
    fn new(name: &str, handlers: &str, (nodes, duration): (usize, &str), workload: &str, rest: &str) -> Setup {
        let folder = folder(&format!("verdicts-{name}"));
        file(&folder, "node.sh", &format!("{LIBRARY}\n{handlers}\nserve\n"));
        let scenario = format!(
            "protocol = \"program\"\nnodes = {nodes}\nduration = \"{duration}\"\nseeds = \"0..2\"\n\
             [program]\ninterface = \"maelstrom\"\ncommand = \"/bin/sh node.sh\"\n\
             [clients]\nworkload = \"{workload}\"\n{rest}\n"
        );
        file(&folder, "scenario.toml", &scenario);
        Setup(folder)
    }

    fn path(&self, name: &str) -> String {
        self.0.join(name).to_str().expect("a path of text").to_owned()
    }

    fn run_with(&self, options: &[&str]) -> Output {
        shaketable(&[&["run", &self.path("scenario.toml"), "--out", &self.path("out")], options].concat())
    }

    fn run(&self) -> Output {
        self.run_with(&[])
    }

    fn json(&self) -> Value {
        serde_json::from_str::<Value>(&self.run_with(&["--format=json"]).stdout).expect("JSON")["scenarios"][0].take()
    }

    fn saved_case(&self) -> String {
        let mut files = fs::read_dir(self.0.join("out")).expect("a folder").map(|entry| entry.expect("a file").path());
        let case = files.find(|path| path.extension().is_some_and(|extension| extension == "toml")).expect("a case");
        case.to_str().expect("a path of text").to_owned()
    }
}

#[test]
fn a_store_that_never_replicates_fails_every_seed_under_any_load() {
    for (name, nodes, clients) in
        [("open", 3, "count = 6\nloop = \"open\""), ("pair", 2, "count = 2"), ("single", 3, "count = 1")]
    {
        let rest = format!("{clients}\npause = \"100ms\"\nkeys = 1\ncas = 0");
        let violations = &Setup::new(name, LOCAL_REGISTER, (nodes, "3s"), "lin-kv", &rest).json()["violations"];
        let found = violations.as_array().expect("a list").iter();
        assert_eq!(found.map(|found| found["seeds"].as_u64().expect("a count")).sum::<u64>(), 2, "{name}");
    }
}

#[test]
fn nodes_without_requests_are_reported() {
    let rest = "count = 1\npause = \"100ms\"\nkeys = 1\ncas = 0\n[check]\nlevel = \"causal\"";
    let sticky = Setup::new("sticky", LOCAL_REGISTER, (3, "2s"), "lin-kv", rest);
    assert_ends(&sticky.run(), PASS, &["2 nodes received no request", "n2, n3 in 2 of 2 seeds"]);
    let nodes = json!([{ "node": "n2", "seeds": 2 }, { "node": "n3", "seeds": 2 }]);
    assert_eq!(sticky.json()["nodes-without-requests"], nodes);
    let spread = Setup::new("spread", "", (3, "2s"), "echo", "count = 1\npause = \"100ms\"").json();
    assert_eq!((&spread["outcome"], spread.get("nodes-without-requests")), (&json!("passed"), None));
}

/// A set whose nodes send their elements to each other at this interval in seconds.
fn gossip(interval: u32) -> String {
    format!(
        r#"
        elements() {{ all=; while read -r one; do all=${{all:+$all,}}$one; done < "/tmp/$1"; }}
        on_init() {{
            : > /tmp/own; : > /tmp/other; [ "$me" = n1 ] && peer=n2 || peer=n1
            while sleep {interval}; do elements own; send $peer "\"type\":\"merge\",\"all\":\"$all\""; done &
            reply
        }}
        on_merge() {{ text all; other=$found; }}
        on_add() {{ number element; echo "$found" >> /tmp/own; reply; }}
        on_read() {{ elements own; reply "\"value\":[$all${{all:+${{other:+,}}}}$other]"; }}"#
    )
}

#[test]
fn the_default_heal_waits_for_slow_gossip() {
    for (name, interval, pace) in [("five", 5, "closed"), ("forty", 40, "closed"), ("open-gossip", 20, "open")] {
        let rest = format!("pause = \"300ms\"\nloop = \"{pace}\"");
        let result = Setup::new(name, &gossip(interval), (2, "10s"), "g-set", &rest).json();
        assert_eq!(result["outcome"], "passed", "{name}: {result}");
        assert!(result["coverage"]["recovery-extensions"].as_u64() >= Some(2), "{name}: {result}");
    }
}

#[test]
fn a_set_that_never_converges_is_reported_with_the_bound_and_replays() {
    let setup = Setup::new("never", &gossip(1000), (2, "3s"), "g-set", "pause = \"300ms\"");
    assert_ends(&setup.run(), VIOLATION, &["invariant/convergence", "waited 60s after the heal", "`within` in [heal]"]);
    assert_ends(&shaketable(&["regress", "run", &setup.saved_case()]), PASS, &["still fails", "exactly"]);
}

#[test]
fn an_explicit_bound_is_granted_in_full_and_no_more() {
    let run = |name, interval| {
        let rest = "pause = \"300ms\"\n[heal]\nat = \"2s\"\nwithin = \"8s\"";
        Setup::new(name, &gossip(interval), (2, "10s"), "g-set", rest).run()
    };
    assert_ends(&run("in-time", 9), PASS, &[]);
    assert_ends(&run("too-late", 11), VIOLATION, &["invariant/convergence", "8.01s after the heal"]);
}

#[test]
fn an_early_read_of_a_script_proves_no_divergence() {
    let rest = "script = [\"c1→n1 1s add 1\", \"c1→n2 9s read\"]";
    let output = Setup::new("script", &gossip(20), (2, "10s"), "g-set", rest).run();
    assert_ends(&output, INCONCLUSIVE, &["still lacks 1", "might still recover"]);
}

#[test]
fn the_default_heal_waits_for_service() {
    let outage = |seconds: u32| {
        format!(
            r#"on_init() {{ (sleep 1; : > /tmp/down; sleep {seconds}; rm /tmp/down) & reply; }}
            on_echo() {{ [ -e /tmp/down ] || {{ text echo; reply "\"echo\":\"$found\""; }}; }}"#
        )
    };
    let run = |name, seconds, heal: &str| {
        Setup::new(name, &outage(seconds), (1, "3s"), "echo", &format!("count = 1\npause = \"200ms\"\n{heal}")).run()
    };
    assert_ends(&run("outage", 20, ""), PASS, &[]);
    assert_ends(&run("dead", 1000, ""), VIOLATION, &["liveness/service", "waited 60s after the heal"]);
    let heal = "[heal]\nat = \"1s\"\nwithin = \"2s\"\n";
    assert_ends(&run("strict", 20, heal), VIOLATION, &["liveness/service", "recovery bound of 2s"]);
    assert_ends(&run("extended", 20, &format!("{heal}extend-to = \"30s\"")), PASS, &[]);
    assert_ends(&run("shortened", 20, &format!("{heal}extend-to = \"1s\"")), USAGE, &["shorter than `within`"]);
}

#[test]
fn a_lost_reply_in_a_short_run_is_no_violation_sampled() {
    // Few seeds lose a reply late enough to need an extension.
    let seeds = scaled("--seeds=11..14", "--seeds=0..20");
    let rest = "pause = \"100ms\"\n[network]\nloss = \"5%\"";
    let result = Setup::new("lossy", "", (1, "1500ms"), "echo", rest).run_with(&[seeds, "--details"]);
    assert_ends(&result, PASS, &["recovery-extensions"]);
}

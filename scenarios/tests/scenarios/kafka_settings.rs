//! Tests the settings of `partitioned-log` that change what Kafka guarantees.

use crate::common::{Output, file, folder, shaketable};

/// Kills and isolates brokers, and loses messages. No synced or unsynced record leaves a disk.
const FAULTS: &str = r#"
[network]
loss = "1%"
duplicate = "1%"
[[fault]]
crash = { node = "random(broker)", disk = "keep-unsynced", every = ["500ms", "1s"], for = ["50ms", "600ms"] }
[[fault]]
isolate = { node = "partition-leader", every = ["400ms", "900ms"], for = ["200ms", "800ms"] }
[heal]
at = "3s"
within = "6s"
"#;

fn scenario(protocol: &str, settings: &str, rest: &str) -> String {
    let table = protocol.split('/').next().unwrap_or_default();
    format!(
        "protocol = \"{protocol}\"\nnodes = 8\nduration = \"9s\"\nseeds = \"0..3\"\n[{table}]\n{settings}\n\
         [clients]\npause = {{ uniform = [\"0ms\", \"80ms\"] }}\n{rest}"
    )
}

/// One controller, three brokers (n2 to n4) and an agent, with a client that follows a script.
fn scripted(settings: &str, script: &[String], faults: &str) -> String {
    format!(
        "protocol = \"partitioned-log\"\nnodes = 5\nduration = \"3s\"\nseeds = \"0..1\"\n\
         [partitioned-log]\ncontrollers = 1\nnum-partitions = 1\nflush-interval = \"1h\"\n{settings}\n\
         [clients]\ncount = 1\nscript = {script:?}\n{faults}"
    )
}

/// Returns a script that sends the values 1 to `count`, 50 ms apart, from 550 ms.
fn sends(count: u64) -> Vec<String> {
    (1..=count).map(|value| format!("c1→n5 {}ms send k1 {value}", 500 + 50 * value)).collect()
}

/// Runs a command on a scenario, and checks its exit code.
fn expect(name: &str, scenario: &str, command: &[&str], code: i32) -> String {
    let folder = folder(&format!("kafka-{name}"));
    let (path, out) = (file(&folder, "scenario.toml", scenario), folder.join("out"));
    let out = if command == ["run"] { vec!["--out", out.to_str().expect("text")] } else { Vec::new() };
    let Output { stdout, stderr, code: actual } = shaketable(&[command, &[&path], &out].concat());
    assert_eq!(actual, Some(code), "{scenario}\n{stdout}{stderr}");
    // Reports wrap their lines.
    (stdout + &stderr).split_whitespace().collect::<Vec<_>>().join(" ")
}

const HISTORY: &[&str] = &["replay", "--seed=0", "--history=-"];

#[test]
fn each_setting_passes_under_faults() {
    for settings in [
        "num-partitions = 1",
        "replication-factor = 1",
        "replication-factor = 2\nmin-insync-replicas = 3",
        "acks = 0",
        "flush-messages = 3",
        "flush-messages = 9223372036854775807",
        "num-partitions = 1\nreplication-factor = 1\nacks = 0\nflush-messages = 2",
    ] {
        let rest = format!("{FAULTS}[expect]\nreach = {{ completed-ops = 500, transactions-committed = 50 }}\n");
        let report = expect("faults", &scenario("partitioned-log", settings, &rest), &["run"], 0);
        assert!(!report.contains("assumption exceeded") && !report.contains("not tested"), "{settings}: {report}");
    }
}

#[test]
fn clients_use_the_only_partition_of_a_topic() {
    for protocol in ["partitioned-log", "stream-checkpoints", "stream-acks"] {
        let text = scenario(protocol, "num-partitions = 1", "").replace("9s", "2s");
        let history = expect("one-partition", &text, HISTORY, 0);
        assert!(history.contains("k1") && !history.contains("k2") && !history.contains("\"fail\""), "{history}");
        let report = expect("one-partition", &(text + "partitions = 2\n"), &["run"], 2);
        assert!(report.contains("clients use 2 partitions, but the topic has 1"), "{report}");
    }
}

#[test]
fn acks_minus_one_is_acks_all() {
    let history = |acks| expect("acks-all", &scenario("partitioned-log", acks, "").replace("9s", "1s"), HISTORY, 0);
    assert!(history("acks = -1") == history("acks = \"all\"") && history("acks = -1") != history("acks = 1"));
}

#[test]
fn acks_zero_loses_a_record_silently_and_acks_all_retries() {
    let script = [sends(3), vec!["c1→n5 2s poll k1 0".to_owned()]].concat();
    let loss = "[[fault]]\nloss = { odds = \"100%\", message = \"Produce\", at = \"590ms\", for = \"50ms\" }\n";
    for (acks, polled) in [("0", "[[0,1],[1,3]]"), ("-1", "[[0,1],[1,2],[2,3]]")] {
        let history = expect("acks-zero", &scripted(&format!("acks = {acks}"), &script, loss), HISTORY, 0);
        assert!(history.contains(polled), "{history}");
    }
    let trace = expect("acks-zero", &scripted("acks = 0", &script, ""), &["trace", "--seed=0"], 0);
    assert!(trace.contains("dispatched k1") && !trace.contains("Produced"), "{trace}");
}

#[test]
fn acks_zero_does_not_pass_vacuously() {
    let only_sends = scenario("partitioned-log", "acks = 0", "transactions = \"0%\"\npolls = \"0%\"\n");
    let report = expect("unobserved", &only_sends.replace("9s", "1s"), &["run"], 3);
    assert!(report.contains("nothing was tested"), "{report}");
    // Only polls can observe records here.
    let rest = format!("transactions = \"0%\"\npolls = \"60%\"\n{FAULTS}");
    let rest = rest + "[expect]\nverdict = { violation = \"consistency\", within-seeds = 40 }\n";
    let text = scenario("partitioned-log/reads-past-high-watermark", "acks = 0", &rest).replace("0..3", "0..40");
    expect("unobserved", &text, &["run"], 0);
}

#[test]
fn a_blackout_loses_fewer_records_than_flush_messages() {
    let blackout = "[[fault]]\ncrash = { node = \"broker\", disk = \"lose-unsynced\", max-down = \"any\", at = \"1s\", for = \"50ms\" }\n";
    for (replicas, bound) in [(1, "`replication-factor = 1` tolerates"), (3, "`min-insync-replicas = 2` tolerates")] {
        for (flush, first_lost) in [(1, None), (2, Some(6)), (4, Some(4)), (7, None), (8, Some(0))] {
            let text =
                scripted(&format!("replication-factor = {replicas}\nflush-messages = {flush}"), &sends(7), blackout);
            let report = expect("blackout", &text, &["replay", "--seed=0"], if first_lost.is_some() { 4 } else { 0 });
            let is_reported =
                |offset| report.contains(&format!("record at offset {offset} of k1")) && report.contains(bound);
            assert!(first_lost.is_none_or(is_reported), "{text}\n{report}");
        }
    }
}

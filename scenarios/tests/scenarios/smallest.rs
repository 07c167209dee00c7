//! The smallest scenario of every protocol and workload passes, or is refused with a reason.

use std::path::Path;

use serde_json::Value;
use shaketable_all_protocols::all;

use crate::common::{Output, file, folder, shaketable};
use crate::scale::scaled;

/// Every protocol has a valid cluster of at most this size.
const MAX_NODES: usize = 9;

/// Writes a scenario for each cluster size, and runs them all.
fn run(folder: &Path, protocol: &str, sizes: &[usize], rest: &str) -> Output {
    let write = |nodes: &usize| {
        let text = format!("protocol = \"{protocol}\"\nnodes = {nodes}\nduration = \"2s\"\nseeds = \"0..3\"\n{rest}");
        file(folder, &format!("nodes-{nodes}.toml"), &text)
    };
    let (paths, out): (Vec<String>, _) = (sizes.iter().map(write).collect(), folder.join("out"));
    let words = ["run", "--out", out.to_str().expect("text")].into_iter().chain(paths.iter().map(String::as_str));
    shaketable(&words.collect::<Vec<_>>())
}

/// Returns whether a protocol passes with these clients, in its smallest clusters.
///
/// # Panics
/// If a run fails, or if a refusal lacks a position or advice.
fn passes(folder: &Path, protocol: &str, clients: &str) -> bool {
    let mut sizes: Vec<usize> = (1..=MAX_NODES).collect();
    // Nothing runs if a file is invalid, and no cluster has 0 nodes.
    let errors = run(folder, protocol, &[&sizes[..], &[0]].concat(), clients).stderr;
    for error in errors.split("error: ").filter(|error| !error.trim().is_empty() && !error.contains("nodes-0")) {
        assert!(error.contains(".toml:") && error.contains("help: "), "{protocol}\n{clients}{error}");
    }
    sizes.retain(|nodes| !errors.contains(&format!("nodes-{nodes}.toml:")));
    sizes.truncate(scaled(1, 3));
    if !sizes.is_empty() {
        let Output { stdout, stderr, code } = run(folder, protocol, &sizes, clients);
        assert!(code == Some(0) && !stdout.contains("assumption exceeded"), "{protocol}\n{clients}{stdout}{stderr}");
    }
    !sizes.is_empty()
}

#[test]
fn every_protocol_and_workload_passes_or_is_refused_with_a_reason_sampled() {
    let listing: Value =
        serde_json::from_str(&shaketable(&["list", "workloads", "--format=json"]).stdout).expect("JSON");
    let of_protocols = listing.as_array().expect("a list").iter().filter(|row| row["protocol"].is_null());
    let workloads = of_protocols.filter_map(|row| row["name"].as_str());
    let tables: Vec<String> =
        workloads.map(|name| format!("[clients]\nworkload = \"{name}\"\n")).chain([String::new()]).collect();
    assert!(tables.len() > 10, "{listing}");
    let (folder, mut unserved) = (folder("smallest"), tables.clone());
    for (index, protocol) in all().iter().enumerate() {
        // The small sample tries most protocols only with the workloads that none has served yet.
        let is_complete = index % scaled(6, 1) == 0;
        let is_tried = |table: &&String| is_complete || table.is_empty() || unserved.contains(table);
        let served: Vec<&String> =
            tables.iter().filter(is_tried).filter(|table| passes(&folder, protocol.name, table)).collect();
        assert!(!is_complete || !served.is_empty(), "{} refuses every scenario", protocol.name);
        unserved.retain(|table| !served.contains(&table));
    }
    assert!(unserved.is_empty(), "{unserved:?}");
}

#[test]
fn a_protocol_is_checked_for_linearizability_only_if_it_claims_it_or_the_file_requests_it() {
    let folder = folder("smallest-claims");
    let partitions = "[clients]\nworkload = \"register\"\nkeys = 1\n[[fault]]\npartition = { side = \"minority\", every = \"500ms\", for = \"400ms\" }\n";
    for (protocol, rest) in [("stream-acks", ""), ("dynamo", partitions)] {
        let output = run(&folder, protocol, &[5], rest);
        let is_listed = |line: &str| {
            line.contains("not tested") && line.contains("linearizability: the protocol does not guarantee")
        };
        assert!(output.code == Some(0) && output.stdout.lines().any(is_listed), "{}{}", output.stdout, output.stderr);
        let output = run(&folder, protocol, &[5], &format!("{rest}[check]\nlinearizable = true\n"));
        assert!(
            output.code == Some(1) && output.stdout.contains("linearizability/"),
            "{}{}",
            output.stdout,
            output.stderr
        );
        let expects = "[expect]\nverdict = { violation = \"linearizability\", within-seeds = 3 }\n";
        assert_eq!(run(&folder, protocol, &[5], &format!("{rest}{expects}")).code, Some(0), "{protocol}");
    }
}

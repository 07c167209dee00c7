//! Saved cases with another binary, shrinking, and `inspect`.

use std::fs;

use crate::common::file;
use crate::programs::durability::{crash, scenario};
use crate::programs::project::Project;
use crate::programs::rebuilds::edit;

const CASE: &str = "case.toml";

/// Saves a failure whose window is one sync long, of a binary whose mistake is compiled in.
fn failing(name: &str) -> Project {
    let project = Project::new("durable", name);
    project.build("durable", &["-DSTYLE=\"rename-before-sync\""]);
    let faults = [
        &crash("keep-unsynced", r#"at = "300ms""#),
        r#"pause = { node = "n1", max-down = "any", at = "400ms", for = "50ms" }"#,
        &crash("lose-unsynced", r#"after = "after-sync", since = "500ms""#),
    ];
    project.run(&scenario("", "posix", &faults).replace("\"30ms\"", "\"100ms\"\nreads = 0"), 1);
    let saved = fs::read_dir(project.0.join("shaketable-out")).expect("a folder").flatten().map(|entry| entry.path());
    let case = saved.into_iter().find(|path| path.extension().is_some_and(|end| end == "toml")).expect("a case");
    fs::rename(case, project.0.join(CASE)).expect("a file");
    project
}

#[test]
#[ignore = "nightly"]
fn a_case_says_which_binary_has_changed_and_confirms_a_fix() {
    let project = failing("binaries");
    let text = fs::read_to_string(project.0.join(CASE)).expect("text");
    for expected in ["  /scenario/durable\"", "/libc.so", "cpu = \"", "\"fault 3 after-sync n1\""] {
        assert!(text.contains(expected), "{text}");
    }
    edit(&project, CASE, "search-seeds = 20", "search-seeds = 4");
    project.expect(&["regress", "add", CASE, "--runs=12"], 0);
    // The server has another schedule, and the same mistake.
    project.build("durable", &["-DSTYLE=(usleep(7000), \"rename-before-sync\")"]);
    let report = project.expect(&["replay", CASE], 1);
    assert!(report.contains("/scenario/durable has changed") && report.contains("saved this run as"), "{report}");
    project.build("durable", &["-DSTYLE=\"rename\""]);
    assert!(project.expect(&["regress", "refresh", "--accept=fixed"], 0).contains("fixed: passes now"));
    project.expect(&["regress", "run"], 0);
    project.build("durable", &["-DSTYLE=\"rename-before-sync\""]);
    assert!(project.expect(&["regress", "run"], 1).contains("fails again"));
}

#[test]
#[ignore = "nightly"]
fn shrinking_keeps_a_crash_at_its_point_and_can_be_resumed() {
    let project = failing("shrink");
    project.expect(&["shrink", CASE, "--runs=10"], 75);
    let report = project.expect(&["shrink", CASE, "--format=json", "--quiet"], 0);
    let after = &serde_json::from_str::<serde_json::Value>(&report).expect("JSON")["after"];
    assert!(after["faults"] == 1 && after["operations"].as_u64().is_some_and(|count| count <= 3), "{report}");
    assert!(project.expect(&["replay", "case-shrunk.toml"], 1).contains("exactly as recorded"));
    // A client that connects to the wrong address is no evidence of a fix.
    project.build("durable", &["-DSTYLE=\"rename\"", "-Dinet_addr=inet_network"]);
    edit(&project, "case-shrunk.toml", "search-seeds = 20", "search-seeds = 4");
    edit(&project, "case-shrunk.toml", r#"recovery-bound = "180s""#, r#"recovery-bound = "3s""#);
    let report = project.command(&["replay", "case-shrunk.toml"]);
    assert!(
        report.code != Some(0) && report.stdout.contains("recorded variation: 4 runs, 0 effective"),
        "{}",
        report.stdout
    );
}

#[test]
fn inspect_exports_files_logs_calls_and_packets_without_changing_the_run() {
    let project = failing("inspect");
    // Exit code 0 says that the digest is the recorded one.
    project.expect(&["inspect", CASE, "--export=end", "--syscalls=calls", "--pcap=packets"], 0);
    project.expect(&["inspect", CASE, "--export=early", "--at=290ms"], 0);
    let read = |path: &str| fs::read(project.0.join(path)).expect(path);
    let boots = |path| String::from_utf8_lossy(&read(path)).matches("ready: rename-before-sync").count();
    assert_eq!((boots("early/n1.log"), boots("end/n1.log")), (1, 3));
    assert!(read("early/n1/k1").len() == 16 && read("early/n1/k1") != read("end/n1/k1"));
    assert!(String::from_utf8_lossy(&read("calls")).contains("n1 [2] rename(\"next\", \"k1\") = 0"));
    // The first packet is the SYN of c1 to port 7000 of n1.
    let packet = &read("packets")[24 + 16..];
    assert_eq!((&packet[12..20], &packet[22..24], packet[33]), (&[10, 0, 1, 1, 10, 0, 0, 1][..], &[0x1b, 0x58][..], 2));
    // The same output goes through a FIFO, a link to stdout, and a dangling link to a directory.
    let fifo = project.0.join("fifo");
    nix::unistd::mkfifo(&fifo, nix::sys::stat::Mode::S_IRWXU).expect("a FIFO");
    let reader = std::thread::spawn(move || fs::read(fifo).expect("the packets"));
    for (link, target) in [("stdout", "/proc/self/fd/1"), ("link", "missing/end")] {
        std::os::unix::fs::symlink(target, project.0.join(link)).expect("a link");
    }
    let output = project.command(&["inspect", CASE, "--export=link", "--syscalls=stdout", "--pcap=fifo"]);
    assert!(output.stdout.as_bytes() == read("calls"), "{}", output.stderr);
    assert!(reader.join().expect("the reader") == read("packets") && read("missing/end/n1.log") == read("end/n1.log"));
    file(&project.0, "raft.toml", "protocol = \"raft\"\nnodes = 3\nduration = \"1s\"\n");
    for (args, message) in [
        (&[CASE, "--export=end"][..], "end exists, and is not an empty directory"),
        (&[CASE, "--gdb=n2"], "`n2` is neither a node nor a client"),
        (&[CASE, "--gdb=n1", "--at=305ms", "--", "-batch"], "n1 is down at this event"),
        (&[CASE, "--pcap=late", "--at=1h"], "the run ends with event"),
        (&["raft.toml", "--seed=0", "--pcap=raft"], "does not run programs"),
    ] {
        assert!(project.expect(&[&["inspect"], args].concat(), 2).contains(message), "{args:?}");
    }
}

//! Durability, direct I/O and kernel AIO.

mod ext4;

use std::fs;
use std::path::{Path, PathBuf};

use shaketable_guest::{Command, Config, ExitStatus, FileSystem, Machine, Output};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::{DiskAfterCrash, DiskTrouble};

use crate::{common, conformance};

fn source(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/storage").join(name)
}

fn build(program: &str, test: &str) -> PathBuf {
    let directory = common::directory(&format!("storage-{test}"));
    common::compile(&source(&format!("{program}.c")), &directory, &["-static"]);
    directory
}

struct Node {
    machine: Box<dyn Machine>,
    now: Instant,
}

impl Node {
    fn new(config: Config) -> Node {
        Node {
            machine: shaketable_guest::create(config, Seed(0).stream("machine")).expect("a machine"),
            now: Instant::ZERO,
        }
    }

    /// Runs the probe until the machine is idle, and returns its output.
    fn run(&mut self, args: &str) -> String {
        self.execute("/scenario/probe", args.split_whitespace().collect())
    }

    fn shell(&mut self, script: &str) -> String {
        self.execute("/bin/sh", vec!["-ec", script])
    }

    fn execute(&mut self, program: &str, args: Vec<&str>) -> String {
        let (args, mut lines) = (args.into_iter().map(str::to_owned).collect(), Vec::new());
        self.machine.spawn(&Command { program: program.to_owned(), args, env: Vec::new() }).expect("a process");
        while let Some(next) = self.machine.next_wakeup() {
            self.now = next;
            self.machine.set_time(next, Span::secs(1_700_000_000) + next.since(Instant::ZERO));
            for output in self.machine.run().expect("a slice") {
                match output {
                    Output::Stdout(line) | Output::Stderr(line) => lines.push(line),
                    Output::Exit(status) => assert_eq!(status, ExitStatus::Code(0), "{lines:?}"),
                    _ => {}
                }
            }
        }
        lines.join("\n")
    }

    /// Loses all unsynced changes, and returns their descriptions.
    fn lose_power(&mut self) -> Vec<String> {
        let loss = self.machine.lose_power(DiskAfterCrash::Nothing, self.now).expect("a power loss");
        self.machine.reboot(Seed(1).stream("machine")).expect("a reboot");
        loss.operations
    }
}

#[test]
fn aio() {
    conformance::conforms("aio", &[]);
}

/// The native results depend on the host's file system, so the program asserts those of ext4.
#[test]
fn direct_io_and_fallocate_behave_as_on_ext4() {
    assert_eq!(Node::new(common::config(&build("disk", "direct"))).run("direct"), "done");
}

#[test]
fn an_asynchronous_write_is_durable_when_its_sync_completes() {
    let directory = build("disk", "aio");
    for (style, fault, result, survivor) in [
        ("dsync", None, "512", "512"),
        ("fsync", None, "512\n0", "512"),
        ("plain", None, "512", "0"),
        ("unawaited", None, "", "0"),
        ("dsync", Some(DiskTrouble::FailSync), "-5", "0"),
        ("dsync", Some(DiskTrouble::IgnoreSync), "512", "0"),
        ("dsync", Some(DiskTrouble::Full), "-28", "0"),
    ] {
        let mut node = Node::new(common::config(&directory));
        node.machine.write_file("log", b"").and_then(|()| node.machine.persist()).expect("a file");
        node.machine.set_disk_faults(fault.as_slice());
        assert_eq!(node.run(style), result, "{style} {fault:?}");
        node.lose_power();
        assert_eq!(node.shell("wc -c <log"), survivor, "{style} {fault:?}");
    }
}

#[test]
fn special_files_modes_and_attributes_survive_only_if_synced() {
    let directory = build("disk", "metadata");
    for file_system in [FileSystem::Ext4, FileSystem::Posix] {
        let mut node = Node::new(Config { file_system, ..common::config(&directory) });
        node.run("metadata");
        let attribute = "change attribute user.key of file";
        assert_eq!(node.lose_power(), ["chmod file to 604", attribute, attribute, "create late", "delete file"]);
        assert_eq!(node.shell("stat -c '%n %A' *"), "fifo prw-r-----\nfile -rw-------\nsocket srwxr-xr-x");
        assert_eq!(node.run("attribute"), "value: 3 \"old\"");
    }
}

#[test]
fn a_redirection_or_an_exit_closes_a_rewritten_file() {
    let mut node = Node::new(common::config(&common::directory("storage-close")));
    node.shell("for f in a b c; do echo old >$f; done; sync; echo a >a; (exec >b; echo b); exec >c; echo c; sync .");
    node.lose_power();
    assert_eq!(node.shell("cat a b c"), "a\nb");
}

#[test]
fn writable_directories_lose_power_and_are_exported() {
    let directory = common::directory("storage-writable");
    let writable = ["/var/lib/absent", "/var/log", "/var/log/inner"].map(str::to_owned).into();
    let mut node = Node::new(Config { writable, ..common::config(&directory) });
    assert_eq!(node.shell("ls -A /data; ls -A /var/log"), "inner");
    for _ in 0..2 {
        node.shell("cd /var/lib/absent; echo 1 >>kept; sync kept; : >/var/log/inner/lost; : >/data/lost");
        assert_eq!(node.lose_power(), ["create /var/log/inner/lost", "create lost"]);
    }
    assert_eq!(node.shell("find /data /var/log /var/lib/absent -type f"), "/var/lib/absent/kept");
    node.machine.export(&directory).expect("an export");
    assert_eq!(fs::read(directory.join(".writable/var/lib/absent/kept")).expect("a file"), b"1\n1\n");
}

//! Descriptors, pipes and locks.

use std::fs;
use std::path::{Path, PathBuf};

use nix::fcntl::{Flock, FlockArg};
use nix::sys::stat::Mode;
use shaketable_guest::ExitStatus;

use crate::common;
use crate::conformance::conforms;

fn build(probe: &str) -> PathBuf {
    let directory = common::directory(&format!("simulated-{probe}"));
    common::compile(&Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/probes/{probe}.c")), &directory, &[]);
    directory
}

fn output(directory: &Path) -> Vec<String> {
    let (lines, status) = common::simulate(common::config(directory), 0).expect("a run");
    assert_eq!(status, ExitStatus::Code(0), "{lines:?}");
    lines.into_iter().map(|(_, line)| line).collect()
}

#[test]
fn fifo() {
    conforms("fifo", &[]);
}

#[test]
fn locks() {
    conforms("locks", &[]);
}

#[test]
fn splice() {
    conforms("splice", &[]);
}

#[test]
fn fcntl() {
    conforms("fcntl", &[]);
}

#[test]
fn terminal() {
    conforms("terminal", &[]);
}

#[test]
fn a_blocked_call_keeps_its_file() {
    assert_eq!(output(&build("blocked")), ["read: 3 \"old\"", "read: 3 \"old\"", "epoll_wait: 1"]);
}

#[test]
fn a_lock_of_the_host_is_invisible() {
    let directory = build("locks");
    let unlocked = output(&directory);
    let file = fs::File::open(directory.join("probe")).expect("the probe");
    let _lock = Flock::lock(file, FlockArg::LockExclusiveNonblock).expect("a lock");
    assert_eq!(output(&directory), unlocked);
}

#[test]
fn a_fifo_of_the_host_cannot_be_opened() {
    let directory = build("host_fifo");
    nix::unistd::mkfifo(&directory.join("fifo"), Mode::S_IRWXU).expect("a FIFO");
    assert_eq!(output(&directory), ["open: -1 EACCES"; 3]);
}

#[test]
fn missing_features_are_refused() {
    assert_eq!(output(&build("refusals")), ["TOSTOP: -1 EINVAL", "diagnostics: ENOENT"]);
}

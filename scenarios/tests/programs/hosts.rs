//! The limits of the host and of the simulator are never the program's fault.

use std::process::Command;

use super::project::assert_has;
use super::steps::{Services, fault, log_in, report};

/// Makes the overlay behave as on Linux before 6.6. `.ci/old-kernel` boots a real one.
const OLD_KERNEL: (&str, &str) = ("SHAKETABLE_INTERNAL_NO_USER_XATTR", "1");

const REMOVAL: &str =
    "touch /srv/state/b unlink /srv/state/b unlink /srv/state/old/a rmdir /srv/state/old rmdir /srv/state";

/// Returns a command of `services` that runs through another program.
fn wrapped(services: &Services, wrapper: &[&str], line: &str) -> Command {
    let inner = services.command(line);
    let mut command = Command::new(wrapper[0]);
    command.args(&wrapper[1..]).arg(inner.get_program()).args(inner.get_args()).current_dir(&services.0);
    command.envs(inner.get_envs().filter_map(|(name, value)| Some((name, value?))));
    command
}

/// Linux, `Documentation/filesystems/overlayfs.rst`, "whiteouts and opaque directories".
#[test]
fn an_old_kernel_changes_the_directories_of_an_image_like_a_new_one() {
    let services = Services::new("old-kernel");
    let crash = "discovery.enabled = false\nheal = false\n".to_owned() + &fault("crash", "app", "1s");
    for (steps, expected) in [
        (format!("{REMOVAL} list /srv"), "/srv has."),
        (
            format!("{REMOVAL} mkdir /srv/state list /srv/state mkdir /srv/state/old list /srv/state/old"),
            "/srv/state has.|/srv/state/old has.",
        ),
        (format!("{REMOVAL} mkdir /srv/state rename /srv/state:/moved list /srv list /moved"), "/srv has.|/moved has."),
        (
            format!("{REMOVAL} mkdir /new mkdir /new/old rename /new:/srv/state list /srv/state list /srv/state/old"),
            "/srv/state has old.|/srv/state/old has.",
        ),
        (
            "mkdir /new touch /new/c unlink /srv/state/old/a rename /new:/srv/state/old list /srv/state/old".to_owned(),
            "/srv/state/old has c.",
        ),
        ("mkdir /new rename /new:/srv/state".to_owned(), "/new: ENOTEMPTY"),
    ] {
        // The changes follow the start-up, so the power loss undoes them, and they are made again.
        services.write(&[("app", &format!("sleep 0.5 {steps} sleep 999"), "")], &crash);
        let trace = "trace s.toml --seed=0 --as=json";
        let new = services.expect(trace, 0);
        let old = report(services.command(trace).envs([OLD_KERNEL]), 0);
        let log = log_in(&old, "app");
        assert!(
            log == expected.to_owned() + "|" + expected || (log == expected && log.ends_with("EMPTY")),
            "{steps}: {log}\n{old}"
        );
        assert_eq!(old, new, "{steps}");
    }
}

#[test]
fn what_an_old_kernel_cannot_do_is_inconclusive() {
    let services = Services::new("busy-directory");
    services.write(&[("app", &format!("open /srv/state {REMOVAL} sleep 999"), "")], "");
    services.expect("inspect --boot s.toml", 0);
    let refusal = report(services.command("run s.toml").envs([OLD_KERNEL]), 3);
    assert_has(&refusal, &["`srv/state` of an image while it is in use", "use Linux 6.6 or later"]);
}

/// getrlimit(2): a process inherits the hard limits, and cannot raise them.
#[test]
fn a_limit_of_the_host_is_inconclusive() {
    let services = Services::new("limits");
    for (steps, limit, remedy) in
        [("map 7", "--as=6000000000", "ulimit -Hv"), ("grow 20", "--fsize=10000000", "ulimit -Hf")]
    {
        services.write(&[("app", &format!("{steps} sleep 999"), "")], "");
        services.expect("inspect --boot s.toml", 0);
        assert_has(&report(&mut wrapped(&services, &["prlimit", limit], "run s.toml --jobs=1"), 3), &[remedy]);
    }
}

/// user_namespaces(7): an unmapped user cannot create a namespace.
#[test]
fn a_refusal_of_the_host_is_the_only_error() {
    let services = Services::new("refusal");
    services.write(&[("db", "sleep 999", "")], &fault("kill", "db", "1s"));
    let refusal = report(&mut wrapped(&services, &["unshare", "--user"], "run s.toml"), 2);
    assert_has(&refusal, &["the host does not allow guests to be isolated"]);
    assert!(!refusal.contains("unknown target"), "{refusal}");
}

/// io_uring_register(2) and io_uring_setup(2): Linux has registered files and the polling thread.
#[test]
fn a_program_that_needs_more_of_io_uring_is_not_at_fault() {
    let services = Services::new("io-uring");
    let run = |steps: &str, lines: &str, code| services.write(&[("app", steps, "")], lines).expect("run s.toml", code);
    assert_has(&run("need-ring files sleep 999", "", 3), &["`steps` needs registered files of io_uring", "enosys"]);
    assert_has(&services.expect("inspect --boot s.toml", 3), &["refused calls", "io_uring: registered files"]);
    assert_has(&run("need-ring thread sleep 999", "", 3), &["needs the polling thread"]);
    assert_has(&run("try-ring fixed sleep 2 exit 1", "", 3), &["needs registered files"]);

    // A program that falls back keeps its bugs, even one that directly follows a later refusal.
    assert_has(&run("try-ring files sleep 2 exit 1", "", 1), &["no-unplanned-exit"]);
    let stale_lock = run("try-ring thread mkdir /lock sleep 999", &fault("kill", "app", "1s"), 1);
    assert_has(&stale_lock, &["/lock: EEXIST"]);
}

//! Explains why a host does not allow the isolation of guests.

use std::fmt::Display;
use std::{fs, io};

use nix::errno::Errno;
use nix::unistd::{geteuid, gettid};

use super::apparmor;
use crate::Error;
use crate::linux::tracing::status::Status;

const APPARMOR: &str = "kernel.apparmor_restrict_unprivileged_userns";

const CONTAINER_REMEDY: &str = "in Docker, add `--security-opt apparmor=unconfined \
    --security-opt seccomp=seccomp.json`, with the profile `docs/examples/seccomp.json` of this package";

/// Explains that the host does not allow a step of the isolation, and names the remedy.
pub(super) fn refusal(step: &str, cause: impl Display) -> Error {
    let setting = |name: &str| {
        let value = fs::read_to_string(format!("/proc/sys/{}", name.replace('.', "/"))).ok()?;
        value.trim().parse::<u64>().ok()
    };
    explain(step, &cause, &remedy(&setting))
}

/// Explains a failure to trace a process. No setting adds `ptrace` to an emulator of user space.
pub(super) fn of_ptrace(cause: Errno) -> Error {
    if cause != Errno::ENOSYS {
        return refusal("ptrace", cause.desc());
    }
    let remedy =
        "an emulator such as Docker Desktop's on Apple Silicon lacks it; use an x86-64 host or virtual machine";
    explain("ptrace", &cause.desc(), remedy)
}

/// Explains a failure to map the user. Since Linux 5.12, only mapping root needs a capability.
pub(super) fn of_id_map(file: &str, cause: io::Error) -> Error {
    const SET_FILE_CAPABILITIES: u64 = 1 << 31;
    let lacks_capability = Status::of(gettid()).is_ok_and(|own| own.signals("CapEff") & SET_FILE_CAPABILITIES == 0);
    if file == "uid_map" && geteuid().is_root() && lacks_capability {
        let remedy = "run as another user, or with `CAP_SETFCAP`; in Docker, add `--user 1000` or `--cap-add SETFCAP`";
        return explain(file, &cause, remedy);
    }
    refusal(file, cause)
}

fn explain(step: &str, cause: &dyn Display, remedy: &str) -> Error {
    Error(format!("the host does not allow guests to be isolated ({step}: {cause}); {remedy}"))
}

fn remedy(setting: &dyn Fn(&str) -> Option<u64>) -> String {
    let limits =
        ["user", "net", "pid", "mnt", "ipc"].map(|kind| (format!("user.max_{kind}_namespaces"), 0..=0, 10_000));
    let switches =
        [("kernel.unprivileged_userns_clone".to_owned(), 0..=0, 1), ("kernel.yama.ptrace_scope".to_owned(), 2..=3, 1)];
    let mut settings = limits.into_iter().chain(switches);
    match settings.find(|(name, wrong, _)| setting(name).is_some_and(|value| wrong.contains(&value))) {
        Some((name, _, wanted)) => format!("run `sudo sysctl {name}={wanted}`"),
        // A container sees this setting of its host, even if its own restrictions are the cause.
        None if setting(APPARMOR) == Some(1) => format!("{}; {CONTAINER_REMEDY}", apparmor::REMEDY),
        None => format!("use Linux 5.12 or later; {CONTAINER_REMEDY}"),
    }
}

#[cfg(test)]
mod tests {
    use super::remedy;

    #[test]
    fn a_refusal_names_the_setting_that_causes_it() {
        let with = |wrong: &'static str, value| remedy(&move |name| (name == wrong).then_some(value));
        let restricted = with("kernel.apparmor_restrict_unprivileged_userns", 1);
        assert!(restricted.contains("shaketable.apparmor") && !restricted.contains("sysctl"), "{restricted}");
        assert_eq!(with("user.max_net_namespaces", 0), "run `sudo sysctl user.max_net_namespaces=10000`");
        assert!(with("kernel.yama.ptrace_scope", 1).starts_with("use Linux 5.12"));
    }
}

//! Explains failures that the host's AppArmor profiles cause.

use std::fs;

use nix::unistd::{Pid, gettid};

use crate::Error;

pub(super) const REMEDY: &str = "have an administrator install Shaketable's AppArmor profile, \
    `docs/examples/shaketable.apparmor`; see \"AppArmor\" in `docs/installation.md`";

/// Returns the profile that is enforced on a thread.
fn profile(thread: Pid) -> Option<String> {
    enforced(&fs::read_to_string(format!("/proc/{thread}/attr/apparmor/current")).ok()?).map(str::to_owned)
}

/// Parses a label of the form `PROFILE (MODE)`.
fn enforced(label: &str) -> Option<&str> {
    let (name, mode) = label.trim_end().strip_suffix(')')?.rsplit_once(" (")?;
    (!["complain", "unconfined"].contains(&mode)).then_some(name)
}

/// Explains a failure to prepare a new program, if its `execve` has attached a profile. AppArmor
/// selects profiles by path, so those of the host also apply to the files of an image.
pub(in crate::linux) fn explain(process: Pid, error: Error) -> Error {
    let Some(name) = profile(process).filter(|name| Some(name) != profile(gettid()).as_ref()) else { return error };
    let executable = fs::read_link(format!("/proc/{process}/exe")).unwrap_or_else(|_| "a program".into());
    Error(format!("the host's AppArmor profile `{name}` confines {} ({error}); {REMEDY}", executable.display()))
}

#[cfg(test)]
mod tests {
    use super::enforced;

    #[test]
    fn only_a_profile_that_can_deny_is_blamed() {
        assert_eq!(enforced("/usr/sbin/mysqld (enforce)\n"), Some("/usr/sbin/mysqld"));
        for label in ["unconfined\n", "curl (complain)\n", "busybox (unconfined)\n"] {
            assert_eq!(enforced(label), None);
        }
    }
}

//! Generates the reference page and the seccomp profile for Docker from the table, and tests that
//! the manual's copies are current.

use std::{env, fs};

use syscalls::Sysno;

use super::table::entry::{Action, Entry};
use super::table::{FAMILIES, entries, is_forbidden_in_containers};

const PAGE: &str = "docs/reference/generated/system-calls.md";
const PROFILE: &str = "docs/examples/seccomp.json";
const RENEW: &str = "make reference";

const INTRODUCTION: &str = "\
This page lists the system calls of Linux on x86-64, with their support for [programs](../../guides/first-program.md).
The [execution model](../execution-model.md) and [storage model](../storage.md) describe the differences that are not
specific to a call. A call that is not on this page fails with `ENOSYS`.

| support | meaning |
|---|---|
| full | the call has no known limitation of its own |
| partial | the call works, with the stated limitation |
| stub | the call returns 0 without checking its arguments, and has no effect |
| refused | the call always fails, as without a kernel feature or a privilege. Programs usually have a fallback |

A limitation such as \"As `openat`\" means that the call also has the limitations of that other call.

A few flags and commands end the run as inconclusive. If the program has a fallback, add the call to
[`enosys` in `[program]`](program-keys.md#programenosys). It then fails with `ENOSYS` instead of ending the run.

A call that is not *trapped* goes directly to the host's kernel. It takes no simulated time, lets no other thread run,
and does not appear in the [exported system calls](../../guides/program-debugging.md). A call that is *partly trapped*
is trapped only with certain arguments.
";

/// Returns the support of a call, with its limitation.
fn support(entry: &Entry) -> String {
    let support = match entry.action {
        Action::Refused(errno) => format!("refused (`{:?}`)", nix::Error::from_raw(errno.0)),
        Action::Stub => "stub".to_owned(),
        _ if entry.limitation.is_some() => "partial".to_owned(),
        _ => "full".to_owned(),
    };
    let trapped = match entry.action {
        Action::Native => ", not trapped",
        _ if entry.native_if.is_empty() => "",
        _ => ", partly trapped",
    };
    format!("{support}{trapped}. {}", entry.limitation.unwrap_or_default()).trim_end().to_owned()
}

fn names(numbers: impl Iterator<Item = Sysno>) -> String {
    numbers.map(|number| format!("`{number}`")).collect::<Vec<_>>().join(", ")
}

fn render() -> String {
    let mut page =
        format!("# System calls\n\n<!-- Generated from the supervisor's table by: {RENEW} -->\n\n{INTRODUCTION}");
    for (heading, entries) in FAMILIES {
        page += &format!("\n## {heading}\n\n");
        for (index, first) in entries.iter().enumerate() {
            let is_alike = |entry: &&Entry| support(entry) == support(first);
            if !entries[..index].iter().any(|entry| is_alike(&entry)) {
                let calls = names(entries.iter().filter(is_alike).map(|entry| entry.number));
                page += &format!("- {calls}: {}\n", support(first));
            }
        }
    }
    page
}

/// A call that the profile forbids fails before the supervisor sees it, which changes the digest.
fn render_profile() -> String {
    let allowed = entries().map(|entry| entry.number).filter(|&number| !is_forbidden_in_containers(number));
    let mut names: Vec<String> = allowed.map(|number| format!("\"{number}\"")).collect();
    names.sort();
    let names = names.chunks(6).map(|line| line.join(", ")).collect::<Vec<_>>().join(",\n        ");
    format!(
        r#"{{
  "defaultAction": "SCMP_ACT_ERRNO",
  "defaultErrnoRet": {},
  "architectures": ["SCMP_ARCH_X86_64"],
  "syscalls": [
    {{
      "action": "SCMP_ACT_ALLOW",
      "names": [
        {names}
      ]
    }}
  ]
}}
"#,
        nix::libc::ENOSYS
    )
}

#[test]
fn the_reference_page_and_the_profile_are_current() {
    for (name, text) in [(PAGE, render()), (PROFILE, render_profile())] {
        let path = format!("{}/../../../{name}", env!("CARGO_MANIFEST_DIR"));
        if env::var_os("RENEW_PAGE").is_some() {
            fs::write(&path, &text).expect("the file is writable");
        }
        assert!(fs::read_to_string(&path).is_ok_and(|stored| stored == text), "{name} is stale; run `{RENEW}`");
    }
}

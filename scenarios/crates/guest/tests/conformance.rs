//! Each probe prints the same natively and simulated, and repeats exactly from a seed.

use std::ops::Range;
use std::path::Path;
use std::{fs, process};

use shaketable_guest::ExitStatus;

use crate::common;

pub(crate) fn conforms(family: &str, flags: &[&str]) {
    conforms_on(family, flags, 0..3);
}

pub(crate) fn conforms_on(family: &str, flags: &[&str], seeds: Range<u64>) {
    let directory = common::directory(&format!("{family}{}", flags.concat()));
    common::compile(&Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/probes/{family}.c")), &directory, flags);
    let empty = directory.join("empty");
    fs::create_dir(&empty).expect("a directory");
    let native = process::Command::new(directory.join("probe")).current_dir(empty).env_clear().output();
    let native = native.expect("the probe starts");
    let expected: Vec<&str> = str::from_utf8(&native.stdout).expect("text").lines().map(str::trim_end).collect();
    assert!(native.status.success() && expected.len() > 5, "natively: {native:?}");

    let simulate = |seed| common::simulate(common::config(&directory), seed).unwrap_or_else(|error| panic!("{error}"));
    for seed in seeds {
        let (lines, status) = simulate(seed);
        let differences = lines.iter().zip(&expected).filter(|((_, line), expected)| line != *expected);
        let report: String = differences.map(|((_, line), expected)| format!("-{expected}\n+{line}\n")).collect();
        assert!(report.is_empty(), "seed {seed}:\n{report}");
        assert_eq!((lines.len(), status), (expected.len(), ExitStatus::Code(0)), "after {:?}", lines.last());
        assert!(seed > 0 || simulate(seed).0 == lines, "a second run has other times");
    }
}

macro_rules! families {
    ($($family:ident),*) => {$(
        #[test]
        fn $family() {
            conforms(stringify!($family), &[]);
        }
    )*};
}

families!(time, entropy, futex, pipe, poll, tcp, udp, unix, signal, process, children, file, resolver);
families!(forced_signals, overcommit);

#[test]
fn static_binaries() {
    for family in ["time", "futex", "process"] {
        conforms(family, &["-static"]);
    }
}

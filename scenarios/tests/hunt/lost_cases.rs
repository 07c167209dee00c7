//! A hunt never passes because the case of one of its failures is gone.

use std::fs;

use super::{arguments, cases, found, scenarios};
use crate::common::{folder, shaketable};

#[test]
fn a_failure_is_found_again_if_its_case_is_deleted_or_edited_to_pass() {
    let root = folder("hunt-lost-case");
    let (scenarios, out) = (&scenarios(&root)[1..2], root.join("out"));
    let first = found(scenarios, "64", &out, &[]);
    cases(&out).iter().for_each(|case| fs::remove_file(case).expect("a case"));
    assert_eq!(found(scenarios, "64", &out, &[]), first);

    for case in cases(&out) {
        let text = fs::read_to_string(&case).expect("a case");
        fs::write(case, text.replace("\"synod/vote-not-durable\"", "\"synod\"")).expect("a case");
    }
    assert_eq!(found(scenarios, "64", &out, &[])["found"][0]["runs"], first["found"][0]["runs"]);
}

#[test]
fn an_unreadable_case_is_an_error_that_keeps_the_state() {
    let root = folder("hunt-unreadable-case");
    let (scenarios, out) = (&scenarios(&root)[1..2], root.join("out"));
    found(scenarios, "64", &out, &[]);
    let state = || fs::read(out.join("hunt.json")).expect("a state");
    let before = state();
    fs::write(&cases(&out)[0], "a note\n").expect("a case");
    let output = shaketable(&arguments(scenarios, "64", out.to_str().expect("text")));
    assert!(output.code == Some(2) && output.stderr.contains(".toml:1:"), "{}", output.stderr);
    assert_eq!(state(), before);
}

#[test]
fn a_shorter_case_of_the_user_does_not_delete_that_of_the_hunt() {
    let root = folder("hunt-foreign-case");
    let (scenarios, out, longer) = (&scenarios(&root)[1..2], root.join("out"), root.join("longer"));
    found(scenarios, "16", &out, &[]);
    found(scenarios, "250", &longer, &[]);
    let own = cases(&out);
    for (number, case) in cases(&longer).iter().enumerate() {
        fs::copy(case, out.join(format!("zz-copy-{number}.toml"))).expect("a case");
    }
    assert!(found(scenarios, "16", &out, &[])["found"].to_string().contains("zz-copy"), "a copy must be shorter");
    assert!(own.iter().all(|case| case.exists()));
}

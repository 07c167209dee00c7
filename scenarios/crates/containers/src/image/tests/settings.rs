//! Tests users, signals and health checks.

use serde_json::{from_value, json};

use crate::image::{Accounts, Config, Healthcheck, User};

#[test]
fn users_are_resolved_as_in_docker() {
    let accounts = Accounts {
        passwd: "root:x:0:0::/root:/bin/sh\nbroken\ndb:x:70:71::/var/db:/bin/sh\n".into(),
        group: "db:x:71:\nssl:x:9:web,db\nother:x:8:dba\n".into(),
    };
    for (text, uid, gid, groups, home) in [
        ("", 0, 0, &[0][..], "/root"),
        ("db", 70, 71, &[9, 71], "/var/db"),
        ("70", 70, 71, &[9, 71], "/var/db"),
        ("db:other", 70, 8, &[8], "/var/db"),
        ("5", 5, 0, &[0], "/"),
        ("5:6", 5, 6, &[6], "/"),
    ] {
        assert_eq!(accounts.user(text).unwrap(), User { uid, gid, groups: groups.to_vec(), home: home.into() });
    }
    assert!(["web", "db:web", "-1", "4294967295"].iter().all(|text| accounts.user(text).is_err()));
}

#[test]
fn stop_signals_have_names_or_numbers() {
    let signal = |name| from_value::<Config>(json!({ "StopSignal": name })).unwrap().stop_signal();
    assert_eq!(["SIGINT", "winch", "3", "SIGRTMIN+3", "RTMAX"].map(signal), [2, 28, 3, 37, 64].map(Some));
    assert_eq!(["", "0", "SIGNOPE", "RTMAX+1"].map(signal), [None; 4]);
}

#[test]
fn health_checks_have_three_forms() {
    let command = |test: &[&str]| from_value::<Healthcheck>(json!({ "Test": test })).unwrap().command();
    assert_eq!(command(&["CMD", "a", "b c"]).unwrap(), ["a", "b c"]);
    assert_eq!(command(&["CMD-SHELL", "a || b"]).unwrap(), ["/bin/sh", "-c", "a || b"]);
    assert_eq!(command(&["NONE"]), None);
}

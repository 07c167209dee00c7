//! Each classic race of two requests is found, and no correct way to prevent one is blamed.

use super::super::variable;
use crate::common::file;
use crate::programs::project::assert_has;
use crate::programs::races::Application;

/// The routes of a lost update, a duplicate, an orphan, write skew and a deadlock. In those of
/// a stock, a quota, a last administrator and a seat, the second request is refused and writes
/// nothing. A login is always refused, but counted.
const RACES: [(&[&str], &str, &str); 10] = [
    (&["pay"], "race/state", "wallets.balance is 7"),
    (&["register"], "race/state", "users has 1 row more"),
    (&["comment", "delete"], "race/state", "comments has 1 row more"),
    (&["leave-day", "leave-night"], "race/state", "doctors.on_call is false"),
    (&["lend", "repay"], "race/error", "deadlock detected"),
    (&["buy-ann", "buy-bob"], "race/state", "stock.items is -1"),
    (&["upload-song", "upload-film"], "race/state", ": files has 1 row more"),
    (&["demote-ann", "demote-bob"], "race/state", "admins has 1 row fewer"),
    (&["reserve-ann", "reserve-bob"], "race/state", "`POST /reserve-bob` succeeds with 200, but its change is lost"),
    (&["login"], "race/state", "logins.failures is 1"),
];

fn seed() -> u64 {
    variable("VERDICT_SEED").unwrap_or(100)
}

/// Checks that all races were tried and judged, except for the gaps with these reasons. Returns the
/// report.
fn assert_passes(application: &Application, routes: &[&str], gaps: &[&str]) -> String {
    let report = application.hunt(routes, seed(), 0).to_string();
    assert_has(&report, &["of concurrent requests tried, none failed"]);
    assert_has(&report, gaps);
    assert!(report.matches("untested-races").count() == gaps.len() && !report.contains("unfinished-list"), "{report}");
    report
}

#[test]
#[ignore = "nightly"]
fn each_race_is_found_and_its_fix_passes() {
    let application = Application::new("classic");
    for (routes, signature, text) in RACES {
        assert_has(&application.hunt(routes, seed(), 1)["found"][0].to_string(), &[signature, text]);
    }
    file(&application.0.0, "fixed", "");
    // The last doctor stays in any order.
    let gap = "`POST /leave-night` twice at once, because no compared table changes";
    let report = assert_passes(&application, &RACES.map(|(routes, ..)| routes).concat(), &[gap]);
    assert!(!report.contains("queued-requests") && !report.contains("unpaired-requests"), "{report}");
}

#[test]
#[ignore = "nightly"]
fn locks_retries_tokens_and_background_writers_are_no_races() {
    let application = Application::new("correct");
    assert_has(
        &assert_passes(&application, &["mutex", "optimistic", "tokens", "retried"], &[]),
        &["1 to review", "seeded, token)"],
    );
    file(&application.0.0, "worker", "");
    assert_has(&assert_passes(&application, &["enqueue"], &[]), &["tables that change while idle"]);
}

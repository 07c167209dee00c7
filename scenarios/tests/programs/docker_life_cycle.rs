//! The life cycle of containers, compared with the recorded behaviour of Docker Engine 20.10.

use std::fs;

use super::containers::App;
use super::project::assert_has;
use super::steps::{Services, fault};
use crate::common::file;

const IDLE: &str = "sleep 999";

/// Returns how often a log has a line.
fn count(log: &str, line: &str) -> usize {
    log.split('|').filter(|known| *known == line).count()
}

#[test]
fn the_image_of_a_dependency_fills_a_shared_volume() {
    let services = Services::new("fill");
    for name in ["proxy", "web"] {
        fs::create_dir_all(services.0.join(name).join("www")).expect("a directory");
        fs::copy(services.0.join("root/steps"), services.0.join(name).join("steps")).expect("a copy");
        file(&services.0, &format!("{name}/www/of-{name}"), "");
    }
    let compose = "
volumes: {static: }
services:
  proxy: {image: ./proxy, command: /steps list /www sleep 999, volumes: ['static:/www:ro'], depends_on: [between]}
  between: {image: ./root, command: /steps sleep 999, depends_on: [web]}
  web: {image: ./web, command: /steps sleep 999, volumes: ['static:/www']}";
    file(&services.write(&[], "").0, "compose.yaml", compose);
    assert_eq!(services.log("proxy"), "/www has of-web.");
}

#[test]
fn a_new_volume_keeps_hard_links() {
    let app = App::new("volume-links");
    app.shell("ln root/app/of-image root/app/twin");
    let script =
        "test -e /app/old || echo old >/app/of-image; echo >/app/old; sync; echo twin $(cat /app/twin).; sleep 99";
    let lines = format!("groups.a.image = './root'\n{}", fault("crash", "a", "1s"));
    let log = app.write(&[(script, "volumes: [/app]")], &lines).log();
    assert_eq!(count(&log, "twin old."), 2, "{log}");
}

#[test]
fn init_passes_signals_to_the_program() {
    let app = App::new("init-signals");
    let reloads =
        "trap 'echo reload' HUP; (kill -KILL 1; kill -STOP 1; kill -HUP 1); kill -HUP 1; sleep 1; echo end; sleep 99";
    app.write(&[(reloads, "init: true")], "").logs("reload|reload|end");

    let stops = "echo up; test -e /old || (echo >/old; sleep 1; kill 1) & exec sleep 99";
    let service = [(stops, "init: true, restart: always")];
    assert_eq!(count(&app.write(&service, "").log(), "up"), 2);
}

#[test]
fn a_start_up_that_needs_chroot_names_it() {
    let services = Services::new("chroot");
    let needs = [("proxy", "chroot /srv sleep 999", "")];
    for command in ["run s.toml", "inspect --boot s.toml"] {
        assert_has(&services.write(&needs, "").expect(command, 3), &["`steps` needs `chroot`, which Docker allows"]);
    }
    // Docker refuses it too.
    services.write(&[("proxy", "chroot /srv sleep 999", "user: '1000'")], "").expect("run s.toml", 1);
}

#[test]
fn delay_and_window_of_a_restart_policy_are_ignored() {
    let services = Services::new("delay");
    let policy = "deploy: {restart_policy: {condition: on-failure, delay: 10s, max_attempts: 3, window: 60s}}";
    let keys = format!("depends_on: [queue], {policy}");
    let both = [("queue", IDLE, ""), ("worker", "resolve queue sleep 999", &*keys)];
    let outage = fault("kill", "queue", "12s") + &fault("kill", "worker", "1s");
    let report = services.write(&both, &outage).expect("run s.toml", 1);
    assert_has(&report, &["after 3 restarts", "`delay` of `restart_policy` is ignored", "`window` of"]);
    let lines = "groups.worker.restart-delay = '10s'\n";
    services.write(&both, &format!("{lines}{outage}")).expect("run s.toml", 0);
}

#[test]
fn an_older_case_keeps_what_its_compose_file_implied() {
    let services = Services::new("older-case");
    let worker = [(
        "worker",
        "sleep 12 exit 1",
        "deploy: {restart_policy: {condition: on-failure, delay: 3s, max_attempts: 1}}",
    )];
    // Version 6 implied these settings, so they are in the case and in the hashes of its origin.
    services.write(&worker, "heal = false\ngroups.worker.restart-delay = '3s'\n[clock]\noffset = ['-50ms', '+50ms']");
    services.expect("regress add s.toml --seed=0 --runs=0 --name=old --set=duration=40s", 0);
    let case = fs::read_to_string(services.0.join("scenarios/regressions/old.toml")).expect("a case");
    file(&services.0, "scenarios/regressions/old.toml", &case.replace("execution-model = 7", "execution-model = 6"));
    services.write(&worker, "heal = false");
    for _ in 0..2 {
        let report = services.expect("regress run", 0);
        assert!(report.contains("exactly") && !report.contains("restart-delay"), "{report}");
        services.expect("regress refresh --runs=0", 0);
    }
}

#[test]
fn a_stop_resets_the_count_of_restarts() {
    let app = App::new("restart-count");
    let script = "echo up; test -e /failed && rm /failed && exec sleep 99; echo >/failed; exit 1";
    let service = [(script, "restart: 'on-failure:1'")];
    let kill = fault("kill", "a", "1s");
    assert_eq!(count(&app.write(&service, &kill).log(), "up"), 4);
}

#[test]
fn a_restart_policy_runs_no_hooks() {
    let services = Services::new("hooks");
    let hooks = |steps, restart: &str, lines: &str| {
        let keys = format!("init: true, restart: '{restart}', post_start: [{{command: /steps say hook}}]");
        count(&services.write(&[("cache", steps, &keys)], lines).log("cache"), "[post-start] hook")
    };
    let exits_once = "once /old sleep 999";
    assert_eq!(hooks(exits_once, "always", ""), 1);
    // Compose itself starts a container that has no policy, or that it has stopped or replaced.
    for (kind, restart, expected) in [
        ("kill", "always", 1),
        ("crash", "always", 1),
        ("kill", "no", 2),
        ("terminate", "always", 2),
        ("change-address", "always", 2),
    ] {
        assert_eq!(hooks(IDLE, restart, &fault(kind, "cache", "1s")), expected, "{kind} {restart}");
    }
}

/// The Compose manual, "Using profiles with Compose": a service that is named starts with its
/// dependencies, but without the other services of its profiles.
#[test]
fn naming_the_test_service_selects_it() {
    let services = Services::new("profile");
    for keys in ["profiles: [test], depends_on: [db]", "scale: 0"] {
        let all = [
            ("web", "serve 0.0.0.0", ""),
            ("tests", "exit 9", keys),
            ("db", IDLE, "profiles: [test]"),
            ("other", "exit 9", "profiles: [test]"),
        ];
        let needed = if keys.contains("db") { "db" } else { "web" };
        // The suite passes, but has no request for a fault to hit.
        let command = format!("test --service=tests --runs=1 -- /steps resolve {needed} connect web");
        assert_has(&services.write(&all, "").expect(&command, 4), &["nothing tested in 1 run"]);
    }
}

//! The default checks of Compose applications: quiet on correct ones, and useful without any test.

use std::ops::Range;
use std::process::Command;

use serde_json::{Value, json};

use super::exit_codes::NOTHING_FOUND;
use super::project::{Project, assert_has, machines_with};
use crate::common::file;

const IMAGE: &str = r"
mkdir -p images/app/bin images/app/state
cp web /bin/sh /bin/sleep /bin/mkdir /bin/sync images/app/bin
cp --parents -L $(ldd images/app/bin/* | grep -o '/[^ ]*\.so[^ ]*' | sort -u) images/app
cp -r images/app images/db";

const SCENARIO: &str = "protocol = 'program'\nseeds = '0..1'\n[program]\ncompose = 'compose.yaml'\n";
const KILL: &str = "[[fault]]\nkill = { node = 'db', at = '2s', for = '2s' }\n";
const POWER_LOSS: &str = "[[fault]]\ncrash = { node = 'all', at = '2s', for = '1s', disk = 'lose-unsynced' }\n";

const DB: Service<'static> = ("db", "exec web db", "");
const HEALTH: &str = "healthcheck: {test: web query, interval: 5s}";
const STARTED: &str = "depends_on: [db]";
const HEALTHY: &str = "depends_on: {db: {condition: service_healthy}}";
const WEB: &str = "depends_on: [db], ports: ['8080:80']";

/// A name, a script and further keys.
type Service<'a> = (&'a str, &'a str, &'a str);

struct Application(Project);

impl Application {
    fn new(name: &str) -> Application {
        let project = Project::new("web", name);
        assert!(Command::new("sh").args(["-ec", IMAGE]).current_dir(&project.0).status().expect("sh").success());
        Application(project)
    }

    fn with(&self, services: &[Service<'_>]) -> &Application {
        let mut text = "services:\n".to_owned();
        for (name, script, keys) in services {
            let image = if *name == "db" { "db" } else { "app" };
            text += &format!("  {name}: {{image: {image}, command: {}, {keys}}}\n", json!(["sh", "-ec", script]));
        }
        file(&self.0.0, "compose.yaml", &text);
        self
    }

    /// Runs the Compose file with further lines of a scenario.
    #[track_caller]
    fn run(&self, lines: &str, code: i32, parts: &[&str]) -> &Application {
        assert_has(&self.0.run(&format!("{SCENARIO}{lines}"), code), parts);
        self
    }

    /// Hunts the bare Compose file. `parts` may also be in the replay of the first case.
    #[track_caller]
    fn hunt(&self, code: i32, parts: &[&str]) -> String {
        self.hunt_seeds(0..6, code, parts)
    }

    /// Hunts only these seeds, because a failing run can last for minutes of simulated time.
    #[track_caller]
    fn hunt_seeds(&self, seeds: Range<usize>, code: i32, parts: &[&str]) -> String {
        let (from, runs) = (format!("--from={}", seeds.start), format!("--runs={}", seeds.len()));
        let mut report = self.0.expect(&["hunt", "compose.yaml", &from, &runs], code);
        if code == 1 {
            let case = report.split_whitespace().skip_while(|word| *word != "replay").nth(1).expect("a case");
            report += &self.0.expect(&["replay", case], 1);
        }
        assert_has(&report, parts);
        report
    }

    fn machines_with(&self, lines: &str, effect: &str) -> String {
        machines_with(&self.0.trace(&format!("{SCENARIO}{lines}")), effect)
    }
}

/// Like the official PostgreSQL image, this does not sync the last step of its first start.
const FIRST_START: &str =
    "[ -e version ] || { echo 1 >version; sync; echo 1 >rules; }; [ -s rules ]; echo up; sleep 999";

#[test]
fn the_first_start_of_a_service_is_durable() {
    let app = Application::new("first-start");
    app.with(&[("db", &format!("cd /state; {}", FIRST_START.replace("sleep 999", "web db")), HEALTH)])
        .hunt(NOTHING_FOUND, &[]);
    app.run(POWER_LOSS, 0, &[]);
    app.run(&format!("sync-startup = false\n{POWER_LOSS}"), 1, &["this includes writes of the start-up"]);
}

#[test]
fn few_generated_runs_of_other_programs_lose_their_first_start() {
    let project = Project::new("web", "first-start-of-node");
    let program =
        format!("[program]\ncommand = \"sh -ec 'cd /data; {FIRST_START}'\"\nstart = 'ready'\nlog.ready = 'up'");
    let scenario = format!("protocol = 'program'\nnodes = 1\nduration = '6s'\nseeds = '1..2'\n{program}\n{POWER_LOSS}");
    assert_has(&project.run(&scenario, 1), &["this includes writes of the start-up"]);
    project.expect(&["run", "s.toml", "--strategy=pct", "--seeds=1..4"], 0);
    project.expect(&["run", "s.toml", "--strategy=pct", "--seeds=4..5"], 1);
}

#[test]
fn a_restart_waits_for_dependencies_unless_docker_applies_a_policy() {
    let app = Application::new("order");
    let db = ("db", "sleep 1; exec web db", HEALTH);
    app.with(&[db, ("user", "web query; echo up; exec sleep 999", HEALTHY)]).hunt(NOTHING_FOUND, &[]);
    assert_eq!(app.machines_with(POWER_LOSS, "log: up"), "user user");
    assert_eq!(app.machines_with(POWER_LOSS, "log: the query failed"), "");
    let always = format!("groups.user.restart = 'always'\n{POWER_LOSS}");
    assert!(app.machines_with(&always, "log: the query failed").starts_with("user"));

    let broken = ("db", "mkdir /state/lock || sleep 999; exec web db", HEALTH);
    let bounded = format!("{POWER_LOSS}[heal]\nat = '10s'\nwithin = '20s'");
    app.with(&[broken, ("user", "exec sleep 999", HEALTHY)]).run(&bounded, 1, &["db has not become ready"]);
}

#[test]
fn an_exit_during_an_outage_is_advice_and_the_checks_continue() {
    let app = Application::new("advice");
    let report = app.with(&[DB, ("user", "exec web poll exit", STARTED)]).hunt(NOTHING_FOUND, &[]);
    assert_eq!(report.matches("user exits while a dependency is down").count(), 1, "{report}");
    app.run(&format!("groups.user.restart = 'no'\n{KILL}"), 1, &["user exited with code 1"]);
    app.with(&[DB, ("user", "mkdir /state/lock; exec web poll exit", STARTED)]).run(KILL, 1, &["File exists"]);
    // The database has answered again, so its outage does not explain this exit.
    let checker = "! web poll exit; until web query; do sleep 0.3; done; exit 7";
    app.with(&[DB, ("user", checker, STARTED)]).run(KILL, 1, &["user exited with code 7"]);
}

#[test]
fn faults_wait_for_jobs_ports_and_clients_that_start_too_early() {
    let app = Application::new("settling");
    let boot = || app.0.expect(&["inspect", "--boot", "compose.yaml"], 0);
    app.with(&[DB, ("init", "sleep 5; web query", STARTED)])
        .hunt(NOTHING_FOUND, &["jobs that end before the faults: init"]);
    assert_has(&boot(), &["started in 5."]);
    app.with(&[("db", "sleep 3; exec web db", "ports: [5000]")]);
    assert_has(&boot(), &["started in 3."]);
    app.run("test = { service = 'db', during = 'web query' }", 0, &["tcp://db:5000"]);
    app.with(&[("db", "sleep 0.2; exec web db", ""), ("user", "web query; exec sleep 999", STARTED)]);
    app.hunt(NOTHING_FOUND, &["user exits if it starts before a dependency is ready"]);

    let tests = "for i in 1 2 3 4 5 6 7 8 9; do web query || exit 7; sleep 1; done";
    app.with(&[DB, ("tests", tests, "depends_on: [db], restart: 'no'")]).hunt_seeds(
        5..6,
        1,
        &["tests exited with code 7"],
    );
}

#[test]
fn a_failure_without_faults_is_a_problem_of_the_set_up() {
    let app = Application::new("set-up");
    app.with(&[("api", "sleep 0.1; echo bad configuration; exit 1", "")]);
    app.hunt(3, &["set-up a run without faults fails", "bad configuration", "no verdict in 1 run"]);
    app.0.expect(&["inspect", "--boot", "compose.yaml"], 1);
    app.with(&[("api", "sleep 9; exit 1", "")]).hunt(1, &["a bug that needs no fault"]);
}

#[test]
#[ignore = "nightly"]
fn slow_and_unhealthy_services_leave_a_verdict() {
    let app = Application::new("health");
    app.with(&[("db", "sleep 250; exec web db", "healthcheck: {test: web query, start_period: 5m}")]).run(KILL, 0, &[]);
    for test in ["curl localhost", "[CMD, curl, localhost]"] {
        app.with(&[DB, ("ui", "exec sleep 999", &format!("healthcheck: {{test: {test}}}"))]);
        app.run(KILL, 0, &["health checks that fail even without faults: ui"]);
    }
    let unhealthy = ("db", "exec sleep 999", HEALTH);
    app.with(&[unhealthy]).run("", 3, &["did not become healthy"]);
    app.with(&[unhealthy, ("user", "exec sleep 999", HEALTHY)]).run("", 3, &["user depends on this service"]);
}

#[test]
fn the_default_bound_outlasts_the_timeouts_of_servers() {
    let app = Application::new("bound");
    app.with(&[("db", "mkdir /state/lease || sleep 140; exec web db", "ports: [5000]")]).run(KILL, 0, &[]);
    app.run(&format!("{KILL}[heal]\nat = '10s'\nwithin = '20s'"), 1, &["port 5000 works without faults", "refused"]);
}

#[test]
fn a_published_port_must_respond_after_the_heal() {
    let app = Application::new("probes");
    app.with(&[DB, ("web", "exec web http reconnect", WEB)]).hunt(NOTHING_FOUND, &["http://web:80/"]);
    app.run(&KILL.replace("for = '2s'", "permanent = true"), 0, &[]);
    app.run("discovery.probes = 'web:http'", 2, &["expected `NODE:PORT` or `NODE:PORT/PATH`"]);
    app.with(&[DB, ("web", "exec web http ignore", WEB)]).hunt_seeds(
        3..4,
        1,
        &["`GET /` on port 80", "HTTP status 503"],
    );
    app.with(&[DB, ("web", "STATUS=404 exec web http ignore", WEB)]).run(KILL, 1, &["HTTP status 404"]);
    app.with(&[DB, ("web", "STANDBY=1 STATUS=401 exec web http reconnect", WEB)]).run(KILL, 0, &["web:80/ 4xx"]);
}

#[test]
fn probes_do_not_disturb_other_protocols_or_blame_a_standby() {
    let app = Application::new("protocols");
    let ports = "ports: ['127.0.0.1:1-2:5000-5001', '53/udp', {target: 9, published: 10}]";
    app.with(&[("db", "FRAGILE=1 exec web db", ports), ("idle", "exec sleep 999", "")]);
    app.run(KILL, 0, &["tcp://db:5000", "listen steadily: db:9, db:5001;", "checked only for exits: idle;"]);
    assert_eq!(app.machines_with(KILL, "log: accepted"), "");
    let json = app.0.command(&["run", "s.toml", "--format=json"]).stdout;
    let scenario = &serde_json::from_str::<Value>(&json).expect("JSON")["scenarios"][0];
    assert_eq!(scenario["remarks"][0]["kind"], "probed-ports");

    app.with(&[DB, ("one", "exec web http reconnect", WEB), ("two", "STANDBY=1 exec web http reconnect", WEB)]);
    app.run(KILL, 0, &["tcp://one:80, tcp://two:80"]);
}

/// The responses of `db` are in no known protocol, so only their absence is a violation.
const UNDECODED_POLL: &str = "an error would count as a recovery: worker to db";

#[test]
fn a_worker_must_resume_polling() {
    let app = Application::new("polling");
    app.with(&[DB, ("worker", "exec web poll reconnect", STARTED)]).hunt(NOTHING_FOUND, &[UNDECODED_POLL]);
    app.with(&[DB, ("worker", "exec web poll ignore", STARTED)]).hunt_seeds(3..4, 1, &["no more responses from db"]);
    // The response to its last request arrives after the heal.
    let partition = "[[fault]]\nisolate = { node = 'db', at = '2s' }";
    app.with(&[DB, ("worker", "exec web poll hang", STARTED)]).run(partition, 1, &["no more responses from db"]);
}

#[test]
fn a_long_poll_may_last_longer_after_the_servers_clock_is_set_back() {
    let app = Application::new("long-poll");
    let db = ("db", "LONG_POLL=1 exec web db", "");
    let step = |node: &str| format!("[[fault]]\nclock-jump = {{ node = '{node}', by = '-1h', every = '1s' }}\n");
    app.with(&[db, ("worker", "LONG_POLL=1 exec web poll reconnect", STARTED)]);
    app.run(&step("db"), 0, &[UNDECODED_POLL]);
    // The client's own clock is no excuse.
    app.with(&[db, ("worker", "LONG_POLL=1 exec web poll ignore", STARTED)]);
    app.run(&(step("worker") + KILL), 1, &["no more responses from db"]);
}

#[test]
fn exits_with_code_0_are_a_restart_loop_unless_they_are_normal() {
    let app = Application::new("clean-loop");
    app.with(&[("db", "mkdir /state/lock || exit 0; exec web db", "restart: always")]);
    app.run(KILL, 1, &["db exited with code 0"]);
    app.with(&[("db", "sleep 3", "restart: always")]).run(KILL, 0, &[]);
}

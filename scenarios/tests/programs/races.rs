//! Concurrent requests to the application in `races.py`, on a real PostgreSQL.

use std::fs;

use serde_json::Value;

use super::project::{Project, assert_has, case_of};
use crate::common::{file, folder};

/// Returns the directory of the host's PostgreSQL.
fn binaries() -> String {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let directories = versions.map(|version| version.path().join("bin")).filter(|bin| bin.join("initdb").exists());
    directories.max().expect("these tests need the package `postgresql`").display().to_string()
}

pub(crate) struct Application(pub(crate) Project);

impl Application {
    /// Runs `initdb` once, because it would take most of the time of each start-up.
    pub(crate) fn new(name: &str) -> Application {
        let project = Project(folder(&format!("programs-races-{name}")));
        file(&project.0, "races.py", include_str!("races.py"));
        let script = format!(
            "cd /data; {}/initdb -U app -A trust --no-locale --no-sync --wal-segsize 1 pg
            echo host all all all trust >>pg/pg_hba.conf; rm -r pg/base/1; tar cf pg.tar pg; rm -r pg",
            binaries()
        );
        file(&project.0, "init.sh", &script);
        let scenario = "protocol = 'program'\nnodes = 1\nduration = '9s'\nprogram = { command = 'sleep 99', setup = 'sh init.sh' }";
        project.expect(&["inspect", &file(&project.0, "init.toml", scenario), "--seed=0", "--export=init"], 0);
        fs::rename(project.0.join("init/n1/pg.tar"), project.0.join("pg.tar")).expect("the export has the cluster");
        Application(project)
    }

    /// Writes `s.toml`, whose suite calls these routes. `keys` go into `[program.test]`.
    pub(crate) fn call(&self, routes: &[&str], keys: &str) -> &Project {
        let (bin, urls) = (binaries(), String::from_iter(routes.iter().map(|route| format!(" api:8000/{route}"))));
        let scenario = format!(
            "protocol = 'program'\nduration = '3s'\nswarm.without = ['patterns', 'requests']
[program.groups.db]\nrole = 'service'\nsetup = 'tar xmf pg.tar -C /data'\nlog.ready = 'ready to accept'
command = '{bin}/postgres -D /data/pg -k /tmp -h * -c shared_buffers=2MB -c autovacuum=off'
[program.groups.api]\nrole = 'service'\ncommand = '/usr/bin/python3 -SB races.py'\nlog.ready = '^ready'
depends-on.db = 'healthy'\n[program.test]\nsuite = 'curl -sSX POST{urls}'\n{keys}\n"
        );
        file(&self.0.0, "s.toml", &scenario);
        &self.0
    }

    /// Hunts from a seed until all races are tried, or one has failed.
    pub(crate) fn hunt(&self, routes: &[&str], seed: u64, code: i32) -> Value {
        self.call(routes, "")
            .json(&format!("hunt s.toml --from={seed} --runs=99 --fail-fast -j1 --out=out-{}-{code}", routes[0]), code)
    }
}

#[test]
#[ignore = "nightly"]
fn a_lost_update_is_found_explained_and_fixed() {
    let application = Application::new("fix");
    let (hunted, project) = (application.hunt(&["pay"], 0, 1), &application.0);
    let case = case_of(&hunted["found"][0]);
    let summary = "`POST /pay` twice at once: wallets.balance is 7; one after the other, it is 4";
    let details = [
        "+1 wallets: balance = 7",
        "| UPDATE wallets SET",
        "masked, because they vary: wallets.at",
        "concurrent request",
        "pair has ended). The check fails here",
    ];
    assert_has(
        &project.expect(&["replay", case], 1),
        &[&[summary, "exactly as recorded: race/state"][..], &details].concat(),
    );

    let private = project.expect(&["replay", case, "--no-payloads"], 1);
    assert!(private.contains("balance = (omitted)") && !private.contains("wallets SET"), "{private}");

    project.expect(&["regress", "add", case, "--name=pay"], 0);
    // A build that no longer writes has no race, but no fix either.
    file(&project.0, "races.py", &include_str!("races.py").replace("pay(db, lock())", "404"));
    assert!(!project.command(&["regress", "run"]).stdout.contains(" fixed"));
    file(&project.0, "races.py", include_str!("races.py"));
    file(&project.0, "fixed", "");
    assert_has(&project.expect(&["regress", "run"], 1), &[" fixed"]);
}

#[test]
#[ignore = "nightly"]
fn a_held_statement_is_named_and_the_ignore_list_applies() {
    let application = Application::new("keys");
    let race = "race = { first = 'POST /pay', second = 'POST /pay', hold = 'UPDATE wallets' }";
    let replay = |keys: &str, code| application.call(&["pay"], keys).expect(&["replay", "s.toml", "--seed=0"], code);
    assert_has(&replay(race, 1), &["the second ran before the first one's `UPDATE wallets`", "(held) UPDATE wallets"]);
    assert_has(&replay(&race.replace("hold = 'UPDATE wallets'", "hold-nth = 2"), 2), &["`hold-nth` needs `hold`"]);

    let project = application.call(&["pay", "register"], "ignore-races = ['wallets.balance', '/register', 'walets']");
    let report = project.expect(&["hunt", "s.toml", "--from=0", "--runs=99", "-j1"], 0);
    let ignored = "races in the entries of `ignore-races`; these are /register, wallets.balance";
    assert_has(
        &report,
        &["1 of 1 pair of concurrent requests tried, none failed", ignored, "`walets` in `ignore-races` matches no"],
    );
}

#[test]
#[ignore = "nightly"]
fn a_hold_outlasts_a_slow_request_and_a_refusal_may_be_counted() {
    let application = Application::new("holds");
    let run = |routes: &[&str], hold: &str, code| {
        let (first, second) = (routes[0], routes[routes.len() - 1]);
        let race = format!("race = {{ first = 'POST /{first}', second = 'POST /{second}', {hold} }}");
        application.call(routes, &race).expect(&["run", "s.toml", "--seed=0"], code)
    };
    assert_has(&run(&["pay", "slow"], "hold = 'UPDATE wallets'", 1), &["is 7; one after the other, it is 107"]);
    file(&application.0.0, "restricted", "");
    let remarks = [
        "the refused request has written to wallets",
        "grant it `SELECT` on beats, comments",
        "1 of 1 properties evaluated",
    ];
    assert_has(&run(&["counted"], "hold = 'UPDATE wallets', hold-nth = 2", 0), &remarks);
}

#[test]
#[ignore = "nightly"]
fn a_hunt_says_why_it_cannot_read_the_tables() {
    let application = Application::new("denied");
    let project = application.call(&["pay"], "");
    let scenario = fs::read_to_string(project.0.join("s.toml")).expect("the scenario");
    file(&project.0, "s.toml", &scenario.replace("-h *", "-h {ip}"));
    let report = project.expect(&["hunt", "s.toml", "--from=0", "--runs=99", "-j1"], 4);
    assert_has(&report, &["the tables of db cannot be read: `psql` exited with code 2", "1 undecided"]);
}

#[test]
fn a_stated_race_without_its_requests_is_no_pass() {
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '3s'\n[program]\ncommand = 'sleep 99'
test = { suite = 'true', race = { first = 'POST /pay', second = 'POST /pay' } }";
    let project = Project(folder("programs-races-unsent"));
    let report = project.expect(&["run", &file(&project.0, "s.toml", scenario), "--seed=0"], 4);
    assert_has(&report, &["the suite does not send these requests"]);
}

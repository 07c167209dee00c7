//! Concurrent requests to the application in `races.py`, on a real PostgreSQL.

use std::fs;

use serde_json::Value;

use super::project::{Project, assert_has, case_of};
use crate::common::{file, folder};

const HUNT: &str = "hunt s.toml --from=0 --runs=99 -j1";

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

    /// Writes `s.toml`, whose suite calls these routes. `+NAME` is a mutation in GraphQL. `keys`
    /// go into `[program.test]`.
    pub(crate) fn call(&self, routes: &[&str], keys: &str) -> &Project {
        let request = |route: &&str| match route.strip_prefix('+') {
            Some(name) => format!(r#"-sS api:8000/graphql -d '{{"query": "mutation {{ {name} }}"}}'"#),
            None => format!("-sSX POST api:8000/{route}"),
        };
        let (bin, requests) = (binaries(), Vec::from_iter(routes.iter().map(request)));
        file(&self.0.0, "requests.sh", &format!("exec curl {}", requests.join(" --next ")));
        let scenario = format!(
            "protocol = 'program'\nduration = '3s'\nswarm.without = ['patterns', 'requests']
[program.groups.db]\nrole = 'service'\nsetup = 'tar xmf pg.tar -C /data'\nlog.ready = 'ready to accept'
command = '{bin}/postgres -D /data/pg -k /tmp -h * -c shared_buffers=2MB -c autovacuum=off'
[program.groups.api]\nrole = 'service'\ncommand = '/usr/bin/python3 -SB races.py'\nlog.ready = '^ready'
depends-on.db = 'healthy'\n[program.test]\nsuite = 'sh requests.sh'\n{keys}\n"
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
    let summary = "`POST /pay` twice at once: both succeed, but one change is lost: wallets.balance is 7; one after the other, it is 4";
    let details = [
        "+1 wallets: balance = 7",
        "first │ [stale read] SELECT balance FROM wallets WHERE id = 1 │ → SELECT 1: balance = 10",
        "second │ [conflicting write] UPDATE wallets SET",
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
    file(&project.0, "races.py", &include_str!("races.py").replace("pay(db, lock())", "with_mutex(db)"));
    assert_eq!(project.json("regress run", 1)["cases"][0]["result"], "fixed");
    assert_has(&project.expect(&["regress", "run"], 1), &["check that its lock covers both"]);
    file(&project.0, "races.py", include_str!("races.py"));
    file(&project.0, "fixed", "");
    assert_has(&project.expect(&["regress", "run"], 1), &[" fixed"]);
}

#[test]
#[ignore = "nightly"]
fn a_lock_around_single_statements_is_no_fix() {
    let application = Application::new("short-locks");
    let (hunted, project) = (application.hunt(&["pay"], 0, 1), &application.0);
    project.expect(&["regress", "add", case_of(&hunted["found"][0]), "--name=pay"], 0);
    for attempt in ["with_pool(db)", "with_short_locks(db)"] {
        file(&project.0, "races.py", &include_str!("races.py").replace("pay(db, lock())", attempt));
        assert_eq!(project.json("regress run", 0)["cases"][0]["result"], "still-fails", "{attempt}");
    }
}

#[test]
#[ignore = "nightly"]
fn a_race_behind_a_pool_of_one_connection_is_found() {
    let application = Application::new("pool");
    let hunted = application.hunt(&["pooled"], 0, 1);
    let story = [
        "wallets.balance is 7; one after the other, it is 4",
        "the second waited in the application during the first one's `SELECT`",
        "statements of each connection",
        "exactly as recorded: race/state",
    ];
    assert_has(&application.0.expect(&["replay", case_of(&hunted["found"][0])], 1), &story);
}

#[test]
#[ignore = "nightly"]
fn a_held_statement_is_named_and_the_ignore_list_applies() {
    let application = Application::new("keys");
    let race = "race = { first = 'POST /pay', second = 'POST /pay', hold = 'UPDATE wallets' }";
    let replay = |keys: &str, code| application.call(&["pay"], keys).expect(&["replay", "s.toml", "--seed=0"], code);
    assert_has(
        &replay(race, 1),
        &["the second ran before the first one's `UPDATE wallets`", "[held, conflicting write] UPDATE wallets"],
    );
    assert_has(&replay(&race.replace("hold = 'UPDATE wallets'", "hold-nth = 2"), 2), &["`hold-nth` needs `hold`"]);

    let project =
        application.call(&["pay", "register"], "ignore-races = ['wallets.balance', '/register', 'walets', 'files']");
    let report = project.json(HUNT, 0).to_string();
    assert!(!report.contains("`files` in"), "a partitioned table is known: {report}");
    let ignored = "these are /register, wallets.balance";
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
    assert_has(
        &run(&["pay", "slow"], "hold = 'UPDATE wallets'", 1),
        &["`POST /slow` succeeds with 200, but its change is lost", "is 7; one after the other, it is 107"],
    );
    let remarks = ["the refused request has written to wallets", "1 of 1 properties evaluated"];
    assert_has(&run(&["counted"], "hold = 'UPDATE wallets', hold-nth = 2", 0), &remarks);
}

#[test]
#[ignore = "nightly"]
fn a_slow_request_is_not_mistaken_for_a_blocked_one() {
    let application = Application::new("slow");
    let project = application
        .call(&["pay", "slow"], "race = { first = 'POST /pay', second = 'POST /slow', hold = 'UPDATE wallets' }");
    let run = |delay: &str, code| {
        file(&project.0, "races.py", &include_str!("races.py").replace("time.sleep(0.6)", delay));
        project.json("run s.toml --seed=0", code).to_string()
    };
    for delay in ["time.sleep(2.5)", "db('SELECT 1 FROM pg_sleep(1)')"] {
        assert_has(&run(delay, 1), &["race/state"]);
    }
    assert_has(&run("time.sleep(12)", 4), &["too slow for a hold"]);
}

#[test]
#[ignore = "nightly"]
fn a_pair_with_a_hold_that_is_too_short_is_neither_tolerated_nor_fixed() {
    let application = Application::new("cut-short");
    let project = application.call(&["pay", "slow"], "");
    // Without a transaction around the slow write, only a hold of the payment exposes the race.
    let set_delay = |seconds: &str| {
        let delay = format!("time.sleep({seconds}); db('COMMIT')");
        file(&project.0, "races.py", &include_str!("races.py").replace("time.sleep(0.6)", &delay));
    };
    set_delay("0.6");
    let hunted = project.json(HUNT, 1);
    let causes = hunted["found"][0]["causes"].as_array().expect("two pairs fail");
    let lost = causes.iter().find(|found| found.to_string().contains("POST /slow")).expect("a finding");
    project.expect(&["regress", "add", case_of(lost), "--name=slow"], 0);

    set_delay("12");
    assert_eq!(project.json("regress run", 3)["cases"][0]["result"], "undecided");
    let report = project.json(&format!("{HUNT} --out=slower"), 1).to_string();
    assert_has(&report, &["too slow for a hold", "1 failed, 2 inconclusive"]);
}

#[test]
#[ignore = "nightly"]
fn a_mutex_whose_timeout_is_shorter_than_the_hold_is_no_race() {
    let application = Application::new("timeout");
    let race = "race = { first = 'POST /impatient', second = 'POST /impatient', hold = 'UPDATE wallets' }";
    let project = application.call(&["impatient"], race);
    for timeout in ["timeout=1", "timeout=0.1"] {
        file(&project.0, "races.py", &include_str!("races.py").replace("timeout=1", timeout));
        assert_has(&project.json("run s.toml --seed=0", 4).to_string(), &["one after the other"]);
    }
}

#[test]
#[ignore = "nightly"]
fn a_deadline_that_forced_handoffs_exceed_is_no_race() {
    let application = Application::new("deadline");
    for hold in ["SELECT", "UPDATE wallets"] {
        let race = format!("race = {{ first = 'POST /deadline', second = 'POST /deadline', hold = '{hold}' }}");
        let report = application.call(&["deadline"], &race).json("run s.toml --seed=0", 4);
        assert_has(&report.to_string(), &["one after the other"]);
    }
}

#[test]
#[ignore = "nightly"]
fn a_hunt_says_why_it_cannot_read_the_tables() {
    let application = Application::new("denied");
    let project = application.call(&["pay"], "");
    let scenario = fs::read_to_string(project.0.join("s.toml")).expect("the scenario");
    file(&project.0, "s.toml", &scenario.replace("-h *", "-h {ip}"));
    let report = project.json(HUNT, 4).to_string();
    assert_has(&report, &["the tables of db cannot be read: `psql` exited with code 2", "1 inconclusive"]);
}

#[test]
#[ignore = "nightly"]
fn hidden_tables_are_read_as_their_owner_or_reported() {
    let application = Application::new("roles");
    let project = application.call(&["pay"], "race = { first = 'POST /pay', second = 'POST /pay', hold = 'COMMIT' }");
    file(&project.0, "restricted", "");
    assert_eq!(project.json("run s.toml --seed=0", 1)["scenarios"][0]["violations"][0]["signature"], "race/state");

    let without_owner =
        include_str!("races.py").replace("SHARED(SCHEMA)", "SHARED(SCHEMA + '; ALTER USER app NOLOGIN')");
    file(&project.0, "races.py", &without_owner);
    assert_has(
        &project.json("run s.toml --seed=0", 4).to_string(),
        &["`SELECT` on admins", "no compared table changes"],
    );
}

#[test]
#[ignore = "nightly"]
fn one_worker_is_no_pass_and_one_connection_hides_no_race() {
    let application = Application::new("queued");
    assert_eq!(application.hunt(&["shared"], 0, 1)["found"][0]["signature"], "race/state");
    file(&application.0.0, "single", "");
    let gaps = [
        "queued-requests",
        "1 not tested",
        "unpaired-requests",
        "`POST /forbidden` (403)",
        "no two requests overlapped",
    ];
    assert_has(&application.hunt(&["pay", "forbidden"], 0, 4).to_string(), &gaps);
}

#[test]
#[ignore = "nightly"]
fn a_server_error_hides_no_lost_data_of_its_pair() {
    let hunted = Application::new("error").call(&["enrol"], "").json(HUNT, 1);
    let found = hunted["found"].as_array().expect("a list");
    assert_eq!(Vec::from_iter(found.iter().map(|one| &one["signature"])), ["race/error", "race/state"]);
}

#[test]
#[ignore = "nightly"]
fn each_operation_has_its_own_case_and_an_error_in_the_body_refuses() {
    let application = Application::new("graphql");
    let hunted = application.call(&["+pay", "+register", "+optimistic"], "").json(HUNT, 1);
    let causes = Vec::from_iter(
        hunted["found"][0]["causes"].as_array().expect("a list").iter().map(|found| found["cause"].clone()),
    );
    assert_eq!(causes, ["`POST /graphql pay` twice at once", "`POST /graphql register` twice at once"]);
    assert_has(&hunted.to_string(), &["race-to-review", "200 and 200 with an error"]);
}

#[test]
#[ignore = "nightly"]
fn an_encrypted_connection_is_named_as_the_obstacle() {
    let application = Application::new("tls");
    let project = application.call(&["pay"], "");
    let setup = "tar xmf pg.tar -C /data; cd /data/pg; echo ssl = on >>postgresql.conf; echo '[req]' >req.conf
        openssl req -config req.conf -x509 -newkey ed25519 -nodes -subj /CN=db -keyout server.key -out server.crt";
    file(&project.0, "tls.sh", setup);
    let scenario = fs::read_to_string(project.0.join("s.toml")).expect("the scenario");
    file(&project.0, "s.toml", &scenario.replace("tar xmf pg.tar -C /data", "sh tls.sh"));
    let upgrade = "5432)); import ssl; self.socket.sendall(struct.pack('!II', 8, 80877103)); self.socket.recv(1); \
        self.socket = ssl.SSLContext().wrap_socket(self.socket)";
    // As in a pool, the only connection precedes the suite.
    let pooled = include_str!("races.py").replace("db = Database(\"clerk\"", "db = SHARED or (\"clerk\"");
    file(&project.0, "races.py", &pooled.replace("5432))", upgrade));
    assert_has(&project.json(HUNT, 4).to_string(), &["untested-races", "sslmode=disable"]);
}

#[test]
fn a_stated_race_without_its_requests_is_no_pass() {
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '3s'\n[program]\ncommand = 'sleep 99'
test = { suite = 'true', race = { first = 'POST /pay', second = 'POST /pay' } }";
    let project = Project(folder("programs-races-unsent"));
    let report = project.expect(&["run", &file(&project.0, "s.toml", scenario), "--seed=0"], 4);
    assert_has(&report, &["the suite does not send these requests"]);
}

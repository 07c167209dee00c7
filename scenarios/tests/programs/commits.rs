//! Regression cases through a project's ordinary commits. Each commit gets a fresh clone.

use std::fs;

use serde_json::Value;

use super::compiler::compile;
use super::project::{Project, assert_has, case_of};
use super::rebuilds::edit;
use super::suite_verdicts::{project, without, write_tests};
use super::suites::hunt;
use crate::common::{file, folder};

const CASE: &str = "scenarios/regressions/case.toml";

/// The committed state of an application with the service `ballots.c` and a suite.
#[derive(Clone, Debug)]
pub(crate) struct Repository {
    name: String,
    /// Numbers the directory of the clone.
    pub(crate) checkout: u64,
    /// Without a tag, the service has `build`, and its image is named after the directory.
    pub(crate) tag: Option<u64>,
    /// The words that `ballots.c` reads.
    pub(crate) code: Vec<&'static str>,
    pub(crate) deduplicates: bool,
    pub(crate) has_second_service: bool,
    pub(crate) port: u64,
    pub(crate) route: String,
    /// The name of each test, and the key that it votes for.
    pub(crate) tests: Vec<(String, u64)>,
    pub(crate) readme: String,
    /// Whether the client reports an error of its own, instead of retrying.
    gives_up: bool,
    case: String,
}

impl Repository {
    /// Returns a repository with the case of a hunt.
    pub(crate) fn new(name: &str, code: &[&'static str], tag: Option<u64>, seed: u64) -> Repository {
        let mut repository = Repository {
            name: name.to_owned(),
            checkout: 0,
            tag,
            code: code.to_vec(),
            deduplicates: false,
            has_second_service: false,
            port: 8080,
            route: "vote".to_owned(),
            tests: vec![("abstains".to_owned(), 2), ("counts".to_owned(), 1)],
            readme: String::new(),
            gives_up: false,
            case: String::new(),
        };
        let clone = repository.check_out();
        let from = format!("--from={seed}");
        let hunted =
            clone.command(&["test", &from, "--runs=40", "--fail-fast", "--format=json", "--", "sh", "tests.sh"]);
        let hunted: Value = serde_json::from_str(&hunted.stdout).expect(&hunted.stderr);
        clone.expect(&["regress", "add", case_of(&hunted["found"][0]), "--name=case"], 0);
        edit(&clone, CASE, "search-seeds = 20", "search-seeds = 2");
        repository.commit_case(clone);
        repository
    }

    fn check_out(&self) -> Project {
        let clone = project(&format!("{}-{}", self.name, self.checkout), &[]);
        // Otherwise an enclosing repository could count as the project.
        fs::create_dir(clone.0.join(".git")).expect("a directory");
        let directory = clone.0.file_name().expect("a name").display();
        let (source, image) = match self.tag {
            Some(tag) => (format!("image: 'ballots:{tag}'"), format!("images/ballots_{tag}")),
            None => ("build: .".to_owned(), format!("images/{directory}-api")),
        };
        fs::create_dir_all(clone.0.join(&image).join("etc")).expect("a directory");
        compile("scenarios/tests/programs/ballots.c", &["-static", "-s"], &clone.0.join(&image).join("ballots"));
        file(&clone.0.join(&image), "version", &self.code.join(" "));

        let Repository { port, route, .. } = self;
        let option = if self.code.contains(&"listen") { "--listen" } else { "--port" };
        let region = if self.code.contains(&"region") { ", REGION: eu" } else { "" };
        let setting = if self.deduplicates { "yes" } else { "no" };
        let common = format!("command: /ballots {option} {port}, environment: {{DEDUPLICATE: '{setting}'{region}}}");
        let second =
            if self.has_second_service { format!("  admin: {{image: ./{image}, {common}}}\n") } else { String::new() };
        let api = format!("  api: {{{source}, {common}, ports: ['{port}:{port}'], volumes: ['./site:/site']}}");
        file(&clone.0, "compose.yaml", &format!("services:\n{second}{api}"));
        fs::create_dir(clone.0.join("site")).expect("a directory");
        file(&clone.0, "site/README.md", &self.readme);

        let test = |(name, key): &(String, u64)| match self.gives_up {
            true => format!("t {name} 'why=$(TRIES=1 post /{route}/{key}) || ! echo VoteFailed'\n"),
            false => format!("t {name} 'post /{route}/{key} && is {key} 1'\n"),
        };
        // Like many runners, it examines files that are no tests.
        let start = format!("export PORT={port}; test -f site/README.md");
        write_tests(&clone, &[&start, &String::from_iter(self.tests.iter().map(test))]);
        if !self.case.is_empty() {
            fs::create_dir_all(clone.0.join("scenarios/regressions")).expect("a directory");
            file(&clone.0, CASE, &self.case);
        }
        clone
    }

    fn commit_case(&mut self, clone: Project) {
        self.case = fs::read_to_string(clone.0.join(CASE)).expect("the case");
        fs::remove_dir_all(clone.0).expect("a directory");
    }

    /// Returns the report of `regress run` on the case.
    pub(crate) fn judge(&mut self) -> Value {
        let clone = self.check_out();
        let output = clone.command(&["regress", "run", "--format=json", "--jobs=1"]);
        let report: Value = serde_json::from_str(&output.stdout).expect(&output.stderr);
        self.commit_case(clone);
        report["cases"][0].clone()
    }

    pub(crate) fn refresh(&mut self, options: &str) {
        let clone = self.check_out();
        clone.expect(&Vec::from_iter(["regress", "refresh"].into_iter().chain(options.split(' '))), 0);
        self.commit_case(clone);
    }

    /// Commits a change, and returns the report.
    #[track_caller]
    fn expect(&mut self, result: &str, change: fn(&mut Repository)) -> String {
        change(self);
        let report = self.judge();
        assert_eq!(report["result"], result, "{report:#}");
        report.to_string()
    }
}

#[test]
fn a_case_tests_the_present_compose_file() {
    let mut repository = Repository::new("settings", &[], Some(1), 0);
    repository.expect("fixed", |it| it.deduplicates = true);
    repository.refresh("--accept=fixed");
    let report = repository.expect("holds", |it| (it.readme, it.checkout) = ("Votes.".to_owned(), 1));
    assert!(report.contains("\"exact\":true") && !report.contains("variation"), "{report}");
    repository.expect("holds", |it| {
        (it.tag, it.port, it.code, it.has_second_service) = (None, 9000, vec!["region", "listen"], true);
    });
    repository.expect("fails-again", |it| it.deduplicates = false);
    repository.check_out().expect(&["replay", CASE], 1);
}

#[test]
#[ignore = "nightly"]
fn a_failed_test_and_a_crash_find_their_request() {
    for code in ["counts", "aborts"] {
        let mut repository = Repository::new(code, &[code], Some(1), 0);
        repository.expect("still-fails", |it| it.tests.insert(1, ("passes".to_owned(), 3)));
        repository.clone().expect("still-fails", |it| it.route.push('s'));
        // The remaining tests send the same kind of request, but cannot show the bug.
        assert_has(&repository.clone().expect("undecided", |it| it.tests.truncate(2)), &["the test `counts` is gone"]);
        repository.expect("still-fails", |it| it.tests[2].0 = "tallies".to_owned());
        assert_has(&repository.expect("undecided", |it| it.code.push("fixed")), &["refresh --test=tallies"]);
        repository.check_out().expect(&["regress", "refresh", "--accept=fixed", "--test=talies"], 3);
        repository.check_out().expect(&["regress", "refresh", "--accept=fixed", "--test=tallies"], 0);
    }
}

#[test]
#[ignore = "nightly"]
fn an_accepted_doubt_lasts_and_keeps_the_measurement() {
    let mut repository = Repository::new("waiver", &[], Some(1), 0);
    repository.expect("undecided", |it| it.gives_up = true);
    repository.refresh("--accept=diverged");
    assert_has(&repository.case, &["sites 6 of 6"]);
    repository.expect("holds", |it| it.tests.reverse());
    repository.clone().expect("undecided", |it| _ = it.tests.remove(0));
    repository.expect("fails-again", |it| it.gives_up = false);
}

#[test]
#[ignore = "nightly"]
fn an_older_case_or_a_moved_suite_gets_another_scenario() {
    let mut repository = Repository::new("older", &[], Some(1), 0);
    let (start, rest) = repository.case.split_once("scenario-settings = [").expect("the key");
    repository.case = format!("{start}{}", rest.split_once("]\n").expect("its end").1);
    repository.deduplicates = true;
    let clone = repository.check_out();
    assert_has(&clone.expect(&["regress", "run"], 0), &["stored settings of 1 case (saved by an earlier release)"]);
    fs::rename(clone.0.join("tests.sh"), clone.0.join("all.sh")).expect("a file");
    assert_has(&clone.expect(&["regress", "run"], 3), &["--print-scenario"]);
    assert_has(&clone.expect(&["regress", "refresh", "--scenario=compose.yaml"], 2), &["needs a test suite"]);
    file(&clone.0, "suite.toml", &clone.command(&["test", "--print-scenario", "--", "sh", "all.sh"]).stdout);
    let refused = clone.expect(&["regress", "refresh", "--scenario=suite.toml"], 1);
    assert_has(&refused, &["refresh --accept fixed --scenario=suite.toml"]);
    clone.expect(&["regress", "refresh", "--scenario=suite.toml", "--accept=fixed"], 0);
    edit(&clone, "compose.yaml", "'yes'", "'no'");
    assert_has(&clone.expect(&["regress", "run"], 1), &["fails again"]);
}

#[test]
fn a_moved_case_of_a_suite_finds_its_project() {
    let clone = Repository::new("moved", &[], Some(1), 0).check_out();
    for directory in ["scenarios/regressions/api", "qa/cases"] {
        fs::create_dir_all(clone.0.join(directory)).expect("a directory");
        fs::copy(clone.0.join(CASE), clone.0.join(directory).join("case.toml")).expect("a file");
        clone.expect(&["regress", "run", directory], 0);
    }
}

#[test]
fn the_gate_says_why_a_case_waives_no_failure() {
    for (code, advice) in [("counts", "regress refresh scenarios/"), ("aborts", "an exit without a message")] {
        let mut repository = Repository::new(&format!("gate-{code}"), &[code], Some(1), 0);
        repository.tests[1].0 = "tallies".to_owned();
        let gate = ["test", "--from=0", "--runs=9", "--fail-fast", "--known", CASE, "--", "sh", "tests.sh"];
        let report = repository.check_out().expect(&gate, 1);
        assert_eq!(report.matches(advice).count(), 1, "{report}");
    }
}

#[test]
fn a_case_follows_a_split_test_and_ignores_the_bug_of_another() {
    const OTHER: &str = "t other 'post /set/c?0 && post /add/c && is c 1'";
    const FAULTY: &str = "t charges 'post /set/b?0 && post /add/b && is b 1'";
    let project = project("split", &[FAULTY, OTHER]);
    let hunted = hunt(&project, &without("patterns"), "--from=0 --runs=20 --fail-fast", 1);
    project.expect(&["regress", "add", case_of(&hunted["found"][0]), "--name=case"], 0);
    edit(&project, CASE, "search-seeds = 20", "search-seeds = 2");
    let judge = |tests: &[&str], code, parts: &[&str]| {
        write_tests(&project, tests);
        assert_has(&project.expect(&["regress", "run"], code), parts);
    };
    judge(&["t charges 'post /set/b?0'", OTHER, &FAULTY.replace("charges", "adds")], 0, &["still fails"]);
    let rerouted = "t adds 'post /set/z?0 && post /add/z && is z 1'";
    judge(&["t charges 'post /set/b?0'", OTHER, rerouted], 0, &["still fails"]);
    let fixed = FAULTY.replace("&& is", "&& post /set/b?1 && is");
    judge(&[&fixed.replace("charges", "bills"), OTHER], 3, &["--test=bills"]);
    write_tests(&project, &[OTHER, &fixed]);
    project.expect(&["regress", "refresh", "--accept=fixed"], 0);
    judge(&[OTHER, &fixed], 0, &["holds"]);
    judge(&[FAULTY, OTHER], 1, &["fails again"]);
}

/// It does not start if its lease is older than `$LIMIT` seconds, or if a kill has left it empty.
const LEASE: &str = "cd /data
if [ -e lease ]; then
  read since <lease && [ $(($(date +%s) - since)) -le $LIMIT ] || { echo 'error: no lease'; exit 1; }
fi
echo ready
for turn in 1 2; do sleep 0.3; now=$(date +%s); echo $now >$DRAFT; [ $DRAFT = lease ] || mv $DRAFT lease; done
exec sleep 99999";

fn lease(name: &str) -> Project {
    let project = Project(folder(&format!("programs-lease-{name}")));
    file(&project.0, "lease.sh", LEASE);
    let scenario = "protocol = 'program'\nduration = '12s'\n[program.groups.app]\nrole = 'service'\ncommand = 'sh lease.sh'\n\
                    log.ready = 'ready'\nenv = { LIMIT = '1', DRAFT = 'lease' }\n[[fault]]\nkill = { node = 'app', at = '2s', for = '2s' }";
    file(&project.0, "s.toml", scenario);
    project.expect(&["regress", "add", "s.toml", "--seed=0", "--name=case"], 0);
    edit(&project, CASE, "search-seeds = 20", "search-seeds = 2");
    project
}

#[test]
#[ignore = "nightly"]
fn a_new_name_or_message_hides_no_pattern() {
    let project = lease("renamed");
    edit(&project, "s.toml", "groups.app", "groups.web");
    edit(&project, "s.toml", "'app'", "'web'");
    edit(&project, "s.toml", "'1'", "'14'");
    assert_has(&project.expect(&["regress", "run"], 2), &["edit it in the case"]);
    edit(&project, CASE, "node = \"app\"", "node = \"web\"");
    assert_has(&project.json("regress run", 0).to_string(), &["the pattern `web: "]);
    edit(&project, "lease.sh", "no lease", "expired");
    assert_has(&project.expect(&["regress", "run"], 3), &["another cause: error: expired"]);
    edit(&project, "s.toml", "'14'", "'1'");
    assert_has(&project.expect(&["regress", "refresh"], 1), &["refresh --accept cause"]);
    project.expect(&["regress", "refresh", "--accept=cause", "--runs=0"], 0);
    assert_has(&project.expect(&["regress", "run"], 0), &["still fails"]);
}

#[test]
#[ignore = "nightly"]
fn a_partial_fix_fails_another_pattern() {
    let project = lease("partial");
    for (old, new, pattern) in [("'1'", "'14'", "the pattern `app: "), ("'14'", "'99999'", "the pattern `kill at")] {
        edit(&project, "s.toml", old, new);
        assert_has(&project.json("regress run", 0).to_string(), &["still-fails", pattern]);
    }
    // The scenario now ends before its first write, and the file has another name.
    edit(&project, "s.toml", "'12s'", "'100ms'");
    edit(&project, "s.toml", "at = '2s', for = '2s'", "at = '10ms', for = '10ms'");
    file(&project.0, "lease.sh", &LEASE.replace("cd /data", "mkdir -p /data/v2; cd /data/v2"));
    assert_has(&project.json("regress run", 0).to_string(), &["the pattern `kill at"]);
    edit(&project, "s.toml", "'lease'", "'draft'");
    assert_eq!(project.json("regress run", 1)["cases"][0]["result"], "fixed");
}

#[test]
fn a_crash_that_becomes_a_failed_test_is_not_fixed() {
    let mut repository = Repository::new("wrong-count", &["aborts"], Some(1), 0);
    repository.expect("undecided", |it| it.code.clear());
}

#[test]
#[ignore = "nightly"]
fn a_pattern_that_hangs_instead_of_crashing_is_not_fixed() {
    let project = lease("hang");
    edit(&project, "s.toml", "'1'", "'14'");
    edit(&project, "s.toml", "'lease'", "'draft'");
    edit(&project, "lease.sh", "exit 1", "exec sleep 99999");
    assert_has(&project.expect(&["regress", "run"], 3), &["fails in another way", "app has not become ready"]);
    project.expect(&["regress", "refresh", "--accept=diverged"], 0);
    edit(&project, "lease.sh", "exec sleep 99999; }", "exit 1; }");
    assert_has(&project.expect(&["regress", "run"], 1), &["fails again"]);
}

//! The command-line options for Compose files, and the search for those files.

use std::fs;

use super::compiler::compile;
use super::compose::{assert_contains, project, saved_case};
use super::project::Project;
use crate::common::{self, file};

const SOURCE: &str = "#include <stdio.h>\n#include <unistd.h>\n\
                      int main(int count, char **words) { sleep(count > 1 ? 1 : 9999); puts(words[1]); return 3; }";
const COMPOSE: &str = "
x-app: &app {image: ./root, entrypoint: /app}
services:
  api: {<<: *app, depends_on: [db], links: [db], environment: ['WORD=${WORD-none}']}
  db: *app
  tool: {<<: *app, profiles: [tools], command: 'said-${API_TOKEN-}'}
";

/// Returns a project without scenarios, whose image fails if it gets an argument.
fn application(name: &str, files: &[(&str, &str)]) -> Project {
    let project = project(name, &[&[("compose.yaml", COMPOSE), ("root/app.c", SOURCE)], files].concat());
    fs::remove_file(project.0.join("s.toml")).expect("the scenario");
    compile(project.0.join("root/app.c"), &["-static", "-s"], &project.0.join("root/app"));
    project
}

#[track_caller]
fn expect(project: &Project, line: &str, code: i32) -> String {
    project.expect(&line.split_whitespace().collect::<Vec<_>>(), code)
}

#[test]
fn options_select_files_services_and_variables() {
    let user = |id| format!("services: {{db: {{user: '{id}'}}}}");
    let files = [("compose.override.yaml", &*user(5)), ("more.yaml", &user(6)), (".env", "WORD=dot"), ("e", "WORD=e")];
    let project = application("options", &files);
    file(&project.0, "pyproject.toml", "[project]");
    for (options, present, absent) in [
        (".", "run-as = \"5\"", "tool ="),
        ("-f compose.yaml", "${@secret:WORD}", "run-as"),
        ("-f compose.yaml -f more.yaml", "run-as = \"6\"", "merging"),
        ("compose.yaml -f more.yaml", "run-as = \"6\"", "merging"),
        ("--env-file e", "${@secret:WORD,env:e}", "${@secret:WORD}"),
        (". --profile tools", "tool =", "faults ="),
        (". --omit db", "api =", "db ="),
        (". --exempt db", "faults = []", "tool ="),
        (". --exempt db:crash,db:kill", "faults = [\"network\", \"terminate\"", "faults = []"),
        (". --duration 7s", "= \"7s\"", "duration = \"30s\""),
    ] {
        let text = expect(&project, &format!("run --explain-seed=0 {options}"), 0);
        assert!(text.contains(present) && !text.contains(absent), "{options}: {text}");
    }
    for (options, message) in [
        (". --omit bd", "did you mean `db`?"),
        (". --profile tool", "did you mean `tools`?"),
        (". --exempt web", "unknown service `web`"),
        (". --exempt db:fire", "unknown fault class `fire`"),
        (". --env-file absent", "cannot read absent"),
        ("-f absent.yaml", "cannot read absent.yaml"),
        ("-f pyproject.toml", "is not one"),
        ("pyproject.toml --omit db", "need a Compose file"),
    ] {
        assert_contains(&expect(&project, &format!("run {options}"), 2), &[message]);
    }
    for command in [
        "run",
        "hunt",
        "ci",
        "shrink",
        "replay",
        "trace",
        "inspect --boot",
        "metrics",
        "blame",
        "diff --other-seed=1",
        "list scenarios",
    ] {
        assert_contains(&expect(&project, &format!("{command} -f compose.yaml --omit bd"), 2), &["service `bd`"]);
    }
    assert_contains(&expect(&project, "hunt", 2), &["does not test compose.yaml"]);
    file(&project.0, "pyproject.toml", "protocol = 'raft'");
    assert_contains(&expect(&project, "list scenarios .", 0), &["using the scenarios in ."]);
}

#[test]
fn the_variable_compose_file_selects_the_application() {
    let files = [
        (".env", "COMPOSE_PATH_SEPARATOR=;\nCOMPOSE_FILE=deploy/a.yml;b.yml\nWORD=outer"),
        ("deploy/.env", "WORD=inner\nOTHER=inner"),
        ("b.yml", "services: {web: {environment: [WORD, OTHER], tmpfs: /$WORD-$OTHER-$COMPOSE_PROJECT_NAME}}"),
    ];
    let project = application("variable", &files);
    let image = project.0.join("root");
    file(&project.0, "deploy/a.yml", &format!("services: {{web: {{image: '{}', command: /app}}}}", image.display()));
    let explain = |input| expect(&project, &format!("run --explain-seed=0 {input}"), 0);
    assert_contains(&explain("compose.yaml"), &["COMPOSE_FILE selects deploy/a.yml, b.yml", "outer-inner-deploy"]);
    assert_contains(&explain("-f compose.yaml"), &["api ="]);
    for (name, value, word) in [
        ("COMPOSE_DISABLE_ENV_FILE", "true", "none"),
        ("COMPOSE_ENV_FILES", "deploy/.env", "${@secret:WORD,env:deploy/.env}"),
    ] {
        let output =
            common::command(&["run", ".", "--explain-seed=0"]).current_dir(&project.0).env(name, value).output();
        assert_contains(&String::from_utf8_lossy(&output.expect("it runs").stdout), &[&format!("WORD = \"{word}\"")]);
    }
    let mut other = common::command(&["run", "deploy"]);
    let output = other.current_dir(&project.0).env("COMPOSE_FILE", project.0.join("compose.yaml")).output();
    assert_contains(&String::from_utf8_lossy(&output.expect("it runs").stderr), &["no scenario"]);
    fs::remove_file(project.0.join("compose.yaml")).expect("the file");
    assert_contains(&explain("."), &["outer-inner-deploy"]);
}

#[test]
fn a_volume_has_the_name_in_the_legacy_form_of_external() {
    let more = "services: {db: {volumes: ['v:/v']}}\nvolumes: {v: {external: {name: legacy}}}";
    let project = application("legacy-volume", &[("compose.override.yaml", more)]);
    assert_contains(&expect(&project, "run . --explain-seed 0", 0), &["legacy"]);
}

#[test]
fn cases_commands_hunts_and_shards_keep_the_options() {
    let project = application("kept", &[("ci/test.env", "API_TOKEN=swordfish")]);
    let selection = "-f compose.yaml --env-file ci/test.env --profile tools --duration 3s";
    expect(&project, &format!("run {selection} --seed 0"), 1);
    let case = saved_case(&project.0.join("shaketable-out")).expect("a case");
    assert!(!fs::read_to_string(&case).expect("text").contains("swordfish"));
    let replay = || common::shaketable(&["replay", case.to_str().expect("text")]);
    let replayed = replay();
    assert!(
        replayed.stdout.contains("exactly as recorded") && !replayed.stderr.contains("changed"),
        "{}",
        replayed.stderr
    );
    assert_contains(
        &expect(&project, &format!("diff {selection} --seed 0 --other-seed 1 --format json"), 0),
        &[&format!("replay {selection} --seed 0")],
    );
    file(&project.0, "ci/test.env", "API_TOKEN=swordfish\nWORD=new");
    assert_contains(&replay().stderr, &["has changed since"]);

    for (duration, completed) in [("2s", "0 runs"), ("3s", "0 runs"), ("2s", "1 run")] {
        let hunted = project.command(&["hunt", ".", "--runs=1", "--from=0", "--duration", duration]);
        assert_contains(&hunted.stderr, &[&format!("{completed} already")]);
    }
    expect(&project, "run . --seeds 0..2 --shard 1/2 --duration 2s", 0);
    expect(&project, "run . --seeds 0..2 --shard 2/2 --duration 3s", 0);
    assert_contains(&expect(&project, "merge", 2), &["different sweeps"]);
    fs::copy(&case, project.0.join("kept")).expect("a copy");
    fs::remove_dir_all(project.0.join("shaketable-out")).expect("a directory");
    expect(&project, "run . --seeds 0..2 --shard 1/2 --duration 2s", 0);
    expect(&project, "run . --seeds 0..2 --shard 2/2 --duration 2s", 0);
    assert_contains(&project.command(&["merge"]).stdout, &["compose.yaml --duration 2s"]);

    fs::rename(project.0.join("kept"), project.0.join("kept.toml")).expect("a copy");
    assert_contains(&expect(&project, "list scenarios .", 0), &["kept", "compose"]);
}

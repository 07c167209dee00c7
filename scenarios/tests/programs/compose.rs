//! Compose files, alone and in scenarios.

mod clusters;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::project::Project;
pub(super) use crate::common::assert_contains;
use crate::common::{self, file, folder};

/// Runs the services that have no image on the host's files.
const LOCAL: &str =
    "protocol = 'program'\nduration = '2s'\nseeds = '0..1'\n[program]\ncompose = 'compose.yaml'\nimage = ''\n";

const IDLE: &str = "services:\n  app:\n    command: sleep 99\n    environment:\n      WORD: ${COMPOSE_WORD}\n";

pub(super) fn project(name: &str, files: &[(&str, &str)]) -> Project {
    let project = Project(folder(&format!("programs-compose-{name}")));
    for (name, text) in [("s.toml", LOCAL)].iter().chain(files) {
        fs::create_dir_all(project.0.join(name).parent().expect("a parent")).expect("a directory");
        file(&project.0, name, text);
    }
    project
}

pub(super) fn expanded(project: &Project) -> String {
    project.expect(&["run", "s.toml", "--explain-seed=0"], 0)
}

pub(super) fn saved_case(directory: &Path) -> Option<PathBuf> {
    let mut paths = fs::read_dir(directory).ok()?.flatten().map(|entry| entry.path());
    paths
        .find_map(|path| if path.extension().is_some_and(|end| end == "toml") { Some(path) } else { saved_case(&path) })
}

#[test]
fn a_compose_file_runs_alone_and_its_case_replays_elsewhere() {
    let source = "#include <stdio.h>\n#include <unistd.h>\n\
                  int main(int count, char **words) { sleep(1); puts(words[count - 1]); return 3; }";
    let compose = "name: shop\nservices:\n  app:\n    build: .\n    command: [/app, 'said {ip} $COMPOSE_WORD']\n";
    let files = [("compose.yaml", compose), (".env", "COMPOSE_WORD=file"), ("root/app.c", source)];
    let project = project("alone", &files);
    let missing = project.expect(&["hunt", "compose.yaml"], 2);
    assert_contains(&missing, &["compose.yaml:4:5", "`--build` builds", "docker save", "shop-app"]);

    let build = "cc -static -o root/app root/app.c && mkdir images && mv root images/shop-app";
    assert!(Command::new("sh").args(["-c", build]).current_dir(&project.0).status().expect("sh").success());
    let mut run = common::command(&["run", "compose.yaml", "--seeds=0..1"]);
    let output = run.current_dir(&project.0).env("COMPOSE_WORD", "shell").output().expect("it runs");
    assert_contains(&String::from_utf8_lossy(&[output.stdout, output.stderr].concat()), &["said {ip} shell"]);

    let case = saved_case(&project.0.join("shaketable-out")).expect("a saved case");
    file(&project.0, "compose.yaml", "changed");
    let replayed = common::shaketable(&["replay", case.to_str().expect("text")]);
    assert_contains(&(replayed.stdout + &replayed.stderr), &["said {ip} file"]);
}

#[test]
fn services_start_in_order_with_their_names_and_mounts() {
    let compose = r#"
services:
  server:
    hostname: front
    command: sh -c 'echo "saw $$(cat /shared/note /conf/word) on $$(uname -n)"; exit 1'
    volumes: ["shared:/shared:ro", "./conf:/conf:ro"]
    depends_on: { n1: { condition: service_completed_successfully } }
  n1:
    command: sh -c 'sleep 1; printf %s- $$(uname -n) > /shared/note'
    volumes: ["shared:/shared"]
volumes: { shared: }
"#;
    let project = project("order", &[("deploy/compose.yaml", compose), ("deploy/conf/word", "bound")]);
    assert_contains(&project.run(&LOCAL.replace("'compose", "'deploy/compose"), 1), &["saw n1-bound on front"]);
}

#[test]
fn keys_become_group_keys() {
    let compose = "
services:
  db:
    command: sleep 99
    container_name: pg
    networks: { default: { aliases: [store], ipv4_address: 10.20.20.5 } }
    healthcheck: { test: [CMD, 'true'], interval: 1s, timeout: 2s, retries: 7, start_period: 3s, start_interval: 4s }
    restart: on-failure:2
    tmpfs: /scratch
    post_start: [{ command: echo up }]
    labels: ['com.antithesis.exclude_from_faults=kill,stop']
  api:
    image: ./root
    entrypoint: [/bin/app]
    user: 7:8
    working_dir: /work
    deploy: { replicas: 3 }
    depends_on: { db: { condition: service_healthy } }
    restart: unless-stopped
    annotations: { com.antithesis.exclude.faults: all }
";
    let project = project("keys", &[("compose.yaml", compose), ("root/bin/readme", "")]);
    fs::copy("/bin/sh", project.0.join("root/bin/app")).expect("a copy");
    let keys = [
        r#"hostnames = ["db", "pg", "store"], address = "10.20.20.5""#,
        r#"command = "true", interval = "1s", timeout = "2s", retries = 7, start-period = "3s", start-interval = "4s""#,
        r#"restart = "on-failure", max-restarts = 2, post-start = "echo up", faults = ["network", "pause", "clock"]"#,
        r#"tmpfs = "/scratch""#,
        r#"api = { nodes = 3, role = "service""#,
        r#"entrypoint = "/bin/app", run-as = "7:8", workdir = "/work""#,
        r#"depends-on = { db = "healthy" }, restart = "always", faults = []"#,
    ];
    assert_contains(&expanded(&project), &keys);
}

#[test]
fn a_scenario_overrides_services_key_by_key() {
    let compose = "services:\n  cache: {image: absent, entrypoint: /absent, user: redis, environment: [A=1, B=2]}";
    let project = project("overrides", &[("compose.yaml", compose)]);
    let group = "[program.groups.cache]\nimage = ''\ncommand = \"sh -c 'echo got $A$B; exit 1'\"\nenv.B = '{name}'\n";
    assert_contains(&project.run(&format!("{LOCAL}{group}"), 1), &["got 1cache"]);
    let misspelled = group.replace("cache", "cahce");
    assert_contains(&project.run(&format!("{LOCAL}{misspelled}"), 2), &["s.toml:7:17", "did you mean `cache`?"]);
    file(&project.0, "s.toml", &format!("{LOCAL}{group}{misspelled}role = 'service'"));
    assert_contains(&expanded(&project), &["cache = {", "cahce = {"]);
}

#[test]
fn an_override_file_is_merged_unless_the_files_are_listed() {
    let files = [("compose.yaml", IDLE), ("compose.override.yml", "services: {app: {command: sleep 77}}")];
    let project = project("override-file", &files);
    assert_contains(
        &expanded(&project),
        &["sleep 77", "note: merging compose.override.yml", "warning: compose.yaml:5:13"],
    );
    file(&project.0, "s.toml", &LOCAL.replace("'compose.yaml'", "['compose.yaml']"));
    assert_contains(&expanded(&project), &["sleep 99"]);
}

#[test]
fn errors_point_into_their_file() {
    let compose = "services:\n  app:\n    superuser: true\n    env_file: app.env\n";
    let project = project("errors", &[("compose.yaml", compose), ("app.env", "A=1\n B\u{1b}=2")]);
    for path in ["s.toml", "compose.yaml"] {
        let errors = project.expect(&["run", path], 2);
        assert_contains(&errors, &["`superuser` is not supported", "compose.yaml:3:5", "app.env:2:2"]);
        assert!(!errors.contains('\u{1b}'));
    }
    assert_contains(&project.run(&LOCAL.replace(".yaml", ".yml"), 2), &["cannot read", "s.toml:5:11"]);
    file(&project.0, "compose.yaml", IDLE);
    assert_contains(&project.expect(&["run", "compose.yaml"], 2), &["neither `image` nor `build`", "compose.yaml:2:3"]);
}

#[test]
fn files_are_read_however_they_were_saved() {
    let project = project("saved", &[]);
    let encodings: [fn(&str) -> Vec<u8>; 3] = [
        |text| format!("\u{feff}{}", text.replace('\n', "\r\n")).into(),
        |text| text.replace('\n', "\r").into(),
        |text| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
    ];
    for encode in encodings {
        let compose = format!("{IDLE}    tmpfs: /tmp/${{COMPOSE_WORD}}\n");
        fs::write(project.0.join("compose.yaml"), encode(&compose)).expect("a file");
        fs::write(project.0.join(".env"), encode("COMPOSE_WORD=café\n")).expect("a file");
        assert_contains(&expanded(&project), &["/tmp/café\""]);
    }
}

#[test]
fn shards_with_different_variables_do_not_merge() {
    let project = project("shards", &[("compose.yaml", IDLE)]);
    let run = |shard, env| {
        file(&project.0, ".env", env);
        project.expect(&["run", "s.toml", "--seeds=0..2", "--shard", shard, "--out=shaketable-out"], 0);
    };
    run("1/2", "COMPOSE_WORD=a");
    run("2/2", "COMPOSE_WORD=b");
    assert_contains(&project.expect(&["merge", "shaketable-out"], 2), &["different sweeps"]);
    fs::remove_dir_all(project.0.join("shaketable-out")).expect("a directory");
    run("1/2", "COMPOSE_WORD=a");
    run("2/2", "COMPOSE_WORD=a\nUNUSED=1");
    project.expect(&["merge", "shaketable-out"], 0);
}

#[test]
fn outputs_do_not_overwrite_included_files() {
    let project = project("overwrite", &[("compose.yaml", IDLE), (".env", "")]);
    for args in [["run", "s.toml", "--digests=compose.yaml"], ["trace", "compose.yaml", "--out=.env"]] {
        assert_contains(&project.expect(&args, 2), &["would overwrite the input file"]);
    }
}

#[test]
fn only_a_hunt_of_compose_files_has_a_default_budget() {
    let project =
        project("budget", &[("compose.yaml", "services: {a: {image: ./root, command: /sh}}"), ("root/x", "")]);
    fs::copy("/bin/sh", project.0.join("root/sh")).expect("a copy");
    // The shell lacks its libraries, which ends the hunt in its first run.
    assert_contains(&project.command(&["hunt", "compose.yaml"]).stderr, &["note: hunting for 10 minutes"]);
    assert!(!project.command(&["hunt", "compose.yaml", "--runs=1"]).stderr.contains("hunting for"));
    assert_contains(&project.expect(&["hunt", "compose.yaml", "s.toml"], 2), &["required", "--for", "--runs"]);
}

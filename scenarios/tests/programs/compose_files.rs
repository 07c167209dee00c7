//! The keys of Compose files that bring other files: secrets, configs, mounts and inclusions.

use std::fs;
use std::os::unix::fs::symlink;
use std::os::unix::net::UnixListener;
use std::process::Command;

use super::compose::{assert_contains, expanded, project, saved_case};
use crate::common::file;

#[test]
fn secrets_and_configs_are_mounted_but_cases_store_no_secret() {
    let compose = r#"
services:
  app:
    command: sh /tmp/show
    user: '0'
    environment: [COPY=$BUILT]
    secrets: [{source: disk, target: /tmp/disk}, {source: variable, target: renamed, uid: '7', gid: '8', mode: 0440}]
    configs: [{source: script, target: /tmp/show}, {source: inline, target: /tmp/inline, mode: '0555'}]
secrets: {disk: {file: ./password}, variable: {environment: PLAIN}}
configs: {script: {file: show.sh}, inline: {content: 'word={name}-$PLAIN'}}
"#;
    let script = "cd /run/secrets; sleep 1; echo fatal $(cat /tmp/disk renamed) $(cat /tmp/inline) \
                  $(stat -c %u:%g:%a:%s renamed /tmp/inline); exit 1";
    let files = [
        ("compose.yaml", compose),
        ("show.sh", script),
        ("password", "opensesame\n"),
        (".env", "PLAIN=swordfish\nBUILT=x$PLAIN"),
    ];
    let project = project("secrets", &files);
    assert_contains(&project.expect(&["run", "s.toml"], 1), &["fatal *** *** word={name}-*** 7:8:440:9 0:0:555:21"]);
    let case = saved_case(&project.0.join("shaketable-out")).expect("a case");
    let text = fs::read_to_string(&case).expect("text");
    assert!(!text.contains("swordfish") && !text.contains("opensesame"), "{text}");
    assert_contains(&project.expect(&["replay", case.to_str().expect("text")], 1), &["exactly as recorded"]);
}

#[test]
fn extended_and_included_files_keep_their_directories_and_variables() {
    let compose = "
include: [db/compose.yaml, {path: db/compose.yaml}]
services:
  api: {extends: {file: base/common.yaml, service: web}, environment: {B: own, C: !reset null}, depends_on: [db]}
  worker: {extends: api, volumes: !override [/tmp/only], healthcheck: {test: []}}
  gone: {image: absent}
";
    let common = "services:\n  root: {command: sleep 99, environment: [A=base, B=base, C=base], env_file: e}\n  \
                  web: {extends: root, volumes: ['./conf:/tmp/conf']}\n  unused: {superuser: true}";
    let files = [
        ("compose.yaml", compose),
        ("compose.override.yaml", "services: {gone: !reset null}"),
        ("base/common.yaml", common),
        ("base/e", "D=file"),
        (".env", "X=outer"),
        ("db/.env", "X=inner\nY=inner-$X\nDB_PASSWORD=swordfish"),
        (
            "db/compose.yaml",
            "services: {db: {command: sleep 99, environment: [Y, DB_PASSWORD], volumes: ['./d:/tmp/d']}}",
        ),
    ];
    let parts = [
        r#"volumes = "./base/conf:/tmp/conf", env = { A = "base", B = "own", D = "${@secret:D,file:base/e}" }"#,
        r#"volumes = "/tmp/only", env = { A = "base", B = "own", D = "${@secret:D,file:base/e}" }"#,
        r#"volumes = "./db/d:/tmp/d""#,
        r#""${@secret:DB_PASSWORD,env:.env,or:db/.env}", Y = "${@secret:Y,env:.env,or:db/.env,needs:X}""#,
    ];
    let project = project("extends", &files);
    assert_contains(&expanded(&project), &parts);
    file(
        &project.0,
        "db/compose.yaml",
        "services: {db: {command: 'sh -c \"echo $${Y%-*} $${Y#*-}; sleep 99\"', environment: [Y]}}",
    );
    assert_contains(&project.expect(&["inspect", "--boot", "s.toml"], 0), &["inner outer"]);
}

#[test]
fn invalid_references_are_refused() {
    let project = project("references", &[("empty.yaml", "")]);
    for (compose, message) in [
        ("services: {a: {extends: b}, b: {extends: a}}", "`extends` forms a cycle"),
        ("services: {a: {extends: {service: b}}}", "undefined service `b`"),
        ("services: {a: {extends: {service: b, file: absent}}}", "cannot read absent"),
        ("include: [./compose.yaml]", "`include` forms a cycle"),
        ("include: ['oci://registry.invalid/app']", "remote files are not fetched"),
        ("services: {a: {secrets: [s]}}", "undefined secret `s`"),
        ("services: {a: {configs: [c]}}\nconfigs: {c: }", "has no `file`"),
        ("services: {a: {configs: [{source: c, mode: rw}]}}", "expected a mode"),
        (
            "services: {a: {volumes: [{type: volume, source: v, target: /t, volume: {subpath: ..}}]}}\nvolumes: {v: }",
            "leaves its volume",
        ),
        ("include: [empty.yaml]", "empty.yaml is empty"),
        ("apiVersion: v1\nkind: Pod", "Kubernetes manifest"),
    ] {
        file(&project.0, "compose.yaml", compose);
        assert_contains(&project.expect(&["run", "s.toml"], 2), &[message]);
    }
}

#[test]
fn each_setting_that_is_not_simulated_gives_one_warning() {
    let keys = "read_only cap_add cap_drop security_opt privileged pids_limit sysctls ipc pid runtime devices gpus";
    let sources = ["/absent/docker.sock", "/", "/proc", "/sys/fs/cgroup", "/var/run", "/var/lib/docker", "/dev/kmsg"];
    let settings: Vec<_> = keys.split(' ').map(|key| format!("{key}: true")).collect();
    let mounts: Vec<_> = sources.iter().map(|source| format!("'{source}:/host{source}:ro'")).collect();
    // The image is missing, so no machine starts even if a mount were kept.
    let service =
        format!("{{image: ./absent, secrets: [s], volumes: [v:/v, {}], {}}}", mounts.join(","), settings.join(","));
    let compose = format!(
        "services: {{a: {service}, b: {service}}}\nvolumes: {{v: {{external: true, driver_opts: {{type: nfs}}}}}}\n\
         secrets: {{s: {{external: true}}}}"
    );
    let text = project("warnings", &[("compose.yaml", &compose)]).expect(&["run", "s.toml"], 2);
    let ignored = keys.split(' ').chain(["driver_opts"]).map(|key| format!("`{key}` is ignored"));
    let omitted = sources.map(|source| format!(": {source} is not mounted"));
    for warning in ignored.chain(omitted).chain(["external volume".into(), "external secret".into()]) {
        assert_eq!(text.matches(&warning).count(), 1, "{warning}: {text}");
    }
    assert!(text.lines().filter(|line| line.starts_with("error")).all(|line| line.contains("absent")), "{text}");
}

#[test]
fn a_socket_of_the_host_is_unreachable_even_through_its_directory() {
    let source = r#"#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
int main(int count, char **paths) {
    while (--count) {
        struct sockaddr_un address = {AF_UNIX};
        strcpy(address.sun_path, paths[count]);
        printf("%d ", connect(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&address, sizeof address));
    }
    return puts("done") > 0;
}"#;
    let compose = "services: {a: {command: ./connect /tmp/link /tmp/ro/s /tmp/rw/d/s,
        volumes: ['./link:/tmp/link', './p/d:/tmp/ro:ro', './p:/tmp/rw']}}";
    let project = project("socket", &[("compose.yaml", compose), ("connect.c", source), ("p/d/x", "")]);
    // The path of a socket is limited to 108 bytes.
    let directory = fs::File::open(project.0.join("p/d")).expect("a directory");
    let path = format!("/proc/self/fd/{}/s", std::os::fd::AsRawFd::as_raw_fd(&directory));
    let listener = UnixListener::bind(path).expect("a socket");
    listener.set_nonblocking(true).expect("a socket");
    symlink("p/d/s", project.0.join("link")).expect("a link");
    assert!(
        Command::new("cc").args(["-o", "connect", "connect.c"]).current_dir(&project.0).status().expect("cc").success()
    );
    assert_contains(&project.expect(&["run", "s.toml"], 1), &["link is not mounted", "-1 -1 -1 done"]);
    assert!(listener.accept().is_err());
}

#[test]
fn subpaths_and_inherited_volumes_show_the_same_files() {
    let compose = r#"
services:
  writer:
    command: sh -c 'echo inner > /tmp/part/note; echo inherited > /tmp/own/note'
    volumes: [/tmp/own, {type: volume, source: v, target: /tmp/part, volume: {subpath: a/b}}]
  reader:
    command: sh -c 'sleep 1; echo saw $$(cat /tmp/all/a/b/note /tmp/own/note; wc -c < /tmp/empty); exit 1'
    volumes: ['v:/tmp/all', '/dev/null:/tmp/empty']
    volumes_from: ['writer:ro']
volumes: {v: }
"#;
    assert_contains(
        &project("subpath", &[("compose.yaml", compose)]).expect(&["run", "s.toml"], 1),
        &["saw inner inherited 0"],
    );
}

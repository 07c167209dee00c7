//! Builds and images, compared with the recorded behaviour of Docker Engine 20.10 and Compose 5.5.

use std::fs;

use super::compose::saved_case;
use super::exit_codes::NOTHING_FOUND;
use super::project::assert_has;
use super::steps::{Services, report};
use crate::common::{self, file};

/// An engine that knows `FROM`, `COPY`, `ENTRYPOINT` and `CMD`. Equal sources give an equal image,
/// and any other image is newer than all before it. It logs its builds and pulls.
const ENGINE: &str = r#"#!/bin/sh -e
PATH=/usr/bin:/bin
home=$(realpath "$(dirname "$0")")
test ! -e "$home/refusal" || { cat "$home/refusal" >&2; exit 1; }
for last; do :; done
path() { echo "$home/images/${1%:latest}"; }
case $1 in
image)
    id=$(cat "$(path "$last")/id" 2>&-) || { echo "No such image: $last" >&2; exit 1; }
    case $4 in *Id*) echo "sha256:$id" ;; *) cat "$(path "$last")/created" ;; esac ;;
save) cat "$home/${2#sha256:}.tar" ;;
pull) echo "pull ${last##*/}" >>"$home/calls" ;;
build)
    echo "$*" | sed "s|$(dirname "$home")/app|.|g; s/ --load//; s/ --tag / /" >>"$home/calls"
    work=$(mktemp -d "$home/work.XXXXXX") entrypoint=null cmd=null
    mkdir "$work/root"
    cd "$last"
    ignored=$(sed 's|^|--exclude=./|' .dockerignore 2>&- || :)
    while read -r word rest; do
        case $word:$rest in
        FROM:steps) cp "$home"/../root"/steps" "$work/root" ;;
        FROM:*) cp -a "$(path "$rest")/root" "$work" ;;
        COPY:--from*) ;;
        "COPY:. /") tar -c $ignored . | tar -xC "$work/root" ;;
        COPY:*) cp -rH "${rest% *}" "$work/root" ;;
        ENTRYPOINT:*) entrypoint=$rest ;;
        CMD:*) cmd=$rest ;;
        esac
    done <Dockerfile
    cd "$work"
    tar -cf layer.tar --mtime=@0 --sort=name -C root .
    layer=$(sha256sum layer.tar | cut -c-64)
    test -e "$home/$layer" || date -ud "@$(wc -l <"$home/calls")" '+"%FT%TZ"' >"$home/$layer"
    cp "$home/$layer" created
    printf '{"os": "linux", "architecture": "amd64", "created": %s, "config": {"Entrypoint": %s, "Cmd": %s},
        "rootfs": {"diff_ids": ["sha256:%s"]}}' "$(cat created)" "$entrypoint" "$cmd" "$layer" >config.json
    echo '[{"Config": "config.json", "Layers": ["layer.tar"]}]' >manifest.json
    sha256sum config.json | cut -c-64 >id
    tar -cf "$home/$(cat id).tar" manifest.json config.json layer.tar
    mkdir -p "$home/images"
    rm -rf "$(path "$3")"
    mv "$work" "$(path "$3")" ;;
esac
"#;

const BOOT: &str = "inspect --boot .";
const BUILD: &str = "inspect --boot . --build";
const LISTS: &str = r#"CMD ["/steps", "list", "/", "sleep", "999"]"#;

/// The project `app`, beside the engine.
struct Host(Services);

impl Host {
    fn new(name: &str, files: &[(&str, &str)]) -> Host {
        let host = Host(Services::new(&format!("builds-{name}")));
        for (name, text) in [("../engine/docker", ENGINE)].iter().chain(files) {
            fs::create_dir_all(host.0.0.join("app").join(name).parent().expect("a parent")).expect("a directory");
            file(&host.0.0.join("app"), name, text);
        }
        host.shell("chmod +x ../engine/docker");
        host
    }

    /// A service that copies its whole directory, and fails after a second unless `/current`
    /// exists.
    fn copying_all(name: &str) -> Host {
        let dockerfile =
            "FROM steps\nCOPY . /\nCMD [\"/steps\", \"sleep\", \"1\", \"has\", \"/current\", \"sleep\", \"999\"]\n";
        Host::new(name, &[("compose.yaml", "services: {web: {build: .}}"), ("Dockerfile", dockerfile), ("lax", "")])
    }

    fn shell(&self, script: &str) -> String {
        crate::common::shell(&self.0.0.join("app"), script)
    }

    #[track_caller]
    fn expect(&self, line: &str, code: i32) -> String {
        let top = self.0.0.canonicalize().expect("a directory");
        let mut command = common::command(&line.split(' ').collect::<Vec<_>>());
        command.current_dir(top.join("app")).env("SHAKETABLE_CACHE", top.join("cache"));
        report(command.env("SHAKETABLE_ENGINE", top.join("engine/docker")).env_remove("MODE"), code)
    }

    /// Returns the builds and pulls since the last call.
    fn calls(&self) -> Vec<String> {
        // The number of lines is the engine's clock.
        let calls = self.shell("cd ../engine; touch calls; grep . calls || :; sed -i 's/.*//' calls");
        calls.lines().map(str::to_owned).collect()
    }
}

#[test]
fn build_includes_the_images_of_services_that_do_not_run() {
    let dockerfile = format!("FROM z-base:latest\n{LISTS}\n");
    let host = Host::new("base", &[("app/Dockerfile", &dockerfile), ("base/Dockerfile", "FROM steps\nCOPY . /\n")]);
    let unused = "unused: {build: {context: '${ABSENT:?}'}, image: 'unused${UNSET}', profiles: [other]}";
    for (version, (keys, options)) in [
        ("deploy: {replicas: 0}", ""),
        ("scale: 0", ""),
        ("profiles: [build]", ""),
        ("", " --omit=z"),
        ("", " --services=app,twin"),
    ]
    .into_iter()
    .enumerate()
    {
        let services = format!(
            "services:\n  app: {{build: app}}\n  z: {{build: base, image: z-base, {keys}}}\n  {unused}\n  \
             twin: {{image: z-base, command: /steps list / sleep 999}}"
        );
        file(&host.0.0, "app/compose.yaml", &services);
        host.shell(&format!("rm -f base/version*; touch base/version{version}"));
        let log = host.expect(&format!("{BUILD}{options}"), 0);
        assert_eq!(log.matches(&format!("version{version}.")).count(), 2, "{log}");
        assert!(!log.contains("warning"), "{log}");
        assert_eq!(host.calls(), ["build z-base -- ./base", "build app-app -- ./app"]);
    }
    host.shell("echo changed >base/version4");
    assert_has(&host.expect(&format!("{BOOT} --services=app"), 0), &["`z-base` is older than version4"]);
    host.expect(&format!("{BUILD} --services=twin"), 0);
    assert_eq!(host.calls(), ["build z-base -- ./base"]);
    assert_has(&host.expect(&format!("{BOOT} --services=app"), 0), &["`app-app` is older than the image `z-base`"]);
}

#[test]
fn every_command_warns_of_an_old_image() {
    let host = Host::copying_all("old");
    assert!(!host.expect("run . --seed=0 --build", 1).contains("older"));
    let case = saved_case(&host.0.0.join("app/shaketable-out")).expect("a case");
    let replay = format!("replay {}", case.strip_prefix(host.0.0.join("app")).expect("inside").display());
    assert!(!host.expect(&replay, 1).contains("older"));
    host.shell("echo edited >lax");
    for (command, code) in [("run . --seed=0", 1), ("hunt . --runs=1", 1), (BOOT, 0), (&replay, 1), ("test -- true", 1)]
    {
        let report = host.expect(command, code);
        assert_eq!(report.matches("warning: the image `app-web` is older than lax; `--build`").count(), 1, "{report}");
    }
}

#[test]
fn a_hunt_of_an_image_that_is_older_than_its_sources_does_not_pass() {
    let host = Host::copying_all("old-hunt");
    host.shell("ln -sfn lax current; printf shaketable-out >.dockerignore");
    let hunt = "hunt . --strategy=file --runs=1 --from=0";
    host.expect(&format!("{hunt} --build"), 0);
    host.shell("echo edited >lax");
    assert_has(&host.expect(hunt, 3), &["reason the image `app-web` is older than lax", "INCONCLUSIVE no verdict"]);
}

#[test]
fn the_newer_of_an_archive_and_an_engine_s_image_is_used() {
    let host = Host::copying_all("archive");
    host.shell("printf 'images\\nshaketable-out' >.dockerignore");
    host.expect(BUILD, 0);
    let save = "mkdir -p images; ../engine/docker save $(cat ../engine/images/app-web/id) >images/app-web.tar";
    host.shell(&format!("{save}; cp images/app-web.tar ../old.tar"));
    assert!(!host.expect("run . --seed=0", 1).contains("app-web`"));
    host.shell("touch current; ../engine/docker build --tag app-web -- .");
    // Shaketable need not know how the image is built.
    host.shell("echo 'services: {web: {image: app-web}}' >plain.yaml");
    for input in [".", "plain.yaml"] {
        assert_has(&host.expect(&format!("run {input} --seed=0"), 0), &["because images/app-web.tar is older"]);
    }

    host.shell(&format!("{save}; rm current plain.yaml; ../engine/docker build --tag app-web -- ."));
    assert!(!host.expect("run . --seed=0", 0).contains("is older"));
    host.shell("tar -xOf images/app-web.tar config.json | grep -o '\"1970[^\"]*\"' >../engine/images/app-web/created");
    assert_has(&host.expect(BOOT, 2), &["different images named `app-web`, and neither is newer"]);

    host.shell("cp ../old.tar images/app-web.tar");
    host.shell("echo edited >lax");
    assert_has(&host.expect(BOOT, 0), &["`app-web` is older than lax; rebuild it, and replace", "app-web.tar"]);
}

#[test]
fn a_case_does_not_hold_after_a_link_or_a_mode_has_changed() {
    let host = Host::copying_all("links");
    host.shell("ln -s absent current; printf 'scenarios\\nshaketable-out' >.dockerignore");
    host.expect("regress add compose.yaml --seed=0 --runs=0 --name=lock --build", 0);
    host.shell("ln -sfn lax current; sed -i 's/search-seeds = 20/search-seeds = 1/' scenarios/*/*");
    host.expect("regress refresh --accept=diverged --build", 0);
    host.expect("regress run", 0);
    host.shell("chmod +x lax");
    assert_has(&host.expect("regress run", 3), &["is older than the mode of lax"]);
    host.shell("chmod -x lax; ln -sfn absent current");
    assert_has(&host.expect("regress run", 3), &["is older than current"]);
    host.expect("regress run --build", 1);
}

#[test]
fn all_that_a_build_copies_is_a_source() {
    let compose = "services: {web: {build: {context: web, additional_contexts: {shared: shared}}}}";
    let dockerfile = format!("FROM steps\nCOPY link /\nCOPY tree /\nCOPY --from=shared used /\n{LISTS}\n");
    let files = [("compose.yaml", compose), ("web/Dockerfile", &dockerfile), ("shared/used", ""), ("shared/other", "")];
    let host = Host::new("sources", &files);
    host.shell("cd web; touch target; ln -s target link; mkdir -p tree/empty tree/docs");
    for (edit, source) in [
        ("echo new >web/target", "target"),
        ("rmdir web/tree/empty", "tree/empty"),
        ("echo new >shared/used", "shared:used"),
    ] {
        host.expect("list scenarios . --build", 0);
        host.shell("echo new >>shared/other; touch web/tree/docs/notes.md");
        assert!(!host.expect("list scenarios .", 0).contains("older"));
        host.shell(edit);
        assert_has(&host.expect("list scenarios .", 0), &[&format!("is older than {source};")]);
    }
}

#[test]
fn a_build_that_copies_the_output_names_the_remedy() {
    let host = Host::copying_all("output");
    assert_has(&host.expect(BUILD, 0), &["copies Shaketable's output", "add `shaketable-out` to", "app/.dockerignore"]);
    host.expect("regress add compose.yaml --seed=0 --runs=0", 0);
    host.shell("touch current");
    let hunt = "hunt . --build --runs=2 --from=0 --out=results";
    host.expect(hunt, NOTHING_FOUND);
    assert_has(&host.expect(BUILD, 0), &["add `results`, `scenarios`, `shaketable-out` to"]);
    host.shell("rm -r results; printf 'results\\nscenarios\\nshaketable-out' >.dockerignore");
    host.expect(hunt, NOTHING_FOUND);
    let resumed = host.expect(hunt, NOTHING_FOUND);
    assert!(!resumed.contains("copies Shaketable's") && !resumed.contains("copying the image"), "{resumed}");
}

#[test]
fn an_empty_entry_point_or_command_keeps_the_cmd() {
    let dockerfile = "FROM steps\nENTRYPOINT [\"/steps\", \"say\", \"wrapper\", \"say\"]\n\
                      CMD [\"/steps\", \"say\", \"server\", \"sleep\", \"999\"]\n";
    let host = Host::new("empty", &[("Dockerfile", dockerfile)]);
    for empty in ["[]", "''"] {
        let services = format!("services: {{a: {{build: ., entrypoint: {empty}}}, b: {{build: ., command: {empty}}}}}");
        file(&host.0.0, "app/compose.yaml", &services);
        let log = host.expect(BUILD, 0);
        assert_has(&log, &["a | server", "b | wrapper", "b | /steps", "b | server"]);
        assert!(!log.contains("a | wrapper"), "{log}");
    }
    // An empty word is a command.
    file(&host.0.0, "app/compose.yaml", "services: {a: {build: ., entrypoint: ['']}}");
    assert_has(&host.expect("inspect --boot compose.yaml", 2), &["the command is empty"]);
}

#[test]
fn the_keys_of_a_build_are_merged_before_they_become_options() {
    let compose = "
include: [sub/included.yaml]
services:
  extended: {extends: {file: sub/common.yaml, service: common}}
  overridden: {build: {context: ., target: a, args: {MODE: first, KEPT: '1', NEW: old}, tags: [t]}}
  flag: {build: {context: ., no_cache: yes, pull: off}}
  hosts: {build: {context: ., extra_hosts: {one: [10.1.1.1, 10.1.1.2]}}}";
    let overrides = "
services:
  overridden: {build: {target: b, args: {MODE: null, NEW: new}, tags: [t, u]}}
  hosts: {build: {extra_hosts: [two=10.1.1.3]}}";
    let dockerfile = format!("FROM steps\n{LISTS}\n");
    let included = "services: {included: {build: {args: [MODE, TOP]}}}";
    let files = [
        ("compose.yaml", compose),
        ("compose.override.yaml", overrides),
        (".env", "TOP=1"),
        ("Dockerfile", &dockerfile),
        ("sub/Dockerfile", &dockerfile),
        ("sub/.env", "MODE=included"),
        ("sub/common.yaml", "services: {common: {build: {dockerfile: Dockerfile}}}"),
        ("sub/included.yaml", included),
    ];
    let host = Host::new("keys", &files);
    host.expect("list scenarios . --build", 0);
    let expected = [
        "build app-extended --file=./Dockerfile -- .",
        "build app-flag --no-cache=true --pull=false -- .",
        "build app-hosts --add-host=one:10.1.1.1 --add-host=one:10.1.1.2 --add-host=two:10.1.1.3 -- .",
        "build app-included --build-arg=TOP=1 -- ./sub",
        "build app-overridden --target=b --build-arg=KEPT=1 --build-arg=NEW=new --tag=t --tag=u -- .",
    ];
    assert_eq!(host.calls(), expected);
}

#[test]
fn build_obeys_the_pull_policy() {
    let host = Host::new("pulls", &[("Dockerfile", &format!("FROM steps\n{LISTS}\n"))]);
    host.shell("../engine/docker build --tag present -- .");
    host.calls();
    for (image, policy, code, is_pulled) in [
        ("present", "always", 0, true),
        ("present", "daily", 0, true),
        ("present", "missing", 0, false),
        ("present", "never", 0, false),
        ("present", "sometimes", 2, false),
        ("absent", "missing", 2, true),
        ("absent", "never", 2, false),
    ] {
        file(&host.0.0, "app/compose.yaml", &format!("services: {{a: {{image: {image}, pull_policy: {policy}}}}}"));
        host.expect("list scenarios . --build", code);
        assert_eq!(host.calls(), Vec::from_iter(is_pulled.then(|| format!("pull {image}"))), "{policy}");
    }
    assert_has(&host.expect(BUILD, 2), &["`pull_policy` forbids"]);
    assert!(!host.expect(BOOT, 2).contains("`--build`"));
}

#[test]
fn names_with_an_underscore_are_used_or_mentioned() {
    let host = Host::copying_all("underscore");
    host.shell("../engine/docker build --tag app_web -- .");
    assert_has(&host.expect(BOOT, 2), &["`app-web` is not in", "to use `app_web`"]);
    host.shell("touch second");
    assert!(!host.expect(BUILD, 0).contains("app_web"));
    assert!(!host.expect(BOOT, 0).contains("app_web"));
    host.shell("touch third; ../engine/docker build --tag app_web -- .");
    assert_has(&host.expect(BOOT, 0), &["`app-web` is older than `app_web`"]);
    host.shell("echo COMPOSE_COMPATIBILITY=true >.env");
    assert_has(&host.expect(BOOT, 0), &["copying the image `app_web`"]);
    host.calls();
    host.expect(BUILD, 0);
    assert_eq!(host.calls(), ["build app_web -- ."]);
}

#[test]
fn an_error_leads_with_its_cause() {
    let host = Host::new("errors", &[("compose.yaml", "services: {a: {build: .}}"), ("Dockerfile", "FROM steps\n")]);
    host.expect(BUILD, 2);
    let report = host.expect(BOOT, 2);
    assert!(report.contains("no `ENTRYPOINT` or `CMD`") && !report.contains("`--build`"), "{report}");
    file(&host.0.0, "engine/refusal", "permission denied while trying to connect");
    for command in [BOOT, BUILD] {
        let report = host.expect(command, 2);
        let first = report.lines().next().expect("a line");
        assert!(
            first.starts_with("error: ") && first.ends_with("permission denied while trying to connect"),
            "{report}"
        );
        assert!(report.contains("needs access") && !report.contains("`--build`"), "{report}");
    }
}

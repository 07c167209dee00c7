//! Each kind of program passes when it is correct, and fails with a planted bug.

use std::process::Command;

use crate::common::{file, folder};
use crate::project::{Project, assert_has};

pub(crate) const TESTS: [(&str, fn()); 7] = [
    ("servers_with_a_client_program", servers_with_a_client_program),
    ("a_server_with_operation_templates", a_server_with_operation_templates),
    ("test_commands", test_commands),
    ("a_compose_file_with_an_image_and_assertions", a_compose_file_with_an_image_and_assertions),
    ("a_test_suite", a_test_suite),
    ("a_maelstrom_node", a_maelstrom_node),
    ("inspecting_a_machine", inspecting_a_machine),
];

const ONE_NODE: &str = "protocol = 'program'\nnodes = 1\nduration = '3s'\nseeds = '0..1'\n[program]\n";

/// Checks that a scenario has this violation, and that its saved case replays.
#[track_caller]
fn assert_violates(project: &Project, scenario: &str, signature: &str) {
    let report = project.run(scenario, 1);
    assert_has(&report, &[&format!("check {signature}")]);
    let case = report.split_whitespace().skip_while(|word| *word != "replay").nth(1).expect("a saved case");
    assert_has(&project.expect(&["replay", case], 1), &["exactly as recorded"]);
}

/// Builds the image `app` from a program and its libraries. Not every host can link statically.
fn build_image(project: &Project, program: &str) {
    let script = "mkdir -p images/app && cp --parents $(ldd $0 | grep -o '/[^ ]*') $0 images/app";
    assert!(Command::new("sh").args(["-c", script, program]).current_dir(&project.0).status().expect("sh").success());
}

fn servers_with_a_client_program() {
    // The store never syncs.
    let project = Project::new("store", "kinds");
    let scenario = |disk: &str| {
        format!(
            "{ONE_NODE}command = './store serve {{name}} {{data}}'\nlog.ready = 'is ready'\n\
             [clients]\ncommand = './store client'\nworkload = 'register'\ncount = 1\npause = '200ms'\n\
             [[fault]]\ncrash = {{ node = 'n1', max-down = 'any', disk = '{disk}', at = '1500ms', for = '100ms' }}"
        )
    };
    let path = file(&project.0, "kept.toml", &scenario("keep-unsynced"));
    let table = project.expect(&["run", &path, "--set=program.env.LEVEL=1,2"], 0);
    assert_has(&table, &["LEVEL succeeded", "runs of 2 scenarios:"]);
    assert_violates(&project, &scenario("lose-unsynced"), "linearizability/");
}

fn a_server_with_operation_templates() {
    let project = Project::new("api", "kinds");
    let scenario = |mode: &str| {
        format!(
            "{ONE_NODE}command = './api {{data}} {mode}'\nlog.ready = 'listening'\nports.http = 8000\n\
             operations.add = {{ http = 'POST /{{value}}', rejected = 503 }}\n\
             operations.read = {{ http = 'GET /', each = '$.all[*]' }}\n[clients]\ncount = 1\npause = '200ms'"
        )
    };
    project.run(&scenario("busy"), 0);
    assert_violates(&project, &scenario("fails-late"), "invariant/set-contents");
}

fn test_commands() {
    let project = Project(folder("commands"));
    let scenario = |test: &str| format!("{ONE_NODE}command = 'sleep 999'\ntest.after = '{test}'");
    project.run(&scenario("true"), 0);
    assert_violates(&project, &scenario("false"), "command/after");
}

fn a_compose_file_with_an_image_and_assertions() {
    let project = Project::new("reporter", "kinds");
    build_image(&project, "reporter");
    let scenario = |condition: &str| {
        file(&project.0, "compose.yaml", &format!("services:\n  app: {{image: app, command: /reporter {condition}}}"));
        "protocol = 'program'\nseeds = '0..1'\n[program]\ncompose = 'compose.yaml'"
    };
    project.run(scenario("true"), 0);
    assert_violates(&project, scenario("false"), "assertion/balance");
}

fn a_test_suite() {
    let project = Project::new("suite", "kinds");
    build_image(&project, "suite");
    file(&project.0, "compose.yaml", "services:\n  store: {image: app, command: /suite store, ports: ['16379:6379']}");
    let test = ["test", "--from=0", "--duration=2s", "--fail-fast", "--", "./suite", "test"];
    project.expect(&test, 0);
    assert_has(&project.expect(&[&test[..], &["resends"]].concat(), 1), &["check command/suite"]);
}

fn a_maelstrom_node() {
    const NODE: &str = r#"
text() { rest=${line#*\"$1\":\"}; found=${rest%%\"*}; }
while read -r line; do
    text src; src=$found; text dest; me=$found; text type; type=$found; text echo
    [ $type = echo ] || found=
    rest=${line#*\"msg_id\":}
    printf '{"src":"%s","dest":"%s","body":{"type":"%s_ok","in_reply_to":%s,"echo":"%s"}}\n' \
        $me $src $type "${rest%%[,\}]*}" "$found$1"
done"#;
    let project = Project(folder("maelstrom"));
    file(&project.0, "node.sh", NODE);
    let scenario = |suffix: &str| {
        format!(
            "{ONE_NODE}interface = 'maelstrom'\ncommand = 'sh node.sh {suffix}'\n\
             [clients]\nworkload = 'echo'\ncount = 1\npause = '500ms'"
        )
    };
    project.run(&scenario(""), 0);
    assert_violates(&project, &scenario("wrong"), "invariant/echo");
}

fn inspecting_a_machine() {
    let project = Project(folder("inspect"));
    let program = "command = 'sh -c \"sleep 1; echo written >/tmp/note; exec sleep 999\"'\ntest.after = 'true'";
    file(&project.0, "s.toml", &format!("{ONE_NODE}{program}"));
    let read = |at, code| {
        project.expect(&["inspect", "s.toml", "--seed=0", at, "--exec=n1", "--", "sh", "-c", "cat /tmp/note"], code)
    };
    assert_has(&read("--at=500ms", 1), &["No such file"]);
    assert_has(&read("--at=1500ms", 0), &["written"]);
}

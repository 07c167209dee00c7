//! Operation templates, against the small HTTP server `api.c` and against shell commands.

use std::fs;

use super::project::Project;
use crate::common::{file, folder};
use crate::scale::scaled;

const ADD: &str = "add = { http = 'POST /{value}' }";
const READ: &str = "read = { http = 'GET /', each = '$.all[*]' }";

const POWER_LOSS: &str =
    "[[fault]]\ncrash = { node = 'n1', max-down = 'any', disk = 'lose-unsynced', at = '1450ms', for = '50ms' }";
const SHORT_HEAL: &str = "[heal]\nat = '1600ms'\nwithin = '1400ms'";

/// The templates start in line 11.
fn scenario(mode: &str, templates: &str, rest: &str) -> String {
    format!(
        "protocol = 'program'\nnodes = 1\nduration = '3s'\nseeds = '0..1'\n[program]\ncommand = './api {{data}} {mode}'\n\
         log.ready = 'listening'\nstart = 'ready'\nports.http = 8000\n[program.operations]\n{templates}\n\
         [clients]\ncount = 1\npause = '100ms'\n{rest}\n"
    )
}

fn set(mode: &str, settings: &str, rest: &str) -> String {
    scenario(mode, &format!("{ADD}\n{READ}\n{settings}"), rest)
}

#[track_caller]
fn shows(text: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| text.contains(part)), "{parts:?} is not in:\n{text}");
}

/// Returns how the operations of seed 0 have ended, other than with a result.
fn fates(project: &Project, scenario: &str) -> Vec<String> {
    let trace = project.trace(scenario);
    let mut fates: Vec<String> = trace.iter().filter_map(|event| Some(event["fate"].as_str()?.to_owned())).collect();
    fates.sort();
    fates.dedup();
    fates
}

#[test]
fn an_operation_fails_only_if_it_certainly_had_no_effect() {
    let project = Project::new("api", "outcomes");
    let rejects = ADD.replace(" }", ", rejected = 503 }");
    let second_step = format!("add = [{{ http = 'GET /' }}, {}]", &rejects["add = ".len()..]);
    for (mode, add, expected) in [
        ("never-closes", ADD, &[][..]),
        ("silent", ADD, &["unknown"]),
        ("fails-late", ADD, &["unknown"]),
        ("busy", &rejects, &["failed"]),
        ("busy", &second_step, &["unknown"]),
    ] {
        let scenario = scenario(mode, &format!("{add}\n{READ}"), "");
        assert_eq!(fates(&project, &scenario), expected, "{mode}: {add}");
        project.run(&scenario, 0);
    }
    let refused =
        set("plain", "", "reads = 0\n[[fault]]\nkill = { node = 'n1', max-down = 'any', at = '1ms', for = '1s' }");
    assert_eq!(fates(&project, &refused), ["failed"]);
    let untrue = scenario("fails-late", &format!("{rejects}\n{READ}"), "");
    shows(&project.run(&untrue, 1), &["which no operation can have written"]);
}

#[test]
fn a_refused_connection_names_the_listeners() {
    let project = Project::new("steps", "listeners");
    for (steps, port, actual) in [
        ("serve 127.0.0.1", "80", "only on 127.0.0.1:80"),
        ("serve 0.0.0.0", "81", "only on 0.0.0.0:80"),
        ("sleep 999", "80", "on no port"),
    ] {
        let scenario = set("", "", "").replace("./api {data}", &format!("./steps say listening {steps}"));
        let path = file(&project.0, "s.toml", &scenario.replace("8000", port));
        let report = project.expect(&["inspect", "--operations", &path], 3);
        shows(&report, &[&format!("n1 listens {actual}"), &format!("need 0.0.0.0:{port}")]);
        assert!(!report.contains("`absent`"), "{report}");
    }
}

#[test]
fn a_tcp_step_does_not_continue_on_another_connection() {
    let steps = "add = [{ tcp = 'GET /', end = ']}' }, { tcp = 'POST /{value}' }]";
    let project = Project::new("api", "session");
    shows(&project.run(&scenario("plain", &format!("{steps}\n{READ}"), ""), 3), &["step 2 of `add`", "no response"]);
}

#[test]
fn odd_responses_are_read_in_full_or_not_at_all() {
    let project = Project::new("api", "responses");
    // Unlike a JSON path, this pattern also finds elements in half of a response.
    let templates = format!("{ADD}\nread = {{ http = 'GET /', each = '[0-9]{{7}}', absent = '\\[]' }}");
    for mode in ["chunked", "latin1", "unframed", "large"] {
        assert_eq!(fates(&project, &scenario(mode, &templates, "")), [""; 0], "{mode}");
    }
    project.run(&scenario("truncated", &templates, "").replace("0..1", "0..2"), 0);
    assert_eq!(fates(&project, &scenario("truncated", &templates, "")), ["failed"]);
    let kills = "reads = 70\n[[fault]]\nkill = { node = 'n1', max-down = 'any', every = '330ms', for = '10ms' }";
    let killed = scenario("unframed", &templates, kills);
    project.run(&killed, 0);
    shows(&serde_json::to_string(&project.trace(&killed)).expect("JSON"), &["incomplete response: connection closed"]);
    shows(&project.run(&scenario("huge", &templates, ""), 3), &["line 12: `read`", "exceeds the limit of 4 MiB"]);
}

#[test]
fn elements_appear_once_and_survive() {
    let project = Project::new("api", "contents");
    project.run(&set("plain", "", POWER_LOSS), 0);
    shows(&project.run(&set("twice", "", ""), 1), &["invariant/set-contents", " twice"]);
    shows(&project.run(&set("phantom", "", ""), 1), &["invariant/set-contents", "returned 42, which no operation"]);
    let steps = "add = [{ http = 'POST /{value}', save.tag = '@ETag' }, { http = 'GET /{tag}', until = 'all' }]";
    let lossy = scenario("buffered", &format!("{steps}\n{READ}"), POWER_LOSS);
    shows(&project.run(&lossy, 1), &["lacks the acknowledged element"]);
    let case = "shaketable-out/s-invariant-set-contents-0.toml";
    project.expect(&["shrink", case, "-o", "small.toml"], 0);
    shows(&project.expect(&["replay", "small.toml"], 1), &["exactly as recorded"]);
}

#[test]
fn a_store_that_buffers_is_held_to_its_bounds() {
    let project = Project::new("api", "bounds");
    let fault = format!("{POWER_LOSS}\n{SHORT_HEAL}");
    project.run(&set("buffered", "durable-within = '600ms'", &fault), 0);
    shows(&project.run(&set("buffered", "durable-within = '50ms'", &fault), 1), &["invariant/set-contents", "lacks"]);
    project.run(&set("delayed", "visible-within = '350ms'", ""), 0);
    project.run(&set("delayed", "visible-within = '350ms'", POWER_LOSS), 0);
    shows(&project.run(&set("delayed", "visible-within = '50ms'", ""), 1), &["invariant/set-contents", "lacks"]);
    shows(&project.run(&set("buffered", "visible-within = '1h'", &fault), 3), &["no element is older"]);
    // A bound on visibility excuses no loss.
    shows(&project.run(&set("buffered", "visible-within = '1s'", &fault), 1), &["invariant/set-contents", "lacks"]);
}

#[test]
fn a_step_polls_until_its_condition_holds() {
    let project = Project::new("api", "polling");
    let polls = |until: &str| {
        let add = format!("add = [{{ http = 'POST /{{value}}' }}, {{ http = 'GET /', until = {until} }}]");
        scenario("delayed", &format!("{add}\n{READ}"), "give-up = '500ms'")
    };
    project.run(&polls("'@Indexed'"), 0);
    shows(&project.run(&polls("200"), 1), &["lacks the acknowledged element"]);
    shows(&project.run(&polls("'never'"), 3), &["step 2 of `add`", "`until` has not matched"]);
}

#[test]
fn replicas_must_agree() {
    let project = Project::new("api", "replicas");
    let two = |add: &str| {
        let templates = format!("{add}\n{READ}\nagree = true\nvisible-within = '100ms'");
        scenario("silent", &templates, &format!("reads = 0\n{SHORT_HEAL}")).replace("nodes = 1", "nodes = 2")
    };
    let both = "add = [{ http = 'POST /{value}', node = 'n1' }, { http = 'POST /{value}', node = 'n2' }]";
    project.run(&two(both).replace("silent", "plain"), 0);
    // Only additions with an unknown outcome stop after the first node.
    shows(&project.run(&two(both), 1), &["invariant/convergence", "which another replica has"]);
}

#[test]
fn a_replica_that_never_serves_again_violates_liveness() {
    let project = Project::new("api", "stuck-replica");
    let templates = format!("add = {{ http = 'POST /{{value}}', node = 'n1' }}\n{READ}\nagree = true");
    let kill = "[[fault]]\nkill = { node = 'n2', at = '100ms', for = '10ms' }";
    let text = scenario("plain", &templates, &format!("reads = 0\n{SHORT_HEAL}\n{kill}"));
    file(&project.0, "once.sh", "mkdir /tmp/started && exec ./api \"$@\"; echo listening; exec sleep 999");
    let text = text.replace("nodes = 1", "nodes = 2").replace("./api", "sh once.sh");
    shows(&project.run(&text, 1), &["liveness/service", "`read` at n2", "the last operation failed: line 12"]);
}

#[test]
#[ignore = "nightly"]
fn an_acknowledged_backup_must_be_readable_and_complete() {
    let project = Project::new("api", "backups");
    let backups = |script: &str, rest: &str| {
        let backup = format!("backup = {{ exec = \"sh -c 'cd {{data}}; {script}' {{value}}\" }}");
        set("plain", &format!("{backup}\nrestore = {{ exec = 'gzip -dc {{data}}/{{value}}' }}"), rest)
    };
    project.run(&backups("gzip <set >$0 && sync $0", POWER_LOSS), 0);
    shows(
        &project.run(&backups("gzip <set >$0", POWER_LOSS), 1),
        &["invariant/backup-contents", "cannot read the backup"],
    );
    shows(
        &project.run(&backups("head -n 2 set | gzip >$0", ""), 1),
        &["invariant/backup-contents", "lacks the element"],
    );
    shows(&project.run(&backups("test $0 = 1000003 && gzip <set >$0", SHORT_HEAL), 3), &["no backup was acknowledged"]);
}

#[test]
fn a_wrong_template_is_an_error_with_its_line() {
    let project = Project::new("api", "mistakes");
    let wrong = |read: &str| scenario("plain", &format!("{ADD}\nread = {{ http = 'GET /', {read} }}"), "");
    shows(&project.run(&wrong("each = '$.al[*]'"), 3), &["line 12: `read` at n1: `each` matches nothing"]);
    shows(&project.run(&wrong("absent = 200"), 3), &["line 12: `read` returned [] instead of 1000001 and 1000002"]);
    let transcript = project.expect(&["inspect", "--operations", "s.toml"], 3);
    shows(&transcript, &["request  POST /1000001 HTTP/1.1", "\"all\": [1000001,1000002]}", "failed: s.toml, line 12"]);
    // The other jobs have begun their runs by then.
    shows(&project.expect(&["hunt", "s.toml", "--runs=8", "--jobs=4"], 3), &["no verdict in 1 run"]);
    let right = file(&project.0, "s.toml", &set("plain", "", ""));
    shows(&project.expect(&["inspect", "--operations", &right], 0), &["result   [1000001,1000002]"]);
    // The other operations would pass without it.
    let kv = "put = { exec = \"sh -c 'echo {value} >{data}/{key}'\" }\nget = { exec = 'cat {data}/{key}', absent = 1 }\n\
              delete = { exec = 'false' }";
    shows(&project.run(&scenario("plain", kv, "cas = 0"), 3), &["line 13: `delete` at n1: no acknowledgement"]);
}

#[test]
fn invalid_templates_are_refused() {
    let project = Project::new("api", "invalid");
    for (add, rest, expected) in [
        ("add = { http = 'POST /{valeu}' }", "", "did you mean `value`"),
        ("add = { http = 'POST /{value|hex}' }", "", "unknown filter `hex`"),
        ("add = { http = 'http://n1/' }", "", "expected a method and a path"),
        ("add = { http = 'POST /', tcp = 'x' }", "", "exactly one of"),
        ("add = []", "", "exactly one of"),
        ("add = [{ http = 'POST /' }, 7]", "", "expected a table"),
        ("add = { http = 'POST /', ok = '(' }", "", "invalid regular expression"),
        ("add = { http = 'POST /', ok = '$.a[1:x]' }", "", "invalid JSON path"),
        ("add = { http = 'POST /', each = 'x' }", "", "`each` does not apply"),
        ("add = { http = 'POST /', node = 'n2' }", "", "unknown node or group `n2`"),
        ("add = { http = 'POST /', headers.A = \"b\\nc\" }", "", "the header `A` is not valid"),
        ("add = { run = 'no-such-command' }", "", "is not on PATH"),
        ("ad = { http = 'POST /' }", "", "did you mean `add`"),
        ("", "", "needs a template for `add`"),
        ("put = { http = 'POST /' }", "", "not the operations of a workload"),
        (ADD, "workload = 'register'", "has no operation `add`"),
        (ADD, "command = 'true'", "replaces the client program"),
        (&format!("{ADD}\nagree = true"), "", "nothing to compare"),
        (&format!("{ADD}\nbackup = {{ exec = 'true' }}"), "", "needs the operation `restore`"),
        ("write = { http = 'POST /' }\nvisible-within = '1s'", "", "only to the workload `set`"),
    ] {
        shows(&project.run(&scenario("plain", &format!("{add}\n{READ}"), rest), 2), &[expected, "s.toml:"]);
    }
}

#[test]
fn templates_reach_a_service_of_a_compose_file() {
    let project = Project(folder("programs-api-compose"));
    project.build("api", &["-static"]);
    fs::create_dir_all(project.0.join("images/api/state")).expect("a directory");
    fs::rename(project.0.join("api"), project.0.join("images/api/api")).expect("a file");
    let service = |name, mode| format!("  {name}: {{ image: api, command: /api /state {mode} }}\n");
    file(&project.0, "compose.yaml", &format!("services:\n{}{}", service("good", "plain"), service("bad", "twice")));
    let scenario = |node| {
        format!(
            "protocol = 'program'\nduration = '2s'\nseeds = '0..1'\n[program]\ncompose = 'compose.yaml'\n\
             [program.operations]\n{node}\nport = 8000\n{ADD}\n{READ}\n[clients]\npause = '300ms'\n"
        )
    };
    shows(&project.run(&scenario(""), 2), &["missing key `node`", "good"]);
    project.run(&scenario("node = 'good'"), 0);
    let in_steps = |count| scenario("").replacen("{ http", "{ node = 'bad', http", count);
    shows(&project.run(&in_steps(1), 2), &["missing key `node`"]);
    shows(&project.run(&in_steps(2), 1), &[" twice"]);
    shows(&project.run(&scenario("node = 'bad'"), 1), &["invariant/set-contents", " twice"]);
}

/// Each workload is a script on the node, with one operation that goes wrong later.
#[test]
fn every_workload_has_templates_sampled() {
    let project = Project(folder("programs-operations-workloads"));
    let cases: [(&str, &[&str], [&str; 2]); 9] = [
        (
            "kv",
            &[
                "put = <echo {value} >{key}>",
                "get = <cat {key}>, absent = 1",
                "cas = <grep -qs {old} {key} && echo {new} >{key}>, declined = { lacks = '@none' }, ok = 0",
                "delete = <rm {key}>, absent = 1",
            ],
            ["echo {value} >{key}", "true"],
        ),
        (
            "counter",
            &["add = <n=$(($(cat {key} 2>&-) + {value})); echo $n >{key}; echo $n>", "read = <cat {key}>, absent = 1"],
            ["echo $n >{key}", "true"],
        ),
        (
            "list",
            &["append = <echo {value} >>{key}; wc -l <{key}>", "read = <cat {key}>, absent = 1"],
            ["cat {key}", "tac {key}"],
        ),
        (
            "queue",
            &["enqueue = <echo {value} >>{key}>", "dequeue = <touch {key}; head -n 1 {key}; sed -i 1d {key}>"],
            ["sed -i 1d {key}", "true"],
        ),
        ("unique-ids", &["generate = <echo {id}>"], ["echo {id}", "echo 1"]),
        ("consensus", &["propose = <test -e {key} || echo {value} >{key}; cat {key}>"], ["cat {key}", "echo {value}"]),
        (
            "lock",
            &[
                "acquire = <ln -s {value} {key}>, declined = 1",
                "release = <readlink {key} | grep -q {value} && rm {key}>, declined = 1",
            ],
            ["rm {key}", "true"],
        ),
        (
            "bank",
            &[
                "transfer = <echo $(($(cat {from} 2>&-) - {amount})) >{from}; echo $(($(cat {to} 2>&-) + {amount})) >{to}>",
                "read = <for k in k1 k2 k3 k4; do n=0; read n 2>&- <$k; echo $k $n; done>, each = '(k.) (.*)'",
            ],
            ["echo $(($(cat {to} 2>&-) + {amount})) >{to}", "true"],
        ),
        (
            "lists",
            &["txn = <{parts}>, each = 'list:(.*)', absent = { status = 0, lacks = 'list:' }, \
             parts = { append = 'echo {value} >>{key}', read = 'echo list: $(cat {key} 2>&-)', join = ';' }"],
            ["{parts}", "rm -f k*; {parts}"],
        ),
    ];
    for (workload, operations, [right, wrong]) in cases.into_iter().step_by(scaled(4, 1)) {
        let template = |line: &&str| {
            let (name, rest) = line.split_once(" = <").expect("a name");
            let (script, keys) = rest.split_once(">, ").unwrap_or_else(|| (&rest[..rest.len() - 1], ""));
            format!("{name} = {{ exec = \"sh -c 'cd {{data}}; {script}'\", {keys} }}\n")
        };
        let templates: String = operations.iter().map(template).collect();
        let scenario = |templates: &str| {
            format!(
                "protocol = 'program'\nnodes = 1\nduration = '1s'\nseeds = '0..1'\n[program]\ncommand = 'sleep 1000'\n\
                 start-timeout = '10ms'\n[program.operations]\n{templates}[clients]\nworkload = '{workload}'\n\
                 count = 1\npause = '50ms'\n"
            )
        };
        project.run(&scenario(&templates), 0);
        let late =
            format!("read c 2>&- <calls; echo $((c += 1)) >calls; if [ $c -gt 3 ]; then {wrong}; else {right}; fi");
        project.run(&scenario(&templates.replace(right, &late)), 1);
    }
}

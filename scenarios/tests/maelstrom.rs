//! Maelstrom nodes from end to end, as shell scripts that need no further packages.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod command_line;
mod hunts;
mod settings;
mod verdicts;

use crate::common::{Output, file, folder, shaketable};

/// Reads each message into variables, and calls the function that has the name of its type.
const LIBRARY: &str = r#"
text() { rest=${line#*\"$1\":\"}; found=${rest%%\"*}; }
number() { rest=${line#*\"$1\":}; found=${rest%%[,\}]*}; }
send() { printf '{"src":"%s","dest":"%s","body":{%s}}\n' "$me" "$1" "$2"; }
reply() { send "$src" "\"type\":\"${type}_ok\",\"in_reply_to\":$id${1:+,$1}"; }
on_init() { reply; }
on_echo() { text echo; reply "\"echo\":\"$found\""; }
serve() {
    while read -r line; do
        text src; src=$found
        text dest; me=$found
        text type; type=$found
        number msg_id; id=$found
        "on_$type"
    done
}
"#;

/// Runs one seed of nodes with these handlers. `rest` continues the table `[clients]`.
fn run(name: &str, handlers: &str, workload: &str, rest: &str) -> Output {
    let folder = folder(&format!("maelstrom-{name}"));
    file(&folder, "node.sh", &format!("{LIBRARY}\n{handlers}\nserve\n"));
    let pause = if rest.starts_with("script") { "" } else { "pause = \"500ms\"\n" };
    let scenario = format!(
        "protocol = \"program\"\nnodes = 2\nduration = \"12s\"\nseeds = \"0..1\"\n\
         [program]\ninterface = \"maelstrom\"\ncommand = \"/bin/sh node.sh\"\n\
         [clients]\nworkload = \"{workload}\"\n{pause}{rest}"
    );
    let out = folder.join("out");
    shaketable(&["run", &file(&folder, "scenario.toml", &scenario), "--out", out.to_str().expect("a path of text")])
}

#[track_caller]
fn assert_ends(output: &Output, code: i32, phrases: &[&str]) {
    let all = format!("{}{}", output.stdout, output.stderr);
    let unwrapped = all.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(output.code, Some(code), "{all}");
    for phrase in phrases {
        assert!(unwrapped.contains(phrase), "no `{phrase}` in:\n{all}");
    }
}

const PASS: i32 = 0;
const VIOLATION: i32 = 1;
const USAGE: i32 = 2;
const INCONCLUSIVE: i32 = 3;

#[test]
fn an_echo_node_passes_across_restarts() {
    let rest = "[[fault]]\ncrash = { node = \"random\", every = \"2s\", for = \"300ms\" }\n[check]\nat-once = true\n";
    assert_ends(&run("echo", "", "echo", rest), PASS, &[": 2 invariants held"]);
}

#[test]
fn a_wrong_echo_is_caught() {
    let output = run("wrong-echo", r#"on_echo() { reply '"echo":"hello"'; }"#, "echo", "");
    assert_ends(&output, VIOLATION, &["invariant/echo", "did not send back \"payload "]);
}

#[test]
fn a_line_that_is_no_message_is_quoted() {
    let output = run("garbage", "echo starting up", "echo", "");
    assert_ends(&output, INCONCLUSIVE, &["printed a line that is no message", "`starting up`"]);
}

#[test]
fn an_unknown_destination_is_named() {
    let output = run("unknown-dest", "on_echo() { send n0; }", "echo", "");
    assert_ends(&output, INCONCLUSIVE, &["unknown `dest` \"n0\"", "the nodes are n1 to n2"]);
}

#[test]
fn a_missing_or_wrong_init_ok_is_named() {
    let silent = run("no-init-ok", "on_init() { :; }", "echo", "");
    assert_ends(&silent, INCONCLUSIVE, &["did not answer `init` with `init_ok` within 10s"]);
    let wrong = run("wrong-init-ok", r#"on_init() { send "$src" '"type":"init_ok"'; }"#, "echo", "");
    assert_ends(&wrong, INCONCLUSIVE, &["must answer `init` with the type `init_ok` and `in_reply_to` 1"]);
}

#[test]
fn a_node_may_use_a_service_before_it_acknowledges_init() {
    let handlers = r#"on_init() { send lin-tso '"type":"ts","msg_id":1'; read -r line; reply; }"#;
    assert_ends(&run("service-in-init", handlers, "echo", ""), PASS, &[]);
}

#[test]
fn the_services_keep_every_digit() {
    let handlers = r#"
        a=18446744073709551617 b=18446744073709551618
        ask() {
            send lin-kv "\"msg_id\":$a,$1"; read -r line
            case $line in *"$2"*"\"in_reply_to\":$a"*) ;; *) echo "$1 gets $line" >&2; exit 1;; esac
        }
        on_init() {
            [ "$me" = n1 ] || { reply; return; }
            ask '"type":"write","key":'$a',"value":{"x":'$a',"y":0.10000000000000000001}' write_ok
            ask '"type":"read","key":'$a '{"x":'$a',"y":0.10000000000000000001}'
            ask '"type":"read","key":'$b '"code":20'
            ask '"type":"cas","key":'$a',"from":{"x":'$b',"y":0.10000000000000000001},"to":1' '"code":22'
            ask '"type":"cas","key":'$a',"from":{"y": 1.0000000000000000001e-1, "x": '$a'},"to":1' cas_ok
            reply
        }"#;
    assert_ends(&run("digits", handlers, "echo", ""), PASS, &[]);
}

#[test]
fn a_node_may_send_to_itself() {
    let handlers = r#"
        on_init() { client=$src; send "$me" '"type":"note","in_reply_to":0'; }
        on_note() { send "$client" '"type":"init_ok","in_reply_to":1'; }"#;
    assert_ends(&run("self", handlers, "echo", ""), PASS, &[]);
}

#[test]
fn a_request_can_be_forwarded_to_a_service_even_if_the_network_duplicates() {
    let handlers = r#"
        forward() { printf '%s"dest":"lin-kv"%s\n' "${line%%\"dest\"*}" "${line#*\"dest\":\"$me\"}"; }
        on_read() { forward; }; on_write() { forward; }; on_cas() { forward; }"#;
    let rest = "keys = 1\n[network]\nduplicate = \"50%\"\n";
    assert_ends(&run("forward", handlers, "lin-kv", rest), PASS, &[]);
}

#[test]
fn a_broadcast_that_stays_on_its_node_is_caught() {
    let handlers = r#"
        on_topology() { ready=yes; reply; }
        on_broadcast() { number message; seen=${seen:+$seen,}$found; reply; }
        on_read() { [ "$ready" ] && reply "\"messages\":[$seen]"; }"#;
    assert_ends(
        &run("local-broadcast", handlers, "broadcast", ""),
        VIOLATION,
        &["invariant/convergence", "still lacks"],
    );
}

#[test]
fn an_unsupported_workload_lists_the_supported_ones() {
    assert_ends(&run("unsupported", "", "files", ""), USAGE, &["`g-set`", "`txn-list-append`"]);
}

/// A register at each node, without any replication.
const LOCAL_REGISTER: &str = r#"
    value=0
    on_write() { number value; value=$found; reply; }
    on_read() { [ "$value" = 0 ] && send "$src" "\"type\":\"error\",\"code\":20,\"in_reply_to\":$id" || reply "\"value\":$value"; }"#;

#[test]
fn a_program_is_checked_for_a_weaker_level() {
    let script = "c1→n1 1s put k1 1\", \"c1→n2 2s get k1\", \"c1→n1 3s get k1";
    let rest = |sessions| format!("script = [\"{script}\"]\n[check]\nlevel = \"causal\"\nsessions = \"{sessions}\"\n");
    let run = |sessions| run(&format!("causal-{sessions}"), LOCAL_REGISTER, "lin-kv", &rest(sessions));
    assert_ends(&run("node"), PASS, &[]);
    assert_ends(&run("client"), VIOLATION, &["consistency/causal", "WriteCOInitRead"]);
}

#[test]
fn final_reads_show_whether_a_program_converges() {
    let forward = r#"
        forward() { printf '%s"dest":"lin-kv"%s\n' "${line%%\"dest\"*}" "${line#*\"dest\":\"$me\"}"; }
        on_read() { forward; }; on_write() { forward; }"#;
    let rest =
        "keys = 1\ncas = 0\nuntil = \"3s\"\n[heal]\nat = \"3s\"\nwithin = \"4s\"\n[check]\nlevel = \"eventual\"\n";
    assert_ends(&run("converges", forward, "lin-kv", rest), PASS, &[]);
    assert_ends(
        &run("diverges", LOCAL_REGISTER, "lin-kv", rest),
        VIOLATION,
        &["consistency/eventual", "reads of k1 differ"],
    );
    let forgets = format!("{LOCAL_REGISTER}\non_write() {{ reply; }}");
    assert_ends(&run("forgets", &forgets, "lin-kv", rest), VIOLATION, &["consistency/lost-write", "k1 has no value"]);
    let late = run("late-writes", LOCAL_REGISTER, "lin-kv", &rest.replace("until = \"3s\"", "until = \"7s\""));
    assert_ends(&late, VIOLATION, &["consistency/eventual", "reads of k1 differ"]);
}

#[test]
fn replicas_get_the_whole_bound_after_the_last_write() {
    let slow = r#"
        on_copy() { number value; [ $found -gt $value ] && value=$found; }
        on_write() {
            on_copy; reply; other=n1; [ $me = n1 ] && other=n2
            (sleep 3; send $other "\"type\":\"copy\",\"value\":$value") &
        }"#;
    for (name, heal) in [("default", ""), ("stated", "[heal]\nat = '3s'\nwithin = '4s'\n")] {
        let rest = format!("count = 1\nkeys = 1\ncas = 0\n{heal}[check]\nlevel = 'eventual'\n");
        assert_ends(&run(&format!("slow-{name}"), &format!("{LOCAL_REGISTER}{slow}"), "lin-kv", &rest), PASS, &[]);
        let never = run(&format!("never-{name}"), LOCAL_REGISTER, "lin-kv", &rest);
        assert_ends(&never, VIOLATION, &["consistency/eventual", "reads of k1 differ"]);
        assert!(!never.stdout.contains(" 9.6s …"), "the report shows the first reads:\n{}", never.stdout);
    }
}

#[test]
fn the_options_of_maelstrom_are_in_the_help_only_with_a_binary() {
    let has_option = |args: &[&str]| crate::common::shaketable(args).stdout.contains("--node-count");
    assert!(!has_option(&["run", "--help"]) && !has_option(&["hunt", "--help"]));
    assert!(has_option(&["run", "--bin", "node", "--help"]));
}

//! Tests histories that could be read in more than one way.

use super::{assert_all, edn, json};

#[test]
fn a_failed_cas_did_not_take_effect_in_any_format() {
    let log =
        "0 :invoke :write 2\n0 :ok :write 2\n1 :invoke :cas [2 1]\n1 :fail :cas [2 1]\n2 :invoke :read\n2 :ok :read 2";
    let maps = edn(&[("write", ":value 2", ""), ("cas", ":value [2 1]", ":value [2 1]")]);
    let objects = json(&[("write", "'value':2", ""), ("cas", "'value':[2,1]", "'value':[2,1]")]);
    let table = "process,f,value,start,end,status\n0,write,2,1,2,ok\n1,cas,[2 1],3,4,fail\n";
    let maps = maps.replace(":process 1 :type :ok", ":process 1 :type :fail");
    let (before, after) = objects.rsplit_once("\"ok\"").expect("the cas completes");
    assert_all(
        "recorded-failed-cas",
        &[
            (log.into(), "", 0, "pass `--strict-cas`"),
            (log.replace(" :", ",:"), "--input log", 0, "3 operations"),
            (log.into(), "--strict-cas", 1, "cas [2 1] → differs"),
            (log.replace(":fail :cas [2 1]", ":fail :cas [2 1] :refused"), "--strict-cas", 0, "3 operations"),
            (maps.clone(), "", 4, "2 operations"),
            (format!("{before}\"fail\"{after}"), "", 4, "2 operations"),
            (table.into(), "", 4, "2 operations"),
            (maps, "--strict-cas", 2, "`--strict-cas` applies only to Jepsen logs"),
        ],
    );
}

#[test]
fn invocations_need_no_process_if_they_do_not_overlap() {
    let skew = "[{:index 0, :type :invoke, :value [[:append :a 1] [:append :b 1]]}
                 {:index 1, :type :ok, :value [[:append :a 1] [:append :b 1]]}
                 {:index 2, :type :invoke, :value [[:r :a nil] [:r :b nil]]}
                 {:index 3, :type :ok, :value [[:r :a [1]] [:r :b []]]}]";
    let stale = r#"{"type":"invoke","f":"write","value":1} {"type":"ok"} {"type":"invoke","f":"read"} {"type":"ok"}"#;
    let stale = stale.replace("} {", "}\n{");
    let invoke = "{:type :invoke :f :read}";
    assert_all(
        "recorded-anonymous",
        &[
            (skew.into(), "", 1, "G-single"),
            (stale.clone(), "", 1, "read → nil"),
            (stale.replacen("\"ok\"", "\"info\"", 1), "", 0, "2 operations"),
            (stale, "--level sequential", 0, "each operation is a process of its own"),
            ("type,f,value\ninvoke,write,1\nok,write,1\ninvoke,read,\nok,read,2\n".into(), "", 1, "read → 2"),
            ("f,value,start,end\nwrite,1,1,5\nread,1,2,3\n".into(), "", 0, "2 operations"),
            ("user,f,value,start,end\nann,write,1,1,5\n".into(), "", 2, "`process`"),
            (invoke.repeat(2), "", 2, "operations that overlap need a `process`"),
            (edn(&[("read", "", "")]) + invoke, "", 2, "invocation without a process"),
            (format!("{invoke}{{:type :ok}}\n{}", edn(&[("read", "", "")])), "", 2, "invocation without a process"),
        ],
    );
}

#[test]
fn names_and_values_that_look_alike_get_a_note() {
    let table = |key: &str| format!("process,f,key,value,start,end\n1,write,caf\u{e9},10,1,2\n2,read,{key},10,3,4\n");
    let values = |read: &str| json(&[("write", "'value':'on'", ""), ("read", "", &format!("'value':'{read}'"))]);
    let keys = json(&[("write", "'key':1,'value':5", ""), ("read", "'key':'1'", "")]);
    let transactions = edn(&[
        ("txn", ":value [[:w :a 1]]", ":value [[:w :a 1]]"),
        ("txn", ":value [[:r :b nil]]", ":value [[:r :b 1]]"),
    ]);
    let processes = "process,f,value,start,end\nann,write,1,1,2\nan\u{200b}n,read,,3,4\n";
    assert_all(
        "recorded-lookalikes",
        &[
            (
                table("cafe\u{301}"),
                "",
                1,
                r#""caf\u{e9}" and "cafe\u{301}" look alike, but are treated as different keys"#,
            ),
            (table("caf\u{e9}\0"), "", 1, r#""caf\u{e9}\u{0}" look alike"#),
            (table("\u{1b}[31mcaf\u{e9}\u{1b}[0m"), "", 1, r#""\u{1b}[31mcaf\u{e9}\u{1b}[0m" look alike"#),
            (table("tea"), "", 1, "`--initial`"),
            (values("on\u{a0}"), "", 1, r#""on" and "on\u{a0}" look alike, but are treated as different values"#),
            (transactions.replace(":b", ":\u{ff41}"), "", 1, r":a and :\u{ff41} look alike"),
            (keys, "", 0, r#"1 and "1" look alike, but are treated as different keys"#),
            (processes.into(), "--level sequential", 0, "treated as different processes"),
        ],
    );
}

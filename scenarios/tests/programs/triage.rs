//! The triage report of a sweep or a hunt.

use std::fs;

use super::exit_codes::NOTHING_FOUND;
use crate::common::file;
use crate::programs::project::Project;
use crate::programs::search::{SCRIPT, TWO_CRASHES, UNAIMED_KILLS, script};
use crate::reports::count_valid_links;

/// Runs a command, and returns its report.
fn report(project: &Project, command: &str, name: &str, code: i32) -> String {
    project.expect(&command.split(' ').chain(["--report", name]).collect::<Vec<_>>(), code);
    fs::read_to_string(project.0.join(name)).expect("a report")
}

/// Returns the cells of the last row with this text, in a Markdown report.
fn row<'a>(report: &'a str, text: &str) -> Vec<&'a str> {
    let line = report.lines().rfind(|line| line.starts_with('|') && line.contains(text));
    line.unwrap_or_else(|| panic!("no row with {text}:\n{report}")).split('|').skip(1).map(str::trim).collect()
}

/// Returns the trace of the run whose `replay` command is in a cell.
fn trace(project: &Project, cell: &str) -> String {
    let (_, arguments) = cell.trim_end_matches('`').split_once("replay ").expect("a command");
    project.expect(&["trace", "--as=json"].into_iter().chain(arguments.split(' ')).collect::<Vec<_>>(), 0)
}

#[test]
fn each_cause_is_new_known_or_regressed() {
    let project = script("triage-status", TWO_CRASHES, "");
    let first = report(&project, "run s.toml --seed=0 --out=cases", "first.html", 1);
    let (old, new) =
        if first.contains("panic: page") { ("panic: page", "error: no") } else { ("error: no", "panic: page") };
    let statuses = |command: &str| {
        let text = report(&project, command, "r.md", 1);
        [old, new].map(|cause| row(&text, cause)[0].split([' ', '<']).next().expect("a word").to_owned())
    };
    assert_eq!(statuses("run s.toml --seeds=0..10 --known=first.html"), ["known", "new"]);
    assert_eq!(statuses("hunt s.toml --strategy=file --from=0 --runs=10 --known=cases"), ["known", "new"]);
    assert!(report(&project, "run s.toml --seed=0 --known=r.md", "next.md", 1).contains("Not seen again"));
    fs::copy(project.0.join("s.toml"), project.0.join("other.toml")).expect("a copy");
    assert_eq!(statuses("run other.toml --seeds=0..10 --known=cases"), ["new", "new"]);

    project.expect(&["regress", "add", "cases/s-invariant-no-unplanned-exit-0.toml", "--name=a", "--runs=0"], 0);
    assert_eq!(statuses("run s.toml --seeds=0..10"), ["known", "new"]);
    let case = fs::read_to_string(project.0.join("scenarios/regressions/a.toml")).expect("a case");
    file(&project.0, "scenarios/regressions/a.toml", &case.replace("verdict = ", "verdict = 'pass' # "));
    assert_eq!(statuses("run s.toml --seeds=0..10 --known=first.html"), ["regressed", "new"]);
}

#[test]
fn shards_give_the_same_causes_examples_and_coverage() {
    let project = script("triage-shards", TWO_CRASHES, "log.sometimes.panic = 'panic'\nlog.sometimes.error = 'error'");
    let whole = report(&project, "run s.toml --seeds=3..13", "whole.md", 1);
    for shard in ["--shard=1/3", "--shard=2/3", "--shard=3/3"] {
        project.command(&["run", "s.toml", "--seeds=3..13", shard, "--out=shards"]);
    }
    let merged = report(&project, "merge shards", "merged.md", 1);
    assert_eq!(whole.split_once("###").expect("sections").1, merged.split_once("###").expect("sections").1);
    let rows = ["panic: page", "error: no"].map(|cause| (cause, row(&whole, cause)));
    assert_eq!(rows.iter().map(|(_, cells)| cells[2].parse::<u64>().expect("runs")).sum::<u64>(), 10);
    for (cause, cells) in rows {
        assert!(trace(&project, cells[5]).contains(cause), "{cells:?}");
    }
}

#[test]
fn each_property_has_its_result_and_a_run_that_shows_it() {
    let node = "echo side $(($(od -An -N2 -tu2 /dev/urandom) % 2))";
    let project = script("triage-examples", node, "log.sometimes = { s0 = 'side 0', s1 = 'side 1', s2 = 'side 2' }");
    for command in ["run s.toml --seeds=0..10", "hunt s.toml --strategy=file --from=0 --runs=10"] {
        let text = report(&project, command, "r.md", 0);
        let example = |side: u8| row(&text, &format!("`log/s{side}`"))[5];
        assert!([0, 1].iter().all(|side| trace(&project, example(*side)).contains(&format!("log: side {side}"))));
        assert_eq!((row(&text, "`log/s2`")[0], example(2)), ("missed<br>never true", ""));
        assert!(row(&text, "`liveness`")[0].starts_with("not tested") && !text.contains("`panic`"));
        let seed = |side| example(side).trim_matches('`').rsplit(' ').next()?.parse::<u64>().ok();
        let growth = text.split("### ").find(|section| section.starts_with("Coverage over time")).expect("a section");
        assert_eq!(row(growth, "s.toml")[2].parse().ok(), seed(0).max(seed(1)).map(|seed| seed + 1));
        report(&project, command, "pages/r.html", 0);
        assert_eq!(count_valid_links(&project.0.join("pages/r.html")), 3);
    }
}

#[test]
#[ignore = "nightly"]
fn a_property_that_only_a_branch_satisfies_gets_a_case() {
    let node = "test -e /tmp/half && echo interrupted; test -e /tmp/whole && exec sleep 999
    sleep 1; : >/tmp/half; echo migrating; mv /tmp/half /tmp/whole";
    let project = script("triage-branch", node, "");
    let keys = format!("log.sometimes.rare = 'interrupted'\n{UNAIMED_KILLS}");
    file(&project.0, "s.toml", &(SCRIPT.replace("10s", "3s") + &keys));
    project.expect(&["hunt", "s.toml", "--from=0", "--runs=28"], NOTHING_FOUND);
    let text = report(&project, "hunt s.toml --runs=28", "r.md", NOTHING_FOUND);
    let example = row(&text, "`log/rare`")[5];
    assert!(example.contains("/examples/") && trace(&project, example).contains("log: interrupted"), "{example}");
}

#[test]
fn binaries_have_the_versions_of_their_packages() {
    let project = script("triage-versions", "cat deb/usr/bin/a conda/bin/b c d >/tmp/all", "");
    for (path, bytes) in [
        ("deb/usr/bin/a", &b"#!"[..]),
        ("deb/var/lib/dpkg/info/one:amd64.list", b"/.\n/bin/a\n"),
        ("deb/var/lib/dpkg/status", b"Package: one-more\nVersion: 9\n\nPackage: one\nVersion: 1:2-3\n"),
        ("conda/bin/b", b"#!"),
        ("conda/conda-meta/two-server-4.5-h0_1.json", br#"{"files": ["bin/b"]}"#),
        ("c", b"\xff Go buildinf:\x08path\tx\nmod\tthree\tv6.7.8\t\ndep\tother\tv1\n"),
        ("d", b""),
    ] {
        let path = project.0.join(path);
        fs::create_dir_all(path.parent().expect("a directory")).and_then(|()| fs::write(path, bytes)).expect("a file");
    }
    let text = report(&project, "run s.toml --seed=0", "r.md", 0);
    let versions = ["/a`", "/b`", "/c`", "/d`"].map(|name| row(&text, name)[1]);
    assert_eq!(versions, ["one 1:2-3", "two-server 4.5", "three v6.7.8", ""]);
    assert_eq!(row(&text, "/d`")[2], "`e3b0c44298fc1c14`");
}

#[test]
fn an_invalid_baseline_is_refused_before_any_run() {
    let project = script("triage-invalid", "", "");
    file(&project.0, "r.html", "<html>");
    file(&project.0, "cut.md", "\n<!-- shaketable-failures 1 [{");
    file(&project.0, "bad.toml", "\nprotocol =");
    for (known, message) in [
        ("gone.html", "cannot read gone.html"),
        ("s.toml", "has no list of failures"),
        ("cut.md", "cut.md:2: invalid"),
        ("bad.toml", "line 2"),
        ("r.html", "would overwrite"),
    ] {
        let text = project.expect(&["hunt", "s.toml", "--runs=1", "--report=r.html", "--known", known], 2);
        assert!(text.contains(message) && !text.contains("hunting"), "{text}");
    }
}

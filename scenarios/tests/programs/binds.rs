//! Bind mounts that are large or unreadable.

use super::containers::App;

/// The source is four times as large as a machine's disk.
const SMALL_DISK: &str = "limits.disk-mib = 10\n";
const SOURCE: &str = "mkdir -p src/lib src/modules src/__pycache__; truncate -s 40M src/large; cp /bin/sleep src/lib
                      for name in a b c d; do echo $name >src/$name; done; touch src/modules/of-host";
const MOUNT: &str = "working_dir: /app, volumes: ['./src:/app', /app/modules]";
const CRASH: &str = "[[fault]]\ncrash = { node = 'a', at = '3s', for = '1s', disk = 'lose-unsynced' }\n";

fn app(name: &str) -> App {
    let app = App::new(name);
    app.shell(SOURCE);
    app
}

#[test]
fn a_large_source_is_writable_and_loses_power_without_a_copy() {
    let app = app("large-bind");
    let script = "echo $(ls . modules) $(cat ?).; sleep 2; echo synced >>a; sync a; \
                  echo lost >>b; rm c; mv d e; echo new >f; echo $(cat ?).; sleep 99";
    let first = ".: a b c d large lib modules modules: a";
    let expected = format!("{first} b c d.|a synced b lost d new.|{first} synced b c d.");
    let lines = format!("{SMALL_DISK}{CRASH}");
    app.write(&[(script, MOUNT)], &lines).logs(&expected);
    app.write(&[(script, MOUNT), ("sleep 99", MOUNT)], &lines).logs(&expected);
    assert_eq!(app.shell("cat src/?"), "a\nb\nc\nd\n");

    app.shell("echo A >src/a");
    let services = [("echo shared >>a; sleep 99", MOUNT), ("sleep 1; echo $(cat a)", MOUNT)];
    app.write(&services, SMALL_DISK).logs("A shared");
    app.write(&services, "groups.a.image = ''\ngroups.a.workdir = '/app'").logs("A shared");
    let script = "echo >a || echo refused $(cat a)";
    app.write(&[(script, "working_dir: /app/src, volumes: ['.:/app:ro']")], SMALL_DISK).logs("refused A");
}

#[test]
fn a_snapshot_restores_a_large_source() {
    let script = "set -e; echo 1 >a; rm b; lib/sleep 2; [ $(cat a) = 1 -a ! -e b -a ! -e lib/new ]; \
                  echo 2 >a; echo >b; echo >lib/new; sleep 99";
    app("restored-bind").write(&[(script, MOUNT)], SMALL_DISK).passes_from_snapshots();
}

#[test]
fn unreadable_files_are_omitted_with_a_warning() {
    let app = App::new("unreadable-bind");
    app.shell("mkdir -p src/pgdata; touch src/pgdata/old src/key src/code");
    let boot = |volume: &str| {
        app.write(&[("echo has $(ls /app).", &format!("volumes: ['{volume}']"))], "");
        // Root would read any file.
        app.shell(&format!(
            "[ $(id -u) != 0 ] || as_user='setpriv --bounding-set=-dac_override,-dac_read_search'
             chmod 0 src/pgdata src/key
             SHAKETABLE_CACHE=cache $as_user '{}' inspect --boot s.toml 2>&1 || echo exit $?
             chmod 700 src/pgdata src/key",
            env!("CARGO_BIN_EXE_shaketable")
        ))
    };
    for (volume, parts) in [
        ("./src/pgdata:/app", ["src/pgdata, which you may not read", "a | has ."]),
        ("./src:/app", ["src/key and 1 more", "a | has code."]),
        ("./src/key:/key", ["`a` cannot mount", "exit 2"]),
        ("./src/key:/key:ro", ["will not be able to read it", "a | has of-image."]),
    ] {
        let report = boot(volume);
        assert!(parts.iter().all(|part| report.contains(part)), "{report}");
    }
}

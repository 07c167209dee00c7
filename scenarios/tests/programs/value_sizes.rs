//! Large values that a server damages or refuses.

use super::exit_codes::NOTHING_FOUND;
use super::project::{Project, assert_has};
use crate::common::{file, folder};

const STORE: &str = r#"
protocol = "program"
nodes = 1
duration = "1s"
seeds = "0..1"

[clients]
count = 1
keys = 1
pause = "100ms"

[program]
command = "sh -c 'echo leader; exec sleep 9999'"
log.leader = "leader"
consensus = true

[program.operations]
write = { exec = "sh write.sh {value}" }
read = { exec = "sh read.sh" }
"#;

/// `write` stores `$1` in `/tmp/value`, and `read` prints that file.
fn project(name: &str, write: &str, read: &str) -> Project {
    let project = Project(folder(&format!("value-sizes-{name}")));
    file(&project.0, "write.sh", write);
    file(&project.0, "read.sh", &format!("if [ -e /tmp/value ]; then {read} </tmp/value; fi"));
    project
}

const WRITE: &str = "printf %s $1 >/tmp/value";

#[test]
fn a_hunt_reports_the_sizes_that_it_omits() {
    let hunt = |limit: u32| {
        let write = format!("[ ${{#1}} -le {limit} ] || {{ echo too long; exit 1; }}; {WRITE}");
        let project = project("omitted", &write, "cat");
        project.expect(&["hunt", &file(&project.0, "s.toml", STORE), "--runs=1", "--from=5"], NOTHING_FOUND)
    };
    assert_has(&hunt(100), &["large values, because 2048 bytes fail without faults", "too long", "value-size = 2048"]);
    assert_has(&hunt(4000), &["values above 2048 bytes, because 32768 bytes fail without faults"]);
    assert!(!hunt(40_000).contains("fail without faults"));
}

#[test]
fn a_value_that_loses_part_of_its_padding_is_a_wrong_result() {
    let scenario = format!("{STORE}value-size = 3000");
    let damage = "a value was written with 3000 bytes, but returned with 512";
    let overwritten =
        project("overwritten", "[ -e /tmp/value ] && n=512; printf %s $1 | tail -c ${n:-9999} >/tmp/value", "cat");
    assert_has(&overwritten.run(&scenario, 1), &["check invariant/valid-results", damage]);
    // If that happens from the start, the template may be the cause.
    assert_has(
        &project("always", WRITE, "tail -c 512").run(&scenario, 3),
        &["a template fails without faults", damage],
    );
}

#[test]
fn a_number_or_a_selected_part_is_no_damaged_value() {
    let scenario = format!("{STORE}value-size = 3000");
    project("number", WRITE, "sed -E 's/^0+(.)/\\1/'").run(&scenario, 0);
    project("column", WRITE, "tail -c 20").run(&scenario, 0);
    project("part", WRITE, "cat").run(&scenario.replace("read.sh\"", r#"read.sh", value = '(\d{100})\s*$'"#), 0);
}

//! The fault `preempt`, `libvoidstar.so` and function coverage.

use std::fs;

use super::compiler;
use super::project::Project;
use crate::common::{file, folder};

fn compile(source: &str, name: &str) -> Project {
    let project = Project(folder(&format!("programs-preemption-{name}")));
    compiler::compile(source, &["-pthread", "-ldl"], &project.0.join("p"));
    project
}

fn bank(name: &str) -> Project {
    compile("docs/examples/programs/races/bank.c", name)
}

fn probe(name: &str) -> Project {
    compile("scenarios/tests/programs/breakpoints.c", name)
}

fn calm(mode: &str) -> String {
    format!("protocol = 'program'\nnodes = 1\nduration = '8s'\nseeds = '0..2'\n[program]\ncommand = './p {mode}'\n")
}

fn fault(keys: &str) -> String {
    format!("[[fault]]\npreempt = {{ node = 'n1', at = '0s', for = '1s', {keys} }}\n")
}

/// Returns the log lines of seed 0 that contain a text.
fn lines(project: &Project, scenario: &str, text: &str) -> Vec<String> {
    let trace = project.trace(scenario);
    let effects = trace.iter().filter_map(|event| event["effects"].as_array()).flatten();
    effects.filter_map(|effect| effect.as_str().filter(|line| line.contains(text)).map(str::to_owned)).collect()
}

#[test]
fn races_between_system_calls_need_the_fault() {
    let project = bank("races");
    for (mode, symptom) in [("lost-update", "lost update"), ("lock-order", "deadlock")] {
        project.run(&calm(mode), 0);
        assert!(project.run(&(calm(mode) + &fault("rate = '30%'")), 1).contains(symptom));
    }
    project.run(&(calm("correct") + &fault("rate = '30%'")), 0);
}

#[test]
fn each_key_takes_effect() {
    let project = bank("keys");
    let stalls = |keys| lines(&project, &(calm("correct") + &fault(keys)), "(preempted thread");
    let aimed = stalls("only = 'deposit', by = '3ms', seed = 1");
    assert!(!aimed.is_empty() && aimed.iter().all(|line| line.contains("for 3000us in deposit at p+0x")), "{aimed:?}");
    assert_ne!(stalls("only = 'deposit', by = '3ms', seed = 2"), aimed);
    let in_library = stalls("only = 'libc'");
    assert!(!in_library.is_empty() && in_library.iter().all(|line| line.contains("at libc")), "{in_library:?}");
    assert!(stalls("rate = '0%'").is_empty());
}

#[test]
fn rust_functions_have_their_demangled_names() {
    const SYMBOL: &str = "_RNvCsjrHSEGnQ3l9_4bank7deposit";
    let project = Project(folder("programs-preemption-rust-names"));
    let flags = ["-pthread", &format!("-Ddeposit={SYMBOL}")];
    compiler::compile("docs/examples/programs/races/bank.c", &flags, &project.0.join("p"));
    let name = "bank::deposit";
    let aimed = fault(&format!("only = '{name}', by = '3ms', seed = 1"));
    let scenario = format!("{}{aimed}", calm("correct"));
    let stalls = lines(&project, &scenario, "(preempted thread");
    assert!(!stalls.is_empty());
    assert!(stalls.iter().all(|line| line.contains(&format!(" in {name} at "))), "{stalls:?}");
}

#[test]
fn stalls_end_with_the_fault() {
    let (project, scenario) = (bank("end"), calm("correct") + &fault("rate = '100%', by = '1h', only = 'serve'"));
    let log = lines(&project, &scenario, "log: ");
    assert!(log.len() == 3 && log[2].contains("the total is correct"), "{log:?}");
}

#[test]
fn coverage_lists_unreached_functions_and_changes_no_run() {
    let project = probe("coverage");
    let read = |name| fs::read_to_string(project.0.join(name)).expect("the file was written");
    for faults in [String::new(), fault("rate = '20%'")] {
        file(&project.0, "s.toml", &(calm("") + "log.sometimes.done = 'done at'\n" + &faults));
        project.expect(&["run", "s.toml", "--digests=plain"], 0);
        project.expect(&["run", "s.toml", "--digests=covered", "--function-coverage=run.txt"], 0);
        assert_eq!(read("plain"), read("covered"));
    }
    file(&project.0, "s.toml", &calm(""));
    project.command(&["hunt", "s.toml", "--runs=2", "--from=0", "--function-coverage=hunt.txt"]);
    for report in [read("run.txt"), read("hunt.txt")] {
        let is_listed = |name: &str| report.contains(&format!("\t{name}\n"));
        assert_eq!(["never_called", "erfc"].map(is_listed), [true; 2]);
        assert_eq!(["main", "only_in_child", "while_blocked", "erf", "cbrt"].map(is_listed), [false; 5]);
    }
    assert!(project.expect(&["run", "s.toml", "--function-coverage=s.toml"], 2).contains("would overwrite"));
}

#[test]
fn the_bundled_library_reports_assertions_and_preempts_at_edges() {
    let project = probe("library");
    assert!(project.run(&calm("library"), 1).contains("no library"));
    let scenario = calm("library") + "libvoidstar = true\n";
    project.run(&scenario, 0);
    let preempted = scenario + &fault("rate = '50%'");
    assert!(project.run(&preempted, 1).contains("/sum"));
    // Only an edge has an address inside the two bytes of the indirect call.
    let stalls = lines(&project, &preempted, " in add at ");
    let program = fs::read(project.0.join("p")).expect("the program");
    let offset = |line: &String| usize::from_str_radix(line.rsplit_once("+0x")?.1.trim_end_matches(')'), 16).ok();
    let is_edge = |at: usize| matches!(program[at % 0x40_0000 - 1..], [0xff, 0xd0..=0xd7, ..]);
    assert!(stalls.iter().filter_map(offset).any(is_edge), "{stalls:?}");
}

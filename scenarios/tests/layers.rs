//! The crates, and the modules of the larger ones, form layers. They import only from lower ones.
#![allow(clippy::disallowed_methods)] // It reads the sources.

use std::fs;
use std::path::{Path, PathBuf};

use crate::readable::{names, sources};

/// The modules of the core crate, from top to bottom, as in `docs/internals/architecture.md`.
const CORE_LAYERS: &[&str] = &[
    "lib",
    "current",
    "program",
    "harness",
    "registry",
    "ci",
    "cases",
    "sweep",
    "trace",
    "execution",
    "scenario",
    "stored",
    "runtime",
    "input",
    "debug",
    "guard",
    "output",
];

/// The modules of the crate of the commands, from top to bottom.
const COMMAND_LAYERS: &[&str] = &[
    "lib",
    "entry",
    "commands",
    "options",
    "triage",
    "search",
    "regressions",
    "describe",
    "shards",
    "stored",
    "input",
    "output",
];

/// The modules of the simulator, from top to bottom. Each `mod.rs` says what belongs there.
const SIMULATOR_LAYERS: &[&str] = &[
    "lib", "adapters", "protocol", "explore", "world", "judge", "node", "trace", "machine", "result", "plan", "faults",
    "param", "check", "facts", "spec", "base",
];

/// The subsystems of the crate of programs, from top to bottom. Its `lib.rs` describes them.
const PROGRAM_LAYERS: &[&str] = &[
    "lib",
    "commands",
    "hunt",
    "backend",
    "reference",
    "implied",
    "compose",
    "prepare",
    "generator",
    "runtime",
    "explain",
    "workload",
    "startup",
    "machine",
    "decoders",
    "load",
    "spec",
    "faults",
    "keys",
];

/// The subsystems of the supervisor, from top to bottom. Its `mod.rs` describes them.
const SUBSYSTEMS: &[&str] = &[
    "recording",
    "snapshot",
    "machine",
    "scheduling",
    "debugging",
    "calls",
    "kernel",
    "state",
    "breakpoints",
    "data_directory",
    "sandbox",
    "x86_64",
    "tracing",
];

/// A directory whose modules form layers.
struct Layers {
    directory: &'static str,
    /// The start of an absolute path to one of its modules.
    prefix: &'static str,
    order: &'static [&'static str],
}

const CORE: Layers = Layers { directory: "crates/core/src", prefix: "crate::", order: CORE_LAYERS };
const COMMANDS: Layers = Layers { directory: "crates/commands/src", prefix: "crate::", order: COMMAND_LAYERS };
const SIMULATOR: Layers = Layers { directory: "../sim/src", prefix: "crate::", order: SIMULATOR_LAYERS };
const PROGRAMS: Layers = Layers { directory: "crates/programs/src", prefix: "crate::", order: PROGRAM_LAYERS };
const SUPERVISOR: Layers = Layers { directory: "crates/guest/src/linux", prefix: "crate::linux::", order: SUBSYSTEMS };

/// Returns the path at the start of a text, with its group in braces if it has one.
fn leading_path(text: &str) -> &str {
    let mut depth = 0;
    let end = text.find(|letter: char| match letter {
        '{' => {
            depth += 1;
            false
        }
        '}' if depth > 0 => {
            depth -= 1;
            false
        }
        _ => depth == 0 && !letter.is_alphanumeric() && !"_:".contains(letter),
    });
    &text[..end.unwrap_or(text.len())]
}

/// Returns the higher layers that a file names outside its comments and its inline tests.
fn upward_imports(layers: &Layers, file: &Path, text: &str) -> Vec<String> {
    let file = file.with_extension("");
    let module: Vec<_> = file.iter().filter(|part| *part != "mod").collect();
    let layer = layers.order.iter().position(|layer| module[0] == *layer);
    let allowed =
        &layers.order[layer.unwrap_or_else(|| panic!("add the module of {} to its layers", file.display()))..];
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let code: Vec<&str> = code.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
    let (code, mut paths) = (code.join("\n"), Vec::new());
    for root in [layers.prefix.to_owned(), "super::".repeat(module.len())] {
        code.split(&root).skip(1).for_each(|rest| names(&[], leading_path(rest), &mut paths));
    }
    paths.into_iter().filter_map(|path| path.into_iter().next()).filter(|top| !allowed.contains(&&**top)).collect()
}

/// Returns the modules that a file declares only for tests, as paths without an extension.
fn test_modules(file: &Path, text: &str) -> Vec<PathBuf> {
    let declarations = text.split("#[cfg(test)]\n").chain(text.split("#[cfg(all(test, ").skip(1)).skip(1);
    let names = declarations.filter_map(|rest| {
        let line = rest.lines().find(|line| !line.starts_with("#[") && !line.ends_with(")]"))?;
        line.strip_prefix("mod ")?.strip_suffix(';')
    });
    names.map(|name| file.with_file_name(name)).collect()
}

/// Returns the files in the layers with their content, except those that only tests compile.
fn files_of(layers: &Layers) -> Vec<(PathBuf, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join(layers.directory);
    let read = |file: PathBuf| {
        (file.strip_prefix(&root).expect("a source").to_owned(), fs::read_to_string(file).expect("text"))
    };
    let mut files: Vec<(PathBuf, String)> = sources(&root).into_iter().map(read).collect();
    let tests: Vec<PathBuf> = files.iter().flat_map(|(file, text)| test_modules(file, text)).collect();
    files.retain(|(file, _)| file != "mod.rs" && !tests.iter().any(|test| file.with_extension("").starts_with(test)));
    assert!(files.len() > 100, "only {} files were checked", files.len());
    files
}

#[test]
fn no_import_points_upwards() {
    for layers in [SIMULATOR, CORE, COMMANDS, PROGRAMS, SUPERVISOR] {
        let files = files_of(&layers);
        let found = files.iter().map(|(file, text)| (file, upward_imports(&layers, file, text)));
        let found: Vec<_> = found.filter(|(_, layers)| !layers.is_empty()).collect();
        assert!(found.is_empty(), "these files import from higher layers: {found:#?}");
    }
}

#[test]
fn the_judge_knows_no_engine_and_no_protocol() {
    let mut judge = files_of(&SIMULATOR);
    judge.retain(|(file, _)| file.starts_with("judge"));
    assert!(judge.len() > 20);
    for (file, text) in judge {
        let has_word = |word| text.split(|letter: char| !letter.is_alphanumeric()).any(|found| found == word);
        assert!(!has_word("Core"), "{} names the engine", file.display());
        assert!(!text.contains("N: Node") && !text.contains("&mut Cluster"), "{} reaches a node", file.display());
    }
}

/// Returns the lines that mention programs, except in descriptions of keys, which are for users.
fn mentions_of_programs(text: &str) -> Vec<&str> {
    let mut is_description = false;
    let mut mentions = Vec::new();
    for line in text.lines() {
        is_description |= line.contains("doc: \"");
        let lower = line.to_lowercase();
        if !is_description && ["program", "container", "compose", "docker"].iter().any(|word| lower.contains(word)) {
            mentions.push(line);
        }
        is_description &= line.ends_with('\\');
    }
    mentions
}

#[test]
fn the_simulator_knows_no_programs() {
    assert_eq!(mentions_of_programs("doc: \"for \\\n programs\",\nfn is_program() {}"), ["fn is_program() {}"]);
    for (file, text) in files_of(&SIMULATOR) {
        assert_eq!(mentions_of_programs(&text), [""; 0], "{}", file.display());
    }
}

#[test]
fn only_a_control_run_excuses() {
    let files = [SIMULATOR, CORE, COMMANDS, PROGRAMS].into_iter().flat_map(|layers| files_of(&layers));
    let excusing = Vec::from_iter(files.filter(|(_, text)| text.contains("table.excuse(")).map(|(file, _)| file));
    assert_eq!(excusing, [Path::new("world/control_run.rs")]);
}

#[test]
fn each_crate_depends_only_on_those_that_the_architecture_lists() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let page = fs::read_to_string(root.join("docs/internals/architecture.md")).expect("text");
    let rows = Vec::from_iter(page.lines().filter(|line| line.starts_with("| `") && line.contains("/` |")));
    assert!(rows.len() >= 10);
    for row in rows {
        let cells = Vec::from_iter(row.split('|').map(str::trim));
        let manifest = fs::read_to_string(root.join(cells[1].trim_matches('`')).join("Cargo.toml")).expect("a crate");
        let tables = manifest.split("\n[").filter(|table| table.contains("dependencies]") && !table.contains("dev-"));
        let lines = tables.flat_map(str::lines).filter_map(|line| line.strip_prefix("shaketable-"));
        let mut used = Vec::from_iter(lines.filter_map(|line| line.split(['.', ' ']).next()));
        let mut listed = Vec::from_iter(cells[3].split('`').skip(1).step_by(2));
        used.sort_unstable();
        listed.sort_unstable();
        assert_eq!(used, listed, "{row}");
    }
}

#[test]
fn the_architecture_lists_the_layers_in_their_order() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/internals/architecture.md");
    let page = fs::read_to_string(page).expect("text");
    for (first, order) in [("adapters ", SIMULATOR_LAYERS), ("program, ", CORE_LAYERS), ("entry ", COMMAND_LAYERS)] {
        let block = page.split("```text\n").find(|block| block.starts_with(first)).expect("a list of layers");
        let lines = block.lines().take_while(|line| *line != "```");
        let listed = Vec::from_iter(lines.flat_map(|line| line.split("  ").next().unwrap_or_default().split(", ")));
        assert_eq!(listed, order[order.len() - listed.len()..]);
        assert!(order[..order.len() - listed.len()].iter().all(|layer| ["lib", "current"].contains(layer)));
    }
}

#[test]
fn only_one_subsystem_knows_the_instruction_set() {
    let is_specific = |text: &str| ["iced_x86", "user_regs_struct", "X86_64"].iter().any(|name| text.contains(name));
    let specific = files_of(&SUPERVISOR).into_iter().filter(|(_, text)| is_specific(text)).map(|(file, _)| file);
    let (inside, outside): (Vec<_>, Vec<_>) = specific.partition(|file| file.starts_with("x86_64"));
    assert!(!inside.is_empty() && outside.is_empty(), "move these files to `x86_64`: {outside:?}");
}

#[test]
fn each_form_of_an_upward_import_is_detected() {
    let cases: [(&str, &str, &[&str]); 8] = [
        ("sweep/tally.rs", "use crate::cases::replay::compare;", &["cases"]),
        ("sweep/tally.rs", "use crate::{guard, cases::{replay, regress::read}};", &["cases", "cases"]),
        ("sweep/tally.rs", "fn f() { crate::harness::test(1) }", &["harness"]),
        ("sweep/tally.rs", "use super::super::ci;", &["ci"]),
        ("sweep/mod.rs", "#[cfg(test)]\nmod tests;\nuse super::ci::Options;", &["ci"]),
        ("guard.rs", "use crate::Program;", &["Program"]),
        ("sweep/tally.rs", "use super::counts;\nuse crate::scenario::Scenario;\n/// [crate::cases]", &[]),
        ("sweep/tally.rs", "#[cfg(test)]\nmod tests {\n    use crate::cases;\n}", &[]),
    ];
    for (file, text, expected) in cases {
        assert_eq!(upward_imports(&CORE, Path::new(file), text), expected, "{text}");
    }
    assert_eq!(upward_imports(&SIMULATOR, Path::new("node/ctx.rs"), "use crate::world::Watch;"), ["world"]);
    let imports = "use crate::linux::kernel::Kernel;\nuse crate::model::file::File;";
    assert_eq!(upward_imports(&SUPERVISOR, Path::new("state/task.rs"), imports), ["kernel"]);
    // A re-export at the root would hide the subsystem that an item comes from.
    let imports = "use crate::printable;\nuse super::super::machine::config::Config;";
    assert_eq!(upward_imports(&PROGRAMS, Path::new("load/binds.rs"), imports), ["printable", "machine"]);
}

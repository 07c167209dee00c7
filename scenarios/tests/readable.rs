//! The code stays readable: short comment lines, and few files that import each other in a circle.
//! The numbers may only fall.
#![allow(clippy::disallowed_methods)] // It reads the sources.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use petgraph::algo::tarjan_scc;
use petgraph::graph::DiGraph;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

const CRATES: [&str; 4] = ["sim", "protocols", "reports", "scenarios"];

/// A module of a crate, as its path below `src`: `["raft", "log"]`.
type Module = Vec<String>;

/// All source files below a folder, in order.
pub(crate) fn sources(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut folders = vec![folder.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a folder") {
            let path = entry.expect("an entry").path();
            if path.is_dir() && !path.ends_with("target") {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                found.push(path);
            }
        }
    }
    found.sort();
    assert!(!found.is_empty(), "no source in {}", folder.display());
    found
}

/// Every comment line of a crate that `wrong` objects to, with its place and the objection. Code in
/// examples is none.
fn objections(crate_name: &str, wrong: impl Fn(&str) -> Option<String>) -> Vec<String> {
    let mut found = Vec::new();
    for path in sources(&Path::new(ROOT).join(crate_name)) {
        if path.ends_with("readable.rs") {
            continue;
        }
        let text = fs::read_to_string(&path).expect("text");
        let mut in_example = false;
        for (number, line) in text.lines().enumerate().filter(|(_, line)| line.trim_start().starts_with("//")) {
            in_example ^= line.contains("```");
            if !in_example {
                found.extend(wrong(line).map(|why| format!("{}:{}: {why}", path.display(), number + 1)));
            }
        }
    }
    found
}

#[test]
fn comment_lines_have_at_most_a_hundred_characters() {
    for crate_name in CRATES {
        let found = objections(crate_name, |line| {
            let length = line.chars().count();
            (length > 100 && !line.contains("://")).then(|| format!("{length} characters"))
        });
        assert!(found.is_empty(), "\n{}", found.join("\n"));
    }
}

/// The modules of a crate with their sources, without their tests.
fn modules(crate_name: &str) -> BTreeMap<Module, String> {
    let folder = Path::new(ROOT).join(crate_name).join("src");
    let mut modules = BTreeMap::new();
    for path in sources(&folder) {
        let below = path.strip_prefix(&folder).expect("below it").with_extension("");
        let mut module: Module = below.iter().map(|part| part.to_string_lossy().into_owned()).collect();
        if module.iter().any(|part| part.contains("test")) {
            continue;
        }
        if module.last().is_some_and(|last| ["mod", "lib", "main"].contains(&last.as_str())) {
            module.pop();
        }
        let text = fs::read_to_string(&path).expect("text");
        let code: Vec<&str> = text.lines().take_while(|line| *line != "#[cfg(test)]").collect();
        let code = code.into_iter().map(|line| line.split("//").next().unwrap_or_default());
        modules.insert(module, code.collect::<Vec<_>>().join("\n"));
    }
    modules
}

/// The paths that a `use` names: `super::{a, b::c}` names two.
pub(crate) fn names(prefix: &[&str], tree: &str, found: &mut Vec<Module>) {
    let (path, inner) = match tree.split_once('{') {
        Some((path, inner)) => (path, inner.rsplit_once('}').map(|(inner, _)| inner)),
        None => (tree.split(" as ").next().unwrap_or_default(), None),
    };
    let mut all = prefix.to_vec();
    all.extend(path.split("::").map(str::trim).filter(|part| !part.is_empty()));
    let Some(inner) = inner else {
        return found.push(all.into_iter().map(str::to_owned).collect());
    };
    let (mut depth, mut begin) = (0, 0);
    for (place, letter) in inner.char_indices().chain([(inner.len(), ',')]) {
        match letter {
            '{' => depth += 1,
            '}' => depth -= 1,
            ',' if depth == 0 => {
                if !inner[begin..place].trim().is_empty() {
                    names(&all, &inner[begin..place], found);
                }
                begin = place + 1;
            }
            _ => {}
        }
    }
}

/// The module that a path leads to, as seen from another. None if it is not in this crate.
fn resolve(from: &Module, path: &Module, modules: &BTreeMap<Module, String>) -> Option<Module> {
    let mut parts = path.iter().map(String::as_str).peekable();
    let mut module = match parts.next()? {
        "crate" => Module::new(),
        "self" => from.clone(),
        "super" => from[..from.len().checked_sub(1)?].to_vec(),
        _ => return None,
    };
    while parts.next_if_eq(&"super").is_some() {
        module.pop();
    }
    for part in parts {
        module.push(part.to_owned());
        if !modules.contains_key(&module) {
            module.pop();
            break;
        }
    }
    Some(module)
}

/// The files of a crate that import each other in a circle. A folder's own file is left out: it may
/// use what is in the folder, and be used by it.
fn circles(crate_name: &str) -> Vec<Vec<String>> {
    let modules = modules(crate_name);
    let is_file =
        |module: &Module| !modules.keys().any(|other| other.len() > module.len() && other.starts_with(module));
    let mut graph = DiGraph::new();
    let nodes: BTreeMap<&Module, _> =
        modules.keys().filter(|module| is_file(module)).map(|module| (module, graph.add_node(module))).collect();
    for (module, code) in modules.iter().filter(|(module, _)| nodes.contains_key(module)) {
        let statements = code.split(';').filter_map(|statement| {
            let statement = statement.rsplit_once("use ").filter(|(before, _)| {
                before.trim_end().rsplit('\n').next().is_some_and(|line| line.trim().is_empty() || line.contains("pub"))
            });
            statement.map(|(_, tree)| tree)
        });
        let mut found = Vec::new();
        statements.for_each(|tree| names(&[], tree, &mut found));
        for target in found.iter().filter_map(|path| resolve(module, path, &modules)) {
            if let Some(&target) = nodes.get(&target).filter(|_| target != *module) {
                graph.update_edge(nodes[module], target, ());
            }
        }
    }
    assert!(2 * graph.edge_count() > graph.node_count(), "{crate_name}: the imports were not understood");
    let circles = tarjan_scc(&graph).into_iter().filter(|circle| circle.len() > 1);
    circles.map(|circle| circle.into_iter().map(|node| graph[node].join("::")).collect()).collect()
}

#[test]
fn few_files_import_each_other_in_a_circle() {
    for (crate_name, most) in [
        ("sim", 14),
        ("sim/crates/server", 0),
        ("protocols", 0),
        ("protocols/crates/agreement", 0),
        ("protocols/crates/pipelines", 0),
        ("protocols/crates/stores", 0),
        ("reports", 0),
        ("reports/text", 4),
        ("scenarios/crates/commands", 0),
        ("scenarios/crates/core", 2),
        ("scenarios/crates/programs", 0),
        ("scenarios/crates/histories", 2),
        ("scenarios/crates/guest", 10),
    ] {
        let circles = circles(crate_name);
        let files: usize = circles.iter().map(Vec::len).sum();
        assert!(files <= most, "{crate_name}: {files} files in circles, {most} at most: {circles:#?}");
    }
}

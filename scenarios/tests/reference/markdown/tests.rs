//! Tests that the reference is complete, and that its examples work.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use serde_json::Value;
use shaketable_commands::describe::explainer;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::load::{load, raw};
use shaketable_core::scenario::texts;
use shaketable_core::trace::trace_writer::trace;
use shaketable_sim::base::rng::Seed;
use shaketable_text::Side;

use super::pages::capitalized;
use super::*;
use crate::common::folder;
use crate::reference::shipped;

fn rendered() -> Vec<(&'static str, String)> {
    let mut pages = Pages::default();
    write(&mut pages, &shipped(), &Examples::read());
    pages.finish()
}

/// Returns the text of all pages without the markup of links.
fn prose() -> String {
    let all = String::from_iter(rendered().into_iter().map(|(_, text)| text));
    let link = regex_lite::Regex::new(r"\[(`[^`]*`(?: in `[^`]*`)?)\]\([^)]*\)").expect("a valid pattern");
    link.replace_all(&all, "$1").into_owned()
}

/// Returns the content of each TOML block, from the end of its opening line.
fn toml_blocks(markdown: &str) -> impl Iterator<Item = &str> {
    markdown.split("```toml").skip(1).map(|rest| rest.split_once("```").expect("the block ends").0)
}

/// Loads the scenarios of the examples, without executing their programs.
fn scenarios() -> Vec<Scenario> {
    let (folder, tables) = (folder("reference-examples"), Tables { needs_discovery: false, ..shipped() });
    let files = Vec::from_iter(Examples::read().files.into_iter().map(|(name, text)| (folder.join(name), text)));
    for (path, text) in &files {
        fs::create_dir_all(path.parent().expect("it is in the folder")).expect("a folder");
        fs::write(path, text).expect("a file");
    }
    #[cfg(unix)]
    for (path, _) in files.iter().filter(|(_, text)| text.starts_with("#!")) {
        fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o755)).expect("a script");
    }
    let (mut loaded, mut errors) = (Vec::new(), String::new());
    for (path, text) in files.iter().filter(|(path, _)| path.extension().is_some_and(|end| end == "toml")) {
        match load(path, text, &tables) {
            Ok(scenario) => loaded.push(scenario),
            Err(error) => errors += &format!("{error}\n"),
        }
    }
    assert!(errors.is_empty(), "{errors}");
    loaded
}

#[test]
fn markup_is_escaped_only_outside_code_spans() {
    assert_eq!(escape("a <b> *c* [d] `<e*>`"), r"a \<b> \*c\* \[d] `<e*>`");
}

#[test]
fn a_mention_becomes_a_link_only_in_prose() {
    let mut pages = Pages::default();
    pages.open("one");
    let target = pages.heading(2, "`a/b`", "");
    pages.link_mentions("`a/b`".to_owned(), &target);
    pages.paragraph("`a/b`, [`a/b`](c.md), `a`\n\n```\n`a/b`\n```");
    assert_eq!(pages.finish()[0].1, "\n## `a/b`\n\n[`a/b`](#ab), [`a/b`](c.md), `a`\n\n```\n`a/b`\n```\n");
}

#[test]
fn a_key_without_an_example_is_reported() {
    let examples = Examples::read();
    examples.excerpt("network.absent", None);
    assert_eq!(examples.missing(), ["network.absent"]);
}

#[test]
fn every_example_is_toml_as_users_write_it() {
    let all = String::from_iter(rendered().into_iter().map(|(_, text)| text));
    for example in toml_blocks(&all) {
        raw::read(example).unwrap_or_else(|error| panic!("{example}: {error}"));
        assert!(example.contains(" = "), "{example}");
    }
    for expected in [
        "nodes = 5",
        "[network]\nloss = \"1%\"",
        "[clients]\nworkload = \"kv\"\ncas = 30",
        "[[fault]]\ncrash = { node = \"it\", when = { committed = 100 } }",
        "[program.groups.db.healthcheck]\ncommand = \"./admin ping\"",
        "[program.groups.api.mounted-files.\"/etc/token\"]\nuid = 999",
        "[check]\nleases = true",
    ] {
        assert!(toml_blocks(&all).any(|example| example.trim() == expected), "{expected}");
    }
}

#[test]
fn a_page_defines_the_terms_that_it_and_its_definitions_use() {
    let terms = |page, text| Vec::from_iter(guide::terms(page, text).into_iter().map(|(term, _)| term));
    assert_eq!(terms("keys", "Permanent faults, and a healthy zxid."), ["heal", "permanent fault"]);
    assert_eq!(terms("protocols", "a `zxid`"), ["epoch", "zxid"]);
}

#[test]
fn the_pages_omit_no_declaration_and_no_text() {
    let (tables, prose) = (shipped(), prose());
    let is_shown = |text: &str| memchr::memmem::find(prose.as_bytes(), text.as_bytes()).is_some();
    let declared = meanings(&tables).into_iter().map(|meaning| summary(&meaning));
    let texts =
        declared.chain(texts::entries(tables.backend_reference().texts).into_iter().flat_map(|entry| entry.paragraphs));
    let missing = Vec::from_iter(texts.filter(|text| !is_shown(&escape(text)) && !is_shown(&capitalized(text))));
    assert!(missing.is_empty(), "check the kinds and names of {missing:#?}");
}

#[test]
fn every_key_and_fault_has_a_heading_and_an_example() {
    let (tables, prose) = (shipped(), prose());
    let mut entries = BTreeSet::new();
    for entry in prose.split("\n##") {
        let (Some(title), mut paragraphs) = (entry.split('`').nth(1), entry.split("\n\n").skip(1)) else { continue };
        let name = title.rsplit('.').next().unwrap();
        let sets_it = |example: &str| ["\n", " "].iter().any(|start| example.contains(&format!("{start}{name} = ")));
        if toml_blocks(entry).any(sets_it) {
            entries.insert((name, paragraphs.next().unwrap().to_owned()));
        }
    }
    let keys = meanings(&tables).into_iter().filter_map(|meaning| match meaning.summary {
        Summary::Key(key) => Some((key.name, key.doc)),
        Summary::Text(_) => None,
    });
    let declared = keys.chain(tables.all_faults().map(|fault| (fault.name, fault.doc)));
    let missing = Vec::from_iter(declared.filter(|(name, doc)| !entries.contains(&(*name, sentence(doc)))));
    assert!(missing.is_empty(), "{missing:#?}");
}

/// Each scenario of programs has a descriptor of its own, so only loading it reveals its
/// properties.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "programs need Linux")]
fn the_examples_load_and_each_of_their_properties_has_an_entry() {
    let (tables, prose, scenarios) = (shipped(), prose(), scenarios());
    let explain = explainer(&tables);
    let backend = tables.backend_reference();
    for workload in backend.workloads.into_iter().flat_map(|set| set.workloads) {
        assert!(scenarios.iter().any(|it| it.workload.name == workload.name), "add an example of {}", workload.name);
    }
    let protocols = scenarios.iter().map(|scenario| scenario.protocol).chain(tables.protocols);
    let invariants = protocols.flat_map(|it| &it.properties).map(|it| format!("invariant/{}", it.name));
    let caught = tables.protocols.iter().flat_map(|it| &it.bugs).map(|bug| bug.caught_by.to_owned());
    // A violation of linearizability is named after its operation.
    let caught = caught.filter(|name| !name.starts_with("linearizability/") && name.contains('/'));
    let caught = caught.map(|name| name.trim_end_matches("-realtime").trim_end_matches("-process").to_owned());
    for name in invariants.chain(caught).collect::<BTreeSet<_>>() {
        explain(&name).unwrap_or_else(|unknown| panic!("{unknown}"));
        assert!(prose.contains(&format!("# `{name}`\n")), "{name} has no entry");
    }
}

#[test]
fn the_keys_that_enable_properties_load() {
    let tables = shipped();
    for (_, setting) in Examples::read().enabling_keys() {
        let text = format!("protocol = 'raft'\nraft.read = 'lease'\nheal = {{}}\n{setting}\n");
        load(Path::new("some.toml"), &text, &tables).unwrap_or_else(|error| panic!("{error}"));
    }
}

#[test]
fn the_page_on_traces_names_every_field_and_kind_of_event() {
    let (_, page) = rendered().into_iter().find(|(page, _)| *page == "trace").unwrap();
    let (_, text) = Examples::read().files.into_iter().find(|(name, _)| name == "faults.toml").unwrap();
    let failing = concat!(env!("CARGO_MANIFEST_DIR"), "/negative/directed/raft-local-reads.toml");
    let mut names = BTreeSet::new();
    for text in [text, fs::read_to_string(failing).unwrap()] {
        let scenario = load(Path::new("some.toml"), &text, &shipped()).unwrap_or_else(|error| panic!("{error}"));
        trace(Subject { scenario: &scenario, side: Side::Own }, Seed(0), &mut |line| {
            let line: Value = serde_json::from_str(&line.to_json()).unwrap();
            let lists = ["effects", "data"].iter().filter_map(|list| line[list].as_array()).flatten();
            let objects =
                [&line, &line["now"], &line["history"], &line["verdict"]["violation"]].into_iter().chain(lists);
            names.extend(objects.filter_map(Value::as_object).flat_map(|object| object.keys().cloned()));
            names.extend(line["kind"].as_str().map(str::to_owned));
        });
    }
    assert!(["heal", "dropped", "culprit"].iter().all(|name| names.contains(*name)), "{names:?}");
    names.retain(|name| !page.contains(&format!("`{name}`")));
    assert!(names.is_empty(), "describe {names:?} in texts/trace.txt");
}

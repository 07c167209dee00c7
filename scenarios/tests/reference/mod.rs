//! Generates `docs/reference/generated` from the declarations behind `--help` and `explain`, and
//! tests that the committed pages are current.

mod markdown;
mod printed_words;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::LazyLock;
use std::{env, fs};

use clap::{Arg, Command};
use shaketable_commands::commands::dispatch::{CommandLine, EXIT_CODES};
use shaketable_commands::describe::{What, explainer, list};
use shaketable_core::registry::Registry;
use shaketable_core::scenario::tables::Tables;
use shaketable_programs::Programs;

use crate::common::ROOT;
use markdown::{Examples, Pages, escape, sentence};

/// Returns the tables of the binary.
fn shipped() -> Tables {
    static SHIPPED: LazyLock<Tables> = LazyLock::new(|| Tables {
        backend: Some(&Programs),
        ..Registry::with_shipped(shaketable_all_protocols::all()).tables()
    });
    *SHIPPED
}

/// The name and title of each page.
const PAGES: &[(&str, &str)] = &[
    ("commands", "Commands and options"),
    ("keys", "Scenario keys"),
    ("faults", "Fault types"),
    ("protocols", "Protocols and their settings"),
    ("workloads", "Workloads"),
    ("checks", "Checks, levels and models"),
    ("properties", "Properties"),
    ("results", "Results"),
    ("reports", "Contents of reports"),
    ("trace", "Trace format"),
    ("limits", "Limits"),
    ("search", "The search for bugs in protocols"),
    ("program-keys", "Scenario keys for programs"),
    ("program-search", "The search for bugs in programs"),
    ("test-commands", "Test commands and suites"),
    ("compose", "Compose keys and images"),
    ("linux", "Differences from Linux"),
    (SYSTEM_CALLS, "System calls"),
];

/// The supervisor's crate generates this page.
const SYSTEM_CALLS: &str = "system-calls";

/// Returns the short and the long form of an option.
fn forms(option: &Arg) -> String {
    let short = option.get_short().map(|short| format!("`-{short}`, ")).unwrap_or_default();
    format!("{short}`{option}`")
}

/// Returns the help of an option, with its default and its values.
fn description(option: &Arg) -> String {
    let help = option.get_long_help().or(option.get_help()).map(ToString::to_string).unwrap_or_default();
    let (first, rest) = help.split_at(help.find("\n\n").unwrap_or(help.len()));
    let mut text = sentence(first);
    let takes_values = option.get_action().takes_values();
    for default in option.get_default_values().iter().filter(|_| takes_values) {
        text += &format!(" Default: `{}`.", default.display());
    }
    text.extend(option.get_env().map(|name| format!(" Variable: `{}`.", name.display())));
    let mut values = option.get_possible_values();
    values.retain(|value| takes_values && !value.is_hide_set());
    if !values.is_empty() && values.iter().all(|value| value.get_help().is_none()) {
        let names = Vec::from_iter(values.drain(..).map(|value| format!("`{}`", value.get_name())));
        text += &format!(" Values: {}.", names.join(", "));
    }
    text += &escape(rest);
    text += if values.is_empty() { "" } else { "\n" };
    for value in values {
        text += &format!("\n- `{}`", value.get_name());
        text.extend(value.get_help().map(|help| format!(": {}", escape(&help.to_string()))));
    }
    text
}

fn options(command: &Command) -> impl Iterator<Item = &Arg> {
    command.get_arguments().filter(|it| !it.is_hide_set() && it.get_id() != "help")
}

fn list_item(option: &Arg) -> String {
    format!("- {}: {}", forms(option), description(option).replace('\n', "\n  ").replace("\n  \n", "\n\n"))
}

/// Returns the visible commands below `parent`, each with its full name.
fn subcommands<'a>(parent: &'a Command, prefix: &str) -> Vec<(String, &'a Command)> {
    let mut all = Vec::new();
    for command in parent.get_subcommands().filter(|it| !it.is_hide_set() && it.get_name() != "help") {
        let name = format!("{prefix}{}", command.get_name());
        all.push((name.clone(), command));
        all.extend(subcommands(command, &format!("{name} ")));
    }
    all
}

/// Writes the options that several commands have, and returns the link to each by its list item.
fn write_shared_options(pages: &mut Pages, commands: &[(String, &Command)]) -> BTreeMap<String, String> {
    pages.heading(2, "Shared options", "");
    let all = commands.iter().flat_map(|(name, command)| options(command).map(move |it| (name, it, list_item(it))));
    let (all, mut links) = (Vec::from_iter(all), BTreeMap::new());
    for (command, option, item) in &all {
        let is_shared = all.iter().filter(|(.., other)| other == item).count() > 1;
        if let (Some(long), true) = (option.get_long(), is_shared && !links.contains_key(item)) {
            let target = pages.heading(3, &format!("`--{long}`"), command);
            pages.paragraph(&format!("{}: {}", forms(option), description(option)));
            links.insert(item.clone(), format!("[`--{long}`]({target})"));
        }
    }
    links
}

fn write_commands(pages: &mut Pages, examples: &Examples) {
    let mut program = CommandLine { extension: Some(&Programs), has_demo: true }.full();
    program.build();
    let commands = subcommands(&program, "");
    // The shared options end the page, but the commands need their links first.
    let mut scratch = Pages::default();
    scratch.open("commands");
    let shared = write_shared_options(&mut scratch, &commands);

    pages.open("commands");
    pages.paragraph(&format!("```text\n{EXIT_CODES}\n```"));
    for (name, command) in &commands {
        let target = pages.heading(2, &format!("`{name}`"), "");
        pages.index_group(name, &target);
        let about = command.get_long_about().or(command.get_about()).expect("a description");
        pages.paragraph(&sentence(&about.to_string()));
        pages.paragraph(&format!("```text\n{}\n```", (*command).clone().render_usage()));
        if !command.has_subcommands() {
            pages.paragraph(&format!("```sh\n{}\n```", examples.commands(name)));
        }
        let (common, own): (Vec<_>, Vec<_>) = options(command).map(list_item).partition(|it| shared.contains_key(it));
        own.iter().for_each(|item| pages.paragraph(item));
        if !common.is_empty() {
            let links = Vec::from_iter(common.iter().map(|item| shared[item].as_str()));
            pages.paragraph(&format!("Shared options: {}.", links.join(", ")));
        }
        command.get_after_help().into_iter().for_each(|help| pages.paragraph(&format!("```text\n{help}\n```")));
    }
    write_shared_options(pages, &commands);
}

/// Returns the first page, which links to every page, command, key, fault and property.
fn index(pages: &Pages) -> String {
    let mut text =
        "\nThese pages have the same text as `shaketable COMMAND --help` and `shaketable explain NAME`.\n".to_owned();
    let (indexed, others): (Vec<_>, Vec<_>) = PAGES.iter().partition(|(name, _)| !pages.index(name).is_empty());
    for (name, title) in indexed {
        text += &format!("\n## {title}\n\n[Overview]({name}.md)\n\n{}", pages.index(name));
    }
    text += "\n## Further pages\n\n";
    text.extend(others.iter().map(|(name, title)| format!("- [{title}]({name}.md)\n")));
    text
}

#[test]
fn the_reference_pages_are_current() {
    let directory = Path::new(ROOT).join("docs/reference/generated");
    let (mut written, examples) = (Pages::default(), Examples::read());
    markdown::write(&mut written, &shipped(), &examples);
    write_commands(&mut written, &examples);
    assert_eq!(examples.missing(), [""; 0], "add these to scenarios/tests/reference/markdown/examples.txt");
    let mut pages = written.finish();
    pages.push(("README", index(&written)));
    for (name, body) in &pages {
        let mut titles = PAGES.iter().chain(&[("README", "Generated reference")]);
        let (_, title) = titles.find(|(page, _)| page == name).expect("the page has a title");
        let text = format!("# {title}\n\n<!-- Generated by `make reference`. Do not edit. -->\n{body}");
        let path = directory.join(format!("{name}.md"));
        if env::var_os("RENEW_PAGE").is_some() {
            fs::write(&path, &text).expect("the page is writable");
        }
        assert!(
            fs::read_to_string(&path).is_ok_and(|stored| stored == text),
            "{name}.md is stale; run `make reference`"
        );
    }
    for entry in fs::read_dir(directory).expect("a directory") {
        let path = entry.expect("an entry").path();
        let mut names = pages.iter().map(|(name, _)| *name).chain([SYSTEM_CALLS]);
        assert!(names.any(|name| path.ends_with(format!("{name}.md"))), "{} is not generated", path.display());
    }
}

#[test]
fn the_workloads_of_programs_are_listed_and_their_keys_explained() {
    let tables = shipped();
    let (listed, explain) = (list(What::Workloads, &tables), explainer(&tables));
    let backend = tables.backend_reference();
    let workloads = backend.own_workloads();
    assert!(workloads.len() >= 5);
    for workload in workloads {
        assert!(listed.lines().any(|line| line.starts_with(workload.name)), "{}:\n{listed}", workload.name);
        for name in workload.params.iter().map(|param| param.name).chain([workload.name]) {
            let text = explain(name).unwrap_or_else(|unknown| panic!("{unknown}"));
            assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
        }
    }
}

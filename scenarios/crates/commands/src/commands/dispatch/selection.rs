//! Finds the Compose file of a directory, and joins the Compose options to a command's inputs.

use std::path::{Path, PathBuf};
use std::slice;

use shaketable_core::input::selection::{ComposeOptions, Selection};
use shaketable_core::output::own_files::{HUNT_LEDGER, HUNT_LOCK};
use shaketable_core::output::shell::quoted;
use shaketable_core::output::terminal::tell;
use shaketable_core::scenario::files::{self, SCENARIOS};
use shaketable_core::scenario::load::{application_in, is_compose, is_saved_case, is_scenario, uses_compose};
use shaketable_core::scenario::origin::CaseSettings;
use shaketable_core::scenario::tables::Tables;

use super::{Command, Session};
use crate::commands::regress::Regress;

/// Replaces the inputs of a command by the names of [selections](Selection).
///
/// # Errors
/// If the options apply to no input, or `--build` fails.
pub fn select(command: &mut Command, session: &Session<'_>) -> Result<(), String> {
    let selector = Selector {
        takes_cases: !matches!(command, Command::Hunt(_) | Command::Shrink(_)),
        compares: matches!(command, Command::Run(_)),
        ..Selector::new(session)
    };
    match command {
        Command::Run(args) => {
            selector.several(&mut args.paths, &args.compose)?;
            args.paths = rows(&args.paths)?;
            Ok(())
        }
        Command::Regress { what: Regress::Add { case, settings, images, .. } } if !settings.is_empty() => {
            let options = ComposeOptions { build: images.build, ..ComposeOptions::default() };
            selector.single(case, &options.with_overrides(settings.clone()))
        }
        Command::Hunt(args) => selector.several(&mut args.paths, &args.compose),
        Command::Ci(args) => selector.several(&mut args.paths, &args.compose),
        Command::Shrink(args) => selector.single(&mut args.path, &args.compose),
        Command::List(args) if args.lists_scenarios() => selector.several(&mut args.paths, &args.compose),
        Command::Replay(args) => selector.single(&mut args.path, &args.compose),
        Command::Trace(args) => selector.single(&mut args.path, &args.compose),
        Command::Metrics(args) => selector.single(&mut args.path, &args.compose),
        Command::Blame(args) => selector.single(&mut args.path, &args.compose),
        Command::Regress { what } => match what.inputs_to_build() {
            Some(paths) => {
                let mut files = Vec::from_iter(paths.iter().flat_map(|path| selector.scenarios_in(path)));
                // The command reports that it has no cases.
                let options = ComposeOptions { build: !files.is_empty(), ..ComposeOptions::default() };
                selector.each(files.iter_mut().collect(), &options)
            }
            None => Ok(()),
        },
        Command::Diff(args) => {
            selector.each([&mut args.one].into_iter().chain(&mut args.other).collect(), &args.compose)
        }
        _ => Ok(()),
    }
}

/// Replaces each input by one for each combination of its values.
fn rows(inputs: &[PathBuf]) -> Result<Vec<PathBuf>, String> {
    let mut names = Vec::new();
    for Selection { file, options } in inputs.iter().map(|input| Selection::of(input)) {
        names.extend(options.rows()?.into_iter().map(|options| Selection { file: file.clone(), options }.name()));
    }
    Ok(names)
}

/// Joins the options of a command to its inputs.
pub struct Selector<'a> {
    tables: &'a Tables,
    /// Whether a directory's regression cases accompany its Compose file.
    takes_cases: bool,
    /// Whether a key may have several values.
    compares: bool,
    quiet: bool,
}

/// Returns the text of an input. The command itself reports one that cannot be read.
fn text(path: &Path) -> String {
    files::read_text(path).unwrap_or_default()
}

fn is_output(file: &Path) -> bool {
    file.ancestors().skip(1).any(|directory| {
        directory.ends_with("shaketable-out")
            || [HUNT_LEDGER, HUNT_LOCK].iter().any(|name| directory.join(name).exists())
    })
}

impl<'a> Selector<'a> {
    pub fn new(session: &'a Session<'_>) -> Selector<'a> {
        Selector { tables: &session.tables, takes_cases: true, compares: false, quiet: session.look.quiet }
    }

    /// Returns a selector that allows several values of a key.
    pub fn comparing(self) -> Selector<'a> {
        Selector { compares: true, ..self }
    }

    fn note(&self, text: &str) {
        if !self.quiet {
            tell(&format!("note: {text}\n"));
        }
    }

    fn scenarios_in(&self, directory: &PathBuf) -> Vec<PathBuf> {
        files::find(slice::from_ref(directory), self.tables).map(|(found, _)| found).unwrap_or_default()
    }

    /// For commands that search directories. A directory's scenarios precede its Compose file.
    fn several(&self, paths: &mut Vec<PathBuf>, options: &ComposeOptions) -> Result<(), String> {
        let is_built_in = *paths == [Path::new(SCENARIOS)] && !paths[0].exists();
        if is_built_in && options.is_given() {
            *paths = vec![".".into()];
        } else if is_built_in && let Some(found) = application_in(Path::new("."), options, self.tables) {
            self.note(&format!("this command does not test {}; to do so, add the argument `.`", quoted(&found.file)));
        }
        if !options.files.is_empty() {
            return self.each(paths.iter_mut().collect(), options);
        }
        let mut inputs = Vec::new();
        for path in paths.drain(..) {
            let application = application_in(&path, options, self.tables);
            if !path.exists()
                && options.is_given()
                && let built_in @ [_, ..] = &self.scenarios_in(&path)[..]
            {
                inputs.extend_from_slice(built_in);
                continue;
            }
            if !path.is_dir() || (application.is_none() && !options.is_given()) {
                inputs.push(path);
                continue;
            }
            let scenarios = self.scenarios_in(&path);
            let kept = || scenarios.iter().filter(|file| !is_output(file));
            match application {
                Some(_) if !kept().any(|file| is_scenario(&text(file))) => {
                    inputs.extend(kept().filter(|file| self.takes_cases && is_saved_case(&text(file))).cloned());
                    inputs.push(path);
                    continue;
                }
                Some(found) => {
                    self.note(&format!("using the scenarios in {}, not {}", quoted(&path), quoted(&found.file)))
                }
                None if scenarios.is_empty() => inputs.push(path),
                None => {}
            }
            inputs.extend(scenarios);
        }
        *paths = inputs;
        self.each(paths.iter_mut().collect(), options)
    }

    pub fn single(&self, path: &mut PathBuf, options: &ComposeOptions) -> Result<(), String> {
        self.each(vec![path], options)
    }

    pub fn each(&self, paths: Vec<&mut PathBuf>, options: &ComposeOptions) -> Result<(), String> {
        if paths.len() > 1 && !options.files.is_empty() {
            return Err("error: `-f` merges files into one application\n  help: write `-f` before each file\n".into());
        }
        let rows = options.rows()?;
        let options = match &rows[..] {
            [only] => only,
            _ if self.compares => options,
            _ => {
                return Err("error: only `run` compares several values of a key\n  \
                            help: write a list in brackets, and a string with a comma in quotes\n"
                    .into());
            }
        };
        let sets_protocol = options.settings.iter().any(|it| it.key == "protocol");
        let takes_overrides = |text: &str| is_scenario(text) || (sets_protocol && !is_saved_case(text));
        let mut is_used = false;
        for path in paths {
            let selection = if !options.files.is_empty() {
                merged(path, options)?
            } else if let Some(found) = application_in(path, options, self.tables) {
                found
            } else if options.is_given()
                && !path.is_dir()
                && files::read_text(path).ok().is_none_or(|text| {
                    uses_compose(path, &text, self.tables) || (options.are_overrides() && takes_overrides(&text))
                })
            {
                Selection { file: path.clone(), options: options.clone() }
            } else {
                // No other option applies to a case.
                if let Some(backend) = self.tables.backend.filter(|_| options.build && is_saved_case(&text(path))) {
                    let tables = &Tables { case_settings: CaseSettings::Present, ..*self.tables };
                    let has_images = backend.build(&Selection::of(path), &text(path), tables)?;
                    is_used |= has_images && !ComposeOptions { build: false, ..options.clone() }.is_given();
                }
                continue;
            };
            if let Some(backend) = self.tables.backend.filter(|_| options.build)
                && let Ok(text) = files::read_text(&selection.file)
            {
                backend.build(&selection, &text, self.tables)?;
            }
            is_used = true;
            *path = selection.name();
        }
        if options.is_given() && !is_used && options.are_overrides() {
            return Err("error: `--set`, `--nodes` and `--duration` need a scenario file\n  \
                        help: a saved case or a trace keeps the values of its run; with `--bin`, use \
                        `--time-limit`, or save the output of `--print-scenario`\n"
                .into());
        }
        if !is_used && *options == (ComposeOptions { build: true, ..ComposeOptions::default() }) {
            return Err(
                "error: `--build` needs a Compose file, a scenario with `compose`, or a case with images\n".into()
            );
        }
        if options.is_given() && !is_used {
            return Err("error: the Compose options need a Compose file, or a scenario with `compose`\n  \
                        help: a saved case already contains their effect\n"
                .into());
        }
        Ok(())
    }
}

/// Returns the files of `-f`, after the one that the argument names. Its default is `.`.
fn merged(argument: &Path, options: &ComposeOptions) -> Result<Selection, String> {
    let mut options = options.clone();
    if argument != Path::new(".") {
        options.files.insert(0, argument.to_owned());
    }
    let file = options.files[0].clone();
    if file.exists() && !is_compose(&file, &text(&file)) {
        return Err(format!("error: `-f` merges Compose files, and {} is not one\n", file.display()));
    }
    Ok(Selection { file, options })
}

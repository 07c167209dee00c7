//! The parser of scenario files: from text to a [`Scenario`], or to all mistakes at once.
//!
//! 1. Every table is read by its declaration ([`sections`], [`fault`], [`expect`]).
//! 2. Values that are valid by themselves are compared with each other ([`validate`]).
//!
//! No step stops at the first mistake. Only checks that need an unreadable value are skipped.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use shaketable_sim::base::time::Span;
use shaketable_sim::param::{Args, Param, ParamError, Raw, Value, parse_table_naming};
use shaketable_sim::plan::swarm::Which;

use super::auto::Freedom;
use super::origin::Source;
use super::tables::Tables;
use super::{Scenario, Strategy};
use crate::guard::HostLimits;
use crate::input::selection::Selection;
use crate::output::terminal::tell_once;
use crate::runtime::keys::PROGRAM;
use crate::runtime::{InProcess, Runtime};
use crate::scenario::generator::Generator;
use crate::stored::case_defaults;
use crate::stored::{program_cases, program_identity};

mod diagnostics;
mod disabled;
mod expect;
mod fault;
mod heal;
mod hints;
mod implied;
mod level;
mod minimal;
mod observations;
mod offered_load;
pub mod overrides;
mod program;
pub mod raw;
mod reactive;
pub(super) mod safeguards;
mod sections;
mod seeds;
mod swarm;
mod validate;
mod variables;

pub use diagnostics::Diagnostics;
pub use implied::{Included, application_in, is_compose, is_saved_case, is_scenario, set_default, uses_compose};
pub use observations::select_columns;
pub use seeds::parse_seeds;

/// Reads a scenario, or a Compose file as a scenario.
///
/// # Errors
/// If the file is invalid: all mistakes, in the order of the file.
pub fn load(path: &Path, text: &str, tables: &Tables) -> Result<Scenario, Diagnostics> {
    let file = &Selection::of(path).file;
    let (root, implied::Included { mut files, errors, notes, variables, .. }) =
        implied::read(path, text, tables).map_err(|error| Diagnostics::new(file, text, vec![error]))?;
    tell_once(notes + program_cases::note(&root));
    let mut parser = Parser { tables, root: &root, errors, program: None, runtime: &InProcess, generator: None };
    if parser.errors.is_empty()
        && let Some(mut scenario) = parser.scenario(path, text)
        && parser.errors.is_empty()
    {
        if !files.is_empty() && scenario.recorded.is_none() {
            // Shards and hunts identify a scenario by its text, which must cover the services.
            scenario.text += &format!("\n\n# {}\n", program_identity::identifying_keys(&scenario.config));
        }
        variables.apply(&mut scenario, root.get(PROGRAM));
        scenario.source = Source::of(&scenario, text);
        return Ok(scenario);
    }
    if let Some(backend) = tables.backend
        && !files.is_empty()
    {
        backend.add_help(&Selection::of(path), text, tables, &mut parser.errors);
    }
    overrides::locate(&Selection::of(path).options.overrides(), text, &mut files, &mut parser.errors);
    Err(Diagnostics::new(file, text, parser.errors).including(files))
}

/// Returns the Compose files and environment files that a scenario reads.
pub(crate) fn included_files(path: &Path, text: &str, tables: &Tables) -> Vec<PathBuf> {
    let Ok((_, included)) = implied::read(path, text, tables) else { return Vec::new() };
    included.files.into_iter().map(|file| file.0).chain(included.variables.files).collect()
}

/// Reads a scenario that the program has generated, even if it is implausible, such as one with a
/// fault after its end.
pub(crate) fn load_unchecked(path: &Path, text: &str, tables: &Tables) -> Option<Scenario> {
    Parser {
        tables,
        root: &raw::read(text).ok()?,
        errors: Vec::new(),
        program: None,
        runtime: &InProcess,
        generator: None,
    }
    .scenario(path, text)
}

/// The state of the parser.
struct Parser<'a> {
    tables: &'a Tables,
    root: &'a Raw,
    errors: Vec<ParamError>,
    /// If the scenario runs programs: the values of `[program]`, and the name of the workload.
    program: Option<(Args, String)>,
    runtime: &'static dyn Runtime,
    generator: Option<&'static dyn Generator>,
}

impl Parser<'_> {
    /// Reads the scenario. Returns `None` only if a mistake was reported.
    fn scenario(&mut self, path: &Path, text: &str) -> Option<Scenario> {
        if let (None, Some(table)) = (self.root.get("protocol"), self.root.entry(PROGRAM)) {
            let error = ParamError::new(table.at.clone(), "missing key `protocol`");
            self.error(error.help("write `protocol = \"program\"` at the top of the file"));
            return None;
        }
        let what = if self.runs_programs() {
            self.program(&Selection::of(path).file, text).map(|protocol| (protocol, None))
        } else {
            self.protocol()
        };
        let workload = self.workload(what.map(|(protocol, _)| protocol));
        let mut sections = self.sections(what.map(|(protocol, _)| protocol), workload);
        self.complete(&mut sections);
        self.complete_safeguards(&mut sections);
        self.complete_nodes(&mut sections);
        self.select_level(&mut sections);
        // A plan needs every value, so it is built only if all of them were read.
        let mut plan = if self.errors.is_empty() { Some(sections.plan(workload?)) } else { None };
        self.validate(&sections, what.map(|(protocol, _)| protocol), workload);
        let faults = self.faults(&sections);
        let (swarm, disabled) = self.swarm(what.map(|(protocol, _)| protocol)).unzip();
        let expected = self.expect(&sections, what.map(|(protocol, _)| protocol), plan.as_mut());
        let recorded = self.recorded(expected.as_ref().map(|(_, seeds)| seeds));
        let ((protocol, bug), mut plan) = (what?, plan?);
        plan.faults = faults;
        self.heal_at_end(&sections, &mut plan);
        plan.restores_quorum = heal::restores_quorum(&sections, &plan);
        plan.finishes_faults = heal::finishes_faults(&sections) && !self.runs_programs();
        if sections.is_saved_case {
            case_defaults::apply(self.root, protocol.has_default_fault_model, &mut plan);
            case_defaults::apply_to_config(self.root, &mut sections.config);
        }
        self.observations(&sections, protocol, &mut plan);
        let workload = workload?;
        let script = sections.script(workload);
        self.leave_time_to_recover(&mut plan, &|plan| {
            protocol
                .misfits(&sections.config, plan, (workload, script.as_deref()))
                .iter()
                .all(|(key, _)| *key != "heal")
        });
        self.validate_with_protocol(protocol, &sections.config, &plan, (workload, script.as_deref()));
        let has_model = !self.runs_programs() && self.errors.is_empty();
        let model = has_model.then(|| protocol.tolerated_faults(&sections.config, &plan));
        self.outlast_timeouts(model.as_ref().map(|model| model.patience), &mut plan);
        case_defaults::apply_to_environment(self.root, model.as_ref(), &mut plan);
        let (expect, seeds) = expected?;
        let mut scenario = Scenario {
            path: path.to_owned(),
            text: text.to_owned(),
            source: None,
            trial: self.tables.trial,
            doc: opening_comment(text),
            protocol,
            runtime: self.runtime,
            generator: self.generator,
            bug,
            config: sections.config,
            unset_variables: Vec::new(),
            plan,
            host_limits: HostLimits::from_args(&sections.limits),
            workload,
            script,
            swarm,
            freedom: Freedom::new(self.root, disabled.unwrap_or(Which::These(Vec::new()))),
            strategy: Strategy::File,
            seeds,
            twice: sections.top.get("twice") == Some(&Value::Flag(true)),
            expect,
            recorded,
        };
        scenario.disable_rules_before_its_violation();
        Some(scenario.with_claimed_linearizability())
    }

    fn error(&mut self, error: ParamError) {
        self.errors.push(error);
    }

    /// Reads one table. `here` is its name, so that the help for an unknown key does not suggest
    /// the table in which it already is.
    fn table(&mut self, here: &str, params: &[&[Param]], raw: &Raw) -> Args {
        self.table_naming(here, params, raw, &[])
    }

    /// Does the same, and accepts names from the protocol, `own`, as targets.
    fn table_naming(&mut self, here: &str, params: &[&[Param]], raw: &Raw, own: &[&str]) -> Args {
        let (args, errors) = parse_table_naming(params, raw, own);
        let known = |key: &str| params.iter().any(|table| table.iter().any(|param| param.name == key));
        let keys: BTreeMap<usize, &str> =
            raw.entries().iter().map(|entry| (entry.at.start, entry.key.as_str())).collect();
        for error in errors {
            // Only an unknown key is reported at the position of an unknown key.
            let key = keys.get(&error.at.start).filter(|key| !known(key));
            let help = match key {
                Some(key) => hints::of_key(key, here, params)
                    .or_else(|| overrides::full_key(key, error.at.start, self.root, self.tables))
                    .or_else(|| self.suggest_place(key, here)),
                None => {
                    let entry = raw.entries().iter().find(|entry| entry.value.at == error.at);
                    entry.and_then(|entry| hints::of_value(entry, here)).map(str::to_owned)
                }
            };
            self.errors.push(match help {
                Some(help) => error.help(help),
                None => error,
            });
        }
        args
    }
}

/// Returns a time span, if it could be read.
fn span(args: &Args, name: &str) -> Option<Span> {
    match args.get(name) {
        Some(Value::Span(span)) => Some(*span),
        _ => None,
    }
}

/// Returns the first paragraph of the file's opening comment, on one line.
fn opening_comment(text: &str) -> String {
    let lines = text.trim_start_matches('\u{feff}').lines().map_while(|line| line.strip_prefix('#')).map(str::trim);
    let paragraph: Vec<&str> = lines.skip_while(|line| line.is_empty()).take_while(|line| !line.is_empty()).collect();
    paragraph.join(" ")
}

#[cfg(test)]
mod fuzz;
#[cfg(test)]
mod robust;
#[cfg(test)]
mod tests;
#[cfg(test)]
pub(crate) use tests::mistakes;

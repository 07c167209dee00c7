//! `shaketable test`: writes the scenario of an existing test suite, and becomes its hunt.

mod runners;

use std::env;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use clap::{Args, Command, FromArgMatches};
use shaketable_commands::commands::hunt::{FROM_MAX, HuntArgs, OUT};
use shaketable_commands::options::Format;
use shaketable_commands::options::number::{number, number_in};
use shaketable_commands::output::junit::Junit;
use shaketable_commands::output::report_file::Report;
use shaketable_commands::triage::Baseline;
use shaketable_containers::compose::SECRET_PREFIX;
use shaketable_core::input::project::way_back;
use shaketable_core::input::selection::{ComposeOptions, Selection};
use shaketable_core::output::atomic_file::write_anew;
use shaketable_core::output::shell::quoted_word;
use shaketable_core::output::terminal::{print, tell};
use shaketable_sim::base::time::Span;
use shaketable_sim::param::Value;
use shaketable_text::Exit;

use crate::compose::application_in;
use crate::keys::REPLACE_SERVICE;
use crate::load::container::DEFAULT_IMAGES;
use crate::spec::template::escape;

#[derive(Args, Debug)]
pub(crate) struct TestArgs {
    /// Run the tests with this command, such as `pytest tests/integration`
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<String>,

    /// Set an environment variable for the tests, or pass on its present value; repeat the option
    /// for each variable
    #[arg(short, long, value_name = "NAME[=VALUE]")]
    env: Vec<String>,

    /// Run this shell command, such as a migration, once before the tests and without faults
    #[arg(long, value_name = "COMMAND")]
    setup: Option<String>,

    /// Run the tests in the image of this service, with its environment and volumes
    ///
    /// The tests run instead of the service's own command. If the Compose file shows that the
    /// service is a server, that command starts too.
    #[arg(long, value_name = "SERVICE")]
    service: Option<String>,

    /// Also start that service's own command, even if it does not look like a server
    #[arg(long, requires = "service")]
    start_service: bool,

    /// Ignore this table, `TABLE.COLUMN` or route in the check of concurrent requests; repeat the
    /// option for each
    #[arg(long, value_name = "NAME")]
    ignore_races: Vec<String>,

    /// Print the scenario instead of hunting
    #[arg(long, conflicts_with = "settings")]
    print_scenario: bool,

    /// Stop after this time, such as `1h`
    ///
    /// Without `--for` or `--runs`, the command tries each lost response, race and fault pattern,
    /// and then ends. With either option, it then injects random faults into your own services
    /// until the budget is spent.
    #[arg(long = "for", value_name = "TIME")]
    lasting: Option<Span>,

    /// Stop after this many runs; a resumed hunt counts its earlier runs too
    #[arg(long, value_parser = number::<u64>, value_name = "N")]
    runs: Option<u64>,

    /// Do not exit with 1 for a failure that this earlier report lists, or that these saved cases
    /// still have
    ///
    /// The option may be repeated. If it is given, the cases in `scenarios/regressions` count as
    /// known too.
    #[arg(long, value_name = "FILE|DIR")]
    known: Vec<PathBuf>,

    /// Stop at the first violation that is not known
    #[arg(long)]
    fail_fast: bool,

    /// Start with this seed, such as `0` [default: a random seed]
    #[arg(long, value_parser = number_in::<u64>(0..=FROM_MAX), value_name = "SEED")]
    from: Option<u64>,

    /// Simulate this many runs in parallel [default: one per core]
    #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
    jobs: Option<NonZeroUsize>,

    /// Print the full report, with all properties, counts and remarks
    #[arg(long, overrides_with = "details")]
    details: bool,

    /// Choose the output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    format: Format,

    /// Save the scenario and the cases in this directory [default: `shaketable-out`]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,

    #[command(flatten)]
    report: Report,

    #[command(flatten)]
    junit: Junit,

    #[command(flatten)]
    compose: ComposeOptions,
}

/// Writes the scenario of a suite, and returns the arguments of its hunt.
///
/// # Errors
/// The exit status, if nothing is left to do.
pub(super) fn prepare(args: TestArgs, quiet: bool) -> Result<HuntArgs, Exit> {
    match args.into_hunt(quiet) {
        Ok(hunt) => hunt.ok_or(Exit::Pass),
        Err(why) => {
            tell(&format!("error: {why}\n"));
            Err(Exit::Usage)
        }
    }
}

fn string(text: &str) -> String {
    Value::Text(text.to_owned()).to_string()
}

/// Returns how far the working directory is below the root of its repository, or 0 without one.
fn depth_in_repository() -> usize {
    let (start, home) = (env::current_dir().unwrap_or_default(), env::home_dir());
    // Neither a repository of dotfiles nor the one around a build directory is the project.
    let may_be_project = |path: &&Path| Some(*path) != home.as_deref() && !path.join("CACHEDIR.TAG").exists();
    start.ancestors().take_while(may_be_project).position(|path| path.join(".git").exists()).unwrap_or(0)
}

fn parent(depth: usize) -> String {
    if depth == 0 { ".".to_owned() } else { vec![".."; depth].join("/") }
}

/// Returns the reference to a variable of the user. Its value may be a secret.
fn inherited(name: &str) -> Result<String, String> {
    let value = env::var(name).map_err(|error| format!("`--env {name}`: {error}"))?;
    Ok(if value.is_empty() { value } else { format!("{SECRET_PREFIX}{name}}}") })
}

impl TestArgs {
    /// Returns `None` if it has printed the scenario.
    fn into_hunt(self, quiet: bool) -> Result<Option<HuntArgs>, String> {
        let note = |text: &str| {
            if !quiet {
                tell(&format!("note: {text}\n"));
            }
        };
        let application = self.application();
        match &application {
            Some(_) => {}
            None if self.compose.is_given() || self.service.is_some() => {
                return Err(
                    "these options need a Compose file, and this directory has none\n  help: name it with `-f`".into(),
                );
            }
            None => note("this directory has no Compose file, so the tests have no services; `-f` names one"),
        }
        runners::advice(&self.command).into_iter().for_each(note);
        if self.print_scenario {
            print(&self.scenario(application.as_ref(), None)?).map_err(|error| format!("cannot write: {error}"))?;
            return Ok(None);
        }
        let out = self.out.as_deref().unwrap_or(Path::new(OUT));
        let text = self.scenario(application.as_ref(), Some(&way_back(out)?))?;
        let written = write_anew(out, "test", &text);
        let (file, _) = written.map_err(|error| format!("cannot write to {}: {error}", out.display()))?;

        if !quiet && application.is_some() {
            tell("starting the services\n");
        }
        let TestArgs { lasting, runs, fail_fast, from, jobs, format, out, report, junit, known, .. } = self;
        // The scenario names the files, and the other options become part of its name.
        let compose = application.map(|found| ComposeOptions { files: Vec::new(), ..found.options });
        // The state of another command's hunt must not be in the way.
        let out = out.map(|_| file.with_extension(""));
        let defaults = HuntArgs::augment_args(Command::new("hunt")).get_matches_from(["hunt"]);
        let defaults = HuntArgs::from_arg_matches(&defaults).expect("a hunt requires no argument");
        let (paths, compose) = (vec![file], compose.unwrap_or_default());
        Ok(Some(HuntArgs {
            paths,
            lasting,
            runs,
            fail_fast,
            from,
            jobs,
            format,
            out,
            report,
            junit,
            compose,
            baseline: Baseline { known },
            details: self.details,
            is_test: true,
            ..defaults
        }))
    }

    fn application(&self) -> Option<Selection> {
        match self.compose.files.first() {
            Some(file) => Some(Selection { file: file.clone(), options: self.compose.clone() }),
            None => (0..=depth_in_repository()).find_map(|depth| application_in(parent(depth).as_ref(), &self.compose)),
        }
    }

    /// `directory` leads from the scenario's file to the working directory, if they differ.
    fn scenario(&self, application: Option<&Selection>, directory: Option<&str>) -> Result<String, String> {
        let mut lines = vec!["protocol = \"program\"".to_owned(), String::new(), "[program]".to_owned()];
        lines.extend(directory.map(|directory| format!("directory = {}", string(directory))));
        if let Some(Selection { file, options }) = application {
            let name =
                |file: &PathBuf| file.to_str().map(string).ok_or("the name of a Compose file is not valid UTF-8");
            // A single name also loads its override file, and a list does not.
            let names: Vec<String> = options.files.iter().map(name).collect::<Result<_, _>>()?;
            let value = if names.is_empty() { name(file)? } else { format!("[{}]", names.join(", ")) };
            lines.push(format!("compose = {value}"));
            let images = file.with_file_name(DEFAULT_IMAGES);
            if images.is_dir() && !Path::new(DEFAULT_IMAGES).exists() {
                lines.push(format!("images = {}", name(&images)?));
            }
        }

        let (words, mut variables) = runners::verbose(&self.command);
        let manifest = std::fs::read_to_string("package.json").unwrap_or_default();
        let words = runners::through_script(&words, &manifest).unwrap_or(words);
        let command = Vec::from_iter(words.iter().map(|word| quoted_word(word))).join(" ");
        lines.extend([String::new(), "[program.test]".to_owned(), format!("suite = {}", string(&escape(&command)))]);
        lines.extend(self.service.iter().map(|service| format!("service = {}", string(service))));
        lines.extend((self.service.is_some() && !self.start_service).then(|| format!("{REPLACE_SERVICE} = true")));
        let setup = self.setup.as_ref().map(|script| escape(&format!("sh -c {}", quoted_word(script))));
        lines.extend(setup.map(|command| format!("setup = {}", string(&command))));
        if !self.ignore_races.is_empty() {
            let names = Vec::from_iter(self.ignore_races.iter().map(|name| string(name)));
            lines.push(format!("ignore-races = [{}]", names.join(", ")));
        }
        if let depth @ 1.. = depth_in_repository() {
            lines.push(format!("root = {}", string(&parent(depth))));
        }
        if self.service.is_none() {
            variables.extend([("PATH", "{path}".to_owned()), ("HOME", "{home}".to_owned())]);
        }
        for variable in &self.env {
            let (name, value) = match variable.split_once('=') {
                Some((name, value)) => (name, value.to_owned()),
                None => (&**variable, inherited(variable)?),
            };
            variables.retain(|(known, _)| *known != name);
            variables.push((name, escape(&value)));
        }
        for (name, value) in variables {
            let is_bare =
                !name.is_empty() && name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
            lines.push(format!("env.{} = {}", if is_bare { name.to_owned() } else { string(name) }, string(&value)));
        }
        Ok(lines.join("\n") + "\n")
    }
}

//! The options that select an application from Compose files, or override keys of a scenario.
//!
//! They become part of the scenario's name, as in `compose.yaml --profile test`. Cases, shards,
//! hunt states and traces all store that name, so each can load the same application again.

use std::path::{Path, PathBuf};

use clap::Args;
use shaketable_sim::base::time::{ParseQuantityError, Span};

use super::overrides::{Override, combinations};
use crate::output::shell::{quoted, quoted_word};

#[derive(Args, Clone, Default, PartialEq, Debug)]
#[command(next_help_heading = "Compose files")]
pub struct ComposeOptions {
    /// Read this Compose file instead of the default ones; repeat the option to merge several files
    /// in order
    #[arg(id = "compose_files", short = 'f', long = "file", value_name = "FILE")]
    pub files: Vec<PathBuf>,

    /// Enable the services of these Compose profiles [default: those in COMPOSE_PROFILES]
    #[arg(long = "profile", value_delimiter = ',', value_name = "NAME")]
    pub profiles: Vec<String>,

    /// Read the variables of the Compose file from this file instead of `.env`; repeat the option
    /// for each file
    #[arg(long = "env-file", value_name = "FILE")]
    pub env_files: Vec<PathBuf>,

    /// Do not start these services, and ignore the dependencies of other services on them
    #[arg(long = "omit", value_delimiter = ',', value_name = "SERVICE")]
    pub omitted: Vec<String>,

    /// Start only these services
    #[arg(id = "selected_services", long = "services", value_delimiter = ',', value_name = "SERVICE")]
    pub selected: Vec<String>,

    /// Inject no faults into these services; `db:crash` exempts `db` from only one class of faults
    ///
    /// The classes are network, crash, kill, terminate, pause, clock and disk.
    #[arg(long = "exempt", value_delimiter = ',', value_name = "SERVICE")]
    pub exemptions: Vec<String>,

    /// Override a key of the scenario, as in `network.delay=20ms`; repeat the option for each key
    ///
    /// Write the value as in a scenario file, with or without quotes. A number selects an item of a
    /// list, counting from 1, so `fault.1.crash.for=2s` changes the first fault.
    ///
    /// Only `run` accepts several values, as in `protocol=paxos,raft`. It then runs every
    /// combination on the same seeds, and compares them. A range includes both ends: `3..9` is
    /// every integer from 3 to 9, `3..9:2` is 3, 5, 7 and 9, and `1..1000:x10` is 1, 10, 100 and
    /// 1000.
    #[arg(long = "set", value_name = "KEY=VALUE", help_heading = "Overrides")]
    pub settings: Vec<Override>,

    /// Simulate this much time, like `--set duration=TIME` [default: as in the scenario, or 30s for
    /// a Compose file]
    #[arg(long, value_parser = durations, value_name = "TIME", help_heading = "Overrides")]
    pub duration: Option<Override>,

    /// Simulate this many nodes, like `--set nodes=N`
    #[arg(long, value_parser = node_counts, value_name = "N", help_heading = "Overrides")]
    pub nodes: Option<Override>,

    /// Use Docker or Podman to build the images of the services first, and to pull those that are
    /// missing
    #[arg(long)]
    pub build: bool,
}

/// Maelstrom has an option of the same name, which takes the names of the nodes.
fn node_counts(text: &str) -> Result<Override, &'static str> {
    let number = |text: &str| text.trim().replace('_', "").parse::<u64>().ok();
    let count = |text: &str| Some(number(text).filter(|count| (1..=1_000).contains(count))?.to_string());
    let values = text.split(',').map(count).collect::<Option<_>>();
    let values = values.ok_or("expected a number from 1 to 1000; with `--bin`, use `--node-count`")?;
    Ok(Override { key: "nodes".to_owned(), values })
}

fn durations(text: &str) -> Result<Override, ParseQuantityError> {
    let values = text.split(',').map(|text| text.parse().map(|span: Span| span.to_string()));
    Ok(Override { key: "duration".to_owned(), values: values.collect::<Result<_, _>>()? })
}

impl ComposeOptions {
    pub fn is_given(&self) -> bool {
        *self != ComposeOptions::default()
    }

    /// Returns whether all given options also apply to a scenario without a Compose file.
    pub fn are_overrides(&self) -> bool {
        !self.with_overrides(Vec::new()).is_given()
    }

    pub fn overrides(&self) -> Vec<Override> {
        self.settings.iter().chain(&self.duration).chain(&self.nodes).cloned().collect()
    }

    pub fn with_overrides(&self, settings: Vec<Override>) -> ComposeOptions {
        ComposeOptions { settings, duration: None, nodes: None, ..self.clone() }
    }

    /// Returns the options for each [combination](combinations) of values.
    pub fn rows(&self) -> Result<Vec<ComposeOptions>, String> {
        let rows = combinations(&self.overrides())?;
        // Stored shards and hunts have the short options in their names.
        if rows == [self.overrides()] {
            return Ok(vec![self.clone()]);
        }
        Ok(rows.into_iter().map(|row| self.with_overrides(row)).collect())
    }
}

/// A scenario or a Compose file, with its options.
pub struct Selection {
    /// With `-f`, this is the first of those files.
    pub file: PathBuf,
    pub options: ComposeOptions,
}

impl Selection {
    /// Reads the name of a scenario. Most names are plain paths.
    pub fn of(name: &Path) -> Selection {
        let text = name.to_str().filter(|text| (text.starts_with("-f ") || text.contains(" --")) && !name.exists());
        let plain = || Selection { file: name.to_owned(), options: ComposeOptions::default() };
        text.and_then(Selection::parse).unwrap_or_else(plain)
    }

    fn parse(text: &str) -> Option<Selection> {
        let mut words = shlex::split(text)?.into_iter().peekable();
        let named = words.next_if(|word| word != "-f").map(PathBuf::from);
        let mut options = ComposeOptions::default();
        while let Some(option) = words.next() {
            let value = words.next()?;
            match &*option {
                "-f" => options.files.push(value.into()),
                "--profile" => options.profiles.push(value),
                "--env-file" => options.env_files.push(value.into()),
                "--omit" => options.omitted.push(value),
                "--services" => options.selected.push(value),
                "--exempt" => options.exemptions.push(value),
                "--duration" => options.duration = Some(durations(&value).ok()?),
                "--nodes" => options.nodes = Some(node_counts(&value).ok()?),
                "--set" => options.settings.push(value.parse().ok()?),
                _ => return None,
            }
        }
        Some(Selection { file: named.or_else(|| options.files.first().cloned())?, options })
    }

    pub fn name(&self) -> PathBuf {
        let selecting = ComposeOptions { build: false, ..self.options.clone() };
        if selecting.is_given() { self.arguments().into() } else { self.file.clone() }
    }

    /// Returns the name without overrides, which the rows of a comparison share.
    pub(crate) fn base_name(&self) -> PathBuf {
        Selection { file: self.file.clone(), options: self.options.with_overrides(Vec::new()) }.name()
    }

    /// Returns the arguments that select it, quoted for a shell.
    pub fn arguments(&self) -> String {
        let ComposeOptions {
            files,
            profiles,
            env_files,
            omitted,
            selected,
            exemptions,
            settings,
            duration,
            nodes,
            build: _,
        } = &self.options;
        let path = |file: &PathBuf| if file == Path::new("-") { "-".to_owned() } else { quoted(file) };
        let mut words: Vec<String> = files.iter().map(|file| format!("-f {}", path(file))).collect();
        if words.is_empty() {
            words.push(path(&self.file));
        }
        words.extend(env_files.iter().map(|file| format!("--env-file {}", quoted(file))));
        for (option, names) in
            [("--profile", profiles), ("--omit", omitted), ("--services", selected), ("--exempt", exemptions)]
        {
            // The order has no meaning, and must not keep a hunt from resuming.
            let names: std::collections::BTreeSet<&String> = names.iter().collect();
            words.extend(names.into_iter().map(|name| format!("{option} {}", quoted(name.as_ref()))));
        }
        words.extend(settings.iter().map(|setting| format!("--set {}", quoted_word(&setting.to_string()))));
        words.extend(duration.iter().chain(nodes).map(|short| format!("--{} {}", short.key, short.values.join(","))));
        words.join(" ")
    }

    /// Resolves its paths from another working directory.
    pub(crate) fn below(mut self, root: &Path) -> Selection {
        let ComposeOptions { files, env_files, .. } = &mut self.options;
        for path in files.iter_mut().chain(env_files).chain([&mut self.file]) {
            *path = root.join(&*path);
        }
        self
    }
}

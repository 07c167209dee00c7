//! The options that select an application from Compose files, or override keys of a scenario.
//!
//! They become part of the scenario's name, as in `compose.yaml --profile test`. Cases, shards,
//! hunt states and traces all store that name, so each can load the same application again.

use std::path::{Path, PathBuf};

use clap::Args;
use shaketable_sim::time::Span;

use crate::output::shell::quoted;

#[derive(Args, Clone, Default, PartialEq, Debug)]
#[command(next_help_heading = "Compose files")]
pub(crate) struct ComposeOptions {
    /// Read exactly these Compose files, and merge them in order; repeat for each file
    #[arg(id = "compose_files", short = 'f', long = "file", value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,

    /// Enable the services of these profiles [default: COMPOSE_PROFILES]
    #[arg(long = "profile", value_delimiter = ',', value_name = "NAME")]
    pub(crate) profiles: Vec<String>,

    /// Read variables from this file instead of `.env`; repeat for each file
    #[arg(long = "env-file", value_name = "FILE")]
    pub(crate) env_files: Vec<PathBuf>,

    /// Omit these services, and the dependencies on them
    #[arg(long = "omit", value_delimiter = ',', value_name = "SERVICE")]
    pub(crate) omitted: Vec<String>,

    /// Omit all services but these
    #[arg(id = "selected_services", long = "services", value_delimiter = ',', value_name = "SERVICE")]
    pub(crate) selected: Vec<String>,

    /// Exempt these services from all faults, or from one class, as in `db:crash`
    ///
    /// The classes are network, crash, kill, terminate, pause, clock and disk.
    #[arg(long = "exempt", value_delimiter = ',', value_name = "SERVICE")]
    pub(crate) exemptions: Vec<String>,

    /// Simulated time of a run, such as `2min` [default: the scenario's; 30s for Compose]
    #[arg(long, value_name = "TIME", help_heading = "Overrides")]
    pub(crate) duration: Option<Span>,

    /// Number of nodes [default: the scenario's]
    #[arg(long, value_parser = node_count, value_name = "N", help_heading = "Overrides")]
    pub(crate) nodes: Option<u64>,

    /// First build the services' images, and pull the missing ones, with Docker or Podman
    #[arg(long)]
    pub(crate) build: bool,
}

/// Maelstrom has an option of the same name, which takes the names of the nodes.
fn node_count(text: &str) -> Result<u64, &'static str> {
    let count = text.parse().ok().filter(|count| (1..=100).contains(count));
    count.ok_or("expected a number from 1 to 100; with `--bin`, use `--node-count`")
}

impl ComposeOptions {
    pub(crate) fn is_given(&self) -> bool {
        *self != ComposeOptions::default()
    }

    /// Returns whether all given options also apply to a scenario without a Compose file.
    pub(crate) fn are_overrides(&self) -> bool {
        !ComposeOptions { duration: None, nodes: None, ..self.clone() }.is_given()
    }
}

/// A scenario or a Compose file, with its options.
pub(crate) struct Selection {
    /// With `-f`, this is the first of those files.
    pub(crate) file: PathBuf,
    pub(crate) options: ComposeOptions,
}

impl Selection {
    /// Reads the name of a scenario. Most names are plain paths.
    pub(crate) fn of(name: &Path) -> Selection {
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
                "--duration" => options.duration = Some(value.parse().ok()?),
                "--nodes" => options.nodes = Some(value.parse().ok()?),
                _ => return None,
            }
        }
        Some(Selection { file: named.or_else(|| options.files.first().cloned())?, options })
    }

    pub(crate) fn name(&self) -> PathBuf {
        let selecting = ComposeOptions { build: false, ..self.options.clone() };
        if selecting.is_given() { self.arguments().into() } else { self.file.clone() }
    }

    /// Returns the arguments that select it, quoted for a shell.
    pub(crate) fn arguments(&self) -> String {
        let ComposeOptions { files, profiles, env_files, omitted, selected, exemptions, duration, nodes, build: _ } =
            &self.options;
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
        words.extend(duration.map(|duration| format!("--duration {duration}")));
        words.extend(nodes.map(|nodes| format!("--nodes {nodes}")));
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

//! Runs the user's container engine. Docker and Podman have the same commands.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::{env, fmt};

use super::catalog::{self, Listing};
use super::store::Store;
use super::stream::Limited;
use super::{Budget, Cache, Context, Error, Image, PLATFORM, layer, reference};

const VARIABLE: &str = "SHAKETABLE_ENGINE";

/// The command of a container engine.
#[derive(Debug)]
pub struct Engine {
    words: Vec<String>,
    /// Announces a slow step, or a choice.
    pub(super) note: fn(&str),
}

/// The inputs of a `build` command.
#[derive(Clone, Default, Debug)]
pub struct Build {
    /// The name of the image.
    pub image: String,
    /// The default name with the other separator, which Compose 1 and Compose 2 disagree on.
    pub other_name: Option<String>,
    /// A directory or a URL.
    pub context: PathBuf,
    /// The images of other services that it starts from.
    pub bases: Vec<String>,
    /// The options, as Docker spells them.
    pub options: Vec<String>,
    /// The variables that the options refer to.
    pub environment: Vec<(String, String)>,
    /// The standard input, for `--file=-`.
    pub input: String,
}

/// When an image is pulled.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub enum Pull {
    /// Never.
    Never,
    /// If no engine has it.
    #[default]
    IfMissing,
    /// Each time.
    Always,
}

impl fmt::Display for Engine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.words.join(" "))
    }
}

impl Engine {
    /// Returns the engine in `SHAKETABLE_ENGINE`, or else Docker and Podman if they are installed.
    ///
    /// # Errors
    /// If the variable is not a command.
    pub fn installed(note: fn(&str)) -> Result<Vec<Engine>, Error> {
        let search = env::var_os("PATH").unwrap_or_default();
        let is_installed = |name: &&str| env::split_paths(&search).any(|directory| directory.join(name).is_file());
        let words = shlex::split(&env::var_os(VARIABLE).unwrap_or_default().to_string_lossy());
        let words = words.ok_or_else(|| Error::new(format!("{VARIABLE} has an unclosed quote")))?;
        Ok(match &words[..] {
            [] => ["docker", "podman"]
                .into_iter()
                .filter(is_installed)
                .map(|name| Engine { words: vec![name.into()], note })
                .collect(),
            [word] if word == "none" => Vec::new(),
            _ => vec![Engine { words, note }],
        })
    }

    /// Returns the first of these engines that responds.
    ///
    /// # Errors
    /// If none does.
    pub fn running(engines: &[Engine]) -> Result<&Engine, Error> {
        let mut failure = None;
        for engine in engines {
            match engine.check() {
                Ok(()) => return Ok(engine),
                Err(error) => failure = failure.or(Some(error)),
            }
        }
        let other = format!("set {VARIABLE} to the command of an engine");
        Err(match failure {
            Some(Error { message, help }) => Error::new(message)
                .help(format!("no container engine is available: {}; or {other}", help.unwrap_or_default())),
            None => {
                Error::new("no container engine is available").help(format!("install Docker or Podman, or {other}"))
            }
        })
    }

    /// Fails with the engine's own words if it does not respond.
    pub(super) fn check(&self) -> Result<(), Error> {
        let help = format!("`{self} version` must succeed, so the engine must run, and this user needs access to it");
        self.query(&["version"]).map(drop).map_err(|error| error.help(help))
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.words[0]);
        command.args(&self.words[1..]).args(arguments).stdin(Stdio::null());
        command
    }

    fn query(&self, arguments: &[&str]) -> Result<String, Error> {
        let output = self.command(arguments).output().at(format_args!("cannot run `{self}`"))?;
        if output.status.success() {
            return Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned());
        }
        let log = String::from_utf8_lossy(&output.stderr);
        let cause = log.trim().lines().last().map_or_else(|| output.status.to_string(), str::to_owned);
        Err(Error::new(format!("`{self}` reports: {cause:.300}")))
    }

    /// Returns the id of a local image, which changes with each rebuild.
    ///
    /// # Errors
    /// If the engine does not have the image, or is not running.
    pub fn id(&self, name: &str) -> Result<String, Error> {
        reference::check(name)?;
        let id = self.query(&["image", "inspect", "--format", "{{.Id}}", name])?;
        if reference::is_valid(&id) { Ok(id) } else { Err(Error::new(format!("`{self}` reports no image id"))) }
    }

    /// Returns when a local image was created, in the format of RFC 3339.
    pub fn created(&self, name: &str) -> Option<String> {
        reference::check(name).ok()?;
        serde_json::from_str(&self.query(&["image", "inspect", "--format", "{{json .Created}}", name]).ok()?).ok()
    }

    /// Runs a command with its output on stderr, because stdout has the results.
    fn run(&self, command: &mut Command, input: &str) -> Result<(), Error> {
        let mut child = command.stdin(Stdio::piped()).stdout(io::stderr()).spawn()?;
        // An engine that stops reading has failed, and its exit status says so.
        let _ = child.stdin.take().map(|mut stdin| stdin.write_all(input.as_bytes()));
        let status = child.wait()?;
        if status.success() { Ok(()) } else { Err(Error::new(format!("`{self}` failed with {status}"))) }
    }

    /// Downloads an image.
    ///
    /// # Errors
    /// If the engine fails.
    pub fn pull(&self, name: &str) -> Result<(), Error> {
        reference::check(name)?;
        (self.note)(&format!("pulling `{name}` with `{self}`"));
        self.run(&mut self.command(&["pull", "--platform", PLATFORM, &reference::qualified(name)]), "")
            .at(format_args!("cannot pull `{name}`"))
    }

    /// Returns whether a build may stay in the cache of a builder, unless it has `--load`. The
    /// legacy builder refuses that option.
    fn uses_buildx(&self) -> bool {
        let is_legacy =
            env::var("DOCKER_BUILDKIT").is_ok_and(|flag| ["0", "f", "false"].contains(&&*flag.to_lowercase()));
        !is_legacy && self.query(&["buildx", "version"]).is_ok()
    }

    /// Builds an image.
    ///
    /// # Errors
    /// If the engine fails.
    pub fn build(&self, build: &Build) -> Result<(), Error> {
        let Build { image, context, options, environment, input, .. } = build;
        reference::check(image)?;
        (self.note)(&format!("building `{image}` with `{self}`"));
        let mut command = self.command(&["build", "--tag", image]);
        command.args(self.uses_buildx().then_some("--load"));
        command.args(options).arg("--").arg(context).envs(environment.iter().cloned());
        // Podman's default format has no `HEALTHCHECK`.
        command.env("BUILDAH_FORMAT", "docker");
        self.run(&mut command, input).at(format_args!("cannot build `{image}`"))
    }

    /// Reads the archive from a pipe, because a confined engine cannot write to the cache.
    fn save(&self, id: &str, cache: &Cache) -> Result<File, Error> {
        let mut archive = cache.temporary_file()?;
        let mut child = self.command(&["save", id]).stdout(Stdio::piped()).spawn()?;
        let copied = child
            .stdout
            .take()
            .map(|output| io::copy(&mut Limited(output, &RefCell::new(Budget::BYTES)), &mut archive));
        let status = child.wait()?;
        copied.transpose()?;
        if status.success() { Ok(archive) } else { Err(Error::new(format!("`save` failed with {status}"))) }
    }

    fn unpack(&self, name: &str, id: &str, cache: &Cache) -> Result<Image, Error> {
        let key = PathBuf::from(format!("{self}: {name}"));
        if let Some(image) = cache.recall(&key, id).and_then(|known: Listing| cache.get(&known.digest, &known.config)) {
            return Ok(image);
        }
        (self.note)(&format!("copying the image `{name}` ({:.12}) from `{self}`", id.trim_start_matches("sha256:")));
        let store = Store::archive(self.save(id, cache)?)?;
        let listings = catalog::read(&store)?;
        let usable = listings.iter().filter(|listing| listing.platform == PLATFORM);
        let listing = usable.min_by_key(|listing| &listing.variant).ok_or_else(|| {
            Error::new(format!("it is not for {PLATFORM}"))
                .help(format!("pull or build it with `--platform {PLATFORM}`"))
        })?;
        let image = layer::unpack(&store, listing, cache)?;
        cache.remember(&key, id, listing).map(|()| image)
    }
}

/// Takes an image from the first engine that has it. Adds the other engines' answers to `refusals`.
pub(super) fn load(
    name: &str,
    engines: &[Engine],
    cache: &Cache,
    refusals: &mut Vec<Error>,
) -> Result<Option<Image>, Error> {
    // A hunt loads each case that it saves, and must keep its image if the user rebuilds meanwhile.
    static LOADED: Mutex<BTreeMap<String, Image>> = Mutex::new(BTreeMap::new());
    let mut loaded = LOADED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(image) = loaded.get(name) {
        return Ok(Some(image.clone()));
    }
    for engine in engines {
        match engine.id(name) {
            Ok(id) => {
                let image = engine.unpack(name, &id, cache).at(format_args!("cannot take `{name}` from `{engine}`"))?;
                loaded.insert(name.to_owned(), image.clone());
                return Ok(Some(image));
            }
            Err(refusal) => refusals.push(refusal),
        }
    }
    Ok(None)
}

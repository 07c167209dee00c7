//! Finds the images that an application needs, and reports those that are old or missing.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

use jiff::Timestamp;
use shaketable_containers::image::{self, Build, Cache, Engine, Error, Freshness, Image, Pull, is_same_image};
use shaketable_core::input::project::is_inert;
use shaketable_core::input::selection::{ComposeOptions, Selection};
use shaketable_core::output::own_files::is_own;
use shaketable_core::output::terminal::tell_once;
use shaketable_core::scenario::load::{Diagnostics, is_compose, overrides, raw};
use shaketable_core::scenario::tables::Tables;
use shaketable_sim::param::{ParamError, Raw};
use shaketable_text::counted;

use super::{Expansion, as_path};
use crate::keys::PROGRAM;
use crate::load::base_directory;
use crate::load::container::{DEFAULT_IMAGES, engines};
use crate::spec::text::printable;

/// The default output directory.
pub(super) const OUT: &str = "shaketable-out";

/// The images that this command has provided, each with its context if it was built. Many cases
/// have the same origin.
static PROVIDED: Mutex<Vec<(String, Option<PathBuf>)>> = Mutex::new(Vec::new());

pub(super) fn is_provided(image: &str, context: Option<&PathBuf>) -> bool {
    PROVIDED.lock().unwrap_or_else(PoisonError::into_inner).contains(&(image.to_owned(), context.cloned()))
}

pub(super) fn note_provided(image: &str, context: Option<&PathBuf>) {
    PROVIDED.lock().unwrap_or_else(PoisonError::into_inner).push((image.to_owned(), context.cloned()));
}

pub(super) fn is_built(build: &Build) -> bool {
    is_provided(&build.image, Some(&build.context))
}

/// Returns whether a file of a build context can change while the image's programs do not.
pub(super) fn is_no_source(path: &Path) -> bool {
    [".git", "__pycache__"].iter().any(|name| path.ends_with(name)) || is_inert(path) || is_own(path)
}

/// Returns the values of `image` in `[program]` and its groups.
fn places(program: &Raw) -> impl Iterator<Item = (&str, &Raw)> {
    let groups = program.get("groups").map_or(&[][..], Raw::entries).iter().map(|group| &group.value);
    let values = groups.chain([program]).filter_map(|table| table.get("image"));
    values.filter_map(|value| Some((as_path(value)?.to_str()?, value))).filter(|(name, _)| !name.is_empty())
}

pub(super) fn names(program: &Raw) -> BTreeSet<&str> {
    places(program).map(|(name, _)| name).collect()
}

/// A scenario with the builds of its services.
pub(super) struct Application {
    root: Raw,
    base: PathBuf,
    pub(super) expansion: Expansion,
}

/// The places in which images are looked up.
pub(super) struct Stores {
    base: PathBuf,
    directory: PathBuf,
    pub(super) cache: Cache,
    pub(super) engines: Vec<Engine>,
}

impl Application {
    pub(super) fn read(selection: &Selection, text: &str, tables: &Tables) -> Result<Application, String> {
        let (file, options) = (selection.file.clone(), ComposeOptions { build: true, ..selection.options.clone() });
        let selection = &Selection { file, options };
        let (mut root, expansion) = if is_compose(&selection.file, text) {
            super::scenario(selection, text)
        } else {
            let root =
                raw::read(text).map_err(|error| Diagnostics::new(&selection.file, text, vec![error]).render(false))?;
            (root, Expansion::default())
        };
        // An override can name another image or Compose file. The loader reports its errors.
        overrides::apply(&mut root, &selection.options.overrides(), tables);
        let expansion = super::expand(&mut root, selection, text).unwrap_or(expansion);
        let base = base_directory(&root, &selection.file);
        // The loader reports a missing variable.
        Ok(Application { base, root: super::secrets::reveal(&root, &selection.file).root, expansion })
    }

    pub(super) fn program(&self) -> Option<&Raw> {
        self.root.get(PROGRAM)
    }

    pub(super) fn stores(&self) -> Result<Stores, Error> {
        let stated = self.program().and_then(|program| as_path(program.get("images")?));
        let directory = self.base.join(stated.unwrap_or(Path::new(DEFAULT_IMAGES)));
        Ok(Stores { base: self.base.clone(), directory, cache: Cache::of_user()?, engines: engines()? })
    }

    /// Returns the builds that its programs need, bases first, and the images that it cannot build.
    pub(super) fn needed(&self) -> (Vec<&Build>, BTreeSet<&str>) {
        let (all, mut names) = (&self.expansion.builds, self.program().map(names).unwrap_or_default());
        for build in all.iter().rev() {
            if names.iter().any(|name| is_same_image(name, &build.image)) {
                names.extend(build.bases.iter().map(String::as_str));
            }
        }
        let mut take = |build: &&Build| names.extract_if(.., |name| is_same_image(name, &build.image)).count() > 0;
        (all.iter().filter(&mut take).collect(), names)
    }
}

impl Stores {
    pub(super) fn on_disk(&self, name: &str) -> Result<Option<PathBuf>, Error> {
        image::on_disk(name, &self.base, &self.directory, &self.cache)
    }

    /// Returns the id of an image in the first engine that has it.
    pub(super) fn id(&self, name: &str) -> Option<String> {
        self.engines.iter().find_map(|engine| engine.id(name).ok())
    }

    fn load(&self, name: &str) -> Option<Image> {
        image::load(name, &self.base, &self.directory, &self.cache, &self.engines).ok()
    }

    /// Returns when an engine's image was created.
    fn created(&self, name: &str) -> Option<SystemTime> {
        time(&self.engines.iter().find_map(|engine| engine.created(name))?)
    }

    /// Compares an image with its sources, and warns if it is old. Returns the reason if it is
    /// older than they are. `is_used` says that a program runs in it.
    fn check(&self, build: &Build, is_used: bool) -> Result<Freshness, Error> {
        let name = &build.image;
        // Builds start from the engine's images.
        let archive = self.on_disk(name)?.filter(|_| is_used);
        let saved = archive.as_ref().and_then(|_| self.load(name));
        let id = saved.as_ref().map(|image| format!("sha256:{}", image.digest)).or_else(|| self.id(name));
        let freshness = id.map(|id| build.freshness(&id, &is_no_source, &self.cache, &self.engines));
        let warn = |text: &str| tell_once(format!("warning: {}\n", printable(text)));
        if let Some(Freshness::Stale(source)) = freshness {
            let remedy = match &archive {
                Some(path) => format!("rebuild it, and replace {}", path.display()),
                None => "`--build` rebuilds it".to_owned(),
            };
            let reason = format!("the image `{name}` is older than {source}; {remedy}");
            warn(&reason);
            return Ok(Freshness::Stale(printable(&reason)));
        }
        let own = || saved.as_ref().map_or_else(|| self.created(name), |image| time(image.config.created.as_ref()?));
        let is_newer = |other: &str| self.created(other).is_some_and(|other| own().is_some_and(|own| other > own));
        if let Some(other) = build.other_name.as_ref().filter(|other| is_newer(other)) {
            warn(&format!("the image `{name}` is older than `{other}`; {}", other_name_help(other)));
        }
        Ok(freshness.unwrap_or(Freshness::Unknown))
    }

    fn note_age(&self, name: &str) {
        let created = self.load(name).and_then(|image| time(&image.config.created?));
        let age = created.map_or("of unknown age".to_owned(), age);
        let remedy = if matches!(self.on_disk(name), Ok(None)) { "; `--build` rebuilds it" } else { "" };
        let name = printable(name);
        tell_once(format!("note: the image `{name}` is {age}, and may lack changes of its sources{remedy}\n"));
    }
}

fn other_name_help(other: &str) -> String {
    format!("to use `{other}`, write it as the service's `image`, or change COMPOSE_COMPATIBILITY, which selects `_`")
}

/// Reads a date in the format of RFC 3339.
fn time(text: &str) -> Option<SystemTime> {
    text.parse::<Timestamp>().ok()?.try_into().ok()
}

fn age(created: SystemTime) -> String {
    let minutes = created.elapsed().unwrap_or_default().as_secs() / 60;
    let (count, unit) = match minutes / 60 {
        0..2 => (minutes, "minute"),
        hours @ 2..48 => (hours, "hour"),
        hours => (hours / 24, "day"),
    };
    format!("{} old", counted(count, unit))
}

/// Warns of old images. Returns a description of one that is older than its sources.
fn compare(selection: &Selection, text: &str, tables: &Tables, notes_unknown: bool) -> Option<String> {
    let application = Application::read(selection, text, tables).ok()?;
    let (stores, used, mut stale) = (application.stores().ok()?, names(application.program()?), None);
    for build in application.needed().0.into_iter().filter(|build| !is_built(build)) {
        let is_used = used.iter().any(|name| is_same_image(name, &build.image));
        match stores.check(build, is_used) {
            Ok(Freshness::Stale(reason)) => stale = Some(reason),
            Ok(Freshness::Unknown) if notes_unknown && is_used => stores.note_age(&build.image),
            _ => {}
        }
    }
    stale
}

/// Describes an image of a scenario that is known to be older than its sources, if it has one.
/// Prints a note for each image of which that is unknown.
pub(crate) fn check_images(selection: &Selection, text: &str, tables: &Tables) -> Option<String> {
    compare(selection, text, tables, true)
}

/// Warns of the images of a scenario that are known to be old, and describes one that is older
/// than its sources. A command keeps its images, so it checks each scenario once.
pub(crate) fn warn_of_old_images(selection: &Selection, text: &str, tables: &Tables) -> Option<String> {
    static CHECKED: Mutex<BTreeMap<PathBuf, Option<String>>> = Mutex::new(BTreeMap::new());
    let checked = || CHECKED.lock().unwrap_or_else(PoisonError::into_inner);
    // The comparison loads the scenario, so it must not hold the lock.
    if let Some(outdated) = checked().get(&selection.name()) {
        return outdated.clone();
    }
    checked().insert(selection.name(), None);
    let outdated = compare(selection, text, tables, false);
    checked().insert(selection.name(), outdated.clone());
    outdated
}

/// Adds help to the errors about missing images, unless no engine responds.
pub(crate) fn explain_missing(selection: &Selection, text: &str, tables: &Tables, errors: &mut [ParamError]) {
    let Ok(application) = Application::read(selection, text, tables) else { return };
    let (Some(program), Ok(stores)) = (application.program(), application.stores()) else { return };
    let is_missing = |name| matches!(stores.on_disk(name), Ok(None)) && stores.id(name).is_none();
    for error in errors {
        let Some((name, _)) = places(program).find(|(name, place)| place.at == error.at && is_missing(*name)) else {
            continue;
        };
        if !stores.engines.is_empty() && Engine::running(&stores.engines).is_err() {
            return;
        }
        let build = application.expansion.builds.iter().find(|build| is_same_image(name, &build.image));
        let other = build.and_then(|build| build.other_name.as_ref()).filter(|other| !is_missing(other));
        let hint = match (other, build) {
            (Some(other), _) => printable(&format!("`--build` builds the image; {}", other_name_help(other))),
            (None, Some(_)) => "`--build` builds the image".to_owned(),
            (None, None) if application.expansion.pulls.get(name) == Some(&Pull::Never) => continue,
            (None, None) => "`--build` pulls a missing image".to_owned(),
        };
        error.help = Some(error.help.as_ref().map_or_else(|| hint.clone(), |help| format!("{hint}\n{help}")));
    }
}

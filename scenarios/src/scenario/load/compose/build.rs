//! `--build`: builds the images of an application, and pulls its other missing ones. Without it, a
//! regression case checks that they are up to date.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

use chrono::DateTime;
use shaketable_containers::image::{self, Build, Cache, Engine, Error, Freshness};
use shaketable_reports::counted;
use shaketable_sim::param::Raw;

use super::as_path;
use crate::input::project::is_inert;
use crate::input::selection::{ComposeOptions, Selection};
use crate::programs::keys::PROGRAM;
use crate::programs::{DEFAULT_IMAGES, base_directory, engines, printable};
use crate::scenario::load::implied::{Included, is_compose};
use crate::scenario::load::{Diagnostics, overrides, raw, tell_once};
use crate::scenario::origin::origin_of;
use crate::scenario::tables::Tables;

/// The builds of this command. Many cases have the same origin.
static BUILT: Mutex<Vec<(String, PathBuf)>> = Mutex::new(Vec::new());

fn is_built(build: &Build) -> bool {
    BUILT.lock().unwrap_or_else(PoisonError::into_inner).contains(&(build.image.clone(), build.context.clone()))
}

/// Returns whether a file of a build context can change while the image's programs do not.
fn is_no_source(path: &Path) -> bool {
    [".git", "shaketable-out", "__pycache__"].iter().any(|name| path.ends_with(name)) || is_inert(path)
}

/// Reads a scenario with the builds of its services.
fn read(selection: &Selection, text: &str, tables: &Tables) -> Result<(Raw, Included), String> {
    let (file, options) = (selection.file.clone(), ComposeOptions { build: true, ..selection.options.clone() });
    let selection = &Selection { file, options };
    let (mut root, included) = if is_compose(&selection.file, text) {
        super::scenario(selection, text)
    } else {
        let root =
            raw::read(text).map_err(|error| Diagnostics::new(&selection.file, text, vec![error]).render(false))?;
        (root, Included::default())
    };
    // An override can name another image or Compose file. The loader reports its errors.
    overrides::apply(&mut root, &selection.options.overrides(), tables);
    let included = super::expand(&mut root, selection, text).unwrap_or(included);
    Ok((root, included))
}

/// Provides the images of a Compose file, a scenario or a case. Returns whether it has any.
///
/// # Errors
/// If the files are invalid, or the engine fails.
pub(crate) fn build_images(selection: &Selection, text: &str, tables: &Tables) -> Result<bool, String> {
    let file = &selection.file;
    if let Some((origin, text)) = origin_of(file, text, tables) {
        return build_images(&Selection::of(&origin), &text, tables);
    }
    let (root, included) = read(selection, text, tables)?;
    tell_once(included.notes);
    if !included.errors.is_empty() {
        return Err(Diagnostics::new(file, text, included.errors).including(included.files).render(false));
    }
    let Some(program) = root.get(PROGRAM).filter(|program| !image_names(program).is_empty()) else { return Ok(false) };
    provide(program, &included.builds, &base_directory(&root, file)).map(|()| true).map_err(
        |Error { message, help }| {
            let help = help.map(|help| format!("  help: {}\n", printable(&help))).unwrap_or_default();
            format!("error: {}\n{help}", printable(&message))
        },
    )
}

fn image_names(program: &Raw) -> BTreeSet<&str> {
    let groups = program.get("groups").map_or(&[][..], Raw::entries).iter().map(|group| &group.value);
    let names = groups.chain([program]).filter_map(|table| as_path(table.get("image")?)?.to_str());
    names.filter(|name| !name.is_empty()).collect()
}

fn image_directory(program: &Raw, base: &Path) -> PathBuf {
    base.join(program.get("images").and_then(as_path).unwrap_or(Path::new(DEFAULT_IMAGES)))
}

/// Describes an image of a scenario that is known to be older than its sources, if it has one.
/// Prints a note for each image of which that is unknown.
pub(crate) fn check_images(selection: Selection, text: &str, tables: &Tables) -> Option<String> {
    let (root, included) = read(&selection, text, tables).ok()?;
    let (program, base) = (root.get(PROGRAM)?, base_directory(&root, &selection.file));
    let (images, cache, engines) = (image_directory(program, &base), Cache::of_user().ok()?, engines().ok()?);
    let mut stale = None;
    for build in included.builds.iter().filter(|build| !is_built(build)) {
        let name = &build.image;
        let is_in_engine = matches!(image::on_disk(name, &base, &images, &cache), Ok(None));
        let id = engines.iter().filter(|_| is_in_engine).find_map(|engine| engine.id(name).ok());
        match id.map_or(Freshness::Unknown, |id| build.freshness(&id, &is_no_source, &cache)) {
            Freshness::Stale(source) => {
                let reason = printable(&format!("the image `{name}` is older than {source}; `--build` rebuilds it"));
                tell_once(format!("warning: {reason}\n"));
                stale = Some(reason);
            }
            Freshness::Unknown if image_names(program).contains(&**name) => {
                let created = image::load(name, &base, &images, &cache, &engines).ok().and_then(|it| it.config.created);
                let age = created.as_deref().and_then(age).unwrap_or_else(|| "of unknown age".to_owned());
                let remedy = if is_in_engine { "; `--build` rebuilds it" } else { "" };
                tell_once(format!(
                    "note: the image `{}` is {age}, and may lack changes of its sources{remedy}\n",
                    printable(name)
                ));
            }
            Freshness::Unknown | Freshness::Current => {}
        }
    }
    stale
}

/// Describes the time since a date in the format of RFC 3339.
fn age(created: &str) -> Option<String> {
    let created = SystemTime::from(DateTime::parse_from_rfc3339(created).ok()?);
    let minutes = created.elapsed().unwrap_or_default().as_secs() / 60;
    let (count, unit) = match minutes / 60 {
        0..2 => (minutes, "minute"),
        hours @ 2..48 => (hours, "hour"),
        hours => (hours / 24, "day"),
    };
    Some(format!("{} old", counted(count, unit)))
}

fn provide(program: &Raw, builds: &[Build], base: &Path) -> Result<(), Error> {
    let mut needed = image_names(program);
    let images = image_directory(program, base);
    let cache = Cache::of_user()?;
    let engines = engines()?;
    let engine = Engine::running(&engines)?;
    // Each build follows those of its base images.
    for build in builds.iter().rev() {
        if needed.contains(&*build.image) {
            needed.extend(build.bases.iter().map(String::as_str));
        }
    }
    for build in builds.iter().filter(|build| needed.remove(&*build.image) && !is_built(build)) {
        if let Some(path) = image::on_disk(&build.image, base, &images, &cache)? {
            let message = format!("{} would hide the new image `{}`", path.display(), build.image);
            // A directory may hold the user's sources.
            let remedy =
                if path.is_file() { "move that archive elsewhere" } else { "give the service's `image` another name" };
            return Err(Error { message, help: Some(format!("{remedy}, or omit `--build`")) });
        }
        // A file that is edited during the build may be missing from the image.
        let sources = build.sources(&is_no_source);
        engine.build(build)?;
        BUILT.lock().unwrap_or_else(PoisonError::into_inner).push((build.image.clone(), build.context.clone()));
        if let Some(sources) = sources
            && let Ok(id) = engine.id(&build.image)
        {
            build.remember(&id, &sources, &cache)?;
        }
    }
    for name in needed {
        if image::on_disk(name, base, &images, &cache)?.is_none()
            && engines.iter().all(|engine| engine.id(name).is_err())
        {
            engine.pull(name)?;
        }
    }
    Ok(())
}

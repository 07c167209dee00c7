//! `--build`: builds the images of an application, and pulls its other missing ones.

use std::collections::BTreeSet;
use std::path::Path;

use shaketable_containers::image::{self, Build, Cache, Engine, Error};
use shaketable_sim::param::Raw;

use super::as_path;
use crate::input::selection::Selection;
use crate::programs::keys::PROGRAM;
use crate::programs::{DEFAULT_IMAGES, base_directory, engines, printable};
use crate::scenario::load::implied::is_compose;
use crate::scenario::load::{Diagnostics, raw, tell_once};

/// Provides the images of a Compose file, or of a scenario that names one.
///
/// # Errors
/// If the files are invalid, or the engine fails.
pub(crate) fn build_images(selection: &Selection, text: &str) -> Result<(), String> {
    let file = &selection.file;
    let (root, included) = if is_compose(file, text) {
        super::scenario(selection, text)
    } else {
        let mut root = raw::read(text).map_err(|error| Diagnostics::new(file, text, vec![error]).render(false))?;
        let included = super::expand(&mut root, selection, text).unwrap_or_default();
        (root, included)
    };
    tell_once(included.notes);
    if !included.errors.is_empty() {
        return Err(Diagnostics::new(file, text, included.errors).including(included.files).render(false));
    }
    let Some(program) = root.get(PROGRAM) else { return Ok(()) };
    provide(program, &included.builds, &base_directory(&root, file)).map_err(|Error { message, help }| {
        let help = help.map(|help| format!("  help: {}\n", printable(&help))).unwrap_or_default();
        format!("error: {}\n{help}", printable(&message))
    })
}

fn provide(program: &Raw, builds: &[Build], base: &Path) -> Result<(), Error> {
    let groups = program.get("groups").map_or(&[][..], Raw::entries).iter().map(|group| &group.value);
    let names = groups.chain([program]).filter_map(|table| as_path(table.get("image")?)?.to_str());
    let mut needed: BTreeSet<&str> = names.filter(|name| !name.is_empty()).collect();
    let images = base.join(program.get("images").and_then(as_path).unwrap_or(Path::new(DEFAULT_IMAGES)));
    let cache = Cache::of_user()?;
    let engines = engines()?;
    let engine = Engine::running(&engines)?;
    // Each build follows those of its base images.
    for build in builds.iter().rev() {
        if needed.contains(&*build.image) {
            needed.extend(build.bases.iter().map(String::as_str));
        }
    }
    for build in builds.iter().filter(|build| needed.remove(&*build.image)) {
        if let Some(path) = image::on_disk(&build.image, base, &images, &cache)? {
            let message = format!("{} would hide the new image `{}`", path.display(), build.image);
            // A directory may hold the user's sources.
            let remedy =
                if path.is_file() { "move that archive elsewhere" } else { "give the service's `image` another name" };
            return Err(Error { message, help: Some(format!("{remedy}, or omit `--build`")) });
        }
        engine.build(build)?;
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

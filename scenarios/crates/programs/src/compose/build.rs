//! `--build`: builds the images of an application, and pulls its other missing ones.

use std::collections::BTreeSet;
use std::env;
use std::path::{Path, PathBuf};

use shaketable_containers::image::{Build, Engine, Error, Pull};
use shaketable_core::input::project::is_origin;
use shaketable_core::input::selection::Selection;
use shaketable_core::output::own_files::is_own;
use shaketable_core::output::terminal::tell_once;
use shaketable_core::scenario::load::Diagnostics;
use shaketable_core::scenario::origin::origin_of;
use shaketable_core::scenario::tables::Tables;

use super::images::{Application, OUT, Stores, is_built, is_no_source, is_provided, names, note_provided};
use crate::spec::text::printable;

/// Provides the images of a Compose file, a scenario or a case. Returns whether it has any.
///
/// # Errors
/// If the files are invalid, or the engine fails.
pub(crate) fn build_images(selection: &Selection, text: &str, tables: &Tables) -> Result<bool, String> {
    let file = &selection.file;
    if let Some((origin, text)) = origin_of(file, text, tables) {
        return build_images(&Selection::of(&origin), &text, tables);
    }
    let application = Application::read(selection, text, tables)?;
    tell_once(application.expansion.included.notes.clone());
    if !application.expansion.included.errors.is_empty() {
        let included = application.expansion.included;
        return Err(Diagnostics::new(file, text, included.errors).including(included.files).render(false));
    } else if application.program().is_none_or(|program| names(program).is_empty()) {
        return Ok(false);
    }
    provide(&application).map(|()| true).map_err(|Error { message, help }| {
        let help = help.map(|help| format!("  help: {}\n", printable(&help))).unwrap_or_default();
        format!("error: {}\n{help}", printable(&message))
    })
}

fn provide(application: &Application) -> Result<(), Error> {
    let stores = application.stores()?;
    let engine = Engine::running(&stores.engines)?;
    let (builds, pulled) = application.needed();
    for build in builds.into_iter().filter(|build| !is_built(build)) {
        if let Some(path) = stores.on_disk(&build.image)? {
            let message = format!("{} would hide the new image `{}`", path.display(), build.image);
            // A directory may hold the user's sources.
            let remedy =
                if path.is_file() { "move that archive elsewhere" } else { "give the service's `image` another name" };
            return Err(Error { message, help: Some(format!("{remedy}, or omit `--build`")) });
        }
        // A file that is edited during the build may be missing from the image.
        let sources = build.sources(&is_no_source, &stores.engines);
        engine.build(build)?;
        note_provided(&build.image, Some(&build.context));
        warn_of_copied_output(build);
        if let Some(sources) = sources
            && let Ok(id) = engine.id(&build.image)
        {
            build.remember(&id, &sources, &stores.cache)?;
        }
    }
    for name in pulled.into_iter().filter(|name| !is_provided(name, None)) {
        pull(name, application.expansion.pulls.get(name).copied().unwrap_or_default(), engine, &stores)?;
        note_provided(name, None);
    }
    Ok(())
}

fn pull(name: &str, policy: Pull, engine: &Engine, stores: &Stores) -> Result<(), Error> {
    match policy {
        _ if stores.on_disk(name)?.is_some() => Ok(()),
        Pull::Never | Pull::IfMissing if stores.id(name).is_some() => Ok(()),
        Pull::Never => Err(Error {
            message: format!("the image `{name}` is missing, and its `pull_policy` forbids pulling it"),
            help: Some("build or load the image, or remove that key".to_owned()),
        }),
        Pull::IfMissing | Pull::Always => engine.pull(name),
    }
}

/// Returns whether Shaketable has written a file. A scenario changes only when its user edits it.
fn is_output(file: &Path) -> bool {
    is_own(file) && !(file.extension().is_some_and(|end| end == "toml") && is_origin(file))
}

/// Excluding these files here would give another image than `docker compose build` does.
fn warn_of_copied_output(build: &Build) {
    // The output directory may not exist yet.
    let out = env::current_dir().unwrap_or_default().join(OUT);
    let expected = Some(out.clone()).filter(|out| build.copies(&out.join("file")));
    let found = build.copied_files().into_iter().filter(|file| !file.starts_with(&out) && is_output(file));
    let mut paths = BTreeSet::<PathBuf>::new();
    for file in expected.into_iter().chain(found) {
        if !paths.iter().any(|known| file.starts_with(known)) {
            let is_inside = |directory: &&Path| *directory != build.context && directory.starts_with(&build.context);
            let outermost = file.ancestors().skip(1).take_while(is_inside).filter(|directory| is_own(directory)).last();
            paths.insert(outermost.unwrap_or(&file).to_owned());
        }
    }
    let shown = |path: &PathBuf| format!("`{}`", path.strip_prefix(&build.context).unwrap_or(path).display());
    if !paths.is_empty() {
        let help =
            format!("add {} to {}", Vec::from_iter(paths.iter().map(shown)).join(", "), build.ignore_file().display());
        tell_once(format!(
            "warning: `{}` copies Shaketable's output, so each `--build` changes it: hunts do not resume, and cases do \
             not replay exactly\n  help: {}\n",
            printable(&build.image),
            printable(&help)
        ));
    }
}

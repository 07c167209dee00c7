//! The *origin* of a case: the scenario or Compose file that it was saved from.
//!
//! A regression case tests the present project. `present` loads it with the changes of its origin,
//! which `settings` merges.

mod present;
mod settings;

use std::fs;
use std::path::{self, Path, PathBuf};
use std::sync::Arc;

use super::Scenario;
use super::load::raw;
use super::render::render_settings;
use crate::input::project::is_origin;
use crate::input::selection::Selection;
use crate::output::own_files::HUNT_LOCK;
use settings::Settings;

pub use present::origin_of;
pub use present::{CaseSettings, Standing, load_case, load_with_origin, note_stored_copies, reconnection};
pub(crate) use settings::Fingerprint;

/// A scenario as it was loaded, before a search has changed it.
pub struct Source {
    text: String,
    /// All its values, as a case would state them.
    settings: String,
}

impl Source {
    pub(super) fn of(scenario: &Scenario, text: &str) -> Option<Arc<Source>> {
        let source = || Source { text: text.to_owned(), settings: render_settings(scenario) };
        scenario.recorded.is_none().then(source).map(Arc::new)
    }
}

/// What a case records of its origin, besides its name.
#[derive(Clone, Default)]
pub struct OriginRecord {
    /// It is empty in the cases of earlier releases.
    pub(crate) fingerprint: Fingerprint,
    /// The text of an origin that a command has generated, which a fresh clone lacks.
    pub(crate) text: Option<String>,
}

/// Returns whether a scenario is in an output directory. With `--out`, `test` puts it beside the
/// directory of its hunt.
fn is_generated(file: &Path) -> bool {
    let is_of_test = file.file_name().is_some_and(|name| name.to_string_lossy().starts_with("test"));
    file.parent().is_some_and(|directory| directory.ends_with("shaketable-out"))
        || (is_of_test && file.with_extension("").join(HUNT_LOCK).exists())
}

impl Scenario {
    fn settings(&self) -> Option<Settings> {
        Some(Settings::of(&raw::read(&self.source.as_ref()?.settings).ok()?))
    }

    /// Returns the record for a new case of this scenario.
    pub(crate) fn origin_record(&self) -> OriginRecord {
        if let Some(recorded) = &self.recorded {
            return recorded.origin.clone();
        }
        let generated = self.source.as_ref().filter(|_| is_generated(&Selection::of(&self.path).file));
        OriginRecord {
            fingerprint: self.settings().map(|settings| settings.fingerprint()).unwrap_or_default(),
            text: generated.map(|source| source.text.clone()),
        }
    }
}

/// Returns the paths of an origin and of a directory for its case, relative to the project that
/// contains both. With those, the case finds its project in any clone, even if the origin is gone.
pub fn location_of(origin: &str, directory: &Path) -> Option<(String, String)> {
    let mut origin = PathBuf::from(origin);
    // An absolute path would lead every clone back to this checkout.
    if origin.is_absolute() {
        origin = origin.strip_prefix(std::env::current_dir().ok()?).ok()?.to_owned();
    }
    // The directory does not exist before its first case.
    let directory = fs::canonicalize(directory).or_else(|_| path::absolute(directory)).ok()?;
    let project = directory.ancestors().find(|root| is_origin(&root.join(Selection::of(&origin).file)))?;
    Some((origin.to_str()?.to_owned(), directory.strip_prefix(project).ok()?.to_str()?.to_owned()))
}

//! Detects that the scenario from which a case was saved has changed since.

use std::fs;
use std::path::{self, Path, PathBuf};

use shaketable_sim::digest::digest_of;

use super::Scenario;
use super::files::read_text;
use super::load::source_digest;
use super::tables::Tables;
use crate::input::project::is_origin;
use crate::input::selection::Selection;
use crate::output::terminal::tell;

/// Returns the digest of the texts of a scenario and its included files, without comment lines,
/// blank lines and line endings.
pub(super) fn digest_texts(text: &str, included: &[(PathBuf, String)]) -> u64 {
    let texts = included.iter().map(|(_, text)| text.as_str()).chain([text]);
    let lines = texts.flat_map(str::lines).map(str::trim_end);
    let settings: Vec<&str> = lines.filter(|line| !line.is_empty() && !line.trim_start().starts_with('#')).collect();
    digest_of(&settings)
}

impl Scenario {
    /// Returns the digest of the [origin](Scenario::origin) that a new case records. Only the
    /// scenarios of programs describe the tested system, and may thus contain a fix.
    pub(crate) fn origin_digest(&self) -> Option<u64> {
        match &self.recorded {
            Some(recorded) => recorded.scenario_digest,
            None => self.source_digest.filter(|_| self.protocol.hosted),
        }
    }

    /// Returns the present digest of a case's origin, if it exists and has changed.
    pub(crate) fn changed_origin(&self, tables: &Tables) -> Option<u64> {
        let recorded = self.recorded.as_ref()?.scenario_digest?;
        let path = self.find_origin()?;
        let present = source_digest(&path, &read_text(&path).ok()?, tables);
        (present != recorded).then_some(present)
    }

    /// Looks where the programs of a case are found: from each ancestor of the case, and then from
    /// the working directory.
    fn find_origin(&self) -> Option<PathBuf> {
        let case = fs::canonicalize(&self.path).unwrap_or_default();
        let roots = case.ancestors().skip(1).chain([Path::new(".")]);
        let mut origins = roots.map(|root| Selection::of(self.origin().as_ref()).below(root));
        origins.find(|origin| is_origin(&origin.file)).map(|origin| origin.name())
    }

    /// Returns the paths of this case's origin and of a directory for the case, relative to the
    /// project that contains both. With those, the case finds its programs in any clone, even if
    /// the origin is gone.
    pub(crate) fn location_of(&self, directory: &Path) -> Option<(String, String)> {
        if !self.protocol.hosted {
            return None;
        }
        let mut origin = PathBuf::from(self.origin());
        // An absolute path would lead every clone back to this checkout.
        if origin.is_absolute() {
            origin = origin.strip_prefix(std::env::current_dir().ok()?).ok()?.to_owned();
        }
        // The directory does not exist before its first case.
        let directory = fs::canonicalize(directory).or_else(|_| path::absolute(directory)).ok()?;
        let project = directory.ancestors().find(|root| is_origin(&root.join(Selection::of(&origin).file)))?;
        Some((origin.to_str()?.to_owned(), directory.strip_prefix(project).ok()?.to_str()?.to_owned()))
    }

    pub(crate) fn warn_of_changed_origin(&self, tables: &Tables) {
        if self.changed_origin(tables).is_some() {
            tell(&format!(
                "warning: {} has changed since {} was saved, and the case keeps the earlier settings\n  \
                 to test the change, copy it into the case; `regress refresh` clears this warning\n",
                self.origin(),
                self.path.display()
            ));
        }
    }
}

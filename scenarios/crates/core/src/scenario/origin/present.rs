//! Loads a case with the present settings of its origin.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{env, fs};

use shaketable_sim::param::{Raw, RawKind};
use shaketable_text::{command, counted};

use super::settings::{Merged, Settings, always_stays};
use super::{Fingerprint, location_of};
use crate::input::overrides::key_parts;
use crate::input::project::{self, REGRESSIONS};
use crate::input::selection::{ComposeOptions, Selection};
use crate::output::shell::{quoted, quoted_word};
use crate::output::terminal::tell_once;
use crate::runtime::keys::PROGRAM;
use crate::scenario::Scenario;
use crate::scenario::files::{EXAMPLES, read_or_embedded};
use crate::scenario::load::{is_saved_case, load, raw};
use crate::scenario::tables::Tables;
use crate::stored::{numbered_members, program_cases};

/// Which saved cases take their settings from their origin.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum CaseSettings {
    /// All.
    Present,
    /// Only regression cases. Any other case repeats the run that a report has named.
    ByKind,
    /// None.
    Stored,
}

/// Why a case runs with its stored copy of the settings.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StoredCopy {
    Wanted,
    OlderCase,
    OriginGone,
}

impl StoredCopy {
    /// Returns the reason for a report, unless the user has asked for the copy.
    fn reason(self) -> Option<&'static str> {
        match self {
            StoredCopy::Wanted => None,
            StoredCopy::OlderCase => Some("saved by an earlier release"),
            StoredCopy::OriginGone => Some("the original scenario is gone"),
        }
    }
}

/// How a loaded case relates to the present project.
#[derive(Clone, Default)]
pub struct Standing {
    pub(crate) stored_copy: Option<StoredCopy>,
    /// The present origin. It may lack its discovery, so it must not run.
    pub(crate) origin: Option<Arc<Scenario>>,
    /// The keys that differ from the stored copy.
    pub changed: Vec<String>,
    /// Describes an image that is known to be older than its sources.
    pub stale_image: Option<String>,
    /// The options of `regress refresh` that have changed the case, but not yet its file.
    pub unsaved_options: Vec<(&'static str, String)>,
}

/// The name and the text of a scenario.
type Origin = (PathBuf, String);

/// A case that is parsed but not loaded, because its stored programs may no longer exist.
struct CaseFile<'a> {
    path: &'a Path,
    text: &'a str,
    root: Raw,
    tables: &'a Tables,
}

fn as_text(raw: &Raw) -> Option<&str> {
    if let RawKind::Text(text) = &raw.kind { Some(text) } else { None }
}

/// Returns an origin without the overrides whose values always stay in a case, if it has any.
fn without_kept_overrides((path, text): &Origin) -> Option<Origin> {
    let Selection { file, options } = Selection::of(path);
    let mut others = options.overrides();
    others.retain(|it| !key_parts(&it.key).is_ok_and(|key| always_stays(&key)));
    if others == options.overrides() {
        return None;
    }
    Some((Selection { file, options: options.with_overrides(others) }.name(), text.clone()))
}

/// Loads a scenario or a case.
///
/// # Errors
/// If the file or its origin is invalid, or if a case does not fit its present origin.
pub fn load_case(path: &Path, text: &str, tables: &Tables, color: bool) -> Result<Scenario, String> {
    let stored_copy = match CaseFile::parse(path, text, tables).filter(|case| case.recorded("scenario").is_some()) {
        None => None,
        Some(case) => match case.origin() {
            Ok(origin) => return case.follow(Settings::of(&case.root), &origin, color),
            Err(reason) => Some(reason),
        },
    };
    let mut scenario = load(path, text, tables).map_err(|wrong| wrong.render(color))?;
    scenario.recorded.iter_mut().for_each(|recorded| recorded.standing.stored_copy = stored_copy);
    if let Some(backend) = tables.backend.filter(|_| scenario.protocol.hosted) {
        // A case that keeps its settings still uses the present images of its origin.
        let origin = origin_of(path, text, &Tables { case_settings: CaseSettings::Present, ..*tables });
        let (path, text) = origin.as_ref().map_or((path, text), |(path, text)| (path, text));
        backend.warn_of_old_builds(&Selection::of(path), text, tables);
    }
    Ok(scenario)
}

/// Loads a case with another origin.
///
/// # Errors
/// As for [`load_case`].
pub fn load_with_origin(path: &Path, origin: &Path, tables: &Tables, color: bool) -> Result<Scenario, String> {
    let (text, origin_text) = (read_or_embedded(path, tables)?, read_or_embedded(origin, tables)?);
    let case = CaseFile::parse(path, &text, tables);
    let case = case.ok_or_else(|| format!("error: {} is not a saved case\n", path.display()))?;
    let name = origin.display().to_string();
    let (relative, location) = location_of(&name, &case.directory()).unzip();
    let name = case.with_own_overrides(Path::new(&relative.unwrap_or(name))).display().to_string();
    let mut stored = Settings::of(&case.root);
    stored.set_recorded("scenario", Some(&name));
    stored.set_recorded("location", location.as_deref());
    stored.set_recorded("scenario-text", super::is_generated(&Selection::of(origin).file).then_some(&*origin_text));
    let mut case = case.follow(stored, &(case.with_own_overrides(origin), origin_text), color)?;
    let recorded = case.recorded.as_mut().expect("the file has a record");
    recorded.standing.unsaved_options.push(("--scenario", origin.display().to_string()));
    Ok(case)
}

/// Returns the commands that give a case another origin.
pub fn reconnection(case: &Path, has_suite: bool) -> String {
    let refresh = command(&format!("regress refresh --scenario FILE {}", quoted(case)));
    if has_suite { format!("{} && {refresh}", command("test --print-scenario -- COMMAND >FILE")) } else { refresh }
}

/// Returns the origin from which a case takes its settings, if it does.
pub fn origin_of(path: &Path, text: &str, tables: &Tables) -> Option<Origin> {
    CaseFile::parse(path, text, tables)?.origin().ok()
}

impl<'a> CaseFile<'a> {
    fn parse(path: &'a Path, text: &'a str, tables: &'a Tables) -> Option<CaseFile<'a>> {
        // Most scenarios need not be parsed twice.
        let root = text.contains("recorded").then(|| raw::read(text))?.ok()?;
        root.get("recorded").is_some().then_some(CaseFile { path, text, root, tables })
    }

    fn recorded(&self, key: &str) -> Option<&str> {
        as_text(self.root.get("recorded")?.get(key)?)
    }

    fn recorded_lines(&self, key: &str) -> Vec<&str> {
        match self.root.get("recorded").and_then(|recorded| recorded.get(key)).map(|raw| &raw.kind) {
            Some(RawKind::List(items)) => items.iter().filter_map(as_text).collect(),
            _ => Vec::from_iter(self.recorded(key)),
        }
    }

    /// The loader reports a damaged line.
    fn fingerprint(&self) -> Option<Fingerprint> {
        let lines = self.recorded_lines("scenario-settings").into_iter().map(Fingerprint::read_line);
        Some(Fingerprint(lines.collect::<Option<Vec<_>>>()?.concat())).filter(|hashes| !hashes.0.is_empty())
    }

    /// Gives a new origin the options of the old one, unless it has others. The fingerprint
    /// includes their values, so a merge would replace them.
    fn with_own_overrides(&self, origin: &Path) -> PathBuf {
        let own = Selection::of(Path::new(self.recorded("scenario").unwrap_or_default())).options;
        let Selection { file, options } = Selection::of(origin);
        if !own.is_given() || !options.overrides().is_empty() {
            return origin.to_owned();
        }
        let options = if options.is_given() { options } else { ComposeOptions { files: Vec::new(), ..own.clone() } };
        Selection { file, options: options.with_overrides(own.overrides()) }.name()
    }

    fn directory(&self) -> PathBuf {
        fs::canonicalize(self.path.with_file_name(".")).unwrap_or_default()
    }

    fn origin(&self) -> Result<Origin, StoredCopy> {
        let (directory, location) = (self.directory(), self.recorded("location"));
        let is_regression = location.is_some() || directory.ancestors().any(|above| above.ends_with(REGRESSIONS));
        match self.tables.case_settings {
            CaseSettings::Present => {}
            CaseSettings::ByKind if is_regression => {}
            _ => return Err(StoredCopy::Wanted),
        }
        let name = self.fingerprint().and(self.recorded("scenario")).ok_or(StoredCopy::OlderCase)?;
        let (origin, generated) = (Selection::of(name.as_ref()), self.recorded("scenario-text"));
        let root = project::root_of(&directory, &origin.file, location, generated.is_some()).unwrap_or(Path::new(""));
        // Messages name the origin as the user does.
        let root = root.strip_prefix(env::current_dir().unwrap_or_default()).unwrap_or(root);
        let origin = if origin.file.starts_with(EXAMPLES) { origin } else { origin.below(root) };
        let origin = numbered_members::origin_of(&self.root, origin);
        // The origin may have been a pipe.
        let is_file = origin.file.is_file() || !(origin.file.exists() || crate::input::is_stdin(&origin.file));
        let read = || is_file.then(|| read_or_embedded(&origin.name(), self.tables))?.ok();
        let text = generated.map(str::to_owned).or_else(read).filter(|text| !is_saved_case(text));
        Ok((origin.name(), text.ok_or(StoredCopy::OriginGone)?))
    }

    /// Returns the hashes against which a change of the origin is found.
    fn base(&self, present: &Settings) -> Option<Fingerprint> {
        let keeps = |key: &[&str], is_in_origin| program_cases::keeps(&self.root, key, is_in_origin);
        Some(self.fingerprint()?.without_changes(&Settings::of(&self.root), present, &keeps))
    }

    /// Loads the origin, and returns whether its settings or its images have changed. Only then is
    /// its discovery repeated, which runs its programs.
    fn load_origin(&self, stored: &Settings, (path, text): &Origin, color: bool) -> Result<(Scenario, bool), String> {
        let is_unchanged = |origin: &Scenario| {
            let Some(present) = origin.settings() else { return false };
            let Some(base) = self.base(&present) else { return false };
            let merged = stored.merge(&base, &present.with_discovery_of(stored));
            let files = self.recorded_lines("files");
            // A case cannot tell whether the value of a variable has changed.
            !origin.has_variables()
                && merged.changed_in_both.is_empty()
                && merged.settings.differences(&Settings::of(&self.root)).is_empty()
                && origin.runtime.images().iter().all(|image| files.contains(&&*image.to_string()))
        };
        match load(path, text, &Tables { needs_discovery: false, ..*self.tables }) {
            Ok(origin) if is_unchanged(&origin) => Ok((origin, false)),
            _ => load(path, text, self.tables).map(|origin| (origin, true)).map_err(|wrong| wrong.render(color)),
        }
    }

    fn follow(&self, stored: Settings, source: &Origin, color: bool) -> Result<Scenario, String> {
        let (name, origin_name) = (self.path.display(), source.0.display());
        let has_suite = self.root.get(PROGRAM).and_then(|program| program.get("test")?.get("suite")).is_some();
        let with_help = |error: String| {
            let other = reconnection(self.path, has_suite);
            format!("{error}note: {name} takes its settings from {origin_name}; to name another scenario: {other}\n")
        };
        // An override of a fault or of the duration may no longer fit the origin's own faults.
        let origin = self.load_origin(&stored, source, color).or_else(|error| {
            without_kept_overrides(source)
                .and_then(|source| self.load_origin(&stored, &source, color).ok())
                .ok_or(error)
        });
        let (origin, has_changed) = origin.map_err(with_help)?;
        origin.check_variables_of(self.path, self.text)?;
        if has_suite && has_changed && !origin.has_suite() {
            return Err(with_help(format!("error: the case needs a test suite, and {origin_name} has none\n")));
        }
        let protocol = self.root.get("protocol").and_then(as_text).and_then(|name| name.split('/').next());
        let present = origin.settings().filter(|_| !has_changed || protocol == Some(origin.protocol.name));
        let present = present
            .ok_or_else(|| with_help(format!("error: {origin_name} is no scenario of the case's protocol\n")))?;
        for bound in stored.missing_bounds(&present) {
            tell_once(format!("note: {name} does not check `{bound}` of {origin_name}; `run` does\n"));
        }
        let (mut text, mut changed) = (self.text.to_owned(), Vec::new());
        if has_changed {
            let base = self.base(&present).unwrap_or_else(|| stored.assumed_base(&present));
            let Merged { settings, overridden, .. } = stored.merge(&base, &present);
            if !overridden.is_empty() {
                let keys = overridden.join(", ").replace(char::is_control, " ");
                tell_once(format!("warning: {name} keeps its own value where {origin_name} has changed: {keys}\n"));
            }
            let comment = self.text.split_inclusive('\n').take_while(|line| line.starts_with('#'));
            text = format!("{}\n{}", String::from_iter(comment), settings.render());
            changed = settings.differences(&stored);
        }
        let loaded = load(self.path, &text, self.tables).map_err(|wrong| wrong.render(color));
        let misfit = |error: String| {
            with_help(error + "help: if a fault or a check has an outdated name, edit it in the case\n")
        };
        let mut case = if has_changed { loaded.map_err(misfit)? } else { loaded? };
        let recorded = case.recorded.as_mut().expect("the file has a record");
        recorded.origin.fingerprint =
            self.base(&present).filter(|_| !has_changed).unwrap_or_else(|| present.fingerprint());
        if let Some(backend) = self.tables.backend.filter(|_| origin.protocol.hosted) {
            recorded.standing.stale_image = backend.check_builds(&Selection::of(&source.0), &source.1, self.tables);
        }
        recorded.standing.changed = changed;
        recorded.standing.origin = Some(Arc::new(origin));
        Ok(case)
    }
}

/// Names the cases that should test the present project, but have only their stored settings.
pub fn note_stored_copies(cases: &[Scenario]) {
    for why in [StoredCopy::OlderCase, StoredCopy::OriginGone].into_iter().filter_map(StoredCopy::reason) {
        let has_reason = |case: &&Scenario| case.why_stored() == Some(why);
        let paths = Vec::from_iter(cases.iter().filter(has_reason).map(|case| quoted(&case.path)));
        if !paths.is_empty() {
            tell_once(format!(
                "note: using the stored settings of {} ({why}): {}\n  help: to test the present project: {}\n",
                counted(paths.len() as u64, "case"),
                paths.join(" "),
                command("regress refresh --scenario FILE CASE")
            ));
        }
    }
}

impl Scenario {
    /// Returns why a case that should test the present project has only its stored settings.
    pub(crate) fn why_stored(&self) -> Option<&'static str> {
        self.recorded.as_ref()?.standing.stored_copy?.reason()
    }

    /// Returns why a pass proves nothing, if the case follows a scenario that is gone.
    pub(crate) fn lost_origin(&self) -> Option<String> {
        self.recorded.as_ref().filter(|recorded| recorded.standing.stored_copy == Some(StoredCopy::OriginGone))?;
        let reconnect = reconnection(&self.path, self.has_suite());
        Some(format!(
            "only the stored settings pass, because {} is gone; name its successor: {reconnect}",
            self.origin()
        ))
    }

    /// Returns the arguments of `regress refresh` for this case. They repeat those of a refused
    /// refresh, unless `options` replace them.
    pub fn refresh_arguments(&self, options: &str) -> String {
        let unsaved = self.recorded.iter().flat_map(|recorded| &recorded.standing.unsaved_options);
        let kept = unsaved.filter(|(name, _)| !options.starts_with(name));
        let kept = String::from_iter(kept.map(|(name, value)| format!("{name}={} ", quoted_word(value))));
        format!("{options}{kept}{}", quoted(&self.path))
    }

    pub(crate) fn refresh_command(&self, options: &str) -> String {
        command(&format!("regress refresh {}", self.refresh_arguments(options)))
    }

    /// Warns if a case is replayed with stored settings that its origin no longer has.
    pub fn warn_of_changed_origin(&self, tables: &Tables) {
        let tables = &Tables { case_settings: CaseSettings::Present, needs_discovery: false, ..*tables };
        let changes = || {
            self.recorded.as_ref().filter(|record| record.standing.stored_copy == Some(StoredCopy::Wanted))?;
            let case = CaseFile::parse(&self.path, &self.text, tables)?;
            let ((path, text), stored) = (case.origin().ok()?, Settings::of(&case.root));
            let origin = load(&path, &text, tables).ok()?;
            let present = origin.settings()?.with_discovery_of(&stored);
            Some(stored.merge(&case.base(&present)?, &present).settings.differences(&stored))
        };
        if changes().is_some_and(|keys| !keys.is_empty()) {
            tell_once(format!(
                "warning: {} has changed since the case was saved, and this replay uses the stored settings\n  \
                 help: to test the present ones: {}\n",
                self.origin(),
                command(&format!("regress run {}", quoted(&self.path)))
            ));
        }
    }
}

//! One thing that programs have read from the host: its name, its place and its hash.

use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};

use shaketable_containers::image::resolve;
use shaketable_core::runtime::identity::STATUS;
use shaketable_guest::container::Source;
use shaketable_guest::{Access, AccessKind, HOST_COMMANDS, PRIVATE, SCENARIO};

use super::hashes;
use crate::spec::container::Container;
use crate::spec::program::Program;

/// The beginning of an input's name. These are part of the stored formats.
const PREFIXES: [(AccessKind, &str); 3] =
    [(AccessKind::Listing, "directory "), (AccessKind::Status, STATUS), (AccessKind::Content, "")];

/// Where machines have the host's `/etc`.
const HOST_ETC: &str = "/.etc";

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Input {
    /// The group whose bind mount has the path. Groups can mount different files at one path.
    pub(crate) group: Option<String>,
    /// The path that guests see.
    pub(crate) path: PathBuf,
    pub(crate) kind: AccessKind,
}

impl Input {
    /// Returns `None` for a file of an image or a volume, because those are hashed as a whole.
    pub(super) fn of(program: &Program, container: &Container, access: &Access) -> Option<Input> {
        // Linux adds this suffix to a file that was replaced after it was mounted.
        let name = access.path.to_string_lossy();
        let path = resolve(Path::new(name.trim_end_matches(" (deleted)")), &|_| None)?;
        // A suite also has its project at the host's path, which differs between clones.
        let in_project =
            path.strip_prefix(program.paths.top()).ok().map(|name| Path::new(SCENARIO).iter().chain(name).collect());
        let path = in_project.filter(|_| program.suite().is_some() && container.image.is_none()).unwrap_or(path);
        let group = match container.mount_of(&path) {
            Some(mount) if matches!(mount.source, Source::Host(_)) => {
                let mut groups = program.groups.iter();
                Some(groups.find(|group| group.software.container.mount_of(&path) == Some(mount))?.name.to_owned())
            }
            None if container.image.is_none() || path.starts_with(SCENARIO) => None,
            _ => return None,
        };
        let input = Input { group, path, kind: access.kind };
        let may_appear = input.is_in_project() || input.path.starts_with(HOST_COMMANDS);
        (may_appear || input.mount(program).is_some()).then_some(input)
    }

    /// Reads a name as [`Display`](fmt::Display) writes it.
    pub(crate) fn parse(name: &str) -> Option<Input> {
        let (kind, rest) = PREFIXES.iter().find_map(|(kind, prefix)| Some((*kind, name.strip_prefix(prefix)?)))?;
        let (group, path) = rest.split_at(rest.find('/')?);
        let group = if group.is_empty() { None } else { Some(group.strip_suffix(':')?.to_owned()) };
        Some(Input { group, path: path.into(), kind })
    }

    pub(crate) fn is_in_project(&self) -> bool {
        self.group.is_some() || self.path.starts_with(SCENARIO)
    }

    /// Returns the source and the target of the mount that contains the path.
    fn mount<'a>(&'a self, program: &'a Program) -> Option<(&'a Path, &'a Path)> {
        let path = &self.path;
        if let Some(name) = &self.group {
            let group = program.groups.iter().find(|group| group.name == name)?;
            let mount = group.software.container.mount_of(path)?;
            return if let Source::Host(source) = &mount.source { Some((source, &mount.target)) } else { None };
        }
        if let Some((source, target)) = program.mounts.iter().find(|(_, target)| path.starts_with(target)) {
            Some((source, target))
        } else if let Ok(name) = path.strip_prefix(HOST_COMMANDS) {
            let command =
                program.paths.commands().iter().find(|command| command.file_name() == Some(name.as_os_str()))?;
            Some((command.parent()?, Path::new(HOST_COMMANDS)))
        } else if path.starts_with(HOST_ETC) {
            Some((Path::new("/etc"), Path::new(HOST_ETC)))
        } else {
            let is_private = path.iter().nth(1).is_some_and(|top| PRIVATE.iter().any(|name| top == *name));
            (!is_private).then_some((Path::new("/"), Path::new("/")))
        }
    }

    pub(crate) fn on_host(&self, program: &Program) -> Option<PathBuf> {
        let (source, target) = self.mount(program)?;
        Some(source.iter().chain(self.path.strip_prefix(target).ok()?).collect())
    }

    /// Returns whether people would look for this input by name, unlike an interpreter's modules.
    pub(crate) fn is_notable(&self, program: &Program) -> bool {
        match self.kind {
            AccessKind::Content => {
                self.is_in_project() || self.on_host(program).is_some_and(|file| hashes::is_code(&file))
            }
            AccessKind::Listing => self.is_in_project(),
            AccessKind::Status => false,
        }
    }

    /// Returns the present hash, or `None` if the file is missing.
    pub(crate) fn hash(&self, program: &Program) -> Option<String> {
        let on_host = self.on_host(program);
        match self.kind {
            AccessKind::Content => hashes::file(&on_host?),
            // A command's link has no content of its own, and the search path decides its target.
            AccessKind::Status if self.path.starts_with(HOST_COMMANDS) => hashes::file(&on_host?),
            AccessKind::Status => {
                let status = hashes::status(on_host.as_ref()?, [self.mount(program)?.0, program.paths.top()])?;
                // A build tool sees an edit in the time of a file, which differs between clones.
                let is_source = |file: &PathBuf| program.suite().is_some() && self.is_in_project() && file.is_file();
                let content = on_host.filter(is_source).and_then(|file| hashes::file(&file));
                Some(content.map_or_else(|| status.clone(), |content| hashes::text(&format!("{status} {content}"))))
            }
            AccessKind::Listing => Some(self.hash_listing(program, on_host.as_deref())),
        }
    }

    /// Returns a text that changes whenever the input does, or `None` if the file is missing.
    pub(super) fn stamp(&self, program: &Program) -> Option<String> {
        match self.kind {
            AccessKind::Content | AccessKind::Status => hashes::stamp(&self.on_host(program)?),
            AccessKind::Listing => self.hash(program),
        }
    }

    fn hash_listing(&self, program: &Program, on_host: Option<&Path>) -> String {
        let is_shown = |entry: &Path| !(self.is_in_project() && program.own_files().matches(entry));
        let mut names = BTreeSet::new();
        if let Some(directory) = on_host {
            let entries = hashes::entries(directory).filter(|entry| is_shown(entry));
            names.extend(entries.filter_map(|entry| Some(entry.file_name()?.to_owned())));
        } else {
            // The scenario's directory consists of a mount for each entry.
            let targets = program.mounts.iter().filter(|(source, _)| is_shown(source)).map(|(_, target)| target);
            names
                .extend(targets.filter_map(|path| Some(path.strip_prefix(&self.path).ok()?.iter().next()?.to_owned())));
        }
        hashes::names(&names)
    }
}

impl fmt::Display for Input {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefix = PREFIXES.iter().find(|(kind, _)| *kind == self.kind).map_or("", |(_, prefix)| prefix);
        let group = self.group.as_ref().map(|group| format!("{group}:")).unwrap_or_default();
        write!(f, "{prefix}{group}{}", self.path.display())
    }
}

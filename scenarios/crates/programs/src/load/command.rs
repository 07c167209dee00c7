//! Reads commands, and finds their executables on the host or in an image.

use std::path::{Path, PathBuf};

use shaketable_guest::container::{Content, Source};
use shaketable_guest::{DATA, SCENARIO};
use shaketable_sim::param::Raw;

use super::container::Tables;
use super::{Reader, text};
use crate::spec::container::DEFAULT_PATH;
use crate::spec::paths::is_executable;
use crate::spec::program::Software;
use crate::spec::template::CommandLine;
use crate::spec::text::printable;

const SHELL_OPERATORS: [&str; 8] = ["|", "&&", "||", ">", ">>", "<", "2>&1", "&"];

/// Returns whether only a running machine can tell if a file exists.
fn is_known_later(software: &Software, path: &Path) -> bool {
    let Some(path) = software.container.resolve(path) else { return false };
    match software.container.mount_of(&path).map(|mount| &mount.source) {
        Some(Source::Host(_)) => false,
        Some(Source::Volume(volume)) if matches!(volume.content, Content::File(..)) => true,
        Some(Source::Volume(volume)) if volume.is_shared && !matches!(volume.content, Content::Host(_)) => true,
        _ => software.setup.is_some() || path.starts_with(SCENARIO) || path.starts_with(DATA),
    }
}

impl Reader {
    /// Reads a command for a machine without an image.
    pub(super) fn command(&mut self, raw: &Raw) -> CommandLine {
        self.command_in(&Software::default(), raw)
    }

    /// Reads a command for a machine with this software. It does not get the entry point.
    pub(super) fn command_in(&mut self, software: &Software, raw: &Raw) -> CommandLine {
        self.words(raw).map(|line| self.located(software, line, raw)).unwrap_or_default()
    }

    /// Reads `setup`, `command` and `upgrade` of a group.
    pub(super) fn start_commands(&mut self, index: usize, tables: Tables<'_>) {
        let groups = &self.program.groups;
        let (name, is_used, mut software) =
            (groups[index].name, groups[index].nodes > 0, groups[index].software.clone());
        let has_container = |table: &Raw| {
            ["image", "entrypoint", "workdir", "volumes"].iter().any(|key| super::setting(table, key).is_some())
        };
        let others = tables.common.get("groups").map_or(&[][..], Raw::entries);
        // The commands of `[program]` may make sense only in the groups that inherit them.
        if !is_used && others.iter().any(|group| has_container(&group.value)) {
            return;
        }
        software.setup = tables.get("setup").map(|setup| self.command_in(&software, setup));
        if tables.get("command").or(tables.get("entrypoint")).is_some() || software.container.reference.is_some() {
            if is_used || tables.get("command").is_some() {
                software.command = self.main_command(&software, tables, tables.get("command")).unwrap_or_default();
            }
        } else if let Some(own) = tables.own {
            self.errors.push(own.error(format!("the group `{name}` has no `command`")));
        } else if is_used {
            self.errors
                .push(tables.common.error("missing key `command`").help("it starts the nodes that are in no group"));
        }
        // The common upgrade would replace the group's program by another.
        let owner =
            tables.iter().find(|table| ["upgrade", "command", "image"].iter().any(|key| table.get(key).is_some()));
        let upgrade = owner.and_then(|table| table.get("upgrade"));
        software.upgrade = upgrade.and_then(|_| self.main_command(&software, tables, upgrade));
        self.program.groups[index].software = software;
    }

    /// Returns the entry point, followed by `command` or else by the image's `CMD`. As in Docker,
    /// an empty `command` is unset, and another entry point discards the `CMD` unless it is empty.
    fn main_command(&mut self, software: &Software, tables: Tables<'_>, command: Option<&Raw>) -> Option<CommandLine> {
        let (config, entrypoint) =
            (software.container.image.as_ref().map(|image| &image.config), tables.get("entrypoint"));
        let image = tables.get("image").unwrap_or(tables.common);
        let is_set = |raw: &&Raw| config.is_none() || text(Some(raw)).is_none_or(|line| !line.trim().is_empty());
        let command = command.filter(is_set);
        let mut part = |own: Option<&Raw>, default: Option<&Vec<String>>| match own {
            Some(own) => self.words(own),
            None => Some(CommandLine::literal(default.map_or(&[], Vec::as_slice))),
        };
        let first = part(entrypoint, config.map(|config| &config.entrypoint));
        let rest = part(command, config.filter(|_| entrypoint.filter(is_set).is_none()).map(|config| &config.cmd));
        let (first, rest) = first.zip(rest).filter(|_| config.is_some() == software.container.reference.is_some())?;
        if !first.executable.is_empty() {
            let template = format!("{} {}", first.template, rest.template);
            Some(self.located(software, CommandLine { template, ..first }, entrypoint.unwrap_or(image)))
        } else if rest.executable.is_empty() && command.or(entrypoint).is_none() {
            self.errors.push(image.error("the image has no `ENTRYPOINT` or `CMD`").help("write a `command`"));
            None
        } else {
            Some(self.located(software, rest, command.or(entrypoint).unwrap_or(image)))
        }
    }

    /// Checks the syntax of a command. The result's executable is its first word, if it has one.
    fn words(&mut self, raw: &Raw) -> Option<CommandLine> {
        let template = self.template(raw, false);
        let words = self.split_words(raw, &template)?;
        Some(CommandLine { executable: words.into_iter().next().unwrap_or_default(), template })
    }

    /// Splits the command at this place as a shell would.
    pub(super) fn split_words(&mut self, raw: &Raw, template: &str) -> Option<Vec<String>> {
        let Some(words) = shlex::split(template) else {
            self.errors.push(raw.error("the command has an unclosed quote").help("words are split as in a shell"));
            return None;
        };
        let operator = words.iter().find(|word| SHELL_OPERATORS.contains(&word.as_str()));
        if let Some(word) = operator.filter(|_| !template.contains(['\'', '"'])) {
            self.errors.push(raw.error(format!("`{word}` needs a shell")).help("write `sh -c '…'`"));
            return None;
        }
        Some(words)
    }

    fn located(&mut self, software: &Software, line: CommandLine, place: &Raw) -> CommandLine {
        let executable = self.executable(software, &line.executable).unwrap_or_else(|(message, help)| {
            self.errors.push(place.error(printable(&message)).help(printable(&help)));
            String::new()
        });
        CommandLine { executable, ..line }
    }

    /// Returns the name by which the machine starts a program, or a message and help.
    pub(super) fn executable(&mut self, software: &Software, name: &str) -> Result<String, (String, String)> {
        let (container, paths) = (&software.container, &mut self.program.paths);
        if name.is_empty() {
            return Err(("the command is empty".to_owned(), "write a program and its arguments".to_owned()));
        } else if container.reference.is_some() && container.image.is_none() {
            return Ok(name.to_owned());
        }
        let env = container.env().chain(software.env.iter().map(|(name, value)| (*name, value.as_str())));
        let search = env.filter(|(name, _)| *name == "PATH").last().map_or(DEFAULT_PATH, |(_, value)| value);
        let directories = if name.contains('/') { "" } else { search }.split(':');
        let candidates: Vec<PathBuf> = directories.map(|path| container.workdir.join(path).join(name)).collect();
        let is_inside = |path: &&PathBuf| {
            path.is_absolute()
                && (container.image.is_some() || container.mount_of(path).is_some() || path.starts_with(SCENARIO))
        };
        let inside: Vec<&PathBuf> = candidates.iter().filter(is_inside).collect();
        let files: Vec<PathBuf> = inside.iter().filter_map(|path| container.host_path(path)).collect();
        if files.iter().any(|file| is_executable(file)) {
            return Ok(name.to_owned());
        }
        let (message, help) = match (name.contains('/'), &container.reference) {
            (false, None) => return paths.executable(name),
            (true, _) if inside.is_empty() => {
                let found = paths.executable(&candidates[0].to_string_lossy())?;
                return Ok(if candidates[0].is_relative() { name.to_owned() } else { found });
            }
            _ if inside.iter().any(|path| is_known_later(software, path)) => return Ok(name.to_owned()),
            _ if !files.is_empty() => {
                ("is not executable".to_owned(), "run `chmod +x` on it, or name its interpreter".to_owned())
            }
            (false, Some(image)) => (format!("is not on PATH in the image `{image}`"), format!("PATH is {search}")),
            (true, Some(image)) => (
                format!("does not exist in the image `{image}`"),
                format!(
                    "the working directory is {}; the scenario's files are in {}",
                    container.workdir.display(),
                    paths.working_directory()
                ),
            ),
            (true, None) => ("does not exist".to_owned(), "check the source of its volume".to_owned()),
        };
        Err((format!("`{name}` {message}"), help))
    }
}

//! Finds test templates in images and beside the scenario.

use std::fs;
use std::path::Path;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::param::{ParamError, Raw, suggest};

use crate::load::{Reader, text};
use crate::spec::paths::is_executable;
use crate::spec::template::CommandLine;
use crate::spec::test_commands::{IMAGE_TEMPLATES, Kind, TestCommand, Tests};
use crate::spec::text::printable;

/// The maximum number of commands in all templates.
const MAX_COMMANDS: usize = 1000;

fn is_ignored(name: &str) -> bool {
    name.starts_with("helper_") || name.starts_with('.') || name == "__pycache__"
}

/// Returns the kind of `TEMPLATE/FILE` in a container, if it is a command.
pub(in crate::load) fn kind_of(id: &str) -> Option<Kind> {
    let (template, file) = id.split_once('/')?;
    Kind::of_file(file).filter(|_| !is_ignored(template))
}

/// Returns the sorted names in a directory.
fn list(directory: &Path, place: &Raw) -> Result<Vec<String>, ParamError> {
    let unreadable = |error| place.error(printable(&format!("cannot read {}: {error}", directory.display())));
    let entries = fs::read_dir(directory).map_err(unreadable)?.flatten();
    let names = entries.map(|entry| entry.file_name().to_string_lossy().into_owned());
    let mut names: Vec<String> = names.filter(|name| !is_ignored(name)).collect();
    names.sort();
    Ok(names)
}

/// Adds a machine that has a command at this path.
fn add(tests: &mut Tests, id: String, kind: Kind, machine: NodeId, path: String) -> Result<(), String> {
    let place = (machine, CommandLine::literal(&[path]));
    if id.contains(char::is_control) {
        return Err(format!("the name of the command {id:?} contains a control character"));
    } else if let Some(known) = tests.commands.iter_mut().find(|known| known.id == id) {
        known.places.push(place);
    } else if tests.commands.len() < MAX_COMMANDS {
        tests.commands.push(TestCommand { id, kind, is_qualified: false, places: vec![place] });
    } else {
        return Err(format!("there are more than {MAX_COMMANDS} test commands"));
    }
    Ok(())
}

/// Keeps only the template that the scenario selects, and checks that each can run.
fn select(tests: &mut Tests, raw: &Raw, test_machine: NodeId) -> Result<(), ParamError> {
    if let Some((place, name)) = raw.get("template").zip(text(raw.get("template"))) {
        if !tests.templates().contains(&name) {
            return Err(place.error(format!("unknown template `{name}`")).help(suggest(name, tests.templates())));
        }
        tests.commands.retain(|command| command.template().is_none_or(|template| template == name));
    }
    // A template in a service may only release or check a workload that is a main process.
    let drives = |command: &TestCommand| command.kind.is_workload() || command.places[0].0 != test_machine;
    for name in tests.templates() {
        if !tests.commands.iter().any(|command| command.template() == Some(name) && drives(command)) {
            let error = raw.get("templates").unwrap_or(raw).error(format!("the template `{name}` has no driver"));
            return Err(error.help(
                "add an executable `parallel_driver_`, `serial_driver_`, `singleton_driver_` or `anytime_` file",
            ));
        }
    }
    Ok(())
}

impl Reader {
    /// Adds the commands of templates. `machine` is the test machine, which follows the nodes.
    pub(super) fn test_templates(&mut self, tests: &mut Tests, raw: &Raw, machine: NodeId) {
        let result = self
            .image_templates(tests, machine.index())
            .map_err(|why| raw.error(why))
            .and_then(|()| raw.get("templates").map_or(Ok(()), |place| self.local_templates(tests, place, machine)))
            .map(|()| self.qualify_names(tests))
            .and_then(|()| select(tests, raw, machine));
        self.errors.extend(result.err());
    }

    /// This precedes the selection of a template, so that a shrunk case keeps its signature.
    fn qualify_names(&self, tests: &mut Tests) {
        let names: Vec<String> = tests.commands.iter().map(|command| command.name().to_owned()).collect();
        for command in tests.commands.iter_mut().filter(|_| self.program.supports_harness()) {
            command.is_qualified = names.iter().filter(|name| *name == command.name()).count() > 1;
        }
    }

    /// Unlike a local template, one in an image may have any other files: it is not easy to change.
    fn image_templates(&self, tests: &mut Tests, nodes: usize) -> Result<(), String> {
        for node in NodeId::all(nodes) {
            let container = &self.program.group_of(node.index(), nodes).software.container;
            for template in container.list(IMAGE_TEMPLATES).into_iter().filter(|name| !is_ignored(name)) {
                for file in container.list(format!("{IMAGE_TEMPLATES}/{template}")) {
                    let path = format!("{IMAGE_TEMPLATES}/{template}/{file}");
                    if let Some(kind) = Kind::of_file(&file)
                        && container.host_path(&path).is_some_and(|path| is_executable(&path))
                    {
                        add(tests, format!("{template}/{file}"), kind, node, path)?;
                    }
                }
            }
        }
        for (node, id) in &self.program.discovery.commands {
            let kind = kind_of(id)
                .ok_or_else(|| printable(&format!("`{id}` in [program.discovery] is not a test command")))?;
            add(tests, id.clone(), kind, *node, format!("{IMAGE_TEMPLATES}/{id}"))?;
        }
        Ok(())
    }

    fn local_templates(&mut self, tests: &mut Tests, place: &Raw, machine: NodeId) -> Result<(), ParamError> {
        let written = Path::new(text(Some(place)).unwrap_or_default());
        if written.is_absolute() {
            return Err(place.error("`templates` must be relative to the scenario's directory"));
        }
        self.program.paths.mention(&format!("{}/", written.display()));
        let base = &self.program.paths.base;
        let names = list(&base.join(written), place)?;
        let is_command = |name: &String| Kind::of_file(name).is_some() && base.join(written).join(name).is_file();
        let directories = match names.iter().any(is_command) {
            true => vec![written.to_owned()],
            false => names.iter().map(|name| written.join(name)).filter(|path| base.join(path).is_dir()).collect(),
        };
        let prefixes =
            format!("a name starts with `{}` or `helper_`", Kind::PREFIXES.map(|(prefix, _)| prefix).join("`, `"));
        let mut result = Err(place.error("this directory has no test commands").help(prefixes.clone()));
        for directory in directories {
            let template = directory.file_name().map_or("default".into(), |name| name.to_string_lossy());
            for file in list(&base.join(&directory), place)? {
                let path = directory.join(&file).to_string_lossy().into_owned();
                let (on_host, shown) = (base.join(&path), printable(&path));
                match (Kind::of_file(&file).filter(|_| !on_host.is_dir()), is_executable(&on_host)) {
                    (Some(kind), true) => {
                        add(tests, format!("{template}/{file}"), kind, machine, path)
                            .map_err(|why| place.error(why))?;
                        result = Ok(());
                    }
                    (Some(_), false) => {
                        return Err(place.error(format!("`{shown}` is not executable")).help("run `chmod +x` on it"));
                    }
                    (None, true) => return Err(place.error(format!("`{shown}` has no known prefix")).help(prefixes)),
                    (None, false) => {}
                }
            }
        }
        result
    }
}

//! Merges the files of a project, and checks the references between its parts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::reader::{Keys, Reader, entries, get, suggest};
use super::service::Draft;
use super::yaml::{self, Node};
use super::{Error, Host, MountSource, Project, Secrets, Source, Spanned};

const TOP: Keys = Keys { read: "name services volumes networks", ignored: "version", warned: "" };
const VOLUME: Keys = Keys { read: "name", ignored: "labels", warned: "driver=local" };
const NETWORK: Keys = Keys {
    read: "",
    ignored: "attachable internal ipam labels name",
    warned: "driver=bridge driver_opts enable_ipv4=true enable_ipv6=false external=false",
};

const MAX_SERVICES: usize = 100;
const PROJECT_NAME: &str = "COMPOSE_PROJECT_NAME";

/// Returns the override file that `docker compose up` would merge into this file.
pub fn override_file(file: &Path) -> Option<PathBuf> {
    let names = |infix: &str| {
        ["compose", "docker-compose"].map(|stem| ["yml", "yaml"].map(|end| format!("{stem}{infix}.{end}")))
    };
    names("").as_flattened().iter().find(|name| file.ends_with(name))?;
    names(".override").as_flattened().iter().map(|name| file.with_file_name(name)).find(|path| path.exists())
}

/// Reads and merges Compose files. The first one gets the position `start`.
pub fn read(files: &[Spanned<PathBuf>], start: usize, host: &dyn Host) -> Project {
    let Some(first) = files.first() else { return Project::default() };
    let mut reader = Reader::new(host, first.value.parent().unwrap_or(Path::new("")), start);
    reader.secrets = host.secrets_base().map(|base| Secrets::new(host, base));
    let result = reader.files(first, files);
    reader.project.stored = reader.stored.take();
    reader.report(result);
    if reader.project.errors.is_empty() && reader.project.services.is_empty() {
        reader.report(Err(Error::new(&(start..start), "the Compose file has no enabled `services`")));
    }
    let Project { errors, sources, .. } = &mut reader.project;
    for error in errors {
        error.help = invisible_cause(sources, error.at.start).or(error.help.take());
    }
    reader.project
}

/// Returns help if an error's line, or the one before it, has a no-break space.
fn invisible_cause(sources: &[Source], position: usize) -> Option<String> {
    let Source { text, start, .. } = sources.iter().rfind(|source| source.start <= position)?;
    let line = text.get(..position - start)?.split('\n').count();
    let (number, _) =
        (1..=line).zip(text.lines()).find(|(number, text)| number + 1 >= line && text.contains('\u{a0}'))?;
    Some(format!("line {number} has a no-break space (U+00A0); replace it with a plain space"))
}

#[derive(Default)]
struct Definitions {
    services: Vec<Draft>,
    /// The names of the volumes, by key.
    volumes: BTreeMap<String, String>,
    networks: BTreeSet<String>,
}

fn undefined<'a>(kind: &str, name: &Spanned<&String>, known: impl Iterator<Item = &'a String>) -> Error {
    let error = Error::new(&name.at, format!("undefined {kind} `{}`", name.value));
    suggest(error.help(format!("define it in the top-level `{kind}s`")), name.value, known.map(String::as_str))
}

impl Reader<'_> {
    fn files(&mut self, first: &Spanned<PathBuf>, files: &[Spanned<PathBuf>]) -> Result<(), Error> {
        let mut documents = Vec::new();
        for file in files {
            if let Some(source) = self.open(file, true)? {
                documents.extend(yaml::parse(&source.text, source.start)?);
            }
        }
        self.read_defaults(&first.at)?;
        let name = self.project_name(&documents)?;
        self.defaults.insert(PROJECT_NAME.to_owned(), first.with(name.clone()));
        let mut definitions = Definitions::default();
        for document in &documents {
            self.document(document, &name, &mut definitions)?;
        }
        self.resolve(definitions);
        Ok(())
    }

    fn project_name(&mut self, documents: &[Node]) -> Result<String, Error> {
        let written = documents.iter().rev().find_map(|document| get(document, "name"));
        let written = written.map_or(Ok(None), |name| self.optional_text(name))?.map(|name| name.value);
        let name = self.variable(PROJECT_NAME).filter(|name| !name.is_empty()).or(written).unwrap_or_else(|| {
            let directory = self.directory.join(".").canonicalize().unwrap_or_else(|_| self.directory.clone());
            directory.file_name().unwrap_or_default().to_string_lossy().into_owned()
        });
        let name =
            name.to_lowercase().replace(|letter: char| !letter.is_ascii_alphanumeric() && !"-_".contains(letter), "");
        Ok(name.trim_start_matches(['-', '_']).to_owned())
    }

    fn document(&mut self, document: &Node, project: &str, definitions: &mut Definitions) -> Result<(), Error> {
        self.keys(document, &TOP)?;
        let section = |key| get(document, key).map_or(Ok(&[][..]), entries);
        for (key, node) in section("networks")? {
            self.keys(node, &NETWORK)?;
            definitions.networks.insert(key.value.to_string());
        }
        for (key, node) in section("volumes")? {
            let name = definitions.volumes.entry(key.value.to_string()).or_insert_with(|| key.value.to_string());
            for (_, written) in self.keys(node, &VOLUME)? {
                if let Some(written) = self.optional_text(written)? {
                    *name = written.value;
                }
            }
        }
        let drafts = &mut definitions.services;
        for (key, node) in section("services")? {
            let name = &*key.value;
            if name.is_empty() || !name.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-".contains(letter)) {
                let error = Error::new(&key.at, format!("invalid service name `{name}`"));
                return Err(error.help("use letters, digits, `.`, `_` and `-`"));
            }
            let index = drafts.iter().position(|draft| draft.service.name.value == name).unwrap_or(drafts.len());
            if index == MAX_SERVICES {
                return Err(Error::new(&key.at, format!("a project is limited to {MAX_SERVICES} services")));
            } else if index == drafts.len() {
                drafts.push(Draft::default());
                drafts[index].service.name = key.with(name.to_owned());
            }
            let result = self.service(&mut drafts[index], node, project);
            self.report(result);
        }
        Ok(())
    }

    /// Warns of the first two services that have no network in common.
    fn warn_of_isolation(&mut self, services: &[Draft]) {
        let networks: Vec<BTreeSet<&str>> = services.iter().map(Draft::network_names).collect();
        for (draft, own) in services.iter().zip(&networks) {
            if let Some(place) = draft.networks.first()
                && let Some(other) = networks.iter().position(|other| other.is_disjoint(own))
            {
                let (one, other) = (&draft.service.name.value, &services[other].service.name.value);
                let message = format!("`networks` do not isolate services: `{one}` can reach `{other}`");
                return self.warn(&place.at, &message);
            }
        }
    }

    /// Adds the enabled services to the project.
    fn resolve(&mut self, Definitions { mut services, volumes, networks }: Definitions) {
        let profiles = self.variable("COMPOSE_PROFILES").unwrap_or_default();
        let profiles: BTreeSet<&str> = profiles.split(',').map(str::trim).collect();
        let is_active = |profile: &Spanned| profiles.contains("*") || profiles.contains(&*profile.value);
        let names = |keep: &dyn Fn(&Draft) -> bool| -> BTreeSet<String> {
            services.iter().filter(|draft| keep(draft)).map(|draft| draft.service.name.value.clone()).collect()
        };
        let all = names(&|_| true);
        let active = names(&|draft| draft.profiles.is_empty() || draft.profiles.iter().any(is_active));
        let enabled = &active - &names(&|draft| draft.service.replicas.as_ref().is_some_and(|count| count.value == 0));
        services.retain(|draft| enabled.contains(&draft.service.name.value));
        self.warn_of_isolation(&services);
        for mut draft in services {
            for (name, condition) in &draft.service.depends_on {
                if !all.contains(name) {
                    self.report(Err(undefined("service", &condition.with(name), all.iter())));
                } else if !active.contains(name) && !draft.optional.contains(name) {
                    let error = Error::new(&condition.at, format!("the service `{name}` is in no active profile"));
                    self.report(Err(error.help("add its profile to `COMPOSE_PROFILES`")));
                }
            }
            draft.service.depends_on.retain(|name, _| enabled.contains(name));
            if let Some(name) =
                draft.networks.iter().find(|name| name.value != "default" && !networks.contains(&name.value))
            {
                self.report(Err(undefined("network", &name.with(&name.value), networks.iter())));
            }
            for mount in draft.service.mounts.values_mut() {
                let MountSource::Volume(key) = &mount.value.source else { continue };
                let Some(name) = volumes.get(key) else {
                    self.report(Err(undefined("volume", &mount.with(key), volumes.keys())));
                    break;
                };
                if let Err(error) = self.count_bytes(&mount.at, name.len()) {
                    return self.report(Err(error));
                }
                mount.value.source = MountSource::Volume(name.clone());
            }
            let result = self.finish(draft).map(|service| self.project.services.push(service));
            self.report(result);
        }
    }
}

//! Collects the definitions of each service and resource from all files, in the order in which
//! they apply. This resolves `include`, `extends`, `!reset` and `!override`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::rc::Rc;

use super::reader::{Keys, Reader, entries, get, items, require, suggest};
use super::scope::{DOTENV, Scope, clean, parent};
use super::yaml::{self, MAX_ENTRIES, Node, Value};
use super::{Error, Spanned};

const TOP: Keys =
    Keys { read: "name include services volumes networks secrets configs", ignored: "version", warned: "models" };
const INCLUDE: Keys = Keys { read: "path env_file project_directory", ignored: "", warned: "" };
const EXTENDS: Keys = Keys { read: "service file", ignored: "", warned: "" };
const SECTIONS: [&str; 5] = ["networks", "volumes", "secrets", "configs", "services"];

const MAX_SERVICES: usize = 100;
const MAX_DEPTH: usize = 32;
const MAX_LAYERS: usize = 100;

/// One file's keys for a service or a resource.
pub(super) struct Layer {
    pub(super) node: Node,
    pub(super) scope: Scope,
}

/// A service or a resource. It has at least one layer.
pub(super) struct Definition {
    pub(super) name: Spanned,
    pub(super) layers: Vec<Layer>,
}

#[derive(Default)]
pub(super) struct Sections {
    definitions: BTreeMap<&'static str, Vec<Definition>>,
    documents: BTreeMap<PathBuf, Rc<[Node]>>,
    /// The files whose `include` is being read.
    including: Vec<PathBuf>,
    included: BTreeSet<Vec<PathBuf>>,
}

impl Sections {
    pub(super) fn get(&self, section: &str) -> &[Definition] {
        self.definitions.get(section).map_or(&[], Vec::as_slice)
    }
}

/// Removes `!reset` with its value, and `!override` without.
fn untagged(node: &Node) -> Option<Node> {
    let value = match &node.value {
        Value::Reset => return None,
        Value::Override(value) => return untagged(&node.with((**value).clone())),
        Value::List(items) => Value::List(items.iter().filter_map(untagged).collect()),
        Value::Map(entries) => {
            Value::Map(entries.iter().filter_map(|(key, value)| Some((key.clone(), untagged(value)?))).collect())
        }
        other => other.clone(),
    };
    Some(node.with(value))
}

fn replaces(node: &Node) -> bool {
    matches!(node.value, Value::Reset | Value::Override(_))
}

/// Returns an earlier value without the parts that a later one resets or overrides.
fn pruned(earlier: &Node, later: Option<&Node>) -> Option<Node> {
    let Some(later) = later else { return Some(earlier.clone()) };
    let value = match (&earlier.value, &later.value) {
        _ if replaces(later) => return None,
        (Value::Map(entries), Value::Map(_)) => Value::Map(
            entries
                .iter()
                .filter_map(|(key, value)| Some((key.clone(), pruned(value, get(later, &key.value))?)))
                .collect(),
        ),
        // A mapping can also be written as a list of `NAME[=VALUE]`.
        (Value::List(items), Value::Map(_)) => {
            let replacement = |item: &Node| match &item.value {
                Value::Text { text, .. } => get(later, text.split('=').next()?),
                _ => None,
            };
            Value::List(items.iter().filter_map(|item| pruned(item, replacement(item))).collect())
        }
        (other, _) => other.clone(),
    };
    Some(earlier.with(value))
}

fn prune(layers: &mut Vec<Layer>, later: &Node) {
    layers.retain_mut(|layer| pruned(&layer.node, Some(later)).map(|node| layer.node = node).is_some());
}

pub(super) fn is_remote(path: &str) -> bool {
    path.contains("://") || path.starts_with("git@")
}

impl Reader<'_> {
    pub(super) fn documents(&mut self, file: &Spanned<PathBuf>, sections: &mut Sections) -> Result<Rc<[Node]>, Error> {
        if let Some(known) = sections.documents.get(&file.value) {
            return Ok(Rc::clone(known));
        }
        let parsed = self.open(file, true)?.map(|source| yaml::parse(&source.text, source.start));
        let documents: Rc<[Node]> = parsed.transpose()?.unwrap_or_default().into();
        sections.documents.insert(file.value.clone(), Rc::clone(&documents));
        Ok(documents)
    }

    /// Adds the definitions of a file, and of those that it includes.
    pub(super) fn collect(&mut self, file: &Spanned<PathBuf>, sections: &mut Sections) -> Result<(), Error> {
        sections.including.push(clean(&file.value));
        let documents = self.documents(file, sections)?;
        if documents.is_empty() && sections.including.len() > 1 {
            self.warn(&file.at, &format!("the included file {} is empty", file.value.display()));
        }
        for document in documents.iter() {
            if let Some(version) = get(document, "apiVersion") {
                return Err(Error::new(&version.at, "this is a Kubernetes manifest, not a Compose file"));
            }
            self.keys(document, &TOP)?;
            for item in get(document, "include").map_or(Ok(&[][..]), items)? {
                self.include(item, sections)?;
            }
            for section in SECTIONS {
                self.section(document, section, sections)?;
            }
        }
        sections.including.pop();
        Ok(())
    }

    fn section(&mut self, document: &Node, section: &'static str, sections: &mut Sections) -> Result<(), Error> {
        let Some(mut content) = get(document, section).cloned() else { return Ok(()) };
        if replaces(&content) {
            sections.definitions.remove(section);
            content = untagged(&content).unwrap_or(content.with(Value::Null));
        }
        for (key, node) in entries(&content)? {
            let layers = self.layers(node, (section == "services").then_some(&content), sections, 0)?;
            let known = sections.definitions.entry(section).or_default();
            let index = known.iter().position(|known| known.name.value == *key.value).unwrap_or(known.len());
            let limit = if section == "services" { MAX_SERVICES } else { MAX_ENTRIES };
            if index == limit {
                return Err(Error::new(&key.at, format!("a project is limited to {limit} {section}")));
            } else if index == known.len() {
                known.push(Definition { name: key.with(key.value.to_string()), layers: Vec::new() });
            }
            prune(&mut known[index].layers, node);
            known[index].layers.extend(layers);
            if known[index].layers.is_empty() {
                known.remove(index);
            } else if known[index].layers.len() > MAX_LAYERS {
                return Err(Error::new(
                    &key.at,
                    format!("`{}` is merged from more than {MAX_LAYERS} definitions", key.value),
                ));
            }
        }
        Ok(())
    }

    /// Returns a definition, after those that it extends. A service has the `services` of its file.
    fn layers(
        &mut self,
        node: &Node,
        services: Option<&Node>,
        sections: &mut Sections,
        depth: usize,
    ) -> Result<Vec<Layer>, Error> {
        let Some(own) = untagged(node) else { return Ok(Vec::new()) };
        self.count_bytes(&node.at, own.size() * size_of::<Node>() / 4)?;
        let mut layers = Vec::new();
        if let Some((extends, services)) = get(&own, "extends").zip(services) {
            if depth == MAX_DEPTH {
                return Err(Error::new(
                    &extends.at,
                    format!("`extends` forms a cycle, or has more than {MAX_DEPTH} levels"),
                ));
            }
            layers = self.extended(extends, services.clone(), sections, depth + 1)?;
            if !replaces(node) {
                prune(&mut layers, node);
            }
        }
        layers.push(Layer { node: own, scope: self.scope.clone() });
        Ok(layers)
    }

    fn extended(
        &mut self,
        extends: &Node,
        mut services: Node,
        sections: &mut Sections,
        depth: usize,
    ) -> Result<Vec<Layer>, Error> {
        let name = self.short_form(extends, &EXTENDS, "service")?;
        let name = self.text(name)?;
        let mut scope = self.scope.clone();
        if let Some(file) = get(extends, "file") {
            let path = self.path(file)?;
            let documents = self.documents(&file.with(self.directory.join(&path)), sections)?;
            let found = documents.iter().find_map(|document| get(document, "services"));
            services = found.cloned().unwrap_or(file.with(Value::Null));
            scope.extending.get_or_insert(std::mem::replace(&mut scope.directory, parent(&path)));
        }
        let known = entries(&services)?;
        let Some((_, base)) = known.iter().find(|(key, _)| *key.value == name.value) else {
            let error = Error::new(&name.at, format!("cannot extend the undefined service `{}`", name.value));
            return Err(suggest(error, &name.value, known.iter().map(|(key, _)| &*key.value)));
        };
        self.within(&scope, |reader| reader.layers(base, Some(&services), sections, depth))
    }

    fn include(&mut self, item: &Node, sections: &mut Sections) -> Result<(), Error> {
        let paths = self.short_form(item, &INCLUDE, "path")?;
        let paths = self.paths(paths)?;
        let Some(first) = paths.first() else { return Ok(()) };
        let files: Vec<_> = paths.iter().map(|path| item.with(self.directory.join(path))).collect();
        if files.iter().any(|file| sections.including.contains(&clean(&file.value)))
            || sections.including.len() > MAX_DEPTH
        {
            return Err(Error::new(&item.at, format!("`include` forms a cycle, or has more than {MAX_DEPTH} levels")));
        } else if !sections.included.insert(paths.clone()) {
            return Ok(());
        }
        let directory = get(item, "project_directory").map_or(Ok(parent(first)), |node| self.path(node))?;
        let env_files = get(item, "env_file").map(|node| self.paths(node)).transpose()?;
        let is_required = env_files.is_some();
        let env_files = env_files.unwrap_or(vec![directory.join(DOTENV)]);
        self.within(&Scope { directory, ..self.scope.clone() }, |reader| {
            reader.add_defaults(&item.at, env_files, is_required)?;
            files.iter().try_for_each(|file| reader.collect(file, sections))
        })
    }

    /// Returns the main key of a mapping, or the value that is written instead of the mapping.
    pub(super) fn short_form<'n>(&mut self, node: &'n Node, keys: &Keys, main: &str) -> Result<&'n Node, Error> {
        if matches!(node.value, Value::Map(_)) { self.keys(node, keys).and(require(node, main)) } else { Ok(node) }
    }

    /// Reads the path of a local file, and returns it relative to [`Reader::directory`].
    pub(super) fn path(&mut self, node: &Node) -> Result<PathBuf, Error> {
        let path = self.text(node)?.value;
        if is_remote(&path) {
            return Err(Error::new(&node.at, "remote files are not fetched").help("download it, and write its path"));
        }
        Ok(clean(&self.host_path(&path)))
    }

    fn paths(&mut self, node: &Node) -> Result<Vec<PathBuf>, Error> {
        items(node)?.iter().map(|item| self.path(item)).collect()
    }
}

//! Translates `build` into the arguments of `docker build`. Unlike `docker compose build`, that
//! needs no plugin, and gives the image the same name with every engine.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::bases::named_images;
use super::layers::{Definition, Sections, is_remote};
use super::reader::{Keys, Reader, get, items};
use super::resources::{GRANT, find, last};
use super::yaml::{Node, Value};
use super::{Error, Service, Spanned};
use crate::image::{Build, Pull, is_same_image};

const BUILD: Keys = Keys {
    read: "additional_contexts args cache_from context dockerfile dockerfile_inline extra_hosts labels network \
           no_cache pull secrets shm_size ssh tags target",
    ignored: "cache_to platforms provenance sbom",
    warned: "entitlements isolation no_cache_filter privileged=false ulimits",
};

#[derive(Default)]
struct Draft {
    build: Build,
    project: String,
    dockerfile: Option<String>,
    /// The merged options, in the order of their first use.
    options: Vec<Setting>,
    /// The services whose images it starts from.
    after: Vec<String>,
}

/// An option of `docker build`. A later file replaces the value of one with the same other fields.
struct Setting {
    option: &'static str,
    /// Tells apart the uses of an option that can be repeated.
    name: String,
    value: Argument,
}

enum Argument {
    Text(String),
    /// A build argument without a value. It takes that of the project's variable, or is unset.
    Inherited,
    /// An additional context that is the image of this service.
    Service(Spanned),
    /// A secret with this value.
    Secret(String),
}

impl Draft {
    fn set(&mut self, option: &'static str, name: &str, value: Argument) {
        match self.options.iter_mut().find(|known| known.option == option && known.name == name) {
            Some(known) => known.value = value,
            None => self.options.push(Setting { option, name: name.to_owned(), value }),
        }
    }

    /// Adds an item of a list, unless it is there.
    fn add(&mut self, option: &'static str, item: &str) {
        self.set(option, item, Argument::Text(item.to_owned()));
    }

    /// Sets `NAME[=VALUE]`.
    fn assign(&mut self, option: &'static str, name: &str, value: Option<String>) {
        self.set(option, name, Argument::Text(value.map_or(name.to_owned(), |value| format!("{name}={value}"))));
    }
}

/// A policy with a period pulls at least as often as under Compose (`pull.go`, `mustPull`).
fn pull_policy(text: &str) -> Option<Pull> {
    match text {
        "never" | "build" => Some(Pull::Never),
        "" | "missing" | "if_not_present" => Some(Pull::IfMissing),
        "always" | "newer" | "refresh" | "daily" | "weekly" => Some(Pull::Always),
        _ => text.starts_with("every_").then_some(Pull::Always),
    }
}

fn definition_of<'a>(sections: &'a Sections, service: &str) -> Option<&'a Definition> {
    sections.get("services").iter().find(|definition| definition.name.value == service)
}

fn has_build(service: &Definition) -> bool {
    service.layers.iter().any(|layer| get(&layer.node, "build").is_some())
}

/// Returns whether a context is no local path (compose-go, `paths/context.go`).
fn is_remote_context(context: &str) -> bool {
    is_remote(context) || context.starts_with("github.com/")
}

impl Reader<'_> {
    /// Adds the builds of all images that the enabled services use or start from, and of these
    /// further `images`. Each follows those that it needs, whether or not their services run.
    pub(super) fn builds(&mut self, sections: &Sections, project: &str, images: &[String]) -> Result<(), Error> {
        let builders = self.builders(sections, project);
        let builder_of = |image: &str| builders.iter().find(|(built, _)| is_same_image(built, image));
        let mut wanted = Vec::from_iter(self.project.services.iter().map(|service| service.name.value.clone()));
        self.pulls(sections, &wanted)?;
        let used = self.project.pulls.keys().chain(images);
        wanted.extend(used.filter_map(|image| builder_of(image)).map(|(_, service)| service.clone()));
        let mut pending = BTreeMap::new();
        while let Some(name) = wanted.pop() {
            let is_built = |definition: &&Definition| has_build(definition) && !pending.contains_key(&name);
            let Some(definition) = definition_of(sections, &name).filter(is_built) else { continue };
            let mut draft = self.build(definition, sections, project)?;
            let bases = named_images(&draft.build).into_iter().filter(|base| !is_same_image(base, &draft.build.image));
            for (image, service) in Vec::from_iter(bases.filter_map(|base| builder_of(&base))) {
                draft.build.bases.push(image.clone());
                draft.after.push(service.clone());
            }
            wanted.extend_from_slice(&draft.after);
            pending.insert(name, draft);
        }
        loop {
            let is_done = |name: &String| !pending.contains_key(name);
            // The bases in a remote Dockerfile are unknown, so dependencies go first if they can.
            let waits = |name: &str| self.enabled(name).is_some_and(|service| !service.depends_on.keys().all(is_done));
            let ready = pending.iter().filter(|(_, draft)| draft.after.iter().all(is_done));
            // In a cycle, any order will do: the engine reports a missing image.
            let next = ready.min_by_key(|(name, _)| waits(name)).or(pending.first_key_value());
            let Some(name) = next.map(|(name, _)| name.clone()) else { return Ok(()) };
            self.project.builds.extend(pending.remove(&name).map(|draft| draft.build));
        }
    }

    /// Returns each image that the project can build, with its service. Enabled services come
    /// first.
    fn builders(&mut self, sections: &Sections, project: &str) -> Vec<(String, String)> {
        let mut builders = Vec::new();
        for service in sections.get("services").iter().filter(|service| has_build(service)) {
            // Disabled services are not validated.
            let image = self.quietly(|reader| reader.image_of(service, project)).ok().flatten();
            builders.extend(image.map(|image| (image, service.name.value.clone())));
        }
        builders.sort_by_key(|(_, service)| self.enabled(service).is_none());
        builders
    }

    /// Reads `pull_policy`. An image of several services is pulled if any of them asks for that.
    fn pulls(&mut self, sections: &Sections, services: &[String]) -> Result<(), Error> {
        const EXPECTED: &str = "`always`, `never`, `missing`, `build`, `daily`, `weekly` or `every_DURATION`";
        for service in services.iter().filter_map(|name| definition_of(sections, name)) {
            let policy = match last(service, &["pull_policy"]) {
                Some((_, node, layer)) => self.within(&layer.scope, |it| it.parsed(node, EXPECTED, pull_policy))?.value,
                None => Pull::default(),
            };
            if let Some(image) = self.enabled(&service.name.value).and_then(|service| service.image.clone()) {
                let known = self.project.pulls.entry(image.value).or_insert(policy);
                *known = policy.max(*known);
            }
        }
        Ok(())
    }

    /// Returns the name of a service's image if it has no `image`, and the name with the other
    /// separator.
    pub(super) fn default_images(&self, project: &str, service: &str) -> [String; 2] {
        let separators = if self.has_legacy_names { ['_', '-'] } else { ['-', '_'] };
        separators.map(|separator| format!("{project}{separator}{service}"))
    }

    fn enabled(&self, name: &str) -> Option<&Service> {
        self.project.services.iter().find(|service| service.name.value == name)
    }

    /// Returns the name of a service's image, whether or not the service is enabled.
    fn image_of(&mut self, service: &Definition, project: &str) -> Result<Option<String>, Error> {
        let mut image = None;
        for (node, scope) in service.layers.iter().filter_map(|layer| Some((get(&layer.node, "image")?, &layer.scope)))
        {
            image = self.within(scope, |reader| reader.optional_text(node))?;
        }
        let [default, _] = self.default_images(project, &service.name.value);
        Ok(image.map(|image| image.value).or(has_build(service).then_some(default)))
    }

    /// Merges the `build` of all files, and then writes its options.
    fn build(&mut self, definition: &Definition, sections: &Sections, project: &str) -> Result<Draft, Error> {
        let mut draft = Draft { project: project.to_owned(), ..Draft::default() };
        let [default, other] = self.default_images(project, &definition.name.value);
        draft.build.image = self.image_of(definition, project)?.unwrap_or_default();
        draft.build.other_name = (draft.build.image == default).then_some(other);
        for layer in &definition.layers {
            let Some(node) = get(&layer.node, "build") else { continue };
            if draft.build.context.as_os_str().is_empty() {
                draft.build.context = self.absolute(layer.scope.extending.as_ref().unwrap_or(&layer.scope.directory));
            }
            self.within(&layer.scope, |reader| {
                if !matches!(node.value, Value::Map(_)) {
                    return reader.build_setting(&mut draft, "context", node, sections);
                }
                let mut settings =
                    reader.keys(node, &BUILD)?.into_iter().filter(|(_, value)| !matches!(value.value, Value::Null));
                settings.try_for_each(|(key, value)| reader.build_setting(&mut draft, &key.value, value, sections))
            })?;
        }
        for setting in std::mem::take(&mut draft.options) {
            self.write_option(&mut draft, setting, sections)?;
        }
        let Build { context, options, input, .. } = &mut draft.build;
        match &draft.dockerfile {
            _ if !input.is_empty() => options.push("--file=-".to_owned()),
            Some(file) if is_remote_context(&context.to_string_lossy()) => options.push(format!("--file={file}")),
            Some(file) => options.push(format!("--file={}", context.join(file).display())),
            None => {}
        }
        Ok(draft)
    }

    fn write_option(&mut self, draft: &mut Draft, setting: Setting, sections: &Sections) -> Result<(), Error> {
        let Setting { option, name, value } = setting;
        let text = match value {
            Argument::Text(text) => Some(text),
            Argument::Inherited => self.variable(&name).map(|value| format!("{name}={value}")),
            Argument::Service(service) => {
                let base = definition_of(sections, &service.value).map(|base| self.image_of(base, &draft.project));
                let missing = || Error::new(&service.at, format!("no service `{}` has an image", service.value));
                let image = base.transpose()?.flatten().ok_or_else(missing)?;
                draft.build.bases.push(image.clone());
                draft.after.push(service.value);
                Some(format!("{name}=docker-image://{image}"))
            }
            Argument::Secret(secret) => {
                // The file's own name for it could reconfigure the engine.
                let variable = format!("BUILD_SECRET_{}", draft.build.environment.len());
                draft.build.environment.push((variable.clone(), secret));
                Some(format!("id={name},env={variable}"))
            }
        };
        draft.build.options.extend(text.map(|text| format!("--{option}={text}")));
        Ok(())
    }

    fn context(&self, text: &str) -> PathBuf {
        if is_remote_context(text) { text.into() } else { self.absolute(&self.host_path(text)) }
    }

    fn absolute(&self, path: &Path) -> PathBuf {
        let path = self.directory.join(path).join(".");
        std::path::absolute(&path).unwrap_or(path).components().collect()
    }

    fn build_setting(&mut self, draft: &mut Draft, key: &str, node: &Node, sections: &Sections) -> Result<(), Error> {
        match key {
            "context" => draft.build.context = self.text(node).map(|text| self.context(&text.value))?,
            "dockerfile" => draft.dockerfile = self.optional_text(node)?.map(|file| file.value),
            "dockerfile_inline" => draft.build.input = self.text(node)?.value,
            "network" => draft.set("network", "", Argument::Text(self.text(node)?.value)),
            "shm_size" => draft.set("shm-size", "", Argument::Text(self.text(node)?.value)),
            "target" => draft.set("target", "", Argument::Text(self.text(node)?.value)),
            "no_cache" => draft.set("no-cache", "", Argument::Text(self.boolean(node)?.to_string())),
            "pull" => draft.set("pull", "", Argument::Text(self.boolean(node)?.to_string())),
            "cache_from" => self.texts(node)?.iter().for_each(|item| draft.add("cache-from", &item.value)),
            "tags" => self.texts(node)?.iter().for_each(|item| draft.add("tag", &item.value)),
            "secrets" => items(node)?.iter().try_for_each(|item| self.build_secret(draft, item, sections))?,
            "extra_hosts" => {
                for (host, addresses) in self.named(node)? {
                    if matches!(addresses.value, Value::Null) {
                        draft.add("add-host", &host.value.replacen('=', ":", 1));
                    }
                    for address in self.texts(&addresses)? {
                        draft.add("add-host", &format!("{}:{}", host.value, address.value));
                    }
                }
            }
            _ => self.assignments(node)?.into_iter().for_each(|entry| self.build_entry(draft, key, entry)),
        }
        Ok(())
    }

    /// Applies an entry of a mapping.
    fn build_entry(&self, draft: &mut Draft, key: &str, (name, value): (Spanned, Option<Spanned>)) {
        let path = |text: &str| self.context(text).display().to_string();
        match (key, value.map(|value| value.value)) {
            ("args", None) => draft.set("build-arg", &name.value, Argument::Inherited),
            ("args", value) => draft.assign("build-arg", &name.value, value),
            ("labels", value) => draft.assign("label", &name.value, value),
            ("ssh", file) => draft.assign("ssh", &name.value, file.filter(|it| !it.is_empty()).map(|it| path(&it))),
            ("additional_contexts", value) => {
                let value = value.unwrap_or_default();
                match value.strip_prefix("service:") {
                    Some(service) => {
                        draft.set("build-context", &name.value, Argument::Service(name.with(service.into())))
                    }
                    None => draft.assign("build-context", &name.value, Some(path(&value))),
                }
            }
            _ => unreachable!("`{key}` is declared but not read"),
        }
    }

    fn build_secret(&mut self, draft: &mut Draft, item: &Node, sections: &Sections) -> Result<(), Error> {
        let source = self.short_form(item, &GRANT, "source")?;
        let id = self.text(get(item, "target").unwrap_or(source))?.value;
        let name = self.text(source)?;
        let found = last(find(sections, "secret", &name.with(&name.value))?, &["file", "environment"]);
        let (key, node, layer) =
            found.ok_or_else(|| Error::new(&name.at, "a build secret needs a `file` or `environment`"))?;
        self.within(&layer.scope, |reader| {
            let value = reader.text(node)?.value;
            let secret = match key {
                "file" => Argument::Text(format!("id={id},src={}", reader.context(&value).display())),
                _ => Argument::Secret(reader.variable(&value).unwrap_or_default()),
            };
            draft.set("secret", &id, secret);
            Ok(())
        })
    }
}

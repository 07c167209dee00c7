//! Translates `build` into the arguments of `docker build`. Unlike `docker compose build`, that
//! needs no plugin, and gives the image the same name with every engine.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::layers::{Definition, Sections, is_remote};
use super::reader::{Keys, Reader, get, items};
use super::resources::{GRANT, find, last};
use super::yaml::{Node, Value};
use super::{Error, Service};
use crate::image::Build;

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
    /// The services whose images it may start from.
    after: Vec<String>,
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
    /// Adds the builds of the enabled services to the project, each after those that it needs.
    /// A base service is built even if it does not run (Compose, `addBuildDependencies`).
    pub(super) fn builds(&mut self, sections: &Sections, project: &str) -> Result<(), Error> {
        let mut wanted: Vec<String> = self.project.services.iter().map(|service| service.name.value.clone()).collect();
        let mut pending = BTreeMap::new();
        while let Some(name) = wanted.pop() {
            let is_built = |definition: &&Definition| has_build(definition) && !pending.contains_key(&name);
            let Some(definition) = definition_of(sections, &name).filter(is_built) else { continue };
            let mut draft = Draft { project: project.to_owned(), ..Draft::default() };
            draft.build.image = self.image_of(definition, project)?.unwrap_or_default();
            self.build(&mut draft, definition, sections)?;
            wanted.extend_from_slice(&draft.after);
            draft.after.extend(self.enabled(&name).iter().flat_map(|service| service.depends_on.keys().cloned()));
            pending.insert(name, draft);
        }
        loop {
            let ready = pending.iter().find(|(_, draft)| draft.after.iter().all(|name| !pending.contains_key(name)));
            // In a cycle, any order will do: the engine reports a missing image.
            let Some(name) = ready.or(pending.first_key_value()).map(|(name, _)| name.clone()) else { return Ok(()) };
            self.project.builds.extend(pending.remove(&name).map(|draft| draft.build));
        }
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
        let default = || has_build(service).then(|| format!("{project}-{}", service.name.value));
        Ok(image.map(|image| image.value).or_else(default))
    }

    fn build(&mut self, draft: &mut Draft, definition: &Definition, sections: &Sections) -> Result<(), Error> {
        for layer in &definition.layers {
            let Some(node) = get(&layer.node, "build") else { continue };
            self.within(&layer.scope, |reader| {
                if draft.build.context.as_os_str().is_empty() {
                    draft.build.context = reader.context(".");
                }
                if !matches!(node.value, Value::Map(_)) {
                    return reader.build_setting(draft, "context", node, sections);
                }
                let mut settings =
                    reader.keys(node, &BUILD)?.into_iter().filter(|(_, value)| !matches!(value.value, Value::Null));
                settings.try_for_each(|(key, value)| reader.build_setting(draft, &key.value, value, sections))
            })?;
        }
        let Build { context, options, input, .. } = &mut draft.build;
        match &draft.dockerfile {
            _ if !input.is_empty() => options.push("--file=-".to_owned()),
            Some(file) if is_remote_context(&context.to_string_lossy()) => options.push(format!("--file={file}")),
            Some(file) => options.push(format!("--file={}", context.join(file).display())),
            None => {}
        }
        Ok(())
    }

    fn context(&self, text: &str) -> PathBuf {
        if is_remote_context(text) {
            return text.into();
        }
        let path = self.directory.join(self.host_path(text)).join(".");
        std::path::absolute(&path).unwrap_or(path).components().collect()
    }

    fn build_setting(&mut self, draft: &mut Draft, key: &str, node: &Node, sections: &Sections) -> Result<(), Error> {
        let Build { context, options, input, bases, .. } = &mut draft.build;
        let option = match key {
            "args" => "build-arg".to_owned(),
            "extra_hosts" => "add-host".to_owned(),
            _ => key.trim_end_matches('s').replace('_', "-"),
        };
        match key {
            "context" => *context = self.text(node).map(|text| self.context(&text.value))?,
            "dockerfile" => draft.dockerfile = self.optional_text(node)?.map(|file| file.value),
            "dockerfile_inline" => *input = self.text(node)?.value,
            "secrets" => {
                items(node)?.iter().try_for_each(|item| self.build_secret(&mut draft.build, item, sections))?
            }
            "ssh" => {
                for (id, path) in self.assignments(node)? {
                    let path = path.filter(|path| !path.value.is_empty());
                    let path = path.map(|path| format!("={}", self.context(&path.value).display()));
                    options.push(format!("--ssh={}{}", id.value, path.unwrap_or_default()));
                }
            }
            "args" | "labels" | "extra_hosts" => {
                let separator = if key == "extra_hosts" { ':' } else { '=' };
                for (name, value) in self.assignments(node)? {
                    let value = value.map(|value| value.value).or(self.variable(&name.value).filter(|_| key == "args"));
                    let value = value.map(|value| format!("{separator}{value}")).unwrap_or_default();
                    options.push(format!("--{option}={}{value}", name.value));
                }
            }
            "additional_contexts" => {
                for (name, value) in self.assignments(node)? {
                    let mut value = value.unwrap_or_default().value;
                    if let Some(service) = value.strip_prefix("service:") {
                        draft.after.push(service.to_owned());
                        let base = definition_of(sections, service).map(|base| self.image_of(base, &draft.project));
                        let missing = || Error::new(&name.at, format!("no service `{service}` has an image"));
                        let image = base.transpose()?.flatten().ok_or_else(missing)?;
                        value = format!("docker-image://{image}");
                        bases.push(image);
                    }
                    options.push(format!("--build-context={}={}", name.value, self.context(&value).display()));
                }
            }
            _ => options.extend(self.texts(node)?.iter().map(|value| format!("--{option}={}", value.value))),
        }
        Ok(())
    }

    fn build_secret(&mut self, build: &mut Build, item: &Node, sections: &Sections) -> Result<(), Error> {
        let source = self.short_form(item, &GRANT, "source")?;
        let id = self.text(get(item, "target").unwrap_or(source))?.value;
        let name = self.text(source)?;
        let found = last(find(sections, "secret", &name.with(&name.value))?, &["file", "environment"]);
        let (key, node, layer) =
            found.ok_or_else(|| Error::new(&name.at, "a build secret needs a `file` or `environment`"))?;
        self.within(&layer.scope, |reader| {
            let value = reader.text(node)?.value;
            if key == "file" {
                build.options.push(format!("--secret=id={id},src={}", reader.context(&value).display()));
            } else {
                // The file's own name for it could reconfigure the engine.
                let variable = format!("BUILD_SECRET_{}", build.environment.len());
                build.options.push(format!("--secret=id={id},env={variable}"));
                build.environment.push((variable, reader.variable(&value).unwrap_or_default()));
            }
            Ok(())
        })
    }
}

//! Reads the top-level `volumes`, `secrets` and `configs`, and mounts them in services.

use std::collections::BTreeMap;
use std::path::Path;

use super::layers::{Definition, Layer, Sections};
use super::project::undefined;
use super::reader::{Keys, Reader, get, items};
use super::service::Draft;
use super::yaml::{Node, Value};
use super::{Condition, Error, FileContent, FileKind, Mount, MountSource, Spanned};

const VOLUME: Keys = Keys { read: "name external driver_opts", ignored: "labels", warned: "driver=local" };
const FILE: Keys = Keys {
    read: "file environment content external",
    ignored: "name labels",
    warned: "driver driver_opts template_driver",
};
pub(super) const GRANT: Keys = Keys { read: "source target uid gid mode", ignored: "", warned: "" };

/// The directory in which a container finds its secrets by default.
pub const SECRETS_DIRECTORY: &str = "/run/secrets";

/// A service's use of a secret or a config.
pub(super) struct Grant {
    /// `secret` or `config`.
    kind: &'static str,
    source: Spanned,
    uid: Option<u32>,
    gid: Option<u32>,
    mode: Option<u32>,
}

/// Returns the last of these keys that a definition has.
pub(super) fn last<'a>(
    definition: &'a Definition,
    keys: &[&'static str],
) -> Option<(&'static str, &'a Node, &'a Layer)> {
    let found = |layer: &'a Layer| keys.iter().find_map(|key| Some((*key, get(&layer.node, key)?, layer)));
    definition.layers.iter().rev().find_map(found)
}

pub(super) fn find<'a>(sections: &'a Sections, kind: &str, name: &Spanned<&String>) -> Result<&'a Definition, Error> {
    let known = sections.get(&format!("{kind}s"));
    let found = known.iter().find(|known| known.name.value == *name.value);
    found.ok_or_else(|| undefined(kind, name, known.iter().map(|known| &known.name.value)))
}

/// How a top-level network, volume, config or secret is known outside the project.
pub(super) struct Naming {
    pub(super) name: Option<String>,
    pub(super) is_external: bool,
}

impl Reader<'_> {
    /// Checks the keys of the resources.
    pub(super) fn declare_resources(&mut self, sections: &Sections) -> Result<(), Error> {
        for (section, keys) in [("volumes", &VOLUME), ("secrets", &FILE), ("configs", &FILE)] {
            for Layer { node, .. } in sections.get(section).iter().flat_map(|definition| &definition.layers) {
                self.keys(node, keys)?;
            }
        }
        Ok(())
    }

    /// Reads a service's `secrets` or `configs`.
    pub(super) fn grants(&mut self, draft: &mut Draft, kind: &'static str, node: &Node) -> Result<(), Error> {
        for item in items(node)? {
            let source = self.short_form(item, &GRANT, "source")?;
            let source = self.text(source)?;
            let target = get(item, "target").map_or(Ok(None), |target| self.optional_text(target))?;
            let directory = Path::new(if kind == "secret" { SECRETS_DIRECTORY } else { "/" });
            let target = directory.join(&target.as_ref().unwrap_or(&source).value);
            let mut id =
                |key| get(item, key).map(|id| self.parsed(id, "a numeric id", |text| text.parse().ok())).transpose();
            let uid = id("uid")?.map(|id| id.value);
            let gid = id("gid")?.map(|id| id.value);
            let mode = get(item, "mode").map(|mode| self.mode(mode)).transpose()?;
            draft.grants.insert(target.to_string_lossy().into_owned(), Grant { kind, source, uid, gid, mode });
        }
        Ok(())
    }

    /// A string is octal. YAML has already given a number its base.
    fn mode(&mut self, node: &Node) -> Result<u32, Error> {
        let is_number = matches!(&node.value, Value::Text { text, is_plain: true } if !text.contains('$'));
        let text = self.text(node)?.value;
        let mode = u32::from_str_radix(text.trim_start_matches("0o"), if is_number { 10 } else { 8 });
        mode.ok().filter(|mode| *mode <= 0o7777).ok_or_else(|| Error::new(&node.at, "expected a mode such as `0440`"))
    }

    /// Replaces a service's references to resources by their sources.
    pub(super) fn mount_resources(&mut self, draft: &mut Draft, sections: &Sections) -> Result<(), Error> {
        for mount in draft.service.mounts.values_mut() {
            if let MountSource::Volume(key) = &mount.value.source {
                mount.value.source = self.volume(find(sections, "volume", &mount.with(key))?)?;
            }
        }
        for (target, grant) in &draft.grants {
            let definition = find(sections, grant.kind, &grant.source.with(&grant.source.value))?;
            let Some((key, node, layer)) = last(definition, &["file", "environment", "content"]) else {
                let subject = format!("{} `{}`", grant.kind, grant.source.value);
                if !self.naming(definition)?.is_external {
                    return Err(Error::new(
                        &definition.name.at,
                        format!("the {subject} has no `file`, `environment` or `content`"),
                    ));
                }
                self.warn(&definition.name.at, &format!("the external {subject} is not mounted; give it a `file`"));
                continue;
            };
            if let Some(source) = self.within(&layer.scope, |reader| reader.file_source(grant, key, node))? {
                let mount = Mount { read_only: key == "file", is_secret: grant.kind == "secret", ..Mount::of(source) };
                draft.service.mounts.insert(target.clone(), grant.source.with(mount));
            }
        }
        Ok(())
    }

    fn file_source(&mut self, grant: &Grant, key: &str, node: &Node) -> Result<Option<MountSource>, Error> {
        let subject = format!("the {} `{}`", grant.kind, grant.source.value);
        let text = match key {
            "file" => {
                let path = self.path(node)?;
                if self.host.locate(&self.directory.join(&path)).1 == FileKind::Missing {
                    self.warn(
                        &node.at,
                        &format!("{subject} is not mounted, because {} does not exist", path.display()),
                    );
                    return Ok(None);
                } else if grant.uid.or(grant.gid).or(grant.mode).is_some() {
                    self.warn_once(
                        None,
                        &grant.source.at,
                        "`uid`, `gid` and `mode` do not apply to a `file`, as in Docker Compose",
                    );
                }
                return Ok(Some(MountSource::Bind(path)));
            }
            "environment" => {
                let name = self.text(node)?.value;
                let Some(value) = self.masked(|reader| reader.inherited(&name)) else {
                    self.warn(&node.at, &format!("{subject} is not mounted, because the variable `{name}` is not set"));
                    return Ok(None);
                };
                self.count_bytes(&node.at, value.len())?;
                value
            }
            _ => self.masked(|reader| reader.text(node))?.value,
        };
        Ok(Some(MountSource::File(FileContent { text, uid: grant.uid, gid: grant.gid, mode: grant.mode })))
    }

    /// Reads `name` and `external`, also in the legacy form `external: {name: …}`.
    pub(super) fn naming(&mut self, definition: &Definition) -> Result<Naming, Error> {
        let (mut name, mut is_external) = (None, false);
        for Layer { node, scope } in &definition.layers {
            let legacy = get(node, "external").filter(|external| matches!(external.value, Value::Map(_)));
            is_external =
                legacy.is_some() || self.within(scope, |reader| reader.flag(node, "external", is_external))?;
            if let Some(written) = get(node, "name").or_else(|| get(legacy?, "name")) {
                name = self.within(scope, |reader| reader.optional_text(written))?.map(|name| name.value);
            }
        }
        Ok(Naming { name, is_external })
    }

    fn volume(&mut self, definition: &Definition) -> Result<MountSource, Error> {
        let Spanned { at, value: key } = &definition.name;
        let Naming { name, is_external } = self.naming(definition)?;
        if is_external {
            self.warn(at, &format!("the external volume `{key}` is new in each run, without Docker's data"));
        }
        if let Some((_, options, layer)) = last(definition, &["driver_opts"]) {
            if let Some((flags, device)) = get(options, "o").zip(get(options, "device"))
                && self.within(&layer.scope, |reader| reader.text(flags))?.value.split(',').any(|flag| flag == "bind")
            {
                let path = self.within(&layer.scope, |reader| reader.path(device))?;
                let (real, kind) = self.host.locate(&self.directory.join(&path));
                let is_empty = real.read_dir().is_ok_and(|mut entries| entries.next().is_none());
                // Otherwise the image fills the volume.
                if kind != FileKind::Missing && !is_empty {
                    return Ok(MountSource::Bind(path));
                }
            }
            self.warn_ignored(&options.at, "`driver_opts`");
        }
        Ok(MountSource::Volume(name.unwrap_or_else(|| key.clone())))
    }

    /// Reads `volumes_from`.
    pub(super) fn volume_sources(&mut self, draft: &mut Draft, node: &Node) -> Result<(), Error> {
        for item in self.texts(node)? {
            let text = item.value.trim_start_matches("service:");
            if text.starts_with("container:") {
                self.warn_ignored(&item.at, "`volumes_from` with a container");
                continue;
            }
            self.warn_once(
                None,
                &item.at,
                "`volumes_from` shares a service's `volumes`, but not its image's `VOLUME`s",
            );
            let (name, mode) = text.split_once(':').unwrap_or((text, ""));
            draft.service.depends_on.entry(name.to_owned()).or_insert(item.with(Condition::Started));
            draft.volumes_from.insert(name.to_owned(), mode == "ro");
        }
        Ok(())
    }

    /// Applies `volumes_from`. Each round follows one more link of a chain.
    pub(super) fn inherit_volumes(&mut self, drafts: &mut [Draft]) -> Result<(), Error> {
        let mut has_changed = true;
        while std::mem::take(&mut has_changed) {
            for index in 0..drafts.len() {
                for (name, read_only) in drafts[index].volumes_from.clone() {
                    let Some(source) = drafts.iter_mut().find(|draft| draft.service.name.value == name) else {
                        let message = format!("the volumes of `{name}` are not mounted, because it does not run");
                        self.warn(&drafts[index].service.name.at, &message);
                        continue;
                    };
                    for (target, mut mount) in shared_mounts(source) {
                        self.count_bytes(&mount.at, target.len() + size_of::<Mount>())?;
                        mount.value.read_only |= read_only;
                        let mounts = &mut drafts[index].service.mounts;
                        has_changed |= !mounts.contains_key(&target);
                        mounts.entry(target).or_insert(mount);
                    }
                }
            }
        }
        Ok(())
    }
}

/// Returns the mounts that another service can inherit. Anonymous volumes get a name for that.
fn shared_mounts(draft: &mut Draft) -> BTreeMap<String, Spanned<Mount>> {
    for (index, mount) in draft.service.mounts.values_mut().enumerate() {
        if mount.value.source == MountSource::Anonymous {
            mount.value.source = MountSource::Volume(format!("anonymous.{}.{index}", draft.service.name.value));
        }
    }
    let mut mounts = draft.service.mounts.clone();
    mounts.retain(|_, mount| matches!(mount.value.source, MountSource::Volume(_) | MountSource::Bind(_)));
    mounts
}

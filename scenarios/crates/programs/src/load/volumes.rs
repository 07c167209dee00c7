//! Reads `volumes`, `tmpfs` and `mounted-files`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};
use std::{env, io, slice};

use shaketable_containers::image::resolve;
use shaketable_guest::SCENARIO;
use shaketable_guest::container::{Attributes, Content, Mount, Source, Volume};
use shaketable_sim::param::{Entry, ParamError, Raw, RawKind};

use super::container::Tables;
use super::{Reader, setting, text};
use crate::keys::MOUNTED_FILES;
use crate::spec::container::Container;
use crate::spec::template::unescape;

/// Options for SELinux, for file sharing on macOS and for mount propagation, which machines lack.
const HOST_OPTIONS: [&str; 7] = ["z", "Z", "cached", "delegated", "consistent", "private", "rprivate"];

const SUBPATH: &str = "subpath=";

/// The options that every tmpfs has.
const TMPFS_OPTIONS: [&str; 3] = ["rw", "exec", "mode=1777"];

fn items<'a>(table: &'a Raw, key: &str) -> &'a [Raw] {
    setting(table, key)
        .map_or(&[], |list| if let RawKind::List(items) = &list.kind { items } else { slice::from_ref(list) })
}

fn is_kernel_path(path: &Path) -> bool {
    ["/dev", "/proc", "/sys"].iter().any(|directory| path.starts_with(directory)) && !path.starts_with("/dev/shm")
}

/// Returns the mount point for a path, with the image's symbolic links resolved.
fn mount_point(image: &Container, path: &str) -> Result<PathBuf, &'static str> {
    let is_plain = !path.contains('\0') && Path::new(path).components().all(|part| part != Component::ParentDir);
    match image.resolve(path.as_ref()).filter(|point| path.starts_with('/') && is_plain && point.parent().is_some()) {
        None => Err("write an absolute path below `/`, without `..`"),
        Some(point) if is_kernel_path(&point) || point.starts_with(SCENARIO) => {
            Err("/dev, /proc, /sys and /scenario belong to the machine")
        }
        Some(point) => Ok(point),
    }
}

fn tmpfs(place: &Raw) -> Result<(&str, Source), ParamError> {
    let item = text(Some(place)).unwrap_or_default();
    let (target, options) = item.split_once(':').unwrap_or((item, ""));
    match options.split_terminator(',').find(|name| !TMPFS_OPTIONS.contains(name)) {
        Some(name) => Err(place
            .error(format!("unsupported tmpfs option `{name}`"))
            .help("a tmpfs is writable, with the mode 1777 and the size `disk-mib`")),
        None => Ok((target, Source::Tmpfs)),
    }
}

fn mounted_file(Entry { key, value: file, .. }: &Entry) -> Result<(&str, Source), ParamError> {
    let number = |key, default| match file.get(key) {
        Some(&Raw { kind: RawKind::Int(number), .. }) => u32::try_from(number).unwrap_or(default),
        _ => default,
    };
    let content = unescape(text(file.get("content")).unwrap_or_default())
        .ok_or_else(|| file.error("a mounted file cannot have placeholders").help("write `{{name}}` for `{name}`"))?;
    let attributes = Attributes { user: number("uid", 0), group: number("gid", 0), mode: number("mode", 0o444) };
    Ok((
        key,
        Source::Volume(Volume { content: Content::File(content.as_bytes().into(), attributes), ..Volume::default() }),
    ))
}

fn subpath(path: &str, place: &Raw) -> Result<PathBuf, ParamError> {
    let parts = Path::new(path).components().filter(|part| *part != Component::CurDir);
    if parts.clone().all(|part| matches!(part, Component::Normal(_))) {
        return Ok(parts.collect());
    }
    Err(place.error(format!("the subpath `{path}` leaves its volume")).help("write a relative path without `..`"))
}

/// Returns the canonical source of a bind mount, and its content. As in Docker, a missing source
/// is an empty directory.
fn bind_source(source: &Path, base: &Path) -> io::Result<(PathBuf, Content)> {
    let path = match source.strip_prefix("~") {
        Ok(rest) => env::home_dir().ok_or_else(|| io::Error::other("there is no home directory"))?.join(rest),
        Err(_) => base.join(source),
    };
    match path.canonicalize() {
        Ok(path) if is_kernel_path(&path) || path.parent().is_none() || !(path.is_dir() || path.is_file()) => {
            Err(io::Error::other("machines cannot use the host's sockets, devices or kernel"))
        }
        Ok(path) => Ok((path.clone(), Content::Host(path))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            Ok((resolve(&path, &|_| None).unwrap_or(path), Content::Empty))
        }
        Err(error) => Err(error),
    }
}

/// Reads `[SOURCE:]TARGET[:OPTIONS]`. A bind mount becomes a volume that is named after its index
/// in `binds`, so that no run depends on a path of the host.
fn volume<'a>(place: &'a Raw, base: &Path, binds: &mut Vec<PathBuf>) -> Result<(&'a str, Source), ParamError> {
    let item = text(Some(place)).unwrap_or_default();
    let (source, target, options) = match item.split(':').collect::<Vec<_>>()[..] {
        [target] => (None, target, ""),
        [target, options @ ("ro" | "rw" | "nocopy" | "ro,nocopy")] => (None, target, options),
        [source, target] => (Some(source), target, ""),
        [source, target, options] => (Some(source), target, options),
        _ => return Err(place.error(format!("`{item}` has too many colons")).help("write `[SOURCE:]TARGET[:ro]`")),
    };
    let mut volume = Volume::default();
    for option in options.split_terminator(',').filter(|option| !HOST_OPTIONS.contains(option)) {
        match option {
            "ro" | "rw" => volume.is_read_only = option == "ro",
            // The scenario's loader has read the file, to mask its content.
            "secret" => {}
            "nocopy" => volume.content = Content::Empty,
            _ if option.starts_with(SUBPATH) => volume.subpath = subpath(&option[SUBPATH.len()..], place)?,
            _ => {
                return Err(place
                    .error(format!("unsupported volume option `{option}`"))
                    .help("write `ro`, `rw`, `nocopy` or `subpath=DIRECTORY`"));
            }
        }
    }
    match source {
        Some(source) if source.starts_with(['.', '/', '~']) => {
            let inner: PathBuf = Path::new(source).iter().chain(&std::mem::take(&mut volume.subpath)).collect();
            let (path, content) =
                bind_source(&inner, base).map_err(|error| place.error(format!("cannot mount `{source}`: {error}")))?;
            let index = binds.iter().position(|known| *known == path).unwrap_or(binds.len());
            binds.push(path);
            (volume.name, volume.content) = (Some(format!(".bind-{index}")), content);
        }
        Some(name)
            if name.is_empty()
                || !name.chars().all(|letter| letter.is_ascii_alphanumeric() || "_.-".contains(letter)) =>
        {
            return Err(place.error(format!("`{name}` is not a valid volume name")).help("start a path with `./`"));
        }
        name => volume.name = name.map(str::to_owned),
    }
    Ok((target, Source::Volume(volume)))
}

impl Reader {
    /// Reads the mounts of the image, of `[program]` and of the group. Each replaces an earlier one
    /// with the same target.
    pub(super) fn volumes(&mut self, container: &mut Container, tables: Tables<'_>, binds: &mut Vec<PathBuf>) {
        let declared = container.image.iter().flat_map(|image| image.config.volumes());
        let declared = declared.filter_map(|path| mount_point(container, &format!("/{path}")).ok());
        let mut mounts: BTreeMap<_, _> = declared.map(|target| (target, Source::Volume(Volume::default()))).collect();
        for table in tables.iter().rev() {
            let (base, mut own) = (&self.program.paths.base, BTreeMap::new());
            let volumes = items(table, "volumes").iter().map(|place| (place, volume(place, base, binds)));
            let files = setting(table, MOUNTED_FILES).map_or(&[][..], Raw::entries);
            let volumes = volumes.chain(files.iter().map(|file| (&file.value, mounted_file(file))));
            for (place, mount) in volumes.chain(items(table, "tmpfs").iter().map(|place| (place, tmpfs(place)))) {
                let added = mount.and_then(|(target, source)| {
                    let point = mount_point(container, target)
                        .map_err(|help| place.error(format!("`{target}` cannot be a mount point")).help(help))?;
                    match own.insert(point, source.clone()) {
                        Some(other) if other != source => Err(place.error(format!("`{target}` is mounted twice"))),
                        _ => Ok(()),
                    }
                });
                self.errors.extend(added.err());
            }
            mounts.append(&mut own);
        }
        container.mounts = mounts.into_iter().map(|(target, source)| Mount { target, source }).collect();
    }

    /// Shares the volumes that several machines mount. The test machine has those of
    /// `test_service`. A bind mount that nothing can write needs no copy, unless it must omit the
    /// outputs in the scenario's directory.
    pub(super) fn share_volumes(&mut self, test_service: Option<&str>) {
        let (mut users, mut written) = (BTreeMap::<String, BTreeMap<&str, usize>>::new(), BTreeSet::new());
        for group in &self.program.groups {
            for mount in &group.software.container.mounts {
                let Source::Volume(Volume { name: Some(name), is_read_only, .. }) = &mount.source else { continue };
                let machines = group.nodes + usize::from(test_service == Some(group.name));
                users.entry(name.clone()).or_default().insert(group.name, machines);
                written.extend((!is_read_only).then(|| name.clone()));
            }
        }
        for mount in self.program.groups.iter_mut().flat_map(|group| &mut group.software.container.mounts) {
            let Source::Volume(Volume { name: Some(name), content, is_shared, .. }) = &mut mount.source else {
                continue;
            };
            match content {
                Content::Host(path) if !written.contains(name) && !self.program.paths.base.starts_with(&path) => {
                    mount.source = Source::Host(path.clone())
                }
                _ => *is_shared = users[name].values().sum::<usize>() > 1,
            }
        }
    }
}

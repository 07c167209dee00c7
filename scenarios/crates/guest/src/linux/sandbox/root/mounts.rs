//! Mounts the data directory, the other volumes, and the container's binds and tmpfs directories.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::libc;

use super::paths::set_mode;
use super::volumes::host_source;
use super::{DISK, HOST, Handle, Mount, Root};
use crate::container::{Layer, Source, Volume};
use crate::linux::sandbox::Sandbox;
use crate::linux::x86_64::vdso;
use crate::{Config, DATA, Error, OUTPUT};

/// Where the shared volumes are during the set-up.
const SHARED: &str = "/.shared";

/// Where the other volumes with a layer are during the set-up.
const LAYERED: &str = "/.layered";

/// The most mounts of a container. Each may take a descriptor of the supervisor.
const MAX_MOUNTS: usize = 1000;

fn is_reserved(target: &Path) -> bool {
    Path::new("/dev").starts_with(target)
        || ["/proc", "/sys", OUTPUT, HOST, DISK, SHARED, LAYERED, vdso::PATH].iter().any(|own| target.starts_with(own))
}

fn failure(target: &Path, error: &io::Error) -> Error {
    let advice = match error.kind() {
        io::ErrorKind::StorageFull => "; mount it read-only, or raise `disk-mib` in [program.limits]",
        io::ErrorKind::ReadOnlyFilesystem => "; a mount point in a read-only directory must exist",
        _ => "",
    };
    Error(format!("cannot mount {target:?}: {error}{advice}"))
}

impl Sandbox {
    /// Returns the mounts by their resolved targets, so that parents come first.
    fn plan_mounts(&self, config: &Config, writable: &[PathBuf]) -> Result<BTreeMap<PathBuf, Source>, Error> {
        if config.container.mounts.len() > MAX_MOUNTS {
            return Err(Error(format!("a machine can have at most {MAX_MOUNTS} mounts")));
        }
        let mut points: Vec<&Path> = writable.iter().map(PathBuf::as_path).chain([Path::new(DATA)]).collect();
        points.sort();
        points.dedup_by(|inner, outer| inner.starts_with(outer));
        let implicit = points.into_iter().map(|target| (target, Source::Volume(Volume::default())));
        let all = implicit.chain(config.container.mounts.iter().map(|mount| (&*mount.target, mount.source.clone())));
        let mut plan = BTreeMap::new();
        for (target, source) in all {
            plan.insert(self.resolve(target).map_err(|error| failure(target, &error))?, source);
        }
        Ok(plan)
    }

    pub(super) fn mount_all(&mut self, root: &mut Root, config: &Config, writable: &[PathBuf]) -> Result<(), Error> {
        if let Some(shared) = &root.shared {
            self.unlink(SHARED)?;
            self.attach_inherited_mount(&self.make_directory(SHARED)?)?;
            root.devices.push(shared.borrow().root.device);
            root.overlays.extend(shared.borrow().overlay.clone());
        }
        let is_mounted = |layer: &Layer| config.container.mounts.iter().any(|mount| layer.provides(&mount.source));
        let layers: Vec<_> =
            config.container.layers.iter().filter(|layer| !layer.is_shared && is_mounted(layer)).collect();
        if !layers.is_empty() {
            let store = root.layered.insert(self.mount_layers(&layers, LAYERED, config.limits.disk)?);
            root.devices.push(store.root.device);
            root.overlays.extend(store.overlay.clone());
        }
        let first = root.mounts.len();
        for (target, source) in self.plan_mounts(config, writable)? {
            let mount = self.mount_one(root, config, &target, &source).map_err(|error| failure(&target, &error))?;
            root.mounts.push(mount);
        }
        // Until now, these had to accept the mount points inside them.
        for mount in root.mounts[first..].iter().filter(|mount| mount.is_read_only) {
            self.set_attributes(&mount.path, libc::MOUNT_ATTR_RDONLY, 0)?;
        }
        // The data directory follows the root in the mount table.
        if let Some(index) = root.mounts.iter().position(|mount| mount.path == Path::new(DATA)) {
            root.mounts[1..=index].rotate_right(1);
        }
        for directory in
            [DISK].into_iter().chain(root.shared.as_ref().map(|_| SHARED)).chain(root.layered.as_ref().map(|_| LAYERED))
        {
            self.unmount(directory)?;
            fs::remove_dir(self.host_path(directory))?;
        }
        writable.iter().for_each(|directory| self.create_directory(directory));
        Ok(())
    }

    fn mount_one(&mut self, root: &mut Root, config: &Config, target: &Path, source: &Source) -> io::Result<Mount> {
        // An earlier mount may have brought symbolic links.
        let target = self.resolve(target)?;
        if is_reserved(&target) {
            return Err(io::Error::other("the machine needs this path for itself"));
        }
        let (from, is_read_only) = match source {
            Source::Tmpfs => (None, false),
            Source::Host(source) => {
                root.binds.push(target.clone());
                (Some(Path::new(HOST).iter().chain(host_source(source)?.iter().skip(1)).collect()), true)
            }
            Source::Volume(volume) => {
                let container = &config.container;
                let layered =
                    root.layered.as_mut().filter(|_| container.layers.iter().any(|layer| layer.provides(source)));
                let from = match (root.shared.as_ref().filter(|_| volume.is_shared), layered) {
                    (Some(shared), _) => {
                        Path::new(SHARED).join(shared.borrow_mut().provide(volume, &target, container)?)
                    }
                    (None, Some(store)) => Path::new(LAYERED).join(store.provide(volume, &target, container)?),
                    (None, None) => Path::new(DISK).join(root.disk.provide(volume, &target, container)?),
                };
                (Some(from), volume.is_read_only)
            }
        };
        self.make_mount_point(&target, from.as_ref().is_none_or(|from| self.host_path(from).is_dir()))?;
        let host = self.host_path(&target);
        let covered = fs::metadata(&host)?;
        if let Some(from) = &from {
            self.bind_inside(from, &target).map_err(io::Error::other)?;
        } else {
            self.mount_tmpfs(&target, config.limits.disk).map_err(io::Error::other)?;
            set_mode(&host, 0o1777)?;
            let handle = self.handle(&target)?;
            root.devices.push(handle.device);
            root.container_tmpfs.push(target.clone());
            root.temporary.push((target.clone(), handle));
        }
        let mounted = fs::metadata(&host)?;
        let on_disk = [&covered, &mounted].into_iter().filter(|file| file.dev() == root.disk.root.device);
        root.mounted_inodes.extend(on_disk.map(MetadataExt::ino));
        let device = root.devices.iter().position(|&device| device == mounted.dev());
        Ok(Mount { path: target, file_system: if from.is_some() { "ext4" } else { "tmpfs" }, device, is_read_only })
    }
}

impl Root {
    /// Returns the supervisor's paths for the disk, and then for the other mounts in memory.
    pub(in crate::linux) fn private_roots(&self) -> impl Iterator<Item = PathBuf> {
        let temporary = self.temporary.iter().map(|(_, handle)| handle);
        [&self.disk.root, &self.proc, &self.sys].into_iter().chain(temporary).map(Handle::path)
    }
}

//! Omits the mounts that would give a service the host's container engine, kernel or devices.

use std::path::Path;

use super::reader::Reader;
use super::scope::clean;
use super::{FileContent, FileKind, MountSource, Service};

const KERNEL: [&str; 3] = ["/dev", "/proc", "/sys"];

/// The state of the host's kernel and daemons. A parent of one of these would expose it too.
const SYSTEM: &str = "/boot /lib/modules /usr/lib/modules /run/containerd /run/crio /run/dbus /run/docker /run/podman \
                      /run/systemd /run/udev /var/lib/containerd /var/lib/containers /var/lib/docker";
const PARENTS: [&str; 5] = ["/", "/run", "/run/user", "/var", "/var/lib"];

/// These are recognized by name, so that a project means the same on a host without an engine.
const SOCKETS: [&str; 5] = ["docker.sock", "docker.sock.raw", "podman.sock", "containerd.sock", "docker_engine"];

fn is_kernel_path(path: &Path) -> bool {
    KERNEL.iter().any(|directory| path.starts_with(directory)) && !path.starts_with("/dev/shm")
}

fn belongs_to_host(path: &Path) -> bool {
    let path = path.strip_prefix("/var/run").map_or_else(|_| path.to_owned(), |rest| Path::new("/run").join(rest));
    is_kernel_path(&path)
        || path == Path::new("/dev/shm")
        || path.parent() == Some(Path::new("/run/user"))
        || PARENTS.iter().any(|parent| path == Path::new(parent))
        || SYSTEM.split_whitespace().any(|directory| path.starts_with(directory))
        || SOCKETS.iter().any(|name| path.ends_with(name))
}

impl Reader<'_> {
    pub(super) fn omit_host_mounts(&mut self, service: &mut Service) {
        service.mounts.retain(|target, mount| {
            if let MountSource::Bind(source) = &mount.value.source {
                let written = clean(source);
                let (real, kind) = self.host.locate(&self.directory.join(source));
                // A CI job may have its checkout in a volume of the host's engine.
                let is_in_project =
                    real.starts_with(self.host.locate(&self.directory.join(".")).0) && written.is_relative();
                if written == Path::new("/dev/null") {
                    // This idiom hides a file of the image.
                    mount.value.source = MountSource::File(FileContent { mode: Some(0o666), ..FileContent::default() });
                } else if kind == FileKind::Special
                    || belongs_to_host(&written)
                    || (belongs_to_host(&real) && !is_in_project)
                {
                    let message = format!(
                        "{} is not mounted, because machines cannot use the host's sockets, devices or kernel; \
                         if a service needs it, pass `--omit SERVICE`",
                        written.display()
                    );
                    self.warn_once(None, &mount.at, &message);
                    return false;
                }
            }
            let is_reserved = is_kernel_path(Path::new(target));
            if is_reserved {
                self.warn_ignored(&mount.at, &format!("the mount at {target}"));
            }
            !is_reserved
        });
    }
}

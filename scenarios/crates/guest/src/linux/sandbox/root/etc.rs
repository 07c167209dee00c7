//! The machine's `/etc`: its own identity, and the image's or the host's other entries.

use std::fmt::Write;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::{fs, io};

use nix::unistd::symlinkat;

use super::{HOST_ETC, sorted_entries};
use crate::linux::sandbox::Sandbox;
use crate::linux::tracing::identity::Identity;
use crate::model::metadata::Key;
use crate::model::network::NAME_SERVER;
use crate::{Config, DATA};

const NOBODY: u32 = 65534;

/// The first lines of `/etc/hosts`.
const HOSTS: &str = "127.0.0.1 localhost\n::1 ip6-localhost ip6-loopback\n";
const CONTAINER_HOSTS: &str = "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\nfe00::0\tip6-localnet\n\
                               ff00::0\tip6-mcastprefix\nff02::1\tip6-allnodes\nff02::2\tip6-allrouters\n";

/// A program can replace `/etc/hosts` by a sparse file of any size.
const MAX_HOSTS_FILE: u64 = 1 << 20;

/// Returns `/etc/passwd` and `/etc/group`.
fn accounts(user: u32) -> (String, String) {
    let guest = (user != 0 && user != NOBODY).then_some(("guest", "guest", user));
    let all = [Some(("root", "root", 0)), guest, Some(("nobody", "nogroup", NOBODY))];
    let lines = |(name, group, id)| {
        let home = if id == user { DATA } else { "/" };
        (format!("{name}:x:{id}:{id}::{home}:/bin/sh\n"), format!("{group}:x:{id}:\n"))
    };
    all.into_iter().flatten().map(lines).unzip()
}

fn hosts_file(config: &Config) -> String {
    let (start, gap) = if config.network.bridge.is_some() { (CONTAINER_HOSTS, '\t') } else { (HOSTS, ' ') };
    let mut hosts = start.to_owned();
    match &config.network.hosts_file {
        Some(lines) => lines.iter().for_each(|(names, address)| _ = writeln!(hosts, "{address}{gap}{names}")),
        None => config.hosts.iter().for_each(|(name, address)| _ = writeln!(hosts, "{address} {name}")),
    }
    hosts
}

/// Returns the files that Docker writes at each start.
fn generated_files(config: &Config) -> [(&'static str, String); 3] {
    [
        ("/etc/hosts", hosts_file(config)),
        ("/etc/hostname", format!("{}\n", config.name)),
        ("/etc/resolv.conf", format!("nameserver {NAME_SERVER}\n{}", config.network.resolver)),
    ]
}

impl Sandbox {
    /// The entries of `/etc` that are mount points under Docker.
    pub(in crate::linux) const ETC_MOUNTS: [&str; 3] = ["hosts", "hostname", "resolv.conf"];

    /// Returns whether a file is a generated one that Docker would mount.
    /// Such a file belongs to root, and cannot be replaced.
    pub(in crate::linux) fn is_etc_mount(&self, config: &Config, file: Key) -> bool {
        if config.network.bridge.is_none() || config.container.image.is_none() {
            return false;
        }
        let Ok(etc) = self.resolve("/etc") else { return false };
        let is_meant = |name| fs::symlink_metadata(self.host_path(&etc).join(name)).is_ok_and(|one| one.key() == file);
        Sandbox::ETC_MOUNTS.into_iter().any(is_meant) && self.handle("/").is_ok_and(|root| root.device == file.0)
    }

    /// Undoes a container's changes to the generated files.
    pub(in crate::linux) fn renew_etc(&self, config: &Config) {
        for (path, content) in generated_files(config) {
            // A program may have made `/etc` unwritable.
            let _ = self.renew_file(path, &content);
        }
    }

    fn renew_file(&self, path: &str, content: &str) -> io::Result<()> {
        let name = Path::new(path).file_name().unwrap_or_default();
        let on_host = self.host_path(self.resolve("/etc")?).join(name);
        let Some(file) = fs::symlink_metadata(&on_host).ok().filter(fs::Metadata::is_file) else {
            self.unlink(path)?;
            return self.write(path, content.as_bytes());
        };
        let is_mounted = file.dev() != self.handle("/")?.device;
        let is_unchanged = file.len() == content.len() as u64 && fs::read(&on_host)? == content.as_bytes();
        if is_mounted || is_unchanged { Ok(()) } else { fs::write(on_host, content) }
    }

    /// Replaces the generated part of `/etc/hosts`. It keeps the lines that a program has added,
    /// and skips a file that is mounted or has other changes.
    pub(in crate::linux) fn update_hosts_file(&self, old: &Config, new: &Config) -> io::Result<()> {
        let path = self.host_path(self.resolve("/etc/hosts")?);
        let file = fs::symlink_metadata(&path)?;
        if !file.is_file() || file.len() > MAX_HOSTS_FILE || file.dev() != self.handle("/")?.device {
            return Ok(());
        }
        let content = fs::read_to_string(&path)?;
        let updated = content.replacen(&hosts_file(old), &hosts_file(new), 1);
        if updated == content { Ok(()) } else { fs::write(path, updated) }
    }

    pub(super) fn write_etc(&self, config: &Config) -> io::Result<()> {
        for (path, content) in generated_files(config).into_iter().chain([("/etc/host.conf", "multi on\n".to_owned())])
        {
            self.unlink(path)?;
            self.write(path, content.as_bytes())?;
        }
        if config.container.image.is_some() {
            return Ok(());
        }
        let (users, groups) = accounts(config.user);
        for (path, content) in [
            ("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n".to_owned()),
            ("/etc/passwd", users),
            ("/etc/group", groups),
            ("/etc/machine-id", format!("{:032x}\n", config.address.to_bits())),
        ] {
            self.write(path, content.as_bytes())?;
        }
        let (etc, entries) = (self.handle("/etc")?, sorted_entries(Path::new("/etc"))?);
        for name in entries.iter().filter_map(|entry| entry.file_name()) {
            if name != "localtime" && name != "mtab" {
                match symlinkat(&Path::new(HOST_ETC).join(name), &etc.directory, name) {
                    Ok(()) | Err(nix::Error::EEXIST) => {}
                    Err(error) => return Err(error.into()),
                }
            }
        }
        Ok(())
    }
}

//! Shows the scenario's files: read-only, or below a writable layer.
//!
//! A project may hold a large environment, so the layer is mounted over the host's directory
//! instead of over a copy.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use super::opaque::create_whiteout;
use super::paths::set_mode;
use super::{Mount, Root, sorted_entries};
use crate::container::Project;
use crate::linux::sandbox::Sandbox;
use crate::{Config, Error, PRIVATE, SCENARIO};

/// The first mount point of the writable home directory.
const HOME: &str = "/.home";

fn is_private_root(path: &Path) -> bool {
    PRIVATE.iter().chain(&["", "var/tmp"]).any(|name| path == Path::new("/").join(name))
}

impl Config {
    /// Returns the project's path on the host, if programs work there.
    pub(in crate::linux) fn project_in_place(&self) -> Option<&Path> {
        let project = self.container.project.as_ref().filter(|_| self.container.image.is_none())?;
        (project.is_of_suite && !is_private_root(&project.directory)).then_some(&*project.directory)
    }

    /// Returns the path of the working directory. Build caches contain it.
    pub(in crate::linux) fn start_directory(&self) -> String {
        let below = Path::new(&self.working_directory).strip_prefix(SCENARIO).ok();
        let own = self.project_in_place().zip(below).map(|(project, below)| project.join(below).into_os_string());
        own.and_then(|path| path.into_string().ok()).unwrap_or_else(|| self.working_directory.clone())
    }
}

impl Project {
    /// Returns whether the lower layer has an entry of [`Config::mounts`]. It lacks the targets of
    /// symbolic links, but a suite keeps those that stay within its project.
    fn provides(&self, (source, target): &(PathBuf, PathBuf)) -> bool {
        let Ok(entry) = target.strip_prefix(SCENARIO).map(|name| self.directory.join(name)) else { return false };
        let is_inner = |link: PathBuf| link.is_relative() && entry.with_file_name(link) == *source;
        entry == *source || (self.is_of_suite && entry.read_link().is_ok_and(is_inner))
    }

    /// Hides the entries that `config` does not show, and adds the mount points of the others.
    fn prepare(&self, upper: &Path, config: &Config) -> io::Result<()> {
        let mut shown = BTreeSet::new();
        let mut parents = BTreeSet::new();
        for mount @ (source, target) in &config.mounts {
            let Ok(name) = target.strip_prefix(SCENARIO) else { continue };
            shown.insert(name);
            parents.extend(name.ancestors().skip(1));
            if !self.provides(mount) {
                fs::create_dir_all(upper.join(name).parent().unwrap_or(upper))?;
                if source.is_dir() {
                    fs::create_dir(upper.join(name))?;
                } else {
                    File::create(upper.join(name))?;
                }
            }
        }
        if !shown.contains(Path::new("")) {
            let working_directory = Path::new(&config.working_directory).strip_prefix(SCENARIO);
            parents.extend(working_directory.unwrap_or(Path::new("")).ancestors());
        }
        parents.retain(|parent| !parent.ancestors().any(|ancestor| shown.contains(ancestor)));
        for parent in &parents {
            fs::create_dir_all(upper.join(parent))?;
            set_mode(&upper.join(parent), 0o755)?;
            for entry in sorted_entries(&self.directory.join(parent)).unwrap_or_default() {
                let name = parent.join(entry.file_name().unwrap_or_default());
                if !shown.contains(name.as_path()) && !parents.contains(name.as_path()) {
                    create_whiteout(&upper.join(name))?;
                }
            }
        }
        Ok(())
    }
}

impl Sandbox {
    /// Shows the host's files of [`Config::mounts`].
    pub(super) fn show_mounts(&mut self, root: &mut Root, config: &Config) -> Result<(), Error> {
        let mut project = config.container.project.as_ref();
        if let Some(wanted) = project {
            match self.mount_project(root, wanted, config) {
                Ok(()) => {}
                Err(_) if !wanted.is_of_suite => project = None,
                Err(Error(why)) => {
                    let remedy = "move the project to a local file system, with no mount points inside it";
                    return Err(Error(format!("{why}; {remedy}")));
                }
            }
        }
        let is_missing = |mount: &&(PathBuf, PathBuf)| !project.is_some_and(|project| project.provides(mount));
        for (source, target) in config.mounts.iter().filter(is_missing).filter(|(source, _)| source.exists()) {
            self.show(source, target)?;
            root.mounts.push(Mount { path: target.clone(), file_system: "ext4", device: None, is_read_only: true });
        }
        if let Some(project) = project.filter(|_| config.container.image.is_none()) {
            // The home directory often contains the project, so it comes first.
            project
                .home
                .iter()
                .filter(|home| !is_private_root(home))
                .try_for_each(|home| self.mount_home(root, home, config))?;
            // A project such as `/tmp` or `/data` would replace a directory of the machine.
            if project.is_of_suite && !is_private_root(&project.directory) {
                self.show_again(SCENARIO, &project.directory)?;
            }
        }
        Ok(())
    }

    /// Toolchains keep their caches there. The mount table omits it, as it varies by host.
    fn mount_home(&mut self, root: &mut Root, home: &Path, config: &Config) -> Result<(), Error> {
        // Overlayfs refuses a directory with mount points, which then stays read-only.
        let Ok(overlay) = self.mount_overlay(vec![home.to_owned()], HOME, config.limits.disk, &|_| Ok(())) else {
            return Ok(());
        };
        root.devices.push(overlay.merged.device);
        root.home_device = Some(overlay.merged.device);
        root.overlays.push(Rc::new(overlay));
        self.show_again(HOME, home)
    }

    fn show_again(&mut self, mount: &str, target: &Path) -> Result<(), Error> {
        self.create_directory(target);
        self.bind_inside(Path::new(mount), target)
    }

    fn mount_project(&mut self, root: &mut Root, project: &Project, config: &Config) -> Result<(), Error> {
        let (lowers, prepare) = (vec![project.directory.clone()], |upper: &Path| project.prepare(upper, config));
        let overlay = self.mount_overlay(lowers, SCENARIO, config.limits.disk, &prepare)?;
        let device = Some(root.devices.len());
        root.mounts.push(Mount { path: SCENARIO.into(), file_system: "ext4", device, is_read_only: false });
        root.devices.push(overlay.merged.device);
        root.project_device = Some(overlay.merged.device);
        root.overlays.push(Rc::new(overlay));
        Ok(())
    }
}

//! Applies a group's image to the environment and the hardware of its machines.

use std::path::Path;
use std::sync::Arc;

use shaketable_containers::image::{User, resolve};
use shaketable_guest::SCENARIO;
use shaketable_guest::container::Project;
use shaketable_sim::base::id::NodeId;

use super::Config;
use crate::spec::container::DEFAULT_PATH;
use crate::spec::template::escape;

impl Config {
    /// Returns the default environment of a machine with an image. The values are templates.
    pub(super) fn image_env(&self, machine: NodeId) -> Option<Vec<(&str, String)>> {
        let container = &self.software(machine).container;
        let user = container.user.as_ref().filter(|_| container.image.is_some())?;
        let (host, mut env) = (self.hostname(machine.index()), Vec::new());
        for (name, value) in [("PATH", DEFAULT_PATH), ("HOSTNAME", &host), ("HOME", &user.home)] {
            env.push((name, escape(value)));
        }
        for (name, value) in container.env() {
            env.retain(|(known, _)| *known != name);
            env.push((name, escape(value)));
        }
        Some(env)
    }

    /// Adds the machine's image, user and volumes to its hardware.
    pub(super) fn with_container(
        &self,
        machine: NodeId,
        mut hardware: shaketable_guest::Config,
    ) -> shaketable_guest::Config {
        let container = &self.software(machine).container;
        if let Some(root) = &container.root {
            hardware.container.image = Some(Arc::clone(root));
            hardware.mounts.retain(|(_, target)| target.starts_with(SCENARIO));
        }
        if let Some(User { uid, gid, groups, .. }) = container.user.clone() {
            (hardware.user, hardware.container.group, hardware.container.groups) = (uid, Some(gid), groups);
        }
        if !container.workdir.as_os_str().is_empty() {
            let workdir = resolve(&Path::new(&hardware.working_directory).join(&container.workdir), &|_| None);
            hardware.working_directory = workdir.unwrap_or_default().to_string_lossy().into_owned();
        }
        hardware.container.project = self.has_local_tests(machine).then(|| Project {
            directory: self.program.paths.top().to_owned(),
            is_of_suite: self.program.suite().is_some(),
            home: self.program.paths.mentioned_home(),
        });
        hardware.container.follows_progress = self.is_client(machine) && self.program.suite().is_some();
        if self.is_client(machine) {
            hardware.container.files = crate::machine::suite::hooks::files(&self.program);
        }
        hardware.container.unlisted = self.program.own_files();
        hardware.container.process.clone_from(&self.software(machine).process.options);
        hardware.container.process.starts_fresh =
            container.image.is_some() || self.software(machine).service.is_container;
        hardware.container.layers = self.program.layers.iter().map(|(layer, _)| layer.clone()).collect();
        hardware.container.mounts.clone_from(&container.mounts);
        hardware.container.supports_harness = self.program.supports_harness();
        hardware.container.hidden.clone_from(&container.hidden);
        hardware.container.has_voidstar = self.program.groups.iter().any(|group| group.software.container.has_voidstar);
        hardware
    }
}

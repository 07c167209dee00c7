//! Applies the keys of one service. Scalars and commands replace earlier values; the rest merge.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::reader::{Keys, Reader, get, items, require};
use super::resources::Grant;
use super::scope::Scope;
use super::yaml::{Node, Value};
use super::{Command, Condition, Error, Exemption, Healthcheck, Restart, Service, Spanned};

const SERVICE: Keys = Keys {
    read: "configs label_file provider secrets volumes_from \
           annotations build command container_name depends_on deploy entrypoint env_file environment healthcheck \
           dns dns_opt dns_search domainname extra_hosts links network_mode \
           hostname image labels networks ports post_start profiles restart scale tmpfs user volumes working_dir \
           init stdin_open stop_grace_period stop_signal tty ulimits",
    ignored: "extends pull_refresh_after attach develop expose logging pull_policy",
    warned: "external_links mac_address \
             blkio_config cap_add cap_drop cgroup cgroup_parent cpu_count cpu_percent cpu_period cpu_quota \
             cpu_rt_period cpu_rt_runtime credential_spec device_cgroup_rules devices gpus ipc=private isolation \
             mem_swappiness models oom_kill_disable oom_score_adj pid pids_limit pre_start pre_stop privileged=false \
             read_only=false runtime=runc security_opt storage_opt sysctls use_api_socket=false userns_mode uts \
             cpu_shares cpus cpuset group_add mem_limit mem_reservation memswap_limit \
             platform=linux/amd64 shm_size",
};
const DEPLOY: Keys = Keys {
    read: "replicas restart_policy",
    ignored: "endpoint_mode labels placement rollback_config update_config",
    warned: "mode=replicated resources",
};
const DEPENDENCY: Keys = Keys { read: "condition required", ignored: "restart", warned: "" };
const ENV_FILE: Keys = Keys { read: "path required format", ignored: "", warned: "" };
const HEALTHCHECK: Keys =
    Keys { read: "test disable interval timeout retries start_period start_interval", ignored: "", warned: "" };
const HOOK: Keys = Keys { read: "command", ignored: "", warned: "environment user privileged=false working_dir" };

const EXEMPTION_KEYS: [&str; 2] = ["com.antithesis.exclude_from_faults", "com.antithesis.exclude.faults"];

/// A service that later files may still change.
#[derive(Default)]
pub(super) struct Draft {
    pub(super) service: Service,
    /// Whether none of its profiles is enabled.
    pub(super) is_inactive: bool,
    /// The value of `disable` in its health check, which is independent of `test`.
    disables_healthcheck: Option<Spanned<bool>>,
    /// The secrets and configs, by target.
    pub(super) grants: BTreeMap<String, Grant>,
    /// The services whose volumes it mounts, each with whether they are read-only.
    pub(super) volumes_from: BTreeMap<String, bool>,
    /// The scope of its first definition.
    pub(super) scope: Scope,
    env_files: Vec<(Node, Scope)>,
    environment: Vec<(Spanned, Option<Spanned>)>,
    /// The labels and annotations.
    labels: BTreeMap<String, Option<Spanned>>,
}

impl Reader<'_> {
    pub(super) fn service(&mut self, draft: &mut Draft, node: &Node, project: &str) -> Result<(), Error> {
        for (key, value) in self.keys(node, &SERVICE)? {
            let service = &mut draft.service;
            match (&*key.value, &value.value) {
                ("command", Value::Null) => service.command = None,
                ("entrypoint", Value::Null) => service.entrypoint = None,
                (_, Value::Null) => {}
                ("init" | "stdin_open" | "stop_grace_period" | "stop_signal" | "tty" | "ulimits", _) => {}
                ("build", _) => {
                    let [name, _] = self.default_images(project, &service.name.value);
                    service.build = Some(key.with(name));
                }
                (key, _) => {
                    let result = self.setting(draft, key, value);
                    self.report(result);
                }
            }
        }
        self.process(&mut draft.service.process, node)
    }

    fn setting(&mut self, draft: &mut Draft, key: &str, node: &Node) -> Result<(), Error> {
        let service = &mut draft.service;
        match key {
            "image" => service.image = self.optional_text(node)?,
            "user" => service.user = self.optional_text(node)?,
            "working_dir" => service.working_dir = self.optional_text(node)?,
            "hostname" => service.hostname = self.optional_text(node)?,
            "container_name" => service.container_name = self.optional_text(node)?,
            "command" => service.command = Some(self.command(node)?),
            "entrypoint" => service.entrypoint = Some(self.command(node)?),
            "environment" => draft.environment.extend(self.environment(node)?),
            "env_file" => draft.env_files.extend(items(node)?.iter().map(|item| (item.clone(), self.scope.clone()))),
            // These decide whether the other keys are read at all.
            "profiles" | "provider" => {}
            "secrets" => self.grants(draft, "secret", node)?,
            "configs" => self.grants(draft, "config", node)?,
            "volumes_from" => self.volume_sources(draft, node)?,
            "label_file" => self.label_files(draft, node)?,
            "depends_on" => self.dependencies(service, node)?,
            "dns" | "dns_opt" | "dns_search" | "domainname" | "extra_hosts" | "links" | "network_mode" | "networks" => {
                self.network_setting(service, key, node)?
            }
            "ports" => self.ports(service, node)?,
            "scale" => service.replicas = Some(self.count(node)?),
            "deploy" => {
                self.keys(node, &DEPLOY)?;
                if let Some(replicas) = get(node, "replicas") {
                    service.replicas = Some(self.count(replicas)?);
                }
            }
            "healthcheck" => {
                let check = service.healthcheck.get_or_insert_with(|| node.with(Healthcheck::default()));
                self.healthcheck(&mut check.value, node)?;
                if get(node, "disable").is_some() {
                    draft.disables_healthcheck = Some(node.with(self.flag(node, "disable", false)?));
                }
            }
            "restart" => {
                let expected = "`no`, `always`, `unless-stopped` or `on-failure[:N]`";
                service.restart = Some(self.parsed(node, expected, restart)?);
            }
            "post_start" => {
                for hook in items(node)? {
                    self.keys(hook, &HOOK)?;
                    service.post_start.push(self.command(require(hook, "command")?)?);
                }
            }
            "volumes" => {
                for item in items(node)? {
                    service.mounts.extend(self.mount(item)?);
                }
            }
            "tmpfs" => {
                for text in self.texts(node)? {
                    service.mounts.extend([self.tmpfs(&text)]);
                }
            }
            "labels" | "annotations" => {
                draft.labels.extend(self.assignments(node)?.into_iter().map(|(name, value)| (name.value, value)));
            }
            _ => unreachable!("`{key}` is declared but not read"),
        }
        Ok(())
    }

    fn label_files(&mut self, draft: &mut Draft, node: &Node) -> Result<(), Error> {
        let mut labels = BTreeMap::new();
        for item in items(node)? {
            let path = self.path(item)?;
            let file = item.with(self.directory.join(path));
            self.env_file(&file, true, false, &BTreeMap::new(), &mut labels)?;
        }
        for (name, value) in labels {
            draft.labels.entry(name).or_insert(Some(value));
        }
        Ok(())
    }

    /// Only the short form replaces the options of an earlier file with their defaults (compose-go,
    /// `override/merge.go`, `mergeDependsOn`).
    fn dependencies(&mut self, service: &mut Service, node: &Node) -> Result<(), Error> {
        const EXPECTED: &str = "`service_started`, `service_healthy` or `service_completed_successfully`";
        let merges = matches!(node.value, Value::Map(_));
        for (name, options) in self.named(node)? {
            self.keys(&options, &DEPENDENCY)?;
            let earlier = service.depends_on.get(&name.value).filter(|_| merges);
            let condition = match get(&options, "condition") {
                Some(node) => self.parsed(node, EXPECTED, condition)?.value,
                None => earlier.map_or(Condition::Started, |earlier| earlier.value),
            };
            let was_optional = service.optional_dependencies.remove(&name.value) && merges;
            if !self.flag(&options, "required", !was_optional)? {
                service.optional_dependencies.insert(name.value.clone());
            }
            service.depends_on.insert(name.value.clone(), name.with(condition));
        }
        Ok(())
    }

    fn healthcheck(&mut self, check: &mut Healthcheck, node: &Node) -> Result<(), Error> {
        for (key, value) in self.keys(node, &HEALTHCHECK)? {
            match &*key.value {
                // An empty list selects the test of the image.
                "test" if items(value)?.is_empty() => check.test = None,
                "test" => check.test = Some(self.health_test(value)?),
                "interval" => check.interval = self.duration(value)?,
                "timeout" => check.timeout = self.duration(value)?,
                "start_period" => check.start_period = self.duration(value)?,
                "start_interval" => check.start_interval = self.duration(value)?,
                "retries" => check.retries = self.count(value)?,
                _ => {}
            }
        }
        Ok(())
    }

    fn health_test(&mut self, node: &Node) -> Result<Command, Error> {
        let mut texts = self.masked(|reader| reader.texts(node))?;
        // The first item of a list says how to read the others.
        if let (Value::List(items), Some(kind)) = (&node.value, texts.first_mut()) {
            *kind = self.text(&items[0])?;
        }
        let words: Vec<&str> = texts.iter().map(|word| word.value.as_str()).collect();
        let words = match (&node.value, &words[..]) {
            (Value::Text { .. }, script) | (_, ["CMD-SHELL", script @ ..]) if !script.is_empty() => {
                [&["/bin/sh", "-c"], script].concat()
            }
            (_, ["CMD", command @ ..]) if !command.is_empty() => command.to_vec(),
            (_, ["NONE", ..]) => Vec::new(),
            _ => return Err(Error::new(&node.at, "expected `NONE`, or `CMD` or `CMD-SHELL` and a command")),
        };
        Ok(node.with(words.into_iter().map(str::to_owned).collect()))
    }

    /// Resolves the settings that depend on all files.
    pub(super) fn finish(&mut self, draft: Draft) -> Result<Service, Error> {
        let mut service = draft.service;
        if let Some((check, flag)) = service.healthcheck.as_mut().zip(draft.disables_healthcheck)
            && flag.value
        {
            check.value.test = Some(flag.with(Vec::new()));
        }
        let own =
            draft.environment.iter().filter_map(|(name, value)| Some((name.value.clone(), value.clone()?))).collect();
        // A later entry for the same file replaces the earlier one (compose-go,
        // `override/uncity.go`).
        let mut files: Vec<(Spanned<PathBuf>, &Node)> = Vec::new();
        for (node, scope) in &draft.env_files {
            let written = self.short_form(node, &ENV_FILE, "path")?;
            let path = self.within(scope, |reader| reader.text(written).map(|path| reader.host_path(&path.value)))?;
            let file = written.with(self.directory.join(path));
            match files.iter_mut().find(|(known, _)| known.value == file.value) {
                Some(known) => *known = (file, node),
                None => files.push((file, node)),
            }
        }
        for (file, node) in files {
            let raw =
                get(node, "format").map(|format| self.parsed(format, "`raw`", |text| (text == "raw").then_some(())));
            let is_required = self.flag(node, "required", true)?;
            let is_raw = raw.transpose()?.is_some();
            self.masked(|reader| reader.env_file(&file, is_required, is_raw, &own, &mut service.environment))?;
        }
        for (name, value) in draft.environment {
            self.masked(|reader| reader.assign(&mut service.environment, name, value))?;
        }
        for list in EXEMPTION_KEYS.iter().filter_map(|key| draft.labels.get(*key)?.as_ref()) {
            for name in list.value.split([',', ' ', '\n']).filter(|name| !name.is_empty()) {
                service.exemptions.push(exemption(name).ok_or_else(|| {
                    Error::new(&list.at, format!("unknown fault class `{name}`"))
                        .help("write `all`, or a list of `network`, `kill`, `pause` and `stop`")
                })?);
            }
        }
        Ok(service)
    }
}

fn restart(text: &str) -> Option<Restart> {
    Some(match text {
        "" | "no" => Restart::No,
        "always" | "unless-stopped" => Restart::Always,
        "on-failure" => Restart::OnFailure(0),
        _ => Restart::OnFailure(text.strip_prefix("on-failure:")?.parse().ok()?),
    })
}

fn condition(text: &str) -> Option<Condition> {
    match text {
        "service_started" => Some(Condition::Started),
        "service_healthy" => Some(Condition::Healthy),
        "service_completed_successfully" => Some(Condition::Completed),
        _ => None,
    }
}

fn exemption(text: &str) -> Option<Exemption> {
    match text {
        "all" => Some(Exemption::All),
        "network" => Some(Exemption::Network),
        "kill" => Some(Exemption::Kill),
        "pause" => Some(Exemption::Pause),
        "stop" => Some(Exemption::Stop),
        _ => None,
    }
}

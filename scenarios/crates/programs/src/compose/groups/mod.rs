//! Translates services into the keys of groups, and applies the scenario's overrides.

mod network;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use shaketable_containers::compose::{
    Command, Condition, Exemption, Healthcheck, Mount, MountSource, Restart, RestartPolicy, Service, Spanned,
};
use shaketable_core::scenario::load::set_default;
use shaketable_core::stored::numbered_members;
use shaketable_sim::param::target::Target;
use shaketable_sim::param::{Entry, ParamError, Raw, RawKind, suggest};

use super::Included;
use super::secrets::insert_references;
use crate::keys::{CONTAINER, MOUNTED_FILES};
use crate::spec::template::{escape, is_name};

/// Each fault class, with the exemptions that together exclude it. Disk faults need a crash, and a
/// service with all four exemptions is meant to have no faults.
pub(super) const CLASSES: [(&str, &[Exemption]); 7] = [
    ("network", &[Exemption::Network]),
    ("crash", &[Exemption::Kill]),
    ("kill", &[Exemption::Kill]),
    ("terminate", &[Exemption::Stop]),
    ("pause", &[Exemption::Pause]),
    ("clock", &[Exemption::Network, Exemption::Kill, Exemption::Pause, Exemption::Stop]),
    ("disk", &[Exemption::Kill]),
];

pub(super) fn text<T>(place: &Spanned<T>, text: impl Into<String>) -> Raw {
    Raw { at: place.at.clone(), kind: RawKind::Text(text.into()) }
}

pub(super) fn table<'a, T>(place: &Spanned<T>, values: impl IntoIterator<Item = (&'a str, Raw)>) -> Raw {
    let entries = values.into_iter().map(|(key, value)| Entry { key: key.to_owned(), at: value.at.clone(), value });
    Raw { at: place.at.clone(), kind: RawKind::Table(entries.collect()) }
}

/// Removes a key from a table, and returns its value.
pub(super) fn take(table: &mut Raw, key: &str) -> Option<Raw> {
    let RawKind::Table(entries) = &mut table.kind else { return None };
    Some(entries.remove(entries.iter().position(|entry| entry.key == key)?).value)
}

fn verbatim(value: &Spanned) -> Raw {
    text(value, &value.value)
}

fn number(value: &Spanned<u64>) -> Raw {
    Raw { at: value.at.clone(), kind: RawKind::Int(value.value.into()) }
}

/// Returns a number, unless it is 0.
fn count(value: &Spanned<u64>) -> Option<Raw> {
    (value.value > 0).then(|| number(value))
}

/// Returns a duration, unless it is 0.
fn span(nanos: &Spanned<u64>) -> Option<Raw> {
    (nanos.value > 0).then(|| text(nanos, format!("{}ns", nanos.value)))
}

/// Returns a list, unless it is empty.
fn list(items: impl Iterator<Item = Raw>) -> Option<Raw> {
    let items: Vec<Raw> = items.collect();
    Some(Raw { at: items.first()?.at.clone(), kind: RawKind::List(items) })
}

fn command(words: &Command) -> Raw {
    let line = shlex::try_join(words.value.iter().map(String::as_str)).expect("the reader rejects null characters");
    text(words, escape(&line))
}

/// Returns the name of a service's group. Some service names have another meaning in scenarios.
pub(super) fn group_name(service: &str) -> String {
    if is_name(service) && service.parse::<Target>().is_err() {
        service.to_owned()
    } else {
        format!("service-{}", service.replace('.', "-"))
    }
}

/// Adds the services to the groups of `program`. Its own groups override them, or follow them.
pub(super) fn add(
    program: &mut Raw,
    services: &[Service],
    (directory, references): (&Path, &BTreeMap<String, String>),
    Included { errors, notes, .. }: &mut Included,
) {
    let mut groups = table(&services[0].name, []);
    let mut written = take(program, "groups").unwrap_or_else(|| groups.clone());
    if !matches!(written.kind, RawKind::Table(_)) {
        errors.push(written.error("expected a table of groups"));
    }
    for service in services {
        let (name, mut group) = (group_name(&service.name.value), group(service, directory));
        insert_references(&mut group, references);
        let overrides = take(&mut written, &name).unwrap_or_else(|| table(&service.name, []));
        let common_image = program.get("image").filter(|_| service.image.is_none());
        remove_replaced(&mut group, &overrides, common_image);
        merge(&mut group, overrides);
        if group.get("image").or(common_image).is_none() && matches!(group.kind, RawKind::Table(_)) {
            errors.push(group.error(format!("the service `{}` has neither `image` nor `build`", service.name.value)));
        } else if groups.get(&name).is_some() {
            errors.push(group.error(format!("another service also becomes the group `{name}`")).help("rename one"));
        }
        set_default(&mut groups, &name, group);
    }
    for Entry { key, at, .. } in written.entries().iter().filter(|added| added.value.get("role").is_none()) {
        let nearest = suggest(&group_name(key), groups.entries().iter().map(|group| group.key.as_str()));
        let error = ParamError::new(at.clone(), format!("the Compose file defines no group `{key}`"));
        errors.push(error.help(format!("{nearest}\nto add a group, give it a `role`")));
    }
    let numbered = numbered_members::note(program, &groups);
    apply_roles(&mut groups, numbered.is_none());
    notes.extend(numbered);
    merge(&mut groups, written);
    set_default(program, "groups", groups);
}

/// Lets services with another role remain containers, and removes the keys that no longer apply.
pub(super) fn apply_roles(groups: &mut Raw, are_containers: bool) {
    let RawKind::Table(groups) = &mut groups.kind else { return };
    let has_other_role =
        |group: &Raw| group.get("role").is_some_and(|role| role.kind != RawKind::Text("service".into()));
    for group in groups.iter_mut().map(|group| &mut group.value).filter(|group| has_other_role(group)) {
        take(group, "restart-after-outage");
        match take(group, CONTAINER).unwrap_or(Raw { at: group.at.clone(), kind: RawKind::Flag(are_containers) }) {
            Raw { kind: RawKind::Flag(false), .. } => drop(take(group, "publish")),
            flag => set_default(group, CONTAINER, flag),
        }
    }
}

/// Removes the keys that the overrides make meaningless.
fn remove_replaced(group: &mut Raw, overrides: &Raw, common_image: Option<&Raw>) {
    let has = |key| overrides.get(key).is_some();
    let is_local = overrides.get("image").or(common_image).is_some_and(|image| image.kind == RawKind::Text("".into()));
    let replaced = [
        ("image", common_image.is_some()),
        ("entrypoint", is_local && has("command")),
        ("workdir", is_local),
        ("run-as", is_local || has("user")),
        ("max-restarts", has("restart")),
        ("restart-after-outage", has("restart")),
    ];
    for (key, _) in replaced.into_iter().filter(|(_, is_replaced)| *is_replaced) {
        take(group, key);
    }
}

/// Merges tables key by key, and replaces other values.
fn merge(base: &mut Raw, overrides: Raw) {
    match (&mut base.kind, overrides.kind) {
        (RawKind::Table(entries), RawKind::Table(more)) => {
            let inherited = entries.len();
            for entry in more {
                match entries[..inherited].iter_mut().find(|known| known.key == entry.key) {
                    Some(known) => merge(&mut known.value, entry.value),
                    None => entries.push(entry),
                }
            }
        }
        (_, kind) => *base = Raw { at: overrides.at, kind },
    }
}

fn group(service: &Service, directory: &Path) -> Raw {
    let Service { name, mounts, .. } = service;
    let env = service.environment.iter().map(|(name, value)| (name.as_str(), text(value, escape(&value.value))));
    let tmpfs = mounts.iter().filter(|(_, mount)| mount.value.source == MountSource::Tmpfs);
    let policy = service.process.restart_policy.as_ref();
    let (restart, max_restarts) = policy.map(restart_policy).or(service.restart.as_ref().map(restart)).unzip();
    let keys = [
        ("role", Some(text(name, "service"))),
        ("nodes", service.replicas.as_ref().map(number)),
        ("image", service.image.as_ref().or(service.build.as_ref()).map(verbatim)),
        ("entrypoint", service.entrypoint.as_ref().map(command)),
        ("command", service.command.as_ref().map(command)),
        ("run-as", service.user.as_ref().map(verbatim)),
        ("workdir", service.working_dir.as_ref().map(verbatim)),
        ("env", (!service.environment.is_empty()).then(|| table(name, env))),
        ("volumes", list(mounts.iter().filter_map(|(target, mount)| volume(target, mount, directory)))),
        (MOUNTED_FILES, mounted_files(service)),
        ("tmpfs", list(tmpfs.map(|(target, mount)| text(mount, target)))),
        ("hostnames", hostnames(service)),
        ("address", service.address.as_ref().map(verbatim)),
        ("ipv6-address", service.network.ipv6_address.as_ref().map(verbatim)),
        ("depends-on", (!service.depends_on.is_empty()).then(|| dependencies(service))),
        ("healthcheck", service.healthcheck.as_ref().map(healthcheck).filter(|check| !check.entries().is_empty())),
        ("publish", list(service.ports.iter().map(|port| text(name, port.to_string())))),
        ("restart-after-outage", restart.is_none().then(|| Raw { at: name.at.clone(), kind: RawKind::Flag(true) })),
        ("restart", restart),
        ("max-restarts", max_restarts.flatten()),
        ("process", Some(process(service)).filter(|process| !process.entries().is_empty())),
        ("post-start", list(service.post_start.iter().map(command))),
        ("faults", (!service.exemptions.is_empty()).then(|| faults(service))),
    ];
    table(name, keys.into_iter().chain(network::keys(service)).filter_map(|(key, value)| Some((key, value?))))
}

fn volume(target: &str, mount: &Spanned<Mount>, directory: &Path) -> Option<Raw> {
    let source = match &mount.value.source {
        MountSource::Tmpfs | MountSource::File(_) => return None,
        MountSource::Anonymous => String::new(),
        MountSource::Volume(name) => format!("{name}:"),
        MountSource::Bind(path) => {
            format!("{}:", Path::new(".").join(directory).join(path).components().collect::<PathBuf>().display())
        }
    };
    let Mount { read_only, no_copy, is_secret, subpath, .. } = &mount.value;
    let subpath = subpath.as_ref().filter(|_| !source.is_empty()).map(|path| format!("subpath={path}"));
    let options =
        [read_only.then_some("ro"), no_copy.then_some("nocopy"), is_secret.then_some("secret"), subpath.as_deref()];
    let options = options.into_iter().flatten().collect::<Vec<_>>().join(",");
    let separator = if options.is_empty() { "" } else { ":" };
    Some(text(mount, format!("{source}{target}{separator}{options}")))
}

fn mounted_files(service: &Service) -> Option<Raw> {
    let files = service.mounts.iter().filter_map(|(target, mount)| {
        let MountSource::File(file) = &mount.value.source else { return None };
        let numbers = [("uid", file.uid), ("gid", file.gid), ("mode", file.mode)].into_iter();
        let numbers = numbers
            .filter_map(|(key, number)| Some((key, Raw { at: mount.at.clone(), kind: RawKind::Int(number?.into()) })));
        Some((target.as_str(), table(mount, numbers.chain([("content", text(mount, escape(&file.text)))]))))
    });
    Some(table(&service.name, files)).filter(|files| !files.entries().is_empty())
}

/// Returns the host names, with the machine's own first, unless the group's name is the only one.
fn hostnames(service: &Service) -> Option<Raw> {
    let names = service.hostname.iter().chain([&service.name]).chain(&service.container_name).chain(&service.aliases);
    let (group, mut seen) = (group_name(&service.name.value), BTreeSet::new());
    names.clone().find(|name| name.value != group)?;
    list(names.filter(|name| seen.insert(&name.value)).map(verbatim))
}

fn dependencies(service: &Service) -> Raw {
    let mut dependencies = table(&service.name, []);
    for (name, condition) in &service.depends_on {
        let word = match (condition.value, service.optional_dependencies.contains(name)) {
            (Condition::Started, _) => "started",
            (Condition::Healthy, false) => "healthy",
            (Condition::Healthy, true) => "healthy-or-failed",
            (Condition::Completed, false) => "completed",
            (Condition::Completed, true) => "completed-or-failed",
        };
        set_default(&mut dependencies, &group_name(name), text(condition, word));
    }
    dependencies
}

fn healthcheck(check: &Spanned<Healthcheck>) -> Raw {
    let Healthcheck { test, interval, timeout, start_period, start_interval, retries } = &check.value;
    let keys = [
        ("command", test.as_ref().map(command)),
        ("interval", span(interval)),
        ("timeout", span(timeout)),
        ("start-period", span(start_period)),
        ("start-interval", span(start_interval)),
        ("retries", count(retries)),
    ];
    table(check, keys.into_iter().filter_map(|(key, value)| Some((key, value?))))
}

/// Returns `restart` and `max-restarts`.
fn restart(policy: &Spanned<Restart>) -> (Raw, Option<Raw>) {
    match policy.value {
        Restart::No => (text(policy, "no"), None),
        Restart::Always => (text(policy, "always"), None),
        Restart::OnFailure(limit) => (text(policy, "on-failure"), count(&policy.with(limit))),
    }
}

/// Returns the same keys as [`restart`].
fn restart_policy(RestartPolicy { condition, max_attempts, .. }: &RestartPolicy) -> (Raw, Option<Raw>) {
    (text(condition, condition.value), count(max_attempts).filter(|_| condition.value != "no"))
}

fn process(Service { name, process, .. }: &Service) -> Raw {
    let flag = |flag: &Spanned<bool>| Raw { at: flag.at.clone(), kind: RawKind::Flag(flag.value) };
    let limit = |limit: &Spanned<[i64; 2]>| text(limit, format!("{}:{}", limit.value[0], limit.value[1]));
    let ulimits = process.ulimits.iter().map(|(resource, values)| (resource.as_str(), limit(values)));
    let keys = [
        ("init", process.init.as_ref().map(flag)),
        ("stdin-open", process.stdin_open.iter().chain(&process.tty).find(|flag| flag.value).map(flag)),
        ("stop-signal", process.stop_signal.as_ref().map(verbatim)),
        ("stop-grace-period", process.stop_grace_period.as_ref().map(|nanos| span(nanos).unwrap_or(text(nanos, "0s")))),
        ("ulimits", (!process.ulimits.is_empty()).then(|| table(name, ulimits))),
    ];
    table(name, keys.into_iter().filter_map(|(key, value)| Some((key, value?))))
}

fn faults(Service { name, exemptions, .. }: &Service) -> Raw {
    let has = |exemption: &Exemption| exemptions.contains(exemption) || exemptions.contains(&Exemption::All);
    let allowed = CLASSES.iter().filter(|(_, excluding)| !excluding.iter().all(has));
    Raw { at: name.at.clone(), kind: RawKind::List(allowed.map(|(class, _)| text(name, *class)).collect()) }
}

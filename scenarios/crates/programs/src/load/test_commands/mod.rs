//! Reads `[program.test]`.

pub(super) mod templates;

use shaketable_core::runtime::races::{IGNORE_RACES, RACE};
use shaketable_sim::base::id::{ClientId, NodeId};
use shaketable_sim::base::time::Span;
use shaketable_sim::param::{Args, Raw, RawKind, suggest};
use shaketable_sim::plan::script::Scripted;

use super::operations::has_templates;
use super::{Reader, entries, setting, text};
use crate::keys::REPLACE_SERVICE;
use crate::keys::search::{ONLY, REVIEW};
use crate::spec::program::{Group, Program, Software};
use crate::spec::service::Service;
use crate::spec::test_commands::{Kind, Start, TestCommand, Tests, selection};

const CONCURRENCY: u64 = 4;

/// The keys of `[program.test]` that a scenario with clients can have.
const BESIDE_CLIENTS: [&str; 3] = ["after", "within", "env"];

/// The keys of `[check]` that apply only to the history of clients.
const HISTORY_KEYS: [&str; 4] = ["level", "model", "isolation", "sessions"];

/// Returns whether `[clients]` has keys that only clients use, or there are operation templates.
pub(crate) fn configures_clients(root: &Raw, program: &Program) -> bool {
    let has_keys = root.get("clients").is_some_and(|table| !table.entries().is_empty());
    program.tests.is_none() && (has_keys || has_templates(root))
}

impl Reader {
    /// Reads the tests of `[program]`. The groups must have been read.
    pub(super) fn test_commands(&mut self, args: &Args, raw: &Raw, root: &Raw) {
        let (table, clients) = (setting(raw, "test"), root.get("clients"));
        if self.has_clients(root) {
            let is_refused = |key: &str| self.program.maelstrom.is_some() || !BESIDE_CLIENTS.contains(&key);
            let refused = table.iter().flat_map(|table| table.entries()).find(|entry| is_refused(&entry.key));
            let error = refused.and(table).map(|table| {
                let error = table.error("test commands replace the clients, and this scenario has clients");
                error.help("use a separate scenario for each; only `after` can follow the clients of a server")
            });
            return self.errors.extend(error);
        }
        let (no_args, empty) = (Args::default(), Raw { at: raw.at.clone(), kind: RawKind::Table(Vec::new()) });
        let mut tests = self.read_tests(table.map_or(&no_args, |_| args.table("test")), table.unwrap_or(&empty));
        table.and_then(|table| table.get(RACE)).into_iter().for_each(|race| self.check_race(race, root));
        // Disabling the name of a file disables it in all templates.
        let disabled = super::properties::items(root.get("check").and_then(|check| check.get("disable")));
        for command in &mut tests.commands {
            let short = format!("command/{}", command.name());
            command.is_qualified &= disabled.iter().all(|name| text(Some(name)) != Some(&short));
        }
        if !tests.commands.is_empty() {
            clients.into_iter().for_each(|clients| self.check_script(&tests, clients));
            self.program.tests = Some(tests);
        } else if let Some(table) = table.filter(|_| self.errors.is_empty()) {
            self.errors.push(
                table.error("there are no test commands").help("write `suite`, `during`, `after` or `templates`"),
            );
        }
        for key in HISTORY_KEYS.into_iter().filter(|_| !configures_clients(root, &self.program)) {
            if let Some(place) = root.get("check").and_then(|check| check.get(key)) {
                let error = place.error(format!("`{key}` in [check] applies to clients, and this scenario has none"));
                self.errors.push(error.help("for a history that tests record, write `model` in [program.test]"));
            }
        }
    }

    fn has_clients(&self, root: &Raw) -> bool {
        let has_command = root.get("clients").is_some_and(|clients| clients.get("command").is_some());
        self.program.maelstrom.is_some() || has_command || has_templates(root)
    }

    /// Reads the command `after` of a scenario with clients, which must have been read.
    pub(super) fn after_clients(&mut self, args: &Args, raw: &Raw, root: &Raw) {
        let table = setting(raw, "test").filter(|_| self.has_clients(root));
        let (Some(table), Some(software)) = (table, self.program.client.clone()) else { return };
        let Some(command) = table.get("after") else {
            let is_reported = table.entries().iter().any(|entry| !BESIDE_CLIENTS.contains(&entry.key.as_str()));
            return self.errors.extend((!is_reported).then(|| table.error("missing key `after`")));
        };
        let mut tests = self.test_settings(args.table("test"), table);
        let places = vec![(NodeId::at(self.program.node_count()), self.command_in(&software, command))];
        tests.commands.push(TestCommand { id: "after".to_owned(), kind: Kind::After, is_qualified: false, places });
        self.program.after_clients = Some(Tests { is_patient: false, ..tests });
    }

    /// Reads `within` and `env`.
    fn test_settings(&mut self, args: &Args, raw: &Raw) -> Tests {
        let mut tests = Tests { within: raw.get("within").map(|_| args.span("within")), ..Tests::default() };
        tests.is_patient = tests.within.is_none() && self.program.supports_harness();
        if let Some(place) = raw.get("within").filter(|_| tests.within == Some(Span::ZERO)) {
            self.errors.push(place.error("`within` must be longer than 0"));
        }
        for (name, _, place) in entries(args, raw, "env") {
            let is_reserved = ["ANTITHESIS_OUTPUT_DIR", "ANTITHESIS_SDK_LOCAL_OUTPUT"].contains(&name);
            if name.is_empty() || name.contains(['=', '\0']) || is_reserved {
                self.errors.push(place.error(format!("the environment variable `{name}` cannot be set")));
            }
            tests.env.push((name, self.template(place, false)));
        }
        tests
    }

    fn read_tests(&mut self, args: &Args, raw: &Raw) -> Tests {
        let machine = NodeId::at(self.program.node_count());
        let mut tests = self.test_settings(args, raw);
        if let Some(place) = raw.get(REPLACE_SERVICE) {
            let error = place.error(format!("`{REPLACE_SERVICE}` needs a `service` of a Compose file"));
            self.errors.push(error.help("to start no node of a group, give it `nodes = 0`"));
        }
        let mut software = self.test_machine(raw.get("service"));
        software.env.retain(|(name, _)| tests.env.iter().all(|(own, _)| own != name));
        software.env.extend(tests.env.clone());
        for (key, kind) in [("suite", Kind::Suite), ("during", Kind::During), ("after", Kind::After)] {
            if let Some(command) = raw.get(key) {
                let places = vec![(machine, self.command_in(&software, command))];
                tests.commands.push(TestCommand { id: key.to_owned(), kind, is_qualified: false, places });
            }
        }
        tests.setup = raw.get("setup").map(|command| self.command_in(&software, command));
        raw.get("root").into_iter().for_each(|root| self.project_root(root));
        if let Some(only) = raw.get(ONLY.name)
            && text(raw.get("suite")).and_then(|command| selection::arguments(command, "")).is_none()
        {
            let error = only.error("`only` needs a `suite` whose runner is known to select tests");
            self.errors.push(error.help("select the test in the command instead"));
        }
        if tests.suite().is_some() {
            self.check_suite(raw);
        } else {
            self.test_templates(&mut tests, raw, machine);
            for key in [REVIEW.name, RACE, IGNORE_RACES] {
                self.errors.extend(raw.get(key).map(|place| place.error(format!("`{key}` applies only to a `suite`"))));
            }
        }
        if !tests.templates().is_empty() {
            tests.concurrency = raw.get("concurrency").map_or(CONCURRENCY, |_| args.count("concurrency")) as usize;
        } else if let Some(place) = raw.get("concurrency").filter(|_| self.errors.is_empty()) {
            self.errors.push(place.error("`concurrency` applies to templates, and there are none"));
        }
        let machines: Vec<NodeId> =
            tests.commands.iter().flat_map(|command| &command.places).map(|place| place.0).collect();
        tests.from_images = machines.iter().any(|other| *other != machine);
        if machines.contains(&machine) || tests.setup.is_some() {
            self.program.client = Some(software);
        } else if let Some(place) = raw.get("service").filter(|_| raw.get("templates").is_none()) {
            self.errors.push(place.error("`service` applies only to `suite`, `during`, `after` and `templates`"));
        }
        tests
    }

    fn project_root(&mut self, place: &Raw) {
        let root = text(Some(place)).unwrap_or_default().trim_end_matches('/');
        if root == "." || root.split('/').all(|part| part == "..") {
            self.program.paths.mention(&format!("{root}/"));
        } else {
            self.errors.push(place.error("`root` must be a parent directory").help("write `..` or `../..`"));
        }
    }

    fn check_race(&mut self, race: &Raw, root: &Raw) {
        if super::properties::items(root.get("fault")).iter().any(|fault| fault.get("exec").is_none()) {
            self.errors
                .push(race.error("a `race` cannot be combined with faults").help("use a separate scenario for each"));
        }
        for key in ["hold-nth", "hold-second"].into_iter().filter(|_| race.get("hold").is_none()) {
            self.errors.extend(race.get(key).map(|place| place.error(format!("`{key}` needs `hold`"))));
        }
    }

    fn check_suite(&mut self, raw: &Raw) {
        for key in ["during", "after", "templates", "template", "model", "level"] {
            let error = raw.get(key).map(|place| place.error(format!("`{key}` cannot be combined with a `suite`")));
            self.errors.extend(error.map(|error| error.help("use a separate scenario for each")));
        }
        self.program.paths.show_project();
    }

    /// Returns the software of the test machine, which has no program.
    fn test_machine(&mut self, service: Option<&Raw>) -> Software {
        let groups = &self.program.groups;
        let found = groups.iter().find(|group| text(service).is_none_or(|name| name == group.name));
        if let (None, Some(place), Some(name)) = (found, service, text(service)) {
            let help = suggest(name, groups.iter().map(|group| group.name));
            self.errors.push(place.error(format!("unknown group `{name}`")).help(help));
        }
        self.machine_like(found.unwrap_or(&groups[0]))
    }

    /// Returns the software of a machine without a program, with a group's image and environment.
    pub(super) fn machine_like(&self, group: &Group) -> Software {
        let Software { env, user, writable, container, process, service, .. } = group.software.clone();
        Software {
            env,
            user,
            writable,
            container,
            process,
            // The environment may refer to links and extra hosts.
            service: Service { network: service.network, ..Service::default() },
            log_properties: self.program.groups[0].software.log_properties.clone(),
            ..Software::default()
        }
    }

    /// Checks that `[clients]` has only a script, and that its commands can start.
    fn check_script(&mut self, tests: &Tests, clients: &Raw) {
        for entry in clients.entries().iter().filter(|entry| entry.key != "script") {
            self.errors.push(entry.value.error(format!("`{}` does not apply to test commands", entry.key)));
        }
        let Some(script) = clients.get("script") else { return };
        if tests.templates().len() > 1 {
            self.errors
                .push(script.error("a script needs a single template").help("write `template` in [program.test]"));
        }
        let last = ClientId::at(tests.concurrency);
        let lines = if let RawKind::List(lines) = &script.kind { &lines[..] } else { std::slice::from_ref(script) };
        for place in lines {
            // The scenario's loader reports syntax errors.
            let Some(Ok(line)) = text(Some(place)).map(|line| Scripted::read_by(line, "", str::parse::<Start>)) else {
                continue;
            };
            let id = &line.op.command;
            self.errors.push(match tests.command(id).map(|command| command.kind) {
                None => place
                    .error(format!("unknown command `{id}`"))
                    .help(suggest(id, tests.commands.iter().map(|command| command.id.as_str()))),
                Some(Kind::First) => place.error("a `first_` command runs in the start-up, before the script"),
                Some(_) if line.to.is_some() => place.error("a script cannot choose the machine of a command"),
                Some(kind) if kind.is_workload() == (line.client == last) => place
                    .error(format!("`{id}` cannot run as `{}`", line.client))
                    .help(format!("`{last}` runs all commands except drivers and `anytime_`")),
                Some(_) => continue,
            });
        }
    }
}

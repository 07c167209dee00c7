//! Generates a program, correct or with a bug, and a scenario whose fault exposes that bug.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use shaketable_sim::base::rng::{Seed, Stream};

use crate::common::file;
use crate::programs::compiler::{STRICT, compile};

pub(super) const CORRECT: &str = "NONE";

const POWER_LOSS: &str = "crash = { disk = 'lose-unsynced', for = '100ms'";
const KILL: &str = "kill = { for = '100ms'";
const TERMINATE: &str = "terminate = { for = '100ms'";
const CLOCK_STEP: &str = "clock-jump = { by = '-1h'";
const STOPS: &[&str] = &[POWER_LOSS, KILL, TERMINATE];
const ANY: &[&str] = &[POWER_LOSS, KILL, TERMINATE, CLOCK_STEP, "pause = { for = '200ms'"];

/// The bugs of `counter.c`, each with the faults that expose it. Their number is coprime to that of
/// the workloads, so consecutive seeds cover all pairs.
pub(super) const BUGS: [(&str, &[&str]); 13] = [
    (CORRECT, ANY),
    ("FORGETS", STOPS),
    ("REJECTS_WRITES", ANY),
    (CORRECT, ANY),
    ("NO_SYNC", &[POWER_LOSS]),
    ("HANGS", STOPS),
    (CORRECT, ANY),
    ("CHILD_ABORTS", STOPS),
    ("CRASH_LOOP", STOPS),
    (CORRECT, ANY),
    ("CLOCK_DELETES", &[CLOCK_STEP]),
    ("ASSERTS", STOPS),
    ("GIVES_UP", STOPS),
];

const SHAPES: u64 = 9;

/// Returns whether the system of a seed has a bug that only a fault exposes.
pub(super) fn has_latent_bug(seed: u64) -> bool {
    ![CORRECT, "REJECTS_WRITES"].contains(&BUGS[seed as usize % BUGS.len()].0)
}

/// The program is in an image, and the other workloads run it from there too.
const PROGRAM: &str = "./images/counter/counter";

pub(super) struct System {
    pub(super) directory: PathBuf,
    pub(super) bug: &'static str,
    duration_ms: u64,
    rng: Stream,
}

impl System {
    /// Writes the program, `s.toml` and the files that it needs.
    pub(super) fn generate(seed: u64, directory: PathBuf) -> System {
        let mut rng = Seed(seed).stream("system");
        let (bug, faults) = BUGS[seed as usize % BUGS.len()];
        let duration_ms = *rng.pick(&[1200, 2000, 2400, 4000]).expect("a choice");
        let mut system = System { directory, bug, duration_ms, rng };
        for path in ["images/counter/state", "images/counter/tmp", "templates/main"] {
            fs::create_dir_all(system.directory.join(path)).expect("a directory");
        }
        let (target, tables) = match seed % SHAPES {
            0 => ("n1", system.node() + &system.clients()),
            1 => ("n1", system.node() + &system.tests()),
            2 => ("n1", system.node() + &system.templates()),
            3 => ("db", system.services()),
            4 => ("db", system.compose()),
            5 => ("db", system.harness()),
            6 => ("n1", system.node() + &system.operations()),
            7 => ("db", system.service() + &system.operations()),
            _ => ("db", system.application()),
        };
        let at = duration_ms * system.rng.between(35, 48) / 100;
        let fault = format!("[[fault]]\n{}, node = '{target}', at = '{at}ms' }}\n", system.pick(faults));
        let head = format!("# {bug}\nprotocol = 'program'\nduration = '{duration_ms}ms'\nseeds = '0..3'\n");
        // Confirming an HTTP response can take longer than the short bounds allow.
        let heal = if seed % SHAPES == SHAPES - 1 { String::new() } else { system.heal() };
        let scenario = head + &tables + &fault + &heal;
        file(&system.directory, "s.toml", &scenario);
        system.install(bug, 0);
        system
    }

    /// Replaces the program.
    pub(super) fn install(&self, bug: &str, delay_ms: u64) {
        self.install_with(bug, delay_ms, &[]);
    }

    /// Replaces the program by a build with further macros.
    pub(super) fn install_with(&self, bug: &str, delay_ms: u64, macros: &[&str]) {
        let (bug, delay) = (format!("-DBUG={bug}"), format!("-DDELAY={delay_ms}"));
        let flags = [STRICT, &["-static", "-s", &bug, &delay], macros].concat();
        compile("scenarios/tests/generated/programs/counter.c", &flags, &self.directory.join(PROGRAM));
    }

    fn pick(&mut self, choices: &[&'static str]) -> &'static str {
        self.rng.pick(choices).expect("a choice")
    }

    fn heal(&mut self) -> String {
        let at = self.duration_ms * 6 / 10;
        match self.rng.below(4) {
            0 => format!("[heal]\nat = '{at}ms'\nwithin = '{}ms'\n", self.duration_ms - at),
            1 => format!("[heal]\nat = '{at}ms'\nwithin = '450ms'\n"),
            2 => format!("[heal]\nat = '{at}ms'\nwithin = '200ms'\nextend-to = '5s'\n"),
            _ => String::new(),
        }
    }

    fn node(&mut self) -> String {
        let start = self.pick(&["", "start = 'ready'\n"]);
        format!("nodes = 1\n[program]\ncommand = '{PROGRAM} serve {{data}}'\nlog.ready = 'listening'\n{start}")
    }

    /// The only service of a Compose file.
    fn service(&mut self) -> String {
        let restart = self.pick(&["no", "on-failure", "always"]);
        let compose =
            format!("services: {{ db: {{ image: counter, command: /counter serve /state, restart: '{restart}' }} }}");
        file(&self.directory, "compose.yaml", &compose);
        "[program]\ncompose = 'compose.yaml'\ngroups.db.log.ready = 'listening'\n".to_owned()
    }

    fn operations(&mut self) -> String {
        let templates = "port = 7000\nwrite = { tcp = '{value}', ok = '^[0-9]', rejected = '^-1' }\nread = { tcp = '?', absent = '^0$' }";
        format!("[program.operations]\n{templates}\n[clients]\ntimeout = '150ms'\n{}", self.load())
    }

    fn clients(&mut self) -> String {
        format!("[clients]\ncommand = '{PROGRAM} client'\n{}", self.load())
    }

    fn load(&mut self) -> String {
        let load = self.pick(&["count = 1\nreads = 0", "count = 2\nreads = 25", "count = 2\nreads = 0\nloop = 'open'"]);
        format!("workload = 'register'\nkeys = 1\npause = '150ms'\n{load}\n")
    }

    fn tests(&mut self) -> String {
        let count = self.pick(&["2", "10", "20"]);
        format!("[program.test]\nduring = '{PROGRAM} drive {count}'\nafter = '{PROGRAM} verify'\n")
    }

    fn write_templates(&mut self, interpreter: &str) {
        let driver = self.pick(&["serial_driver_add", "singleton_driver_add"]);
        let check = self.pick(&["eventually_verify", "finally_verify"]);
        for (name, role) in [(driver, "burst"), (check, "verify")] {
            let script = format!("#!{interpreter} {role}\n");
            let path = file(&self.directory.join("templates/main"), name, &script);
            fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("a mode");
        }
    }

    fn templates(&mut self) -> String {
        self.write_templates(&format!("/bin/sh\nexec {PROGRAM}"));
        "[program.test]\ntemplates = 'templates'\n".to_owned()
    }

    fn services(&mut self) -> String {
        let restart = self.pick(&["no", "on-failure", "always"]);
        format!(
            "[program.groups.db]
role = 'service'
command = '{PROGRAM} serve {{data}}'
restart = '{restart}'
log.ready = 'listening'
[program.groups.user]
role = 'service'
command = '{PROGRAM} monitor'
faults = ['network']
"
        )
    }

    /// A service holds the templates, and no setting exempts it from faults.
    fn harness(&mut self) -> String {
        self.write_templates("/counter");
        let init = self.pick(&["true", "false"]);
        let compose = format!(
            "services:
  db: {{ image: counter, command: /counter serve /state, init: {init}, ports: [7000], stop_signal: SIGINT }}
  user: {{ image: counter, command: /counter idle, links: [db], volumes: ['./templates:/opt/antithesis/test/v1:ro'] }}
"
        );
        file(&self.directory, "compose.yaml", &compose);
        "[program]\ncompose = 'compose.yaml'\n".to_owned()
    }

    /// There are no tests or assertions, so only the probe of a port shows lost data.
    fn application(&mut self) -> String {
        let restart = self.pick(&["", "restart: always", "deploy: { restart_policy: { condition: on-failure } }"]);
        let compose = format!(
            "services:
  db: {{ image: counter, command: /counter serve /state, networks: [back], {restart} }}
  init: {{ image: counter, command: /counter verify, networks: [back], depends_on: [db] }}
  web:
    image: counter
    command: /counter gateway
    ports: ['80:7000']
    networks: [default, back]
    depends_on: {{ init: {{ condition: service_completed_successfully }} }}
networks: {{ back: }}
"
        );
        file(&self.directory, "compose.yaml", &compose);
        "[program]\ncompose = 'compose.yaml'\ngroups.web.faults = ['network']\n".to_owned()
    }

    /// The data is in the image's root, in a volume, or in a volume that both services mount.
    fn compose(&mut self) -> String {
        let restart = self.pick(&["no", "on-failure", "always"]);
        let mounts = self.rng.below(3);
        let [db_volumes, user_volumes] = [1, 2].map(|least| if mounts >= least { "['state:/state']" } else { "[]" });
        let compose = format!(
            "services:
  db: {{ image: counter, command: /counter serve /state, restart: '{restart}', volumes: {db_volumes} }}
  user: {{ image: counter, command: /counter monitor, depends_on: [db], volumes: {user_volumes} }}
volumes: {{ state: }}
"
        );
        file(&self.directory, "compose.yaml", &compose);
        "[program]\ncompose = 'compose.yaml'\ngroups.db.log.ready = 'listening'\ngroups.user.faults = ['network']\n"
            .to_owned()
    }
}

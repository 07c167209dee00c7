//! The keys that say how a service's process starts, stops and restarts.

use std::collections::BTreeMap;

use super::reader::{Keys, Reader, get, require};
use super::yaml::{Node, Value};
use super::{Error, Spanned};

const POLICY: Keys = Keys { read: "condition delay max_attempts window", ignored: "", warned: "" };
const LIMIT: Keys = Keys { read: "soft hard", ignored: "", warned: "" };

/// The settings of a service's process. Times are in nanoseconds.
#[derive(Default, Debug)]
pub struct Process {
    /// Whether an init process runs before the program.
    pub init: Option<Spanned<bool>>,
    /// Whether standard input stays open.
    pub stdin_open: Option<Spanned<bool>>,
    /// Whether it has a terminal, whose input also stays open.
    pub tty: Option<Spanned<bool>>,
    /// Replaces the image's `STOPSIGNAL`.
    pub stop_signal: Option<Spanned>,
    /// The time between the stop signal and `SIGKILL`.
    pub stop_grace_period: Option<Spanned<u64>>,
    /// The soft and the hard limit of each resource; -1 is unlimited.
    pub ulimits: BTreeMap<String, Spanned<[i64; 2]>>,
    /// `deploy.restart_policy`, which replaces `restart`.
    pub restart_policy: Option<RestartPolicy>,
}

/// The value of `deploy.restart_policy`. Times are in nanoseconds, and 0 is unset.
#[derive(Default, Debug)]
pub struct RestartPolicy {
    /// `no`, `on-failure` or `always`.
    pub condition: Spanned<&'static str>,
    /// The limit on restarts.
    pub max_attempts: Spanned<u64>,
}

impl Reader<'_> {
    /// Applies the keys of a service that concern its process.
    pub(super) fn process(&mut self, process: &mut Process, service: &Node) -> Result<(), Error> {
        for (key, flag) in
            [("init", &mut process.init), ("stdin_open", &mut process.stdin_open), ("tty", &mut process.tty)]
        {
            if let Some(node) = get(service, key) {
                *flag = Some(node.with(self.flag(service, key, false)?));
            }
        }
        if let Some(node) = get(service, "stop_signal") {
            process.stop_signal = self.optional_text(node)?;
        }
        if let Some(node) = get(service, "stop_grace_period") {
            process.stop_grace_period = Some(self.duration(node)?);
        }
        if let Some(node) = get(service, "ulimits") {
            self.ulimits(process, node)?;
        }
        let policy = get(service, "deploy").and_then(|deploy| get(deploy, "restart_policy"));
        policy.map_or(Ok(()), |node| self.restart_policy(process, node))
    }

    fn ulimits(&mut self, process: &mut Process, node: &Node) -> Result<(), Error> {
        for (name, value) in self.named(node)? {
            let mut nodes = [&value; 2];
            if matches!(value.value, Value::Map(_)) {
                self.keys(&value, &LIMIT)?;
                nodes = [require(&value, "soft")?, require(&value, "hard")?];
            }
            let [soft, hard] = nodes.map(|node| self.parsed(node, "a whole number or -1", |text| text.parse().ok()));
            let limits = name.with([soft?.value, hard?.value]);
            // Computation takes no simulated time.
            if ["cpu", "rttime"].contains(&&*name.value) {
                self.warn_ignored(&name.at, &format!("the limit `{}`", name.value));
            } else {
                process.ulimits.insert(name.value, limits);
            }
        }
        Ok(())
    }

    fn restart_policy(&mut self, process: &mut Process, node: &Node) -> Result<(), Error> {
        let default = || RestartPolicy { condition: node.with("always"), ..RestartPolicy::default() };
        let policy = process.restart_policy.get_or_insert_with(default);
        for (key, value) in self.keys(node, &POLICY)? {
            match &*key.value {
                "condition" => policy.condition = self.parsed(value, "`none`, `on-failure` or `any`", condition)?,
                name @ ("delay" | "window") => {
                    self.duration(value)?;
                    self.warn_once(None, &key.at, &format!("`{name}` of `restart_policy` is ignored, as Compose does"));
                }
                _ => policy.max_attempts = self.count(value)?,
            }
        }
        Ok(())
    }
}

/// Compose also accepts the values of `restart` here.
fn condition(text: &str) -> Option<&'static str> {
    match text {
        "none" | "no" => Some("no"),
        "on-failure" => Some("on-failure"),
        "any" | "always" | "unless-stopped" => Some("always"),
        _ => None,
    }
}

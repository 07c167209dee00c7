//! The defaults that an image sets for its containers.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize};

/// The signals of Linux, from number 1.
const SIGNALS: &str = "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP \
                       TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS";
const SIGRTMIN: i32 = 34;
const SIGRTMAX: i32 = 64;

/// Docker writes `null` for empty values.
pub(super) fn nullable<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(input: D) -> Result<T, D::Error> {
    Option::deserialize(input).map(Option::unwrap_or_default)
}

/// The result of a Dockerfile's instructions. Empty values are unset.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "PascalCase")]
pub struct Config {
    /// `ENTRYPOINT`.
    #[serde(deserialize_with = "nullable")]
    pub entrypoint: Vec<String>,
    /// `CMD`.
    #[serde(deserialize_with = "nullable")]
    pub cmd: Vec<String>,
    /// `ENV`, as `NAME=VALUE`.
    #[serde(deserialize_with = "nullable")]
    pub env: Vec<String>,
    /// `USER`.
    #[serde(deserialize_with = "nullable")]
    pub user: String,
    /// `WORKDIR`.
    #[serde(deserialize_with = "nullable")]
    pub working_dir: String,
    /// When the image was built, in the format of RFC 3339.
    pub created: Option<String>,
    /// `HEALTHCHECK`.
    pub healthcheck: Option<Healthcheck>,
    #[serde(deserialize_with = "nullable")]
    volumes: BTreeMap<String, serde_json::Value>,
    stop_signal: Option<String>,
}

impl Config {
    /// Returns the paths of `VOLUME`, sorted.
    pub fn volumes(&self) -> impl Iterator<Item = &str> {
        self.volumes.keys().map(String::as_str)
    }

    /// Returns the number of `STOPSIGNAL`. As in Docker, an invalid signal counts as unset.
    pub fn stop_signal(&self) -> Option<i32> {
        let name = self.stop_signal.as_ref()?.to_ascii_uppercase();
        let name = name.strip_prefix("SIG").unwrap_or(&name);
        let real_time = |prefix: &str, base: i32| match name.strip_prefix(prefix)? {
            "" => Some(base),
            offset => base.checked_add(offset.parse().ok()?),
        };
        let named = SIGNALS.split(' ').zip(1..).find(|(known, _)| *known == name).map(|(_, number)| number);
        let number = named.or(real_time("RTMIN", SIGRTMIN)).or(real_time("RTMAX", SIGRTMAX)).or(name.parse().ok());
        number.filter(|number| (1..=SIGRTMAX).contains(number))
    }
}

/// An image's health check. Times are in nanoseconds, and 0 is unset.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "PascalCase")]
pub struct Healthcheck {
    /// `NONE`, `CMD` or `CMD-SHELL`, followed by the command.
    #[serde(deserialize_with = "nullable")]
    pub test: Vec<String>,
    /// The time between checks.
    pub interval: u64,
    /// The time after which a check fails.
    pub timeout: u64,
    /// The time after a start in which failures do not count.
    pub start_period: u64,
    /// The time between checks in the start period.
    pub start_interval: u64,
    /// The number of consecutive failures that mean unhealthy.
    pub retries: u64,
}

impl Healthcheck {
    /// Returns the program and its arguments, unless the check is disabled.
    pub fn command(&self) -> Option<Vec<String>> {
        let (form, words) = self.test.split_first().filter(|(_, words)| !words.is_empty())?;
        match form.as_str() {
            "CMD" => Some(words.to_vec()),
            "CMD-SHELL" => Some([&["/bin/sh".to_owned(), "-c".to_owned()], words].concat()),
            _ => None,
        }
    }
}

//! Reads each group's `process`, and `start-date`. The images decide their defaults.

use std::collections::BTreeMap;

use shaketable_guest::container::{ProcessOptions, RESOURCES};
use shaketable_guest::signal_number;
use shaketable_sim::base::time::Span;
use shaketable_sim::param::{Args, Entry, ParamError, Raw, Value, suggest};

use super::{Reader, text};
use crate::keys::START_DATE;
use crate::spec::service::Process;
use crate::spec::start_date::StartDate;
use crate::spec::text::printable;

/// Docker's default.
const STOP_GRACE_PERIOD: Span = Span::secs(10);

/// The supervisor needs descriptors to start a program. `open-files` has the same minimum.
const MIN_OPEN_FILES: u64 = 16;

/// Returns the number of a resource, and its soft and hard limit.
fn ulimit(Entry { key, value, .. }: &Entry) -> Result<(usize, [u64; 2]), ParamError> {
    let unknown = || value.error(format!("unknown limit `{}`", printable(key))).help(suggest(key, RESOURCES));
    let resource = RESOURCES.iter().position(|name| name == key).ok_or_else(unknown)?;
    let written = text(Some(value)).unwrap_or_default();
    let (soft, hard) = written.split_once(':').unwrap_or((written, written));
    match [soft, hard].map(|limit| if limit == "-1" { Ok(u64::MAX) } else { limit.parse() }) {
        [Ok(soft), Ok(hard)] if soft > hard => Err(value.error("the soft limit is above the hard limit")),
        [Ok(..MIN_OPEN_FILES), _] if key == "nofile" => {
            Err(value.error(format!("`nofile` must be at least {MIN_OPEN_FILES}")))
        }
        [Ok(soft), Ok(hard)] => Ok((resource, [soft, hard])),
        _ => Err(value.error("expected `SOFT[:HARD]`, each a whole number or -1")),
    }
}

impl Reader {
    /// The containers must have been read.
    pub(super) fn processes(&mut self, args: &Args, raw: &Raw) {
        let no_args = Args::default();
        for index in 0..self.program.groups.len() {
            let group = &self.program.groups[index];
            let place =
                raw.get("groups").and_then(|groups| groups.get(group.name)?.get("process")).filter(|_| index > 0);
            let table = place.map_or(&no_args, |_| args.table("groups").table(group.name).table("process"));
            let is_container = group.software.container.image.is_some();
            self.program.groups[index].software.process = self.process(is_container, table, place);
        }
    }

    fn process(&mut self, is_container: bool, args: &Args, raw: Option<&Raw>) -> Process {
        let place = |key| raw?.get(key);
        let is_off = |key| args.get(key).map_or(is_container, |value| *value == Value::Flag(false));
        let mut limits = BTreeMap::new();
        for entry in place("ulimits").map_or(&[][..], Raw::entries) {
            limits.extend(ulimit(entry).map_err(|error| self.errors.push(error)));
        }
        let stop_signal = text(place("stop-signal")).and_then(signal_number);
        if let Some(place) = place("stop-signal").filter(|_| stop_signal.is_none()) {
            self.errors
                .push(place.error("unknown signal").help("write a name such as `SIGINT`, or a number from 1 to 64"));
        }
        let stated_period = place("stop-grace-period").map(|_| args.span("stop-grace-period"));
        Process {
            options: ProcessOptions {
                is_init: is_off("init"),
                // Maelstrom nodes read their messages there.
                has_null_input: is_off("stdin-open") && self.program.maelstrom.is_none(),
                emulates_docker: is_container,
                starts_fresh: false,
                limits,
            },
            stop_signal,
            stop_grace_period: stated_period.or(is_container.then_some(STOP_GRACE_PERIOD)),
        }
    }

    /// Sets the date, and adds it to `args` for saved cases. A case's date is only a lower bound:
    /// the certificates of a rebuilt image would not be valid yet, which could hide its failure.
    pub(super) fn start_date(&mut self, args: &mut Args, raw: &Raw) {
        let Some(stated) = StartDate::of(args) else {
            let place = raw.get(START_DATE).unwrap_or(raw);
            return self.errors.push(place.error("expected a date from 2025-01-01 to 2099-12-31"));
        };
        // The date cannot be recorded if a list has its name.
        let follows_images = !matches!(args.get(START_DATE), Some(Value::Table(_)));
        let images = self.program.groups.iter().filter_map(|group| group.software.container.image.as_ref());
        let dates = images.filter_map(|image| StartDate::after(image.config.created.as_ref()?));
        self.program.start_date = dates.filter(|_| follows_images).fold(stated, StartDate::max);
        if self.program.start_date != stated {
            args.set(START_DATE, Value::Text(self.program.start_date.to_string()));
        }
    }
}

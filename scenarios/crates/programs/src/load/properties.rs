//! Reads `never` and `sometimes` in `[program.log]`, and the assertion catalog.

use regex_lite::Regex;
use shaketable_sim::check::CheckKind;
use shaketable_sim::param::{Args, Raw, RawKind, Value, suggest};
use shaketable_sim::result::properties::{PropertyKind, split_property};

use super::{Reader, entries, text};
use crate::keys::search::{RESEED, parse_reseed};
use crate::spec::program::Software;
use crate::spec::properties::{Catalog, LOG, LogProperty};

/// Returns the items of a list, or else the value itself.
pub(super) fn items(raw: Option<&Raw>) -> &[Raw] {
    match raw {
        Some(Raw { kind: RawKind::List(items), .. }) => items,
        Some(raw) => std::slice::from_ref(raw),
        None => &[],
    }
}

impl Reader {
    pub(super) fn scan_catalog(&mut self) {
        if self.program.supports_harness() {
            let groups = self.program.groups.iter().filter(|group| group.nodes > 0);
            self.program.catalog = Catalog::scan(groups.map(|group| &group.software.container));
        }
    }

    /// Reads the log properties of `[program]` or of a group.
    pub(super) fn log_properties(&mut self, software: &mut Software, args: &Args, raw: &Raw) {
        let (Some(Value::Table(log)), Some(raw)) = (args.get(LOG), raw.get(LOG)) else { return };
        let properties = &mut software.log_properties.0;
        for kind in [PropertyKind::Never, PropertyKind::Sometimes] {
            for (name, _, place) in entries(log, raw, kind.name()) {
                let conflicts = |known: &LogProperty| known.name == name && known.kind != kind;
                let is_taken = self.program.log_properties().chain(&*properties).any(conflicts);
                self.check_name(name, place, is_taken);
                properties.retain(|known| known.name != name);
                match Regex::new(text(Some(place)).unwrap_or_default()) {
                    Ok(pattern) => properties.push(LogProperty { name, kind, pattern }),
                    Err(error) => self.errors.push(place.error(format!("invalid regular expression: {error}"))),
                }
            }
        }
    }

    /// Reports each `log/NAME` in the scenario that has no pattern of a suitable kind.
    pub(super) fn log_references(&mut self, root: &Raw) {
        let at = |path: &[&str]| path.iter().try_fold(root, |raw, key| raw.get(key));
        for raw in items(at(&["check", "disable"])) {
            self.log_reference(text(Some(raw)), raw, None);
        }
        if let Some(raw) = at(&["expect", "verdict", "violation"]) {
            self.log_reference(text(Some(raw)), raw, Some(PropertyKind::Never));
        }
        for goal in at(&["expect", "reach"]).into_iter().flat_map(Raw::entries) {
            self.log_reference(Some(&goal.key), &goal.value, Some(PropertyKind::Sometimes));
        }
        for raw in items(at(&["fault"])).iter().flat_map(Raw::entries).filter_map(|fault| fault.value.get("after")) {
            self.log_reference(text(Some(raw)), raw, Some(PropertyKind::Sometimes));
        }
    }

    pub(super) fn check_reseeds(&mut self, program: &Raw) {
        for raw in items(super::setting(program, RESEED.name)) {
            if text(Some(raw)).and_then(parse_reseed).is_none() {
                let help = "write a time after 0 and a number, such as \"1.5s with 7\"";
                self.errors.push(raw.error("invalid reseed").help(help));
            }
        }
    }

    fn log_reference(&mut self, name: Option<&str>, place: &Raw, kind: Option<PropertyKind>) {
        let Some((CheckKind::Log, name)) = name.and_then(split_property) else { return };
        let suitable = self.program.log_properties().filter(|known| kind.is_none_or(|kind| kind == known.kind));
        let known: Vec<&str> = suitable.map(|known| known.name).collect();
        if !known.contains(&name) {
            let table = kind.map_or("never` or `sometimes", PropertyKind::name);
            let error = place.error(format!("`[program.log]` has no `{table}` pattern `{name}`"));
            self.errors.push(error.help(suggest(name, known.iter().copied())));
        }
    }
}

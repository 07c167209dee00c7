//! Merges the settings of a case with those of its present origin.
//!
//! This is a three-way merge. Its base is the origin at the time of the save, of which the case has
//! a [`Fingerprint`]. A value that differs from the base was chosen by a search, by shrinking or by
//! hand, and stays. Every other value is replaced by the present one.

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::param::{Entry, Raw, RawKind, Value};
use shaketable_sim::plan::bound::BOUNDS;

use crate::runtime::keys::PROGRAM;
use crate::scenario::case_record::read_digest;

/// The keys that state the faults, their timeline and the failure. They stay in the case, apart
/// from its [bounds](Settings::is_bound).
const QUESTION: [&[&str]; 11] = [
    &["seeds"],
    &["duration"],
    &["fault"],
    &["check"],
    &["expect"],
    &["recorded"],
    &["heal", "at"],
    WITHIN,
    &["clients", "script"],
    &["clients", "start"],
    &["clients", "until"],
];

const WITHIN: &[&str] = &["heal", "within"];

/// Returns whether a case keeps the value of this key, whatever its origin has.
pub(super) fn always_stays(key: &[&str]) -> bool {
    QUESTION.iter().any(|prefix| key.starts_with(prefix))
}

/// The keys of `[clients]` that suit any workload.
const CLIENT_SOFTWARE: [&str; 3] = ["command", "timeout", "give-up"];

const HASHES_PER_LINE: usize = 6;

/// A hash for each setting. Its upper half identifies the key, and its lower half the value.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct Fingerprint(pub(crate) Vec<u64>);

impl Fingerprint {
    pub(crate) fn read_line(line: &str) -> Option<Vec<u64>> {
        line.split(' ').map(read_digest).collect()
    }

    pub(crate) fn lines(&self) -> Vec<String> {
        let line = |hashes: &[u64]| Vec::from_iter(hashes.iter().map(|hash| format!("{hash:016x}"))).join(" ");
        self.0.chunks(HASHES_PER_LINE).map(line).collect()
    }

    /// Gives the keys that a `case` keeps their `present` values, so that they seem unchanged.
    /// `keeps` gets a key, and whether the origin has it.
    pub(super) fn without_changes(
        mut self,
        case: &Settings,
        present: &Settings,
        keeps: &dyn Fn(&[&str], bool) -> bool,
    ) -> Fingerprint {
        for own in &case.0 {
            let new = present.get(&own.key);
            if keeps(&Vec::from_iter(own.key.iter().map(String::as_str)), new.is_some()) {
                self.0.retain(|hash| hash >> 32 != own.hash >> 32);
                self.0.extend(new.map(|new| new.hash));
            }
        }
        self
    }

    /// Returns whether the key of `setting` had the same value as in `settings`, or none in both.
    fn agrees_with(&self, settings: &Settings, setting: &Setting) -> bool {
        match settings.get(&setting.key) {
            Some(stated) => self.0.contains(&stated.hash),
            None => self.0.iter().all(|hash| hash >> 32 != setting.hash >> 32),
        }
    }
}

#[derive(Clone)]
struct Setting {
    key: Vec<String>,
    value: Raw,
    hash: u64,
}

impl Setting {
    fn new(key: Vec<String>, value: Raw) -> Setting {
        let hash = digest_of(&key) << 32 | digest_of(&inline(&value)) >> 32;
        Setting { key, value, hash }
    }

    fn is_below(&self, prefix: &[&str]) -> bool {
        self.key.get(..prefix.len()).is_some_and(|start| start == prefix)
    }

    fn is_question(&self) -> bool {
        QUESTION.iter().any(|prefix| self.is_below(prefix))
    }

    fn is_discovered(&self) -> bool {
        self.is_below(&[PROGRAM, "discovery"]) && !self.is_below(&[PROGRAM, "discovery", "may-exit"])
    }

    /// Returns its hash without the name of the Compose project, which is that of the checkout.
    fn portable_hash(&self) -> u64 {
        match (&Vec::from_iter(self.key.iter().map(String::as_str))[..], &self.value.kind) {
            ([PROGRAM, "groups", group, "networks", name], _) => {
                digest_of(&[group, name.rsplit('_').next().unwrap_or(name), &inline(&self.value)].join(" "))
            }
            ([PROGRAM, "groups", _, "container-name"], RawKind::Text(name)) if name.ends_with("-{index}") => {
                digest_of(&self.key)
            }
            _ => self.hash,
        }
    }
}

/// The values of a file, in its order.
#[derive(Clone)]
pub(super) struct Settings(Vec<Setting>);

/// The result of a merge.
pub(super) struct Merged {
    pub(super) settings: Settings,
    /// The keys that have changed in the origin, and in the case too.
    pub(super) changed_in_both: Vec<String>,
    /// Those of them whose present value the case does not have.
    pub(super) overridden: Vec<String>,
}

impl Settings {
    pub(super) fn of(root: &Raw) -> Settings {
        let mut settings = Settings(Vec::new());
        settings.add(&[], root);
        settings
    }

    fn add(&mut self, table: &[String], raw: &Raw) {
        for Entry { key, value, .. } in raw.entries() {
            let key = [table, std::slice::from_ref(key)].concat();
            // Elsewhere, an inner table is one value, such as the distribution of a delay.
            let has_keys = key[0] == PROGRAM && !value.entries().is_empty();
            if has_keys || (table.is_empty() && matches!(value.kind, RawKind::Table(_))) {
                self.add(&key, value);
            } else {
                self.0.push(Setting::new(key, value.clone()));
            }
        }
    }

    fn get(&self, key: &[String]) -> Option<&Setting> {
        self.0.iter().find(|setting| setting.key == key)
    }

    fn hash_below(&self, prefix: &[&str]) -> Option<u64> {
        self.0.iter().find(|setting| setting.is_below(prefix)).map(|setting| setting.hash)
    }

    /// Returns whether a setting is a bound that the user has stated. With `extend-to`, that key is
    /// the recovery bound, and `within` only the rest of the run.
    fn is_bound(&self, setting: &Setting) -> bool {
        BOUNDS.iter().any(|(key, _)| setting.is_below(&["expect", *key]))
            || (setting.is_below(WITHIN) && self.hash_below(&["heal", "extend-to"]).is_none())
    }

    pub(super) fn fingerprint(&self) -> Fingerprint {
        let followed = self.0.iter().filter(|setting| !setting.is_question() || self.is_bound(setting));
        Fingerprint(followed.map(|setting| setting.hash).collect())
    }

    /// Returns a base for a case that has none. Searches only add keys to `[program]`, so the case
    /// gives up those that describe its software, and keeps all other differences.
    pub(super) fn assumed_base(&self, present: &Settings) -> Fingerprint {
        let is_software = |setting: &&Setting| {
            let is_whole =
                ["groups", "env", "discovery", "directory"].iter().any(|key| setting.is_below(&[PROGRAM, key]));
            is_whole || (setting.is_below(&[PROGRAM]) && present.get(&setting.key).is_some())
        };
        let others = present.0.iter().filter(|setting| !setting.is_below(&[PROGRAM]));
        Settings(self.0.iter().filter(is_software).chain(others).cloned().collect()).fingerprint()
    }

    /// Completes an origin that has not run its discovery with the results that a case has.
    pub(super) fn with_discovery_of(mut self, case: &Settings) -> Settings {
        let missing = case.0.iter().filter(|setting| setting.is_discovered() && self.get(&setting.key).is_none());
        self.0.extend(Vec::from_iter(missing.cloned()));
        self
    }

    /// Sets or removes a key of `[recorded]`.
    pub(super) fn set_recorded(&mut self, name: &str, text: Option<&str>) {
        self.0.retain(|setting| !setting.is_below(&["recorded", name]));
        let value = text.map(|text| Raw { at: 0..0, kind: RawKind::Text(text.to_owned()) });
        self.0.extend(value.map(|value| Setting::new(vec!["recorded".to_owned(), name.to_owned()], value)));
    }

    /// Merges the changes from `base` to `present` into this case.
    pub(super) fn merge(&self, base: &Fingerprint, present: &Settings) -> Merged {
        let [workload, present_workload] = [self, present].map(|side| side.hash_below(&["clients", "workload"]));
        let has_script = [self, present].iter().any(|side| side.hash_below(&["clients", "script"]).is_some());
        let both_heal = [self, present].iter().all(|side| side.hash_below(&["heal"]).is_some());
        let may_follow = |setting: &Setting| match &setting.key[..] {
            // A bound holds only for the faults that it was written for, so a case gains none.
            _ if setting.is_below(WITHIN) && !both_heal => false,
            _ if setting.is_question() => present.is_bound(setting) && self.get(&setting.key).is_some(),
            [table, _] if table == "heal" => both_heal,
            [table, key] if table == "clients" && (has_script || workload != present_workload) => {
                CLIENT_SOFTWARE.contains(&key.as_str())
            }
            _ => true,
        };
        let (mut settings, mut changed_in_both, mut overridden) = (Vec::new(), Vec::new(), Vec::new());
        // The order of the origin's groups numbers the nodes.
        for setting in present.0.iter().chain(self.0.iter().filter(|own| present.get(&own.key).is_none())) {
            let [own, new] = [self, present].map(|side| side.get(&setting.key));
            // A stated `within` also replaces the default bound.
            let replaced = self.0.iter().find(|own| setting.is_below(WITHIN) && own.is_below(&["heal", "extend-to"]));
            let follows = may_follow(setting) && base.agrees_with(self, replaced.unwrap_or(setting));
            settings.extend(if follows { new } else { own }.cloned());
            if !follows && may_follow(setting) && !base.agrees_with(present, setting) {
                changed_in_both.push(setting.key.join("."));
                overridden.extend((own.map(|own| own.hash) != new.map(|new| new.hash)).then(|| setting.key.join(".")));
            }
        }
        Merged { settings: Settings(settings), changed_in_both, overridden }
    }

    /// Returns the bounds in `[expect]` that the origin states and this case lacks.
    pub(super) fn missing_bounds(&self, present: &Settings) -> Vec<&'static str> {
        let has = |side: &Settings, path: [&str; 2]| side.hash_below(&path).is_some();
        let keys = BOUNDS.iter().map(|(key, _)| ["expect", *key]);
        keys.filter(|path| has(present, *path) && !has(self, *path)).map(|[_, name]| name).collect()
    }

    /// Returns the keys whose values differ, apart from the name of the checkout.
    pub(super) fn differences(&self, other: &Settings) -> Vec<String> {
        let mut keys = Vec::new();
        for (one, other) in [(self, other), (other, self)] {
            let hashes = Vec::from_iter(other.0.iter().map(Setting::portable_hash));
            for setting in one.0.iter().filter(|setting| !hashes.contains(&setting.portable_hash())) {
                keys.extend(Some(setting.key.join(".")).filter(|key| !keys.contains(key)));
            }
        }
        keys
    }

    /// Writes them in the layout of a saved case.
    pub(super) fn render(&self) -> String {
        let mut root = Raw { at: 0..0, kind: RawKind::Table(Vec::new()) };
        self.0.iter().for_each(|setting| insert(&mut root, &setting.key, &setting.value));
        let (mut top, mut tables) = (String::new(), String::new());
        // A refresh replaces these two tables at the end of the file.
        let mut entries = Vec::from_iter(root.entries());
        entries.compact_sort_by_key(|entry| ["expect", "recorded"].iter().position(|name| entry.key == *name));
        for entry @ Entry { key, value, .. } in entries {
            let body = |table: &Raw| String::from_iter(table.entries().iter().map(line));
            match &value.kind {
                RawKind::Table(_) => tables += &format!("\n[{}]\n{}", quoted_key(key), body(value)),
                RawKind::List(items) => tables.extend(items.iter().map(|item| format!("\n[[{key}]]\n{}", body(item)))),
                _ => top += &line(entry),
            }
        }
        top + &tables
    }
}

fn insert(table: &mut Raw, key: &[String], value: &Raw) {
    let Some((first, rest)) = key.split_first() else { return value.clone_into(table) };
    let RawKind::Table(entries) = &mut table.kind else { return };
    let index = entries.iter().position(|entry| entry.key == *first).unwrap_or(entries.len());
    if index == entries.len() {
        entries.push(Entry { key: first.clone(), at: 0..0, value: Raw { at: 0..0, kind: RawKind::Table(Vec::new()) } });
    }
    insert(&mut entries[index].value, rest, value);
}

fn quoted_key(key: &str) -> String {
    let is_bare = !key.is_empty() && key.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_".contains(letter));
    if is_bare { key.to_owned() } else { Value::Text(key.to_owned()).to_string() }
}

fn line(Entry { key, value, .. }: &Entry) -> String {
    match &value.kind {
        RawKind::List(items) if key == "script" => {
            format!("{key} = [\n{}]\n", String::from_iter(items.iter().map(|item| format!("    {},\n", inline(item)))))
        }
        _ => format!("{} = {}\n", quoted_key(key), inline(value)),
    }
}

fn inline(raw: &Raw) -> String {
    let entry = |entry: &Entry| format!("{} = {}", quoted_key(&entry.key), inline(&entry.value));
    match &raw.kind {
        RawKind::Flag(flag) => flag.to_string(),
        RawKind::Int(number) => number.to_string(),
        RawKind::Float(text) => text.clone(),
        RawKind::Text(text) => Value::Text(text.clone()).to_string(),
        RawKind::List(items) => format!("[{}]", Vec::from_iter(items.iter().map(inline)).join(", ")),
        RawKind::Table(entries) => format!("{{ {} }}", Vec::from_iter(entries.iter().map(entry)).join(", ")),
        // No key takes such a value, so the loader reports it.
        RawKind::Other(_) => "nan".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::load::raw;

    fn settings(text: &str) -> Settings {
        Settings::of(&raw::read(text).expect("TOML"))
    }

    /// Checks the result as it is written, and returns the overridden keys.
    #[track_caller]
    fn assert_merge([base, case, present]: [&str; 3], expected: &str) -> Vec<String> {
        let merged = settings(case).merge(&settings(base).fingerprint(), &settings(present));
        let text = merged.settings.render();
        assert!(settings(&text).differences(&settings(expected)).is_empty(), "{base} | {case} | {present}: {text}");
        merged.overridden
    }

    #[test]
    fn a_value_follows_the_origin_unless_the_case_has_changed_it() {
        let variables = ["", "program.env.'a.b' = '1'", "program.env.'a.b' = '\"'", "program.env.'a.b' = ['1']"];
        let delays = ["", "disk.sync = '1ms'", "disk.sync.uniform = ['1ms', '2ms']", "disk.sync.mean = '1ms'"];
        for (values, index) in [variables, delays].iter().flat_map(|values| (0..64).map(move |index| (values, index))) {
            let sides @ [base, case, present] = [index % 4, index / 4 % 4, index / 16].map(|index| values[index]);
            let overridden = assert_merge(sides, if case == base { present } else { case });
            assert_eq!(!overridden.is_empty(), base != case && case != present && present != base);
        }
    }

    #[test]
    fn the_timeline_the_checks_and_a_script_stay() {
        let base = "duration = '9s'\ncheck.invariants = 'all'\nclients.count = 3\nclients.timeout = '1s'\n";
        let case = format!("{base}clients.script = ['c3 read']\n[[fault]]\ncrash.at = '8s'");
        let present = "duration = '2s'\ncheck.invariants = 'none'\nclients = { count = 1, timeout = '5s' }\nheal.extend-to = '3s'";
        assert_merge([base, &case, present], &case.replace("1s", "5s"));
    }

    #[test]
    fn the_name_of_the_checkout_is_no_difference() {
        let text = "[program.groups.api]\nnetworks.shop_default = []\ncontainer-name = 'shop-api-{index}'";
        assert!(settings(text).differences(&settings(&text.replace("shop", "pull_7"))).is_empty());
        assert_eq!(settings(text).differences(&settings(&text.replace("default", "back"))).len(), 2);
    }
}

//! Lets the tests take the place of a service that only runs tests, as `docker compose run` does.

use shaketable_core::scenario::load::set_default;
use shaketable_sim::param::{Raw, RawKind};

use super::groups::take;
use super::secrets::child;
use crate::keys::REPLACE_SERVICE;

/// Returns whether any text within a value satisfies a condition.
fn has_text(value: &Raw, is_wanted: &dyn Fn(&str) -> bool) -> bool {
    match &value.kind {
        RawKind::Text(text) => is_wanted(text),
        RawKind::List(items) => items.iter().any(|item| has_text(item, is_wanted)),
        _ => value.entries().iter().any(|entry| has_text(&entry.value, is_wanted)),
    }
}

/// Returns whether a text has a name as the host of a URL, or before a port.
fn has_host(text: &str, name: &str) -> bool {
    let is_in_name = |letter: char| letter.is_alphanumeric() || "-_.".contains(letter);
    text.match_indices(name).any(|(at, _)| {
        let (before, after) = (&text[..at], &text[at + name.len()..]);
        let has_port = after.strip_prefix(':').is_some_and(|rest| rest.starts_with(|it: char| it.is_ascii_digit()));
        // A URL may begin with a user of the same name.
        let is_in_url = (before.ends_with("://") || before.ends_with('@')) && !after.contains('@');
        (has_port || is_in_url) && !before.ends_with(is_in_name) && !after.starts_with(is_in_name)
    })
}

/// Returns whether the application shows that a service is meant to keep running.
fn is_server(name: &str, groups: &Raw, test: &Raw) -> Option<bool> {
    let own = groups.get(name)?;
    let has =
        |table: &Raw, key, is_wanted: &dyn Fn(&str) -> bool| table.get(key).is_some_and(|it| has_text(it, is_wanted));
    let needs_it = |table: &Raw| {
        table.get("depends-on").is_some_and(|all| all.get(name).is_some())
            || has(table, "network-mode", &|mode| mode.strip_prefix("service:") == Some(name))
            || table.get("env").is_some_and(|all| {
                all.entries().iter().any(|it| it.key.contains("HOST") && has_text(&it.value, &|host| host == name))
            })
            || has(table, "links", &|link| link.split(':').next() == Some(name))
            || ["env", "command", "suite"].into_iter().any(|key| has(table, key, &|text| has_host(text, name)))
    };
    Some(
        groups.entries().len() == 1
            || own.get("publish").is_some()
            || has(own, "healthcheck", &|setting| !setting.is_empty())
            || has(own, "restart", &|policy| policy == "always")
            || groups.entries().iter().map(|group| &group.value).chain([test]).any(needs_it),
    )
}

/// Applies [`REPLACE_SERVICE`]. Returns a note if the service does not start. `reveal`
/// substitutes the variables, which may name it.
pub(super) fn replace(program: &mut Raw, reveal: &dyn Fn(&mut Raw)) -> Option<String> {
    let test = child(program, "test")?;
    // The loader reports any other use of the key.
    let (RawKind::Text(name), RawKind::Flag(is_wanted)) =
        (test.get("service")?.kind.clone(), test.get(REPLACE_SERVICE)?.kind.clone())
    else {
        return None;
    };
    let at = take(test, REPLACE_SERVICE)?.at;
    let mut revealed = program.clone();
    reveal(&mut revealed);
    if !is_wanted || is_server(&name, revealed.get("groups")?, revealed.get("test")?)? {
        return None;
    }
    let group = child(child(program, "groups")?, &name)?;
    take(group, "nodes");
    set_default(group, "nodes", Raw { at, kind: RawKind::Int(0) });
    Some(format!("note: the tests replace the command of `{name}`; if they need it, use `test --start-service`\n"))
}

#[cfg(test)]
mod tests {
    use shaketable_core::scenario::load::raw;

    use super::*;

    #[test]
    fn only_a_service_that_nothing_needs_is_replaced() {
        for (setting, is_replaced) in [
            ("app.depends-on.db = 'started'", true),
            ("app.env.URL = 'postgres://app:app@db:5432/app'", true),
            ("app.env.URL = 'http://my-app:80'", true),
            ("app.healthcheck.command = ''", true),
            ("app.env.URL = 'http://app/orders'", false),
            ("db.env.PEER = 'app:80'", false),
            ("db.env.API_HOST = 'app'", false),
            ("db.env.POSTGRES_USER = 'app'", true),
            ("app.publish = ['80']", false),
            ("app.healthcheck.command = 'true'", false),
            ("app.restart = 'always'", false),
            ("db.depends-on.app = 'completed'", false),
            ("db.links = ['app:web']", false),
            ("db.network-mode = 'service:app'", false),
        ] {
            let test = "test = { service = 'app', replace-service = true }";
            let text = format!("{test}\n[groups]\napp.image = 'app:1'\ndb.image = 'db'\n{setting}");
            assert_eq!(replace(&mut raw::read(&text).expect("TOML"), &|_| {}).is_some(), is_replaced, "{setting}");
        }
    }
}

//! Resolves `USER[:GROUP]` as Docker does.

use super::Error;

/// The identity of a container's processes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct User {
    /// The user id.
    pub uid: u32,
    /// The primary group id.
    pub gid: u32,
    /// The supplementary group ids, sorted. They include the primary one.
    pub groups: Vec<u32>,
    /// The home directory.
    pub home: String,
}

/// The users and groups of a container.
#[derive(Debug)]
pub struct Accounts {
    /// The content of `/etc/passwd`.
    pub passwd: String,
    /// The content of `/etc/group`.
    pub group: String,
}

struct Record<'a> {
    name: &'a str,
    id: u32,
    /// The fields after the id.
    rest: Vec<&'a str>,
}

fn parse_id(text: &str) -> Option<u32> {
    text.parse().ok().filter(|id| *id != u32::MAX)
}

fn records(file: &str) -> impl Iterator<Item = Record<'_>> {
    file.lines().filter(|line| !line.starts_with('#')).filter_map(|line| {
        let mut fields = line.trim().split(':');
        Some(Record { name: fields.next()?, id: parse_id(fields.nth(1)?)?, rest: fields.collect() })
    })
}

/// Returns the id for a name or a number, and its record. Numbers and `root` need no record.
fn find<'a>(file: &'a str, wanted: &str) -> Option<(u32, Option<Record<'a>>)> {
    let number = parse_id(wanted);
    let record = records(file).find(|record| number.map_or(record.name == wanted, |id| record.id == id));
    Some((record.as_ref().map(|record| record.id).or(number).or((wanted == "root").then_some(0))?, record))
}

impl Accounts {
    /// Resolves `USER[:GROUP]`, each a name or an id. An empty user is root.
    ///
    /// # Errors
    /// If a name is unknown.
    pub fn user(&self, text: &str) -> Result<User, Error> {
        let (user, group) = text.split_once(':').unwrap_or((text, ""));
        let unknown = |kind, name, file| {
            Error::new(format!("the {kind} `{name}` is not in the machine's {file}")).help("write a numeric id")
        };
        let (uid, account) = find(&self.passwd, if user.is_empty() { "0" } else { user })
            .ok_or_else(|| unknown("user", user, "/etc/passwd"))?;
        let field = |index: usize| account.as_ref()?.rest.get(index).copied().filter(|field| !field.is_empty());
        let gid = match group {
            "" => field(0).and_then(parse_id).unwrap_or(0),
            _ => find(&self.group, group).ok_or_else(|| unknown("group", group, "/etc/group"))?.0,
        };
        // An explicit group replaces the user's memberships.
        let name = account.as_ref().filter(|_| group.is_empty()).map(|account| account.name);
        let memberships = records(&self.group)
            .filter(|group| group.rest.first().is_some_and(|all| all.split(',').any(|member| Some(member) == name)));
        let mut groups: Vec<u32> = memberships.map(|group| group.id).chain([gid]).collect();
        groups.sort_unstable();
        groups.dedup();
        Ok(User { uid, gid, groups, home: field(2).unwrap_or("/").to_owned() })
    }
}

//! How scripts and transcripts write the file system.
//!
//! - A version is `k1/2@7`: the seventh of the first directory, and of its second chunk.
//! - A node with names is shown with its role, what it has applied, and the directories; a chunk
//!   server with what it has.

use shaketable_all_protocols::files::bugs::planted;
use shaketable_all_protocols::files::names::{Directory, Names, Versions};
use shaketable_all_protocols::files::types::{self, Chunk, Stamp, Version};
use shaketable_all_protocols::files::{Config, FileSystem, Part, config};
use shaketable_all_protocols::host::Msg;
use shaketable_all_protocols::host::journal::Record;
use shaketable_sim::base::id::Key;
use shaketable_sim::node::Node;
use shaketable_sim::param::{Args, ParamError};

use crate::dialogues::raft;
use crate::dialogues::spoken::{Setup, Spoken};

impl Spoken for FileSystem {
    const LINEARIZABLE: bool = true;

    fn config(args: &Args, _: usize) -> Result<Config, Vec<(&'static str, ParamError)>> {
        config(args)
    }

    fn planted(config: Config, bug: &str) -> Option<Setup<Self>> {
        Some(Setup::planted(config, planted(bug)?, Config::with_rules))
    }

    fn state(&self) -> String {
        let Some(names) = self.groups().first() else {
            let Part::Server(server) = self.layer() else { unreachable!("it has no names") };
            return format!(
                "server [{}]",
                server.copies().map(|(one, what)| format!("{one} {what}")).collect::<Vec<_>>().join(", ")
            );
        };
        let seen = names.observe();
        let directories: Vec<String> = names.service().objects().filter_map(directory).collect();
        format!("{}, applied {} [{}]", seen.role.name(), seen.applied, directories.join("; "))
    }

    fn message(msg: &Self::Msg) -> String {
        match msg {
            Msg::Group(_, msg) => raft::message::<Names>(msg),
            Msg::Layer(msg) => message(msg),
            Msg::Call { op, .. } => op.to_string(),
            Msg::Return { ret, .. } => ret.to_string(),
            Msg::Refuse { hint, .. } => hint.map_or(String::new(), |hint| format!("try {hint}")),
        }
    }

    fn record(record: &Self::Record) -> String {
        match record {
            Record::Group(_, record) => raft::written::<Names>(record),
            Record::Layer(types::Record::Stored(version, content)) => format!("{version} {content}"),
            Record::Layer(types::Record::Removed(version)) => format!("no {version}"),
            other => format!("{other:?}"),
        }
    }
}

/// Writes a directory, unless there was never anything in it.
fn directory((key, directory): (Key, &Directory)) -> Option<String> {
    let files = directory.files.iter().map(|(name, versions)| format!("f{name} {}", Versions(versions)));
    let grants = directory.grants.iter().map(|(name, grant)| format!("{} writes f{name}", grant.id));
    let parts: Vec<String> = files.chain(grants).collect();
    (*directory != Directory::default()).then(|| format!("{key}: {}", parts.join(", ")))
}

fn message(msg: &types::Msg) -> String {
    let chunk = |(chunk, stamps): &(Chunk, Vec<Stamp>)| {
        let versions: Vec<Version> = stamps.iter().map(|stamp| Version { chunk: *chunk, stamp: *stamp }).collect();
        if versions.is_empty() {
            format!("nothing of {}/{}", chunk.directory, chunk.number)
        } else {
            Versions(&versions).to_string()
        }
    };
    match msg {
        types::Msg::Store { version, content } => format!("{version} {content}"),
        types::Msg::Stored(version) | types::Msg::Fetch(version) => version.to_string(),
        types::Msg::Fetched { version, content } => {
            format!("{version} {}", content.map_or("is not here".to_owned(), |content| content.to_string()))
        }
        types::Msg::Report { turn, chunks } => {
            let chunks: Vec<String> = chunks.iter().map(chunk).collect();
            format!("{} in term {}: {}", turn.number, turn.term, chunks.join(", "))
        }
        types::Msg::Noted { turn, whole } => {
            format!("next is {} in term {}{}", turn.number, turn.term, if *whole { ", with everything" } else { "" })
        }
        types::Msg::Copy { version, to } => format!("{version} to {to}"),
        types::Msg::Remove(versions) | types::Msg::Evict(versions) => Versions(versions).to_string(),
    }
}

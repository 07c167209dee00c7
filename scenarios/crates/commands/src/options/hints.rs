//! Tips for options that belong to another command. A similar spelling would mislead there.

use clap::builder::StyledStr;
use clap::error::{ContextKind, ContextValue, Error, ErrorKind};
use std::ffi::OsString;

/// A command, an option that it lacks, and the tip. An empty name stands for any command.
const TIPS: [(&str, &str, &str); 19] = [
    ("trace", "--json", "use `--as json`"),
    ("trace", "--format", "use `--as`"),
    ("metrics", "--json", "use `--as json`"),
    ("metrics", "--format", "use `--as`"),
    ("", "--json", "use `--format json`"),
    ("", "--protocol", "the scenario names the protocol: override it with `--set protocol=NAME`"),
    ("compare", "compare", "`run` compares several files, or the values of `--set KEY=A,B`"),
    ("ci", "--seeds", "`ci` runs each scenario's own seeds: override them with `--set seeds=0..N`"),
    ("replay", "--html", "use `--page FILE`"),
    ("replay", "--until", "to see the events up to a time, use `trace FILE --seed N --to TIME`"),
    ("run", "--html", "use `--report FILE.html`"),
    ("run", "--trace", "a trace is of one seed: use `replay FILE --seed N --trace FILE`"),
    ("run", "--history", "a history is of one seed: use `replay FILE --seed N --history FILE`"),
    ("run", "--page", "a page is of one seed: use `replay FILE --seed N --page FILE`"),
    ("run", "--runs", "to run N seeds, use `--seeds 0..N`"),
    ("hunt", "--seed", FIRST_SEED),
    ("hunt", "--seeds", FIRST_SEED),
    ("test", "--seed", FIRST_SEED),
    ("test", "--seeds", FIRST_SEED),
];

/// The commands and the option with which users of a smaller build would begin.
const OF_FULL_BUILD: [&str; 3] = ["test", "inspect", "--bin"];

const FIRST_SEED: &str = "to choose the first seed, use `--from SEED`; `--runs N` limits their number";

/// Replaces the suggestions of an error in these arguments, if a better one is known.
/// `full_build` starts the build that has all commands, if this one is meant to lack some.
pub(crate) fn improve(mut error: Error, words: &[OsString], full_build: Option<&str>) -> Error {
    let is_unknown = |option: &str| {
        let given = error.get(ContextKind::InvalidArg).or(error.get(ContextKind::InvalidSubcommand));
        matches!(error.kind(), ErrorKind::UnknownArgument | ErrorKind::InvalidSubcommand)
            && matches!(given, Some(ContextValue::String(given)) if given == option)
    };
    let command = words.iter().skip(1).find(|word| !word.to_string_lossy().starts_with('-'));
    let own_tip = TIPS
        .iter()
        .find(|(name, option, _)| command.is_some_and(|it| name.is_empty() || it == name) && is_unknown(option));
    let lacked = full_build.filter(|_| OF_FULL_BUILD.into_iter().any(is_unknown));
    let lacked = lacked.map(|command| format!("this needs the full build, which starts with `{command}`"));
    if let Some(tip) = lacked.or(own_tip.map(|(.., tip)| (*tip).to_owned())) {
        error.remove(ContextKind::SuggestedArg);
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::Usage);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![StyledStr::from(tip)]));
    }
    error
}

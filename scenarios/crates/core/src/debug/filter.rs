//! Selects the log records that traces show.

use std::env;
use std::path::Path;
use std::sync::LazyLock;

use log::{Level, LevelFilter};

use crate::output::terminal::tell;

const VARIABLE: &str = "SHAKETABLE_LOG";

/// The filter of this process.
pub(super) static FILTER: LazyLock<Filter> = LazyLock::new(|| {
    Filter::parse(&env::var(VARIABLE).unwrap_or_default()).unwrap_or_else(|why| {
        tell(&format!("warning: {VARIABLE} is ignored: {why}\n"));
        Filter::default()
    })
});

/// Levels by target, written as `warn,mystore::log=trace`. The longest matching target applies.
#[derive(Default)]
pub(super) struct Filter(Vec<(String, LevelFilter)>);

impl Filter {
    fn parse(text: &str) -> Result<Filter, String> {
        let directive = |text: &str| {
            let (target, level) = text.split_once('=').unwrap_or(("", text));
            let wrong = |_| format!("`{level}` is not one of off, error, warn, info, debug and trace");
            Ok((target.trim().to_owned(), level.trim().parse().map_err(wrong)?))
        };
        text.split(',').filter(|text| !text.trim().is_empty()).map(directive).collect::<Result<_, _>>().map(Filter)
    }

    /// Returns the most verbose level that any target has.
    pub(super) fn max(&self) -> LevelFilter {
        let default = self.0.iter().all(|(target, _)| !target.is_empty()).then_some(LevelFilter::Debug);
        self.0.iter().map(|(_, level)| *level).chain(default).max().unwrap_or(LevelFilter::Off)
    }

    /// Returns whether a record from this source file is shown. Without a directive, the user's
    /// workspace logs at `debug` and its dependencies at `info`: Cargo compiles only the former
    /// with relative paths.
    pub(super) fn shows(&self, level: Level, target: &str, file: Option<&str>) -> bool {
        let within =
            |prefix: &str| target.strip_prefix(prefix).is_some_and(|rest| rest.is_empty() || rest.starts_with("::"));
        let matching = self.0.iter().filter(|(prefix, _)| prefix.is_empty() || within(prefix));
        match matching.max_by_key(|(prefix, _)| prefix.len()) {
            Some((_, most)) => level <= *most,
            None if file.is_some_and(|file| Path::new(file).has_root()) => level <= Level::Info,
            None => level <= Level::Debug,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dependencies_are_quieter_by_default() {
        let filter = Filter::default();
        assert!(filter.shows(Level::Debug, "store", Some("src/lib.rs")));
        assert!(!filter.shows(Level::Trace, "store", Some("src/lib.rs")));
        assert!(filter.shows(Level::Info, "raft", Some("/registry/raft/src/lib.rs")));
        assert!(!filter.shows(Level::Debug, "raft", Some("/registry/raft/src/lib.rs")));
    }

    #[test]
    fn the_longest_target_applies() {
        let filter = Filter::parse("raft::log=trace, warn,raft=off").unwrap();
        assert!(filter.shows(Level::Trace, "raft::log::io", None));
        assert!(!filter.shows(Level::Error, "raft::vote", None));
        assert!(filter.shows(Level::Warn, "rafts", None) && !filter.shows(Level::Info, "rafts", None));
        assert_eq!((filter.max(), Filter::parse("off").unwrap().max()), (LevelFilter::Trace, LevelFilter::Off));
        assert!(Filter::parse("raft=loud").is_err_and(|why| why.contains("`loud`")));
    }
}

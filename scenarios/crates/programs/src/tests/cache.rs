//! Tests of the runner's cache with real programs, whose inputs are files.

use shaketable_core::execution::run_once::Subject;
use shaketable_core::runtime::cause::Cause;
use shaketable_core::scenario::files::read;
use shaketable_core::scenario::tables::Tables;
use shaketable_sim::base::rng::Seed;

use super::tables;
use crate::testing::fakes::Folder;

#[test]
fn an_edited_or_new_file_is_never_answered_from_the_cache() {
    let folder = Folder::new("runner-inputs");
    let script = |word: &str| folder.write("node.sh", &format!("echo panic: {word} $(cat extra); exit 1"));
    let text = "protocol = 'program'\nnodes = 1\nduration = '1s'\n[program]\ncommand = 'sh node.sh'";
    let path = folder.write("s.toml", text);
    let cause = || {
        let scenario = read(&path, &tables(), false).expect("a valid scenario");
        let run = Subject::own(&scenario).execute(Seed(0));
        Cause::of(&run.diagnosis).expect("a cause").to_string()
    };
    script("old");
    // Only the check of the host can refuse a scenario that is valid without being run.
    read(&path, &Tables { needs_discovery: false, ..tables() }, false).expect("a valid scenario");
    if let Err(refusal) = read(&path, &tables(), false)
        && std::env::var_os("CI").is_none_or(|value| value.is_empty())
    {
        let reason = refusal.lines().next().unwrap_or_default().trim_start_matches("error: ");
        return crate::not_tested::not_tested(&format!("the cache of programs: {reason}"));
    }
    assert_eq!(cause(), "panic: old");
    script("new");
    assert_eq!(cause(), "panic: new");
    folder.write("extra", "file");
    assert_eq!(cause(), "panic: new file");
}

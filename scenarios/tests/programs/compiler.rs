//! Compiles each C program once for all tests.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::common::ROOT;

/// These warnings are errors only with `SHAKETABLE_TEST_WERROR`, because newer compilers add more.
pub(crate) const STRICT: &[&str] = &["-Wall", "-Wextra"];

/// Writes the binary of `source` to `target`. A relative `source` starts at the project's root.
///
/// The binary comes from a cache, so `source` may include only system headers and those beside it.
pub(crate) fn compile(source: impl AsRef<Path>, flags: &[&str], target: &Path) {
    let source = Path::new(ROOT).join(source);
    let is_fatal = flags.starts_with(STRICT) && std::env::var_os("SHAKETABLE_TEST_WERROR").is_some();
    let flags = &[flags, is_fatal.then_some("-Werror").as_slice()].concat();
    let cache = Path::new(env!("CARGO_TARGET_TMPDIR")).join("compiled");
    fs::create_dir_all(&cache).expect("a folder");
    let binary = cache.join(key(&source, flags));
    // Tests can be separate processes.
    let lock = File::create(binary.with_extension("lock")).expect("a file");
    lock.lock().expect("a lock");
    if !binary.exists() {
        // An interrupted build must not leave a part of a binary in the cache.
        let partial = binary.with_extension("partial");
        let status = Command::new("cc").arg(&source).args(flags).arg("-o").arg(&partial).status();
        assert!(status.expect("the compiler that Rust links with").success());
        fs::rename(partial, &binary).expect("a binary");
    }
    drop(lock);
    // With `fs::copy`, a child of another thread could inherit our descriptor, and cause ETXTBSY.
    let status = Command::new("cp").arg("--remove-destination").arg(binary).arg(target).status();
    assert!(status.expect("cp").success());
}

fn key(source: &Path, flags: &[&str]) -> String {
    let siblings = fs::read_dir(source.parent().expect("a folder")).expect("a folder").flatten();
    let mut headers: Vec<PathBuf> = siblings.map(|entry| entry.path()).collect();
    headers.retain(|path| path.extension().is_some_and(|end| end == "h"));
    headers.sort();
    let mut hasher = DefaultHasher::new();
    flags.hash(&mut hasher);
    for path in headers.iter().map(PathBuf::as_path).chain([source]) {
        (path.file_name(), fs::read(path).expect("a source file")).hash(&mut hasher);
    }
    format!("{:016x}", hasher.finish())
}

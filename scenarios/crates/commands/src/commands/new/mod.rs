//! `shaketable new`: creates a crate with a protocol, or a folder with scenarios for programs.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::json;
use shaketable_core::output::destination::create_folder;
use shaketable_core::output::terminal::{print, tell};
use shaketable_text::{Exit, command};

use crate::options::Format;

#[derive(Args, Debug)]
pub struct New {
    /// Create this directory, such as `mystore`; the crate and the protocol get its name
    #[arg(value_name = "NAME")]
    pub(crate) path: PathBuf,

    /// Take the dependency on Shaketable from this directory or Git URL [default: the source that
    /// this program was built from]
    #[arg(long, value_name = "DIR|URL")]
    pub(crate) source: Option<String>,

    /// Generate scenarios for an unmodified program instead of a crate
    #[arg(long, conflicts_with = "source")]
    pub(crate) program: bool,

    /// Choose the output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,
}

mod source;

use source::Source;

/// Files of the crate. `NAME` stands for its name, and `SOURCE` for the dependency on Shaketable.
const FILES: [(&str, &str); 15] = [
    ("Cargo.toml", include_str!("manifest.txt")),
    ("README.md", include_str!("readme.txt")),
    (".gitignore", "target/\nshaketable-out/\n/server/data/\n"),
    ("src/lib.rs", include_str!("lib.txt")),
    ("src/node.rs", include_str!("node.txt")),
    ("cli/Cargo.toml", include_str!("cli/manifest.txt")),
    ("cli/main.rs", include_str!("cli/main.txt")),
    ("tests/scenarios.rs", include_str!("tests.txt")),
    ("scenarios/crashes.toml", include_str!("crashes.txt")),
    ("scenarios/generated.toml", include_str!("generated.txt")),
    ("scenarios/hasty.toml", include_str!("hasty.txt")),
    ("server/Cargo.toml", include_str!("server/manifest.txt")),
    ("server/src/server.rs", include_str!("server/server.txt")),
    ("server/src/client.rs", include_str!("server/client.txt")),
    ("server/power-loss.toml", include_str!("server/power-loss.txt")),
];

/// Files of `new --program`.
const PROGRAM_FILES: [(&str, &str); 6] = [
    (".gitignore", "/shaketable-out\n"),
    ("server.py", include_str!("program/server.py")),
    ("faults.toml", include_str!("program/faults.txt")),
    ("stale-cache.toml", include_str!("program/stale-cache.txt")),
    ("client.py", include_str!("program/client.py")),
    ("client.toml", include_str!("program/client.txt")),
];

/// Creates the crate, and prints the next steps.
///
/// # Errors
/// If they cannot be printed.
pub(super) fn new(args: &New) -> io::Result<Exit> {
    let wrong = |text: String| {
        tell(&format!("error: {text}\n"));
        Ok(Exit::Usage)
    };
    let name = args.path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    if let (Err(why), false) = (can_be_a_crate(&name), args.program) {
        return wrong(format!("`{name}` is not a valid crate name: {why}"));
    }
    if args.path.exists() {
        return wrong(format!("{} already exists", args.path.display()));
    }
    let report = |text: String, files: &[(&str, &str)]| {
        let files: Vec<&str> = files.iter().map(|(file, _)| *file).collect();
        let json = json!({ "directory": args.path.display().to_string(), "files": files });
        print(&args.format.select(&text, json)).map(|()| Exit::Pass)
    };
    if args.program {
        for (file, text) in PROGRAM_FILES {
            if let Err(error) = write(&args.path.join(file), text) {
                return wrong(format!("cannot write {}: {error}", args.path.join(file).display()));
            }
        }
        let step =
            |verb, file| command(&format!("{verb} {}", shaketable_core::output::shell::quoted(&args.path.join(file))));
        let text = format!(
            "Created {name} with a small server, and scenarios whose operations are templates. These commands show \
             the requests, pass, and find a stale read:\n\n  {}\n  {}\n  {}\n\n\
             To test a client library as well, start from client.toml and client.py.\n",
            step("inspect --operations", "faults.toml"),
            step("run", "faults.toml"),
            step("run", "stale-cache.toml")
        );
        return report(text, &PROGRAM_FILES);
    }
    let source = match Source::find(args.source.as_deref()) {
        Ok(source) => source,
        Err(why) => return wrong(why),
    };
    for (file, text) in FILES {
        // Rust code has underscores where Cargo allows hyphens.
        let text = text.replace("NAME::", &format!("{}::", name.replace('-', "_"))).replace("NAME", &name);
        let dependency = match file.split_once('/') {
            Some(("server", _)) => source.server(),
            Some(("cli", _)) => source.library(),
            _ => source.test_library(),
        };
        let text = text.replace("SOURCE", &dependency);
        if let Err(error) = write(&args.path.join(file), &text) {
            return wrong(format!("cannot write {}: {error}", args.path.join(file).display()));
        }
    }
    let text = format!(
        "Created {}. Its node is in src/node.rs and has a planted bug. To see the bug lose a write:\n\n  cd {}\n  \
         cargo run -- replay scenarios/hasty.toml --seed 0\n",
        name,
        shaketable_core::output::shell::quoted(&args.path)
    );
    report(text, &FILES)
}

fn write(path: &PathBuf, text: &str) -> io::Result<()> {
    create_folder(path.parent().unwrap_or(Path::new("")))?;
    fs::write(path, text)
}

/// Keywords of Rust, including reserved ones: code cannot name a crate by any of them.
const KEYWORDS: [&str; 51] = [
    "abstract", "as", "async", "await", "become", "box", "break", "const", "continue", "crate", "do", "dyn", "else",
    "enum", "extern", "false", "final", "fn", "for", "gen", "if", "impl", "in", "let", "loop", "macro", "match", "mod",
    "move", "mut", "override", "priv", "pub", "ref", "return", "self", "static", "struct", "super", "trait", "true",
    "try", "type", "typeof", "unsafe", "unsized", "use", "virtual", "where", "while", "yield",
];

/// Names that Cargo refuses or warns about, because it has folders or crates with them, and names
/// that the new crate uses for something else.
const TAKEN: [&str; 13] = [
    "test",
    "core",
    "std",
    "alloc",
    "proc_macro",
    "proc-macro",
    "build",
    "deps",
    "examples",
    "incremental",
    "main",
    "serde",
    "shaketable",
];

/// Checks that Cargo, Rust code and scenario files all accept this name.
///
/// # Errors
/// If one of them does not. Returns the reason.
fn can_be_a_crate(name: &str) -> Result<(), &'static str> {
    let known = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || "-_".contains(letter);
    if !name.starts_with(|letter: char| letter.is_ascii_lowercase()) || !name.chars().all(known) {
        Err("use lowercase letters, digits and hyphens, starting with a letter")
    } else if KEYWORDS.contains(&name) || TAKEN.contains(&name) || shaketable_core::scenario::tables::is_a_table(name) {
        Err("the name is reserved")
    } else {
        Ok(())
    }
}

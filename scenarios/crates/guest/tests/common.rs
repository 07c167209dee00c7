//! Compiles C programs, and runs them on a machine without a network.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::{fs, process};

use shaketable_guest::container::SharedVolumes;
use shaketable_guest::{Command, Config, DATA, Error, ExitStatus, FileSystem, Limits, Observe, Output};
use shaketable_sim::base::rng::{Delay, Seed};
use shaketable_sim::base::time::{Instant, Span};

pub(crate) fn directory(name: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("guest").join(name);
    let _ = fs::remove_dir_all(&directory);
    fs::create_dir_all(&directory).expect("a directory");
    directory
}

/// Builds `directory/probe` with the compiler that Rust links with.
pub(crate) fn compile(source: &Path, directory: &Path, flags: &[&str]) {
    let mut compiler = process::Command::new("cc");
    compiler.args(["-std=gnu11", "-O1", "-Wall", "-Wextra", "-pthread"]).args(flags);
    // A warning of a newer compiler must not fail a user's tests.
    #[allow(clippy::disallowed_methods)]
    compiler.args(std::env::var_os("SHAKETABLE_TEST_WERROR").map(|_| "-Werror"));
    let built = compiler.arg(source).arg("-o").arg(directory.join("probe")).output().expect("`cc` starts");
    assert!(built.status.success(), "{}: {}", built.status, String::from_utf8_lossy(&built.stderr));
}

pub(crate) fn config(directory: &Path) -> Config {
    let address = Ipv4Addr::new(10, 0, 0, 1);
    Config {
        name: "n1".to_owned(),
        address,
        hosts: vec![("n1".to_owned(), address)],
        network: Default::default(),
        clients: Vec::new(),
        mounts: vec![(directory.to_owned(), "/scenario".into())],
        working_directory: DATA.to_owned(),
        user: 1000,
        commands: Vec::new(),
        writable: Vec::new(),
        container: Default::default(),
        cpus: 2,
        timer_slack: Span::micros(50),
        sync_latency: Delay::Fixed(Span::millis(1)),
        file_system: FileSystem::Ext4,
        writeback: Span::secs(30),
        corrupts_by_file: false,
        observe: Observe::default(),
        enosys: Vec::new(),
        limits: Limits {
            memory: 1 << 30,
            disk: 16 << 20,
            threads: 100,
            files: 4096,
            max_files: 65_536,
            output: 1 << 20,
            // This is real CPU time, so it must be ample for a slow host.
            compute: Span::secs(120),
        },
    }
}

/// Runs `/scenario/probe` to its end. Returns all its output, with the time of each line.
pub(crate) fn simulate(config: Config, seed: u64) -> Result<(Vec<(Instant, String)>, ExitStatus), Error> {
    let mut machine = SharedVolumes::default().create(config, Seed(seed).stream("machine"))?;
    let (mut now, mut lines) = (Instant::ZERO + Span::secs(1000), Vec::new());
    let program = "/scenario/probe".to_owned();
    machine.spawn(&Command { program, args: Vec::new(), env: Vec::new() })?;
    loop {
        machine.set_time(now, Span::secs(1_700_000_000) + now.since(Instant::ZERO));
        for output in machine.run()? {
            match output {
                Output::Stdout(line) | Output::Stderr(line) => lines.push((now, line)),
                Output::Exit(status) => return Ok((lines, status)),
                Output::Packet(packet) => panic!("a packet left the machine: {packet}"),
                _ => {}
            }
        }
        let next = machine.next_wakeup().filter(|&next| next < Instant::ZERO + Span::secs(1100));
        now = next.unwrap_or_else(|| panic!("the program hangs after {:#?}", &lines[lines.len().saturating_sub(3)..]));
    }
}

//! Runs the service under faults, with a test from this file as its workload.

use std::io::{self, BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use std::{env, fs, thread};

const SCENARIO: &str = r#"
protocol = "program"
duration = "5s"

[program.groups.counters]
role    = "service"
command = "./counters {data}"
log     = { ready = "listening", never.panic = "panicked at" }

[program.test]
during = "./workload --ignored"
within = "30s"
"#;

#[test]
fn survives_faults() -> io::Result<()> {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("simulated");
    fs::create_dir_all(&directory)?;
    fs::copy(env!("CARGO_BIN_EXE_counters"), directory.join("counters"))?;
    fs::copy(env::current_exe()?, directory.join("workload"))?;
    fs::write(directory.join("counters.toml"), SCENARIO)?;
    let status = Command::new("shaketable")
        .args(["run", "--strategy=auto", "--seeds=0..8"])
        .arg(directory.join("counters.toml"))
        .status()?;
    assert!(status.success());
    Ok(())
}

#[test]
#[ignore = "runs in the simulator"]
fn no_two_increments_return_the_same_value() {
    let client = || Vec::from_iter(std::iter::repeat_with(increment).flatten().take(30));
    let clients = [thread::spawn(client), thread::spawn(client)];
    let mut values = clients.map(|client| client.join().unwrap()).concat();
    values.sort();
    assert!(values.windows(2).all(|pair| pair[0] != pair[1]), "an increment was lost");
}

/// Returns the new value. It may fail during a fault.
fn increment() -> io::Result<u64> {
    thread::sleep(Duration::from_millis(100));
    let mut socket = TcpStream::connect("counters:7000")?;
    socket.set_read_timeout(Some(Duration::from_secs(1)))?;
    socket.write_all(b"visits 1\n")?;
    let mut line = String::new();
    BufReader::new(socket).read_line(&mut line)?;
    line.strip_suffix('\n').ok_or(io::ErrorKind::UnexpectedEof)?.parse().map_err(io::Error::other)
}

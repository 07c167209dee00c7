//! Runs one command on a simulated machine, without the rest of Shaketable.
//!
//! ```sh
//! cargo run -p shaketable-guest --example run -- /usr/bin/python3 -c 'print(1)'
//! ```
//!
//! The current directory is visible as `/scenario`. `SEED` sets the seed, `GUEST_USER` the user id,
//! `IMAGE` a directory of your own files as the root, and `CALLS=1` lists the system calls.

#![allow(clippy::disallowed_methods)] // The environment configures this tool.

use std::net::Ipv4Addr;
use std::process::ExitCode;
use std::sync::Arc;
use std::{env, error};

use shaketable_guest::container::{Container, Image, SharedVolumes};
use shaketable_guest::{Command, Config, DATA, ExitStatus, FileSystem, Limits, Observe, Output, SCENARIO};
use shaketable_sim::base::rng::{Delay, Seed};
use shaketable_sim::base::time::{Instant, Span};

fn main() -> Result<ExitCode, Box<dyn error::Error>> {
    let setting = |name, default| env::var(name).map_or(Ok(default), |value| value.parse::<u32>());
    let image = env::var_os("IMAGE").map(|root| Image::open(root.as_ref(), [])).transpose()?;
    let address = Ipv4Addr::new(10, 0, 0, 1);
    let config = Config {
        name: "n1".to_owned(),
        address,
        hosts: vec![("n1".to_owned(), address)],
        network: Default::default(),
        clients: Vec::new(),
        mounts: vec![(env::current_dir()?, SCENARIO.into())],
        working_directory: DATA.to_owned(),
        user: setting("GUEST_USER", 1000)?,
        writable: Vec::new(),
        commands: Vec::new(),
        container: Container { image: image.map(Arc::new), ..Container::default() },
        cpus: 2,
        timer_slack: Span::micros(500),
        sync_latency: Delay::Fixed(Span::millis(1)),
        file_system: FileSystem::Ext4,
        writeback: Span::secs(30),
        corrupts_by_file: false,
        observe: Observe { calls: setting("CALLS", 0)? == 1, ..Observe::default() },
        enosys: Vec::new(),
        limits: Limits {
            memory: 8 << 30,
            disk: 1 << 30,
            threads: 1000,
            files: 4096,
            max_files: 65_536,
            output: 64 << 20,
            compute: Span::secs(30),
        },
    };
    let mut args = env::args().skip(1);
    let program = args.next().ok_or("usage: run /PATH/TO/PROGRAM [ARGUMENT...]")?;
    let env =
        ["PATH=/usr/local/bin:/usr/sbin:/usr/bin", "HOME=/data", "LANG=C.UTF-8", "TZ=UTC"].map(str::to_owned).into();
    let rng = Seed(setting("SEED", 0)?.into()).stream("machine");
    let mut machine = SharedVolumes::default().create(config, rng.clone())?;
    let wall_clock = |now: Instant| Span::secs(1_735_686_000) + now.since(Instant::ZERO);
    let mut now = Instant::ZERO + Span::secs(3600);
    machine.set_time(now, wall_clock(now));
    machine.reboot(rng)?;
    machine.persist()?;
    machine.spawn(&Command { program, args: args.collect(), env })?;
    loop {
        machine.set_time(now, wall_clock(now));
        for output in machine.run()? {
            match output {
                Output::Stdout(line) => println!("{line}"),
                Output::Stderr(line) => eprintln!("{line}"),
                Output::Call(call) => eprintln!("{}", call.line(|_| {})),
                Output::Record { file, line, .. } => eprintln!("{file}: {line}"),
                Output::Exit(ExitStatus::Code(code)) => return Ok(ExitCode::from(code as u8)),
                Output::Exit(status) => return Err(format!("the program {status}").into()),
                _ => {}
            }
        }
        now = machine.next_wakeup().ok_or("all threads are blocked forever")?;
    }
}

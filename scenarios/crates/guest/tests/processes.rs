//! Processes, signals and time.

use std::fs;

use shaketable_guest::{Command, Config, ExitStatus, Machine, Output};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};

use crate::common;
use crate::conformance::conforms;

/// Compiles the body of a `main` function.
fn program(name: &str, body: &str) -> Config {
    let directory = common::directory(&format!("processes-{name}"));
    let headers = ["probe", "grp", "sys/prctl", "sys/resource", "sys/sem", "sys/timerfd"];
    let headers = headers.map(|name| format!("#include <{name}.h>\n")).concat();
    let source = directory.join("probe.c");
    fs::write(&source, format!("{headers}int main(void) {{ {body} }}")).expect("a file");
    common::compile(&source, &directory, &[concat!("-I", env!("CARGO_MANIFEST_DIR"), "/tests/probes")]);
    common::config(&directory)
}

fn output(config: Config) -> Vec<String> {
    let (lines, status) = common::simulate(config, 0).expect("a run");
    assert_eq!(status, ExitStatus::Code(0), "{lines:?}");
    lines.into_iter().map(|(_, line)| line).collect()
}

fn boot(machine: &mut dyn Machine, now: Instant) {
    machine.set_time(now, now.since(Instant::ZERO));
    machine.reboot(Seed(0).stream("boot")).expect("a reboot");
    machine
        .spawn(&Command { program: "/scenario/probe".to_owned(), args: Vec::new(), env: Vec::new() })
        .expect("a start");
}

/// Runs a machine for a minute, with its wall clock ahead by `jump`. Returns its output.
fn run(machine: &mut dyn Machine, start: Instant, jump: Span) -> Vec<String> {
    let (mut next, mut lines) = (Some(start), Vec::new());
    while let Some(now) = next.filter(|&now| now < start + Span::secs(60)) {
        machine.set_time(now, now.since(Instant::ZERO) + jump);
        for output in machine.run().expect("a slice") {
            if let Output::Stdout(line) = output {
                lines.push(line);
            }
        }
        next = machine.next_wakeup();
    }
    lines
}

#[test]
fn timers_and_cpu_time() {
    conforms("timer", &[]);
}

#[test]
fn ipc_and_owned_futexes() {
    conforms("ipc", &[]);
}

#[test]
fn supervision_of_children() {
    conforms("supervision", &[]);
}

#[test]
fn a_reboot_resets_the_monotonic_clock_and_all_ids() {
    let body = r#"
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &SPEC(12000), NULL);
        int set = semget(7, 1, IPC_CREAT | IPC_EXCL | 0600), child = CHILD(pause());
        MUST(open("/proc/3/stat", O_RDONLY));
        printf("%d %d %d, set %d, %ld ms\n", getppid(), getpid(), child, set, now(CLOCK_MONOTONIC) / MS);
        pause();"#;
    let mut machine = shaketable_guest::create(program("reboot", body), Seed(0).stream("machine")).expect("a machine");
    for now in [0, 100, 5000].map(|seconds| Instant::ZERO + Span::secs(seconds)) {
        boot(&mut *machine, now);
        assert_eq!(run(&mut *machine, now, Span::ZERO), ["1 2 3, set 0, 12000 ms"]);
    }
}

#[test]
fn a_jump_of_the_wall_clock_cancels_a_timer() {
    let body = r#"
        int fd = timerfd_create(CLOCK_REALTIME, 0), flags = TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET;
        MUST(timerfd_settime(fd, flags, &(struct itimerspec){.it_value.tv_sec = 9999}, NULL));
        show_read("timer", fd);"#;
    let mut machine = shaketable_guest::create(program("jump", body), Seed(0).stream("machine")).expect("a machine");
    boot(&mut *machine, Instant::ZERO);
    assert!(run(&mut *machine, Instant::ZERO, Span::ZERO).is_empty());
    assert_eq!(run(&mut *machine, Instant::ZERO + Span::secs(60), Span::secs(1)), ["timer: -1 ECANCELED"]);
}

#[test]
fn root_can_drop_its_privileges() {
    let body = r#"
        reap(CHILD({
            MUST(setgroups(1, &(gid_t){9})), MUST(setgid(8)), MUST(seteuid(7)), MUST(seteuid(0)), MUST(setuid(7));
            printf("%d %d %d\n", geteuid(), getgid(), getgroups(0, NULL));
            SHOW("user", setuid(0)), SHOW("signal", kill(getppid(), 0)), SHOW("nice", nice(-2));
        }));
        SHOW("nice", nice(-2));
        int header[2] = {0x20080522, 0}, sets[6] = {1 << 7, 1 << 7};
        MUST(prctl(PR_SET_KEEPCAPS, 1)), MUST(setuid(7)), MUST(syscall(SYS_capset, header, sets));
        SHOW("kept", setuid(6)), SHOW("dropped", setgid(6));"#;
    let expected =
        ["7 8 1", "user: -1 EPERM", "signal: -1 EPERM", "nice: -1 EPERM", "nice: -2", "kept: 0", "dropped: -1 EPERM"];
    assert_eq!(output(Config { user: 0, ..program("root", body) }), expected);
}

#[test]
fn root_has_no_real_capability_but_the_one_that_snapshots_need() {
    let config = Config { user: 0, ..program("capabilities", "pause();") };
    let mut machine = shaketable_guest::create(config, Seed(0).stream("machine")).expect("a machine");
    boot(&mut *machine, Instant::ZERO);
    let host = machine.detach().expect("a process")[0].host_id;
    let status = fs::read_to_string(format!("/proc/{host}/status")).expect("its status");
    // It is `CAP_CHECKPOINT_RESTORE`, in the machine's user namespace.
    assert!(status.contains("CapPrm:\t0000010000000000"), "{status}");
    drop(machine);

    let body = r#"
        SHOW("chosen id", syscall(SYS_clone3, (uint64_t[10]){[8] = (uintptr_t)&(int){77}, [9] = 1}, 80));
        SHOW("layout", syscall(SYS_prctl, 35 /* PR_SET_MM */, 14, 0, 0, 0));
        SHOW("counter", open("/proc/sys/kernel/ns_last_pid", O_WRONLY) < 0);"#;
    let refusals = ["chosen id: -1 EPERM", "layout: -1 EPERM", "counter: 1"];
    assert_eq!(output(Config { user: 0, ..program("capability-uses", body) }), refusals);
}

#[test]
fn the_limit_on_files_may_exceed_the_hosts() {
    let body = r#"
        struct rlimit limit;
        MUST(getrlimit(RLIMIT_NOFILE, &limit));
        if (limit.rlim_cur == 0x7fffffff && dup2(1, 1000) == 1000) dup2(1, 0x7ffffffe);"#;
    let mut config = program("files", body);
    config.limits.files = 0x7fff_ffff;
    let error = common::simulate(config, 0).expect_err("no host has that descriptor").to_string();
    assert!(error.contains("ulimit -Hn"), "{error}");
}

#[test]
fn a_parent_sees_only_simulated_cpu_time() {
    let body = r#"
        sigset_t set = mask(SIG_BLOCK, SIGCHLD);
        siginfo_t info;
        CHILD(MUST(setrlimit(RLIMIT_CPU, &(struct rlimit){1, 2})); for (;;) sched_yield());
        sigwaitinfo(&set, &info);
        printf("SIG%s %ld %ld\n", sigabbrev_np(info.si_status), info.si_utime, info.si_stime);"#;
    assert_eq!(output(program("child-time", body)), ["SIGXCPU 100 0"]);
}

//! What guests cannot do, and how a machine reports what it cannot simulate.

use std::fs;
use std::path::Path;

use shaketable_guest::{Config, ExitStatus};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;

use crate::common;

/// Builds a program from the body of its `main`. Returns the configuration that runs it.
pub(crate) fn program(name: &str, body: &str) -> Config {
    program_with(name, "", body)
}

/// Like [`program`], with definitions before `main`. Clang has no nested functions.
pub(crate) fn program_with(name: &str, definitions: &str, body: &str) -> Config {
    let directory = common::directory(name);
    let header = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/probes/probe.h");
    let includes = ["arpa/inet", "pthread", "sys/mman", "sys/random", "sys/stat", "sys/syscall"];
    let includes = includes.map(|name| format!("#include <{name}.h>\n")).concat();
    let source = format!(
        "#include {header:?}\n{includes}{definitions}\nint main(void) {{ setvbuf(stdout, 0, _IOLBF, 0); {body} }}"
    );
    fs::write(directory.join("probe.c"), source).expect("a file");
    common::compile(&directory.join("probe.c"), &directory, &[]);
    common::config(&directory)
}

pub(crate) fn output(config: Config, seed: u64) -> Vec<String> {
    let (lines, status) = common::simulate(config, seed).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(status, ExitStatus::Code(0), "{lines:?}");
    lines.into_iter().map(|(_, line)| line).collect()
}

pub(crate) fn assert_stops(config: Config, cause: &str) {
    let error = common::simulate(config, 0).expect_err("the machine stops").to_string();
    assert!(error.contains(cause), "{error}");
}

#[test]
fn the_host_is_read_only_and_its_environment_and_devices_are_hidden() {
    let body = r#"
        SHOW("scenario", open("/scenario/new", O_CREAT | O_WRONLY, 0600));
        SHOW("data", open("/data/new", O_CREAT | O_WRONLY, 0600) > 0);
        SHOW("environment", environ[0] != NULL);
        SHOW("terminal", open("/dev/tty", O_RDONLY));
        SHOW("inherited descriptor", fcntl(4, F_GETFD));
        struct sockaddr_in other = {.sin_family = AF_INET, .sin_port = 1, .sin_addr.s_addr = inet_addr("127.0.0.1")};
        SHOW("loopback", connect(socket(AF_INET, SOCK_STREAM, 0), (struct sockaddr *)&other, sizeof other));
        SHOW("pid", getpid());"#;
    let expected = [
        "scenario: -1 EROFS",
        "data: 1",
        "environment: 0",
        "terminal: -1 ENXIO",
        "inherited descriptor: -1 EBADF",
        "loopback: -1 ECONNREFUSED",
        "pid: 2",
    ];
    assert_eq!(output(program("hidden", body), 0), expected);
}

#[test]
fn entropy_addresses_and_time_follow_from_the_seed() {
    let body = r#"
        unsigned long random, device, *auxiliary = (void *)getauxval(AT_RANDOM);
        if (getrandom(&random, 8, 0) != 8 || read(open("/dev/urandom", O_RDONLY), &device, 8) != 8) return 1;
        printf("%lx\n%lx\n%lx\n%p %p %llu %ld\n", random, device, *auxiliary, (void *)&random, malloc(1), __builtin_ia32_rdtsc(), time(0));"#;
    let config =
        program("entropy-seed", &format!("unsigned long getauxval(unsigned long); enum {{ AT_RANDOM = 25 }}; {body}"));
    let [first, again, other] = [1, 1, 2].map(|seed| output(config.clone(), seed));
    assert_eq!(first, again);
    assert!((0..3).all(|line| first[line] != other[line]), "{first:?} {other:?}");
}

#[test]
fn memory_and_disk_are_limited() {
    let body = r#"
        SHOW("memory", mmap(0, 2UL << 30, PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) == MAP_FAILED ? -1 : 0);
        static char block[1 << 20];
        int file = open("big", O_CREAT | O_WRONLY, 0600), written = 0;
        while (written < 100 && write(file, block, sizeof block) > 0) written++;
        printf("%d %d\n", written, errno == ENOSPC);"#;
    assert_eq!(output(program("limits", body), 0), ["memory: -1 ENOMEM", "16 1"]);
}

#[test]
fn threads_and_output_are_limited() {
    assert_stops(program("processes", "for (int i = 0; i < 200; i++) if (!fork()) pause();"), "more than 100 threads");
    assert_stops(program("output", r#"for (;;) printf("%9999d\n", 0);"#), "more than 1 MiB of output");
}

#[test]
fn an_unsupported_system_call_is_named_unless_it_may_fail() {
    let body = r#"
        int ends[2];
        MUST(pipe(ends));
        MUST(fcntl(ends[0], F_SETSIG, SIGUSR1));
        SHOW("fcntl", fcntl(ends[0], F_SETFL, O_ASYNC));"#;
    let config = program("unsupported", body);
    assert_stops(
        config.clone(),
        "unsupported system call `fcntl` with both O_ASYNC and F_SETSIG in `probe` (process 2)",
    );
    assert_eq!(output(Config { enosys: vec!["fcntl".to_owned()], ..config }, 0), ["fcntl: -1 ENOSYS"]);
}

#[test]
fn touched_memory_is_limited() {
    let body = "for (int count = 0; count < 64; count++) memset(bad_address = malloc(16 << 20), 1, 16 << 20);";
    let mut config = program("touched", body);
    config.limits.memory = 32 << 20;
    assert_stops(config, "`probe` (process 2) uses more than the machine's 32 MiB");
}

#[test]
fn a_busy_loop_is_named() {
    assert_stops(program("spin", "for (;;) {}"), "busy loop: thread `probe` of `probe` (process 2) has spun");
    let mut counting = program("count", "for (volatile unsigned long count = 1; count; count++) {}");
    counting.limits.compute = Span::millis(200);
    assert_stops(counting, "busy loop: thread `probe` of `probe` (process 2) computed for 200ms");
}

#[test]
fn a_loop_on_the_clock_ends() {
    let body = r#"for (time_t start = time(0); time(0) < start + 2;) {} puts("done");"#;
    assert_eq!(output(program("clock-loop", body), 0), ["done"]);
}

#[test]
fn a_crash_is_reported_with_its_signal() {
    let (lines, status) = common::simulate(program("abort", r#"fputs("last words", stderr); abort();"#), 0).unwrap();
    assert_eq!((&*lines[0].1, &*status.to_string()), ("last words", "was killed by SIGABRT"));
}

#[test]
fn a_machine_keeps_no_copy_of_the_heap() {
    let heap = std::hint::black_box(vec![1_u8; 64 << 20]);
    let _machine = shaketable_guest::create(common::config(&common::directory("heap")), Seed(0).stream("")).unwrap();
    let children = fs::read_to_string("/proc/thread-self/children").unwrap();
    let init = children.split_whitespace().next().expect("the machine has a process");
    let status = fs::read_to_string(format!("/proc/{init}/status")).unwrap();
    let resident = status.lines().find_map(|line| line.strip_prefix("RssAnon:")?.trim().strip_suffix(" kB"));
    assert!(resident.unwrap().parse::<usize>().unwrap() << 10 < heap.len() / 2, "{status}");
}

#[test]
fn a_counter_in_memory_is_no_spin_loop() {
    // Its registers repeat in every round.
    let body = r#"static int left = 200000000; __asm__ volatile("1: decl %0; jnz 1b" : "+m"(left)); puts("done");"#;
    let (lines, _) = common::simulate(program("memory-counter", body), 0).unwrap();
    assert!(lines[0].0.as_nanos() < 1_000_001_000_000, "the computation took simulated time: {lines:?}");
}

#[test]
fn a_fault_that_repeats_is_named() {
    let body = "signal(SIGSEGV, ignore); *(volatile int *)bad_address = 1;";
    assert_stops(
        program_with(
            "refault",
            "void ignore(int signal) { (void)signal; }",
            &body.replace("bad_address", "(void *)getenv(\"NONE\")"),
        ),
        "faults at the same instruction",
    );
}

#[test]
fn devices_and_streams_work_by_any_path() {
    let body = r#"
        unsigned long random = 0;
        SHOW("random", pread(open("/dev/./urandom", O_RDONLY), &random, 8, 0) == 8 && random != 0);
        if (symlink("/dev/stdout", "server.log") || write(open("server.log", O_WRONLY), "linked\n", 7) != 7) return 1;"#;
    assert_eq!(output(program("paths", body), 0), ["random: 1", "linked"]);
}

#[test]
fn an_orphan_is_reaped() {
    let body = r#"
        if (!fork()) _exit(!fork() && usleep(1000));
        usleep(100000);
        SHOW("orphan", kill(getpid() + 2, 0));"#;
    assert_eq!(output(program("orphan", body), 0), ["orphan: -1 ESRCH"]);
}

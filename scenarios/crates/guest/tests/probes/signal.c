/* Signal delivery, masks, queues, waits, alternate stacks and the interruption of system calls. */
#include "probe.h"
#include <setjmp.h>
#include <sys/signalfd.h>

static siginfo_t last;
static volatile int handler_thread, masked_in_handler, on_alternate_stack, ticks, release_fd;
static char alternate[1 << 17];
static sigjmp_buf recovery;

static void record(int number, siginfo_t *info, void *context) {
    (void)context;
    last = *info;
    handler_thread = gettid();
    masked_in_handler = is_blocked(number);
    on_alternate_stack = (uintptr_t)&number - (uintptr_t)alternate < sizeof alternate;
    caught[number]++;
    if (number == SIGSEGV) siglongjmp(recovery, 1);
}

static void record_with(int number, int flags) {
    MUST(sigaction(number, &(struct sigaction){.sa_sigaction = record, .sa_flags = SA_SIGINFO | flags}, NULL));
}

static void delivery(void) {
    sigset_t pending;
    record_with(SIGUSR1, 0);
    SHOW("kill", kill(getpid(), SIGUSR1));
    CHECK("it has SI_USER and the sender's pid", last.si_code == SI_USER && last.si_pid == getpid());
    CHECK("the signal is blocked in its handler", masked_in_handler);
    SHOW("tgkill", tgkill(getpid(), gettid(), SIGUSR1));
    CHECK("it has SI_TKILL", last.si_code == SI_TKILL);
    SHOW("kill with signal 0", kill(getpid(), 0));
    SHOW("kill with a bad signal", kill(getpid(), 99));
    SHOW("sigaction for SIGKILL", sigaction(SIGKILL, &(struct sigaction){.sa_handler = SIG_IGN}, NULL));
    mask(SIG_BLOCK, SIGUSR1);
    for (int i = 0; i < 3; i++) raise(SIGUSR1);
    CHECK("a blocked signal is pending", sigpending(&pending) == 0 && sigismember(&pending, SIGUSR1));
    SHOW("count while blocked", caught[SIGUSR1]);
    mask(SIG_UNBLOCK, SIGUSR1);
    SHOW("count after unblocking three", caught[SIGUSR1]);
    record_with(SIGUSR2, SA_NODEFER | SA_RESETHAND);
    raise(SIGUSR2);
    CHECK("blocked in a handler with SA_NODEFER", masked_in_handler);
    CHECK("SA_RESETHAND restores the default", signal(SIGUSR2, SIG_IGN) == SIG_DFL);
    SHOW("raise of an ignored signal", raise(SIGUSR2));
    SHOW("raise of a signal that is ignored by default", raise(SIGURG));
    mask(SIG_BLOCK, SIGUSR1);
    raise(SIGUSR1);
    signal(SIGUSR1, SIG_IGN);
    CHECK("ignoring discards a pending signal", sigpending(&pending) == 0 && !sigismember(&pending, SIGUSR1));
}

static void *suspend(void *tid) {
    sigset_t none;
    sigemptyset(&none);
    *(int *)tid = gettid();
    SHOW("sigsuspend in a thread", sigsuspend(&none));
    CHECK("the mask is restored", is_blocked(SIGUSR1));
    return NULL;
}

static void waits(void) {
    siginfo_t info;
    int number, tid;
    sigset_t set = mask(SIG_BLOCK, SIGRTMIN);
    for (int i = 1; i <= 3; i++) MUST(sigqueue(getpid(), SIGRTMIN, (union sigval){i}));
    for (int i = 1; i <= 3; i++) SHOW("queued value", sigwaitinfo(&set, &info) < 0 ? -1 : info.si_value.sival_int);
    SHOW("sigtimedwait with a zero timeout", sigtimedwait(&set, &info, &SPEC(0)));
    int64_t start = now(CLOCK_MONOTONIC);
    SHOW("sigtimedwait timeout", sigtimedwait(&set, &info, &SPEC(10)));
    CHECK("waited at least 10 ms", ms_since(start) >= 10);
    record_with(SIGRTMIN, 0);
    for (int i = 0; i < 3; i++) raise(SIGRTMIN);
    mask(SIG_UNBLOCK, SIGRTMIN);
    SHOW("real-time count after unblocking three", caught[SIGRTMIN]);
    record_with(SIGUSR1, 0);
    set = mask(SIG_BLOCK, SIGUSR1);
    pid_t child = CHILD(sigwait(&set, &number); _exit(number));
    nap();
    kill(child, SIGUSR1);
    show_exit("child that exits with the result of sigwait", child);
    for (int directed = 0; directed < 2; directed++) {
        pthread_t thread = start_thread(suspend, &tid);
        nap();
        if (directed) pthread_kill(thread, SIGUSR1);
        else kill(getpid(), SIGUSR1);
        pthread_join(thread, NULL);
        CHECK(directed ? "pthread_kill reached the thread" : "kill reached the thread", handler_thread == tid);
    }
}

/* The third tick lets a restarted call finish. */
static void tick(int number) {
    (void)number;
    if (++ticks == 3 && release_fd >= 0) put(release_fd, "x");
}

/* The timer repeats, so a signal arrives during the call however late the call starts. */
static void start_ticks(int flags, int fd) {
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){0}, NULL));
    ticks = 0;
    release_fd = fd;
    handle(SIGALRM, tick, flags);
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){VAL(4), VAL(4)}, NULL));
}

static void interruptions(void) {
    int p[2], gate[2];
    struct sockaddr_in address;
    struct timespec left = {0};
    int listener = bound_socket(SOCK_STREAM, &address);
    MUST(listen(listener, 1));
    MUST(pipe(p));
    MUST(pipe(gate));
    pid_t child = CHILD(close(gate[1]); take_byte(gate[0]);
                        MUST(connect(socket(AF_INET, SOCK_STREAM, 0), &address, sizeof address)); take_byte(gate[0]));
    for (int restart = 0; restart < 2; restart++) {
        int flags = restart ? SA_RESTART : 0;
        puts(restart ? "handler: with SA_RESTART" : "handler: without SA_RESTART");
        start_ticks(flags, restart ? p[1] : -1);
        SHOW("read", read(p[0], &(char){0}, 1));
        start_ticks(flags, restart ? gate[1] : -1);
        SHOW_OK("accept", accept(listener, NULL, NULL));
        start_ticks(flags, restart ? gate[1] : -1);
        SHOW_OK("waitpid", waitpid(child, NULL, 0));
        start_ticks(flags, -1);
        SHOW("nanosleep", nanosleep(&SPEC(100000), &left));
        CHECK("it reports the time left", left.tv_sec > 50 && left.tv_sec <= 100);
        SHOW("poll", poll(&(struct pollfd){p[0], POLLIN, 0}, 1, -1));
        SHOW("pause", pause());
    }
    signal(SIGALRM, SIG_IGN);
    SHOW("nanosleep during ignored signals", nanosleep(&SPEC(15), NULL));
    start_ticks(0, -1);
    while (ticks < 2) {}
    puts("a loop without system calls: interrupted");
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){0}, NULL));
}

static void faults(void) {
    stack_t old;
    CHECK("no alternate stack at first", sigaltstack(NULL, &old) == 0 && old.ss_flags == SS_DISABLE);
    SHOW("tiny alternate stack", sigaltstack(&(stack_t){alternate, 0, 16}, NULL));
    SHOW("sigaltstack", sigaltstack(&(stack_t){alternate, 0, sizeof alternate}, NULL));
    record_with(SIGUSR2, 0);
    raise(SIGUSR2);
    CHECK("alternate stack without SA_ONSTACK", on_alternate_stack);
    record_with(SIGSEGV, SA_ONSTACK);
    if (!sigsetjmp(recovery, 1)) *(volatile char *)bad_address = 1;
    CHECK("SIGSEGV names the unmapped address", last.si_code == SEGV_MAPERR && last.si_addr == bad_address);
    CHECK("alternate stack with SA_ONSTACK", on_alternate_stack);
    char *volatile page = mmap(NULL, 4096, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (!sigsetjmp(recovery, 1)) *(volatile char *)page = 1;
    CHECK("SIGSEGV names the read-only address", last.si_code == SEGV_ACCERR && last.si_addr == page);
}

static void descriptors(void) {
    struct signalfd_siginfo info;
    sigset_t set = mask(SIG_BLOCK, SIGHUP);
    int fd = MUST(signalfd(-1, &set, SFD_NONBLOCK)), blocking = MUST(signalfd(-1, &set, 0));
    struct pollfd ready = {fd, POLLIN, 0};
    SHOW("signalfd with a bad flag", signalfd(-1, &set, 1));
    SHOW("read of an empty signalfd", read(fd, &info, sizeof info));
    pid_t child = CHILD(nap(); kill(getppid(), SIGHUP));
    SHOW("poll of a signalfd", poll(&ready, 1, PATIENCE_MS));
    SHOW("short read of a signalfd", read(fd, &info, 8));
    SHOW("read of a signalfd", read(fd, &info, sizeof info));
    CHECK("it has the signal and its sender", info.ssi_signo == SIGHUP && (pid_t)info.ssi_pid == child);
    SHOW("poll after the read", poll(&ready, 1, 0));
    CHILD(nap(); kill(getppid(), SIGHUP));
    SHOW("blocking read of a signalfd", read(blocking, &info, sizeof info));
    while (wait(NULL) > 0) {}
}

int main(void) {
    delivery();
    waits();
    interruptions();
    faults();
    descriptors();
}

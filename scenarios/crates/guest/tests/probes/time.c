/* Clocks, sleeps, timer descriptors and interval timers. */
#include "probe.h"
#include <sys/timerfd.h>

static void clocks(void) {
    const struct { clockid_t id; const char *name; } all[] = {
        {CLOCK_REALTIME, "REALTIME"}, {CLOCK_MONOTONIC, "MONOTONIC"}, {CLOCK_BOOTTIME, "BOOTTIME"},
        {CLOCK_MONOTONIC_RAW, "MONOTONIC_RAW"}, {CLOCK_REALTIME_COARSE, "REALTIME_COARSE"},
        {CLOCK_MONOTONIC_COARSE, "MONOTONIC_COARSE"}, {CLOCK_PROCESS_CPUTIME_ID, "PROCESS_CPUTIME_ID"},
        {CLOCK_THREAD_CPUTIME_ID, "THREAD_CPUTIME_ID"}};
    struct timespec t;
    struct timeval v;
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        int64_t before = now(all[i].id);
        MUST(syscall(SYS_clock_gettime, all[i].id, &t));
        int64_t raw = t.tv_sec * 1000 * MS + t.tv_nsec;
        printf("CLOCK_%s, ", all[i].name);
        CHECK("libc and raw readings are in order", before <= raw && raw <= now(all[i].id));
        printf("CLOCK_%s, ", all[i].name);
        CHECK("resolution is below a second", clock_getres(all[i].id, &t) == 0 && t.tv_sec == 0 && t.tv_nsec > 0);
    }
    long seconds = now(CLOCK_REALTIME) / (1000 * MS);
    CHECK("gettimeofday agrees", gettimeofday(&v, NULL) == 0 && labs(v.tv_sec - seconds) < 20 && v.tv_usec < 1000000);
    CHECK("raw gettimeofday agrees", syscall(SYS_gettimeofday, &v, NULL) == 0 && labs(v.tv_sec - seconds) < 20);
    CHECK("time agrees", labs(time(NULL) - seconds) < 20);
    time_t stored = 0, returned = syscall(SYS_time, &stored);
    CHECK("raw time agrees and stores its result", stored == returned && labs(stored - seconds) < 20);
    SHOW("clock_gettime of an unknown clock", clock_gettime(99, &t));
    SHOW("clock_gettime to a bad address", syscall(SYS_clock_gettime, CLOCK_MONOTONIC, bad_address));
    SHOW("clock_getres of an unknown clock", clock_getres(99, &t));
    SHOW("clock_getres without a result", clock_getres(CLOCK_MONOTONIC, NULL));
}

static void sleeps(void) {
    struct timespec t;
    int64_t start = now(CLOCK_MONOTONIC);
    SHOW("raw nanosleep", syscall(SYS_nanosleep, &SPEC(20), NULL));
    CHECK("slept at least 20 ms", ms_since(start) >= 20);
    SHOW("nanosleep of zero", nanosleep(&SPEC(0), NULL));
    SHOW("nanosleep with too many nanoseconds", nanosleep(&(struct timespec){0, 1000 * MS}, NULL));
    SHOW("nanosleep of a negative time", nanosleep(&(struct timespec){-1, 0}, NULL));
    SHOW("nanosleep from a bad address", syscall(SYS_nanosleep, bad_address, NULL));
    start = now(CLOCK_MONOTONIC);
    SHOW_ERROR("relative clock_nanosleep", clock_nanosleep(CLOCK_MONOTONIC, 0, &SPEC(10), NULL));
    CHECK("slept at least 10 ms", ms_since(start) >= 10);
    for (clockid_t id = CLOCK_REALTIME; id <= CLOCK_MONOTONIC; id++) {
        SHOW_ERROR(id == CLOCK_REALTIME ? "absolute sleep on CLOCK_REALTIME" : "absolute sleep on CLOCK_MONOTONIC",
                   clock_nanosleep(id, TIMER_ABSTIME, deadline(&t, id, 10), NULL));
        CHECK("the deadline has passed", now(id) >= t.tv_sec * 1000 * MS + t.tv_nsec);
    }
    SHOW_ERROR("sleep until a past time", clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &SPEC(1), NULL));
    SHOW_ERROR("sleep on an unknown clock", clock_nanosleep(99, 0, &SPEC(1), NULL));
}

static void arm(int fd, int flags, struct timespec first, long interval_ms) {
    MUST(timerfd_settime(fd, flags, &(struct itimerspec){SPEC(interval_ms), first}, NULL));
}

static long expirations(int fd) {
    uint64_t count;
    return read(fd, &count, sizeof count) < 0 ? -1 : (long)count;
}

static void timer_descriptors(void) {
    struct itimerspec state;
    struct timespec t;
    int fd = MUST(timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC));
    SHOW("timerfd descriptor flags", fcntl(fd, F_GETFD));
    SHOW("read of a disarmed timerfd", expirations(fd));
    int64_t start = now(CLOCK_MONOTONIC);
    arm(fd, 0, SPEC(10), 0);
    await(fd, POLLIN);
    CHECK("one-shot timer took at least 10 ms", ms_since(start) >= 10);
    show_poll("expired timerfd", fd);
    SHOW("short read of a timerfd", read(fd, &t, 4));
    SHOW("one-shot expirations", expirations(fd));
    SHOW("second read", expirations(fd));
    MUST(timerfd_gettime(fd, &state));
    CHECK("expired timer has no time left", state.it_value.tv_sec == 0 && state.it_value.tv_nsec == 0);
    arm(fd, TFD_TIMER_ABSTIME, SPEC(1), 0);
    await(fd, POLLIN);
    arm(fd, 0, SPEC(100000), 7000);
    show_poll("rearming clears expirations", fd);
    MUST(timerfd_gettime(fd, &state));
    CHECK("timerfd_gettime shows the time left", state.it_value.tv_sec > 50 && state.it_value.tv_sec <= 100);
    MUST(timerfd_settime(fd, 0, &(struct itimerspec){0}, &state));
    SHOW("old interval in seconds", state.it_interval.tv_sec);
    set_nonblocking(fd, 0);
    start = now(CLOCK_MONOTONIC);
    arm(fd, 0, SPEC(3), 3);
    for (long total = 0; total < 4;) total += MUST(expirations(fd));
    CHECK("four intervals took at least 12 ms", ms_since(start) >= 12);
    arm(fd, TFD_TIMER_ABSTIME, *deadline(&t, CLOCK_MONOTONIC, -30), 3);
    CHECK("missed intervals accumulate", expirations(fd) >= 10);
    SHOW("write to a timerfd", write(fd, &t, 8));
    SHOW("timerfd_settime with a bad time", timerfd_settime(fd, 0, &(struct itimerspec){{0, 0}, {0, -1}}, NULL));
    SHOW("timerfd_gettime of a pipe", timerfd_gettime(1, &state));
    SHOW("timerfd_gettime of a bad descriptor", timerfd_gettime(BAD_FD, &state));
    SHOW("timerfd_create with an unknown clock", timerfd_create(99, 0));
    SHOW("timerfd_create with bad flags", timerfd_create(CLOCK_MONOTONIC, 4));
    fd = MUST(timerfd_create(CLOCK_REALTIME, 0));
    arm(fd, TFD_TIMER_ABSTIME, *deadline(&t, CLOCK_REALTIME, 10), 0);
    SHOW("absolute timer expirations", expirations(fd));
    CHECK("its deadline has passed", now(CLOCK_REALTIME) >= t.tv_sec * 1000 * MS + t.tv_nsec);
}

static void interval_timers(void) {
    struct itimerval state;
    sigset_t set = mask(SIG_BLOCK, SIGALRM);
    SHOW("first alarm", alarm(100));
    MUST(getitimer(ITIMER_REAL, &state));
    CHECK("getitimer sees the alarm", state.it_value.tv_sec > 50 && state.it_value.tv_sec <= 100);
    reap(CHILD(SHOW("alarm left in a forked child", alarm(0))));
    CHECK("cancelling returns the time left", alarm(0) > 50);
    SHOW("cancelling again", alarm(0));
    int64_t start = now(CLOCK_MONOTONIC);
    SHOW("setitimer", setitimer(ITIMER_REAL, &(struct itimerval){VAL(5), VAL(5)}, NULL));
    for (int i = 0; i < 3; i++) SHOW("signal of the interval timer", sigwaitinfo(&set, NULL));
    CHECK("three intervals took at least 15 ms", ms_since(start) >= 15);
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){0}, &state));
    SHOW("old interval in microseconds", state.it_interval.tv_usec);
    SHOW("setitimer with a bad time", setitimer(ITIMER_REAL, &(struct itimerval){{0, 0}, {0, 1000000}}, NULL));
    SHOW("getitimer of an unknown timer", getitimer(99, &state));
}

int main(void) {
    clocks();
    sleeps();
    timer_descriptors();
    interval_timers();
}

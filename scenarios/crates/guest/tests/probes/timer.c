/* POSIX timers, CPU time and the state of the wall clock. */
#include "probe.h"

#include <semaphore.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/timex.h>

static volatile siginfo_t last;

static void keep_info(int number, siginfo_t *info, void *context) { (void)context, last = *info, caught[number]++; }
static void post(union sigval value) { sem_post(value.sival_ptr); }

static timer_t start(clockid_t clock, struct sigevent event, long ms, long interval) {
    timer_t timer;
    MUST(timer_create(clock, &event, &timer));
    MUST(timer_settime(timer, 0, &(struct itimerspec){SPEC(interval), SPEC(ms)}, NULL));
    return timer;
}

static struct sigevent by_signal(int number, int value) {
    return (struct sigevent){.sigev_notify = SIGEV_SIGNAL, .sigev_signo = number, .sigev_value.sival_int = value};
}

static void posix_timers(void) {
    sigset_t set = mask(SIG_BLOCK, SIGUSR1), none = {0};
    siginfo_t info, second;
    struct itimerspec left;
    struct signalfd_siginfo record;
    sem_t done;
    MUST(sigaction(SIGUSR1, &(struct sigaction){.sa_sigaction = keep_info, .sa_flags = SA_SIGINFO}, NULL));
    timer_t timer = start(CLOCK_MONOTONIC, by_signal(SIGUSR1, 7), 1, 0);
    sigsuspend(&none);
    printf("handler: code %d, value %d, overrun %d\n", last.si_code, last.si_int, last.si_overrun);
    SHOW("delete", timer_delete(timer));
    SHOW("deleted timer", timer_gettime(timer, &left));

    start(CLOCK_REALTIME, by_signal(SIGUSR1, 8), 1, 0);
    MUST(read(signalfd(-1, &set, 0), &record, sizeof record));
    printf("signalfd: code %d, value %d\n", record.ssi_code, record.ssi_int);

    start(CLOCK_MONOTONIC, by_signal(SIGUSR1, 1), 1, 0), start(CLOCK_MONOTONIC, by_signal(SIGUSR1, 2), 1, 0);
    nap(), sigwaitinfo(&set, &info), sigwaitinfo(&set, &second);
    SHOW("two timers with one signal", info.si_int + second.si_int);

    timer = start(CLOCK_MONOTONIC, by_signal(SIGUSR1, 0), 1, 1);
    nap(), sigwaitinfo(&set, &info);
    CHECK("overrun", info.si_overrun >= 3 && timer_getoverrun(timer) == info.si_overrun);
    reap(CHILD(SHOW("timer of the parent", timer_gettime(timer, &left))));
    timer_delete(timer);

    sem_init(&done, 0, 0);
    struct sigevent event = {.sigev_notify = SIGEV_THREAD, .sigev_notify_function = post};
    event.sigev_value.sival_ptr = &done;
    start(CLOCK_MONOTONIC, event, 1, 0);
    SHOW("SIGEV_THREAD", sem_wait(&done));
    timer_gettime(start(CLOCK_MONOTONIC, (struct sigevent){.sigev_notify = SIGEV_NONE}, 900000, 0), &left);
    SHOW("SIGEV_NONE", (left.it_value.tv_sec + 50) / 100);
    SHOW("bad signal", timer_create(CLOCK_MONOTONIC, &(struct sigevent){.sigev_signo = 99}, &timer));
    SHOW("raw clock", timer_create(CLOCK_MONOTONIC_RAW, NULL, &timer));
}

static void *work(void *unused) {
    while (now(CLOCK_THREAD_CPUTIME_ID) < 30 * MS) now(CLOCK_MONOTONIC), sched_yield();
    return unused;
}

static long used_ms(struct rusage usage) {
    timeradd(&usage.ru_utime, &usage.ru_stime, &usage.ru_utime);
    return usage.ru_utime.tv_sec * 1000 + usage.ru_utime.tv_usec / 1000;
}

static void cpu_time(void) {
    struct rusage usage;
    int64_t before = now(CLOCK_PROCESS_CPUTIME_ID);
    nanosleep(&SPEC(200), NULL);
    CHECK("sleep is free", now(CLOCK_PROCESS_CPUTIME_ID) - before < 150 * MS);
    pthread_join(start_thread(work, NULL), NULL);
    before = now(CLOCK_THREAD_CPUTIME_ID);
    CHECK("only the process counts another thread", now(CLOCK_PROCESS_CPUTIME_ID) - before >= 30 * MS);
    wait4(CHILD(work(NULL)), NULL, 0, &usage);
    CHECK("usage of a child", used_ms(usage) >= 29);
    getrusage(RUSAGE_CHILDREN, &usage);
    CHECK("usage of all children", used_ms(usage) >= 29);
    SHOW("usage of nobody", getrusage(7, &usage));

    struct itimerval soon = {.it_value = VAL(1)};
    show_exit("ITIMER_PROF", CHILD(setitimer(ITIMER_PROF, &soon, NULL); for (;;) sched_yield()));
    show_exit("CPU timer", CHILD(start(CLOCK_THREAD_CPUTIME_ID, by_signal(SIGUSR2, 0), 1, 0); for (;;) sched_yield()));
}

int main(void) {
    struct timex state = {0};
    cpu_time();
    posix_timers();
    SHOW_OK("adjtimex", adjtimex(&state));
    CHECK("its time", labs(state.time.tv_sec - time(NULL)) < 100);
    SHOW("its tolerance", state.tolerance);
    SHOW("monotonic clock", clock_adjtime(CLOCK_MONOTONIC, &(struct timex){0}));
}

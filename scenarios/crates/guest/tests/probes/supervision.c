/* What process managers use: pidfds, subreapers, job control, limits and scheduling settings. */
#include "probe.h"

#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#define BY_PIDFD 3

static void pidfds(char *program) {
    siginfo_t info;
    pid_t child = CHILD(pause());
    int fd = MUST(syscall(SYS_pidfd_open, child, O_NONBLOCK));
    show_poll("running", fd);
    SHOW("nonblocking wait", waitid(BY_PIDFD, fd, &info, WEXITED));
    SHOW("directory", syscall(SYS_pidfd_send_signal, open("/proc/self", O_RDONLY), SIGWINCH, NULL, 0));
    SHOW_OK("policy of the parent", sched_getscheduler(getppid()));
    SHOW("thread of another process", syscall(SYS_tgkill, getpid(), child, SIGKILL));
    SHOW("signal", syscall(SYS_pidfd_send_signal, fd, SIGTERM, NULL, 0));
    await(fd, POLLIN), MUST(waitid(BY_PIDFD, fd, &info, WEXITED));
    printf("code %d, status %d\n", info.si_code, info.si_status);
    SHOW("signal after the wait", syscall(SYS_pidfd_send_signal, fd, SIGTERM, NULL, 0));

    char *argv[] = {program, "exit", NULL};
    uint64_t args[12] = {CLONE_PIDFD, (uintptr_t)&fd, 0, 0, SIGCHLD};
    if (MUST(syscall(SYS_clone3, args, sizeof args)) == 0)
        _exit(syscall(SYS_execveat, open(program, O_RDONLY), "", argv, NULL, AT_EMPTY_PATH));
    MUST(waitid(BY_PIDFD, fd, &info, WEXITED));
    SHOW("clone3 and execveat", info.si_status);
    SHOW("short arguments", syscall(SYS_clone3, args, 8));
}

static void subreaper(void) {
    sigset_t set = mask(SIG_BLOCK, SIGCHLD);
    int go[2];
    MUST(pipe(go)), MUST(prctl(PR_SET_CHILD_SUBREAPER, 1));
    reap(CHILD(CHILD(take_byte(go[0]), nap(), _exit(5))));
    sigwaitinfo(&set, NULL), put(go[1], "x"), sigwaitinfo(&set, NULL);
    show_exit("adopted", -1);
}

static void job_control(int number) {
    sigset_t set = mask(SIG_BLOCK, SIGCHLD);
    siginfo_t info;
    int to[2], from[2], status;
    MUST(pipe(to)), MUST(pipe(from)), signal(SIGTSTP, SIG_DFL), handle(SIGCONT, count_signal, SA_RESTART);
    pid_t child = CHILD(for (;;) take_byte(to[0]), put(from[1], caught[SIGCONT] ? "continued" : "no signal"));
    setpgid(child, child), nap(), kill(child, number), sigwaitinfo(&set, &info);
    printf("SIGCHLD: code %d, status %d, child %d\n", info.si_code, info.si_status, info.si_pid == child);
    waitpid(child, &status, WUNTRACED);
    SHOW("stopped", status);
    SHOW("reported once", waitpid(child, &status, WUNTRACED | WNOHANG));
    put(to[1], "x"), nap(), show_poll("no answer", from[0]);
    kill(-child, SIGCONT), waitid(P_PID, child, &info, WCONTINUED);
    printf("waitid: code %d, status %d\n", info.si_code, info.si_status);
    show_read("answer", from[0]);
    handle(SIGCHLD, count_signal, SA_NOCLDSTOP), sigwaitinfo(&set, NULL);
    kill(child, number), waitpid(child, &status, WUNTRACED);
    SHOW("SA_NOCLDSTOP", sigtimedwait(&set, NULL, &SPEC(1)));
    kill(child, SIGKILL), show_exit("killed while stopped", child);
}

static void settings(void) {
    cpu_set_t cpus = {0};
    struct rlimit limit;
    int cpu = sched_getcpu();
    CPU_SET(cpu, &cpus);
    MUST(sched_setaffinity(0, sizeof cpus, &cpus)), MUST(setpriority(PRIO_PROCESS, 0, 99));
    MUST(sched_setscheduler(0, SCHED_IDLE, &(struct sched_param){0}));
    MUST(setrlimit(RLIMIT_NOFILE, &(struct rlimit){50, 60})), MUST(prctl(PR_SET_TIMERSLACK, 7));
    reap(CHILD({
        sched_getaffinity(0, sizeof cpus, &cpus), getrlimit(RLIMIT_NOFILE, &limit);
        printf("%d CPU, nice %d, policy %d\n", CPU_COUNT(&cpus), getpriority(PRIO_PROCESS, 0), sched_getscheduler(0));
        printf("files %lu of %lu, slack %d\n", limit.rlim_cur, limit.rlim_max, prctl(PR_GET_TIMERSLACK));
        SHOW("beyond the limit", dup2(1, 50));
    }));
    SHOW("soft above hard", setrlimit(RLIMIT_NOFILE, &(struct rlimit){61, 60}));
    SHOW("no processor", sched_setaffinity(0, sizeof cpus, &(cpu_set_t){0}));
    SHOW("bad priority", sched_setparam(0, &(struct sched_param){1}));
    SHOW("highest priority", sched_get_priority_max(SCHED_FIFO));
    SHOW("no such thread", sched_getscheduler(0x7fffffff));
}

int main(int argc, char **argv) {
    if (argc > 1) return 9;
    pidfds(argv[0]);
    reap(CHILD(subreaper()));
    reap(CHILD(job_control(SIGSTOP)));
    reap(CHILD(job_control(SIGTSTP)));
    settings();
}

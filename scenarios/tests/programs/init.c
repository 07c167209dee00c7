// Checks what Linux guarantees to process 1, once a second.
// It also passes under `unshare --pid --fork --mount-proc`.
#define _GNU_SOURCE
#include <assert.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

static volatile sig_atomic_t sender;

static void note_sender(int signal, siginfo_t *info, void *context) {
    (void)signal, (void)context;
    sender = info->si_pid;
}

static void *signal_thread(void *target) {
    assert(getpid() == 1 && gettid() > 1 && pthread_kill(*(pthread_t *)target, SIGUSR1) == 0);
    return NULL;
}

static void check_children(void) {
    int status, file = open("/data/lock", O_CREAT | O_RDWR, 0600);
    struct flock lock = {.l_type = F_WRLCK};
    assert(fcntl(file, F_SETLK, &lock) == 0);
    if (fork() == 0) {
        assert(getppid() == 1 && fcntl(file, F_GETLK, &lock) == 0 && lock.l_pid == 1);
        assert(!kill(1, SIGTERM) && !kill(1, SIGKILL) && !kill(1, SIGSTOP) && !kill(1, SIGSEGV));
        if (fork() == 0) {
            usleep(100000);
            _exit(getppid() == 1 ? 7 : 8);
        }
        _exit(0);
    }
    assert(wait(&status) > 1 && status == 0);
    assert(wait(&status) > 1 && WEXITSTATUS(status) == 7);
}

static void check_signals(void) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigprocmask(SIG_BLOCK, &set, NULL);
    assert(kill(1, SIGTERM) == 0 && sigwaitinfo(&set, NULL) == SIGTERM);
    assert(raise(SIGTERM) == 0 && sigprocmask(SIG_UNBLOCK, &set, NULL) == 0);
    sigaction(SIGUSR1, &(struct sigaction){.sa_sigaction = note_sender, .sa_flags = SA_SIGINFO}, NULL);
    pthread_t self = pthread_self(), other;
    sender = 0;
    assert(!pthread_create(&other, NULL, signal_thread, &self) && !pthread_join(other, NULL) && sender == 1);
}

static int run_tool(const char *name, char **args) {
    if (!strcmp(name, "abort")) abort();
    if (!strcmp(name, "setcap")) {
        unsigned value[5] = {VFS_CAP_REVISION_2 | VFS_CAP_FLAGS_EFFECTIVE, 1 << CAP_KILL};
        return setxattr(args[0], "security.capability", value, sizeof value, 0);
    }
    if (!strcmp(name, "confine")) return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || execv(args[0], args);
    if (!strcmp(name, "drop")) return setuid(5) || execv(args[0], args);
    struct __user_cap_data_struct sets[2];
    syscall(SYS_capget, &(struct __user_cap_header_struct){_LINUX_CAPABILITY_VERSION_3, 0}, sets);
    printf("%s: user %d, kill %d, secure %lu\n", name, geteuid(), sets[0].effective >> CAP_KILL & 1, getauxval(AT_SECURE));
    return 0;
}

int main(int count, char **args) {
    if (count > 1) return run_tool(args[1], args + 2);
    assert(getpid() == 1 && gettid() == 1 && getppid() == 0);
    assert(setrlimit(RLIMIT_NOFILE, &(struct rlimit){100, 100}) == 0 && dup2(0, 100) < 0);
    for (;; sleep(1)) {
        check_children();
        check_signals();
        assert(wait(NULL) < 0);
        dprintf(1, "behaves as process 1\n");
    }
}

/* Creating, replacing, signalling and waiting for processes. With arguments, the probe acts as its own child. */
#include "probe.h"
#include <sys/shm.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/resource.h>

static char *self, *environment[] = {"PROBE=set", NULL};

static int after_exec(const char *role) {
    if (!strcmp(role, "inspect")) {
        show_read("inherited pipe", 100);
        SHOW("close-on-exec descriptor", fcntl(101, F_GETFD));
        printf("environment: %s\n", getenv("PROBE") ?: "missing");
        CHECK("exec resets a handler", signal(SIGUSR1, SIG_DFL) == SIG_DFL);
        CHECK("exec keeps an ignored signal", signal(SIGUSR2, SIG_DFL) == SIG_IGN);
    }
    nap();
    return gettid() == getpid() ? 7 : 8;
}

static void become(char *role) {
    execve(self, (char *[]){self, role, NULL}, environment);
    _exit(127);
}

static void *idle(void *unused) {
    for (;;) pause();
    return unused;
}

static void *exec_thread(void *unused) { return become("exit"), unused; }
static void *exit_thread(void *unused) { return _exit(9), unused; }

static pid_t vfork_child(int exec) {
    pid_t child = vfork();
    if (child == 0 && exec) become("exit");
    if (child == 0) _exit(4);
    return MUST(child);
}

static void creation(void) {
    int p[2];
    pid_t parent = getpid(), child;
    char *arguments[] = {self, "exit", NULL};
    show_exit("fork", CHILD(CHECK("getppid names the parent", getppid() == parent); _exit(3)));
    show_exit("exit code above 255", CHILD(_exit(258)));
    show_exit("vfork and exit", vfork_child(0));
    show_exit("vfork and exec", vfork_child(1));
    SHOW("execve of a missing file", execve("missing", arguments, environment));
    close(MUST(open("plain", O_CREAT | O_WRONLY, 0600)));
    SHOW("execve without permission", execve("plain", arguments, environment));
    SHOW_ERROR("posix_spawn of a missing file", posix_spawn(&child, "missing", NULL, NULL, arguments, environment));
    SHOW_ERROR("posix_spawn", posix_spawn(&child, self, NULL, NULL, arguments, environment));
    show_exit("spawned child", child);
    MUST(pipe2(p, O_CLOEXEC));
    put(p[1], "hello");
    show_exit("exec", CHILD(dup2(p[0], 100); dup3(p[0], 101, O_CLOEXEC); handle(SIGUSR1, count_signal, 0);
                            signal(SIGUSR2, SIG_IGN); become("inspect")));
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, p[1], 1);
    char *shell[] = {"sh", "-c", "printf %s $(echo $PROBE); exit 5", NULL};
    SHOW_ERROR("posix_spawn of a shell", posix_spawn(&child, "/bin/sh", &actions, NULL, shell, environment));
    close(p[1]);
    show_read("its output", p[0]);
    show_read("end of its output", p[0]);
    show_exit("the shell", child);
    close(p[0]);
    show_exit("exec with other threads", CHILD(start_thread(idle, NULL); nap(); become("exit")));
    show_exit("exec from a non-main thread", CHILD(start_thread(exec_thread, NULL); idle(NULL)));
    show_exit("exit from a non-main thread", CHILD(start_thread(exit_thread, NULL); idle(NULL)));
}

static void waiting(void) {
    int p[2], status;
    siginfo_t info;
    struct rusage usage;
    SHOW("wait without children", wait(NULL));
    SHOW("waitid without children", waitid(P_ALL, 0, &info, WEXITED | WNOHANG));
    sigset_t set = mask(SIG_BLOCK, SIGCHLD);
    MUST(pipe(p));
    pid_t child = CHILD(close(p[1]); take_byte(p[0]); _exit(6));
    SHOW("WNOHANG with a running child", waitpid(child, &status, WNOHANG));
    info.si_pid = 1;
    CHECK("waitid with WNOHANG clears si_pid", waitid(P_PID, child, &info, WEXITED | WNOHANG) == 0 && !info.si_pid);
    SHOW("waitpid with bad options", waitpid(child, &status, 0x100));
    SHOW("waitid without a state", waitid(P_PID, child, &info, WNOHANG));
    SHOW("waitpid for a process that is not a child", waitpid(getpid(), &status, 0));
    close_pair(p);
    SHOW("waitid with WNOWAIT", waitid(P_PID, child, &info, WEXITED | WNOWAIT));
    CHECK("it describes the exit", info.si_pid == child && info.si_code == CLD_EXITED && info.si_status == 6);
    SHOW("sigwaitinfo for SIGCHLD", sigwaitinfo(&set, &info));
    CHECK("it describes the exit", info.si_pid == child && info.si_code == CLD_EXITED && info.si_status == 6);
    SHOW("signal 0 to a zombie", kill(child, 0));
    CHECK("wait4 reaps it", wait4(-1, &status, WNOHANG, &usage) == child && WEXITSTATUS(status) == 6);
    SHOW("second wait", waitpid(child, &status, 0));
    mask(SIG_UNBLOCK, SIGCHLD);
    handle(SIGCHLD, count_signal, SA_RESTART);
    reap(CHILD(nap()));
    SHOW("SIGCHLD count", caught[SIGCHLD]);
    signal(SIGCHLD, SIG_IGN);
    CHILD(nap());
    SHOW("wait with SIGCHLD ignored", wait(NULL));
    signal(SIGCHLD, SIG_DFL);
}

static void deaths(void) {
    pid_t child = CHILD(idle(NULL));
    kill(child, SIGTERM);
    show_exit("terminated child", child);
    child = CHILD(start_thread(idle, NULL); idle(NULL));
    nap();
    kill(child, SIGKILL);
    show_exit("killed child with two threads", child);
    show_exit("child that kills itself", CHILD(raise(SIGKILL)));
    show_exit("abort", CHILD(setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}); abort()));
    show_exit("fault", CHILD(setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}); *(volatile char *)bad_address = 1));
    pid_t leader = CHILD(idle(NULL)), member = CHILD(idle(NULL));
    MUST(setpgid(leader, leader));
    MUST(setpgid(member, leader));
    CHECK("getpgid names the new group", getpgid(member) == leader && getpgrp() != leader);
    SHOW("killpg", killpg(leader, SIGTERM));
    show_exit("group member", member);
    show_exit("wait for the group", -leader);
    reap(CHILD(CHECK("setsid starts a session", setsid() == getpid() && getsid(0) == getpid());
               SHOW("second setsid", setsid())));
}

/* Runs in a grandchild, which outlives its parent. */
static void orphan(int ready, int result) {
    pid_t parent = getppid();
    sigset_t set = mask(SIG_BLOCK, SIGUSR1);
    MUST(prctl(PR_SET_PDEATHSIG, SIGUSR1));
    put(ready, "x");
    SHOW("signal at the parent's death", sigwaitinfo(&set, NULL));
    CHECK("the orphan has a new parent", getppid() != parent);
    put(result, "done");
}

static void orphans(void) {
    int ready[2], result[2];
    MUST(pipe(ready));
    MUST(pipe(result));
    reap(CHILD(CHILD(orphan(ready[1], result[1])); take_byte(ready[0])));
    close(result[1]);
    show_read("message from the orphan", result[0]);
    show_read("read after it exits", result[0]);
    SHOW("wait for a grandchild", wait(NULL));
}

static void own_files(void) {
    char path[4096] = "";
    struct stat named, running;
    MUST(readlink("/proc/self/exe", path, sizeof path - 1));
    MUST(stat(path, &running));
    MUST(stat(self, &named));
    CHECK("/proc/self/exe names this program", named.st_dev == running.st_dev && named.st_ino == running.st_ino);
    show_exit("exec of /proc/self/exe", CHILD(self = "/proc/self/exe"; become("exit")));
    MUST(dup2(MUST(open("plain", O_RDONLY)), 100));
    memset(path, 0, sizeof path);
    MUST(readlink("/proc/self/fd/100", path, sizeof path - 1));
    printf("/proc/self/fd names the file: %s\n", basename(path));
    SHOW("/proc/self/fd of a closed descriptor", readlink("/proc/self/fd/999", path, sizeof path));

    /* Another user may own the inherited stdout, so reopen a pipe of this process. */
    int p[2];
    MUST(pipe(p));
    pid_t child = CHILD(dup2(p[1], 1); put(MUST(open("/dev/stdout", O_WRONLY)), "reopened"));
    close(p[1]);
    show_read("data written to /dev/stdout", p[0]);
    show_exit("its writer", child);
}

static void shared_memory(void) {
    struct shmid_ds status;
    int id = MUST(shmget(IPC_PRIVATE, 4096, 0600)), *word = shmat(id, NULL, 0);
    show_exit("a child that writes shared memory", CHILD(*word = 7));
    SHOW("the word", *word);
    SHOW("attachments", shmctl(id, IPC_STAT, &status) ?: (long)status.shm_nattch);
    SHOW("removal", shmctl(id, IPC_RMID, NULL) + shmdt(word));
    SHOW("status of a removed segment", shmctl(id, IPC_STAT, &status));
}

int main(int argc, char **argv) {
    self = argv[0];
    if (argc > 1) return after_exec(argv[1]);
    creation();
    waiting();
    deaths();
    orphans();
    own_files();
    shared_memory();
}

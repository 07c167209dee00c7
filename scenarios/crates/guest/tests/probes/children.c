/* The errors of wait4, waitid, setpgid and setsid. */
#include "probe.h"
#include <limits.h>

#define NO_PROCESS 0x3fffffff /* Above every pid_max. */

static siginfo_t info;

static void end(pid_t child) {
    MUST(kill(child, SIGKILL));
    show_exit("child", child);
}

static void waiting(void) {
    SHOW("no children", wait4(-1, NULL, WNOHANG, NULL));
    SHOW("waitid without children", waitid(P_ALL, 0, &info, WEXITED));
    pid_t child = CHILD(pause());
    SHOW("a running child", wait4(child, NULL, WNOHANG, NULL));
    SHOW("an option of waitid", wait4(child, NULL, WNOWAIT, NULL));
    SHOW("the lowest pid", wait4(INT_MIN, NULL, 0, NULL));
    SHOW("itself", wait4(getpid(), NULL, 0, NULL));
    SHOW("an empty group", wait4(-NO_PROCESS, NULL, 0, NULL));
    SHOW("only clones", wait4(child, NULL, __WCLONE, NULL));
    SHOW("no kind of change", waitid(P_PID, child, &info, WNOHANG));
    SHOW("pid 0", waitid(P_PID, 0, &info, WEXITED));
    SHOW("a negative group", waitid(P_PGID, -1, &info, WEXITED));
    SHOW("an unknown id type", waitid(9, child, &info, WEXITED));
    SHOW("a closed pidfd", waitid(3, BAD_FD, &info, WEXITED));
    SHOW("no pidfd", waitid(3, STDOUT_FILENO, &info, WEXITED));
    end(child);

    child = CHILD();
    MUST(waitid(P_PID, child, &info, WEXITED | WNOWAIT));
    SHOW("a zombie cannot stop", waitid(P_PID, child, &info, WSTOPPED | WNOHANG));
    SHOW("a group for a zombie", setpgid(child, 0));
    SHOW("a bad status", wait4(-child, bad_address, 0, NULL));
    SHOW("which still reaps", wait4(child, NULL, 0, NULL));
    child = CHILD();
    SHOW("a bad usage", wait4(child, NULL, 0, bad_address));
    SHOW("which still reaps", wait4(child, NULL, 0, NULL));
    child = CHILD();
    SHOW("a bad siginfo", waitid(P_PID, child, bad_address, WEXITED));
    SHOW_OK("which still reaps", wait4(child, NULL, 0, NULL));
}

static void groups(void) {
    int ready[2];
    SHOW("a negative group", setpgid(0, -1));
    SHOW("no such process", setpgid(NO_PROCESS, 0));
    SHOW("the parent", setpgid(getppid(), 0));
    SHOW("no such group", setpgid(0, NO_PROCESS));
    SHOW("getpgid", getpgid(NO_PROCESS));
    SHOW("getsid", getsid(NO_PROCESS));
    MUST(pipe2(ready, O_CLOEXEC));
    pid_t child = CHILD(MUST(setsid()); SHOW("a second session", setsid()); SHOW("a session leader", setpgid(0, 0));
                        put(ready[1], "x"); pause());
    take_byte(ready[0]);
    SHOW("a child in another session", setpgid(child, 0));
    SHOW("a group in another session", setpgid(0, child));
    end(child);

    child = CHILD(execl("/bin/sleep", "sleep", "60", NULL));
    close(ready[1]);
    take_byte(ready[0]);
    SHOW("a child after execve", setpgid(child, 0));
    end(child);
    SHOW("a new group", setpgid(0, 0));
    SHOW("a session for a group leader", setsid());
}

int main(void) {
    waiting();
    reap(CHILD(groups()));
}

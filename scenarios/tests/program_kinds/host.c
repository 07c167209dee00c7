/* Tries what the supervisor needs of its host. If the host forbids a step, prints it and exits with 1. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

static void require(int has_succeeded, const char *feature) {
    if (has_succeeded) return;
    printf("this host forbids %s: %s", feature, strerror(errno));
    exit(1);
}

int main(void) {
    int user = geteuid();
    pid_t child = fork();
    if (child < 0) abort();
    if (child == 0) return pause();
    int error = ptrace(PTRACE_SEIZE, child, 0, 0) == 0 ? 0 : errno;
    kill(child, SIGKILL);
    waitpid(child, NULL, 0);
    errno = error;
    require(error == 0, "ptrace");

    require(unshare(CLONE_NEWUSER | CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWIPC) == 0, "user namespaces");
    /* AppArmor on Ubuntu allows the namespace, but no capability in it. */
    int map = open("/proc/self/uid_map", O_WRONLY);
    require(map >= 0 && dprintf(map, "1000 %d 1", user) > 0, "mapping a user into a user namespace");
    require(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0, "mounts in user namespaces");
}

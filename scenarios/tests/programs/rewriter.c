// Replaces version.txt each time it is opened. A lease blocks the opener until then, so whoever
// starts later reads another version, however the host schedules this process.
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <unistd.h>

static int publish(int version) {
    int file = open("version.new", O_WRONLY | O_CREAT | O_EXCL, 0644);
    if (file < 0 || dprintf(file, "%d\n", version) < 0) err(1, "write");
    if (fcntl(file, F_SETLEASE, F_WRLCK)) err(1, "lease");
    if (rename("version.new", "version.txt")) err(1, "rename");
    return file;
}

int main(void) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    sigset_t opened;
    sigemptyset(&opened);
    sigaddset(&opened, SIGIO);
    sigprocmask(SIG_BLOCK, &opened, NULL);
    int file = publish(0);
    dprintf(1, "ready\n");
    for (int version = 1, number; !sigwait(&opened, &number); version++) {
        int next = publish(version);
        close(file);
        file = next;
    }
}

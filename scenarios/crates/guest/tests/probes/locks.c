/* Locks on the machine's own files, and on the executable, which belongs to the host. */
#include "probe.h"
#include <sys/file.h>

static int lock(int fd, int command, short type, off_t start, off_t len) {
    return fcntl(fd, command, &(struct flock){.l_type = type, .l_start = start, .l_len = len});
}

static void show_holder(const char *label, const char *path, off_t start) {
    struct flock l = {.l_type = F_WRLCK, .l_start = start};
    reap(CHILD(MUST(fcntl(open(path, O_RDONLY), F_GETLK, &l));
               printf("%s: type %d, %ld+%ld, %s\n", label, l.l_type, l.l_start, l.l_len,
                      l.l_pid == getppid() ? "parent" : l.l_pid == -1 ? "description" : "nobody")));
}

static void whole_file(const char *path) {
    int first = MUST(open(path, O_RDONLY)), second = MUST(open(path, O_RDONLY)), copy = dup(first);
    SHOW("flock", flock(first, LOCK_EX | LOCK_NB));
    SHOW("bad operation", flock(first, 0));
    SHOW("through a duplicate", flock(copy, LOCK_EX | LOCK_NB));
    close(copy);
    SHOW("through another description", flock(second, LOCK_SH | LOCK_NB));
    reap(CHILD(flock(first, LOCK_SH)));
    SHOW("after a child's downgrade", flock(second, LOCK_SH | LOCK_NB));
    pid_t child = CHILD(close(first); MUST(flock(second, LOCK_EX)));
    nap();
    MUST(dup2(1, first));
    show_exit("waiter after dup2", child);
    close(first), close(second);
}

static void ranges(const char *path) {
    int fd = MUST(open(path, O_RDONLY));
    SHOW("write lock without access", lock(fd, F_SETLK, F_WRLCK, 0, 0));
    SHOW("negative start", lock(fd, F_SETLK, F_RDLCK, 1, -2));
    SHOW("overflow", lock(fd, F_SETLK, F_RDLCK, INT64_MAX, 2));
    MUST(lock(fd, F_SETLK, F_RDLCK, 10, 10)), MUST(lock(fd, F_SETLK, F_RDLCK, 30, -10));
    show_holder("merged", path, 0);
    MUST(lock(fd, F_SETLK, F_UNLCK, 12, 3));
    show_holder("split", path, 12);
    MUST(lock(fd, F_OFD_SETLK, F_RDLCK, 100, 0));
    close(dup(fd));
    show_holder("after closing a duplicate", path, 0);
    close(fd);
    show_holder("after the last close", path, 0);
}

/* Each of three processes locks one byte and waits for the next, in a cycle or in a chain. */
static int deadlocks(int fd, int bytes) {
    int ready[2], go[2], status, count = 0;
    MUST(pipe(ready)), MUST(pipe(go));
    for (int i = 0; i < 3; i++) {
        CHILD(MUST(lock(fd, F_SETLK, F_WRLCK, i, 1)); put(ready[1], "x"); take_byte(go[0]); if (i == 2) nap();
              _exit(lock(fd, F_SETLKW, F_WRLCK, (i + 1) % bytes, 1) < 0 && errno == EDEADLK));
        take_byte(ready[0]);
    }
    put(go[1], "xxx");
    while (wait(&status) > 0) count += WEXITSTATUS(status);
    return count;
}

int main(int count, char **arguments) {
    (void)count;
    whole_file(arguments[0]), ranges(arguments[0]);
    int fd = MUST(creat("file", 0600));
    whole_file("file"), ranges("file");
    SHOW("EDEADLK in a cycle", deadlocks(fd, 3));
    SHOW("EDEADLK in a chain", deadlocks(fd, 4));
}

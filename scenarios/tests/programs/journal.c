/* Updates its files twice, and exits if a restart finds them inconsistent. The argument selects a mistake. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static long size_of(const char *path) {
    struct stat status;
    return stat(path, &status) == 0 ? status.st_size : -1;
}

static int append(const char *path, int flags) {
    int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | flags, 0600);
    return write(fd, "x", 1) == 1 ? fd : -1;
}

static int is_damaged(const char *path) {
    char byte = 0;
    int fd = open(path, O_RDONLY);
    return fd >= 0 && (read(fd, &byte, 1) != 1 || byte != 'x');
}

int main(int argc, char **argv) {
    if (argc < 2 || chdir("/data") != 0) return 2;
    if (is_damaged("state") || size_of("index") > size_of("log")) {
        puts("error: inconsistent files");
        return 1;
    }
    /* Only a restart finds a state to rewrite. */
    if (!strcmp(argv[1], "recovery") && size_of("state") > 0) append("state", O_TRUNC);
    for (int update = 0; update < 2; update++) {
        usleep(100000);
        /* In place, the state is empty between two system calls. */
        int is_in_place = !strcmp(argv[1], "in-place");
        int state = append(is_in_place ? "state" : "state.new", O_TRUNC);
        if (is_in_place) continue;
        if (fsync(state) != 0 && strcmp(argv[1], "ignores-errors")) return 2;
        if (rename("state.new", "state") != 0) return 2;
        /* The index refers to the log, which must therefore be durable first. */
        int log = append("log", 0);
        if (strcmp(argv[1], "late-sync") && fsync(log) != 0) return 2;
        if (fsync(append("index", 0)) != 0 || fsync(log) != 0) return 2;
    }
    return pause();
}

/* Updates its files five times, and exits if a restart finds them inconsistent. The argument selects a mistake. */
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

int main(int argc, char **argv) {
    if (argc < 2 || chdir("/data") != 0) return 2;
    if (size_of("state") == 0 || size_of("index") > size_of("log")) {
        puts("error: inconsistent files");
        return 1;
    }
    for (int update = 0; update < 5; update++) {
        usleep(100000);
        /* In place, the state is empty between two system calls. */
        int is_in_place = !strcmp(argv[1], "in-place");
        int state = append(is_in_place ? "state" : "state.new", O_TRUNC);
        if (is_in_place) continue;
        if (fsync(state) != 0 || rename("state.new", "state") != 0) return 2;
        /* The index refers to the log, which must therefore be durable first. */
        int log = append("log", 0);
        if (strcmp(argv[1], "late-sync") && fsync(log) != 0) return 2;
        if (fsync(append("index", 0)) != 0 || fsync(log) != 0) return 2;
    }
    return pause();
}

/* A file from O_TMPFILE keeps its content, its flags and its ability to get a name. */
#include "probe.h"

int main(void) {
    int fd = MUST(open(".", O_TMPFILE | O_RDWR, 0640));
    char link[32];
    struct stat status;
    for (int round = 0; round < 8; round++) {
        put(fd, "line");
        nap();
        MUST(fstat(fd, &status));
        printf("size %ld, mode %o, flags %o\n", (long)status.st_size, status.st_mode, fcntl(fd, F_GETFL));
    }
    sprintf(link, "/proc/self/fd/%d", fd);
    SHOW("link", linkat(AT_FDCWD, link, AT_FDCWD, "named", AT_SYMLINK_FOLLOW));
    close(fd);
    show_read("content", open("named", O_RDONLY));
}

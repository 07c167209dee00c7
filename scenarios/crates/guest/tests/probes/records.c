/* Treats a file of the output directory as a regular file. Runs only under the supervisor. */
#include "probe.h"
#include <sys/file.h>

int main(void) {
    int fd = MUST(open("file", O_RDWR | O_CREAT | O_TRUNC, 0644));
    MUST(flock(fd, LOCK_EX)), MUST(lockf(fd, F_LOCK, 0));
    put(fd, "write\n");
    MUST(ftruncate(fd, 0)), MUST(lseek(fd, 0, SEEK_END)), MUST(fsync(fd));
    MUST(pwrite(fd, "pwrite\n", 7, 0));
    put(MUST(open("file", O_WRONLY)), "reopened\n");
    put(fd, "at exit");
    return read(fd, &(char){0}, 1) != 0 || mmap(NULL, 1, PROT_WRITE, MAP_SHARED, fd, 0) != MAP_FAILED;
}

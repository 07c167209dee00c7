/* Regular files, directories, durability calls, shared mappings and locks between processes. */
#include "probe.h"
#include <dirent.h>
#include <sys/file.h>

static char buffer[64];

static long size_of(int fd) {
    struct stat status;
    return fstat(fd, &status) < 0 ? -1 : status.st_size;
}

static void contents(void) {
    SHOW("open of a missing file", open("data", O_RDONLY));
    SHOW("open of a bad address", open(bad_address, O_RDONLY));
    int fd = MUST(open("data", O_CREAT | O_EXCL | O_RDWR, 0666));
    SHOW("exclusive creation again", open("data", O_CREAT | O_EXCL | O_RDWR, 0666));
    SHOW("write", write(fd, "hello world", 11));
    show_read("read at the end", fd);
    SHOW("pwrite", pwrite(fd, "W", 1, 6));
    show_text("pread", buffer, pread(fd, buffer, sizeof buffer, 6));
    SHOW("pread at a negative offset", pread(fd, buffer, 1, -1));
    SHOW("lseek from the end", lseek(fd, -3, SEEK_END));
    SHOW("lseek before the start", lseek(fd, -1, SEEK_SET));
    reap(CHILD(take_byte(fd)));
    show_read("read after a child moved the position", fd);
    put(MUST(open("data", O_WRONLY | O_APPEND | O_DSYNC)), "!");
    SHOW("size after appending", size_of(fd));
    SHOW("write to a read-only descriptor", write(MUST(open("data", O_RDONLY)), "x", 1));
    SHOW("fsync", fsync(fd));
    SHOW("fdatasync", fdatasync(fd));
    SHOW("fsync of a directory", fsync(MUST(open(".", O_RDONLY | O_DIRECTORY))));
    SHOW("fsync of a bad descriptor", fsync(BAD_FD));
    SHOW("fdatasync of a bad descriptor", fdatasync(BAD_FD));
    SHOW("fsync of a pipe", fsync(1));
    SHOW("fdatasync of a socket", fdatasync(MUST(socket(AF_INET, SOCK_STREAM, 0))));
    SHOW("ftruncate", ftruncate(fd, 5));
    SHOW("ftruncate to a negative size", ftruncate(fd, -1));
    SHOW("fallocate", fallocate(fd, 0, 0, 8192));
    SHOW("fallocate of nothing", fallocate(fd, 0, 0, 0));
    SHOW("size afterwards", size_of(fd));
    CHECK("the new part reads as zeros", pread(fd, buffer, 8, 0) == 8 && !memcmp(buffer, "hello\0\0\0", 8));
    char *map = (char *)MUST(mmap(NULL, 8192, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0));
    reap(CHILD(memcpy(map, "child", 5)));
    SHOW("msync", msync(map, 8192, MS_SYNC));
    SHOW("msync of a misaligned address", msync(map + 1, 1, MS_SYNC));
    show_text("read of a child's store", buffer, pread(fd, buffer, 5, 0));
    MUST(pwrite(fd, "again", 5, 4096));
    show_text("load of written data", map + 4096, 5);
    SHOW("munmap", munmap(map, 8192));
    SHOW("msync after munmap", msync(map, 8192, MS_SYNC));
}

static void names(void) {
    struct stat status;
    struct dirent **entries;
    SHOW("mkdir", mkdir("dir", 0777));
    SHOW("mkdir again", mkdir("dir", 0777));
    SHOW("open of a directory for writing", open("dir", O_WRONLY));
    SHOW("open below a file", open("data/x", O_RDONLY));
    int dir = MUST(open("dir", O_RDONLY)), fd = MUST(openat(dir, "b", O_CREAT | O_RDWR, 0666));
    show_read("read of a directory", dir);
    put(fd, "old");
    SHOW("rename over a file", rename("data", "dir/b"));
    show_text("the replaced file stays readable", buffer, pread(fd, buffer, 8, 0));
    SHOW("rename of a missing file", rename("data", "dir/c"));
    SHOW("link", link("dir/b", "dir/a"));
    SHOW("symlink", symlink("b", "dir/c"));
    MUST(stat("dir/c", &status));
    printf("stat: mode %o, %ld links, %ld bytes\n", status.st_mode, (long)status.st_nlink, (long)status.st_size);
    CHECK("lstat shows a link", lstat("dir/c", &status) == 0 && S_ISLNK(status.st_mode));
    int count = MUST(scandir("dir", &entries, NULL, alphasort));
    for (int i = 0; i < count; i++) printf("entry: %s\n", entries[i]->d_name);
    SHOW("rmdir of a full directory", rmdir("dir"));
    SHOW("unlink of a directory", unlink("dir"));
    for (int i = 2; i < count; i++) SHOW("unlinkat", unlinkat(dir, entries[i]->d_name, 0));
    SHOW("stat after unlink", stat("dir/a", &status));
    SHOW("rmdir", rmdir("dir"));
}

static int open_lock(void) { return MUST(open("lock", O_CREAT | O_RDWR, 0600)); }

static int lock(int fd, int command, short type, off_t start) {
    return fcntl(fd, command, &(struct flock){.l_type = type, .l_start = start, .l_len = 10});
}

static void contend_flock(int ready) {
    int fd = open_lock();
    SHOW("nonblocking flock of a held file", flock(fd, LOCK_SH | LOCK_NB));
    put(ready, "x");
    SHOW("blocking flock", flock(fd, LOCK_EX));
    show_read("written before the release", fd);
}

static void contend_record(int ready) {
    int fd = open_lock();
    struct flock holder = {.l_type = F_WRLCK};
    SHOW("F_SETLK of a held range", lock(fd, F_SETLK, F_RDLCK, 5));
    SHOW("F_SETLK of a free range", lock(fd, F_SETLK, F_WRLCK, 10));
    CHECK("F_GETLK names the holder", fcntl(fd, F_GETLK, &holder) == 0 && holder.l_pid == getppid());
    put(ready, "x");
    SHOW("F_SETLKW", lock(fd, F_SETLKW, F_WRLCK, 0));
    show_read("written before the release", fd);
}

static void locks(void) {
    int p[2], fd = open_lock();
    MUST(pipe(p));
    SHOW("flock of a bad descriptor", flock(BAD_FD, LOCK_EX));
    SHOW("flock", flock(fd, LOCK_EX));
    pid_t child = CHILD(contend_flock(p[1]));
    take_byte(p[0]);
    nap();
    put(fd, "one");
    MUST(flock(fd, LOCK_UN));
    reap(child);
    SHOW("F_SETLK", lock(fd, F_SETLK, F_WRLCK, 0));
    child = CHILD(contend_record(p[1]));
    take_byte(p[0]);
    nap();
    put(fd, " two");
    close(open_lock()); /* Closing any descriptor of the file releases the process's record locks. */
    reap(child);
    child = CHILD(MUST(flock(open_lock(), LOCK_EX)); put(p[1], "x"); nap());
    take_byte(p[0]);
    SHOW("flock that waits for the holder to exit", flock(fd, LOCK_EX));
    reap(child);
}

int main(void) {
    contents();
    names();
    locks();
}

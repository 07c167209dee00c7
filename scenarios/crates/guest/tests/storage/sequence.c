/* Runs the file operations in its arguments, and then waits for a power loss, or runs the command
   in $CUT. Without arguments, it prints the files. An operation is NAME:FILE:OFFSET:LENGTH. The
   files a and b start open and durable, and a descriptor keeps the name that it was opened by. */
#include "../probes/probe.h"

#define PAGE 4096
#define IS(text) (!strcmp(name, text))

static _Alignas(PAGE) char page[PAGE];
static int fds[3] = {-1, -1, -1}, directory, clean;

/* Writes one page at a time, so that a kernel with large folios behaves like one without. */
static void store(int fd, int byte, long offset, long length, int flags) {
    memset(page, byte, PAGE);
    for (long part; length > 0; offset += part, length -= part) {
        part = PAGE - offset % PAGE < length ? PAGE - offset % PAGE : length;
        if (pwritev2(fd, &(struct iovec){page, part}, 1, offset, flags) < 0) return;
    }
}

static int store_mapped(int fd, int byte, long offset) {
    if (offset >= lseek(fd, 0, SEEK_END)) return -1;
    char *map = (char *)MUST(mmap(NULL, PAGE, PROT_WRITE, MAP_SHARED, fd, offset / PAGE * PAGE));
    MUST(madvise(map, PAGE, MADV_RANDOM));
    map[offset % PAGE] = byte;
    MUST(msync(map, PAGE, MS_SYNC));
    return munmap(map, PAGE);
}

/* Waits for the I/O that has been started, and for a new modification time. */
static void settle(void) {
    for (int i = 0; i < 3; i++) sync_file_range(fds[i], 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE);
    for (int64_t start = now(CLOCK_REALTIME); now(CLOCK_REALTIME_COARSE) <= start;) usleep(2000);
}

/* An operation may fail, for example on a name that no longer exists. */
static int run(const char *operation, int byte) {
    char name[20], file[2] = "a", other[2] = "a";
    long offset = 0, length = 0;
    sscanf(operation, "%19[^:]:%c:%ld:%ld", name, file, &offset, &length);
    sscanf(operation, "%*[^:]:%*c:%c", other);
    int fd = fds[*file - 'a'];
    if (IS("open") || IS("rewrite")) {
        close(fd);
        return fds[*file - 'a'] = MUST(open(file, O_RDWR | O_CREAT | (IS("open") ? 0 : O_TRUNC), 0644));
    }
    if (IS("write")) return store(fd, byte, offset, length, 0), 0;
    if (IS("append")) return store(fd, byte, lseek(fd, 0, SEEK_END), offset, 0), 0;
    if (IS("dsync")) return store(fd, byte, offset, length, RWF_DSYNC), 0;
    if (IS("direct")) return fcntl(fd, F_SETFL, O_DIRECT), store(fd, byte, offset, length, 0), fcntl(fd, F_SETFL, 0);
    if (IS("msync")) return store_mapped(fd, byte, offset);
    if (IS("truncate")) return ftruncate(fd, offset);
    if (IS("allocate")) return fallocate(fd, 0, offset, length);
    if (IS("reserve")) return fallocate(fd, FALLOC_FL_KEEP_SIZE, offset, length);
    if (IS("punch")) return fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, length);
    if (IS("zero")) return fallocate(fd, FALLOC_FL_ZERO_RANGE, offset, length);
    if (IS("writeback")) return sync_file_range(fd, offset, length, SYNC_FILE_RANGE_WRITE);
    if (IS("chmod")) return fchmod(fd, 0600);
    if (IS("rename")) return rename(file, other);
    if (IS("exchange")) return renameat2(AT_FDCWD, file, AT_FDCWD, other, RENAME_EXCHANGE);
    if (IS("link")) return link(file, other);
    if (IS("unlink")) return unlink(file);
    if (IS("fsync")) return fsync(fd);
    if (IS("fdatasync")) return fdatasync(fd);
    if (IS("commit")) return fsync(directory);
    return MUST(IS("syncfs") ? syncfs(directory) : -1);
}

/* Prints the mode, and the runs of equal bytes. */
static void report(const char *name) {
    static char text[1 << 21];
    struct stat status;
    if (stat(name, &status) < 0) return;
    long size = MUST(read(open(name, O_RDONLY), text, sizeof text));
    printf(" %s=%o", name, status.st_mode & 0777);
    for (long start = 0, end = 0; start < size; start = end) {
        while (end < size && text[end] == text[start]) end++;
        printf(",%c%ld", text[start] ? text[start] : '_', end - start);
    }
}

int main(int count, char **arguments) {
    if (count == 1) return printf("=>"), report("a"), report("b"), report("c"), puts(""), 0;
    directory = MUST(open(".", O_RDONLY));
    clean = MUST(open("clean", O_RDWR | O_CREAT, 0644));
    run("open:a", 0), run("append:a:8192", 'x'), run("open:b", 0), run("append:b:8192", 'y'), run("syncfs", 0);
    for (int i = 1; i < count; i++) settle(), run(arguments[i], 'A' + i - 1);
    settle();
    MUST(fdatasync(clean)); /* Flushes only the device's cache, which an image file does not have. */
    return getenv("CUT") ? system(getenv("CUT")) != 0 : pause();
}

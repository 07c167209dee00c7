/* Timestamps, statx, openat2, special files and directory offsets. */
#include "probe.h"
#include <dirent.h>
#include <linux/openat2.h>
#include <utime.h>

static struct stat status_of(int fd) {
    struct stat status;
    MUST(fstat(fd, &status));
    return status;
}

static int64_t nanos(struct timespec time) { return time.tv_sec * 1000 * MS + time.tv_nsec; }

/* Returns the status of a file, once the clock of the file system has passed its times. */
static struct stat settled(int fd) {
    struct stat status = status_of(fd);
    while (now(CLOCK_REALTIME_COARSE) <= nanos(status.st_ctim)) nap();
    return status;
}

static void show_changes(const char *label, struct stat before, struct stat after) {
    printf("%s:%s%s\n", label, nanos(after.st_mtim) > nanos(before.st_mtim) ? " mtime" : "",
           nanos(after.st_ctim) > nanos(before.st_ctim) ? " ctime" : "");
}

#define CHANGES(fd, call) ({ struct stat old = settled(fd); MUST(call); show_changes(#call, old, status_of(fd)); })
#define TIMES(fd, call) \
    (MUST(call), printf(#call ": %ld %ld\n", nanos(status_of(fd).st_atim), nanos(status_of(fd).st_mtim)))

static void timestamps(void) {
    nap();
    int64_t start = now(CLOCK_REALTIME_COARSE);
    int fd = MUST(open("f", O_CREAT | O_RDWR, 0666)), dir = MUST(open(".", O_RDONLY));
    int64_t created = nanos(status_of(fd).st_mtim);
    CHECK("a new file is new", start <= created && created <= now(CLOCK_REALTIME));
    CHANGES(fd, write(fd, "x", 1));
    CHANGES(fd, write(fd, "", 0));
    CHANGES(fd, ftruncate(fd, 9));
    CHANGES(fd, truncate("f", 5));
    CHANGES(fd, open("f", O_CREAT | O_WRONLY, 0666));
    CHANGES(fd, open("f", O_TRUNC | O_WRONLY));
    CHANGES(fd, chown("f", getuid(), getgid()));
    CHANGES(fd, link("f", "g"));
    CHANGES(fd, rename("g", "h"));
    CHANGES(dir, rename("h", "g"));
    CHANGES(dir, unlink("g"));
    CHANGES(dir, mkdir("d", 0777));
    CHANGES(dir, creat("g", 0666));
    CHANGES(dir, creat("g", 0666));
    TIMES(fd, syscall(SYS_utime, "f", &(struct utimbuf){-1, 2}));
    TIMES(fd, syscall(SYS_utimes, "f", (struct timeval[]){{3, 4}, {5, 6}}));
    TIMES(fd, futimens(fd, (struct timespec[]){{0, UTIME_OMIT}, {7, 8}}));
    SHOW("bad nanoseconds", futimens(fd, (struct timespec[]){{0, -1}, {0, 0}}));
    SHOW("times of a missing file", utimes("missing", NULL));
    SHOW("times through O_PATH", futimens(MUST(open("f", O_PATH)), NULL));
    CHANGES(fd, futimens(fd, NULL));
    CHANGES(fd, unlink("f"));
    CHANGES(fd, fchmod(fd, 1)); /* The heartbeat of a gunicorn worker. */
    MUST(dup2(MUST(creat("other", 0666)), fd));
    CHANGES(fd, write(fd, "reused", 6));
}

static void status(void) {
    struct statx x;
    int fd = MUST(creat("sparse", 0640));
    MUST(ftruncate(fd, 1 << 20));
    CHECK("a hole takes no blocks", status_of(fd).st_blocks < 16);
    MUST(fallocate(fd, 0, 0, 1 << 16));
    CHECK("a reservation does", status_of(fd).st_blocks >= 128);
    struct stat s = status_of(fd);
    SHOW("statx", syscall(SYS_statx, fd, "", AT_EMPTY_PATH, STATX_BASIC_STATS, &x));
    printf("mode %o, %u link, %llu bytes\n", x.stx_mode, x.stx_nlink, x.stx_size);
    CHECK("it agrees with stat", x.stx_ino == s.st_ino && x.stx_uid == s.st_uid && x.stx_gid == s.st_gid &&
                                     x.stx_mtime.tv_nsec == s.st_mtim.tv_nsec);
    SHOW("statx of an empty path", syscall(SYS_statx, fd, "", 0, 0, &x));
    SHOW("statx with a reserved bit", syscall(SYS_statx, AT_FDCWD, ".", 0, 1U << 31, &x));
    SHOW("mkfifo", mkfifo("fifo", 0666));
    SHOW("mkfifo again", mkfifo("fifo", 0666));
    printf("mode %o\n", status_of(MUST(open("fifo", O_PATH))).st_mode);
    SHOW("mknod of a file", mknod("plain", 0666, 0));
}

static int open2(int dir, const char *path, int flags, int mode, int resolve) {
    return syscall(SYS_openat2, dir, path, &(struct open_how){flags, mode, resolve}, sizeof(struct open_how));
}

static void resolution(void) {
    int dir = MUST(open("d", O_PATH));
    MUST(symlink("/target", "d/link"));
    SHOW_OK("openat2", open2(dir, "../g", O_RDONLY, 0, 0));
    SHOW_OK("a mode without O_CREAT", open2(dir, "../g", O_RDONLY, 0666, 0));
    SHOW_OK("escape", open2(dir, "../new", O_CREAT, 0666, RESOLVE_BENEATH));
    SHOW_OK("creation beneath", open2(dir, "new", O_CREAT, 0666, RESOLVE_BENEATH));
    SHOW_OK("forbidden link", open2(dir, "link", O_RDONLY, 0, RESOLVE_NO_SYMLINKS));
    SHOW_OK("creation in a root", open2(dir, "../link", O_CREAT, 0666, RESOLVE_IN_ROOT));
    SHOW("it is in that root", access("d/target", F_OK));
}

static void listing(void) {
    char name[256];
    int count = 0, same = 0;
    MUST(mkdir("many", 0777));
    DIR *dir = opendir("many");
    /* Long names, so that the C library needs several calls. */
    for (int i = 0; i < 300; i++) sprintf(name, "%0200d", i), MUST(symlinkat("x", dirfd(dir), name));
    rewinddir(dir);
    SHOW("short buffer", syscall(SYS_getdents64, dirfd(dir), name, 8));
    SHOW("listing of a file", syscall(SYS_getdents64, MUST(open("g", O_RDONLY)), name, sizeof name));
    for (int i = 0; i < 100; i++) readdir(dir);
    long offset = telldir(dir);
    strcpy(name, readdir(dir)->d_name);
    while (readdir(dir)) {}
    seekdir(dir, offset);
    CHECK("seekdir returns to an entry", !strcmp(name, readdir(dir)->d_name));
    rewinddir(dir);
    for (struct dirent *entry; (entry = readdir(dir)); count++) {
        struct stat s;
        if (entry->d_type != DT_LNK) continue;
        MUST(fstatat(dirfd(dir), entry->d_name, &s, AT_SYMLINK_NOFOLLOW));
        same += s.st_ino == entry->d_ino;
        MUST(unlinkat(dirfd(dir), entry->d_name, 0));
    }
    printf("%d entries while deleting, %d links with the inode of stat\n", count, same);
    SHOW("rmdir", rmdir("many"));
}

/* The supervisor answers these without the thread if it can. */
static void status_of_descriptors(void) {
    struct stat s;
    int fd = MUST(open("described", O_CREAT | O_RDWR, 0600));
    MUST(symlink("described", "described-link"));
    int link = MUST(open("described-link", O_PATH | O_NOFOLLOW));
    CHECK("fstat of a link", syscall(SYS_fstat, link, &s) == 0 && S_ISLNK(s.st_mode));
    SHOW("fstat of a closed descriptor", syscall(SYS_fstat, BAD_FD, &s));
    SHOW("fstat of AT_FDCWD", syscall(SYS_fstat, AT_FDCWD, &s));
    SHOW("fstat to a bad address", syscall(SYS_fstat, fd, bad_address));
    CHECK("fstatat of AT_FDCWD", fstatat(AT_FDCWD, "", &s, AT_EMPTY_PATH) == 0 && S_ISDIR(s.st_mode));
    SHOW("fstatat of an empty path", fstatat(fd, "", &s, 0));
    SHOW("fstatat with an unknown flag", fstatat(AT_FDCWD, "/", &s, 1));
    memset(&s, 1, sizeof s);
    MUST(unlink("described"));
    CHECK("fstat of a deleted file", fstat(fd, &s) == 0 && s.st_nlink == 0);
    CHECK("it writes the whole structure", ((char *)&s)[sizeof s - 1] == 0);
}

int main(void) {
    timestamps();
    status();
    resolution();
    listing();
    status_of_descriptors();
}

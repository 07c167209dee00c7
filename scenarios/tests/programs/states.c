/* Sets up one kind of kernel state before it is ready, then prints and changes it. */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#define KIND(name) if (strcmp(argv[1], name) == 0)
#define SHOW(value) fprintf(stderr, "%s: %ld\n", #value, (long)(value))
enum { PAGE = 4096, RW = PROT_READ | PROT_WRITE };

/* The snapshot is taken during the sleep. */
static void ready(void) {
    fputs("ready\n", stderr);
    usleep(300000);
}

static int filled(int fd) {
    if (pwrite(fd, "x", 1, 2 * PAGE - 1) != 1) abort();
    return fd;
}

static int create(const char *name) { return filled(open(name, O_CREAT | O_RDWR, 0644)); }

static char *map(int protection, int flags, int fd) {
    return mmap(NULL, 2 * PAGE, protection, flags | (fd < 0 ? MAP_ANONYMOUS : 0), fd, 0);
}

static char *link_of(int fd) {
    static char path[32];
    sprintf(path, "/proc/self/fd/%d", fd);
    return path;
}

static struct stat status(int fd) {
    struct stat file;
    fstat(fd, &file);
    return file;
}

static struct statvfs disk(void) {
    struct statvfs result;
    statvfs("/data", &result);
    return result;
}

static int try_lock(const char *path) { return flock(open(path, O_RDONLY), LOCK_EX | LOCK_NB); }

static int one_in(int count) {
    unsigned char dice;
    getrandom(&dice, 1, 0);
    return dice % count == 0;
}

/* Maps a page, and the next one after the snapshot. Linux merges them, except in a fork. */
static char *adjacent_pages(void) {
    int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED;
    char *first = mmap((void *)0x10000000, PAGE, RW, flags, -1, 0);
    *first = 1;
    ready();
    mmap(first + PAGE, PAGE, RW, flags, -1, 0);
    return first;
}

int main(int argc, char **argv) {
    char text[256], *memory;
    int fd;
    struct shmid_ds segment;
    if (argc < 2 || chdir("/data")) return 1;
    KIND("tmpfile") {
        fd = open(".", O_TMPFILE | O_RDWR, 0644); ready();
        if (!linkat(AT_FDCWD, link_of(fd), AT_FDCWD, "a", AT_SYMLINK_FOLLOW) && argc > 2 && one_in(4)) fputs("LOST\n", stderr);
        SHOW(status(fd).st_nlink);
    }
    /* No snapshot can cover this: `mremap` needs one mapping, and the supervisor does not see it. */
    KIND("remap") {
        memory = adjacent_pages();
        if (one_in(atoi(argv[2])) && mremap(memory, 2 * PAGE, 4 * PAGE, MREMAP_MAYMOVE) != MAP_FAILED) {
            if (argv[3]) exit(1);
            fputs("LOST\n", stderr);
        }
    }
    KIND("needed-remap") {
        if (mremap(adjacent_pages(), 2 * PAGE, 4 * PAGE, MREMAP_MAYMOVE) == MAP_FAILED) fputs("LOST\n", stderr);
    }
    KIND("maps") { adjacent_pages(); fputs(fgets(text, sizeof text, fopen("/proc/self/maps", "r")), stderr); }
    KIND("seal") { fd = memfd_create("a", MFD_ALLOW_SEALING); ready(); SHOW(fcntl(fd, F_ADD_SEALS, F_SEAL_SEAL)); }
    KIND("memfd-mode") { fd = memfd_create("a", 0); ready(); SHOW(status(fd).st_mode); fchmod(fd, 0600); }
    KIND("memfd-lock") { fd = memfd_create("a", 0); ready(); SHOW(try_lock(link_of(fd))); close(fd + 1); flock(fd, LOCK_EX); }
    KIND("held-lock") { flock(fd = memfd_create("a", 0), LOCK_EX); ready(); SHOW(try_lock(link_of(fd))); flock(fd, LOCK_UN); }
    KIND("mapped-lock") { flock(fd = create("a"), LOCK_EX); map(RW, MAP_SHARED, fd); close(fd); ready(); SHOW(try_lock("a")); }
    KIND("owner") { fcntl(fd = create("a"), F_SETOWN, getpid()); ready(); SHOW(fcntl(fd, F_GETOWN)); }
    KIND("signal") { fd = socket(AF_INET, SOCK_DGRAM, 0); ready(); SHOW(fcntl(fd, F_GETSIG)); fcntl(fd, F_SETSIG, SIGUSR1); }
    KIND("protected") { memory = map(PROT_READ, MAP_SHARED, -1); ready(); mprotect(memory, PAGE, RW); SHOW(++*memory); }
    KIND("private") { *(memory = map(RW, MAP_PRIVATE, fd = create("a"))) = 7; ready(); SHOW(*memory); SHOW(ftruncate(fd, 0)); }
    KIND("other-name") {
        memory = map(RW, MAP_SHARED, fd = create("/tmp/a")); close(fd); SHOW(link("/tmp/a", "/tmp/b")); unlink("/tmp/a"); ready();
        *memory = 7; SHOW(fgetc(fopen("/tmp/b", "r"))); unlink("/tmp/b");
    }
    KIND("replaced") { fd = create("a"); unlink("a"); create("a"); ready(); SHOW(readlink(link_of(fd), text, sizeof text)); }
    KIND("fifo") { mkfifo("a", 0600); fd = open("a", O_RDWR); ready(); SHOW(status(fd).st_nlink); unlink("a"); }
    KIND("symlink") { SHOW(symlink("b", "a")); fd = open("a", O_PATH | O_NOFOLLOW); ready(); SHOW(status(fd).st_nlink); unlink("a"); }
    KIND("no-directory") { mkdir("a", 0700); fd = open("a", O_RDONLY); rmdir("a"); ready(); close(fd); SHOW(disk().f_ffree); }
    KIND("no-cwd") { mkdir("a", 0700); SHOW(chdir("a")); rmdir("../a"); ready(); SHOW(chdir("/")); SHOW(disk().f_ffree); }
    KIND("segment") { shmat(fd = shmget(0, PAGE, 0600), NULL, 0); ready(); shmctl(fd, IPC_STAT, &segment); SHOW(segment.shm_cpid); }
    KIND("segment-users") {
        shmat(fd = shmget(0, PAGE, 0600), NULL, 0); if (!fork()) { shmdt(shmat(fd, NULL, 0)); pause(); } usleep(1000); ready();
        shmctl(fd, IPC_STAT, &segment); SHOW(segment.shm_lpid); SHOW(segment.shm_nattch); SHOW(segment.shm_perm.mode);
        segment.shm_perm.mode = 0666; SHOW(shmctl(fd, IPC_SET, &segment));
    }
    KIND("async") {
        int pair[2]; sigset_t io; sigemptyset(&io); sigaddset(&io, SIGIO); sigprocmask(SIG_BLOCK, &io, NULL);
        socketpair(AF_UNIX, SOCK_STREAM, 0, pair); fcntl(*pair, F_SETOWN, getpid()); fcntl(*pair, F_SETFL, O_ASYNC); ready();
        SHOW(fcntl(*pair, F_GETOWN)); SHOW(write(pair[1], "x", 1)); SHOW(sigwaitinfo(&io, NULL)); fcntl(*pair, F_SETOWN, 0);
    }
    KIND("semaphore") {
        memory = map(RW, MAP_SHARED, fd = create("/dev/shm/a")); close(fd); unlink("/dev/shm/a"); *memory = 3; ready(); SHOW(++*memory);
    }
    KIND("library") { memory = map(RW, MAP_PRIVATE, fd = create("/tmp/a")); close(fd); *memory = 7; ready(); SHOW(++*memory); unlink("/tmp/a"); }
    KIND("deleted-library") { memory = map(RW, MAP_PRIVATE, fd = create("a")); close(fd); unlink("a"); ready(); SHOW(++*memory); }
    /* One run in `argv[2]` loses its snapshot. */
    KIND("rare-seal") { fd = memfd_create("a", MFD_ALLOW_SEALING); ready(); if (one_in(atoi(argv[2]))) fcntl(fd, F_ADD_SEALS, F_SEAL_SEAL); }
    /* After a long start-up, it becomes ready during a `vfork`. */
    KIND("vfork") {
        for (int step = 0; step < 400; step++) usleep(1000);
        if (!vfork()) { if (write(2, "ready\n", 6)) usleep(1000); _exit(0); }
        SHOW(one_in(2));
    }
    KIND("no-segment") {
        memory = shmat(fd = shmget(0, PAGE, 0600), NULL, 0); shmctl(fd, IPC_RMID, NULL); ready();
        shmdt(memory); SHOW(shmat(fd, NULL, 0));
    }
    KIND("deleted") { fd = create("a"); unlink("a"); ready(); SHOW(lseek(fd, 1, SEEK_CUR)); close(fd); SHOW(disk().f_bfree); }
    KIND("listing") { create("a"); DIR *all = opendir("."); readdir(all); ready(); while (readdir(all)) SHOW(telldir(all)); unlink("a"); }
    KIND("attribute") { fsetxattr(fd = create("a"), "user.a", "b", 1, 0); ready(); SHOW(fremovexattr(fd, "user.a")); }
    KIND("holes") { fd = create("a"); ready(); SHOW(lseek(fd, 0, SEEK_DATA)); SHOW(pwrite(fd, "", 1, 0)); }
    KIND("settings") { umask(7); setpriority(PRIO_PROCESS, 0, 3); alarm(9); ready(); SHOW(umask(0)); SHOW(nice(1)); SHOW(alarm(0)); }
    KIND("flags") { fd = open("/dev/null", O_WRONLY); ready(); SHOW(fcntl(fd, F_GETFL)); fcntl(fd, F_SETFL, O_APPEND); }
    KIND("memfd") { memory = map(RW, MAP_SHARED, fd = filled(memfd_create("a", 0))); ready(); SHOW(++*memory); SHOW(ftruncate(fd, 1)); }
    KIND("lock-query") { ready(); struct flock range = {.l_type = F_WRLCK}; SHOW(fcntl(open("/bin/sh", O_RDONLY), F_OFD_GETLK, &range)); SHOW(range.l_type); }
    KIND("lock") { flock(fd = create("a"), LOCK_EX); map(RW, MAP_SHARED, fd); ready(); SHOW(try_lock("a")); flock(fd, LOCK_UN); }
    pause();
}

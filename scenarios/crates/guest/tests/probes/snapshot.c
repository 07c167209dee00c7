// Holds every kind of state that a fork does not copy, and keeps changing and printing it.
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/shm.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

enum { ROUNDS = 8, COUNTERS = 7 };
static int *counters[COUNTERS];

static int *map(int flags, int fd) {
    if (fd >= 0 && ftruncate(fd, 4096) != 0) _exit(1);
    return mmap(NULL, 4096, PROT_READ | PROT_WRITE, flags | (fd < 0 ? MAP_ANONYMOUS : 0), fd, 0);
}

static void *worker(void *unused) {
    static char memory[65536];
    stack_t stack = {.ss_sp = memory, .ss_size = sizeof memory};
    char name[16] = "worker";
    sigaltstack(&stack, NULL);
    prctl(PR_SET_NAME, name);
    for (int round = 0; round < ROUNDS; round++) {
        siginfo_t info = {0};
        sigset_t set;
        sigemptyset(&set);
        sigaddset(&set, SIGRTMIN);
        sigqueue(getpid(), SIGRTMIN, (union sigval){.sival_int = round});
        pthread_sigqueue(pthread_self(), SIGRTMIN, (union sigval){.sival_int = 100 + round});
        usleep(3000);
        sigaltstack(NULL, &stack);
        prctl(PR_GET_NAME, name);
        while (sigtimedwait(&set, &info, &(struct timespec){0}) > 0)
            dprintf(1, "%s %d: stack %zu, signal %d\n", name, gettid(), stack.ss_size, info.si_int);
    }
    return unused;
}

static void child(int round, int shared) {
    struct flock range = {.l_type = F_WRLCK};
    int own = open("locked", O_RDWR);
    if (round % 2) setpgid(0, 0);
    usleep(1000);
    fcntl(own, F_GETLK, &range);
    dprintf(1, "child %d of %d in %d, %d: lock %ld+%ld of %d, flock %d, wiped %d\n", getpid(), getppid(), getpgrp(),
            getsid(0), range.l_start, range.l_len, range.l_pid, flock(own, LOCK_EX | LOCK_NB), *counters[5]);
    for (int index = 0; index < 5; index++) *counters[index] += 10;
    dprintf(shared, "child\n");
    _exit(round);
}

static void change_files(int round) {
    char name[16];
    snprintf(name, sizeof name, "file%d", round);
    int fd = open(name, O_CREAT | O_WRONLY, round % 2 ? 0400 : 0644);
    int failed = pwrite(fd, name, 5, 8192 * round) < 0 || close(fd);
    unlink("link");
    failed |= link(name, "link");
    snprintf(name, sizeof name, "file%d", round - 2);
    unlink(name);
    DIR *directory = opendir(".");
    for (struct dirent *entry; (entry = readdir(directory));) {
        struct stat file;
        stat(entry->d_name, &file);
        printf("%s:%lu:%lu:%o:%ld ", entry->d_name, file.st_ino, file.st_nlink, file.st_mode, file.st_blocks);
    }
    closedir(directory);
    struct statvfs disk;
    statvfs(".", &disk);
    printf("free %lu %lu, failed %d\n", disk.f_bfree, disk.f_ffree, failed);
}

int main(void) {
    sigset_t set;
    pthread_t thread;
    setlinebuf(stdout);
    sigfillset(&set);
    sigprocmask(SIG_BLOCK, &set, NULL);
    if (mkdir("inside", 0755) || chdir("inside")) return 1;
    int shared = open("locked", O_CREAT | O_RDWR | O_CLOEXEC, 0644), program = open("/proc/self/exe", O_RDONLY);
    int segment = shmget(7, 4096, IPC_CREAT | 0600);
    counters[0] = map(MAP_SHARED, -1);
    counters[1] = map(MAP_SHARED, open("mapped", O_CREAT | O_RDWR, 0644));
    counters[2] = map(MAP_SHARED, memfd_create("memory", 0));
    counters[3] = map(MAP_SHARED, open("/tmp/deleted", O_CREAT | O_RDWR, 0644));
    unlink("/tmp/deleted");
    counters[4] = shmat(segment, NULL, 0);
    madvise(counters[5] = map(MAP_PRIVATE, -1), 4096, MADV_WIPEONFORK);
    madvise(counters[6] = map(MAP_PRIVATE, -1), 4096, MADV_DONTFORK);
    pthread_create(&thread, NULL, worker, NULL);
    for (int round = 0; round < ROUNDS; round++) {
        struct shmid_ds memory;
        int status, passing = shmget(IPC_PRIVATE, 1, 0600);
        shmctl(passing, IPC_RMID, NULL);
        flock(shared, round % 2 ? LOCK_UN : LOCK_EX);
        fcntl(shared, F_SETLK, &(struct flock){.l_type = F_WRLCK, .l_start = 3 + round, .l_len = 1});
        if (fork() == 0) child(round, shared);
        usleep(2000);
        change_files(round);
        int ended = wait(&status);
        shmctl(segment, IPC_STAT, &memory);
        for (int index = 0; index < COUNTERS; index++) printf("%d ", ++*counters[index]);
        printf("%d ended with %x, offsets %ld %ld, flags %d, segment %d, attached %lu, others %d\n", ended, status,
               lseek(shared, 0, SEEK_CUR), lseek(program, 1, SEEK_CUR), fcntl(shared, F_GETFD), passing,
               memory.shm_nattch, kill(-1, 0));
    }
    return pthread_join(thread, NULL) || shmctl(segment, IPC_RMID, NULL);
}

/* Shared by the probes: programs that print the same lines natively and under the supervisor. Include it first. */
#ifndef PROBE_H
#define PROBE_H
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define MS 1000000L       /* Nanoseconds in a millisecond. */
#define PATIENCE_MS 20000 /* Timeout of a wait that is expected to succeed. */
#define BAD_FD 999        /* Never open. */
#define SPEC(ms) ((struct timespec){(ms) / 1000, (ms) % 1000 * MS})
#define VAL(ms) ((struct timeval){(ms) / 1000, (ms) % 1000 * 1000})

/* Prints the result of a call, with the name of errno if the result is -1. */
#define SHOW(label, call) (errno = 0, show(label, (long)(call)))
/* Like SHOW, but prints "ok" for a successful result, whose value may vary. */
#define SHOW_OK(label, call) (errno = 0, show_ok(label, (long)(call)))
/* Prints an error number that was returned as a value. */
#define SHOW_ERROR(label, number) printf("%s: %s\n", label, error_name(number))
#define CHECK(label, condition) printf("%s: %s\n", label, (condition) ? "yes" : "no")
/* Returns the result of a setup call, or exits with status 1 if it is negative. */
#define MUST(call) must((long)(call), #call, __LINE__)
/* Runs the statements in a child process, which then exits with status 0. Returns its pid. */
#define CHILD(...) ({ pid_t child_ = MUST(fork()); if (child_ == 0) { __VA_ARGS__; _exit(0); } child_; })

static void *volatile bad_address __attribute__((unused)) = (void *)8;
static volatile sig_atomic_t caught[NSIG] __attribute__((unused));

/* Starts from a known state, whatever the parent ignored or blocked. Line buffering keeps fork from copying output. */
__attribute__((constructor)) static void start_probe(void) {
    sigset_t none;
    setvbuf(stdout, NULL, _IOLBF, 0);
    signal(SIGPIPE, SIG_DFL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    umask(022);
}

static inline const char *error_name(int number) {
    const char *name = number ? strerrorname_np(number) : "0";
    return name ? name : "unknown error";
}

static inline void show(const char *label, long result) {
    if (result == -1) printf("%s: -1 %s\n", label, error_name(errno));
    else printf("%s: %ld\n", label, result);
}

static inline void show_ok(const char *label, long result) {
    if (result == -1) show(label, result);
    else printf("%s: ok\n", label);
}

static inline long must(long result, const char *call, int line) {
    if (result >= 0) return result;
    printf("setup failed on line %d: %s: %s\n", line, call, error_name(errno));
    _exit(1);
}

static inline int64_t now(clockid_t clock) {
    struct timespec t;
    MUST(clock_gettime(clock, &t));
    return t.tv_sec * 1000 * MS + t.tv_nsec;
}

static inline struct timespec *deadline(struct timespec *t, clockid_t clock, long ms) {
    int64_t ns = now(clock) + ms * MS;
    *t = (struct timespec){ns / (1000 * MS), ns % (1000 * MS)};
    return t;
}

static inline long ms_since(int64_t start) { return (now(CLOCK_MONOTONIC) - start) / MS; }

/* Makes it likely that another task blocks first. No output may depend on whether it did. */
static inline void nap(void) { nanosleep(&SPEC(5), NULL); }

static inline void count_signal(int number) { caught[number]++; }

static inline void handle(int number, void (*handler)(int), int flags) {
    MUST(sigaction(number, &(struct sigaction){.sa_handler = handler, .sa_flags = flags}, NULL));
}

static inline sigset_t mask(int how, int number) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, number);
    pthread_sigmask(how, &set, NULL);
    return set;
}

static inline int is_blocked(int number) {
    sigset_t set;
    pthread_sigmask(SIG_BLOCK, NULL, &set);
    return sigismember(&set, number);
}

static inline pthread_t start_thread(void *(*body)(void *), void *argument) {
    pthread_t thread;
    errno = pthread_create(&thread, NULL, body, argument);
    MUST(-errno);
    return thread;
}

static inline void reap(pid_t pid) {
    int status;
    MUST(TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)));
    MUST(status == 0 ? 0 : -1);
}

static inline void show_exit(const char *label, pid_t pid) {
    int status;
    MUST(TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)));
    if (WIFEXITED(status)) printf("%s: exit %d\n", label, WEXITSTATUS(status));
    else printf("%s: SIG%s\n", label, sigabbrev_np(WTERMSIG(status)));
}

static inline void put(int fd, const char *text) { MUST(write(fd, text, strlen(text))); }
static inline void take_byte(int fd) { MUST(TEMP_FAILURE_RETRY(read(fd, &(char){0}, 1))); }
static inline void close_pair(int fds[2]) { close(fds[0]), close(fds[1]); }
static inline void set_nonblocking(int fd, int on) { MUST(ioctl(fd, FIONBIO, &on)); }

static inline void show_text(const char *label, const char *text, long length) {
    if (length < 0) show(label, length);
    else printf("%s: %ld \"%.*s\"\n", label, length, (int)length, text);
}

static inline void show_read(const char *label, int fd) {
    char text[64];
    show_text(label, text, read(fd, text, sizeof text));
}

static inline void show_recv(const char *label, int fd, size_t size, int flags) {
    char text[size + 1];
    show_text(label, text, recv(fd, text, size, flags));
}

static inline int unread(int fd) {
    int count;
    return ioctl(fd, FIONREAD, &count) < 0 ? -1 : count;
}

/* Waits for one of the events, or for an error or hang-up. */
static inline void await(int fd, short events) { MUST(poll(&(struct pollfd){fd, events, 0}, 1, PATIENCE_MS) - 1); }

/* Takes poll or epoll flags, which have the same values. */
static inline void show_events(const char *label, int e) {
    printf("%s:%s%s%s%s%s%s%s%s\n", label, e & POLLIN ? " IN" : "", e & POLLPRI ? " PRI" : "",
           e & POLLOUT ? " OUT" : "", e & POLLERR ? " ERR" : "", e & POLLHUP ? " HUP" : "",
           e & POLLRDHUP ? " RDHUP" : "", e & POLLNVAL ? " NVAL" : "", e ? "" : " none");
}

static inline void show_poll(const char *label, int fd) {
    struct pollfd p = {fd, POLLIN | POLLPRI | POLLOUT | POLLRDHUP, 0};
    MUST(poll(&p, 1, 0));
    show_events(label, p.revents);
}

/* Writes to a nonblocking descriptor until that fails, and returns -1. */
static inline int fill(int fd) {
    static char block[65536];
    while (write(fd, block, sizeof block) > 0) {}
    return -1;
}

/* Sends a fixed pattern in one blocking write. */
static inline long write_pattern(int fd, size_t size) {
    unsigned char *data = malloc(size);
    for (size_t i = 0; i < size; i++) data[i] = i % 251;
    long result = write(fd, data, size);
    free(data);
    return result;
}

/* Reads to the end of the stream. */
static inline void show_checksum(const char *label, int fd) {
    unsigned char block[30000];
    uint32_t sum = 0;
    long total = 0;
    for (long n; (n = MUST(read(fd, block, sizeof block))) > 0; total += n)
        for (long i = 0; i < n; i++) sum = sum * 31 + block[i];
    printf("%s: %ld bytes, checksum %08x\n", label, total, sum);
}

static inline int get_option(int fd, int level, int name) {
    int value;
    return getsockopt(fd, level, name, &value, &(socklen_t){sizeof value}) < 0 ? -1 : value;
}

static inline int set_option(int fd, int level, int name, int value) {
    return setsockopt(fd, level, name, &value, sizeof value);
}

/* Returns a socket bound to a free port on 127.0.0.1, and its address. */
static inline int bound_socket(int type, struct sockaddr_in *address) {
    int fd = MUST(socket(AF_INET, type, 0));
    *address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    MUST(bind(fd, address, sizeof *address));
    MUST(getsockname(fd, address, &(socklen_t){sizeof *address}));
    return fd;
}

static inline int same_address(const struct sockaddr_in *a, const struct sockaddr_in *b) {
    return a->sin_family == b->sin_family && a->sin_port == b->sin_port && a->sin_addr.s_addr == b->sin_addr.s_addr;
}
#endif

/* Pipe sizes, status flags, signal-driven I/O and the validation of arguments. */
#include "probe.h"
#include <sys/epoll.h>

static void pipes(void) {
    static char buffer[8192];
    int p[2];
    MUST(pipe2(p, O_NONBLOCK));
    SHOW("F_SETPIPE_SZ", fcntl(p[1], F_SETPIPE_SZ, 100000));
    SHOW("F_GETPIPE_SZ", fcntl(p[0], F_GETPIPE_SZ));
    SHOW("write", write_pattern(p[1], 200000));
    SHOW("shrinking a full pipe", fcntl(p[1], F_SETPIPE_SZ, 0));
    MUST(fcntl(p[1], F_SETFL, O_APPEND));
    SHOW("F_GETFL", fcntl(p[1], F_GETFL));
    SHOW("F_NOTIFY without events", fcntl(p[1], F_NOTIFY, DN_MULTISHOT));
    SHOW("unknown command", fcntl(p[1], 9999));
    SHOW("upper half of a count", syscall(SYS_poll, &(struct pollfd){p[0], POLLIN, 0}, 1L << 32 | 1, 0));
    SHOW("negative length", readv(p[0], (struct iovec[]){{buffer, 1}, {buffer, -1}}, 2));
    fd_set sets[2] = {0};
    FD_SET(p[0], &sets[0]), FD_SET(BAD_FD, &sets[1]);
    SHOW("select beyond the descriptor table", select(1 << 20, sets, NULL, NULL, NULL));
    MUST(pipe2(p, O_DIRECT));
    SHOW("write of packets", write_pattern(p[1], 5000));
    for (int i = 0; i < 2; i++) SHOW("packet", read(p[0], buffer, sizeof buffer));
}

static void signal_driven(int fds[2]) {
    sigset_t set = mask(SIG_BLOCK, SIGIO);
    MUST(ioctl(fds[0], FIOASYNC, &(int){1})), MUST(fcntl(fds[0], F_SETOWN, getpid()));
    CHECK("O_ASYNC", fcntl(fds[0], F_GETFL) & O_ASYNC);
    SHOW("without input", sigtimedwait(&set, NULL, &SPEC(0)));
    for (int i = 0; i < 2; i++) {
        put(fds[1], "x");
        SHOW("after input", sigtimedwait(&set, NULL, &SPEC(PATIENCE_MS)));
    }
    MUST(fcntl(fds[0], F_SETFL, 0)), put(fds[1], "x");
    SHOW("without O_ASYNC", sigtimedwait(&set, NULL, &SPEC(0)));
}

static int watch(int epoll, int operation, int fd, uint32_t events) {
    return epoll_ctl(epoll, operation, fd, &(struct epoll_event){.events = EPOLLIN | events});
}

static void exclusive(int fd) {
    int epoll = epoll_create1(0);
    SHOW("exclusive and one-shot", watch(epoll, EPOLL_CTL_ADD, fd, EPOLLEXCLUSIVE | EPOLLONESHOT));
    SHOW("exclusive and nested", watch(epoll, EPOLL_CTL_ADD, epoll_create1(0), EPOLLEXCLUSIVE));
    SHOW("exclusive", watch(epoll, EPOLL_CTL_ADD, fd, EPOLLEXCLUSIVE));
    SHOW("modifying it", watch(epoll, EPOLL_CTL_MOD, fd, 0));
    SHOW("events", epoll_wait(epoll, &(struct epoll_event){0}, 1, 0));
}

static void await_sleep(pid_t pid) {
    char path[32], state = 0;
    for (sprintf(path, "/proc/%d/stat", pid); state != 'S'; nap()) {
        FILE *file = fopen(path, "r");
        MUST(fscanf(file, "%*d %*s %c", &state));
        fclose(file);
    }
}

/* An event reaches the instances up to the first that has a waiter. */
static void exclusive_wakeup(void) {
    struct epoll_event event;
    int fds[2], epolls[3];
    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, fds));
    for (int i = 0; i < 3; i++) MUST(watch(epolls[i] = epoll_create1(0), EPOLL_CTL_ADD, fds[0], EPOLLEXCLUSIVE));
    pid_t child = CHILD(SHOW("waiter", epoll_wait(epolls[1], &event, 1, PATIENCE_MS)));
    await_sleep(child);
    put(fds[1], "x");
    reap(child);
    for (int i = 0; i < 3; i++) SHOW("after one event", epoll_wait(epolls[i], &event, 1, 0));
    put(fds[1], "x");
    SHOW("without a waiter", epoll_wait(epolls[2], &event, 1, 0));
}

static void nesting(void) {
    int inner = epoll_create1(0), outer, levels = 0;
    while (levels++ < 9 && watch(outer = epoll_create1(0), EPOLL_CTL_ADD, inner, 0) == 0) inner = outer;
    CHECK("the depth of epoll instances is limited", errno == ELOOP && levels >= 5 && levels < 9);
}

int main(void) {
    int fds[2];
    pipes();
    MUST(pipe(fds)), signal_driven(fds);
    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, fds)), signal_driven(fds);
    exclusive(fds[0]);
    exclusive_wakeup();
    nesting();
}

/* Readiness through poll, select and epoll, with and without signal masks. */
#include "probe.h"
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/select.h>

static struct epoll_event events[8];
static int file;

static fd_set *only(fd_set *set, int fd) {
    FD_ZERO(set);
    FD_SET(fd, set);
    return set;
}

static int control(int ep, int op, int fd, uint32_t flags) {
    return epoll_ctl(ep, op, fd, &(struct epoll_event){flags, {.u64 = 0xfeed00000000 + fd}});
}

static int ready(int ep) { return epoll_wait(ep, events, 8, 0); }
static void show_ready(const char *label, int ep) { show_events(label, MUST(ready(ep)) ? events[0].events : 0); }

static void poll_and_select(void) {
    int p[2];
    fd_set in, out;
    MUST(pipe(p));
    struct pollfd fds[] = {{p[0], POLLIN, -1}, {p[1], POLLOUT, 0}, {-1, POLLIN, -1}, {BAD_FD, 0, 0}, {file, POLLIN, 0}};
    const char *names[] = {"empty pipe", "write end", "negative descriptor", "bad descriptor", "regular file"};
    SHOW("poll of five descriptors", poll(fds, 5, -1));
    for (int i = 0; i < 5; i++) show_events(names[i], fds[i].revents);
    SHOW("poll of a bad address", poll(bad_address, 1, 0));
    SHOW("ppoll with a bad timeout", ppoll(fds, 1, &(struct timespec){0, -1}, NULL));
    SHOW("select of a bad descriptor", select(51, only(&in, 50), NULL, NULL, &VAL(0)));
    SHOW("select with a negative count", select(-1, NULL, NULL, NULL, &VAL(0)));
    struct timeval timeout = VAL(5);
    int64_t start = now(CLOCK_MONOTONIC);
    SHOW("poll timeout", poll(fds, 1, 5));
    SHOW("poll of nothing", poll(NULL, 0, 5));
    SHOW("ppoll timeout", ppoll(fds, 1, &SPEC(5), NULL));
    SHOW("pselect timeout", pselect(p[0] + 1, only(&in, p[0]), NULL, NULL, &SPEC(5), NULL));
    SHOW("raw select timeout", syscall(SYS_select, p[0] + 1, only(&in, p[0]), NULL, NULL, &timeout));
    CHECK("waited at least 25 ms", ms_since(start) >= 25);
    CHECK("select cleared the set and the timeout", !FD_ISSET(p[0], &in) && !timerisset(&timeout));
    pid_t child = CHILD(nap(); put(p[1], "x"); nap(); put(p[1], "y"));
    SHOW("blocking poll", poll(fds, 1, -1));
    take_byte(p[0]);
    SHOW("blocking select", select(p[0] + 1, only(&in, p[0]), NULL, NULL, NULL));
    reap(child);
    SHOW("select of both ends", select(p[1] + 1, only(&in, p[0]), only(&out, p[1]), NULL, NULL));
    SHOW("select of a file in two sets", select(file + 1, only(&in, file), only(&out, file), NULL, NULL));
    take_byte(p[0]);
    close(p[1]);
    SHOW("select at the end of a pipe", select(p[0] + 1, only(&in, p[0]), NULL, NULL, NULL));
    close(p[0]);
}

static void epoll_modes(void) {
    int p[2], ep = MUST(epoll_create1(EPOLL_CLOEXEC));
    MUST(pipe(p));
    SHOW("epoll_create of size zero", epoll_create(0));
    SHOW("epoll_create1 with bad flags", epoll_create1(1));
    SHOW("add", control(ep, EPOLL_CTL_ADD, p[0], EPOLLIN));
    SHOW("add again", control(ep, EPOLL_CTL_ADD, p[0], EPOLLIN));
    SHOW("add a regular file", control(ep, EPOLL_CTL_ADD, file, EPOLLIN));
    SHOW("add a bad descriptor", control(ep, EPOLL_CTL_ADD, BAD_FD, EPOLLIN));
    SHOW("add to itself", control(ep, EPOLL_CTL_ADD, ep, EPOLLIN));
    SHOW("add to a pipe", control(p[1], EPOLL_CTL_ADD, p[0], EPOLLIN));
    SHOW("add from a bad address", epoll_ctl(ep, EPOLL_CTL_ADD, p[1], bad_address));
    SHOW("modify an absent descriptor", control(ep, EPOLL_CTL_MOD, p[1], EPOLLIN));
    SHOW("delete an absent descriptor", control(ep, EPOLL_CTL_DEL, p[1], 0));
    SHOW("wait for zero events", syscall(SYS_epoll_wait, ep, events, 0, 0));
    SHOW("wait on a pipe", ready(p[0]));
    SHOW("wait on a bad descriptor", ready(BAD_FD));
    int64_t start = now(CLOCK_MONOTONIC);
    SHOW("epoll timeout", epoll_wait(ep, events, 8, 10));
    CHECK("waited at least 10 ms", ms_since(start) >= 10);
    pid_t child = CHILD(nap(); put(p[1], "ab"));
    SHOW("blocking epoll_wait", epoll_wait(ep, events, 8, -1));
    CHECK("all 64 bits of data return", events[0].data.u64 == 0xfeed00000000UL + p[0]);
    reap(child);
    show_ready("level-triggered, again", ep);
    MUST(control(ep, EPOLL_CTL_MOD, p[0], EPOLLIN | EPOLLET));
    show_ready("edge-triggered, after modify", ep);
    show_ready("edge-triggered, again", ep);
    take_byte(p[0]);
    show_ready("edge-triggered, after a partial read", ep);
    put(p[1], "c");
    show_ready("edge-triggered, after more data", ep);
    MUST(control(ep, EPOLL_CTL_MOD, p[0], EPOLLIN | EPOLLONESHOT));
    show_ready("one-shot", ep);
    put(p[1], "d");
    show_ready("one-shot, after more data", ep);
    MUST(control(ep, EPOLL_CTL_MOD, p[0], EPOLLIN | EPOLLONESHOT));
    show_ready("one-shot, rearmed", ep);
    MUST(control(ep, EPOLL_CTL_MOD, p[0], 0));
    close(p[1]);
    show_ready("hang-up without interest", ep);
    SHOW("delete", epoll_ctl(ep, EPOLL_CTL_DEL, p[0], NULL));
    show_ready("after delete", ep);
    close(p[0]);
    close(ep);
}

static void epoll_sets(void) {
    int ep = MUST(epoll_create1(0)), outer = MUST(epoll_create1(0)), fd = MUST(eventfd(0, 0)), copy = MUST(dup(fd));
    MUST(control(ep, EPOLL_CTL_ADD, fd, EPOLLIN));
    SHOW("nest", control(outer, EPOLL_CTL_ADD, ep, EPOLLIN));
    SHOW("nest in a cycle", control(ep, EPOLL_CTL_ADD, outer, EPOLLIN));
    show_ready("outer set while idle", outer);
    eventfd_write(fd, 1);
    show_ready("outer set after a write", outer);
    show_poll("poll of a ready set", ep);
    SHOW("add a duplicate", control(ep, EPOLL_CTL_ADD, copy, EPOLLIN));
    SHOW("events with both", ready(ep));
    SHOW("wait for one of two", epoll_wait(ep, events, 1, 0));
    SHOW("wait for one again", epoll_wait(ep, events + 1, 1, 0));
    CHECK("ready descriptors take turns", events[0].data.u64 != events[1].data.u64);
    close(fd);
    SHOW("events after closing one", ready(ep));
    SHOW("delete the closed descriptor", control(ep, EPOLL_CTL_DEL, fd, 0));
    close(copy);
    SHOW("events after closing both", ready(ep));
    fd = MUST(eventfd(1, 0));
    SHOW("add a reused number", control(ep, EPOLL_CTL_ADD, fd, EPOLLIN | EPOLLET));
    show_ready("edge-triggered eventfd", ep);
    show_ready("edge-triggered eventfd, again", ep);
    eventfd_write(fd, 1);
    show_ready("edge-triggered eventfd, written without a read", ep);
}

static void signal_masks(void) {
    sigset_t none, set = mask(SIG_BLOCK, SIGUSR1);
    int ep = MUST(epoll_create1(0));
    sigemptyset(&none);
    handle(SIGUSR1, count_signal, SA_RESTART);
    raise(SIGUSR1);
    SHOW("ppoll that keeps a signal blocked", ppoll(NULL, 0, &SPEC(1), &set));
    SHOW("ppoll that unblocks it, with a ready file", ppoll(&(struct pollfd){file, POLLIN, 0}, 1, NULL, &none));
    SHOW("signals handled", caught[SIGUSR1]);
    SHOW("ppoll that unblocks it", ppoll(NULL, 0, NULL, &none));
    raise(SIGUSR1);
    SHOW("pselect that unblocks it", pselect(0, NULL, NULL, NULL, NULL, &none));
    raise(SIGUSR1);
    SHOW("epoll_pwait that unblocks it", epoll_pwait(ep, events, 8, -1, &none));
    SHOW("signals handled", caught[SIGUSR1]);
    CHECK("the mask is restored", is_blocked(SIGUSR1));
}

int main(void) {
    file = MUST(open("regular", O_CREAT | O_RDWR, 0600));
    poll_and_select();
    epoll_modes();
    epoll_sets();
    signal_masks();
}

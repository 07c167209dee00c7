/* Replaces the descriptor of a blocked call. Only simulated time guarantees that it has blocked. */
#include "probe.h"
#include <sys/epoll.h>

static void *reader(void *fd) { return show_read("read", *(int *)fd), NULL; }

static void *poller(void *fd) {
    SHOW("epoll_wait", epoll_wait(*(int *)fd, &(struct epoll_event){0}, 1, -1));
    return NULL;
}

static void replace(void *(*body)(void *), int fd, int writer) {
    int other[2];
    MUST(pipe(other));
    pthread_t thread = start_thread(body, &fd);
    nap();
    MUST(dup2(other[0], fd));
    put(other[1], "new"), put(writer, "old");
    pthread_join(thread, NULL);
}

int main(void) {
    int p[2], epoll = epoll_create1(0);
    MUST(pipe(p)), replace(reader, p[0], p[1]);
    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, p)), replace(reader, p[0], p[1]);
    MUST(pipe(p)), MUST(epoll_ctl(epoll, EPOLL_CTL_ADD, p[0], &(struct epoll_event){.events = EPOLLIN}));
    replace(poller, epoll, p[1]);
}

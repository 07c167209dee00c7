/* io_uring: rings, operations, links, timeouts, cancellation, and rings in several processes. */
#include "uring.h"
#include <sys/epoll.h>
#include <sys/eventfd.h>

#define LINKED .flags = IOSQE_IO_LINK
#define BUFFER(bytes) .addr = ADDRESS(bytes), .len = sizeof bytes
#define TEXT(text) .addr = ADDRESS(text), .len = strlen(text)

static ring r;
static char buffer[16];

static long set_up(unsigned entries, struct io_uring_params p) { return syscall(SYS_io_uring_setup, entries, &p); }
static long enroll(int command, void *argument, int len) { return syscall(SYS_io_uring_register, r.fd, command, argument, len); }

static void rings(void) {
    SHOW("no entries", set_up(0, (struct io_uring_params){0}));
    SHOW("too many", set_up(1 << 16, (struct io_uring_params){0}));
    SHOW("unknown flag", set_up(1, (struct io_uring_params){.flags = 1u << 31}));
    SHOW("small queue", set_up(8, (struct io_uring_params){.flags = IORING_SETUP_CQSIZE, .cq_entries = 2}));
    SHOW("not a ring", syscall(SYS_io_uring_enter, 1, 0, 0, 0, NULL, 0));
    SHOW("closed", syscall(SYS_io_uring_enter, BAD_FD, 0, 0, 0, NULL, 0));
    ring small = open_ring(3, 0);
    printf("sizes: %u %u, close on exec %d\n", small.p.sq_entries, small.p.cq_entries, fcntl(small.fd, F_GETFD));
    for (int id = 0; id < 12; id++) push(&small, id, OP(NOP)), MUST(enter(&small, 0));
    printf("overflow: %u, flag %u\n", available(&small), WORD(small.queue, small.p.sq_off.flags) & IORING_SQ_CQ_OVERFLOW);
    show_poll("full", small.fd);
    show_results("none is lost", &small, 12);
    show_poll("empty", small.fd);
    push(&small, 0, (sqe){.opcode = 200}), push(&small, 1, OP(NOP));
    SHOW("an invalid entry ends the submission", enter(&small, 0));
    show_results("its result", &small, 2);
    struct io_uring_getevents_arg patience = {.ts = TIME(5)};
    SHOW("timed wait", syscall(SYS_io_uring_enter, small.fd, 0, 1, IORING_ENTER_GETEVENTS | IORING_ENTER_EXT_ARG, &patience, sizeof patience));
    handle(SIGALRM, count_signal, SA_RESTART);
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){VAL(5), VAL(5)}, NULL));
    SHOW("interrupted wait", enter(&small, 1));
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){0}, NULL));
    close(small.fd);
}

static void files(void) {
    struct statx status;
    int fd = MUST(perform(&r, OP(OPENAT, .fd = AT_FDCWD, .addr = ADDRESS("a"), .open_flags = O_CREAT | O_RDWR, .len = 0600)));
    struct iovec parts[] = {{"ab", 2}, {"cde", 3}};
    BATCH("write, sync, read", &r, OP(WRITEV, .fd = fd, .addr = ADDRESS(parts), .len = 2, .off = 3, LINKED),
          OP(FSYNC, .fd = fd, LINKED), OP(READ, .fd = fd, .addr = ADDRESS(buffer), .len = 4, .off = 4));
    show_text("content", buffer, 4);
    BATCH("a short read ends a link", &r, OP(READ, .fd = fd, BUFFER(buffer), LINKED), OP(NOP, LINKED), OP(NOP));
    BATCH("but no hard link", &r, OP(READ, .fd = BAD_FD, .flags = IOSQE_IO_HARDLINK), OP(NOP));
    BATCH("an invalid entry ends it before its start", &r, OP(NOP, LINKED), (sqe){.opcode = 200, LINKED}, OP(NOP));
    BATCH("at the position", &r, OP(WRITE, .fd = fd, TEXT("xy"), .off = -1));
    SHOW("position", lseek(fd, 0, SEEK_CUR));
    BATCH("drain", &r, OP(FALLOCATE, .fd = fd, .addr = 100),
          OP(STATX, .fd = AT_FDCWD, .addr = ADDRESS("a"), .len = STATX_SIZE, .off = ADDRESS(&status), .flags = IOSQE_IO_DRAIN));
    SHOW("size", status.stx_size);
    BATCH("names", &r, OP(MKDIRAT, .fd = AT_FDCWD, .addr = ADDRESS("d"), .len = 0700, LINKED),
          OP(RENAMEAT, .fd = AT_FDCWD, .addr = ADDRESS("a"), .len = AT_FDCWD, .off = ADDRESS("d/b"), LINKED),
          OP(LINKAT, .fd = AT_FDCWD, .addr = ADDRESS("d/b"), .len = AT_FDCWD, .off = ADDRESS("c"), LINKED),
          OP(SYMLINKAT, .fd = AT_FDCWD, .addr = ADDRESS("c"), .off = ADDRESS("e"), LINKED),
          OP(UNLINKAT, .fd = AT_FDCWD, .addr = ADDRESS("a")));

    BATCH("unregistered buffer", &r, OP(READ_FIXED, .fd = fd, BUFFER(buffer)));
    SHOW("buffers", enroll(IORING_REGISTER_BUFFERS, &(struct iovec){buffer, 8}, 1));
    SHOW("again", enroll(IORING_REGISTER_BUFFERS, &(struct iovec){buffer, 8}, 1));
    BATCH("registered buffer", &r, OP(READ_FIXED, .fd = fd, .addr = ADDRESS(buffer + 4), .len = 4), OP(WRITE_FIXED, .fd = fd, BUFFER(buffer)));
    SHOW("unregister", enroll(IORING_UNREGISTER_BUFFERS, NULL, 0));
    SHOW("sparse", enroll(IORING_REGISTER_BUFFERS2, &(uint64_t[4]){2 | 1ul << 32}, 32));
    SHOW("update", enroll(IORING_REGISTER_BUFFERS_UPDATE, &(uint64_t[4]){1, ADDRESS((&(struct iovec){buffer, 8})), 0, 1}, 32));
    BATCH("updated buffer", &r, OP(READ_FIXED, .fd = fd, .addr = ADDRESS(buffer), .len = 4, .buf_index = 1));

    push(&r, 0, OP(WRITE, .fd = fd, TEXT("late"), .off = 100));
    MUST(enter(&r, 0));
    close(fd);
    show_results("a write outlives its descriptor", &r, 1);
    BATCH("close", &r, OP(CLOSE, .fd = MUST(open("e", O_RDONLY))), OP(CLOSE, .fd = BAD_FD));
}

static void sockets(void) {
    struct sockaddr_in address, peer;
    int listener = bound_socket(SOCK_STREAM | SOCK_NONBLOCK, &address);
    int client = MUST(perform(&r, OP(SOCKET, .fd = AF_INET, .off = SOCK_STREAM))), server = -1;
    MUST(listen(listener, 4));
    push(&r, 0, OP(ACCEPT, .fd = listener));
    push(&r, 1, OP(CONNECT, .fd = client, .addr = ADDRESS(&address), .off = sizeof address));
    for (int done = 0; done < 2; done++) {
        cqe one = next(&r);
        if (one.user_data == 0) server = one.res;
        else SHOW("connect", one.res);
    }
    BATCH("receive, then send", &r, OP(RECV, .fd = server, BUFFER(buffer)), OP(SEND, .fd = client, TEXT("hello")));
    BATCH("no wait", &r, OP(RECV, .fd = server, BUFFER(buffer), .msg_flags = MSG_DONTWAIT));
    BATCH("linked timeout", &r, OP(RECV, .fd = server, BUFFER(buffer), LINKED), OP(LINK_TIMEOUT, .addr = TIME(5), .len = 1));
    BATCH("in time", &r, OP(SEND, .fd = client, TEXT("x"), LINKED), OP(LINK_TIMEOUT, .addr = TIME(900), .len = 1));
    BATCH("poll", &r, OP(POLL_ADD, .fd = server, .poll32_events = POLLIN));
    take_byte(server);
    BATCH("cancel", &r, OP(RECV, .fd = server, BUFFER(buffer)), OP(ASYNC_CANCEL, .addr = 0), OP(ASYNC_CANCEL, .addr = 77));
    BATCH("cancel by descriptor", &r, OP(RECV, .fd = server, BUFFER(buffer)), OP(POLL_ADD, .fd = server, .poll32_events = POLLIN),
          OP(ASYNC_CANCEL, .fd = server, .cancel_flags = IORING_ASYNC_CANCEL_FD | IORING_ASYNC_CANCEL_ALL));
    int twin = MUST(dup(server)), by_file = IORING_ASYNC_CANCEL_FD;
    BATCH("cancel by a duplicate", &r, OP(RECV, .fd = server, BUFFER(buffer)), OP(ASYNC_CANCEL, .fd = twin, .cancel_flags = by_file));
    push(&r, 0, OP(RECV, .fd = twin, BUFFER(buffer)));
    MUST(enter(&r, 0));
    MUST(dup2(client, twin));
    push(&r, 1, OP(ASYNC_CANCEL, .fd = twin, .cancel_flags = by_file));
    push(&r, 2, OP(ASYNC_CANCEL, .fd = server, .cancel_flags = by_file));
    show_results("cancel by a reused number", &r, 3);
    MUST(close(twin));
    BATCH("cancel by a closed descriptor", &r, OP(ASYNC_CANCEL, .fd = twin, .cancel_flags = by_file));
    BATCH("offsets", &r, OP(READ, .fd = server, BUFFER(buffer), .off = 1), OP(WRITE, .fd = client, TEXT("x"), .off = 1));
    BATCH("remove a poll", &r, OP(POLL_ADD, .fd = server, .poll32_events = POLLIN), OP(POLL_REMOVE, .addr = 0));
    push(&r, 0, OP(SEND_ZC, .fd = client, TEXT("copy")));
    for (int done = 0; done < 2; done++) {
        cqe one = next(&r);
        printf("zero copy: %d, flags %u\n", one.res, one.flags);
        if (done == 0) take_byte(server), MUST(recv(server, buffer, 3, MSG_WAITALL));
    }
    BATCH("end of the stream", &r, OP(READ, .fd = server, BUFFER(buffer)), OP(SHUTDOWN, .fd = client, .len = SHUT_WR));
    BATCH("send after it", &r, OP(SEND, .fd = client, TEXT("x")));

    push(&r, 0, OP(ACCEPT, .fd = listener, .ioprio = IORING_ACCEPT_MULTISHOT));
    MUST(enter(&r, 0));
    for (int count = 0; count < 2; count++) {
        MUST(connect(socket(AF_INET, SOCK_STREAM, 0), (void *)&address, sizeof address));
        cqe one = next(&r);
        CHECK("another connection", one.res > 0 && one.flags & IORING_CQE_F_MORE);
    }
    push(&r, 1, OP(ASYNC_CANCEL, .addr = 0));
    show_results("no more", &r, 2);

    int receiver = bound_socket(SOCK_DGRAM, &address), sender = bound_socket(SOCK_DGRAM, &peer);
    struct sockaddr_storage from;
    struct msghdr in = {.msg_name = &from, .msg_namelen = sizeof from, .msg_iov = &(struct iovec){buffer, 2}, .msg_iovlen = 1};
    struct msghdr out = {.msg_name = &address, .msg_namelen = sizeof address, .msg_iov = &(struct iovec){"abc", 3}, .msg_iovlen = 1};
    BATCH("datagram", &r, OP(RECVMSG, .fd = receiver, .addr = ADDRESS(&in)), OP(SENDMSG, .fd = sender, .addr = ADDRESS(&out)));
    CHECK("its header", in.msg_namelen == sizeof peer && same_address((void *)&from, &peer) && in.msg_flags == MSG_TRUNC);
}

static void timeouts(void) {
    int64_t start = now(CLOCK_MONOTONIC);
    BATCH("timeout", &r, OP(TIMEOUT, .addr = TIME(10), .len = 1));
    CHECK("not early", ms_since(start) >= 10);
    BATCH("counting", &r, OP(TIMEOUT, .addr = TIME(900), .len = 1, .off = 2), OP(NOP), OP(NOP));
    BATCH("removed", &r, OP(TIMEOUT, .addr = TIME(900), .len = 1), OP(TIMEOUT_REMOVE, .addr = 0));
    BATCH("in the past", &r, OP(TIMEOUT, .addr = TIME(1), .len = 1, .timeout_flags = IORING_TIMEOUT_ABS, LINKED), OP(NOP));
    BATCH("as a success", &r, OP(TIMEOUT, .addr = TIME(1), .len = 1, .timeout_flags = IORING_TIMEOUT_ETIME_SUCCESS, LINKED), OP(NOP));
    push(&r, 1, OP(NOP, .flags = IOSQE_CQE_SKIP_SUCCESS)), push(&r, 0, OP(NOP));
    show_results("a skipped success", &r, 1);
}

/* A thread that does not enter the ring still gets its completions, and so does another process. */
static void elsewhere(void) {
    int ends[2], counter = MUST(eventfd(0, 0)), poller = MUST(epoll_create1(0));
    MUST(pipe(ends));
    BATCH("epoll_ctl", &r, OP(EPOLL_CTL, .fd = poller, .len = EPOLL_CTL_ADD, .off = r.fd, .addr = ADDRESS((&(struct epoll_event){EPOLLIN, {0}}))));
    SHOW("eventfd", enroll(IORING_REGISTER_EVENTFD, &counter, 1));
    push(&r, 0, OP(READ, .fd = ends[0], BUFFER(buffer)));
    MUST(enter(&r, 0));
    pid_t child = CHILD(nap(); put(ends[1], "child"));
    SHOW("epoll", TEMP_FAILURE_RETRY(epoll_wait(poller, &(struct epoll_event){0}, 1, PATIENCE_MS)));
    SHOW("notified", eventfd_read(counter, &(eventfd_t){0}));
    show_text("read", buffer, next(&r).res);
    reap(child);

    push(&r, 0, OP(READ, .fd = ends[0], BUFFER(buffer)));
    MUST(enter(&r, 0));
    child = CHILD(put(ends[1], "parent's"); show_results("seen by a child", &r, 1));
    reap(child);
    show_text("in the parent's memory", buffer, 8);
    reap(CHILD(BATCH("submitted by a child", &r, OP(WRITE, .fd = ends[1], TEXT("x")))));

    take_byte(ends[0]);
    push(&r, 0, OP(READ, .fd = ends[0], BUFFER(buffer)));
    MUST(enter(&r, 0));
    child = CHILD(nap(); put(ends[1], "spin"));
    while (!available(&r)) {}
    show_text("while spinning", buffer, next(&r).res);
    reap(child);
}

int main(void) {
    r = open_ring(8, 0);
    rings(), files(), sockets(), timeouts(), elsewhere();
}

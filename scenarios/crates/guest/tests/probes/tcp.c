/* TCP on the loopback interface: connection setup, options, transfer and every way to end a connection. */
#include "probe.h"
#include <netinet/tcp.h>
#include <sys/sendfile.h>

static struct sockaddr_in address;
static int listener, client, server;
static char buffer[65536];

static int new_socket(int flags) { return MUST(socket(AF_INET, SOCK_STREAM | flags, 0)); }

/* Replaces the current connection with a new one. */
static void reconnect(void) {
    if (client > 0) close(client);
    if (server > 0) close(server);
    client = new_socket(0);
    MUST(connect(client, &address, sizeof address));
    server = MUST(accept(listener, NULL, NULL));
}

static void close_server(void) { close(server), server = -1; }

static void setup(void) {
    struct sockaddr_in local, peer;
    struct stat status;
    socklen_t length = sizeof peer;
    listener = bound_socket(SOCK_STREAM | SOCK_NONBLOCK, &address);
    CHECK("bind chose a port", address.sin_port != 0);
    CHECK("fstat shows a socket", fstat(listener, &status) == 0 && S_ISSOCK(status.st_mode));
    SHOW("second bind", bind(listener, &address, sizeof address));
    SHOW("accept before listen", accept(listener, NULL, NULL));
    SHOW("listen", listen(listener, 16));
    SHOW("SO_ACCEPTCONN", get_option(listener, SOL_SOCKET, SO_ACCEPTCONN));
    SHOW("accept without a client", accept(listener, NULL, NULL));
    SHOW("accept4 with bad flags", accept4(listener, NULL, NULL, 1));
    SHOW("accept on a pipe", accept(1, NULL, NULL));
    SHOW("accept on a bad descriptor", accept(BAD_FD, NULL, NULL));
    show_read("read of a listener", listener);
    show_poll("idle listener", listener);
    client = new_socket(SOCK_NONBLOCK);
    show_poll("new socket", client);
    SHOW("bind to a used port", bind(client, &address, sizeof address));
    SHOW("bind with a short address", bind(client, &address, 4));
    SHOW("bind from a bad address", bind(client, (struct sockaddr *)bad_address, sizeof address));
    SHOW("getpeername before connect", getpeername(client, &peer, &length));
    SHOW("shutdown with a bad direction", shutdown(client, 9));
    SHOW("send before connect", send(client, "x", 1, MSG_NOSIGNAL));
    show_read("read before connect", client);
    SHOW("nonblocking connect", connect(client, &address, sizeof address));
    await(client, POLLOUT);
    SHOW_ERROR("SO_ERROR", get_option(client, SOL_SOCKET, SO_ERROR));
    SHOW("second connect", connect(client, &address, sizeof address));
    SHOW("third connect", connect(client, &address, sizeof address));
    await(listener, POLLIN);
    show_poll("listener with a client", listener);
    server = MUST(accept4(listener, &peer, &length, SOCK_CLOEXEC));
    SHOW("length of the peer's address", length);
    SHOW("F_GETFD of the accepted socket", fcntl(server, F_GETFD));
    SHOW("F_GETFL of the accepted socket", fcntl(server, F_GETFL));
    CHECK("accept names the client", getsockname(client, &local, &length) == 0 && same_address(&local, &peer));
    CHECK("getpeername names the listener", getpeername(client, &peer, &length) == 0 && same_address(&peer, &address));
    SHOW("listen on a connection", listen(client, 1));
    SHOW("lseek", lseek(client, 0, SEEK_SET));
    set_nonblocking(listener, 0);
}

static void refusals(void) {
    struct sockaddr_in deaf;
    bound_socket(SOCK_STREAM, &deaf); /* Stays bound, so that nothing else can listen there. */
    SHOW("refused connect", connect(new_socket(0), &deaf, sizeof deaf));
    int fd = new_socket(SOCK_NONBLOCK);
    SHOW("refused nonblocking connect", connect(fd, &deaf, sizeof deaf));
    await(fd, POLLOUT);
    show_poll("refused socket", fd);
    for (int i = 0; i < 2; i++) SHOW_ERROR("its SO_ERROR", get_option(fd, SOL_SOCKET, SO_ERROR));
}

static void options(void) {
    const struct { int level, id, value; const char *name; } all[] = {
        {SOL_SOCKET, SO_REUSEADDR, 1, "SO_REUSEADDR"}, {SOL_SOCKET, SO_REUSEPORT, 1, "SO_REUSEPORT"},
        {SOL_SOCKET, SO_KEEPALIVE, 5, "SO_KEEPALIVE"}, {IPPROTO_TCP, TCP_NODELAY, 1, "TCP_NODELAY"},
        {IPPROTO_TCP, TCP_KEEPIDLE, 15, "TCP_KEEPIDLE"}, {IPPROTO_TCP, TCP_KEEPINTVL, 15, "TCP_KEEPINTVL"},
        {IPPROTO_TCP, TCP_KEEPCNT, 3, "TCP_KEEPCNT"}};
    int fd = new_socket(0);
    SHOW("default TCP_NODELAY", get_option(fd, IPPROTO_TCP, TCP_NODELAY));
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        MUST(set_option(fd, all[i].level, all[i].id, all[i].value));
        SHOW(all[i].name, get_option(fd, all[i].level, all[i].id));
    }
    SHOW("SO_TYPE", get_option(fd, SOL_SOCKET, SO_TYPE));
    SHOW("SO_DOMAIN", get_option(fd, SOL_SOCKET, SO_DOMAIN));
    SHOW("SO_PROTOCOL", get_option(fd, SOL_SOCKET, SO_PROTOCOL));
    CHECK("SO_SNDBUF is positive", get_option(fd, SOL_SOCKET, SO_SNDBUF) > 0);
    SHOW("unknown option", get_option(fd, SOL_SOCKET, 9999));
    SHOW("option with a short value", setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, "x", 1));
    SHOW("option of a pipe", get_option(1, SOL_SOCKET, SO_TYPE));
    SHOW("shutdown of an unconnected socket", shutdown(fd, SHUT_RDWR));
    reconnect();
    MUST(setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &VAL(40), sizeof(struct timeval)));
    int64_t start = now(CLOCK_MONOTONIC);
    show_read("read with SO_RCVTIMEO", server);
    CHECK("waited at least 10 ms", ms_since(start) >= 10); /* The kernel counts this timeout in ticks. */
}

static void transfer(void) {
    reconnect();
    show_poll("idle connection", server);
    show_recv("MSG_DONTWAIT without data", server, 8, MSG_DONTWAIT);
    SHOW("send from a bad address", send(client, bad_address, 8, 0));
    SHOW("send", send(client, "hello world", 11, 0));
    show_recv("MSG_PEEK", server, 5, MSG_PEEK);
    SHOW("FIONREAD", unread(server));
    show_poll("connection with data", server);
    show_recv("partial read", server, 6, 0);
    show_recv("read of the rest", server, 64, 0);
    pid_t child = CHILD(put(client, "abc"); nap(); put(client, "def"));
    show_recv("MSG_WAITALL over two writes", server, 6, MSG_WAITALL);
    reap(child);
    struct iovec out[] = {{"ab", 2}, {"cde", 3}}, in[] = {{buffer + 2, 3}, {buffer, 2}};
    SHOW("sendmsg", sendmsg(client, &(struct msghdr){.msg_iov = out, .msg_iovlen = 2}, 0));
    show_text("recvmsg", buffer, recvmsg(server, &(struct msghdr){.msg_iov = in, .msg_iovlen = 2}, MSG_WAITALL));
    int file = MUST(open("payload", O_CREAT | O_RDWR, 0600));
    off_t offset = 2;
    put(file, "0123456789");
    MUST(lseek(file, 7, SEEK_SET));
    SHOW("sendfile from an offset", sendfile(client, file, &offset, 4));
    SHOW("the offset afterwards", offset);
    SHOW("sendfile from the file position", sendfile(client, file, NULL, 100));
    SHOW("sendfile at the end of the file", sendfile(client, file, NULL, 100));
    show_recv("data from sendfile", server, 7, MSG_WAITALL);
    child = CHILD(long n = write_pattern(client, 6 << 20); shutdown(client, SHUT_WR); _exit(n != 6 << 20));
    show_checksum("one large blocking write", server);
    show_exit("its writer", child);
    reconnect();
    set_nonblocking(client, 1);
    SHOW("filling the send buffer", fill(client));
    child = CHILD(close(client); while (read(server, buffer, sizeof buffer) > 0) {});
    await(client, POLLOUT);
    SHOW("send once the peer reads", send(client, "x", 1, 0));
    MUST(shutdown(client, SHUT_WR));
    reap(child);
}

static void orderly_endings(void) {
    reconnect();
    put(client, "last");
    SHOW("shutdown for writing", shutdown(client, SHUT_WR));
    await(server, POLLRDHUP);
    show_poll("sender after shutdown", client);
    show_poll("receiver after shutdown", server);
    show_recv("MSG_WAITALL cut short", server, 64, MSG_WAITALL);
    show_read("read at the end", server);
    SHOW("MSG_NOSIGNAL after shutdown", send(client, "x", 1, MSG_NOSIGNAL));
    SHOW("SIGPIPE count", caught[SIGPIPE]);
    SHOW("write after shutdown", write(client, "x", 1));
    SHOW("SIGPIPE count", caught[SIGPIPE]);
    put(server, "reply");
    show_read("read of a half-closed connection", client);
    close_server();
    await(client, POLLRDHUP);
    show_poll("both directions closed", client);
    reconnect();
    SHOW("shutdown for reading", shutdown(client, SHUT_RD));
    show_poll("after shutdown for reading", client);
    show_read("read after it", client);
    reconnect();
    close_server();
    show_read("read after the peer closed", client);
    show_poll("peer closed", client);
    SHOW("first write to a closed peer", write(client, "x", 1));
    await(client, 0);
    show_poll("after that write", client);
    SHOW("second write", write(client, "x", 1));
}

static void resets(void) {
    reconnect();
    put(client, "unread");
    await(server, POLLIN);
    close_server();
    await(client, 0);
    show_poll("peer closed with unread data", client);
    show_read("first read after the reset", client);
    show_read("second read", client);
    show_poll("after the error was read", client);
    SHOW("write after the reset", write(client, "x", 1));
    SHOW("getpeername after the reset", getpeername(client, (struct sockaddr *)buffer, &(socklen_t){16}));
    reconnect();
    MUST(setsockopt(server, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger)));
    close_server();
    await(client, 0);
    SHOW("first write after a close with SO_LINGER 0", write(client, "x", 1));
    SHOW("second write", write(client, "x", 1));
    int fd = new_socket(0);
    MUST(connect(fd, &address, sizeof address));
    await(listener, POLLIN);
    close(listener);
    show_read("read after the listener closed without accepting", fd);
}

int main(void) {
    handle(SIGPIPE, count_signal, 0);
    setup();
    refusals();
    options();
    transfer();
    orderly_endings();
    resets();
}

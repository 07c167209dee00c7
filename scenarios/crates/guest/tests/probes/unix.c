/* Unix-domain socket pairs and named sockets. */
#include "probe.h"
#include <sys/un.h>

static void pair(const char *name, int type) {
    int s[2];
    printf("socket pair: %s\n", name);
    MUST(socketpair(AF_UNIX, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, s));
    SHOW("SO_TYPE", get_option(s[0], SOL_SOCKET, SO_TYPE));
    SHOW("F_GETFD", fcntl(s[1], F_GETFD));
    show_poll("idle", s[0]);
    show_read("read without data", s[0]);
    put(s[0], "first");
    put(s[0], "second");
    SHOW("FIONREAD", unread(s[1]));
    show_recv("MSG_PEEK", s[1], 2, MSG_PEEK);
    show_recv("short read", s[1], 3, 0);
    show_read("next read", s[1]);
    SHOW("empty write", write(s[1], "", 0));
    show_read("read after it", s[0]);
    put(s[1], "bye");
    close(s[1]);
    show_poll("peer closed", s[0]);
    show_read("read of the remaining data", s[0]);
    show_read("read after that", s[0]);
    caught[SIGPIPE] = 0;
    SHOW("write to the closed peer", write(s[0], "x", 1));
    SHOW("SIGPIPE count", caught[SIGPIPE]);
    close(s[0]);
}

static void streams(void) {
    int s[2];
    struct ucred peer;
    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, s));
    MUST(getsockopt(s[0], SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer}));
    CHECK("SO_PEERCRED names this process", peer.pid == getpid() && peer.uid == geteuid());
    pid_t child = CHILD(long n = write_pattern(s[0], 2 << 20); shutdown(s[0], SHUT_WR); _exit(n != 2 << 20));
    show_checksum("one large blocking write", s[1]);
    show_exit("its writer", child);
    show_poll("sender after shutdown", s[0]);
    show_poll("receiver after shutdown", s[1]);
    SHOW("send after shutdown", send(s[0], "x", 1, MSG_NOSIGNAL));
    close_pair(s);
    MUST(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, s));
    SHOW("filling a stream", fill(s[0]));
    show_poll("full stream", s[0]);
    close(s[1]);
    show_poll("peer closed with unread data", s[0]);
    show_read("first read", s[0]);
    show_read("second read", s[0]);
    close(s[0]);
}

static int new_socket(void) { return MUST(socket(AF_UNIX, SOCK_STREAM, 0)); }

static void named(void) {
    struct sockaddr_un address = {AF_UNIX, "socket"}, alias = {AF_UNIX, "./socket"}, name;
    struct stat status;
    socklen_t length = sizeof name;
    int listener = new_socket(), client = new_socket();
    SHOW("connect to a missing path", connect(client, &address, sizeof address));
    SHOW("bind in a missing directory", bind(listener, &(struct sockaddr_un){AF_UNIX, "none/s"}, sizeof address));
    SHOW("bind", bind(listener, &address, sizeof address));
    CHECK("the path is a socket", stat("socket", &status) == 0 && S_ISSOCK(status.st_mode));
    SHOW("chmod of the path", chmod("socket", 0700));
    SHOW("bind to a used path", bind(client, &address, sizeof address));
    SHOW("connect before listen", connect(client, &address, sizeof address));
    SHOW("send before connect", send(client, "x", 1, MSG_NOSIGNAL));
    SHOW("listen", listen(listener, 4));
    show_poll("idle listener", listener);
    SHOW("connect by another spelling of the path", connect(client, &alias, SUN_LEN(&alias)));
    SHOW("second connect", connect(client, &address, sizeof address));
    put(client, "early");
    show_poll("listener with a client", listener);
    int server = MUST(accept(listener, &name, &length));
    SHOW("address length of an unnamed client", length);
    show_read("data sent before accept", server);
    length = sizeof name;
    MUST(getpeername(client, &name, &length));
    printf("getpeername: \"%s\", length %u\n", name.sun_path, length);
    SHOW("TCP option", set_option(server, IPPROTO_TCP, 1, 1));
    pid_t child = CHILD(int fd = new_socket(); nap(); MUST(connect(fd, &address, sizeof address)); put(fd, "child"));
    show_read("blocking accept and read", MUST(accept(listener, NULL, NULL)));
    reap(child);
    close(listener);
    listener = new_socket();
    SHOW("connect to a stale path", connect(new_socket(), &address, sizeof address));
    SHOW("bind to a stale path", bind(listener, &address, sizeof address));
    SHOW("unlink", unlink("socket"));
    SHOW("bind after unlink", bind(listener, &address, sizeof address));
    put(server, "alive");
    show_read("the old connection", client);
}

static void datagrams(void) {
    struct sockaddr_un address = {AF_UNIX, "datagrams"}, source;
    socklen_t length = sizeof source;
    int server = MUST(socket(AF_UNIX, SOCK_DGRAM, 0)), client = MUST(socket(AF_UNIX, SOCK_DGRAM, 0)), queued = 0;
    SHOW("bind of a datagram socket", bind(server, &address, sizeof address));
    SHOW("connect with another type", connect(new_socket(), &address, sizeof address));
    SHOW("autobind", bind(client, &address, sizeof address.sun_family));
    SHOW("sendto", sendto(client, "ping", 4, 0, &address, sizeof address));
    SHOW("recvfrom", recvfrom(server, NULL, 0, MSG_TRUNC, &source, &length));
    SHOW("length of the automatic name", length);
    MUST(sendto(server, "pong", 4, 0, &source, length));
    show_read("response", client);
    while (sendto(client, "x", 1, MSG_DONTWAIT, &address, sizeof address) == 1) queued++;
    pid_t child = CHILD(nap(); while (queued--) take_byte(server));
    SHOW("sendto waits for room", sendto(client, "last", 4, 0, &address, sizeof address));
    reap(child);
    show_read("its datagram", server);
    MUST(connect(client, &address, sizeof address));
    SHOW("connect to itself", connect(server, &address, sizeof address));
    put(server, "self");
    show_read("its own datagram", server);
    SHOW("send to a socket with another peer", send(client, "x", 1, 0));
    close(server);
    for (int i = 0; i < 2; i++) SHOW("send to a closed socket", send(client, "x", 1, 0));
}

static void backlog(void) {
    struct sockaddr_un address = {AF_UNIX, "packets"};
    int listener = MUST(socket(AF_UNIX, SOCK_SEQPACKET, 0)), last = MUST(socket(AF_UNIX, SOCK_SEQPACKET, 0));
    MUST(bind(listener, &address, sizeof address));
    MUST(listen(listener, 1));
    for (int i = 0; i < 3; i++)
        SHOW("backlog of 1", connect(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0), &address, sizeof address));
    pid_t child = CHILD(nap(); MUST(accept(listener, NULL, NULL)));
    SHOW("connect waits for room", connect(last, &address, sizeof address));
    reap(child);
    close(listener);
    show_read("a connection that was never accepted", last);
}

int main(void) {
    handle(SIGPIPE, count_signal, 0);
    pair("stream", SOCK_STREAM);
    pair("datagram", SOCK_DGRAM);
    pair("sequenced packets", SOCK_SEQPACKET);
    streams();
    named();
    datagrams();
    backlog();
}

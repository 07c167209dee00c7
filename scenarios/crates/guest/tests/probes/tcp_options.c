/* The effects of options and flags on TCP sockets. */
#include "ancillary.h"
#include <linux/errqueue.h>
#include <netinet/tcp.h>
#include <sys/resource.h>

static struct sockaddr_in address;

static int dial(void) {
    int fd = MUST(socket(AF_INET, SOCK_STREAM, 0));
    MUST(connect(fd, &address, sizeof address));
    return fd;
}

static struct tcp_info info(int fd) {
    struct tcp_info result;
    MUST(getsockopt(fd, SOL_TCP, TCP_INFO, &result, &(socklen_t){sizeof result}));
    return result;
}

static void urgent_data(int client, int server) {
    show_recv("MSG_OOB without urgent data", server, 1, MSG_OOB);
    MUST(send(client, "ab!", 3, MSG_OOB));
    await(server, POLLPRI);
    put(client, "cd");
    SHOW("at the mark", sockatmark(server));
    show_read("read up to the mark", server);
    SHOW("at the mark", sockatmark(server));
    for (int i = 0; i < 2; i++) show_recv("MSG_OOB", server, 1, MSG_OOB);
    show_read("read after the mark", server);
}

static void transfers(int client, int server) {
    MUST(set_option(server, SOL_SOCKET, SO_RCVLOWAT, 4));
    put(client, "12");
    show_poll("below SO_RCVLOWAT", server);
    pid_t child = CHILD(nap(); put(client, "3456"));
    show_read("a read waits for it", server);
    reap(child);
    MUST(set_option(server, SOL_SOCKET, SO_RCVLOWAT, 1));
    MUST(send(client, "held", 4, MSG_MORE));
    show_recv("MSG_MORE without more", server, 4, MSG_PEEK);
    child = CHILD(nap(); put(client, "back"));
    show_recv("MSG_PEEK with MSG_WAITALL", server, 8, MSG_PEEK | MSG_WAITALL);
    reap(child);
    SHOW("MSG_TRUNC discards", recv(server, NULL, 8, MSG_TRUNC));
    MUST(set_option(client, SOL_SOCKET, SO_ZEROCOPY, 1));
    MUST(send(client, "x", 1, MSG_ZEROCOPY));
    take_byte(server);
    await(client, 0);
    show_message("completion of MSG_ZEROCOPY", client, 128, MSG_ERRQUEUE);
    SHOW("its origin", ((struct sock_extended_err *)control_data(SOL_IP, IP_RECVERR))->ee_origin);
}

static void shared_port(void) {
    int s[2] = {bound_socket(SOCK_STREAM, &address), MUST(socket(AF_INET, SOCK_STREAM, 0))};
    for (int i = 0; i < 2; i++) MUST(set_option(s[i], SOL_SOCKET, SO_REUSEPORT, 1));
    MUST(bind(s[1], &address, sizeof address));
    for (int i = 0; i < 2; i++) MUST(listen(s[i], 64));
    for (int i = 0; i < 48; i++) dial();
    for (int i = 0; i < 2; i++) await(s[i], POLLIN), show_poll("listener with SO_REUSEPORT", s[i]);
}

int main(void) {
    int listener = bound_socket(SOCK_STREAM, &address);
    MUST(set_option(listener, SOL_TCP, TCP_NODELAY, 1));
    MUST(listen(listener, 7));
    int client = dial();
    await(listener, POLLIN);
    reap(CHILD(MUST(setrlimit(RLIMIT_NOFILE, &(struct rlimit){3, 3})); SHOW("accept", accept(listener, NULL, NULL))));
    printf("%d of %d connections wait\n", info(listener).tcpi_unacked, info(listener).tcpi_sacked);
    int server = MUST(accept(listener, NULL, NULL));
    SHOW("inherited TCP_NODELAY", get_option(server, SOL_TCP, TCP_NODELAY));
    SHOW("value out of range", set_option(server, SOL_TCP, TCP_KEEPCNT, 0));
    SHOW("TCP_LINGER2 of 200", set_option(server, SOL_TCP, TCP_LINGER2, 200));
    SHOW("is capped", get_option(server, SOL_TCP, TCP_LINGER2));
    SHOW("TCP_LINGER2 of -7", set_option(server, SOL_TCP, TCP_LINGER2, -7));
    CHECK("is -1", get_option(server, SOL_TCP, TCP_LINGER2) == -1);
    SHOW("option of another family", set_option(server, SOL_IPV6, IPV6_V6ONLY, 1));
    CHECK("TCP_INFO", info(client).tcpi_state == TCP_ESTABLISHED && info(client).tcpi_snd_mss > 0);
    urgent_data(client, server);
    transfers(client, server);
    close(client);
    await(server, POLLRDHUP);
    SHOW("state after the peer has closed", info(server).tcpi_state);

    MUST(set_option(listener, SOL_TCP, TCP_DEFER_ACCEPT, 600));
    client = dial();
    show_poll("TCP_DEFER_ACCEPT without data", listener);
    put(client, "request");
    show_read("with data", server = MUST(accept(listener, NULL, NULL)));
    SHOW("disconnect", connect(client, &(struct sockaddr){.sa_family = AF_UNSPEC}, sizeof(struct sockaddr)));
    show_read("read of its peer", server);
    shared_port();
}

/* The effects of options, flags and control messages on UDP sockets. */
#include "ancillary.h"
#include <linux/errqueue.h>
#include <netinet/udp.h>

static struct sockaddr_in from, to;
static int sender, receiver;

static void control_messages(void) {
    MUST(set_option(receiver, SOL_SOCKET, SO_TIMESTAMP, 1));
    for (int i = 0; i < 3; i++) MUST(set_option(receiver, SOL_IP, (int[]){IP_PKTINFO, IP_RECVTTL, IP_RECVTOS}[i], 1));
    MUST(set_option(sender, SOL_IP, IP_TTL, 9));
    SHOW("TTL out of range", send_control(sender, "x", SOL_IP, IP_TTL, &(int){256}, sizeof(int)));
    SHOW("send with IP_TOS", send_control(sender, "x", SOL_IP, IP_TOS, &(int){2}, sizeof(int)));
    show_message("truncated control messages", receiver, 50, MSG_PEEK);
    show_message("control messages", receiver, 256, 0);
    SHOW("TTL", *(int *)control_data(SOL_IP, IP_TTL));
    SHOW("TOS", *(char *)control_data(SOL_IP, IP_TOS));
    puts(inet_ntoa(((struct in_pktinfo *)control_data(SOL_IP, IP_PKTINFO))->ipi_addr));
}

static void framing(void) {
    MUST(send_control(sender, "abcde", SOL_UDP, UDP_SEGMENT, &(uint16_t){2}, 2));
    for (int i = 0; i < 3; i++) show_read("UDP_SEGMENT", receiver);
    MUST(send(sender, "one", 3, MSG_MORE));
    MUST(set_option(sender, SOL_UDP, UDP_CORK, 1));
    put(sender, "two");
    MUST(set_option(sender, SOL_UDP, UDP_CORK, 0));
    show_read("MSG_MORE and UDP_CORK", receiver);
    struct mmsghdr batch[2] = {0};
    pid_t child = CHILD(put(sender, "1"); nap(); put(sender, "2"); put(sender, "3"));
    SHOW("recvmmsg waits for all", recvmmsg(receiver, batch, 2, 0, &SPEC(PATIENCE_MS)));
    SHOW("unless its timeout has passed", recvmmsg(receiver, batch, 2, 0, &SPEC(0)));
    reap(child);
}

/* The sender is connected, so its port refuses other sockets. */
static void error_queue(void) {
    int fd = MUST(socket(AF_INET, SOCK_DGRAM, 0));
    MUST(set_option(fd, SOL_IP, IP_RECVERR, 1));
    MUST(sendto(fd, "", 0, 0, &from, sizeof from));
    await(fd, 0);
    show_message("error queue", fd, 128, MSG_ERRQUEUE);
    SHOW_ERROR("its error", ((struct sock_extended_err *)control_data(SOL_IP, IP_RECVERR))->ee_errno);
    show_poll("after reading it", fd);
}

static void shared_port(void) {
    int s[3] = {receiver, MUST(socket(AF_INET, SOCK_DGRAM, 0)), MUST(socket(AF_INET, SOCK_DGRAM, 0))};
    for (int i = 0; i < 3; i++) MUST(set_option(s[i], SOL_SOCKET, SO_REUSEADDR, 1));
    for (int i = 1; i < 3; i++) MUST(bind(s[i], &to, sizeof to));
    MUST(connect(s[1], &from, sizeof from));
    put(sender, "x");
    show_read("the connected socket of three", s[1]);
    pid_t child = CHILD(nap(); MUST(shutdown(s[1], SHUT_RDWR)));
    show_read("read during shutdown", s[1]);
    reap(child);
    show_poll("after shutdown", s[1]);
    SHOW("send after shutdown", send(s[1], "x", 1, 0));
}

/* Everything stays on the loopback interface. */
static void multicast(void) {
    struct ip_mreq request = {{inet_addr("239.1.1.1")}, {htonl(INADDR_LOOPBACK)}};
    struct sockaddr_in group = {.sin_family = AF_INET, .sin_addr = request.imr_multiaddr};
    int fd = MUST(socket(AF_INET, SOCK_DGRAM, 0));
    MUST(bind(fd, &group, sizeof group));
    MUST(getsockname(fd, &group, &(socklen_t){sizeof group}));
    MUST(setsockopt(sender, SOL_IP, IP_MULTICAST_IF, &request.imr_interface, sizeof request.imr_interface));
    for (int i = 0; i < 2; i++) SHOW("join", setsockopt(fd, SOL_IP, IP_ADD_MEMBERSHIP, &request, sizeof request));
    MUST(sendto(sender, "group", 5, 0, &group, sizeof group));
    show_read("multicast", fd);
    for (int i = 0; i < 2; i++) SHOW("leave", setsockopt(fd, SOL_IP, IP_DROP_MEMBERSHIP, &request, sizeof request));
}

int main(void) {
    sender = bound_socket(SOCK_DGRAM, &from);
    receiver = bound_socket(SOCK_DGRAM, &to);
    MUST(connect(sender, &to, sizeof to));
    control_messages();
    framing();
    error_queue();
    shared_port();
    multicast();
}

/* UDP on the loopback interface: addressing, message boundaries, errors and batches. */
#include "probe.h"

static struct sockaddr_in from, to;
static int sender, receiver;
static char buffer[65536];

static long send_bytes(const void *data, size_t size) { return sendto(sender, data, size, 0, &to, sizeof to); }

/* Sends a datagram to an empty queue and waits until it arrives. */
static void deliver(const char *text) {
    MUST(send_bytes(text, strlen(text)));
    await(receiver, POLLIN);
}

static void datagrams(void) {
    struct sockaddr_in source;
    socklen_t length = sizeof source;
    SHOW("bind to a used port", bind(socket(AF_INET, SOCK_DGRAM, 0), &to, sizeof to));
    SHOW("listen", listen(receiver, 1));
    SHOW("accept", accept(receiver, NULL, NULL));
    SHOW("SO_TYPE", get_option(receiver, SOL_SOCKET, SO_TYPE));
    SHOW("send without a destination", send(sender, "x", 1, 0));
    SHOW("sendto with a short address", sendto(sender, "x", 1, 0, &to, 4));
    SHOW("sendto from a bad address", send_bytes(bad_address, 1));
    SHOW("getpeername before connect", getpeername(sender, &source, &length));
    show_recv("MSG_DONTWAIT without data", receiver, 8, MSG_DONTWAIT);
    show_poll("idle socket", receiver);
    deliver("first");
    SHOW("sendto", send_bytes("second", 6));
    show_poll("socket with data", receiver);
    SHOW("FIONREAD", unread(receiver));
    show_recv("MSG_PEEK", receiver, 3, MSG_PEEK);
    show_text("recvfrom", buffer, recvfrom(receiver, buffer, 64, 0, &source, &length));
    CHECK("it names the sender", length == sizeof source && same_address(&source, &from));
    show_recv("truncated read", receiver, 3, 0);
    show_recv("read of the discarded rest", receiver, 8, MSG_DONTWAIT);
    deliver("truncated");
    SHOW("length by MSG_PEEK and MSG_TRUNC", recv(receiver, buffer, 2, MSG_PEEK | MSG_TRUNC));
    struct msghdr message = {.msg_iov = &(struct iovec){buffer, 4}, .msg_iovlen = 1};
    show_text("truncated recvmsg", buffer, recvmsg(receiver, &message, 0));
    CHECK("its flags are MSG_TRUNC", message.msg_flags == MSG_TRUNC);
    deliver("");
    show_poll("socket with an empty datagram", receiver);
    show_read("empty datagram", receiver);
    show_poll("after reading it", receiver);
    SHOW("largest datagram", send_bytes(buffer, 65507));
    SHOW("its length on arrival", recv(receiver, buffer, sizeof buffer, 0));
    SHOW("one byte more", send_bytes(buffer, 65508));
    pid_t child = CHILD(nap(); send_bytes("late", 4));
    show_read("blocking read", receiver);
    reap(child);
}

static void batches(void) {
    char text[4][8];
    struct iovec out[] = {{"a", 1}, {"bb", 2}, {"ccc", 3}}, in[4];
    struct mmsghdr messages[4];
    for (int i = 0; i < 3; i++) messages[i] = (struct mmsghdr){{&to, sizeof to, &out[i], 1, NULL, 0, 0}, 0};
    SHOW("sendmmsg", sendmmsg(sender, messages, 3, 0));
    SHOW("length sent in the last message", messages[2].msg_len);
    for (int i = 0; i < 4; i++) {
        in[i] = (struct iovec){text[i], sizeof text[i]};
        messages[i] = (struct mmsghdr){{.msg_iov = &in[i], .msg_iovlen = 1}, 0};
    }
    SHOW("recvmmsg", recvmmsg(receiver, messages, 3, 0, NULL));
    for (int i = 0; i < 3; i++) show_text("message", text[i], messages[i].msg_len);
    SHOW("recvmmsg without data", recvmmsg(receiver, messages, 4, MSG_DONTWAIT, NULL));
    deliver("one");
    SHOW("recvmmsg with MSG_WAITFORONE", recvmmsg(receiver, messages, 4, MSG_WAITFORONE, NULL));
}

static void connections(void) {
    struct sockaddr_in peer;
    socklen_t length = sizeof peer;
    SHOW("connect", connect(sender, &to, sizeof to));
    CHECK("getpeername names the receiver", getpeername(sender, &peer, &length) == 0 && same_address(&peer, &to));
    SHOW("writev on a connected socket", writev(sender, (struct iovec[]){{"ab", 2}, {"cd", 2}}, 2));
    show_read("it arrives as one datagram", receiver);

    /* The sender now accepts datagrams only from the receiver, so its port refuses a third socket. */
    int third = MUST(socket(AF_INET, SOCK_DGRAM, 0));
    MUST(connect(third, &from, sizeof from));
    CHECK("connect binds a port", getsockname(third, &peer, &length) == 0 && peer.sin_port != 0);
    SHOW("send to a refusing port", send(third, "x", 1, 0));
    await(third, 0);
    show_poll("refused socket", third);
    show_recv("first read after the refusal", third, 8, MSG_DONTWAIT);
    show_recv("second read", third, 8, MSG_DONTWAIT);
    put(third, "x");
    await(third, 0);
    SHOW("send after a refusal", send(third, "x", 1, 0));
    put(third, "x");
    await(third, 0);
    SHOW_ERROR("SO_ERROR after a refusal", get_option(third, SOL_SOCKET, SO_ERROR));
    show_recv("read of the refusing socket", sender, 8, MSG_DONTWAIT);
    SHOW("disconnect", connect(third, &(struct sockaddr){.sa_family = AF_UNSPEC}, sizeof(struct sockaddr)));
    SHOW("send after disconnecting", send(third, "x", 1, 0));
    MUST(setsockopt(receiver, SOL_SOCKET, SO_RCVTIMEO, &VAL(10), sizeof(struct timeval)));
    show_read("read with SO_RCVTIMEO", receiver);
}

int main(void) {
    sender = bound_socket(SOCK_DGRAM, &from);
    receiver = bound_socket(SOCK_DGRAM, &to);
    datagrams();
    batches();
    connections();
}

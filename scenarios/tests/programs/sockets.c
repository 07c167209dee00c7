/* Servers and clients for the tests of networks. An ADDRESS is a path, an @abstract name, or HOST:PORT.
     serve ADDRESS    echoes, in one process for each connection
     try ADDRESS...   connects once to each, and transfers more than the buffers hold
     watch ADDRESS    sends a byte every 100 ms, and reports each change
     wait ADDRESS     stays connected without sending, and reports each change
     ping HOST        sends an echo request every 100 ms, and reports each change
     names            answers every DNS query for an address with 192.0.2.7
     icmp             shows how ICMP sockets behave on the loopback interface */
#define _GNU_SOURCE
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

static char block[1 << 19];

static int open_socket(const char *address, int type, int protocol, int binds) {
    struct sockaddr_un local = {.sun_family = AF_UNIX};
    struct addrinfo path = {.ai_family = AF_UNIX, .ai_addr = (void *)&local, .ai_addrlen = sizeof local}, *found = &path;
    char *name = strcpy(local.sun_path, address), *port = strrchr(name, ':');
    if (port) {
        *port = 0;
        if (getaddrinfo(name, port + 1, NULL, &found)) return errno = ENOENT, -1;
    } else if (*name == '@') *name = 0;
    else if (binds) unlink(name);
    int fd = socket(found->ai_family, type, protocol);
    if (fd < 0) return -1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (!(binds ? bind : connect)(fd, found->ai_addr, found->ai_addrlen)) return fd;
    return close(fd), -1;
}

static void report(const char *state) {
    static const char *last = "";
    if (strcmp(state, last)) printf("state %s\n", last = state);
}

static int is_readable(int fd) { return poll(&(struct pollfd){fd, POLLIN, 0}, 1, 300); }

static void serve(const char *address) {
    int listener = open_socket(address, SOCK_STREAM, 0, 1);
    if (listener < 0 || listen(listener, 9)) printf("serve %s\n", strerrorname_np(errno));
    for (int fd; (fd = accept(listener, NULL, NULL)) >= 0; close(fd)) {
        if (fork()) continue;
        for (long n; (n = read(fd, block, sizeof block)) > 0 && write(fd, block, n) == n;) {}
        exit(0);
    }
}

static void try(const char *address) {
    int fd = open_socket(address, SOCK_STREAM, 0, 0);
    if (fd < 0) return (void)printf("%s %s\n", address, strerrorname_np(errno));
    if (!fork()) exit(write(fd, block, sizeof block) < 0);
    struct ucred peer;
    getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer});
    int is_whole = recv(fd, block, sizeof block, MSG_WAITALL) == sizeof block;
    printf("%s %s pid %d uid %d\n", address, is_whole ? "ok" : "short", peer.pid, peer.uid);
}

static void watch(const char *address, int sends) {
    for (int fd;; close(fd), usleep(100000)) {
        if ((fd = open_socket(address, SOCK_STREAM, 0, 0)) < 0) continue;
        do {
            report("up");
            usleep(100000);
            if (sends && write(fd, "x", 1) == 1 && !is_readable(fd)) report("stalled");
        } while (read(fd, block, 1) == 1);
        report("closed");
    }
}

static void ping(const char *host) {
    for (int fd = open_socket(strcat(strcpy(block, host), ":0"), SOCK_DGRAM, IPPROTO_ICMP, 0);; usleep(100000))
        report(write(fd, (char[8]){8}, 8) == 8 && is_readable(fd) && read(fd, block, 99) == 8 ? "up" : "stalled");
}

static void names(void) {
    struct sockaddr from;
    int fd = open_socket("0.0.0.0:53", SOCK_DGRAM, 0, 1);
    for (long n; (n = recvfrom(fd, block, 512, 0, &from, &(socklen_t){sizeof from})) > 12;) {
        block[2] |= 0x84;
        block[7] = block[n - 3] == 1;
        memcpy(block + n, "\xc0\x0c\0\1\0\1\0\0\0\0\0\4\xc0\0\2\7", 16);
        sendto(fd, block, n + 16 * block[7], 0, &from, sizeof from);
    }
}

/* Prints the length, the type and, for a raw socket, the checksum of each message that follows a send. */
static void exchange(const char *label, int fd, const char *message, int length, int offset, int is_raw) {
    unsigned char reply[99];
    printf("%s:", label);
    if (write(fd, message, length) < 0) printf(" %s", strerrorname_np(errno));
    for (long n; is_readable(fd) && (n = read(fd, reply, sizeof reply)) > 0;) {
        printf(" %ld/%d", n, reply[offset]);
        if (is_raw) printf("/%02x%02x", reply[offset + 2], reply[offset + 3]);
    }
    puts(";");
}

static void icmp(void) {
    const char v4[9] = "\x08\0\xf6\xff\1", v6[9] = "\x80";
    int fd = open_socket("127.0.0.1:0", SOCK_DGRAM, IPPROTO_ICMP, 0);
    exchange("echo", fd, v4, 9, 0, 0);
    exchange("short", fd, v4, 7, 0, 0);
    exchange("other type", fd, v6, 9, 0, 0);
    exchange("echo6", open_socket("::1:0", SOCK_DGRAM, IPPROTO_ICMPV6, 0), v6, 9, 0, 0);
    if ((fd = open_socket("127.0.0.1:0", SOCK_RAW, IPPROTO_ICMP, 0)) < 0)
        return (void)printf("raw: %s;\n", strerrorname_np(errno));
    exchange("raw", fd, v4, 9, 20, 1);
    exchange("bad checksum", fd, (char[9]){8}, 9, 20, 1);
    setsockopt(fd, SOL_RAW, 1, &(int){1 << 8}, sizeof(int));
    exchange("filtered", fd, v4, 9, 20, 1);
    exchange("raw6", open_socket("::1:0", SOCK_RAW, IPPROTO_ICMPV6, 0), v6, 9, 0, 1);
}

int main(int count, char **words) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    signal(SIGPIPE, SIG_IGN);
    if (!strcmp(words[1], "serve")) serve(words[2]);
    else if (!strcmp(words[1], "watch")) watch(words[2], 1);
    else if (!strcmp(words[1], "wait")) watch(words[2], 0);
    else if (!strcmp(words[1], "ping")) ping(words[2]);
    else if (!strcmp(words[1], "names")) names();
    else if (!strcmp(words[1], "icmp")) icmp();
    else for (int i = 2; i < count; i++) try(words[i]);
}

/* Reports what a container sees of its network. Its arguments are steps, each a word and one operand. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static const char *outcome(long result) { return result < 0 ? strerrorname_np(errno) : "ok"; }

static long millis(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static const char *numeric(const struct sockaddr *address) {
    static char text[64];
    getnameinfo(address, sizeof(struct sockaddr_in6), text, sizeof text, NULL, 0, NI_NUMERICHOST);
    return text;
}

static struct addrinfo *resolve(const char *name, const char *port) {
    struct addrinfo *found, hints = {.ai_socktype = SOCK_STREAM};
    if (getaddrinfo(name, port, &hints, &found)) exit(2);
    return found;
}

static int dial(struct addrinfo *to) {
    int fd = socket(to->ai_family, SOCK_STREAM, 0);
    if (connect(fd, to->ai_addr, to->ai_addrlen) == 0) return fd;
    int cause = errno;
    close(fd);
    errno = cause;
    return to->ai_next ? dial(to->ai_next) : -1;
}

/* Prints each new client, and answers its request. */
static void serve(const char *address) {
    struct addrinfo *own = resolve(address, "80");
    int listener = socket(own->ai_family, SOCK_STREAM, 0);
    if (bind(listener, own->ai_addr, own->ai_addrlen) || listen(listener, 8)) exit(3);
    for (char last[64] = "", byte;;) {
        struct sockaddr_in6 peer;
        socklen_t len = sizeof peer;
        int fd = accept(listener, (struct sockaddr *)&peer, &len);
        if (read(fd, &byte, 1) == 1) send(fd, "x", 1, MSG_NOSIGNAL);
        const char *client = numeric((struct sockaddr *)&peer);
        if (strcmp(last, client)) printf("from %s\n", strcpy(last, client));
        close(fd);
    }
}

static void try(struct addrinfo *to) {
    long start = millis();
    int fd = dial(to);
    printf("%s after %lds\n", outcome(fd), (millis() - start) / 1000);
    close(fd);
}

/* Reports each change of the result of a request to a port of `localhost`, or of only waiting for a greeting. */
static void poll_port(const char *port, int asks) {
    const char *last = "";
    for (int round = 0; round < 30; round++, usleep(300000)) {
        char byte;
        int fd = dial(resolve("127.0.0.1", port));
        struct timeval patience = {.tv_usec = 50000};
        if (fd >= 0) setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
        long result = fd < 0 || (asks && send(fd, "?", 1, MSG_NOSIGNAL) < 0) ? -1 : read(fd, &byte, 1);
        const char *now = result ? outcome(result) : "EOF";
        if (strcmp(now, last)) printf("%s\n", last = now);
        close(fd);
    }
}

/* Prints the addresses of `eth0`, as `hostname -I` does. */
static void report_addresses(void) {
    struct ifaddrs *one;
    for (getifaddrs(&one); one; one = one->ifa_next) {
        if (strcmp(one->ifa_name, "eth0") || one->ifa_addr->sa_family == AF_PACKET) continue;
        printf("%s", numeric(one->ifa_addr));
        printf("/%s\n", numeric(one->ifa_netmask));
    }
}

/* Prints the gateway as `ip route` and `route` find it. */
static void report_gateway(void) {
    struct { struct nlmsghdr header; struct rtmsg route; } request = {
        {.nlmsg_len = sizeof request, .nlmsg_type = RTM_GETROUTE, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
        {.rtm_family = AF_INET}};
    struct { struct nlmsghdr header; char rest[4096]; } response;
    int fd = socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE);
    if (send(fd, &request, sizeof request, 0) < 0 || recv(fd, &response, sizeof response, 0) < 0) exit(4);
    int len = RTM_PAYLOAD(&response.header);
    for (struct rtattr *one = RTM_RTA(response.rest); RTA_OK(one, len); one = RTA_NEXT(one, len))
        if (one->rta_type == RTA_GATEWAY) printf("via %s\n", inet_ntoa(*(struct in_addr *)RTA_DATA(one)));
    struct in_addr gateway;
    unsigned flags;
    if (fscanf(fopen("/proc/net/route", "r"), "%*[^\n] eth0 00000000 %x %x", &gateway.s_addr, &flags) == 2)
        printf("%s flags %x\n", inet_ntoa(gateway), flags);
}

/* Prints the response code and the number of answers for the name `app` and a type of record. */
static void query(int type) {
    unsigned char message[512] = {0, 1, 1, 0, 0, 1, [12] = 3, 'a', 'p', 'p', 0, 0, type, 0, 1};
    struct addrinfo *server = resolve("127.0.0.11", "53");
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    if (sendto(fd, message, 21, 0, server->ai_addr, server->ai_addrlen) < 0 || read(fd, message, 512) < 0) exit(6);
    printf("code %d answers %d\n", message[3] & 15, message[7]);
}

static void step(const char *word, char *operand) {
#define IS(name) (strcmp(word, name) == 0)
    static struct addrinfo *kept;
    char name[65];
    if IS("sleep") usleep(atof(operand) * 1e6);
    else if IS("serve") serve(operand);
    else if IS("spawn") { if (!fork()) serve(operand); }
    else if IS("keep") kept = resolve(operand, "80");
    else if IS("try") try(strcmp(operand, "kept") ? resolve(operand, "80") : kept);
    else if IS("ask") poll_port(operand, 1);
    else if IS("await") poll_port(operand, 0);
    else if IS("query") query(atoi(operand));
    else if IS("addresses") report_addresses();
    else if IS("gateway") report_gateway();
    else if IS("hostname") { gethostname(name, sizeof name); printf("%s is %s\n", name, numeric(resolve(name, "80")->ai_addr)); }
    else if IS("lookup") for (struct addrinfo *one = resolve(operand, "80"); one; one = one->ai_next) puts(numeric(one->ai_addr));
    else if IS("append") puts(outcome(open(operand, O_WRONLY | O_APPEND)));
    else if IS("replace") { close(creat("/etc/new", 0644)); puts(outcome(rename("/etc/new", operand))); }
    else exit(5);
}

int main(int count, char **words) {
    setlinebuf(stdout);
    for (int index = 1; index + 1 < count; index += 2) step(words[index], words[index + 1]);
    return 0;
}

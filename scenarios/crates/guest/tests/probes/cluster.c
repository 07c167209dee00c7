/* A simulated machine's names, interfaces and IPv6 addresses. It never runs natively. */
#include "ancillary.h"
#include <assert.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <resolv.h>

static const char *text(const void *address) {
    static char host[64];
    assert(getnameinfo(address, sizeof(struct sockaddr_in6), host, sizeof host, NULL, 0, NI_NUMERICHOST) == 0);
    return host;
}

static struct sockaddr_in6 ipv6(const char *ip, int port) {
    struct sockaddr_in6 address = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    assert(inet_pton(AF_INET6, ip, &address.sin6_addr) == 1);
    return address;
}

static int bound(int type, int port, int only) {
    struct sockaddr_in6 any = ipv6("::", port);
    int fd = MUST(socket(AF_INET6, type, 0));
    MUST(set_option(fd, SOL_IPV6, IPV6_V6ONLY, only));
    MUST(bind(fd, &any, sizeof any));
    return fd;
}

static int dial(int type, const char *ip, int port) {
    struct sockaddr_in6 address = ipv6(ip, port);
    int fd = MUST(socket(AF_INET6, type, 0));
    return connect(fd, &address, sizeof address) < 0 ? -errno : fd;
}

static int answers(const char *name, int type, const char *data) {
    unsigned char response[512];
    int length = res_query(name, C_IN, type, response, sizeof response);
    return length > 4 && !memcmp(response + length - 4, data, 4);
}

static void names(void) {
    int own_server = bound(SOCK_DGRAM, 53, 0);
    assert(answers("N1", T_A, "\12\0\0\1"));
    assert(answers("1.0.0.10.in-addr.arpa", T_PTR, "\2n1"));
    assert(!answers("n1", T_AAAA, "none") && h_errno == NO_DATA);
    assert(!gethostbyname("missing.invalid") && h_errno == HOST_NOT_FOUND);
    assert(unread(own_server) == 0);
}

static void dual_stack(void) {
    for (int only = 0; only < 2; only++) {
        int port = 80 + only, listener = bound(SOCK_STREAM, port, only);
        struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(port)};
        MUST(listen(listener, 4));
        assert((bind(socket(AF_INET, SOCK_STREAM, 0), &any, sizeof any) == 0) == only);
        const char *addresses[] = {"::1", "fd00::a00:1", "::ffff:10.0.0.1"};
        for (int i = 0; i < 3 - only; i++) {
            struct sockaddr_in6 peer;
            MUST(dial(SOCK_STREAM, addresses[i], port));
            MUST(accept(listener, &peer, &(socklen_t){sizeof peer}));
            assert(!strcmp(text(&peer), addresses[i]));
        }
    }
    assert(dial(SOCK_STREAM, "::ffff:10.0.0.1", 81) == -ECONNREFUSED);
    assert(dial(SOCK_STREAM, "fd00::a00:9", 80) == -ENETUNREACH);
    int receiver = bound(SOCK_DGRAM, 80, 1);
    MUST(set_option(receiver, SOL_IPV6, IPV6_RECVHOPLIMIT, 1));
    MUST(send_control(dial(SOCK_DGRAM, "::1", 80), "x", SOL_IPV6, IPV6_HOPLIMIT, &(int){7}, sizeof(int)));
    show_message("datagram", receiver, 64, 0);
    assert(*(int *)control_data(SOL_IPV6, IPV6_HOPLIMIT) == 7);
    put(dial(SOCK_DGRAM, "ff02::1", 80), "all hosts");
    assert(unread(receiver) == 9);
}

static void interfaces(void) {
    struct ifaddrs *all;
    char list[256] = "";
    MUST(getifaddrs(&all));
    for (; all; all = all->ifa_next)
        if (all->ifa_addr->sa_family != AF_PACKET) strcat(strcat(list, text(all->ifa_addr)), " ");
    assert(!strcmp(list, "127.0.0.1 10.0.0.1 ::1 fd00::a00:1 "));
    struct ifreq found[3];
    struct ifconf request = {sizeof found, {.ifcu_req = found}};
    MUST(ioctl(socket(AF_INET, SOCK_DGRAM, 0), SIOCGIFCONF, &request));
    assert(request.ifc_len == 2 * sizeof *found && !strcmp(found[1].ifr_name, "eth0"));
    assert(!strcmp(text(&found[1].ifr_addr), "10.0.0.1"));
}

int main(void) {
    dual_stack();
    interfaces();
    names();
}

/* Local name resolution and host identity. Nothing here reaches DNS. It needs dynamic linking for NSS. */
#include "probe.h"
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <pwd.h>
#include <sys/utsname.h>

static void resolve(const char *label, const char *host, const char *service, int flags) {
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM, .ai_flags = flags}, *found;
    int error = getaddrinfo(host, service, &hints, &found);
    if (error) {
        printf("%s: %s\n", label, error == EAI_NONAME ? "EAI_NONAME" : gai_strerror(error));
        return;
    }
    struct sockaddr_in *address = (void *)found->ai_addr;
    printf("%s: %s port %d\n", label, inet_ntoa(address->sin_addr), ntohs(address->sin_port));
    freeaddrinfo(found);
}

static int has_loopback(void) {
    struct ifaddrs *all;
    int found = 0;
    MUST(getifaddrs(&all));
    for (struct ifaddrs *i = all; i; i = i->ifa_next) {
        struct sockaddr_in *address = (void *)i->ifa_addr;
        if (!address || address->sin_family != AF_INET || strcmp(i->ifa_name, "lo")) continue;
        found |= address->sin_addr.s_addr == htonl(INADDR_LOOPBACK) && (i->ifa_flags & IFF_LOOPBACK);
    }
    freeifaddrs(all);
    return found;
}

static void interface_requests(void) {
    struct ifreq request = {.ifr_name = "lo"};
    int fd = MUST(socket(AF_INET, SOCK_DGRAM, 0));
    CHECK("SIOCGIFFLAGS", ioctl(fd, SIOCGIFFLAGS, &request) == 0 && (request.ifr_flags & IFF_LOOPBACK));
    MUST(ioctl(fd, SIOCGIFHWADDR, &request));
    SHOW("hardware type", request.ifr_hwaddr.sa_family);
    SHOW("unknown interface", ioctl(fd, SIOCGIFMTU, &(struct ifreq){.ifr_name = "missing"}));
    CHECK("if_indextoname", if_indextoname(1, request.ifr_name) && !strcmp(request.ifr_name, "lo"));
}

int main(void) {
    struct utsname system;
    char name[256];
    resolve("localhost", "localhost", "80", 0);
    resolve("numeric host", "127.0.0.1", "8080", AI_NUMERICHOST | AI_NUMERICSERV);
    resolve("no host", NULL, "80", 0);
    resolve("no host, passive", NULL, "80", AI_PASSIVE);
    resolve("name where a numeric host is required", "localhost", "80", AI_NUMERICHOST);
    resolve("name where a numeric service is required", "127.0.0.1", "http", AI_NUMERICHOST | AI_NUMERICSERV);
    CHECK("getifaddrs finds 127.0.0.1 on lo", has_loopback());
    CHECK("lo has an index", if_nametoindex("lo") > 0);
    interface_requests();
    MUST(uname(&system));
    printf("uname: %s %s\n", system.sysname, system.machine);
    SHOW("uname to a bad address", uname(bad_address));
    SHOW("gethostname", gethostname(name, sizeof name));
    CHECK("it agrees with uname", !strcmp(name, system.nodename));
    struct passwd *user = getpwuid(getuid());
    CHECK("getpwuid finds this user", user && user->pw_uid == getuid());
}

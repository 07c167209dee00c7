// A register store and its client, for the tests of `protocol = "program"`.
//   store serve NAME DIRECTORY  n1 keeps registers in files; all nodes log what happens to them
//   store client                sends each operation to n1
#define _GNU_SOURCE
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static struct addrinfo *resolve(const char *host, const char *port) {
    struct addrinfo *found, hints = {.ai_family = AF_INET, .ai_flags = AI_PASSIVE};
    if (getaddrinfo(host, port, &hints, &found)) exit(10);
    return found;
}

static int bound(int type, const char *port) {
    int fd = socket(AF_INET, type, 0);
    struct addrinfo *any = resolve(NULL, port);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(fd, any->ai_addr, any->ai_addrlen)) exit(11);
    return fd;
}

static long milliseconds(clockid_t clock) {
    struct timespec now;
    clock_gettime(clock, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void respond(int connection) {
    char request[64] = "", key[16], value[32] = "null";
    struct pollfd readable = {connection, POLLIN, 0};
    int words = poll(&readable, 1, 50) > 0 && read(connection, request, 63) > 0 ? sscanf(request, "%15s %31s", key, value) : 0;
    FILE *file = words > 0 ? fopen(key, words == 2 ? "w" : "r") : NULL;
    if (file) {
        if ((words == 2 ? fputs(value, file) : fscanf(file, "%31s", value)) < 0) exit(12);
        fclose(file);
    }
    if (words > 0) send(connection, value, strlen(value), MSG_NOSIGNAL);
    close(connection);
}

static void serve(const char *name, const char *directory) {
    if (chdir(directory)) exit(13);
    puts(open("started", O_CREAT | O_EXCL, 0600) < 0 ? "old directory" : "new directory");
    sync();
    struct pollfd sockets[] = {{bound(SOCK_STREAM, "7000"), POLLIN, 0}, {bound(SOCK_DGRAM, "7001"), POLLIN, 0}};
    struct addrinfo *leader = resolve("n1", "7001");
    listen(sockets[0].fd, 16);
    printf("%s is ready, and %s\n", name, strcmp(name, "n1") ? "follows" : "leads");
    long last = milliseconds(CLOCK_MONOTONIC), offset = milliseconds(CLOCK_REALTIME) - last, heard = last;
    for (;;) {
        int ready = poll(sockets, 2, 300);
        long now = milliseconds(CLOCK_MONOTONIC), new_offset = milliseconds(CLOCK_REALTIME) - now;
        if (now - last > 900) puts("was paused");
        if (labs(new_offset - offset) > 900) puts("clock jumped");
        last = now, offset = new_offset;
        if (!ready && strcmp(name, "n1")) sendto(sockets[1].fd, "beat", 4, 0, leader->ai_addr, leader->ai_addrlen);
        if (sockets[0].revents) respond(accept(sockets[0].fd, NULL, NULL));
        if (sockets[1].revents && recv(sockets[1].fd, (char[8]){0}, 8, 0) == 4) {
            if (now - heard > 900) puts("heartbeats resumed");
            heard = now;
        }
    }
}

static void client(void) {
    struct addrinfo *server = resolve("n1", "7000");
    for (char line[256], key[16], value[32], response[32]; fgets(line, sizeof line, stdin);) {
        if (sscanf(line, "{\"f\":\"%*[a-z]\",\"key\":\"%15[^\"]\",\"value\":%31[^,]", key, value) != 2) exit(14);
        int fd = socket(AF_INET, SOCK_STREAM, 0), len;
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 200000}, sizeof(struct timeval));
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &(struct timeval){0, 200000}, sizeof(struct timeval));
        if (connect(fd, server->ai_addr, server->ai_addrlen)) {
            puts("{\"type\":\"fail\"}");
        } else if (dprintf(fd, "%s %s", key, strcmp(value, "null") ? value : "") < 0 || (len = read(fd, response, 31)) <= 0) {
            puts("{\"type\":\"info\"}");
        } else {
            printf("{\"type\":\"ok\",\"value\":%.*s}\n", len, response);
        }
        close(fd);
    }
}

int main(int argc, char **argv) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc == 4) serve(argv[2], argv[3]);
    client();
}

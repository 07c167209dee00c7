// A store with the protocol of Redis, a web service that uses it, and their test suites.
//
//   suite store                  serves on port 6379
//   suite web MISTAKE            serves `POST /visits` on port 8080, and counts in the store
//   suite test MISTAKE [FORMAT]  tests a client of the store at localhost:16379
//   suite test-web [MISTAKE]     tests the web service at localhost:8080
//
// The suites print TAP, or nothing if FORMAT is `quiet`.
#define _GNU_SOURCE
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

enum { BROKEN = -1000, MAX_KEYS = 64, MAX_CLIENTS = 32 };

static const char *mistake = "";

static int has(const char *name) { return strcmp(mistake, name) == 0; }

static int open_socket(const char *host, const char *port) {
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = host ? 0 : AI_PASSIVE}, *found;
    hints.ai_family = host ? AF_UNSPEC : AF_INET;
    if (getaddrinfo(host, port, &hints, &found)) return -1;
    int fd = socket(found->ai_family, SOCK_STREAM, 0), on = 1;
    struct timeval limit = {.tv_sec = 1};
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    if (host) setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    int failed = host ? connect(fd, found->ai_addr, found->ai_addrlen)
                      : bind(fd, found->ai_addr, found->ai_addrlen) || listen(fd, 16);
    freeaddrinfo(found);
    if (failed) close(fd);
    return failed ? -1 : fd;
}

// Passes each read to `handle`. A request always fits into one segment.
static int serve(const char *port, void (*handle)(int fd, char *request)) {
    struct pollfd fds[MAX_CLIENTS] = {{.fd = open_socket(NULL, port), .events = POLLIN}};
    nfds_t count = 1;
    while (poll(fds, count, -1) > 0) {
        for (nfds_t i = count - 1; i > 0; i--) {
            if (!fds[i].revents) continue;
            char request[256] = "";
            if (read(fds[i].fd, request, sizeof request - 1) > 0) {
                handle(fds[i].fd, request);
            } else {
                close(fds[i].fd);
                fds[i] = fds[--count];
            }
        }
        if (fds[0].revents && count < MAX_CLIENTS) {
            fds[count++] = (struct pollfd){.fd = accept(fds[0].fd, NULL, NULL), .events = POLLIN};
        }
    }
    return 1;
}

static void store(int fd, char *request) {
    static struct { char name[32]; int value; } keys[MAX_KEYS];
    char command[32] = "", name[32] = "";
    int argument = 0, index = 0;
    sscanf(request, "*%*d $%*d %31s $%*d %31s $%*d %d", command, name, &argument);
    while (index < MAX_KEYS - 1 && keys[index].name[0] && strcmp(keys[index].name, name)) index++;
    strcpy(keys[index].name, name);
    int *value = &keys[index].value, before = *value;
    if (!strcmp(command, "INCR")) ++*value;
    if (!strcmp(command, "SET")) *value = argument;
    if (!strcmp(command, "DEL")) *value = 0;
    dprintf(fd, ":%d\r\n", !strcmp(command, "DEL") ? before != 0 : *value);
}

static const char *store_host = "localhost", *store_port = "16379";

static int call_server(const char *command, const char *key, int argument) {
    static int fd = -1, has_given_up;
    if (fd < 0 && !has_given_up) fd = open_socket(store_host, store_port);
    char response[32] = "";
    dprintf(fd, "*3\r\n$%zu\r\n%s\r\n$%zu\r\n%s\r\n$1\r\n%d\r\n", strlen(command), command, strlen(key), key, argument);
    if (read(fd, response, sizeof response - 1) > 0) return atoi(response + 1);
    close(fd);
    fd = -1;
    has_given_up = has("never-reconnects");
    return BROKEN;
}

// Only `SET` and `GET` are safe to send again.
static int call(const char *command, const char *key, int argument) {
    int result = call_server(command, key, argument);
    int is_idempotent = !strcmp(command, "SET") || !strcmp(command, "GET");
    if (result == BROKEN && (is_idempotent || has("resends"))) result = call_server(command, key, argument);
    while (result == BROKEN && has("hangs")) pause();
    return result == BROKEN && has("swallows") ? 0 : result;
}

static void web(int fd, char *request) {
    int is_post = !strncmp(request, "POST", 4);
    int result = strstr(request, "/reset") ? call("SET", "visits", 0) : call(is_post ? "INCR" : "GET", "visits", 0);
    dprintf(fd, "HTTP/1.1 %d X\r\nContent-Length: 5\r\n\r\n%5d", result == BROKEN ? 503 : 200, result);
}

static int fetch(const char *request) {
    int fd = open_socket("localhost", "8080");
    char response[128] = "";
    dprintf(fd, "%s HTTP/1.1\r\nHost: web\r\nContent-Length: 0\r\n\r\n", request);
    ssize_t length = read(fd, response, sizeof response - 1);
    close(fd);
    return length >= 5 ? atoi(response + length - 5) : BROKEN;
}

static int tests, failures, is_quiet;

static void expect(const char *name, int actual, int expected) {
    failures += actual != expected;
    if (!is_quiet) printf("%s %d - %s\n", actual == expected ? "ok" : "not ok", ++tests, name);
    if (actual == BROKEN) printf("  ---\n  error: 'read ECONNRESET'\n  ...\n");
    else if (actual != expected) printf("  ---\n  error: 'expected %d, got %d'\n  ...\n", expected, actual);
    fflush(stdout);
}

static int test_store(void) {
    expect("stores a value", call("SET", "a", 7), 7);
    expect("counts once", call("INCR", "n", 0), 1);
    expect("reads", call("GET", "missing", 0), 0);
    expect("deletes", call("SET", "d", 1) == BROKEN ? BROKEN : call("DEL", "d", 0), 1);
    if (!access("new-test", F_OK)) expect("counts another key", call("INCR", "m", 0), 1);
    if (has("has-broken-test")) expect("is broken", call("INCR", "b", 0), 9);
    return failures > 0;
}

static int test_web(void) {
    expect("counts a visit", fetch("POST /reset") == BROKEN ? BROKEN : fetch("POST /visits"), 1);
    if (has("visits-twice")) expect("counts a second visit", fetch("POST /visits"), 2);
    // This stands for a fixture that a failed test does not remove.
    if (has("leaves-data") && failures) fclose(fopen("leftover", "w"));
    expect("finds no leftover", access("leftover", F_OK), -1);
    return failures > 0;
}

int main(int count, char **words) {
    signal(SIGPIPE, SIG_IGN);
    mistake = count > 2 ? words[2] : "";
    is_quiet = count > 3 && !strcmp(words[3], "quiet");
    if (!strcmp(words[1], "store")) return serve("6379", store);
    if (!strcmp(words[1], "test")) return test_store();
    if (!strcmp(words[1], "test-web")) return test_web();
    store_host = "store";
    store_port = "6379";
    return serve("8080", web);
}

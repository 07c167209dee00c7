// A server that never responds, a client that waits for it, and several ways to crash.
#include <netdb.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int *volatile nowhere;
static void (*volatile nothing)(void);

static int serve(void) {
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7000)};
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 8)) return 1;
    for (;;) {
        char request[64];
        int client = accept(listener, NULL, NULL);
        ssize_t length = read(client, request, sizeof request);
        printf("got %.*s\n", (int)length, request);
        fflush(stdout);
        if (length == 4 && !memcmp(request, "ping", 4) && write(client, "pong", 4) != 4) return 1;
    }
}

static int ask(const char *request) {
    struct addrinfo *server, hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    if (getaddrinfo("server", "7000", &hints, &server)) return 1;
    usleep(100000);
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    char response[64];
    if (connect(connection, server->ai_addr, server->ai_addrlen)) return 1;
    if (write(connection, request, strlen(request)) < 0) return 1;
    ssize_t length = read(connection, response, sizeof response);
    printf("%.*s\n", (int)length, response);
    return 0;
}

void apply_entry(void) { *nowhere = 1; }

void call_nothing(void) { nothing(); }

void report_crash(int signal) {
    (void)signal;
    abort();
}

int main(int count, char **words) {
    if (count < 2) return 2;
    if (!strcmp(words[1], "serve")) return serve();
    if (!strcmp(words[1], "ask")) return ask(words[2]);
    sleep(1);
    if (!strcmp(words[1], "handled")) signal(SIGSEGV, report_crash);
    if (!strcmp(words[1], "null-call")) call_nothing();
    apply_entry();
}

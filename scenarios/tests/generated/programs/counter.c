// A durable counter with its workloads. -DBUG=NAME plants a bug, and -DDELAY=MS changes only the timing.
// -DFIXED removes the bug, but keeps its assertion. -DNO_SDK removes all assertions.
// -DPANIC=TEXT adds a second bug: the first restart or clock step ends in a crash in a third of the runs.
// -DREJECTED=LETTERS rejects the requests that begin with one of them. -DBROKEN prevents the start.
//   counter serve DIRECTORY  handles `?` (read), `+` (increment) and a number (write)
//   counter client           a client program for the workload `register`
//   counter drive COUNT      increments the counter, and fails if it does not grow
//   counter verify           the same, until one increment succeeds
//   counter monitor          the same without end, as an assertion
//   counter gateway          the same, with the result as the status of HTTP responses
//   counter burst            `drive 8`, for the first line of a script
//   counter idle             reports a complete setup, and waits
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { NONE, FORGETS, NO_SYNC, REJECTS_WRITES, CRASH_LOOP, GIVES_UP, HANGS, CHILD_ABORTS, ASSERTS, CLOCK_DELETES };
enum { FAILED = -1, UNKNOWN = -2 };

#ifdef FIXED
#define HAS(bug) 0
#else
#define HAS(bug) (BUG == bug)
#endif
#ifndef REJECTED
#define REJECTED ""
#endif

static void sleep_ms(long ms) { nanosleep(&(struct timespec){ms / 1000, ms % 1000 * 1000000}, NULL); }

static void assertion(const char *id, int hit, int condition) {
#ifdef NO_SDK
    return;
#endif
    int fd = open(getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), O_WRONLY | O_CREAT | O_APPEND, 0600);
    dprintf(fd, "{\"antithesis_assert\":{\"id\":\"%s\",\"assert_type\":\"always\",\"must_hit\":true,\"hit\":%s,\"condition\":%s}}\n",
            id, hit ? "true" : "false", condition ? "true" : "false");
    close(fd);
}

static int with_timeouts(int fd, long ms) {
    struct timeval limit = {0, ms * 1000};
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    return fd;
}

static struct sockaddr *address(const char *host) {
    static struct sockaddr_in result;
    result = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(7000), .sin_addr = {inet_addr(host)}};
    return (struct sockaddr *)&result;
}

static int store(int file, long value) { return pwrite(file, &value, sizeof value, 0) == sizeof value; }

static void maybe_panic(void) {
#ifdef PANIC
    // With a chance at each restart, it would always precede the report of a restart loop.
    if (mkdir("disturbed", 0700)) return;
    unsigned choice;
    if (getrandom(&choice, sizeof choice, 0) < 0 || choice % 3) return;
    fputs("panic: " PANIC "\n", stderr);
    abort();
#endif
}

static void misbehave_after_restart(void) {
    maybe_panic();
    if (HAS(CRASH_LOOP) || HAS(GIVES_UP)) {
        sleep_ms(300);
        exit(HAS(CRASH_LOOP));
    }
    if (HAS(HANGS)) pause();
    if (BUG == ASSERTS) assertion("the data file is new", 1, !HAS(ASSERTS));
    if (HAS(CHILD_ABORTS) && fork() == 0) abort();
    wait(NULL);
}

static void serve(const char *directory) {
#ifdef BROKEN
    puts("error: invalid syntax");
    exit(1);
#endif
    sleep_ms(DELAY);
    if (chdir(directory)) exit(10);
    if (access("value", F_OK) == 0) misbehave_after_restart();
    long value = 0;
    int file;
    int parent = open(".", O_RDONLY);
    while ((file = open("value", O_RDWR | O_CREAT, 0600)) < 0) sleep_ms(50);
    while (pread(file, &value, sizeof value, 0) < 0) sleep_ms(50);
    // A killed predecessor may have left an unsynced value, which must be durable before a client sees it.
    while (!store(file, value) || fsync(file) || fsync(parent)) sleep_ms(50);

    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, address("0.0.0.0"), sizeof(struct sockaddr_in)) || listen(listener, 64)) exit(11);
    puts("listening");
    for (time_t started = time(NULL), latest = started;; latest = time(NULL)) {
        int connection = with_timeouts(accept(listener, NULL, NULL), 20);
        char text[32] = "";
        if (read(connection, text, sizeof text - 1) > 0) {
            if (time(NULL) < latest) maybe_panic();
            if (HAS(CLOCK_DELETES) && time(NULL) < started) value = 0;
            long next = *text == '+' ? value + 1 : atol(text);
            if (strchr(REJECTED, *text) || (HAS(REJECTS_WRITES) && *text != '?')) {
                dprintf(connection, "%d", FAILED);
            } else if (*text == '?') {
                dprintf(connection, "%ld", value);
            } else if (HAS(FORGETS) || (store(file, next) && (HAS(NO_SYNC) || fsync(file) == 0))) {
                value = next;
                dprintf(connection, "%ld", value);
            }
        }
        close(connection);
    }
}

static long request(const char *text) {
    char response[32] = "";
    long result = FAILED;
    int fd = with_timeouts(socket(AF_INET, SOCK_STREAM, 0), 150);
    if (connect(fd, address("10.0.0.1"), sizeof(struct sockaddr_in)) == 0) {
        int is_answered = dprintf(fd, "%s", text) > 0 && read(fd, response, sizeof response - 1) > 0;
        result = is_answered ? atol(response) : UNKNOWN;
    }
    close(fd);
    return result;
}

static void client(void) {
    for (char line[256], value[32]; fgets(line, sizeof line, stdin);) {
        if (sscanf(strstr(line, "\"value\":"), "\"value\":%31[^,}]", value) != 1) exit(12);
        long result = request(strcmp(value, "null") ? value : "?");
        if (result < 0) printf("{\"type\":\"%s\"}\n", result == FAILED ? "fail" : "info");
        else if (result == 0) puts("{\"type\":\"ok\",\"value\":null}");
        else printf("{\"type\":\"ok\",\"value\":%ld}\n", result);
    }
}

// Returns whether an increment was acknowledged. The last result is in a file, for later commands.
static int increment(int asserts) {
    long result = request("+");
    if (result < 0) return 0;
    long last = 0;
    int file = open("/tmp/last", O_RDWR | O_CREAT, 0600);
    if (read(file, &last, sizeof last) < 0) exit(13);
    if (asserts) assertion("the counter grows", 1, result > last);
    if ((result <= last && !asserts) || !store(file, result)) exit(1);
    close(file);
    return 1;
}

static void gateway(void) {
    struct pollfd listener = {.fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLIN};
    if (bind(listener.fd, address("0.0.0.0"), sizeof(struct sockaddr_in)) || listen(listener.fd, 64)) exit(14);
    int has_shrunk = 0;
    for (long last = 0;;) {
        // Once the result is certain, further increments would only cost time.
        int has_request = poll(&listener, 1, has_shrunk ? -1 : 150) > 0;
        long result = request("+");
        has_shrunk |= result >= 0 && result <= last;
        if (result > last) last = result;
        if (!has_request) continue;
        char text[512];
        int connection = accept(listener.fd, NULL, NULL);
        int status = result < 0 || has_shrunk ? 500 : 200;
        if (read(connection, text, sizeof text) > 0) dprintf(connection, "HTTP/1.0 %d \r\n\r\n", status);
        close(connection);
    }
}

int main(int argc, char **argv) {
    const char *role = argv[1];
    setvbuf(stdout, NULL, _IOLBF, 0);
    signal(SIGPIPE, SIG_IGN);
    if (!strcmp(role, "serve")) serve(argv[argc - 1]);
    if (!strcmp(role, "client")) client();
    if (!strcmp(role, "gateway")) gateway();
    if (!strcmp(role, "idle")) {
        int fd = open(getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), O_WRONLY | O_CREAT | O_APPEND, 0600);
        dprintf(fd, "{\"antithesis_setup\":{\"status\":\"complete\"}}\n");
        pause();
    }
    if (!strcmp(role, "drive") || !strcmp(role, "burst")) {
        for (int left = strcmp(role, "burst") ? atoi(argv[2]) : 8; left > 0; left--, sleep_ms(150)) increment(0);
    }
    if (!strcmp(role, "verify")) {
        for (int left = 10; !increment(0); left--, sleep_ms(500)) {
            if (left == 0) return 1;
        }
    }
    if (!strcmp(role, "monitor")) {
        assertion("the counter grows", 0, 0);
        for (;;) sleep_ms(increment(1) ? 150 : 400);
    }
    return 0;
}

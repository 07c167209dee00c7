// A set behind HTTP, for operation templates: `POST /N` adds N, and `GET /` lists the elements.
//   api DIRECTORY MODE
// The mode selects a bug, a weaker guarantee, or the form of the responses.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static const char *mode;
static struct { long value, time; } elements[1000];
static int count, file;

static int is(const char *name) { return !strcmp(mode, name); }

static long now_ms(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static void add(long value) {
    elements[count].value = value;
    elements[count++].time = now_ms();
    if (is("in-memory")) return;
    dprintf(file, "%ld\n", value);
    if (!is("buffered") && !is("unsynced")) fsync(file);
}

static void post(int client, long value) {
    int is_odd = count > 2 && value % 2;
    if ((is("busy") && is_odd) || is("read-only")) {
        dprintf(client, "HTTP/1.1 503 Busy\r\nContent-Length: 0\r\n\r\n");
        return;
    }
    add(value);
    if (count == 5 && is("twice")) add(value);
    if (count == 5 && is("phantom")) add(42);
    if (is("silent") && is_odd) return;
    int status = is("fails-late") && is_odd ? 503 : is("accepted") ? 202 : 200;
    dprintf(client, "HTTP/1.1 %d OK\r\nETag: a b\r\nContent-Length: 2\r\n\r\n{}", status);
}

static void get(int client) {
    static char body[1 << 14];
    int size = sprintf(body, "{\"note\": \"%s\", \"all\": [", is("latin1") ? "caf\xe9" : ""), start = size;
    for (int index = 0; index < count; index++) {
        if ((is("delayed") || is("accepted")) && now_ms() < elements[index].time + 300) continue;
        size += sprintf(body + size, "%s%ld", size > start ? "," : "", elements[index].value);
    }
    static int reads;
    if (is("negative") && ++reads % 5 == 0) size += sprintf(body + size, ",-1");
    size += sprintf(body + size, "]}");
    int is_indexed = count == 0 || now_ms() >= elements[count - 1].time + 300;
    dprintf(client, "HTTP/1.1 200 OK\r\n%s", is_indexed ? "Indexed: yes\r\n" : "");
    if (is("chunked")) {
        dprintf(client, "Transfer-Encoding: chunked\r\n\r\n9\r\n%.9s\r\n%x\r\n%s\r\n0\r\n\r\n", body, size - 9, body + 9);
    } else if (is("unframed")) {
        dprintf(client, "\r\n%.*s", size - 9, body);
        usleep(100000);
        dprintf(client, "%s", body + size - 9);
    } else if (is("huge") || is("large")) {
        dprintf(client, "\r\n%s", body);
        memset(body, ' ', sizeof body);
        for (int left = is("huge") ? 300 : 4; left > 0 && write(client, body, sizeof body) > 0; left--) {}
    } else {
        int is_cut = is("truncated") && count > 2 && count % 2;
        dprintf(client, "Content-Length: %d\r\n\r\n%.*s", size, is_cut ? size - 9 : size, body);
    }
}

int main(int argc, char **argv) {
    mode = argv[argc - 1];
    signal(SIGPIPE, SIG_IGN);
    if (chdir(is("in-memory") ? "/tmp" : argv[1])) return 10;
    if ((file = open("set", O_RDWR | O_CREAT | O_APPEND, 0600)) < 0 || fsync(file)) return 10;
    for (FILE *old = fopen("set", "r"); fscanf(old, "%ld", &elements[count].value) == 1;) count++;
    struct pollfd listener = {.fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLIN};
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(8000)};
    setsockopt(listener.fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener.fd, (struct sockaddr *)&address, sizeof address) || listen(listener.fd, 64)) return 11;
    dprintf(1, "listening\n");
    for (long synced = now_ms();;) {
        if (now_ms() >= synced + 500 && !is("unsynced")) synced = now_ms(), fsync(file);
        if (poll(&listener, 1, is("buffered") ? 50 : -1) <= 0) continue;
        char request[1024] = "";
        int client = accept(listener.fd, NULL, NULL);
        if (read(client, request, sizeof request - 1) > 0) {
            if (!strncmp(request, "POST /", 6)) post(client, atol(request + 6));
            else get(client);
        }
        if (!is("never-closes")) close(client);
    }
}

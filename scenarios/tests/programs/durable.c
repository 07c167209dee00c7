/* A register store with one file for each key. Its argument selects how it writes, rightly or wrongly. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <unistd.h>

#define KEYS 2

static const char *style, *const names[KEYS] = {"k1", "k2"};
static int directory;

static int is(const char *name) { return !strcmp(style, name); }

static long must(long result, const char *what) {
    if (result >= 0) return result;
    perror(what);
    exit(1);
}

static void sync_file(int fd) {
    if (fsync(fd) < 0 && !is("ignored-sync-error")) must(-1, "fsync");
}

/* A record is a value and its complement. An empty file holds 0. */
static long load(int key) {
    long record[2] = {0, ~0L};
    int fd = must(open(names[key], O_RDONLY), "open");
    must(read(fd, record, sizeof record), "read");
    close(fd);
    if (record[0] == 0 || record[0] == ~record[1]) return record[0];
    puts("bad checksum");
    exit(3);
}

static void store(int key, long value) {
    long record[2] = {value, ~value};
    int in_place = is("no-sync") || is("early-response") || is("o-sync") || is("msync") || is("no-msync");
    int flags = !in_place ? O_CREAT | O_TRUNC : is("o-sync") ? O_DSYNC : 0;
    int fd = must(open(in_place ? names[key] : "next", O_RDWR | flags, 0644), "open");
    if (is("msync") || is("no-msync")) {
        void *page = mmap(NULL, sizeof record, PROT_WRITE, MAP_SHARED, fd, 0);
        memcpy(page, record, sizeof record);
        if (is("msync")) must(msync(page, sizeof record, MS_SYNC), "msync");
        munmap(page, sizeof record);
    } else {
        must(write(fd, record, sizeof record), "write");
    }
    if (!in_place) {
        if (!is("rename-before-sync")) sync_file(fd);
        must(rename("next", names[key]), "rename");
        if (!is("no-directory-sync")) sync_file(directory);
        if (is("rename-before-sync")) sync_file(fd);
    }
    close(fd);
}

/* The response takes two sends, like one with headers and a body. */
static void respond_and_sync(int peer, int key, long value) {
    send(peer, &value, 1, MSG_NOSIGNAL);
    send(peer, (char *)&value + 1, sizeof value - 1, MSG_NOSIGNAL);
    int fd = must(open(names[key], O_RDWR), "open");
    sync_file(fd);
    close(fd);
}

static void serve(void) {
    must(chdir("/data"), "chdir");
    directory = must(open(".", O_RDONLY), "open");
    for (int key = 0; key < KEYS; key++) {
        int fd = must(open(names[key], O_RDWR | O_CREAT, 0644), "open");
        must(ftruncate(fd, 2 * sizeof(long)), "ftruncate");
        /* A process that was killed may have left changes that are visible and not durable. */
        sync_file(fd);
        close(fd);
        load(key);
    }
    sync_file(directory);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(7000)};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    must(bind(listener, (struct sockaddr *)&any, sizeof any) + listen(listener, 9), "listen");
    printf("ready: %s\n", style);
    for (long request[2];;) {
        int peer = accept(listener, NULL, NULL);
        if (read(peer, request, sizeof request) == sizeof request) {
            if (request[1]) store(request[0], request[1]);
            long value = load(request[0]);
            if (is("early-response")) respond_and_sync(peer, request[0], value);
            else send(peer, &value, sizeof value, MSG_NOSIGNAL);
        }
        close(peer);
    }
}

static void client(void) {
    struct sockaddr_in server = {.sin_family = AF_INET, .sin_port = htons(7000), .sin_addr = {inet_addr("10.0.0.1")}};
    for (char line[200]; fgets(line, sizeof line, stdin);) {
        long value, request[2] = {strstr(line, "\"k2\"") != NULL, atol(strstr(line, "\"value\":") + 8)};
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 150000}, sizeof(struct timeval));
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &(struct timeval){0, 150000}, sizeof(struct timeval));
        if (connect(fd, (struct sockaddr *)&server, sizeof server) < 0) puts("{\"type\":\"fail\"}");
        else if (send(fd, request, sizeof request, MSG_NOSIGNAL) < 0 || recv(fd, &value, sizeof value, MSG_WAITALL) != sizeof value) puts("{\"type\":\"info\"}");
        else if (value) printf("{\"type\":\"ok\",\"value\":%ld}\n", value);
        else puts("{\"type\":\"ok\",\"value\":null}");
        close(fd);
    }
}

int main(int argc, char **argv) {
    setvbuf(stdout, NULL, _IOLBF, 0);
#ifdef STYLE
    style = STYLE;
#endif
    if (argc > 1) style = argv[1];
    if (is("client")) client();
    else serve();
}

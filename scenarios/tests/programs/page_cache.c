/* A register store with an append-only journal. Its argument selects how it trusts the page cache:
 * `ignores-eio` acknowledges a write whose sync has failed, `no-boot-sync` serves what it recovers
 * without a sync, and `boot-fsync-only` syncs it, which misses the pages of a failed sync. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

#define KEYS 16

typedef struct {
    long key, value, check, padding;
} Record;

static const char *style;
static long values[KEYS], length;
static int journal;

static int is(const char *name) { return !strcmp(style, name); }

static long must(long result, const char *what) {
    if (result >= 0) return result;
    perror(what);
    exit(1);
}

static void append(long key, long value) {
    Record record = {key, value, ~(key ^ value), 0};
    if (pwrite(journal, &record, sizeof record, length) != sizeof record) must(-1, "write");
    length += sizeof record;
    values[key] = value;
}

/* Copies the state to a new journal, so that all of it is durable. */
static void rewrite(int directory) {
    close(journal);
    journal = must(open("journal.new", O_RDWR | O_CREAT | O_TRUNC, 0644), "open");
    length = 0;
    for (int key = 0; key < KEYS; key++)
        if (values[key]) append(key, values[key]);
    must(fsync(journal), "fsync");
    must(rename("journal.new", "journal"), "rename");
    must(fsync(directory), "fsync");
}

static void recover(void) {
    must(chdir("/data"), "chdir");
    int directory = must(open(".", O_RDONLY), "open");
    journal = must(open("journal", O_RDWR | O_CREAT, 0644), "open");
    Record record;
    while (read(journal, &record, sizeof record) == sizeof record && record.check == ~(record.key ^ record.value)) {
        values[record.key] = record.value;
        length += sizeof record;
    }
    if (length > 0 && is("boot-fsync-only")) must(fsync(journal), "fsync");
    else if (length == 0 || !is("no-boot-sync")) rewrite(directory);
}

int main(int argc, char **argv) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    style = argv[argc - 1];
    recover();
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(7000)};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    must(bind(listener, (struct sockaddr *)&any, sizeof any) + listen(listener, 9), "listen");
    puts("ready");
    for (;;) {
        int peer = accept(listener, NULL, NULL);
        setsockopt(peer, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 100000}, sizeof(struct timeval));
        char line[64] = "";
        long key, value;
        int fields = read(peer, line, sizeof line - 1) > 0 ? sscanf(line, "k%ld %ld", &key, &value) : 0;
        if (fields == 2) {
            append(key, value);
            if (fsync(journal) < 0 && !is("ignores-eio")) must(-1, "fsync");
        }
        if (fields > 0) send(peer, line, sprintf(line, values[key] ? "ok %ld\n" : "none\n", values[key]), MSG_NOSIGNAL);
        close(peer);
    }
}

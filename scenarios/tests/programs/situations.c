/* A database and its worker, which print BUG when they observe the situation of one pattern.
   The first argument is the role, and the second selects the situation. Times are milliseconds. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { PERIOD = 100, PORT = 7000 };

/* What a node knows about itself. Each heartbeat and each response is a copy. */
static struct state { long starts, power_losses, uptime, beat; } self;
static const char *situation = "";
static long started;
static int is_db;

static int is(const char *name) { return !strcmp(situation, name); }

static void observe(const char *name, int has_occurred) {
    if (has_occurred && is(name)) dprintf(1, "BUG: %s\n", name);
}

static long read_clock(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static long uptime(void) { return read_clock(CLOCK_MONOTONIC) - started; }

/* Adds a byte to a file, and returns its size. */
static long append(const char *path, int syncs) {
    int file = open(path, O_WRONLY | O_CREAT | O_APPEND, 0600);
    if (write(file, "x", 1) != 1 || (syncs && fsync(file))) exit(1);
    long size = lseek(file, 0, SEEK_END);
    return close(file), size;
}

static int bound(int type) {
    int fd = socket(AF_INET, type, 0);
    struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(PORT)};
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(fd, (struct sockaddr *)&any, sizeof any)) exit(1);
    return fd;
}

static struct addrinfo *look_up(void) {
    for (struct addrinfo hints = {.ai_family = AF_INET}, *found;; usleep(PERIOD * 1000)) {
        long before = uptime();
        int failed = getaddrinfo(is_db ? "worker" : "db", "7000", &hints, &found);
        observe("lookup-timeout", uptime() - before > 1000);
        if (!failed) return found;
    }
}

static void send_heartbeats(int fd) {
    struct addrinfo *peer = look_up();
    for (int pauses = 0;; self.beat++) {
        self.uptime = uptime();
        sendto(fd, &self, sizeof self, 0, peer->ai_addr, peer->ai_addrlen);
        usleep(PERIOD * 1000);
        pauses += uptime() - self.uptime > 500;
        observe("pause", pauses == 1);
        observe("third-pause", pauses == 3);
    }
}

static void receive_heartbeats(int fd) {
    struct state last = {0}, peer;
    for (long lead = 0, slow = 0, slower = 0; read(fd, &peer, sizeof peer) > 0; last = peer) {
        /* `lead` is the time by which this node has started before its peer. */
        if (peer.starts != last.starts) lead = uptime() - peer.uptime, last = peer;
        long lost = (peer.beat - last.beat) * PERIOD, delay = uptime() - peer.uptime - lead;
        slow = delay > 250 && delay < 400 ? slow + 1 : 0;
        slower = delay > 1000 ? slower + 1 : 0;
        observe("packet-loss", lost > 1000);
        observe("long-packet-loss", lost > 60000);
        observe("held-response", !is_db && delay > 1000);
        observe("held-request", is_db && delay > 1500);
        observe("steady-delay", slow == 4);
        observe("long-steady-delay", slower == 20);
        observe("joint-restart", self.starts == 2 && peer.starts == 2 && labs(lead) < 500);
        observe("late-return", self.starts == 2 && peer.starts == 2 && lead > 2000);
        observe("survivor", is_db && self.starts == 1 && peer.starts == 2);
        observe("joint-power-loss", self.power_losses && peer.power_losses);
    }
}

/* It responds before TCP acknowledges the request by itself, unless its disk stalls. */
static void serve(void) {
    int listener = bound(SOCK_STREAM), repeats = 0;
    long id, last = -1;
    listen(listener, 9);
    for (int fd; (fd = accept(listener, NULL, NULL)) >= 0; close(fd)) {
        for (; read(fd, &id, sizeof id) > 0; last = id) {
            long before = uptime();
            append("/data/log", 1);
            observe("stalled-sync", uptime() - before > 1000);
            observe("repeat", id == last);
            observe("third-repeat", id == last && ++repeats == 3);
            send(fd, &self, sizeof self, MSG_NOSIGNAL);
        }
    }
}

static void work(void) {
    long id = 0, origin = read_clock(CLOCK_REALTIME) - uptime();
    for (struct state db;; usleep(PERIOD * 1000)) {
        long failed_at = uptime(), step = read_clock(CLOCK_REALTIME) - failed_at - origin, sent;
        struct addrinfo *peer = look_up();
        observe("outage-in-the-past", step < -9000 && uptime() - failed_at > 500);
        observe("outage-in-the-future", step > 9000 && uptime() - failed_at > 500);
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = 6}, sizeof(struct timeval));
        if (!connect(fd, peer->ai_addr, peer->ai_addrlen)) {
            for (; sent = uptime(), send(fd, &id, sizeof id, MSG_NOSIGNAL) > 0 && read(fd, &db, sizeof db) > 0; id++) {
                usleep(PERIOD * 1000);
            }
            observe("silent-peer", errno == EAGAIN);
            observe("late-reset", errno == ECONNRESET && uptime() - sent > 300);
        }
        close(fd);
    }
}

static void read_clock_twice(void) {
    for (;;) {
        usleep(is("rare-forward-step") ? 4000000 : PERIOD * 1000);
        long first = read_clock(CLOCK_REALTIME), elapsed = read_clock(CLOCK_REALTIME) - first;
        observe("backward-step", elapsed < 0);
        observe("rare-forward-step", elapsed > 1000);
    }
}

int main(int count, char **words) {
    is_db = !strcmp(words[1], "db");
    if (count > 2) situation = words[2];
    started = uptime();
    self.starts = append("/data/starts", 1);
    /* Only a power loss makes this file shorter than the other. */
    self.power_losses = self.starts - append("/data/unsynced", 0);
    observe("third-power-loss", self.power_losses == 3);
    int fd = bound(SOCK_DGRAM);
    if (!fork()) send_heartbeats(fd);
    else if (!fork()) receive_heartbeats(fd);
    else if (strstr(situation, "-step")) read_clock_twice();
    else if (is_db) serve();
    else work();
    return 1;
}

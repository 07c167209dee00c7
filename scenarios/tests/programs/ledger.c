/* A database that counts requests, a worker that sends them, and a check that the count grows.
   The first argument is the role, and the second selects a mistake. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { QUERY = 0, RECORD = 4096, PEERS = 16, RETENTION = 300, SESSION = 8 * 3600 };

static const char *mistake = "";
static char record[RECORD];

static int is(const char *name) { return !strcmp(mistake, name); }

static long uptime(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

static void append(int log, long index) {
    memset(record, 'x', RECORD);
    while (pwrite(log, record, RECORD, index * RECORD) != RECORD && !is("ignores-full-disk")) {
        if (!is("few-spare-buffers")) exit(1);
        /* Each retry leaks a buffer. They suffice for one period of a full disk. */
        static int retries;
        if (++retries > 1) dprintf(1, "BUG: no spare buffer\n");
        usleep(600000);
    }
    if (!is("no-sync") && fsync(log) != 0 && !is("ignores-failed-sync")) exit(1);
}

/* The last record may be visible and not durable, so it is written again. */
static long recover(int log) {
    struct stat status;
    long count = 0;
    fstat(log, &status);
    if (is("keeps-lock") && mkdir("/data/lock", 0700) != 0) abort();
    if (is("refuses-future-file") && status.st_mtime > time(NULL) + 10) abort();
    if (is("drops-old-file") && status.st_mtime < time(NULL) - RETENTION && ftruncate(log, 0) != 0) exit(1);
    while (pread(log, record, 1, count * RECORD) == 1 && record[0] == 'x') count++;
    if (count > 0) append(log, count - 1);
    return count;
}

static void serve(int listener) {
    int log = open("/data/log", O_RDWR | O_CREAT, 0600);
    if (log < 0 || fsync(open("/data", O_RDONLY)) != 0) exit(1);
    struct pollfd fds[PEERS] = {{.fd = listener, .events = POLLIN}};
    long count = recover(log), id, written = time(NULL);
    for (int peers = 1; poll(fds, peers, -1) >= 0;) {
        for (int peer = peers - 1; peer > 0; peer--) {
            if (!fds[peer].revents) continue;
            if (read(fds[peer].fd, &id, sizeof id) != sizeof id) {
                close(fds[peer].fd);
                fds[peer] = fds[--peers];
                continue;
            }
            if (is("needs-monotonic-clock") && time(NULL) < written - 10) abort();
            if (is("expires-by-clock") && time(NULL) > written + RETENTION) count = 0;
            written = time(NULL);
            if (time(NULL) > written + 1 && is("reads-clock-twice")) abort();
            if (id != QUERY && (id > count || is("not-idempotent"))) append(log, count++);
            /* The request has been acknowledged by TCP while the client waits. */
            if (id != QUERY) usleep(200000);
            send(fds[peer].fd, &count, sizeof count, MSG_NOSIGNAL);
        }
        if (fds[0].revents) {
            if (peers == PEERS) close(fds[1].fd), fds[1] = fds[--peers];
            fds[peers++] = (struct pollfd){.fd = accept(listener, NULL, NULL), .events = POLLIN};
        }
    }
}

static void shut_down(int signal) {
    if (is("bad-shutdown")) unlink("/data/log");
    _exit(signal != SIGTERM);
}

static int database(void) {
    int listener = socket(AF_INET, SOCK_STREAM, 0), status = SIGKILL;
    struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(7000)};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (struct sockaddr *)&any, sizeof any) != 0 || listen(listener, 9) != 0) return 2;
    signal(SIGTERM, shut_down);
    while (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL) {
        if (fork() == 0) serve(listener), exit(1);
        wait(&status);
        if (is("no-respawn")) pause();
    }
    return 1;
}

static int dial(const char *host) {
    static struct addrinfo *found;
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    if (!(found && is("resolves-once")) && getaddrinfo(host, "7000", &hints, &found) != 0) {
        if (is("stops-after-lookup")) pause();
        return -1;
    }
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    struct timeval timeout = {0, 500000};
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    if (!is("no-timeout")) setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    return connect(fd, found->ai_addr, found->ai_addrlen) == 0 ? fd : (close(fd), -1);
}

static int call(int fd, long id, long *count) {
    return send(fd, &id, sizeof id, MSG_NOSIGNAL) == sizeof id && read(fd, count, sizeof *count) == sizeof *count;
}

static int work(void) {
    int file = open("/data/acknowledged", O_RDWR | O_CREAT, 0600), connections = 0, sessions = 0;
    long acknowledged = 0, count, served = uptime(), logged_in = uptime();
    if (pread(file, &acknowledged, sizeof acknowledged, 0) < 0) return 1;
    for (;; usleep(uptime() - served > 10 ? 5000000 : 100000)) {
        long idle = uptime() - served, opened = uptime();
        if ((is("gives-up") && idle > 50) || (is("gives-up-late") && idle > 1200)) pause();
        if ((is("gives-up-early") && idle > 10) || (is("never-reconnects") && connections == 1)) pause();
        if ((is("few-reconnects") && connections == 4) || (is("leaks-sessions") && sessions == 3)) pause();
        int fd = dial("db");
        if (fd < 0) continue;
        connections++;
        /* The first request of a connection learns the count, unless it repeats one without a response. */
        for (long id = acknowledged == 0 || !is("not-idempotent") ? QUERY : acknowledged + 1;; id = acknowledged + 1) {
            while (is("needs-cache") && close(dial("cache")) != 0) sleep(1);
            if (!call(fd, id, &count) && !(is("reuses-connection") && call(fd, id, &count))) break;
            if (is("outlives-lease") && id != QUERY && uptime() - served > 30) puts("BUG: the lease has expired");
            if (is("never-renews") && uptime() - logged_in > SESSION) pause();
            if (id == QUERY ? count < acknowledged : count != id) puts("BUG: wrong count");
            acknowledged = count;
            served = uptime();
            if (pwrite(file, &acknowledged, sizeof acknowledged, 0) < 0 || fsync(file) != 0) return 1;
        }
        sessions += uptime() - opened >= 3;
        close(fd);
    }
}

static int check(void) {
    long first = -1, count;
    for (int attempt = 0; attempt < 20; attempt++, sleep(1)) {
        int fd = dial("db");
        if (fd >= 0 && call(fd, QUERY, &count)) {
            if (first >= 0 && count > first + 1) return 0;
            if (first < 0) first = count;
        }
        close(fd);
    }
    return puts("error: the count does not grow"), 1;
}

int main(int argc, char **argv) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 2) mistake = argv[2];
    return !strcmp(argv[1], "db") ? database() : !strcmp(argv[1], "worker") ? work() : check();
}

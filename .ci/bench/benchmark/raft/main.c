/* Usage: server ID DIRECTORY. The nodes are the hosts n1, n2 and n3. */
#include "server.h"

raft_id self;

raft_time clock_ms(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

raft_time now(void) {
    return clock_ms(CLOCK_MONOTONIC);
}

void *duplicate(const void *data, size_t size) {
    return memcpy(malloc(size), data, size);
}

static void report_readiness(void) {
    static bool has_joined;
    if (has_joined || !consensus_leader()) return;
    puts("joined the cluster");
    has_joined = true;
}

int main(int argc, char **argv) {
    if (argc != 3) errx(2, "usage: server ID DIRECTORY");
    self = atoi(argv[1]);
    if (self < 1 || self > NODES) errx(2, "the ID must be 1 to %d", NODES);
    if (chdir(argv[2]) != 0) err(2, "%s", argv[2]);
    setlinebuf(stdout);
    srandom(arc4random());
    consensus_start();
    connections_listen();

    raft_time next_tick = 0;
    for (;;) {
        raft_time time = now();
        if (time >= next_tick) {
            consensus_tick();
            next_tick = time + TICK_MS + 1; /* After an early tick, the library would skip a heartbeat. */
        }
        report_readiness();
        requests_advance();
        connections_poll(next_tick - time);
    }
}

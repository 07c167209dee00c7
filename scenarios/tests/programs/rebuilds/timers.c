// Does periodic work by the clock.
#include "common.h"

// Returns the time in the unit of `work`.
static long now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (time.tv_sec * 1000 + time.tv_nsec / 1000000) * 100 / PACE;
}

// Bug: the lease is not checked again before its use. A pause needs the right time and length.
static void lease(void) {
    for (;; work(400)) {
        long expiry = now() + 350;
        step();
        work(100);
        long used = now();
        if (FIXED && used >= expiry) continue;
        require(used < expiry);
    }
}

// Bug: missed ticks overflow their queue. Only the length of a pause matters.
static void backlog(void) {
    enum { TICK = 100, CAPACITY = 5 };
    for (long last = now();;) {
        work(TICK);
        step();
        long time = now(), queued = (time - last) / TICK;
        if (FIXED && queued > CAPACITY) queued = CAPACITY;
        require(queued <= CAPACITY);
        last = time;
    }
}

int main(int argc, char **argv) {
    if (!strcmp(start(argc, argv), "lease")) lease();
    backlog();
}

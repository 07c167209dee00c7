/* Loops that wait without a system call, and whose iterations differ. With VERBOSE, it shows where each was stopped. */
#include "probe.h"
#include <stdatomic.h>

/* Each loop takes a second or two to recognize, so the small scale has only the first ones. */
#ifndef ARE_FEW
#define ARE_FEW 0
#endif

static atomic_int step, lock;
static _Atomic long queues[8];
static volatile uint64_t state = 1, spins;

static unsigned below(unsigned bound) {
    state = state * 6364136223846793005 + 1442695040888963407;
    return (state >> 33) % bound;
}

/* Waits for the announcement, which is part of the same turn as the loop. */
static void *reply(void *unused) {
    while (step != 1) nap();
    for (int unlocked = 0; !atomic_compare_exchange_strong(&lock, &unlocked, 1); unlocked = 0) nap();
    queues[5] = 1;
    step = 2;
    lock = 0;
    return unused;
}

static void handshake(void) {
    while (step != 2) state = state * 1664525 + 1013904223;
}

static void stealing(void) {
    while (!atomic_exchange(&queues[below(8)], 0)) spins++;
}

static void back_off(void) {
    while (step != 2)
        for (volatile unsigned left = 2000 + below(4000); left; left--) {}
}

static void adaptive(void) {
    for (long count = 0; step != 2; count++) {
        if (count > 100 && below(2)) __builtin_ia32_pause();
        if (count % 1000 == 0) spins++;
    }
}

static void locking(void) {
    for (int seen = 0; seen != 2;) {
        while (atomic_exchange(&lock, 1)) {}
        seen = below(3) ? step : 0;
        lock = 0;
    }
}

static void *with_signals_blocked(void *unused) {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    step = 1;
    while (step != 2) state = state * 22695477 + 1;
    CHECK("still blocked", is_blocked(SIGTRAP));
    return unused;
}

static void finish(const char *label) {
#ifdef VERBOSE
    printf("%lu %lu ", state, spins);
#endif
    puts(label);
    step = queues[5] = 0;
}

#define WAIT(loop) do { pthread_t other = start_thread(reply, NULL); step = 1; loop(); pthread_join(other, NULL); finish(#loop); } while (0)

int main(void) {
    handle(SIGALRM, count_signal, 0), handle(SIGTRAP, count_signal, 0);
    ualarm(3000, 0);
    while (!caught[SIGALRM]) below(2);
    finish("time slice");
    WAIT(handshake);
    WAIT(handshake);
    if (!ARE_FEW) {
        WAIT(stealing);
        WAIT(back_off);
        WAIT(adaptive);
        WAIT(locking);
    }
    pthread_t waiter = start_thread(with_signals_blocked, NULL);
    reply(NULL), pthread_join(waiter, NULL), raise(SIGTRAP);
    finish("blocked");
}

/* Loops without a system call. The counters that it prints vary on Linux. */
#include "probe.h"

static volatile int flag;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static void *release(void *unused) {
    usleep(1000);
    pthread_mutex_lock(&mutex);
    flag = 1;
    pthread_mutex_unlock(&mutex);
    return unused;
}

static uint64_t in_memory(void) {
    volatile uint64_t count = 0;
    while (!flag) count++;
    return count;
}

static uint64_t in_register(void) {
    uint32_t count = 7;
    while (!flag) count -= 6;
    return count;
}

static uint64_t several_widths(void) {
    volatile uint64_t wide = 0, copy = 0;
    volatile uint32_t narrow = 5;
    while (!flag) copy = wide, wide += 3, narrow++;
    MUST(wide == copy + 3 && narrow == (uint32_t)(wide / 3 + 5) ? 0 : -1);
    return wide;
}

/* Like MongoDB's oplog writer: a long iteration that mostly holds a mutex, and keeps statistics. */
static uint64_t under_mutex(void) {
    static uint64_t count;
    for (int done = 0; !done;) {
        pthread_mutex_lock(&mutex);
        __atomic_fetch_add(&count, 1, __ATOMIC_RELAXED);
        for (volatile int i = 0; i < 120; i++) {}
        done = flag;
        pthread_mutex_unlock(&mutex);
    }
    return count;
}

int main(void) {
    uint64_t (*loops[])(void) = {in_memory, in_register, several_widths, under_mutex};
    for (int i = 0; i < 4; i++) {
        int64_t start = now(CLOCK_MONOTONIC);
        flag = 0;
        pthread_t thread = start_thread(release, NULL);
        printf("%lu\n", loops[i]());
        MUST(ms_since(start) < 2 ? 0 : -1);
        pthread_join(thread, NULL);
    }
}

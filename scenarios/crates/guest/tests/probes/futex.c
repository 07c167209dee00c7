/* Raw futex operations and the thread primitives built on them. */
#include "probe.h"
#include <limits.h>
#include <linux/futex.h>
#include <semaphore.h>
#include <stdatomic.h>

static int word, other, total, turn;
static atomic_int flag;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static pthread_barrier_t barrier;

static long futex(void *address, int op, int value, const void *timeout_or_count, void *second, int third) {
    return syscall(SYS_futex, address, op | FUTEX_PRIVATE_FLAG, value, timeout_or_count, second, third);
}

static long wake(int *address, int count) { return futex(address, FUTEX_WAKE, count, NULL, NULL, 0); }
static void *waiter(void *bits) { return (void *)futex(&word, FUTEX_WAIT_BITSET, 0, NULL, NULL, (long)bits); }

/* Starts waiters and requeues them from `word` to `other`, which proves that they are asleep. */
static void park(pthread_t *threads, int count) {
    for (long i = 0; i < count; i++) threads[i] = start_thread(waiter, (void *)(1L << i));
    for (int moved = 0; moved < count; nap())
        moved += MUST(futex(&word, FUTEX_CMP_REQUEUE, 0, (void *)INT_MAX, &other, 0));
}

static void join_all(pthread_t *threads, int count) {
    long sum = 0;
    for (int i = 0; i < count; i++) {
        void *result;
        pthread_join(threads[i], &result);
        sum += (long)result;
    }
    SHOW("sum of the threads' results", sum);
}

static void errors_and_timeouts(void) {
    struct timespec t;
    SHOW("wait with a stale value", futex(&word, FUTEX_WAIT, 1, NULL, NULL, 0));
    SHOW("wait on a misaligned address", futex((char *)&word + 1, FUTEX_WAIT, 0, NULL, NULL, 0));
    SHOW("wait on a bad address", futex(bad_address, FUTEX_WAIT, 0, NULL, NULL, 0));
    SHOW("wait with a bad timeout", futex(&word, FUTEX_WAIT, 0, &(struct timespec){0, -1}, NULL, 0));
    SHOW("wait with an empty bitset", futex(&word, FUTEX_WAIT_BITSET, 0, NULL, NULL, 0));
    SHOW("unknown operation", futex(&word, 99, 0, NULL, NULL, 0));
    SHOW("wake without waiters", wake(&word, 1));
    SHOW("cmp_requeue with a stale value", futex(&word, FUTEX_CMP_REQUEUE, 1, (void *)1, &other, 1));
    SHOW("wait with a zero timeout", futex(&word, FUTEX_WAIT, 0, &SPEC(0), NULL, 0));
    int64_t start = now(CLOCK_MONOTONIC);
    SHOW("relative timeout", futex(&word, FUTEX_WAIT, 0, &SPEC(10), NULL, 0));
    SHOW("monotonic deadline", futex(&word, FUTEX_WAIT_BITSET, 0, deadline(&t, CLOCK_MONOTONIC, 10), NULL, -1));
    CHECK("waited at least 20 ms", ms_since(start) >= 20);
    deadline(&t, CLOCK_REALTIME, 5);
    SHOW("real-time deadline", futex(&word, FUTEX_WAIT_BITSET | FUTEX_CLOCK_REALTIME, 0, &t, NULL, -1));
}

static void wakes(void) {
    pthread_t threads[4];
    park(threads, 4);
    SHOW("wake of the address that the waiters left", wake(&word, INT_MAX));
    SHOW("wake with a bitset that matches none", futex(&other, FUTEX_WAKE_BITSET, INT_MAX, NULL, NULL, 16));
    SHOW("wake with a bitset that matches one", futex(&other, FUTEX_WAKE_BITSET, INT_MAX, NULL, NULL, 2));
    SHOW("requeue that wakes one and moves one", futex(&other, FUTEX_REQUEUE, 1, (void *)1, &word, 0));
    SHOW("wake of the moved waiter", wake(&word, INT_MAX));
    SHOW("wake of the last waiter", wake(&other, INT_MAX));
    join_all(threads, 4);
    park(threads, 3);
    SHOW("wake of one out of three", wake(&other, 1));
    int add_if_zero = FUTEX_OP(FUTEX_OP_ADD, 5, FUTEX_OP_CMP_EQ, 0);
    SHOW("wake_op with a true condition", futex(&word, FUTEX_WAKE_OP, 1, (void *)1, &other, add_if_zero));
    SHOW("wake_op with a false condition", futex(&word, FUTEX_WAKE_OP, 1, (void *)1, &other, add_if_zero));
    SHOW("value after both", other);
    SHOW("wake of the rest", wake(&other, INT_MAX));
    join_all(threads, 3);
}

static void *worker(void *index) {
    int serial = pthread_barrier_wait(&barrier) == PTHREAD_BARRIER_SERIAL_THREAD;
    for (int i = 0; i < 25; i++) {
        pthread_mutex_lock(&mutex);
        while (turn % 4 != (long)index) pthread_cond_wait(&changed, &mutex);
        turn++;
        total += (long)index;
        pthread_cond_broadcast(&changed);
        pthread_mutex_unlock(&mutex);
    }
    return (void *)(long)serial;
}

static void *contend(void *unused) {
    struct timespec t;
    SHOW_ERROR("trylock of a held mutex", pthread_mutex_trylock(&mutex));
    SHOW_ERROR("timedlock of a held mutex", pthread_mutex_timedlock(&mutex, deadline(&t, CLOCK_REALTIME, 5)));
    return unused;
}

static void *post(void *semaphore) {
    nap();
    sem_post(semaphore);
    return NULL;
}

static void *set_flag(void *unused) {
    nap();
    flag = 1;
    return unused;
}

static void primitives(void) {
    pthread_t threads[4];
    struct timespec t;
    pthread_barrier_init(&barrier, NULL, 4);
    for (long i = 0; i < 4; i++) threads[i] = start_thread(worker, (void *)i);
    join_all(threads, 4);
    SHOW("total after taking turns", total);
    pthread_mutex_lock(&mutex);
    SHOW_ERROR("cond_timedwait", pthread_cond_timedwait(&changed, &mutex, deadline(&t, CLOCK_REALTIME, 5)));
    pthread_join(start_thread(contend, NULL), NULL);
    pthread_mutex_unlock(&mutex);
    sem_t local, *shared = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    sem_init(&local, 0, 0);
    SHOW("sem_trywait at zero", sem_trywait(&local));
    SHOW("sem_timedwait at zero", sem_timedwait(&local, deadline(&t, CLOCK_REALTIME, 5)));
    threads[0] = start_thread(post, &local);
    SHOW("sem_wait for a thread", sem_wait(&local));
    SHOW_ERROR("join", pthread_join(threads[0], NULL));
    sem_init(shared, 1, 0);
    sem_init(shared + 1, 1, 0);
    pid_t child = CHILD(sem_wait(shared); post(shared + 1));
    post(shared);
    SHOW("sem_wait for another process", sem_wait(shared + 1));
    reap(child);
    threads[0] = start_thread(set_flag, NULL);
    while (!flag) {}
    SHOW("flag after spinning without system calls", flag);
    pthread_join(threads[0], NULL);
}

static void *outlive(void *main_thread) {
    SHOW_ERROR("join of the main thread after its pthread_exit", pthread_join((pthread_t)main_thread, NULL));
    return NULL;
}

int main(void) {
    errors_and_timeouts();
    wakes();
    primitives();
    start_thread(outlive, (void *)pthread_self());
    pthread_exit(NULL);
}

/* A minimal client of io_uring. */
#include "probe.h"
#include <linux/io_uring.h>

typedef struct io_uring_sqe sqe;
typedef struct { uint64_t user_data; int res; unsigned flags; } cqe;
#define ADDRESS(pointer) ((uint64_t)(uintptr_t)(pointer))
#define TIME(ms) ADDRESS((&(struct __kernel_timespec){0, (ms) * MS}))
#define OP(name, ...) ((sqe){.opcode = IORING_OP_##name, __VA_ARGS__})

typedef struct {
    int fd;
    struct io_uring_params p;
    char *queue, *completions;
    sqe *entries;
    unsigned unsubmitted;
} ring;

#define WORD(base, offset) (*(volatile unsigned *)((base) + (offset)))

static inline ring open_ring(unsigned entries, unsigned flags) {
    ring r = {.p.flags = flags};
    int access = PROT_READ | PROT_WRITE;
    r.fd = MUST(syscall(SYS_io_uring_setup, entries, &r.p));
    r.queue = mmap(0, r.p.sq_off.array + 4 * r.p.sq_entries, access, MAP_SHARED, r.fd, IORING_OFF_SQ_RING);
    r.completions = mmap(0, r.p.cq_off.cqes + 16 * r.p.cq_entries, access, MAP_SHARED, r.fd, IORING_OFF_CQ_RING);
    r.entries = mmap(0, sizeof(sqe) * r.p.sq_entries, access, MAP_SHARED, r.fd, IORING_OFF_SQES);
    MUST(r.queue == MAP_FAILED || r.completions == MAP_FAILED || r.entries == MAP_FAILED ? -1 : 0);
    return r;
}

static inline void push(ring *r, uint64_t id, sqe entry) {
    unsigned index = WORD(r->queue, r->p.sq_off.tail) % r->p.sq_entries;
    entry.user_data = id;
    r->entries[index] = entry;
    WORD(r->queue, r->p.sq_off.array + 4 * index) = index;
    __atomic_fetch_add(&WORD(r->queue, r->p.sq_off.tail), 1, __ATOMIC_RELEASE);
    r->unsubmitted++;
}

static inline long enter(ring *r, unsigned wanted) {
    long taken = syscall(SYS_io_uring_enter, r->fd, r->unsubmitted, wanted, IORING_ENTER_GETEVENTS, NULL, 0);
    if (taken > 0) r->unsubmitted -= taken;
    return taken;
}

static inline unsigned available(ring *r) {
    return WORD(r->completions, r->p.cq_off.tail) - WORD(r->completions, r->p.cq_off.head);
}

/* Submits everything, and waits for the next completion. */
static inline cqe next(ring *r) {
    while (r->unsubmitted || !available(r)) MUST(TEMP_FAILURE_RETRY(enter(r, !available(r))));
    cqe result = ((cqe *)(r->completions + r->p.cq_off.cqes))[WORD(r->completions, r->p.cq_off.head) % r->p.cq_entries];
    __atomic_fetch_add(&WORD(r->completions, r->p.cq_off.head), 1, __ATOMIC_RELEASE);
    return result;
}

static inline int perform(ring *r, sqe entry) {
    push(r, 0, entry);
    return next(r).res;
}

static inline void print_result(int result) {
    if (result < 0) printf(" %s", error_name(-result));
    else printf(" %d", result);
}

/* Prints the results of the requests with the ids 0 to count - 1, whose order may vary. */
static inline void show_results(const char *label, ring *r, int count) {
    int results[count];
    for (int done = 0; done < count; done++) {
        cqe one = next(r);
        results[one.user_data] = one.res;
    }
    printf("%s:", label);
    for (int id = 0; id < count; id++) print_result(results[id]);
    puts("");
}

/* Submits the entries at once, and prints their results. */
#define BATCH(label, r, ...) do { \
    sqe all_[] = {__VA_ARGS__}; \
    int count_ = sizeof all_ / sizeof *all_; \
    for (int id_ = 0; id_ < count_; id_++) push(r, id_, all_[id_]); \
    show_results(label, r, count_); \
} while (0)

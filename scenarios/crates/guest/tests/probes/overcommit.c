/* Reservations count only when they are touched, unless one exceeds the whole memory. */
#include "probe.h"
#include <sys/resource.h>
#include <sys/sysinfo.h>

static int maps(size_t size, int protection, int flags) {
    char *start = mmap(NULL, size, protection, MAP_ANONYMOUS | flags, -1, 0);
    if (start == MAP_FAILED) return -1;
    if (protection & PROT_WRITE) start[size - 1] = 1;
    return 0;
}

int main(void) {
    struct sysinfo machine;
    struct rlimit data;
    unsigned long listed;
    MUST(sysinfo(&machine)), MUST(getrlimit(RLIMIT_DATA, &data)), MUST(fscanf(fopen("/proc/meminfo", "r"), "MemTotal: %lu", &listed));
    size_t memory = machine.totalram * machine.mem_unit, all = memory + machine.totalswap * machine.mem_unit;
    CHECK("one size", listed == memory >> 10);
    CHECK("no limit on data", data.rlim_cur == RLIM_INFINITY);
    for (int count = 0; count < 3; count++) SHOW("two thirds", maps(memory / 3 * 2, PROT_WRITE, MAP_PRIVATE));
    SHOW("too much", maps(2 * all, PROT_WRITE, MAP_PRIVATE));
    SHOW("too much, shared", maps(2 * all, PROT_WRITE, MAP_SHARED));
    SHOW("without a reservation", maps(2 * all, PROT_WRITE, MAP_PRIVATE | MAP_NORESERVE));
    SHOW("inaccessible", maps(2 * all, PROT_NONE, MAP_PRIVATE));
    SHOW("heap", sbrk(2 * all));
    CHECK("malloc", malloc(2 * all) != NULL);
    void *small = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    SHOW("growth", mremap(small, 4096, 2 * all, MREMAP_MAYMOVE));
}

/* Sources of randomness, the time-stamp counter and CPU identification. */
#include "probe.h"
#include <cpuid.h>
#include <sys/auxv.h>
#include <sys/random.h>
#include <x86intrin.h>

static unsigned char a[256], b[256];

/* Random data fails this test with negligible probability. */
static int varied(const unsigned char *data, size_t size) {
    char seen[256] = {0};
    size_t distinct = 0;
    for (size_t i = 0; i < size; i++) distinct += !seen[data[i]], seen[data[i]] = 1;
    return distinct >= size / 4;
}

static void system_calls(void) {
    int p[2];
    SHOW("getrandom", getrandom(a, sizeof a, 0));
    SHOW("raw getrandom with GRND_NONBLOCK", syscall(SYS_getrandom, b, sizeof b, GRND_NONBLOCK));
    CHECK("the results are varied and differ", varied(a, sizeof a) && varied(b, sizeof b) && memcmp(a, b, sizeof a));
    memset(a, 0, sizeof a);
    SHOW("getrandom of 3 bytes", getrandom(a, 3, 0));
    CHECK("later bytes are untouched", !memcmp(a + 3, "\0\0\0\0\0", 5));
    SHOW("getrandom of nothing", getrandom(a, 0, 0));
    SHOW("getrandom with bad flags", getrandom(a, 8, 0x100));
    SHOW("getrandom to a bad address", syscall(SYS_getrandom, bad_address, 8, 0));
    SHOW("getentropy", getentropy(a, 32));
    MUST(pipe(p));
    reap(CHILD(MUST(getrandom(a, 32, 0)); MUST(write(p[1], a, 32))));
    MUST(getrandom(a, 32, 0));
    MUST(read(p[0], b, 32));
    CHECK("parent and child get different bytes", memcmp(a, b, 32));
    const unsigned char *seed = (void *)getauxval(AT_RANDOM);
    CHECK("AT_RANDOM is present and varied", seed && varied(seed, 16));
}

static void device(void) {
    struct stat status;
    int fd = MUST(open("/dev/urandom", O_RDONLY | O_CLOEXEC));
    CHECK("/dev/urandom is a character device", fstat(fd, &status) == 0 && S_ISCHR(status.st_mode));
    SHOW("read", read(fd, a, sizeof a));
    SHOW("readv of a duplicate", readv(dup(fd), (struct iovec[]){{b, 56}, {b + 56, 200}}, 2));
    CHECK("the results are varied and differ", varied(a, sizeof a) && varied(b, sizeof b) && memcmp(a, b, sizeof a));
    SHOW("pread", pread(fd, a, 16, 0));
    SHOW("poll for input", poll(&(struct pollfd){fd, POLLIN, 0}, 1, 0));
    SHOW("read to a bad address", read(fd, bad_address, 8));
    SHOW("write to the read-only descriptor", write(fd, a, 1));
    close(fd);
    SHOW("read after close", read(fd, a, 1));
    SHOW("fread", fread(a, 1, 32, fopen("/dev/urandom", "r")));
}

static void instructions(void) {
    unsigned eax = 0, ebx = 0, ecx = 0, edx = 0, cpu;
    uint64_t first = __rdtsc(), last = first;
    int ordered = 1;
    for (int i = 0; i < 100; i++) {
        _mm_lfence();
        uint64_t next = __rdtsc();
        ordered &= next >= last;
        last = next;
    }
    CHECK("rdtsc never decreases", ordered);
    nap();
    CHECK("rdtsc advances during a sleep", __rdtsc() > last);
    CHECK("rdtscp agrees", __rdtscp(&cpu) > last);
    CHECK("cpuid names a vendor", __get_cpuid(0, &eax, &ebx, &ecx, &edx) && eax >= 1 && ebx);
    CHECK("cpuid reports SSE2", __get_cpuid(1, &eax, &ebx, &ecx, &edx) && (edx & bit_SSE2));
    CHECK("cpuid reports long mode", __get_cpuid(0x80000001, &eax, &ebx, &ecx, &edx) && (edx & bit_LM));
}

int main(void) {
    system_calls();
    device();
    instructions();
}

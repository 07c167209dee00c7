/* Uses the processor's generator without asking cpuid. It is also built as a library. */
#include "probe.h"
#include <cpuid.h>

void report(void);

#ifndef USES_LIBRARY
void report(void) {
    unsigned a, b, c, d, seed;
    uint64_t random, narrow = -1, cpu = 1;
    const uint32_t *data;
    char is_valid;
    __asm__ volatile("clc; rdrand %0; setc %1" : "=r"(random), "=q"(is_valid) : : "cc");
    __asm__ volatile("rdseed %0; rdrand %w1; rdpid %2" : "=r"(seed), "+r"(narrow), "+r"(cpu) : : "cc");
    printf("%lx %x %lx\n", random, seed, narrow);
    __cpuid(1, a, b, c, d);
    printf("valid %d, kept %lx, cpu %lu, advertised %d\n", is_valid, narrow >> 16, cpu, !!(c & bit_RDRND));
    __asm__ volatile("mov $0xf0c70f, %0; lea 1f(%%rip), %1; jmp 2f; 1: .long 0xa20fa20f; 2:" : "=r"(a), "=r"(data));
    printf("operand %x, data %x\n", a, *data);
}
#endif

int main(void) { report(); }

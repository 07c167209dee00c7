/* A combination lock: it opens after six right random digits in a row. Only its code shows the progress. */
#include <stdio.h>
#include <sys/random.h>
#include <unistd.h>

static volatile int progress;

#define STAGE(n) static void stage##n(void) { progress = n; }
STAGE(0) STAGE(1) STAGE(2) STAGE(3) STAGE(4) STAGE(5) STAGE(6)
static void (*const stages[])(void) = {stage0, stage1, stage2, stage3, stage4, stage5, stage6};

int main(void) {
    while (progress < 6) {
        unsigned char digit;
        usleep(100000);
        if (getrandom(&digit, 1, 0) != 1) return 2;
        stages[digit % 8 == 0 ? progress + 1 : 0]();
    }
    puts("error: the lock is open");
    return 1;
}

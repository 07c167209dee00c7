/* Three defects with one message: a quarter of the restarts, a long pause and a second full disk. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

static void fail_if(int condition) {
    if (!condition) return;
    puts("error: page 17 is lost");
    exit(1);
}

static long uptime(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

int main(void) {
    unsigned luck;
    if (getrandom(&luck, sizeof luck, 0) != sizeof luck) abort();
    int is_restart = access("/data/log", F_OK) == 0;
    int log = open("/data/log", O_CREAT | O_WRONLY | O_APPEND, 0644);
    if (!is_restart) sync();
    fail_if(is_restart && luck % 100 < 25);
    for (int tick = 0, was_full = 0, periods = 0; tick < 30; tick++) {
        long before = uptime();
        usleep(330000);
        fail_if(uptime() - before > 20);
        int is_full = write(log, "entry\n", 6) < 0;
        periods += is_full && !was_full;
        was_full = is_full;
        fail_if(periods >= 2);
    }
    for (;;) pause();
}

// The timing and the helpers of the programs in this directory. -DFIXED=1 fixes their bugs.
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#ifndef FIXED
#define FIXED 0
#endif
// Milliseconds before the program starts its work.
#ifndef START
#define START 0
#endif
// The length of all waits and timeouts, in percent.
#ifndef PACE
#define PACE 100
#endif
// Milliseconds between announcing a step and taking it.
#ifndef STEP
#define STEP 0
#endif

static inline void work(int millis) { usleep(millis * PACE * 10); }
static inline void step(void) { if (STEP) usleep(STEP * 1000); }
static inline void say(const char *line) { dprintf(1, "%s\n", line); }
static inline void require(int condition) { if (!condition) say("BROKEN"); }

// Returns the first argument.
static inline const char *start(int argc, char **argv) {
    if (argc < 2 || chdir("/data")) abort();
    usleep(START * 1000);
    return argv[1];
}

// Returns the number in a file: 0 if it is missing, and -1 if it is empty.
static inline int load(const char *path) {
    int file = open(path, O_RDONLY), value = 0;
    if (file < 0) return 0;
    if (read(file, &value, sizeof value) != sizeof value) value = -1;
    close(file);
    return value;
}

static inline void flush(const char *path) {
    int file = open(path, O_RDONLY);
    fsync(file);
    close(file);
}

static inline void store(const char *path, int value) {
    int file = open(path, O_WRONLY | O_CREAT, 0600);
    if (write(file, &value, sizeof value) != sizeof value) abort();
    close(file);
}

// Replaces a file atomically and durably.
static inline void commit(const char *path, int value) {
    store("next", value);
    flush("next");
    rename("next", path);
    flush(".");
}

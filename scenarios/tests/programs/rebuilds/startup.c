// Prepares its data directory, and then idles.
#include "common.h"

// Bug: a kill during the only migration leaves a stale lock. Nothing in the log marks the window.
static void migration(void) {
    if (FIXED) unlink("lock");
    require(access("lock", F_OK));
    if (load("schema") == 2) return;
    work(600);
    step();
    store("lock", 1);
    work(120);
    store("schema", 2);
    unlink("lock");
}

// Bug: recovery removes the log before it has applied it, so a second kill loses the data.
static void recovery(void) {
    if (load("started") != 1) {
        store("log", 7);
        store("started", 1);
    } else if (load("log") == 7) {
        say("replaying the log");
        step();
        if (!FIXED) unlink("log");
        work(80);
        store("table", 7);
        unlink("log");
    } else {
        require(load("table") == 7);
    }
}

int main(int argc, char **argv) {
    if (!strcmp(start(argc, argv), "migration")) migration();
    else recovery();
    pause();
}

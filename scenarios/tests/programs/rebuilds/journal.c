// Updates files, and checks them when it starts.
#include "common.h"

// Bug: a kill leaves half a record. Nothing in the log marks the window.
static void record(void) {
    require(load("record") != 1);
    for (work(300);; work(540)) {
        step();
        store(FIXED ? "draft" : "record", 1);
        work(60);
        store("record", 2);
    }
}

// Bug: the only compaction empties the file for 20 ms.
static void compaction(void) {
    if (access("count", F_OK)) commit("count", 1);
    require(load("count") > 0);
    for (int count = load("count") + 1;; count++) {
        work(200);
        if (count == 5) {
            say("compacting the file");
            step();
            if (!FIXED && truncate("count", 0)) abort();
            work(20);
        }
        store("count", count);
    }
}

// Bug: the new name is durable one sync before the contents.
static void checkpoint(void) {
    require(access("state", F_OK) || load("state") > 0);
    for (int version = 1;; version++) {
        work(400);
        step();
        store("next", version);
        if (FIXED) flush("next");
        rename("next", "state");
        flush(".");
        if (!FIXED) flush("state");
    }
}

int main(int argc, char **argv) {
    const char *mode = start(argc, argv);
    if (!strcmp(mode, "record")) record();
    if (!strcmp(mode, "compaction")) compaction();
    checkpoint();
}

/* Usage: server GATE SIGNAL STAGE. It fails when successive rare events have taken it to STAGE, and any wrong step
 * returns it to stage 0. README.md describes the gates and the signals. */
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

enum { STAGES = 8, CHOICES = 16, PORT = 7000, MILLISECOND = 1000 };

static const char *gate, *signal_kind;
static int failing_stage, state_file, assertions;
static struct {
    int stage, is_working;
} state;

/* Each stage has its own function, for code coverage, and its own word, because log states ignore digits. */
#define STAGE(name) \
    static __attribute__((noipa)) const char *name(void) { return #name; }
STAGE(idle)
STAGE(opening)
STAGE(scanning)
STAGE(merging)
STAGE(rotating)
STAGE(pruning)
STAGE(sealing)
STAGE(purging)
static const char *(*const enter[STAGES])(void) = {idle, opening, scanning, merging, rotating, pruning, sealing, purging};

static bool is(const char *setting, const char *value) {
    return strcmp(setting, value) == 0;
}

/* Disk errors are ignored, so that the last stage is the only failure. */
static void save(void) {
    pwrite(state_file, &state, sizeof state, 0);
    fdatasync(state_file);
}

static void announce(void) {
    static bool is_reported[STAGES];
    if (state.stage >= failing_stage) {
        warnx("reached the failing stage");
        pause(); /* An exit would be a second violation. */
    }
    const char *name = enter[state.stage]();
    if (is(signal_kind, "log")) fprintf(stderr, "now %s\n", name);
    if (is(signal_kind, "sometimes") && !is_reported[state.stage]) {
        dprintf(assertions,
                "{\"antithesis_assert\":{\"assert_type\":\"sometimes\",\"must_hit\":true,\"hit\":true,"
                "\"condition\":true,\"id\":\"stage %d\"}}\n",
                state.stage);
        is_reported[state.stage] = true;
    }
}

static void step(unsigned char choice) {
    int before = state.stage;
    int right_choice = (5 + 7 * before) % CHOICES;
    state.stage = choice % CHOICES == right_choice ? before + 1 : 0;
    if (state.stage != before && is(gate, "durable")) save();
    if (state.stage > 0) announce();
}

static void follow_entropy(void) {
    for (;;) {
        unsigned char choice;
        usleep(250 * MILLISECOND);
        if (getrandom(&choice, 1, 0) == 1) step(choice);
    }
}

static void follow_requests(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(PORT)};
    int requests = socket(AF_INET, SOCK_DGRAM, 0);
    if (bind(requests, (struct sockaddr *)&address, sizeof address) != 0) err(2, "cannot bind");
    for (;;) {
        unsigned char key;
        if (recv(requests, &key, 1, 0) == 1) step(key);
    }
}

static void follow_restarts(void) {
    state.stage = state.is_working ? state.stage + 1 : 0;
    for (;;) {
        /* Without these ordinary syncs, every crash point would hit the work. */
        state.is_working = false;
        for (int i = 0; i < 3; i++) {
            save();
            usleep(80 * MILLISECOND);
        }
        state.is_working = true;
        save();
        announce();
        usleep(20 * MILLISECOND);
        state.stage = 0;
    }
}

int main(int argc, char **argv) {
    if (argc != 4) errx(2, "usage: server GATE SIGNAL STAGE");
    gate = argv[1];
    signal_kind = argv[2];
    failing_stage = atoi(argv[3]);
    if (failing_stage < 1 || failing_stage > STAGES) errx(2, "the stage must be 1 to %d", STAGES);
    assertions = open("/dev/antithesis/sdk.jsonl", O_WRONLY | O_APPEND | O_CREAT, 0600);
    state_file = open("/data/state", O_RDWR | O_CREAT, 0600);
    read(state_file, &state, sizeof state);
    if (is(gate, "entropy")) follow_entropy();
    if (is(gate, "restart")) follow_restarts();
    if (is(gate, "request") || is(gate, "durable")) follow_requests();
    errx(2, "unknown gate %s", gate);
}

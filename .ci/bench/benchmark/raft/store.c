/* The state machine. A command can be in the log several times, and its session lets only the first take effect. */
#include "server.h"

struct store store;

static int apply(struct raft_fsm *machine, const struct raft_buffer *buffer, void **result) {
    const struct command *command = buffer->base;
    uint64_t *last = &store.sessions[command->node][command->slot];
    *result = NULL;
    if (command->id <= *last) return 0;
    if (store.count == MAX_ELEMENTS) return 0; /* The request times out. */
    *last = command->id;
    store.elements[store.count++] = command->value;
    return 0;
}

static int serialize(struct raft_fsm *machine, struct raft_buffer **buffers, unsigned *count) {
    size_t size = offsetof(struct store, elements) + store.count * sizeof *store.elements;
    struct raft_buffer buffer = {duplicate(&store, size), size};
    *buffers = duplicate(&buffer, sizeof buffer);
    *count = 1;
    return 0;
}

static int restore(struct raft_fsm *machine, struct raft_buffer *buffer) {
    if (buffer->len > 0) memcpy(&store, buffer->base, buffer->len);
    free(buffer->base);
    return 0;
}

struct raft_fsm state_machine = {.version = 1, .apply = apply, .snapshot = serialize, .restore = restore};

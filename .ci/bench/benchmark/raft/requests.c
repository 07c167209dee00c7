/* Any node serves `add NUMBER` and `read`. It answers `ok`, `rejected` if the request has no effect, or `unknown`.
 *
 * The node sends an addition to the leader, and answers when it has applied it. For a read, it asks the leader for
 * an index, and answers from its own state when it has applied that index. */
#include "server.h"

enum { RETRY_MS = 300, DEADLINE_MS = 1200 };

static struct request {
    enum { NONE, ADD, READ } kind;
    uint64_t id, value;
    raft_index read_index; /* 0 until the leader has answered. */
    raft_time began, next_attempt;
} requests[SLOTS];

/* The reads of all nodes that wait for this one to confirm its leadership. */
static struct waiting_read {
    uint64_t id;
    raft_time arrival;
} waiting[NODES + 1][SLOTS];

/* IDs increase across restarts. */
static uint64_t next_id(void) {
    static uint64_t sequence;
    sequence++;
    return (metadata.starts << 32) + sequence;
}

static void deliver(raft_id node, struct frame frame, const void *body) {
    if (node == self) {
        frame.sender = self;
        requests_receive(&frame, body);
    } else {
        peer_send(node, frame, body);
    }
}

void request_begin(int slot, const char *line) {
    struct request request = {.id = next_id(), .began = now()};
    if (strcmp(line, "read") == 0) request.kind = READ;
    if (sscanf(line, "add %lu", &request.value) == 1) request.kind = ADD;
    if (request.kind == NONE || !consensus_leader()) {
        connection_respond(slot, "rejected\n");
        return;
    }
    requests[slot] = request;
}

void request_cancel(int slot) {
    requests[slot].kind = NONE;
}

void requests_receive(const struct frame *frame, const void *body) {
    if (frame->kind == PROPOSAL) {
        consensus_propose(body);
    } else if (frame->kind == READ_REQUEST) {
        struct waiting_read *read = &waiting[frame->sender][frame->slot];
        if (frame->id > read->id) *read = (struct waiting_read){frame->id, now()};
    } else if (frame->id == requests[frame->slot].id) {
        requests[frame->slot].read_index = frame->index;
    }
}

static void grant_reads(raft_id node) {
    for (int slot = 0; slot < SLOTS; slot++) {
        struct waiting_read *read = &waiting[node][slot];
        if (!read->id || !consensus_can_read(read->arrival)) continue;
        struct frame frame = {.kind = READ_INDEX, .slot = slot, .id = read->id, .index = raft_last_applied(&raft)};
        deliver(node, frame, NULL);
        read->id = 0;
    }
}

static void attempt(int slot) {
    struct request *request = &requests[slot];
    raft_id leader = consensus_leader();
    if (!leader) return;
    request->next_attempt = now() + RETRY_MS;
    if (request->kind == ADD) {
        struct command command = {.node = self, .slot = slot, .id = request->id, .value = request->value};
        memset(command.document, 'x', sizeof command.document);
        deliver(leader, (struct frame){.kind = PROPOSAL, .body_size = sizeof command}, &command);
    } else if (!request->read_index) {
        deliver(leader, (struct frame){.kind = READ_REQUEST, .slot = slot, .id = request->id}, NULL);
    }
}

static void respond_with_elements(int slot) {
    char *text;
    size_t size;
    FILE *stream = open_memstream(&text, &size);
    fputs("ok [", stream);
    for (size_t i = 0; i < store.count; i++) fprintf(stream, i > 0 ? ",%lu" : "%lu", store.elements[i]);
    fputs("]\n", stream);
    fclose(stream);
    connection_respond(slot, text);
    free(text);
}

static void advance(int slot) {
    struct request *request = &requests[slot];
    bool is_applied = store.sessions[self][slot] >= request->id;
    bool is_current = request->read_index && raft_last_applied(&raft) >= request->read_index;
    if (request->kind == ADD && is_applied) {
        connection_respond(slot, "ok\n");
    } else if (request->kind == READ && is_current) {
        respond_with_elements(slot);
    } else if (now() - request->began > DEADLINE_MS) {
        connection_respond(slot, "unknown\n");
    } else if (now() >= request->next_attempt) {
        attempt(slot);
    }
}

void requests_advance(void) {
    for (raft_id node = 1; node <= NODES; node++) grant_reads(node);
    for (int slot = 0; slot < SLOTS; slot++) {
        if (requests[slot].kind != NONE) advance(slot);
    }
}

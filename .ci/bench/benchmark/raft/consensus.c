/* Implements the library's I/O interface.
 *
 * Version 0.15 relies on its caller for two rules of Raft (Figure 2). A follower must acknowledge and commit only
 * entries that the leader's message covers, and a leader must begin its term with an entry of its own. */
#include "server.h"

enum { SNAPSHOT_ENTRIES = 24, TRAILING_ENTRIES = 12, MAX_COMPLETIONS = 64 };

/* A finished request. Its callback must wait until the library has returned. One of the four requests is set. */
struct completion {
    struct raft_io_send *send;
    struct raft_io_append *append;
    struct raft_io_snapshot_put *put;
    struct raft_io_snapshot_get *get;
    int status;
};

struct raft raft;
static raft_io_tick_cb on_tick;
static raft_io_recv_cb on_message;
static struct completion completions[MAX_COMPLETIONS];
static size_t completed;

/* The leader's message that is being handled. */
static struct {
    raft_time stamp;
    raft_index last_index;
} answering;

static raft_index term_start; /* The first entry of this leader. */
static raft_time confirmed;   /* The latest time at which it is known to have been the only leader. */

static int complete(struct completion completion) {
    if (completed == MAX_COMPLETIONS) errx(1, "too many completions");
    completions[completed++] = completion;
    return 0;
}

static int io_init(struct raft_io *io, raft_id id, const char *address) {
    return 0;
}

static int io_load(struct raft_io *io, raft_term *term, raft_id *vote, struct raft_snapshot **snapshot,
                   raft_index *start, struct raft_entry **entries, size_t *count) {
    puts("recovering");
    metadata_load();
    *term = metadata.term;
    *vote = metadata.vote;
    *snapshot = snapshot_load();
    *entries = log_load(*snapshot, start, count);
    return 0;
}

static int io_start(struct raft_io *io, unsigned interval, raft_io_tick_cb tick, raft_io_recv_cb receive) {
    on_tick = tick;
    on_message = receive;
    return 0;
}

static void send_entries(struct frame frame) {
    const struct raft_append_entries *append = &frame.message.append_entries;
    struct record *records = calloc(append->n_entries, sizeof *records);
    for (unsigned i = 0; i < append->n_entries; i++) {
        records[i] = to_record(&append->entries[i], append->prev_log_index + 1 + i);
    }
    frame.stamp = now();
    frame.body_size = append->n_entries * sizeof *records;
    peer_send(frame.message.server_id, frame, records);
    free(records);
}

static void send_result(struct frame frame) {
    struct raft_append_entries_result *result = &frame.message.append_entries_result;
    if (!result->rejected) result->last_log_index = MIN(result->last_log_index, answering.last_index);
    frame.stamp = answering.stamp;
    peer_send(frame.message.server_id, frame, NULL);
}

static int io_send(struct raft_io *io, struct raft_io_send *request, const struct raft_message *message,
                   raft_io_send_cb callback) {
    struct frame frame = {.kind = CONSENSUS, .message = *message};
    if (message->type == RAFT_IO_APPEND_ENTRIES) {
        send_entries(frame);
    } else if (message->type == RAFT_IO_APPEND_ENTRIES_RESULT) {
        send_result(frame);
    } else if (message->type == RAFT_IO_INSTALL_SNAPSHOT) {
        frame.body_size = message->install_snapshot.data.len;
        peer_send(message->server_id, frame, message->install_snapshot.data.base);
    } else {
        peer_send(message->server_id, frame, NULL);
    }
    request->cb = callback;
    return complete((struct completion){.send = request});
}

static int io_append(struct raft_io *io, struct raft_io_append *request, const struct raft_entry *entries,
                     unsigned count, raft_io_append_cb callback) {
    log_append(entries, count);
    request->cb = callback;
    return complete((struct completion){.append = request});
}

static int io_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *request,
                  const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb callback) {
    int status = trailing > 0 ? snapshot_take(snapshot, trailing) : snapshot_install(snapshot);
    request->cb = callback;
    return complete((struct completion){.put = request, .status = status});
}

static int io_get(struct raft_io *io, struct raft_io_snapshot_get *request, raft_io_snapshot_get_cb callback) {
    request->cb = callback;
    return complete((struct completion){.get = request});
}

static raft_time io_time(struct raft_io *io) {
    return now();
}

static int io_random(struct raft_io *io, int low, int high) {
    return low + random() % (high - low);
}

static void barrier_done(struct raft_barrier *request, int status) {
    free(request);
}

static void proposal_done(struct raft_apply *request, int status, void *result) {
    free(request);
}

static void observe_role(void) {
    static const char *const names[] = {"unavailable", "follower", "candidate", "leader"};
    static int role;
    if (raft_state(&raft) == role) return;
    role = raft_state(&raft);
    if (role == RAFT_UNAVAILABLE) errx(1, "the library has shut down");
    printf("%s in term %llu\n", names[role], raft.current_term);
    if (role != RAFT_LEADER) return;
    confirmed = 0;
    struct raft_barrier *barrier = malloc(sizeof *barrier);
    if (raft_barrier(&raft, barrier, barrier_done) != 0) errx(1, "cannot begin the term");
    term_start = raft_last_index(&raft);
}

/* Follows every call of the library, so that no I/O is pending at the next one. */
static void settle(void) {
    observe_role();
    for (size_t i = 0; i < completed; i++) {
        struct completion done = completions[i];
        if (done.send) done.send->cb(done.send, done.status);
        if (done.append) done.append->cb(done.append, done.status);
        if (done.put) done.put->cb(done.put, done.status);
        if (done.get) done.get->cb(done.get, snapshot_load(), done.status);
    }
    completed = 0;
}

void consensus_start(void) {
    static struct raft_io io = {
        .version = 1,
        .init = io_init,
        .load = io_load,
        .start = io_start,
        .set_term = metadata_set_term,
        .set_vote = metadata_set_vote,
        .send = io_send,
        .append = io_append,
        .truncate = log_truncate,
        .snapshot_put = io_put,
        .snapshot_get = io_get,
        .time = io_time,
        .random = io_random,
    };
    if (raft_init(&raft, &io, &state_machine, self, "self") != 0) errx(1, "%s", raft_errmsg(&raft));
    raft_set_heartbeat_timeout(&raft, TICK_MS);
    raft_set_election_timeout(&raft, ELECTION_MS);
    raft_set_install_snapshot_timeout(&raft, ELECTION_MS);
    raft_set_snapshot_threshold(&raft, SNAPSHOT_ENTRIES);
    raft_set_snapshot_trailing(&raft, TRAILING_ENTRIES);
    if (raft_start(&raft) != 0) errx(1, "%s", raft_errmsg(&raft));
    settle();
}

void consensus_tick(void) {
    on_tick(raft.io);
    settle();
}

void consensus_receive(const struct frame *frame, const void *body) {
    struct raft_message message = frame->message;
    message.server_id = frame->sender;
    message.server_address = "peer";
    answering.stamp = 0;
    if (message.type == RAFT_IO_APPEND_ENTRIES) {
        struct raft_append_entries *append = &message.append_entries;
        append->entries = to_entries(body, append->n_entries);
        answering.last_index = append->prev_log_index + append->n_entries;
        append->leader_commit = MIN(append->leader_commit, answering.last_index);
        if (append->term >= raft.current_term) answering.stamp = frame->stamp;
    } else if (message.type == RAFT_IO_INSTALL_SNAPSHOT) {
        message.install_snapshot.conf = members();
        message.install_snapshot.data.base = duplicate(body, frame->body_size);
        answering.last_index = message.install_snapshot.last_index;
    } else if (message.type == RAFT_IO_APPEND_ENTRIES_RESULT) {
        /* The leader and one follower are a majority. */
        if (message.append_entries_result.term == raft.current_term) confirmed = MAX(confirmed, frame->stamp);
    }
    on_message(raft.io, &message);
    settle();
}

/* Only a leader accepts the command. Its origin repeats it until it is applied. */
void consensus_propose(const struct command *command) {
    if (raft_state(&raft) != RAFT_LEADER) return;
    struct raft_buffer buffer = {duplicate(command, sizeof *command), sizeof *command};
    struct raft_apply *request = malloc(sizeof *request);
    if (raft_apply(&raft, request, &buffer, 1, proposal_done) != 0) errx(1, "%s", raft_errmsg(&raft));
    settle();
}

/* Whether this node has applied everything that was committed when a read arrived (Raft, section 8). */
bool consensus_can_read(raft_time arrival) {
    if (raft_state(&raft) != RAFT_LEADER) return false;
    if (raft_last_applied(&raft) < term_start) return false;
    return confirmed > arrival;
}

/* Returns 0 if no leader is known. */
raft_id consensus_leader(void) {
    raft_id leader;
    const char *address;
    raft_leader(&raft, &leader, &address);
    return leader;
}

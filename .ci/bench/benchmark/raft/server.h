/* A replicated set of numbers. libraft elects the leader and replicates the log; everything else is in these files.
 * There is one thread, and disk I/O blocks it. Files and messages use the machine's own layout of each struct. */
#pragma once
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <raft.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

enum { NODES = 3, SLOTS = 32, MAX_ELEMENTS = 16384, PEER_PORT = 7000, CLIENT_PORT = 7001 };
enum { TICK_MS = 100, ELECTION_MS = 400 };

/* An addition. Each request slot of each node is a session, whose IDs increase. */
struct command {
    uint64_t node, slot, id;
    char document[128]; /* Gives records a realistic size, so that some span two sectors. */
    uint64_t value;
};

/* An entry of the log, on the disk and on the network. */
struct record {
    uint64_t checksum, index, term, type, size;
    struct command command;
};

/* The header of a message between nodes. */
struct frame {
    enum { CONSENSUS = 1, PROPOSAL, READ_REQUEST, READ_INDEX } kind;
    uint32_t body_size;
    raft_id sender;
    raft_time stamp; /* When the leader sent these entries, or those that this message answers. */
    uint64_t slot, id, index;
    struct raft_message message;
};

/* main.c */
extern raft_id self;
raft_time clock_ms(clockid_t clock);
raft_time now(void);
void *duplicate(const void *data, size_t size);

/* disk.c */
void seal(void *data, size_t size);
bool is_intact(const void *data, size_t size);
bool write_at(int file, const void *data, size_t size, off_t offset);
void *read_file(const char *name, size_t *size);
bool replace_file(const char *name, const void *data, size_t size);

/* metadata.c */
extern struct metadata {
    uint64_t checksum, term, vote, starts;
} metadata;
void metadata_load(void);
int metadata_set_term(struct raft_io *io, raft_term term);
int metadata_set_vote(struct raft_io *io, raft_id vote);

/* log.c */
struct record to_record(const struct raft_entry *entry, raft_index index);
struct raft_entry *to_entries(const struct record *source, size_t length);
struct raft_entry *log_load(const struct raft_snapshot *snapshot, raft_index *start, size_t *length);
void log_append(const struct raft_entry *entries, unsigned length);
int log_truncate(struct raft_io *io, raft_index index);
void log_compact(raft_index snapshot_index, unsigned trailing);
void log_reset(raft_index next);

/* snapshot.c */
struct raft_configuration members(void);
struct raft_snapshot *snapshot_load(void);
int snapshot_take(const struct raft_snapshot *snapshot, unsigned trailing);
int snapshot_install(const struct raft_snapshot *snapshot);

/* store.c */
extern struct store {
    uint64_t sessions[NODES + 1][SLOTS]; /* The last ID that each session has applied. */
    uint64_t count;
    uint64_t elements[MAX_ELEMENTS];
} store;
extern struct raft_fsm state_machine;

/* consensus.c */
extern struct raft raft;
void consensus_start(void);
void consensus_tick(void);
void consensus_receive(const struct frame *frame, const void *body);
void consensus_propose(const struct command *command);
bool consensus_can_read(raft_time arrival);
raft_id consensus_leader(void);

/* peers.c */
void peer_send(raft_id id, struct frame frame, const void *body);
int peer_waiting_socket(raft_id id);
void peer_flush(raft_id id);

/* connections.c */
void connections_listen(void);
void connections_poll(int timeout_ms);
void connection_respond(int slot, const char *text);

/* requests.c */
void request_begin(int slot, const char *line);
void request_cancel(int slot);
void requests_receive(const struct frame *frame, const void *body);
void requests_advance(void);

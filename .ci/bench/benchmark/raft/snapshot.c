/* The newest snapshot is one file. It becomes durable before the log loses the entries that it covers. */
#include "server.h"

struct header {
    uint64_t checksum, index, term;
};

/* The membership never changes, so neither snapshots nor messages contain it. */
struct raft_configuration members(void) {
    struct raft_configuration configuration;
    raft_configuration_init(&configuration);
    for (int id = 1; id <= NODES; id++) {
        char name[] = {'n', '0' + id, 0};
        raft_configuration_add(&configuration, id, name, RAFT_VOTER);
    }
    return configuration;
}

/* Without a file, returns the empty state at index 1, from which every node starts. */
struct raft_snapshot *snapshot_load(void) {
    struct raft_snapshot snapshot = {.index = 1, .term = 1, .configuration = members(), .configuration_index = 1};
    struct raft_buffer data = {0};
    size_t size;
    struct header *header = read_file("snapshot", &size);
    if (header) {
        if (!is_intact(header, size)) errx(1, "the snapshot is damaged");
        snapshot.index = header->index;
        snapshot.term = header->term;
        data.len = size - sizeof *header;
        data.base = duplicate(header + 1, data.len);
        free(header);
    }
    snapshot.bufs = duplicate(&data, sizeof data);
    snapshot.n_bufs = 1;
    return duplicate(&snapshot, sizeof snapshot);
}

static bool save(const struct raft_snapshot *snapshot) {
    size_t size = sizeof(struct header) + snapshot->bufs->len;
    struct header *header = malloc(size);
    header->index = snapshot->index;
    header->term = snapshot->term;
    memcpy(header + 1, snapshot->bufs->base, snapshot->bufs->len);
    seal(header, size);
    bool is_saved = replace_file("snapshot", header, size);
    free(header);
    return is_saved;
}

/* After an error, the library keeps its entries and tries again. */
int snapshot_take(const struct raft_snapshot *snapshot, unsigned trailing) {
    puts("taking a snapshot");
    if (!save(snapshot)) return RAFT_IOERR;
    log_compact(snapshot->index, trailing);
    return 0;
}

/* An error is fatal, because the library has already discarded its entries. */
int snapshot_install(const struct raft_snapshot *snapshot) {
    puts("installing a snapshot");
    if (!save(snapshot)) err(1, "cannot install the snapshot");
    log_reset(snapshot->index + 1);
    return 0;
}

/* The log is one file of records, with a copy in memory. Space is allocated ahead, so the file ends with zeros. */
#include "server.h"

enum { RECORD = sizeof(struct record), RESERVE = 16 * RECORD };

static struct record *records;
static size_t count, allocated;
static raft_index first;
static int file = -1;

struct record to_record(const struct raft_entry *entry, raft_index index) {
    struct record record = {.index = index, .term = entry->term, .type = entry->type, .size = entry->buf.len};
    memcpy(&record.command, entry->buf.base, entry->buf.len);
    seal(&record, RECORD);
    return record;
}

/* The library frees the entries, and the batch that holds their data. */
struct raft_entry *to_entries(const struct record *source, size_t length) {
    if (length == 0) return NULL;
    struct record *batch = duplicate(source, length * RECORD);
    struct raft_entry *entries = calloc(length, sizeof *entries);
    for (size_t i = 0; i < length; i++) {
        entries[i] = (struct raft_entry){batch[i].term, batch[i].type, {&batch[i].command, batch[i].size}, batch};
    }
    return entries;
}

static void reopen(void) {
    if (file >= 0) close(file);
    file = open("log", O_WRONLY | O_CREAT, 0600);
    if (file < 0) err(1, "cannot open the log");
    allocated = count * RECORD;
}

static void rewrite(void) {
    if (!replace_file("log", records, count * RECORD)) err(1, "cannot replace the log");
    reopen();
}

/* Whether the node stopped between installing this snapshot and resetting the log. */
static bool is_superseded(const struct raft_snapshot *snapshot) {
    if (first > snapshot->index) return false;
    if (first + count <= snapshot->index) return true;
    return records[snapshot->index - first].term != snapshot->term;
}

struct raft_entry *log_load(const struct raft_snapshot *snapshot, raft_index *start, size_t *length) {
    size_t size;
    records = read_file("log", &size);
    while (count < size / RECORD && is_intact(&records[count], RECORD)) {
        if (records[count].index != records[0].index + count) errx(1, "the log is out of order");
        count++;
    }
    first = count > 0 ? records[0].index : snapshot->index + 1;
    if (first > snapshot->index + 1) errx(1, "entries are missing between the snapshot and the log");
    if (is_superseded(snapshot)) {
        first = snapshot->index + 1;
        count = 0;
    }
    if (count > 0 && records[count - 1].term > metadata.term) errx(1, "the log is newer than the metadata");
    rewrite(); /* Removes a torn tail, and makes records durable that were only in the page cache. */
    *start = first;
    *length = count;
    return to_entries(records, count);
}

/* Waits while the disk is full. The other nodes can continue without this one. */
static void reserve(size_t size) {
    if (size <= allocated) return;
    while (fallocate(file, 0, 0, size + RESERVE) != 0) {
        if (errno != ENOSPC) err(1, "cannot extend the log");
        usleep(TICK_MS * 1000);
    }
    allocated = size + RESERVE;
}

void log_append(const struct raft_entry *entries, unsigned length) {
    size_t size = (count + length) * RECORD;
    records = realloc(records, size);
    for (unsigned i = 0; i < length; i++) records[count + i] = to_record(&entries[i], first + count + i);
    reserve(size);
    if (!write_at(file, &records[count], length * RECORD, count * RECORD)) err(1, "cannot write the log");
    if (fdatasync(file) != 0) err(1, "cannot sync the log");
    count += length;
}

int log_truncate(struct raft_io *io, raft_index index) {
    puts("truncating the log");
    count = index - first;
    allocated = count * RECORD;
    if (ftruncate(file, allocated) != 0) err(1, "cannot truncate the log");
    if (fsync(file) != 0) err(1, "cannot sync the truncation");
    return 0;
}

void log_compact(raft_index snapshot_index, unsigned trailing) {
    if (snapshot_index < first + trailing) return;
    size_t dropped = snapshot_index + 1 - trailing - first;
    first += dropped;
    count -= dropped;
    memmove(records, &records[dropped], count * RECORD);
    rewrite();
}

void log_reset(raft_index next) {
    first = next;
    count = 0;
    rewrite();
}

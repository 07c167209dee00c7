/* The term, the vote and the number of starts. They fit into one sector, so an overwrite is atomic. */
#include "server.h"

struct metadata metadata = {.term = 1};
static int file;

void metadata_load(void) {
    size_t size;
    struct metadata *stored = read_file("metadata", &size);
    if (stored) {
        if (!is_intact(stored, size)) errx(1, "the metadata is damaged");
        metadata = *stored;
        free(stored);
    }
    metadata.starts++;
    seal(&metadata, sizeof metadata);
    if (!replace_file("metadata", &metadata, sizeof metadata)) err(1, "cannot replace the metadata");
    file = open("metadata", O_WRONLY);
}

static int save(void) {
    seal(&metadata, sizeof metadata);
    if (!write_at(file, &metadata, sizeof metadata, 0)) err(1, "cannot write the metadata");
    if (fdatasync(file) != 0) err(1, "cannot sync the metadata");
    return 0;
}

int metadata_set_term(struct raft_io *io, raft_term term) {
    metadata.term = term;
    metadata.vote = 0;
    return save();
}

int metadata_set_vote(struct raft_io *io, raft_id vote) {
    metadata.vote = vote;
    return save();
}

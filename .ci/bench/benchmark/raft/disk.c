/* Checksums and whole files. */
#include "server.h"
#include <sys/stat.h>

/* Returns the FNV-1a hash of everything after the first word, which stores it. */
static uint64_t checksum(const unsigned char *data, size_t size) {
    uint64_t hash = 0xcbf29ce484222325;
    for (size_t i = sizeof hash; i < size; i++) hash = (hash ^ data[i]) * 0x100000001b3;
    return hash;
}

void seal(void *data, size_t size) {
    *(uint64_t *)data = checksum(data, size);
}

bool is_intact(const void *data, size_t size) {
    return size >= sizeof(uint64_t) && *(const uint64_t *)data == checksum(data, size);
}

bool write_at(int file, const void *data, size_t size, off_t offset) {
    return pwrite(file, data, size, offset) == (ssize_t)size;
}

/* Returns NULL and the size 0 if the file does not exist. */
void *read_file(const char *name, size_t *size) {
    *size = 0;
    int file = open(name, O_RDONLY);
    if (file < 0 && errno == ENOENT) return NULL;
    struct stat status;
    if (file < 0 || fstat(file, &status) != 0) err(1, "cannot open %s", name);
    *size = status.st_size;
    void *data = malloc(*size + 1);
    if (read(file, data, *size) != status.st_size) err(1, "cannot read %s", name);
    close(file);
    return data;
}

static void sync_directory(void) {
    int directory = open(".", O_RDONLY);
    if (fsync(directory) != 0) err(1, "cannot sync the directory");
    close(directory);
}

/* Replaces a file atomically and durably. Returns false if it is unchanged. */
bool replace_file(const char *name, const void *data, size_t size) {
    char temporary[32];
    snprintf(temporary, sizeof temporary, "%s.new", name);
    int file = open(temporary, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    if (file < 0) return false;
    bool is_written = write_at(file, data, size, 0);
    bool is_synced = fsync(file) == 0;
    close(file);
    if (!is_written || !is_synced) return false;
    if (rename(temporary, name) != 0) return false;
    sync_directory();
    return true;
}

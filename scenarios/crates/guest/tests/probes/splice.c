/* Transfers between descriptors, and reads and writes with flags. */
#include "probe.h"
#include <sys/sendfile.h>

#define LARGE 2500000
#define TEXT(text) (&(struct iovec){text, sizeof text - 1})

static char buffer[64];
static struct iovec room = {buffer, sizeof buffer};

static int create(const char *name) { return MUST(open(name, O_RDWR | O_CREAT | O_TRUNC, 0600)); }
static void show_file(int fd) { show_text("content", buffer, pread(fd, buffer, sizeof buffer, 0)); }

static void pipes(void) {
    int p[2], q[2], s[2], fd = create("a");
    off_t at = 1;
    MUST(pipe(p)), MUST(pipe(q)), MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, s));
    SHOW("empty pipe", splice(p[0], NULL, q[1], NULL, 9, SPLICE_F_NONBLOCK));
    SHOW("vmsplice", vmsplice(p[1], TEXT("abcdef"), 1, 0));
    SHOW("same pipe", splice(p[0], NULL, p[1], NULL, 9, 0));
    SHOW("wrong end", splice(p[1], NULL, q[1], NULL, 9, 0));
    SHOW("offset of a pipe", splice(p[0], &at, fd, NULL, 9, 0));
    SHOW("no pipe", splice(fd, NULL, s[0], NULL, 9, 0));
    SHOW("bad flags", splice(p[0], NULL, fd, NULL, 9, 16));
    SHOW("tee to a file", tee(p[0], fd, 9, 0));
    SHOW("sendfile from a pipe", sendfile(fd, p[0], NULL, 9));
    SHOW("tee", tee(p[0], q[1], 4, 0));
    SHOW("pipe to pipe", splice(p[0], NULL, q[1], NULL, 2, 0));
    SHOW("pipe to socket", splice(q[0], NULL, s[0], NULL, 99, 0));
    SHOW("socket to pipe", splice(s[1], NULL, p[1], NULL, 99, 0));
    SHOW("pipe to file", splice(p[0], NULL, fd, NULL, 7, 0));
    SHOW("pipe to an offset", splice(p[0], NULL, fd, &at, 99, 0));
    printf("offset %ld, position %ld\n", at, lseek(fd, 0, SEEK_CUR));
    show_file(fd);
    SHOW("file to pipe", splice(fd, &at, p[1], NULL, 99, 0));
    show_text("vmsplice to memory", buffer, vmsplice(p[0], &room, 1, 0));
    pid_t child = CHILD(nap(); put(p[1], "late"));
    close(p[1]);
    SHOW("blocking, with O_SYNC", splice(p[0], NULL, open("a", O_WRONLY | O_SYNC), NULL, 99, 0));
    SHOW("end of input", splice(p[0], NULL, fd, NULL, 99, 0));
    reap(child), show_file(fd), close(q[0]);
    show_exit("no reader", CHILD(splice(fd, &(off_t){0}, q[1], NULL, 1, 0)));
}

static void files(void) {
    int from = create("b"), to = create("c"), s[2];
    off_t at = 5;
    write_pattern(from, LARGE), lseek(from, 0, SEEK_SET);
    SHOW("overlap", copy_file_range(from, NULL, from, &at, 9, 0));
    SHOW("O_APPEND", copy_file_range(from, NULL, open("c", O_WRONLY | O_APPEND), NULL, 9, 0));
    SHOW("read-only output", sendfile(open("c", O_RDONLY), from, NULL, 9));
    SHOW("write-only input", sendfile(to, open("b", O_WRONLY), NULL, 9));
    SHOW("negative offset", sendfile(to, from, &(off_t){-1}, 9));
    SHOW("copy_file_range", copy_file_range(from, NULL, to, &at, 2 * LARGE, 0));
    SHOW("at the end", copy_file_range(from, NULL, to, &at, 9, 0));
    SHOW("sendfile to a file", sendfile(to, from, &(off_t){7}, 100));
    printf("offset %ld, position %ld\n", at, lseek(to, 0, SEEK_CUR));
    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, s));
    pid_t child = CHILD(sendfile(s[0], to, &(off_t){0}, 2 * LARGE));
    close(s[0]);
    show_checksum("one blocking sendfile", s[1]);
    reap(child);
}

static void flags(void) {
    int fd = create("d"), s[2];
    SHOW("RWF_DSYNC", pwritev2(fd, TEXT("abcd"), 1, -1, RWF_DSYNC));
    SHOW("RWF_APPEND", pwritev2(fd, TEXT("ef"), 1, 0, RWF_APPEND));
    SHOW("RWF_SYNC", pwritev2(fd, TEXT("X"), 1, 1, RWF_SYNC));
    SHOW("unknown flag", pwritev2(fd, TEXT("X"), 1, 1, 1 << 30));
    show_text("at the position", buffer, preadv2(fd, &room, 1, -1, RWF_HIPRI));
    show_text("at an offset", buffer, preadv2(fd, &room, 1, 1, 0));
    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, s));
    SHOW("RWF_NOWAIT", preadv2(s[0], &room, 1, -1, RWF_NOWAIT));
    SHOW("offset of a socket", pwritev2(s[0], TEXT("x"), 1, 0, 0));
}

int main(void) {
    pipes();
    files();
    flags();
}

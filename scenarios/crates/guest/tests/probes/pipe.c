/* Pipes, event descriptors and the descriptor table. */
#include "probe.h"
#include <sys/eventfd.h>

static char buffer[65536];

static void basics(void) {
    int p[2];
    struct stat status;
    SHOW("pipe2 with bad flags", pipe2(p, 1));
    SHOW("pipe2 to a bad address", pipe2(bad_address, 0));
    MUST(pipe2(p, O_NONBLOCK));
    CHECK("fstat shows a FIFO", fstat(p[0], &status) == 0 && S_ISFIFO(status.st_mode));
    show_read("read of an empty nonblocking pipe", p[0]);
    SHOW("read of nothing", read(p[0], buffer, 0));
    SHOW("write of nothing", write(p[1], "", 0));
    show_read("read of the write end", p[1]);
    SHOW("write to the read end", write(p[0], "x", 1));
    SHOW("write from a bad address", write(p[1], bad_address, 1));
    SHOW("lseek", lseek(p[0], 0, SEEK_CUR));
    SHOW("pread", pread(p[0], buffer, 1, 0));
    SHOW("recv", recv(p[0], buffer, 1, 0));
    SHOW("isatty", isatty(p[0]) ? 1 : -1);
    SHOW("writev", writev(p[1], (struct iovec[]){{"abc", 3}, {"", 0}, {"defgh", 5}}, 3));
    SHOW("FIONREAD", unread(p[0]));
    SHOW("read to a bad address", read(p[0], bad_address, 1));
    show_text("readv", buffer, readv(p[0], (struct iovec[]){{buffer + 2, 3}, {buffer, 2}}, 2));
    SHOW("writev with too many parts", syscall(SYS_writev, p[1], buffer, 1025));
    close(p[1]);
    show_poll("data and no writer", p[0]);
    show_read("read of the rest", p[0]);
    show_poll("no data and no writer", p[0]);
    show_read("read at the end", p[0]);
    close(p[0]);
    SHOW("second close", close(p[0]));
}

static void full_and_broken(void) {
    int p[2];
    MUST(pipe2(p, O_NONBLOCK));
    SHOW("filling a pipe", fill(p[1]));
    show_poll("write end of a full pipe", p[1]);
    while (read(p[0], buffer, sizeof buffer) > 0) {}
    show_poll("write end after draining", p[1]);
    long written = write_pattern(p[1], 2 << 20);
    CHECK("a large nonblocking write is partial", written > 0 && written < 2 << 20 && written == unread(p[0]));
    close_pair(p);
    MUST(pipe(p));
    pid_t child = CHILD(close(p[0]); nap(); _exit(write_pattern(p[1], 2 << 20) != 2 << 20));
    close(p[1]);
    show_checksum("one large blocking write", p[0]);
    show_exit("its writer", child);
    close(p[0]);
    MUST(pipe(p));
    close(p[0]);
    show_poll("write end without a reader", p[1]);
    show_exit("writer with default SIGPIPE", CHILD(put(p[1], "x")));
    handle(SIGPIPE, count_signal, 0);
    SHOW("write without a reader", write(p[1], "x", 1));
    SHOW("SIGPIPE count", caught[SIGPIPE]);
    close(p[1]);
    MUST(pipe(p));
    child = CHILD(take_byte(p[0]));
    close(p[0]);
    written = write_pattern(p[1], 2 << 20);
    CHECK("a blocking write is partial if the reader exits", written > 0 && written < 2 << 20);
    reap(child);
    close(p[1]);
}

static long counter(int fd) {
    eventfd_t value;
    return eventfd_read(fd, &value) < 0 ? -1 : (long)value;
}

static void event_descriptors(void) {
    SHOW("eventfd with bad flags", eventfd(0, 4));
    int fd = MUST(eventfd(3, EFD_NONBLOCK));
    SHOW("eventfd write", eventfd_write(fd, 4));
    show_poll("nonzero eventfd", fd);
    SHOW("short eventfd read", read(fd, buffer, 4));
    SHOW("short eventfd write", write(fd, buffer, 4));
    SHOW("eventfd read", counter(fd));
    SHOW("eventfd read at zero", counter(fd));
    show_poll("zero eventfd", fd);
    SHOW("eventfd write of all ones", eventfd_write(fd, UINT64_MAX));
    SHOW("eventfd write of the maximum", eventfd_write(fd, UINT64_MAX - 1));
    SHOW("eventfd write that overflows", eventfd_write(fd, 1));
    show_poll("full eventfd", fd);
    close(fd);
    fd = MUST(eventfd(2, EFD_SEMAPHORE | EFD_NONBLOCK));
    for (int i = 0; i < 3; i++) SHOW("semaphore read", counter(fd));
    set_nonblocking(fd, 0);
    pid_t child = CHILD(nap(); eventfd_write(fd, 9));
    SHOW("blocking semaphore read", counter(fd));
    reap(child);
    close(fd);
}

static void descriptors(void) {
    int p[2], q[2];
    MUST(pipe2(p, O_CLOEXEC));
    SHOW("F_GETFD after O_CLOEXEC", fcntl(p[0], F_GETFD));
    SHOW("F_GETFL of the read end", fcntl(p[0], F_GETFL));
    SHOW("F_GETFL of the write end", fcntl(p[1], F_GETFL));
    int copy = MUST(dup(p[0]));
    SHOW("F_GETFD of a duplicate", fcntl(copy, F_GETFD));
    SHOW("F_SETFL", fcntl(copy, F_SETFL, O_NONBLOCK | O_RDWR));
    SHOW("F_GETFL of the original", fcntl(p[0], F_GETFL));
    reap(CHILD(set_nonblocking(copy, 0)));
    SHOW("F_GETFL after a child cleared FIONBIO", fcntl(p[0], F_GETFL));
    close(copy);
    CHECK("dup takes the lowest free number", dup(p[0]) == copy);
    SHOW("dup2", dup2(p[1], 100));
    SHOW("dup2 onto itself", dup2(100, 100));
    SHOW("dup3 onto itself", dup3(100, 100, 0));
    SHOW("dup3 with bad flags", dup3(100, 101, 1));
    SHOW("dup3 with O_CLOEXEC", dup3(100, 101, O_CLOEXEC));
    SHOW("its F_GETFD", fcntl(101, F_GETFD));
    SHOW("F_DUPFD", fcntl(100, F_DUPFD, 100));
    SHOW("F_DUPFD_CLOEXEC", fcntl(100, F_DUPFD_CLOEXEC, 100));
    SHOW("its F_GETFD", fcntl(103, F_GETFD));
    SHOW("dup of a bad descriptor", dup(BAD_FD));
    SHOW("dup2 of a bad descriptor", dup2(BAD_FD, 100));
    SHOW("dup2 to a negative number", dup2(100, -1));
    close(p[1]);
    put(100, "copy");
    show_read("data written through a duplicate", copy);
    show_poll("read end while duplicates remain", copy);
    SHOW("close_range with CLOSE_RANGE_CLOEXEC", close_range(100, 110, CLOSE_RANGE_CLOEXEC));
    SHOW("F_GETFD in the range", fcntl(102, F_GETFD));
    SHOW("close_range backwards", close_range(110, 100, 0));
    SHOW("close_range", close_range(100, ~0U, 0));
    SHOW("F_GETFD in the closed range", fcntl(102, F_GETFD));
    show_read("read after the last writer closed", copy);
    MUST(pipe(q));
    MUST(dup2(copy, q[1]));
    show_read("read after dup2 replaced the writer", q[0]);
}

int main(void) {
    basics();
    full_and_broken();
    event_descriptors();
    descriptors();
}

/* Named pipes. */
#include "probe.h"

static void nonblocking(void) {
    SHOW("writer without a reader", open("fifo", O_WRONLY | O_NONBLOCK));
    SHOW("exclusive creation", open("fifo", O_WRONLY | O_CREAT | O_EXCL, 0600));
    SHOW("O_DIRECTORY", open("fifo", O_RDONLY | O_DIRECTORY));
    SHOW("O_PATH", close(open("fifo", O_PATH)));
    int reader = MUST(open("fifo", O_RDONLY | O_NONBLOCK));
    show_poll("before the first writer", reader);
    show_read("read without a writer", reader);
    MUST(symlink("fifo", "link"));
    int writer = MUST(open("link", O_WRONLY | O_CREAT | O_TRUNC, 0600)), other = MUST(open("fifo", O_WRONLY));
    SHOW("F_GETFL", fcntl(writer, F_GETFL));
    put(writer, "one"), put(other, "two"), close(other);
    SHOW("FIONREAD of the writer", unread(writer));
    show_read("data of two writers", reader);
    show_read("read while one writer remains", reader);
    show_read("read of the writer", writer);
    close(writer);
    show_poll("after the last writer", reader);
    writer = MUST(open("fifo", O_WRONLY));
    show_poll("with a new writer", reader);
    put(writer, "lost"), close(reader);
    handle(SIGPIPE, count_signal, 0);
    SHOW("write without a reader", write(writer, "x", 1));
    SHOW("SIGPIPE count", caught[SIGPIPE]);
    close(writer);
    int both = MUST(open("fifo", O_RDWR));
    show_poll("O_RDWR", both);
    put(both, "own");
    show_read("its data", both);
    close(both);
}

static void rendezvous(void) {
    pid_t child = CHILD(nap(); close(MUST(open("fifo", O_WRONLY))));
    int fd = MUST(open("fifo", O_RDONLY));
    show_read("a writer that closes at once", fd);
    reap(child), close(fd);

    handle(SIGALRM, count_signal, 0);
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){VAL(2), VAL(2)}, NULL));
    SHOW("interrupted open", open("fifo", O_RDONLY));
    handle(SIGALRM, count_signal, SA_RESTART);
    SHOW("it leaves no reader", open("fifo", O_WRONLY | O_NONBLOCK));
    child = CHILD(nap(); take_byte(MUST(open("fifo", O_RDONLY))));
    CHECK("a restarted open leaks no descriptor", open("fifo", O_WRONLY) == fd);
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){0}, NULL));
    put(fd, "x"), reap(child), close(fd);

    child = CHILD(write_pattern(MUST(open("fifo", O_WRONLY)), 200000));
    nap();
    fd = MUST(open("fifo", O_RDONLY));
    MUST(unlink("fifo"));
    show_checksum("unlinked during the writer's open", fd);
    reap(child);
}

int main(void) {
    MUST(mkfifo("fifo", 0600));
    nonblocking();
    rendezvous();
}
